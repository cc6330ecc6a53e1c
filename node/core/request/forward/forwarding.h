/* forwarding.h - sends a request to the shard that leads its group, and relays
 * the reply.
 *
 * A request stays in the table of forwards.h until it is answered, exactly
 * once: by the leader's reply, or here, when its deadline passes, the
 * connection closes or the leader is replaced. Without the leader's reply, a
 * write has an unknown outcome. It therefore outlives its deadline while the
 * leader reports progress (txn/progress.h). */
#ifndef NODE_CORE_REQUEST_FORWARD_FORWARDING_H
#define NODE_CORE_REQUEST_FORWARD_FORWARDING_H

#include "node/core/request/requests.h"

/* Returns false if `q` has been forwarded already, and must go no further. */
bool forwarding_is_allowed(const struct shard *s, const struct routed *q);
/* Forwards `q` to the leader of its group, or refuses it. A stale read first
 * goes to this node's own replica, if another shard has one. */
void forwarding_send(struct shard *s, const struct routed *q,
                     struct effects *fx);
/* Handles the reply to a request forwarded to `p`. Returns false if
 * malformed. */
bool forwarding_on_reply(struct shard *s, struct peer *p, struct slice body,
                         struct effects *fx);
/* Tells the leaders that have reads or scripts of this client that it has left
 * (read_queue_forget()). They still answer each request. */
void forwarding_forget(struct shard *s, uint64_t conn, uint32_t sender);
/* The same for its writes that may wait in a line (wait_slot_forget()). */
void forwarding_forget_writes(struct shard *s, uint64_t conn, uint32_t sender);
/* Handles ITEM_FORGET. Returns false if it is malformed. */
bool forwarding_on_forget(struct shard *s, struct peer *p, struct slice body);

/* Fails the requests that are past their deadline, and those forwarded to
 * `node` (0: none), whose bulk connection has closed. Returns the earliest
 * deadline of the others. */
instant forwarding_expire(struct shard *s, uint32_t node, struct effects *fx);
/* Fails requests forwarded to a silent former leader, as if its connection had
 * closed, and lets transactions resume at the new leader. */
void forwarding_turn(struct shard *s, struct effects *fx);

#endif
