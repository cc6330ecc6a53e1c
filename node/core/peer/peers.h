/* peers.h - shards of other nodes, and siblings in this one: whether they can
 * be reached, and what leaves for them.
 *
 * Items gather during a turn and leave as one frame per channel when it ends.
 * What comes from them: inbox.h. */
#ifndef NODE_CORE_PEER_PEERS_H
#define NODE_CORE_PEER_PEERS_H

#include "node/core/event.h"
#include "node/core/order/proposed_writes.h"
#include "node/core/peer/detector.h"
#include "node/core/peer/peer_item.h"
#include "node/core/replica/clock.h"
#include "node/core/request/rounds.h"
#include "proto/base/planted.h"

struct message;
struct shard;

enum { GOSSIP_EVERY_MS = 500 };

/* Who asked, in origin.conn. Replies to clients that came through another shard
 * go to that shard, by the connection on which the request came or not at all
 * (a node that was started again counts its requests anew): such an origin has
 * ORIGIN_PEER set and holds the node's id, above it the shard and the
 * connection's number. */
#define ORIGIN_PEER (UINT64_C(1) << 63)
#define ORIGIN_SELF (UINT64_C(1) << 62) /* the shard's own requests */

/* Tells apart the connections whose requests a shard has passed on: their
 * origin's `tag` is FORWARD's `sender`. 0 for all others. */
static inline uint32_t origin_sender(struct origin from)
{
    return from.conn & ORIGIN_PEER ? from.tag : 0;
}

/* A shard of another node, or a sibling. */
struct peer {
    uint32_t node;
    unsigned shard, shards;
    bool up[2];
    uint64_t number[2];        /* of the connections that are up */
    uint32_t bulk_number;      /* of bulk connections with it, so far */
    bool full;                 /* much waits to be sent by the bulk channel */
    size_t beyond;             /* ... and so many bytes of entries since
                                  that was told last */
    size_t lock_bytes;         /* ... and of replies to LOCK */
    bool nearly_full;          /* its disk, as it told last */
    bool short_of_space;       /* ... it takes no copies */
    unsigned pressure;         /* on its stores: jobs/fitness/slowdown.h */
    instant pressure_until;
    bool knows_parts;          /* of large commands, as it said last */
    bool older;                /* it does not know all that clients can ask of
                                  keys */
    unsigned level;            /* the feature level that its program knows
                                  (proto/limits.h); 0: not met yet */
    bool dirty;
    struct buf out[2];         /* items of this turn, by channel */
    struct buf raft;           /* items with entries, channel chosen later */
    struct buf sending[3];     /* emitted, maybe not carried out yet */
    instant bulk_until;
    struct rounds rounds;
    struct proposed_writes sent;
    uint32_t refused;          /* its writes that were refused here ... */
    uint32_t *refused_at;      /* ... and the last one, by replica.number */
    unsigned n_refused_at;
    uint32_t seen;             /* our writes that it refused, as it told */
    struct told_clock told;    /* its wall clock */
    struct {                   /* quiesce.h; 0: never */
        bool understood;       /* as it told by this connection */
        instant shares;        /* the last message of a group from it */
        uint64_t series;       /* of its pulses, ... */
        instant since, last;   /* ... the first and the last of them */
    } pulses;
    struct liveness liveness;  /* detector.h */
    struct support {           /* lease.h */
        uint64_t number;       /* 0: none */
        instant pulse;         /* the last one covered, by its sender's clock */
    } granted, held;           /* to it; from it */
    instant granted_until;
    uint64_t granted_series;   /* of our pulses, when that support began */
    instant heard;             /* its last gossip; 0: none yet */
    uint64_t map_epoch;        /* as it told last */
    bool map_asked;
    bool leaves;               /* the map has no such node any more */
};

struct peer *peers_find(struct shard *s, uint32_t node, unsigned shard);
/* The shard of `node` that has `group`; NULL while the node is not known. */
struct peer *peers_with(const struct shard *s, uint32_t node, uint32_t group);

/* Who a request that `p` passed on comes from, as origin.conn. */
static inline uint64_t peers_origin(const struct peer *p)
{
    uint64_t number = PLANTED(ORIGIN_WITHOUT_BOOT) ? 0 : p->bulk_number;

    return ORIGIN_PEER | (number & 0x3fffff) << 40 |
           (uint64_t)p->shard << 32 | p->node;
}
/* The shard that passed such a request on. By another connection, maybe:
 * peers_origin() of it tells. */
struct peer *peers_of_origin(struct shard *s, uint64_t conn);

/* `node` has that many shards; makes what is missing. */
void peers_expect(struct shard *s, uint32_t node, unsigned shards);
void peers_release(struct peer *p);
/* Every GOSSIP_EVERY_MS: who was removed from the map, and is not connected any
 * more, is forgotten; a while later, as what was sent last may be borrowed. */
void peers_forget(struct shard *s);

/* ---- out ---- */

/* The buffer for items to `p` by this channel; it leaves when the turn ends. */
struct buf *peers_out(struct peer *p, enum channel channel);
/* Send it one item by the control channel, if that works. */
void peers_tell(struct peer *p, enum item_type type, struct slice body);
void peers_send_raft(struct shard *s, struct message *m);
/* Tell everybody what is led here, our map's epoch and our clock. */
void peers_gossip(struct shard *s);
/* Ask the node that leads the meta group, if it can be reached, for its map. */
void peers_ask_map(struct shard *s);
/* Emit what has gathered: the turn ends. */
void peers_flush(struct shard *s, struct effects *fx);

/* ---- how they are ---- */

void peers_on_up(struct shard *s, const struct event *e);
void peers_on_down(struct shard *s, const struct event *e);
void peers_on_full(struct shard *s, const struct event *e);
/* Is a node of an earlier version connected? */
bool peers_older(const struct shard *s);
/* Is there no room for more passed-on requests to it, or for their values? */
bool peers_crowded(const struct peer *p);

#endif
