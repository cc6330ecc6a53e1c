/* spread.h - delays the reply to a keyspace change until all groups have it. */
#ifndef NODE_CORE_JOBS_SPREAD_H
#define NODE_CORE_JOBS_SPREAD_H

#include "node/core/event.h"

struct held_answer;
struct replica;
struct shard;
struct waiter;

struct spread {
    struct held_answer *held;  /* the delayed replies */
    unsigned n, cap;
    /* Set if we must report which map epoch each group led here has applied. */
    bool tell;
    instant next, ask_at;
};

void spread_release(struct spread *x);

/* Returns true, and keeps a copy, if this reply of the meta group must be
 * delayed. If too many are delayed, sets its status to UNKNOWN instead. */
bool spread_holds(struct shard *s, const struct replica *r,
                  const struct waiter *w, struct reply *reply);
/* Records that `group` has all keyspace and role changes up to `epoch`. */
void spread_heard(struct shard *s, uint32_t group, uint64_t epoch);
/* Returns a data group that has not reported `epoch`, or 0. */
uint32_t spread_lagging_group(const struct shard *s, uint64_t epoch);
/* Asks all peers for their groups' epochs, unless that was just done. */
void spread_ask(struct shard *s);
/* Called when a peer requests the epochs of the groups led here. */
void spread_asked(struct shard *s);
/* Called when a node has reported its map's epoch. */
void spread_node(struct shard *s);
/* Called when the map or a role changes, or keyspace settings are applied. */
void spread_again(struct shard *s);
/* If due, updates and reports the groups' epochs, and sends finished
 * replies. */
void spread_turn(struct shard *s, struct effects *fx);

#endif
