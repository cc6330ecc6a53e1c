/* script_private.h - shared by script_queue.c and script_batch.c. */
#ifndef NODE_CORE_REQUEST_SCRIPT_SCRIPT_PRIVATE_H
#define NODE_CORE_REQUEST_SCRIPT_SCRIPT_PRIVATE_H

#include <sys/queue.h>

#include "node/core/order/deferred.h"
#include "node/core/order/message_window.h"
#include "node/core/request/fair_queue.h"
#include "node/core/request/read/read_queue.h"
#include "node/core/shard_state.h"
#include "node/machine/calls/script/script_run.h"

enum {
    SCRIPT_BATCH_MAX = 256,
    AGAIN_MS = 5, /* polling interval for conditions that raise no event */
    /* After this many conflicts, a script may delay other writes for
     * HOLD_FIRM_MS, even a full batch of them. */
    TRIES_FIRM = 2,
    HOLD_FIRM_MS = 1000,
};

struct script_request {
    TAILQ_ENTRY(script_request) in_queue;
    struct fair_item turn;
    struct group_queue *queue;
    struct deferred_request *held;
    struct script_batch *batch;   /* NULL while waiting */
    uint64_t after, index; /* write batch and log index to apply first */
    uint64_t produced;     /* script_queue.produced when it arrived */
    instant arrived;
    unsigned tries;        /* runs discarded because of a conflict */
    unsigned outdated;     /* at OUTDATED_MAX, it goes to the coordinator */
    uint32_t releases;     /* locks.releases when it last hit a slot lock */
    unsigned lock_waits;   /* times that it waited for a slot lock */
    struct message_claim messages; /* if it had to wait for their window */
    bool locked;           /* waiting for a slot lock's release */
    bool slow;
    struct read_job job; /* admits a slow script to a thread */
    uint32_t source;     /* a hash, if the script is read-only; else 0 */
    duration time_left;  /* its deadline is suspended while it has a job */
    bool answered;         /* replied to, but kept until its batch ends */
    bool must_refuse;           /* an earlier request of its sender failed */
};
TAILQ_HEAD(script_request_list, script_request);

enum script_batch_state { DRAINING, RUNNING, READY, PROPOSED, CONFIRMING };

struct script_batch {
    struct script_batch *next;
    struct group_queue *queue;
    uint64_t number;
    enum script_batch_state state;
    uint64_t after, index; /* maxima of these fields in its requests */
    instant began;         /* start of the run */
    uint64_t seen;         /* applied index at that time */
    uint32_t releases;     /* locks.releases at that time */
    bool spoiled;          /* a script was refused; discard all results */
    bool broken;           /* a script's logged writes were not executed */
    uint64_t version;      /* the group's version before the batch's entry */
    uint64_t stamp;        /* timestamp of that entry */
    struct script_run script_run;
    unsigned n;
    struct script_request *members[SCRIPT_BATCH_MAX];
};

/* The pending scripts of one group. */
struct group_queue {
    struct group_queue *next;
    uint32_t group;
    struct script_request_list all; /* oldest first */
    struct fair_queue *turns;
    struct script_batch *batches;
    /* The batch that must end before the next one starts, or NULL. */
    struct script_batch *front;
    bool may_start;                  /* a new batch may be possible */
    uint32_t releases;          /* locks.releases at the last check */
    /* A recent conflict lets even a script's first run delay other writes,
     * until this time. */
    instant contended;
    /* Read-only sources whose last run was slow. They skip the quick run, in
     * which each would delay the group's other scripts. */
    uint32_t slow_sources[16];
    struct {
        /* Other writes wait until then; 0 if they do not. */
        instant until;
        uint64_t last;          /* last write batch that may be submitted */
        bool firm;
    } hold;
};

struct script_queue {
    struct group_queue *queues;
    unsigned n;
    size_t bytes;
    uint64_t batches;
    uint64_t ended, waited_ms;  /* of all requests that have left */
    uint64_t produced;          /* bytes of all large replies so far */
    /* Ended batches. They are freed in the next loop iteration, because pending
     * effects may still use them. */
    struct script_batch *spent;
    struct message_window *window; /* or NULL */
    instant next, next_sweep;
    /* A direct-mapped cache of the sessions that were answered without a log
     * entry. A miss only makes the client's next write be sent again. */
    uint64_t unlogged[4096];
};

static inline struct replica *leader_of(const struct shard *s,
                                        const struct group_queue *g)
{
    struct replica *r = shard_find(s, g->group);

    return r && r->raft && r->role == GROUP_LEADER ? r : NULL;
}

static inline void wake(struct shard *s, unsigned ms)
{
    shard_wake_by(&s->evaluations->next, instant_add(s->now, MS(ms)));
}

static inline bool is_proposed(const struct script_request *x)
{
    return x->batch && x->batch->state == PROPOSED;
}

static inline uint32_t *slow_source_at(const struct script_request *x)
{
    return &x->queue
                ->slow_sources[x->source % ARRAY_LEN(x->queue->slow_sources)];
}

static inline void release_hold(struct shard *s, struct group_queue *g)
{
    struct replica *r = leader_of(s, g);

    if (g->hold.until.ms && r)
        shard_mark(s, r);
    g->hold.until = (instant){0};
}

/* ---- script_queue.c ---- */

/* Ends the job of `x`, if it has one, after a run of `ms`. */
void script_request_end_job(struct shard *s, struct script_request *x,
                            uint64_t ms);
/* Frees a request that has been answered and is in no batch. */
void script_request_free(struct shard *s, struct script_request *x);
/* Fails the sender's later scripts, so that they cannot overtake a retry of
 * `x`. */
void script_request_fail_later(struct shard *s, const struct script_request *x);
/* Rejects `x`, and frees it unless it is in a batch. */
void script_request_reject(struct shard *s, struct script_request *x,
                           enum status why, struct effects *fx);

/* ---- script_batch.c ---- */

/* script_batch_run() runs a batch once the writes before it are applied.
 * script_batch_propose() proposes a finished batch's writes, if that is
 * possible now. */
void script_batch_run(struct shard *s, struct replica *r,
                      struct script_batch *batch, struct effects *fx);
void script_batch_propose(struct shard *s, struct replica *r,
                          struct script_batch *batch, struct effects *fx);
bool script_batch_is_spoiled(struct script_batch *batch);
/* Ends the batch, whose unanswered scripts wait again. It is freed in the next
 * loop iteration. */
void script_batch_end(struct shard *s, struct script_batch *batch);

#endif
