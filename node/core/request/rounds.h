/* rounds.h - ReadIndex rounds: "are you still in this term?", for all groups.
 *
 * ReadIndex (Ongaro's thesis, section 6.4) needs, for a read that arrived at
 * time t, that a majority of the voters was still in the leader's term after t.
 * One round in flight per peer carries (group, term) of every group with reads
 * waiting; reads that arrive meanwhile wait for the next. One voter is asked
 * first (or as many as a majority needs); the others after `hedge`.
 *
 * This file knows peers and rounds; which reads wait is the replica's business:
 * it has at most one ASKING set at a time, named by a sequence number that
 * comes back with the answer. Pure. */
#ifndef NODE_CORE_REQUEST_ROUNDS_H
#define NODE_CORE_REQUEST_ROUNDS_H

#include "node/core/peer/peer_item.h"

enum {
    ROUND_LOST_MS = 100,      /* then it is asked anew; ... */
    ROUND_LOST_MS_MAX = 3200, /* ... later of a peer whose answers come late */
    ROUND_LAG_KEPT_MS = 1000, /* then who was slow is tried again */
};

struct round_entry {
    uint32_t group;
    uint64_t replica; /* who is asked */
    uint64_t term;
    uint64_t seq; /* the replica's asking set */
};

/* Rounds to one peer. */
struct rounds {
    uint64_t id;          /* of the last round sent */
    bool in_flight;
    instant sent;
    duration patience;    /* learnt from its answers */
    duration took;        /* the last one, or until it was given up */
    struct round_entry *asked; /* the round in flight */
    unsigned n_asked, cap_asked;
    struct round_entry *next;  /* for the next one */
    unsigned n_next, cap_next;
};

void rounds_release(struct rounds *r);

/* Ask this peer's `replica` of a group with its next round. */
void rounds_ask(struct rounds *r, uint32_t group, uint64_t replica,
                uint64_t term, uint64_t seq);

/* If nothing is in flight (or what was is older than `lost`, and than this
 * peer's answers take) and something is wanted: append a READ_ROUND item to
 * `out`. */
bool rounds_send(struct rounds *r, instant now, duration lost,
                 struct buf *out);

/* An answer came. False when it is malformed. Calls `confirm` for each group
 * that said yes. An answer to another round than the one in flight confirms
 * nothing: that one was given up too early, so the next is waited for longer.
 */
typedef void rounds_confirm(void *arg, const struct round_entry *e);
bool rounds_answer(struct rounds *r, instant now, struct slice body,
                   rounds_confirm *confirm, void *arg);

/* How long an answer takes, by the last round and the one in flight; 0 when it
 * has not been asked for ROUND_LAG_KEPT_MS. */
duration rounds_lag(const struct rounds *r, instant now);

/* The peer is gone: nothing is in flight or wanted any more. */
void rounds_reset(struct rounds *r);

#endif
