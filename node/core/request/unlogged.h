/* unlogged.h - answers a write that changes nothing without a log entry.
 *
 * The leader finds the reply in its applied state when the write arrives, and
 * sends it after a ReadIndex round. No group caches that reply, so the write
 * must be its sender's only attempt (SAFETY, Unlogged writes).
 *
 * A pipelined write may name an unlogged one (`after`). The leader therefore
 * keeps the recent replies, and logs those that a logged write depends on. If
 * one is gone, that write gets BUSY and is sent again. */
#ifndef NODE_CORE_REQUEST_UNLOGGED_H
#define NODE_CORE_REQUEST_UNLOGGED_H

#include "node/core/request/requests.h"

struct unlogged *unlogged_new(uint64_t seed);
void unlogged_free(struct unlogged *u);

/* Returns true if it has taken the write `q`. Otherwise it proposes the replies
 * that `q` depends on, which may depose the leader `r`. */
bool unlogged_submit(struct shard *s, struct replica *r, const struct routed *q,
                     struct effects *fx);
/* Handles the end of a write's ReadIndex round. */
void unlogged_on_confirmed(struct shard *s, uint64_t id, enum status st,
                           struct effects *fx);
/* Keeps a reply that the caller has sent without logging it. */
void unlogged_remember(struct shard *s, const struct routed *q,
                       const struct operation_reply *reply);
/* Frees old replies. Call once per loop iteration. */
void unlogged_turn(struct shard *s);

#endif
