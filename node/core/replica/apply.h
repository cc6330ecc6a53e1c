/* apply.h - applies committed entries to the store and delivers their results.
 *
 * Each group runs one step at a time:
 *
 *   IDLE --committed entries--> FETCHING --view--> WRITING --applied--> IDLE
 *     \-----nothing to fetch----------------------/
 *
 * If the store cannot serve a fetch or write, the step is STALLED and retried.
 *
 * A step takes about 2 ms worth of committed entries, fetches the records that
 * they need, and executes them into one write set, which also carries the group
 * record. Results are delivered once the store has accepted it. A call that
 * needs records which are not in memory returns the step to FETCHING, in the
 * middle of an entry and as often as necessary. A long entry is PAUSED until
 * the next loop iteration, again and again (node/machine/pause.h).
 *
 * Invariants: an applied entry is committed and durable on this node. The group
 * record in the store describes exactly the entries that the store holds. */
#ifndef NODE_CORE_REPLICA_APPLY_H
#define NODE_CORE_REPLICA_APPLY_H

#include "node/core/event.h"
#include "node/machine/host/spill.h"
#include "node/machine/machine.h"

struct replica;
struct shard;

enum apply_state {
    APPLY_IDLE,
    APPLY_FETCHING,
    APPLY_WRITING,
    APPLY_STALLED,
    APPLY_PAUSED,
};

/* A command's result, which is delivered once its writes are in the store. */
struct settled {
    struct origin from;
    enum op op;
    struct result result;
    instant deadline;
    uint32_t keyspace;
};

struct applying {
    enum apply_state state;
    uint64_t last;             /* index of the step's last entry */
    uint64_t term;             /* term of that entry */
    uint64_t next;             /* index of the next entry to execute */
    struct buf results;        /* partial results of `next` while it waits */
    struct blob *paused_entry; /* `next`, which a snapshot may drop meanwhile */
    instant paused_at;         /* the step's first pause, or INSTANT_NEVER */
    instant advanced_at;       /* the last pause, or the end of the last step */
    uint64_t bytes;            /* log bytes in the step */
    uint64_t work_before;      /* applying_work() when the step began */
    uint64_t work_left_over;   /* below 1 ms, and not yet charged */
    /* How often the entry limit of a step was halved because the fetched
     * records were too large. */
    unsigned halved;
    uint64_t turn;             /* shard.turns when it last executed */
    uint64_t done_seq;         /* last proposal done once this step ends */
    uint64_t clock_ms;
    uint64_t change_index;     /* index of a membership change, or 0 */
    uint64_t skipped;          /* index of a skipped log entry, or 0 */
    /* Two steps are kept, because replies may still borrow from one while the
     * next is running. */
    struct machine_step steps[2];
    unsigned step;
    struct spill spill; /* of the running step */
    struct settled *settled;
    unsigned n_settled, cap_settled;
    /* A follower may delay applying entries that commit before this time. */
    instant at_once;
    /* Stale reads disable that delay until this time. */
    instant read_until;
    instant retry_at;          /* next retry of a STALLED step */
    instant stalled_at;        /* start of the stall, or INSTANT_NEVER */
    enum apply_state stalled_in; /* the state to retry */
    /* Period in which reads kept stalling. */
    instant unread_since, unread_until;
    bool cancelled;            /* discard the fetch or write in flight */
    struct {                   /* see apply_hold() */
        uint64_t index;        /* 0: none */
        duration bound;
        instant until;         /* INSTANT_NEVER until an entry has to wait */
    } hold;
};

static inline struct machine_step *applying_step(struct applying *a)
{
    return &a->steps[a->step];
}

/* Returns the work of all entries applied so far, in the steps of pause.h. */
static inline uint64_t applying_work(const struct applying *a)
{
    return a->steps[0].pause.total + a->steps[1].pause.total;
}

/* Starts applying a batch of committed entries (a step), unless one is under
 * way. */
void apply_more(struct shard *s, struct replica *r, struct effects *fx);
/* Like apply_more(), but resumes a paused step. Call once per iteration. */
void apply_turn(struct shard *s, struct replica *r, struct effects *fx);
/* Like apply_more(), but a follower collects a stream of small entries for up
 * to APPLY_GATHER_MS. A step costs little more for many entries than for one,
 * and no client waits for it. */
enum { APPLY_GATHER_MS = 50, APPLY_GATHER_ENTRIES = 64 };
void apply_committed(struct shard *s, struct replica *r, struct effects *fx);
/* Called for a stale read. The follower applies without delay for a while. */
void apply_for_reader(struct shard *s, struct replica *r, struct effects *fx);
/* Applies no entry after `index`, the last one in the log, until apply_resume()
 * or until a committed entry has waited for `bound`. Replaces any earlier
 * hold. */
void apply_hold(struct shard *s, struct replica *r, uint64_t index,
                duration bound, struct effects *fx);
/* Ends the hold. Returns false if it had already ended. */
bool apply_resume(struct shard *s, struct replica *r, struct effects *fx);
void apply_on_fetched(struct shard *s, const struct event *e,
                      struct effects *fx);
void apply_on_applied(struct shard *s, const struct event *e,
                      struct effects *fx);
/* Cancels the running step when the store is replaced or the replica stops. Its
 * requests get UNKNOWN, as their entries may still be applied later. */
void apply_cancel(struct shard *s, struct replica *r, struct effects *fx);
/* Replies UNKNOWN to the step's client requests whose deadline has passed.
 * Returns the earliest remaining deadline. */
instant apply_expire(struct shard *s, struct replica *r, struct effects *fx);
/* Try a stalled step again if it is time. */
void apply_retry(struct shard *s, struct replica *r, struct effects *fx);
/* Records that a client's read stalled or a move's read failed. If that
 * persists, a leader transfers leadership, as it does for a stalled step. */
void apply_read_stalled(struct shard *s, struct replica *r, struct effects *fx);

#endif
