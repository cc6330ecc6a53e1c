/* send_limit.h - decides when to notify the shards of the send backlog to a
 * node (EVENT_PEER_FULL).
 *
 * A bulk channel is full from when it exceeds SEND_LIMIT_FULL until it drains
 * to SEND_LIMIT_EMPTY. The shards limit what they send after each notification.
 * Snapshots and broadcasts may keep the channel from ever draining, so the
 * shards are notified again when much has been sent since and the backlog is no
 * larger than at first. Pure. */
#ifndef NODE_SHELL_PEER_SEND_LIMIT_H
#define NODE_SHELL_PEER_SEND_LIMIT_H

#include <stddef.h>
#include <stdint.h>

#include "node/core/budget.h"

#define SEND_LIMIT_FULL budget(BUDGET_PEER_OUTPUT)
#define SEND_LIMIT_EMPTY (SEND_LIMIT_FULL / 4)

/* A zeroed struct is not full. */
struct send_limit {
    bool full;         /* as last reported to the shards */
    uint64_t accepted; /* the connection's byte count at that report */
};

/* `accepted` counts all bytes ever queued on the connection, and `pending`
 * those not yet sent. Returns true if `c->full` must be reported to the
 * shards. */
static inline bool send_limit_update(struct send_limit *c, size_t pending,
                                     uint64_t accepted)
{
    bool full =
        c->full ? pending >= SEND_LIMIT_EMPTY : pending > SEND_LIMIT_FULL;
    bool again = full && pending < SEND_LIMIT_FULL &&
                 accepted - c->accepted >= SEND_LIMIT_EMPTY;

    if (full == c->full && !again)
        return false;
    *c = (struct send_limit){.full = full, .accepted = accepted};
    return true;
}

#endif
