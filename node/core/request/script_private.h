/* script_private.h - shared by script_queue.c and script_batch.c. */
#ifndef NODE_CORE_REQUEST_SCRIPT_PRIVATE_H
#define NODE_CORE_REQUEST_SCRIPT_PRIVATE_H

#include <sys/queue.h>

#include "node/core/order/deferred.h"
#include "node/core/shard_state.h"
#include "node/machine/calls/script_run.h"

enum {
    ROUND_MAX = 256,
    BUCKETS = 1024,
    AGAIN_MS = 5, /* for what tells nobody when it is over */
    TRIES_FIRM = 2, /* from then on a full batch is held, too */
    HOLD_FIRM_MS = 1000,
};

struct evaluation {
    TAILQ_ENTRY(evaluation) in_stage, in_bucket;
    struct stage *stage;
    struct deferred_request *held;
    struct round *round;   /* NULL: it waits */
    uint64_t after, index; /* this batch and this entry are applied before */
    uint64_t produced;     /* script_queue.produced when it arrived */
    unsigned tries;        /* whose checks failed, or whose list was old */
    unsigned outdated;     /* ... or in which a field expired */
    uint32_t releases;     /* locks.releases, when it met a lock */
    unsigned lock_waits;   /* ... for how many it has waited */
    bool locked;           /* ... it waits for another release */
    bool slow;
    bool answered;         /* it stays until its round ends */
    bool doomed;           /* it may not run again: one before it failed */
};
TAILQ_HEAD(evaluation_list, evaluation);

enum round_state { DRAINING, RUNNING, READY, PROPOSED, CONFIRMING };

struct round {
    struct round *next;
    struct stage *stage;
    uint64_t number;
    enum round_state state;
    uint64_t after, index; /* the highest of its members' */
    instant began;         /* to run, */
    uint64_t seen;         /* ... when this entry was applied */
    uint32_t releases;     /* ... and so many locks were released */
    bool spoiled;          /* a member was refused: nothing of it counts */
    bool broken;           /* one of its EXECs was not executed */
    uint64_t version;      /* before its entry, */
    uint64_t stamp;        /* ... which has this clock */
    struct script_run script_run;
    unsigned n;
    struct evaluation *members[ROUND_MAX];
};

/* A group that has scripts. */
struct stage {
    struct stage *next;
    uint32_t group;
    struct evaluation_list all; /* oldest first */
    struct round *rounds;
    struct round *front;        /* the one that others wait for; or NULL */
    bool look;                  /* may another one begin? */
    uint32_t releases;          /* locks.releases, when that was asked */
    instant contended;          /* until then rounds hold */
    struct {
        instant until;          /* 0: it does not */
        uint64_t last;          /* the batch that still goes */
        bool firm;
    } hold;
};

struct script_queue {
    struct stage *stages;
    struct evaluation_list buckets[BUCKETS]; /* by sender, oldest first */
    unsigned n;
    size_t bytes;
    uint64_t rounds;
    uint64_t produced;          /* bytes of all large replies so far */
    struct round *spent;        /* of this turn; effects may borrow */
    instant next, next_sweep;
};

static inline struct replica *leader_of(const struct shard *s,
                                        const struct stage *g)
{
    struct replica *r = shard_find(s, g->group);

    return r && r->raft && r->role == GROUP_LEADER ? r : NULL;
}

static inline void wake(struct shard *s, unsigned ms)
{
    shard_wake_by(&s->evaluations->next, instant_add(s->now, MS(ms)));
}

static inline bool is_proposed(const struct evaluation *x)
{
    return x->round && x->round->state == PROPOSED;
}

static inline void let_go(struct shard *s, struct stage *g)
{
    struct replica *r = leader_of(s, g);

    if (g->hold.until.ms && r)
        shard_mark(s, r);
    g->hold.until = (instant){0};
}

/* ---- script_queue.c ---- */

/* It is answered, and in no round: free it. */
void evaluation_forget(struct shard *s, struct evaluation *x);
/* It may be sent again: those of its sender behind it must not come first. */
void evaluation_dooms(struct shard *s, const struct evaluation *x);
/* One without a round is gone on return. */
void evaluation_refuse(struct shard *s, struct evaluation *x, enum status why,
                       struct effects *fx);

/* ---- script_batch.c ---- */

/* One that is DRAINING runs, one that is READY is proposed: if it is time. */
void round_run(struct shard *s, struct replica *r, struct round *round,
               struct effects *fx);
void round_propose(struct shard *s, struct replica *r, struct round *round,
                   struct effects *fx);
bool round_is_spoiled(struct round *round);
/* Members that are not answered wait again. Its memory lasts for this turn. */
void round_end(struct shard *s, struct round *round);

#endif
