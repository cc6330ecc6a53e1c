/* due_filter.h - which keys may have a deadline in the next seconds.
 *
 * It is a table of written.h that holds deadlines in place of log indexes. A
 * question names the lowest deadline that is still in the index (expiry.h), so
 * swept keys stop matching without being removed. A crowded table matches more
 * keys, and never misses one. Keyspaces are not distinguished.
 *
 * Invariant: each line of the index whose deadline is above `keys.from` and
 * below `covered` is in the table. A scan of the index raises `covered`.
 *
 * Pure. Not replicated: it decides what is read, never what is done. */
#ifndef NODE_MACHINE_STATE_DUE_FILTER_H
#define NODE_MACHINE_STATE_DUE_FILTER_H

#include "node/machine/state/written.h"
#include "node/store/layout.h"

/* A zeroed struct matches every key. All times are of the group clock. */
struct due_filter {
    struct written keys;
    uint64_t covered;
    uint64_t horizon;    /* lines below this are added; at least `covered` */
    uint64_t last_field; /* the latest added deadline of a hash field */
};

/* Leaves `f` zeroed. A scan that is under way will cover nothing. */
void due_filter_release(struct due_filter *f);

/* Call for each line that is written, and each that a scan finds. */
void due_filter_add(struct due_filter *f, const struct layout_deadline *line);

/* Begins a scan of the deadlines from `from`, which is at least `covered` and
 * 1, to below `horizon`. It must see all such lines written so far. */
void due_filter_begin_scan(struct due_filter *f, uint64_t from,
                           uint64_t horizon, uint64_t seed);
/* Ends the scan, which has added all of its lines below `reached`. */
void due_filter_end_scan(struct due_filter *f, uint64_t reached);

/* Returns false only if `key` has no line from `next_due` to `clock_ms`. */
bool due_filter_matches(const struct due_filter *f, struct slice key,
                        uint64_t next_due, uint64_t clock_ms);
/* The same for the fields of all hashes. */
bool due_filter_has_fields(const struct due_filter *f, uint64_t next_due,
                           uint64_t clock_ms);

#endif
