/* apply.h - committed entries into the store, results to whoever waits.
 *
 * One step at a time per group:
 *
 *   IDLE --committed entries--> FETCHING --view--> WRITING --applied--> IDLE
 *     \-----nothing to fetch----------------------/
 *
 * What the store cannot do just now, of either, is STALLED and tried again.
 *
 * A step takes as many committed entries as about 2 ms of work hold, asks the
 * machine what they need, fetches that, and executes them all into one write
 * set that also carries the group record; results are handed out when the store
 * has taken it. A call that meets records which are not in memory makes it
 * FETCHING again, in the middle of an entry and as often as it takes.
 *
 * Invariants: applied <= committed and durable here; the record in the store
 * names exactly the entries that are in it. */
#ifndef NODE_CORE_REPLICA_APPLY_H
#define NODE_CORE_REPLICA_APPLY_H

#include "node/core/event.h"
#include "node/machine/machine.h"

struct replica;
struct shard;

enum apply_state { APPLY_IDLE, APPLY_FETCHING, APPLY_WRITING, APPLY_STALLED };

/* A client that waits for the write set being applied. */
struct settled {
    struct origin from;
    enum op op;
    struct result result;
    instant deadline;
    uint32_t keyspace;
};

struct applying {
    enum apply_state state;
    uint64_t last;             /* the last entry of the set */
    uint64_t term;             /* its term */
    uint64_t next;             /* the entry to be executed */
    struct buf results;        /* that it has so far, while a call waits */
    uint64_t bytes;            /* of log */
    unsigned halved;           /* how often the most entries of a step were:
                                  the records of more were too large */
    uint64_t done_seq;         /* of proposals, once it is applied */
    uint64_t clock_ms;
    uint64_t change_index;     /* a CHANGE among the entries; 0: none */
    uint64_t skipped;          /* the step is this entry, passed over; 0: no */
    /* A step's results point into it until their replies have been carried
     * out, when the next one is already under way: they take turns. */
    struct machine_step steps[2];
    unsigned step;
    struct settled *settled;
    unsigned n_settled, cap_settled;
    instant at_once;           /* a follower applies so again from then on, */
    instant read_until;        /* ... and until then, as somebody reads it */
    instant retry_at;          /* of STALLED */
    instant stalled_at;        /* since when; INSTANT_NEVER: not */
    enum apply_state stalled_in; /* FETCHING or WRITING: what is tried again */
    instant unread_since, unread_until; /* reads stall */
    bool cancelled;            /* FETCHING or WRITING for nothing any more */
};

static inline struct machine_step *applying_step(struct applying *a)
{
    return &a->steps[a->step];
}

/* Begin a step, if there is something to apply and none is under way. */
void apply_more(struct shard *s, struct replica *r, struct effects *fx);
/* More is committed: as apply_more(); but a follower to which small entries
 * come one after the other lets them gather, for APPLY_GATHER_MS at most. One
 * step costs little more for many than for one, and nobody waits for it. */
enum { APPLY_GATHER_MS = 50, APPLY_GATHER_ENTRIES = 64 };
void apply_committed(struct shard *s, struct replica *r, struct effects *fx);
/* Somebody reads what may be stale here: nothing gathers for a while. */
void apply_for_reader(struct shard *s, struct replica *r, struct effects *fx);
void apply_on_fetched(struct shard *s, const struct event *e,
                      struct effects *fx);
void apply_on_applied(struct shard *s, const struct event *e,
                      struct effects *fx);
/* The state is being replaced, or the replica stops: what a step was about to
 * do must not happen any more. */
void apply_cancel(struct shard *s, struct replica *r, struct effects *fx);
/* Answer who waits for a step that is stalled, at his deadline; gives the
 * earliest one left. */
instant apply_expire(struct shard *s, struct replica *r, struct effects *fx);
/* Try a stalled step again if it is time. */
void apply_retry(struct shard *s, struct replica *r, struct effects *fx);
/* A client's read has stalled, or a move's has failed. If they go on so a
 * leader gives way, as for a step. */
void apply_read_stalled(struct shard *s, struct replica *r, struct effects *fx);

#endif
