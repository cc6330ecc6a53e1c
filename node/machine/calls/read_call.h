/* read_call.h - runs a read-only call (OP_LOOK) on one state of a group's
 * store.
 *
 * Pure, except for what `read` does; any thread. */
#ifndef NODE_MACHINE_CALLS_READ_CALL_H
#define NODE_MACHINE_CALLS_READ_CALL_H

#include "node/machine/calls/scratch_host.h"
#include "node/machine/standby/replay_state.h"
#include "proto/op/handover.h"
#include "proto/slot_set.h"

/* Counts a keyspace's keys in `slots` that have not expired at `clock_ms`,
 * without a walk. Fails like key_tally_count(). */
typedef enum status read_call_count(void *arg, uint32_t keyspace,
                                    const struct slot_set *slots,
                                    uint64_t clock_ms, uint64_t *keys);

/* A read request, and the group state that it needs besides records. */
struct read_call {
    /* A validated read-only command (OP_LOOK) or transaction read (OP_LOCK). */
    struct operation operation;
    uint32_t keyspace;
    struct value_limit limit;
    uint64_t clock_ms;     /* deadlines up to this time have expired */
    uint64_t due_ms;       /* keys that expire by this time are not served */
    uint64_t now_ms;       /* reference time for reported TTLs */
    const uint8_t *slots;  /* bitmap of the group's slots */
    const uint8_t *frozen; /* slots frozen for a move, or NULL */
    /* Slots locked by cross-group transactions (state/locks.h), or NULL. */
    const struct slot_set *locked;
    struct open_slot open;    /* of a standby; must not be read */
    struct call_piece *piece; /* part of the reply to produce; NULL: all */
    uint64_t cut;          /* OP_LOCK: the cut number of the locks, or 0 */
    struct handover handover; /* precedes the records of a LOCK */
    /* OP_LOCK: gets the `arg` of read_call_run(). If NULL, keys are walked. */
    read_call_count *count;
};

/* Returns true if the command reports a TTL, and so needs `now_ms`. */
static inline bool read_call_reports_ttl(const struct call_kind *kind)
{
    return kind->number == CALL_TTL || kind->number == CALL_PTTL ||
           kind->number == CALL_HTTL || kind->number == CALL_HPTTL;
}

/* Returns true if the command reports idle times, and so needs `now_ms`. */
static inline bool read_call_reports_idle(const struct call_kind *k)
{
    return k->number == CALL_XPENDING || k->number == CALL_XINFO;
}

enum read_call_where {
    READ_CALL_ON_LOOP,   /* 256 pages and 1 MiB at most */
    READ_CALL_ON_WORKER, /* enough for a reply of CALL_ANSWER_MAX */
};

/* State that a thread reuses between calls. Zero-initialised is ready. */
struct read_call_context {
    uint64_t seed; /* hash seed for the scratch host */
    /* Supplies cached pages; gets the `arg` of read_call_run(). May be NULL. */
    scratch_host_share *share;
    /* Iterates over records for a transaction's read (OP_LOCK) on a worker
     * thread; gets the `arg` of read_call_run(). May be NULL. */
    scratch_host_walk *walk;
    size_t bytes_max;          /* read limit on a worker; 0: 256 MiB */
    struct scratch_host *scratch;
    struct buf words;
    struct buf answer;
    uint64_t lookups; /* key hits and misses (proto/call/lookups.h) */
};

void read_call_context_release(struct read_call_context *k);
/* Frees large buffers once the reply is no longer needed. */
void read_call_context_trim(struct read_call_context *k);

/* Runs the call. On OK, k->answer holds the reply, which may be an error; an
 * error is never split into pieces. Other results:
 *   INCOMPLETE   too much for an event loop; retry on a worker
 *   MOVED        the group does not own the first key
 *   CROSS_GROUP  the group does not own one of the other keys
 *   BUSY         a key's slot is frozen or locked
 *   EXPIRED      a key or field may expire between `clock_ms` and `due_ms`
 *   TOO_LARGE    the reply or the data to read exceeds a limit
 *   CORRUPT, WRONG_VERSION, or an error from `read` */
enum status read_call_run(struct read_call_context *k,
                          const struct read_call *l, enum read_call_where where,
                          scratch_host_read *read, void *arg);

#endif
