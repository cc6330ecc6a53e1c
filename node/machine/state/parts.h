/* parts.h - commands that are too large for one log entry come in parts.
 *
 * A large entry would hold up everybody: the log's sync, the connections
 * between nodes, heartbeats. So the shard that takes a large request
 * (large_write.c) sends its value as many commands of ordinary size, and one
 * more that has it executed; what others write goes between them:
 *
 *   PART  `argument`: a random number that names the value; `value`:
 *         u32 size of all | u32 at | bytes. The reply's argument: how many
 *         bytes of it the group has
 *   JOIN  `argument`: the same number; `value`: an operation without a value
 *         (proto/op/operation.h), which is executed with what has come as its
 *         value, in this place of the log and with this command's session
 *
 * `key` of both is the operation's own: it routes.
 *
 * What has come is part of the group's state: it survives restarts and moves
 * with snapshots, and any leader can go on. Records:
 *
 *   'p' id:u64be              -> format:u32 size of all:u32 size of a part:u32
 *                                clock of the last one:u64
 *   'p' id:u64be number:u32be -> bytes
 *
 * Parts come in order, each but the last as long as the first; what is there
 * already or does not fit to it changes nothing, so they can be repeated. What
 * nobody goes on with is dropped after PARTS_IDLE_MS of the group's clock, or
 * by a JOIN without an operation.
 *
 * Bounded: see the limits; beyond them a new value's first part gets BUSY.
 * Pure, deterministic: all replicas hold the same. */
#ifndef NODE_MACHINE_STATE_PARTS_H
#define NODE_MACHINE_STATE_PARTS_H

#include <stdbool.h>
#include <stdint.h>

#include "node/store/layout.h"
#include "node/store/write_set.h"
#include "proto/base/status.h"
#include "proto/op/operation.h"

enum {
    PART_HEADER_BYTES = 8,
    PARTS_VALUES_MAX = 16,         /* that are coming, in one group */
    PARTS_BYTES_MAX = 64 << 20,    /* of them together, once they are */
    PARTS_IDLE_MS = 10000,
    /* In front of a value: room for the header of a record, so that it need not
     * be copied for that. */
    PARTS_GAP_BYTES = LAYOUT_VALUE_HEADER_BYTES,
};

/* What a PART says. `bytes` is borrowed. */
struct part {
    uint64_t id;
    uint32_t total, at;
    struct slice bytes;
};
/* The value of a PART with so many bytes, without them. */
void part_header(uint8_t at[PART_HEADER_BYTES], uint32_t total, uint32_t from);
/* False: it makes no sense. */
MUST_CHECK bool part_decode(const struct operation *o, struct part *out);

/* A value of which parts have come. */
struct gathered {
    struct gathered *next;
    uint64_t id;
    uint64_t index;     /* of the entry with the last of them */
    uint64_t clock_ms;  /* ... and its clock */
    uint32_t total;
    uint32_t step;      /* size of the first part */
    uint32_t have;      /* bytes that have come, */
    struct blob *memory; /* ... behind a gap of PARTS_GAP_BYTES. The records of
                            parts lie here too: what has come stays as it is */
};
static inline struct slice gathered_value(const struct gathered *g)
{
    return slice_of(g->memory->data + PARTS_GAP_BYTES, g->have);
}
/* It and all behind it; NULL is legal. */
void gathered_free(struct gathered *g);

/* Zero-initialised is empty. */
struct parts {
    struct gathered *head; /* the oldest first */
    unsigned n;
    size_t bytes;          /* of their totals */
};

/* Forget all, and their memory. */
void parts_clear(struct parts *p);

/* Is there room for one more value of this size? */
bool parts_have_room(const struct parts *p, uint32_t total);

/* A part stands in the entry at `index`. Copies; appends its record to `set`,
 * which shares the copy.
 * `*have`: how many bytes of the value are there now. OK, BUSY */
MUST_CHECK enum status parts_add(struct parts *p, const struct part *x,
                                 uint64_t index, uint64_t clock_ms,
                                 struct write_set *set, uint32_t *have);

/* The operation that `join` means, as far as all had come before the entry at
 * `index`. Borrows from `join`, and its value until that is taken out. False:
 * something is missing, or it may not stand in a log under this key. */
MUST_CHECK bool parts_command(const struct parts *p,
                              const struct operation *join, uint64_t index,
                              struct operation *out);

/* What the value with this number lies in; NULL: there is none. Borrowed. */
struct blob *parts_memory(const struct parts *p, uint64_t id);

/* Take a value out of the state, whether whole or not: gives it to the
 * caller; NULL: there is none. */
struct gathered *parts_take(struct parts *p, uint64_t id,
                            struct write_set *set);

/* Drop what nobody goes on with. */
void parts_drop_idle(struct parts *p, uint64_t clock_ms,
                     struct write_set *set);

/* One record of the store; they come in the order of their keys.
 * STATUS_CORRUPT, STATUS_WRONG_VERSION */
MUST_CHECK enum status parts_load(struct parts *p, struct slice key,
                                  struct slice value);

#endif
