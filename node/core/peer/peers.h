/* peers.h - the connection state and outgoing messages for every other shard,
 * on other nodes and on this one.
 *
 * Messages are buffered during a loop iteration, and sent at its end as one
 * frame per channel. inbox.h handles incoming messages. */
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

/* Flags in origin.conn. ORIGIN_PEER marks a request that another shard
 * forwarded. The other bits then hold, from low to high, the node ID, the shard
 * and the connection number. The reply is sent only on that same connection,
 * because a restarted node reuses request IDs. */
#define ORIGIN_PEER (UINT64_C(1) << 63)
#define ORIGIN_SELF (UINT64_C(1) << 62) /* the shard's own requests */

/* Returns the `sender` of a forwarded request, which distinguishes the client
 * connections of the forwarding shard. Returns 0 for other requests. */
static inline uint32_t origin_sender(struct origin from)
{
    return from.conn & ORIGIN_PEER ? from.tag : 0;
}

/* Another shard, on another node or on this one. */
struct peer {
    uint32_t node;
    unsigned shard, shards;
    bool up[2];
    uint64_t number[2];        /* ID of the open connection, per channel */
    uint32_t bulk_number;      /* count of bulk connections so far */
    bool full;                 /* the bulk channel's send queue is full */
    /* Bytes of `raft` queued despite `full`, since `full` was last updated. */
    size_t beyond;
    /* Bytes of replies to slot lock requests that were queued despite
     * `full`. */
    size_t lock_bytes;
    bool nearly_full;          /* its disk is nearly full, by its last gossip */
    bool short_of_space;       /* it has no room for new copies of data */
    uint64_t history_limit;    /* as in struct shard, by its last gossip */
    unsigned pressure;         /* store pressure; see jobs/fitness/slowdown.h */
    instant pressure_until;
    uint8_t value_steps_max;   /* see shard_options */
    /* Highest feature level it supports; 0 if unknown. */
    unsigned level;
    bool dirty;
    bool queued;               /* it is in its owner's `queued_peers` */
    struct peer *next_queued;
    struct shard *owner;
    /* Messages of this loop iteration, per channel. */
    struct buf out[2];
    /* Raft messages with entries; peers_flush() picks their channel. */
    struct buf raft;
    /* Frames that pending effects may still borrow. */
    struct buf sending[3];
    instant bulk_until;
    struct rounds rounds;
    struct proposed_writes sent;
    uint32_t refused;          /* count of its forwarded writes refused here */
    /* The value of `refused` at each replica's last refusal, indexed by
     * replica.number. */
    uint32_t *refused_at;
    unsigned n_refused_at;
    /* Count of our writes that the peer has refused. */
    uint32_t seen;
    struct told_clock told;    /* its wall clock */
    /* The peer's node-level heartbeats (quiesce.h). A time of 0 means never. */
    struct {
        bool gossiped;         /* the peer has, since it connected */
        instant shares;        /* time of its last Raft message */
        /* ID of the peer's unbroken series of heartbeats */
        uint64_t series;
        instant since, last;   /* first and last arrival in that series */
    } pulses;
    instant former_progress;   /* its last report on a group that it had led */
    struct liveness liveness;  /* see detector.h */
    /* A promise that backs read leases; see lease.h. */
    struct support {
        uint64_t number;       /* 0 if there is no promise */
        /* The last heartbeat that the promise covers, as a time on the clock of
         * that heartbeat's sender. */
        instant pulse;
    } granted, held;           /* promises to and from the peer */
    instant granted_until;
    uint64_t granted_series;   /* our heartbeat series when `granted` began */
    instant heard;             /* time of its last gossip; 0 if none yet */
    instant worked;            /* of the last one without GOSSIP_STALLED */
    uint64_t map_epoch;        /* from its last gossip */
    bool leaves;               /* removed from the map and disconnected */
};

struct peer *peers_find(struct shard *s, uint32_t node, unsigned shard);
/* Returns the shard of `node` that runs `group`; NULL for an unknown node. */
struct peer *peers_with(const struct shard *s, uint32_t node, uint32_t group);

/* Returns the origin.conn for requests that `p` forwards. */
static inline uint64_t peers_origin(const struct peer *p)
{
    uint64_t number = PLANTED(ORIGIN_WITHOUT_BOOT) ? 0 : p->bulk_number;

    return ORIGIN_PEER | (number & 0x3fffff) << 40 |
           (uint64_t)p->shard << 32 | p->node;
}
/* Returns true unless the request of `conn` came from another node. */
bool peers_origin_is_local(const struct shard *s, uint64_t conn);
/* Returns the shard that forwarded a request from `conn`. It may have
 * reconnected since; compare `conn` with peers_origin() to find out. */
struct peer *peers_of_origin(struct shard *s, uint64_t conn);

/* Creates any missing peers for the `shards` shards of `node`. */
void peers_expect(struct shard *s, uint32_t node, unsigned shards);
/* Frees all peers. */
void peers_release(struct shard *s);
/* Frees peers that have left the map and are disconnected. Freeing is delayed,
 * as effects may borrow their last frames. Call every GOSSIP_EVERY_MS. */
void peers_forget(struct shard *s);

/* ---- sending ---- */

/* Returns the buffer for messages to `p`, which peers_flush() sends. */
struct buf *peers_out(struct peer *p, enum channel channel);
/* Sends one message to `p` on the control channel, if that is up. */
void peers_tell(struct peer *p, enum item_type type, struct slice body);
void peers_send_raft(struct shard *s, struct message *m);
/* Sends all peers the groups led here, our map's epoch and our wall clock. */
void peers_gossip(struct shard *s);
/* Makes peers_flush() visit `p`. Call it after rounds_ask(). */
void peers_enqueue(struct peer *p);
/* Returns true if messages wait for peers_flush(). */
bool peers_are_dirty(const struct shard *s);
/* Sends the buffered messages. Call at the end of each loop iteration. */
void peers_flush(struct shard *s, struct effects *fx);

/* ---- connection state ---- */

void peers_on_up(struct shard *s, const struct event *e);
void peers_on_down(struct shard *s, const struct event *e);
void peers_on_full(struct shard *s, const struct event *e);
/* Returns true if the channel to `p` has no room for more forwarded requests or
 * their values. */
bool peers_crowded(const struct peer *p);

#endif
