/* scan_run.h - one page of a scan made from an ordered walk over a store.
 *
 * Whoever has the store walks it and hands over what it meets; this decides
 * what belongs into the page and when it is full:
 *
 *     scan_run_begin(&run, request, &out)      OK, or refused
 *     scan_run_state(&run, group record, slot table)     of the same view
 *     walk from run.lower to below run.upper (run.scan.flags & SCAN_REVERSE:
 *     backwards), and for each key and value
 *         if (!scan_run_take(&run, key, value)) break;
 *         seek to scan_run_seek(&run), or step if that is empty
 *     scan_run_end(&run)                       OK: the page stands in `out`
 *
 * Slots and clock come from the view that is walked, so that the page shows one
 * moment. Pure: used by the daemon's workers and by simulations. */
#ifndef NODE_MACHINE_SCAN_RUN_H
#define NODE_MACHINE_SCAN_RUN_H

#include "node/machine/machine.h"
#include "node/machine/paged_string.h"
#include "proto/op/scan.h"

enum {
    /* A page ends after this much work, full or not; a key is 1, and more for
     * each 64 steps that a pattern may take on it. */
    SCAN_WORK_MAX = 100000,
    SCAN_SAMPLE_WORK_MAX = 64, /* beyond it, the caller gives an estimate */
    /* A seek costs about as much as this many steps, so a common prefix with
     * fewer keys is stepped over. */
    SCAN_STEPS_BEFORE_SEEK = 8,
};

/* A `gone_ms` that makes the page list expired keys too. */
#define SCAN_RUN_WITH_EXPIRED UINT64_MAX

struct scan_run {
    struct scan scan;
    uint32_t keyspace;
    uint64_t gone_ms;          /* may be set behind the begin: EFFECT_SCAN's */
    uint64_t due_ms;           /* likewise: the page fails with EXPIRED if one
                                  of its keys has a deadline up to here */
    paged_string_source *read_page; /* likewise: reads from the same view */
    void *read_arg;
    size_t value_max;          /* likewise: longer sparse strings are listed
                                  without their values */
    struct buf lower, upper;   /* of the walk, as store keys */
    struct group_record record;
    uint8_t slots[SLOT_TABLE_BYTES]; /* the group owns, bit per slot */
    bool owns_range;                 /* no key's slot needs a check */
    struct scan_position position;   /* lacks the anchor's id */
    struct scan_writer writer;
    struct buf next;
    /* The store key at which the walk leaves the common prefix that was just
     * listed, or empty; and how many of its keys were skipped since. */
    struct buf skip_to;
    unsigned skipped;
    uint64_t counted, work, work_max;
    uint64_t first_end_ms;     /* when the first of the counted keys expires,
                                  or UINT64_MAX */
    uint32_t gap;              /* of SCAN_SAMPLE */
    bool more;                 /* stopped before the end of the range */
    enum status status;
};

/* `keyspace` and `group` are known by id; `request` (scan.h) is borrowed until
 * the end, the page will be appended to `out`.
 * As scan_decode(). On anything but OK nothing needs to be released. */
enum status scan_run_begin(struct scan_run *r, uint32_t group,
                           uint32_t keyspace, struct slice request,
                           struct buf *out);
/* CORRUPT, WRONG_VERSION; MOVED: the request's key is not this group's. */
enum status scan_run_state(struct scan_run *r,
                           const struct group_record *record,
                           struct slice slots);
/* A key of the walk; false: enough. */
bool scan_run_take(struct scan_run *r, struct slice key, struct slice value);
/* The same with the beginning of a value of `size` bytes. Its header is enough
 * unless scan_run_needs_value(): the page has values, and room for this one. */
bool scan_run_take_some(struct scan_run *r, struct slice key,
                        struct slice begin, size_t size);
bool scan_run_needs_value(const struct scan_run *r, struct slice key,
                          size_t size);
/* After a key was taken, returns the store key to seek to, or an empty slice if
 * the walk should step. The seek is inclusive in both directions. */
static inline struct slice scan_run_seek(const struct scan_run *r)
{
    return r->skipped == SCAN_STEPS_BEFORE_SEEK ? buf_slice(&r->skip_to)
                                                : slice_of(NULL, 0);
}
static inline bool scan_run_header(const struct scan_run *r)
{
    return !r->writer.values || r->scan.listing.delimiter.size ||
           r->scan.listing.types;
}
/* Whoever walks cannot go on now (it took long): end the page here. `key` is
 * the last one that was handed over. */
void scan_run_stop(struct scan_run *r, struct slice key);

/* A count of a whole keyspace needs no walk if the number of records in the
 * group's slots is known. Set `counted` to that, and then offer the rows of the
 * index of deadlines up to `gone_ms`, or further to learn `first_end_ms`. */
bool scan_run_counts_all(struct slice request);
/* Returns true if the row's record is needed. If that exists, pass at least its
 * LAYOUT_EXPIRY_BYTES to scan_run_take_due(). */
bool scan_run_wants_due(const struct scan_run *r,
                        const struct layout_deadline *row);
void scan_run_take_due(struct scan_run *r, const struct layout_deadline *row,
                       struct slice record);
/* Ends such a page with nothing counted. The request for the next page is the
 * same again or, with `walk`, an ordinary walk from the lowest possible key. */
void scan_run_put_off(struct scan_run *r, bool walk);

/* Returns the `ownership` of a page whose group has these slots. */
uint64_t scan_run_ownership(const uint8_t slots[SLOT_TABLE_BYTES]);

/* Complete the page; frees what the run holds, always call it after a begin
 * that was OK. CORRUPT: a record was damaged; `out` is as before then. */
enum status scan_run_end(struct scan_run *r);

#endif
