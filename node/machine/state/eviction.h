/* eviction.h - the eviction index, and the EVICT command that uses it.
 *
 * In a keyspace with an eviction policy, every key that may be evicted has
 * exactly one line in the index (the records 'o', node/store/layout.h), which
 * is written and deleted with the key. Lines are sorted by RANK: the key's
 * version with the policies OLDEST and VOLATILE_LRU, and its deadline with TTL.
 * With the last two, only keys with a deadline have a line. A line's value is
 *
 *   u64 version | u64 weight | u64 time
 *
 * `weight` is what the key counts toward a limit of bytes. Versions of two
 * groups cannot be compared, so leaders compare `time`: the deadline, or the
 * group clock at which the key was written or imported.
 *
 * A leader's worker reads what to do from a view (eviction_scan()), and the
 * leader proposes it as an EVICT. Its argument is the keyspace, its value
 *
 *   u8 action | u64 epoch | body
 *
 * It is NOT_MET unless `epoch` is that of the keyspace's settings in the group,
 * so a choice does not outlive the policy and limit for which it was made.
 *
 * REMOVE evicts the key of each line if it still has the line's rank and
 * version, and its slot is owned and not locked. The result's argument is the
 * number of evicted keys.
 *
 * INDEX writes the lines of keys that are older than the policy. INDEX_LAST is
 * the last such page.
 *
 * COUNT completes the usage of a keyspace that got its first limit when it
 * existed already. Since then the group has counted changes only. The body is
 * u64 keys | u64 bytes: what one view held beyond its own record 'k', modulo
 * 2^64. That difference is the same in any later state.
 *
 * A line in a body: u16 size | key | u64 rank | its value. Pure. */
#ifndef NODE_MACHINE_STATE_EVICTION_H
#define NODE_MACHINE_STATE_EVICTION_H

#include "node/machine/move/copy_run.h"

enum {
    EVICTION_LINES_MAX = 1024, /* keys per EVICT command */
    EVICTION_BYTES_MAX = 128 * 1024,
    EVICTION_VALUE_BYTES = 24,
};

enum eviction_action {
    EVICTION_REMOVE = 1,
    EVICTION_INDEX = 2,
    EVICTION_INDEX_LAST = 3,
    EVICTION_COUNT = 4,
};

struct eviction_line {
    struct slice key; /* user key */
    uint64_t rank, version, weight, time;
};

/* Appends the store key of a record in the eviction index, which is sorted by
 * `rank` (a version or deadline). With an empty `key`, it sorts before all
 * records of that rank. */
void eviction_key_append(struct buf *out, uint32_t keyspace, uint64_t rank,
                         struct slice key);
/* Encodes the value of an index record, EVICTION_VALUE_BYTES, at `at`. */
void eviction_value_write(uint8_t *at, const struct eviction_line *l);

/* ---- the command ---- */

struct eviction_command {
    enum eviction_action action;
    uint64_t epoch;
    struct reader body;
};

/* Appends the header of an EVICT's value. */
void eviction_begin(struct buf *out, enum eviction_action action,
                    uint64_t epoch);
void eviction_add(struct buf *out, const struct eviction_line *l);
/* Returns false if `value` is malformed or its action is unknown. */
MUST_CHECK bool eviction_decode(struct slice value,
                                struct eviction_command *out);
/* Reads the next key and its index data, borrowing from `body`. Returns false
 * at the end or on an error. */
bool eviction_next(struct reader *body, struct eviction_line *out);

/* ---- reading a view ---- */

struct eviction_query {
    enum eviction_action action; /* not INDEX_LAST */
    uint32_t keyspace;
    uint64_t epoch;
    uint64_t keys, bytes; /* REMOVE: amount to free; one extra key is listed */
    struct slice from;    /* store key to start at; empty: the first */
};

void eviction_query_encode(const struct eviction_query *a, struct buf *out);
/* `bytes` must come from eviction_query_encode(). `from` borrows from them. */
struct eviction_query eviction_query_decode(struct slice bytes);
/* Appends the store key that is the scan's exclusive upper bound. */
void eviction_query_end(const struct eviction_query *a, struct buf *out);

/* Scans a view for keys to evict, index or count, and appends the resulting
 * command to `out`. Sets `next` to the store key at which to continue, or
 * empties it at the end. A count must continue in the same view until the end,
 * and adds to the command at the end of `out`. Returns NOT_MET if the view has
 * other keyspace settings, or CORRUPT or WRONG_VERSION; `out` and `next` are
 * then undefined. */
enum status eviction_scan(const struct copy_source *in,
                          const struct eviction_query *a, struct buf *out,
                          struct buf *next);

#endif
