/* parts.h - reassembles commands that are too large for one log entry.
 *
 * A large entry would delay log syncs, peer connections and heartbeats. The
 * shard that receives a large request (large_write.c) therefore sends its value
 * in commands of ordinary size, and then one that executes it. Other writes can
 * interleave with them.
 *
 *   PART  `argument` is the value's random ID; `value` is
 *         u32 total size | u32 offset | bytes. The reply's argument is the
 *         number of bytes that the group has
 *   JOIN  `argument` is the same ID; `value` is an operation without a value
 *         (proto/op/operation.h). It runs with the reassembled value, at
 *         this position in the log and with this command's session
 *
 * Both are routed by the operation's key.
 *
 * Received parts are replicated state: they survive restarts and are included
 * in snapshots, so any leader can continue. Their records are:
 *
 *   'p' id:u64be              -> format:u32 total size:u32 part size:u32
 *                                clock of the last part:u64
 *   'p' id:u64be number:u32be -> bytes
 *
 * Parts arrive in order, and all but the last have the same size. A duplicate
 * or mismatched part is ignored, so retries are safe. An incomplete value is
 * dropped after PARTS_IDLE_MS on the group clock without progress, or by a JOIN
 * without an operation.
 *
 * Beyond the limits below, a new value's first part gets BUSY. Pure and
 * deterministic. */
#ifndef NODE_MACHINE_STATE_PARTS_H
#define NODE_MACHINE_STATE_PARTS_H

#include <stdint.h>

#include "node/store/layout.h"
#include "node/store/write_set.h"
#include "proto/base/status.h"
#include "proto/op/operation.h"

enum {
    PART_HEADER_BYTES = 8,
    PARTS_VALUES_MAX = 16,         /* values in progress per group */
    PARTS_BYTES_MAX = 64 << 20,    /* sum of their total sizes */
    PARTS_IDLE_MS = 10000,
    /* Room for a record header before the value, which avoids a copy. */
    PARTS_GAP_BYTES = LAYOUT_VALUE_HEADER_BYTES,
};

/* One decoded part of a large value (OP_PART). `bytes` is borrowed. */
struct part {
    uint64_t id;
    uint32_t total, at;
    struct slice bytes;
};
/* Writes the header of a PART's value; the part's bytes follow it. */
void part_header(uint8_t at[PART_HEADER_BYTES], uint32_t total, uint32_t from);
/* Returns false if the PART is malformed. */
MUST_CHECK bool part_decode(const struct operation *o, struct part *out);

/* A large value that is being reassembled. */
struct gathered {
    struct gathered *next;
    uint64_t id;
    uint64_t index;     /* log index of the latest part */
    uint64_t clock_ms;  /* group clock at the latest part */
    uint32_t total;
    uint32_t step;      /* size of the first part */
    uint32_t have;      /* bytes received */
    /* The value, after a gap of PARTS_GAP_BYTES. The parts' records share this
     * memory, so received bytes must not change. */
    struct blob *memory;
};
static inline struct slice gathered_value(const struct gathered *g)
{
    return slice_of(g->memory->data + PARTS_GAP_BYTES, g->have);
}
/* Frees the list that starts at `g`, which may be NULL. */
void gathered_free(struct gathered *g);

/* Zero-initialised is empty. */
struct parts {
    struct gathered *head; /* the oldest first */
    unsigned n;
    size_t bytes;          /* sum of the values' total sizes */
};

/* Frees all values. */
void parts_clear(struct parts *p);

/* Returns true if there is room for another value of this size. */
bool parts_have_room(const struct parts *p, uint32_t total);

/* Applies a part from the entry at `index`. Copies it, and appends a record
 * that shares the copy to `set`. Sets `*have` to the bytes received so far.
 * Returns OK or BUSY. */
enum status parts_add(struct parts *p, const struct part *x, uint64_t index,
                      uint64_t clock_ms, struct write_set *set, uint32_t *have);

/* Builds the operation that `join` carries, with its reassembled value. Borrows
 * from `join` and, until parts_take(), from the value. Returns false unless all
 * parts arrived before the entry at `index` and the operation is valid in a log
 * under this key. */
MUST_CHECK bool parts_command(const struct parts *p,
                              const struct operation *join, uint64_t index,
                              struct operation *out);

/* Returns the blob that holds the value `id`, borrowed, or NULL. */
struct blob *parts_memory(const struct parts *p, uint64_t id);

/* Removes a value, complete or not, and passes ownership to the caller. Returns
 * NULL if there is none. */
struct gathered *parts_take(struct parts *p, uint64_t id,
                            struct write_set *set);

/* Drops the values that have received no part for PARTS_IDLE_MS. */
void parts_drop_idle(struct parts *p, uint64_t clock_ms,
                     struct write_set *set);

/* Loads a stored record; call it in key order. Returns OK, CORRUPT or
 * WRONG_VERSION. */
enum status parts_load(struct parts *p, struct slice key, struct slice value);

#endif
