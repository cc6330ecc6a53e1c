/* startup_wait.h - after an outage, delays writes until the agent has looked
 * for a promotion in the archive (map_startup_wait()).
 *
 * Every shard tracks every data group. A group is UP while it has a majority
 * and a leader, without a break that is long enough for a promotion. A start or
 * a suspension of the shard is such a break too.
 *
 *   DOWN --> WAITING --> CHECKED      (any break leads back to DOWN)
 *
 * The wait ends with a renewal that the agent prepared during it, when the time
 * is up, or when a peer confirms that the group is CHECKED there. Peers are
 * asked, because an announcement may have been queued since before the outage.
 * A peer cannot confirm a wall clock jump that it has not seen. The leader then
 * requests a renewal, keeps serving, and answers once it has come.
 *
 * New writes get UNAVAILABLE, which clients retry as they did during the
 * outage. Those that were in progress get UNKNOWN.
 *
 * GOSSIP_STALLED has the stall's length in ms. GOSSIP_WAITS requests a renewal.
 *
 *   SERVED_ASK  u32 group | u64 `since` | u64 wall clock if `jumped`, or 0
 *   SERVED      the same bytes; a refusal is not sent */
#ifndef NODE_CORE_STANDBY_STARTUP_WAIT_H
#define NODE_CORE_STANDBY_STARTUP_WAIT_H

#include "node/core/peer/peer_item.h"

struct peer;
struct replica;
struct shard;

/* One shard's view of one group. Starts zeroed. */
struct group_wait {
    enum { WAIT_DOWN, WAIT_WAITING, WAIT_CHECKED } state;
    bool applies;  /* by the map when it was last down */
    bool jumped;   /* a jump of the wall clock caused the wait */
    instant led;   /* when it last had a leader; 0: never */
    instant since; /* when it came up */
    instant until; /* it is down from then on, without further signs of life */
    instant ask_at;
    uint64_t first_renewal_ms; /* the group clock; see startup_wait.c */
    /* At a leader that is asked by peers whose wall clocks are ahead: */
    int64_t asked_offset;  /* of those clocks */
    instant asked_until;   /* it wants a renewal for them */
    instant answers_until; /* it has got one */
};

struct startup_wait {
    instant due;       /* of the next review of all groups */
    bool stale;        /* the next turn needs one */
    int64_t offset;    /* of the wall clock, in the last turn */
    instant persisted; /* the last completed log write */
    instant waits_until; /* a GOSSIP_WAITS counts until then */
    struct wait_summary {
        bool waiting, checked;            /* some group is in that state */
        bool down_blocks, waiting_blocks; /* and the wait applies to it */
        bool wants_renewal;               /* of a group that is led here */
    } groups;
};

/* ---- queries ---- */

/* Returns true if the cluster may have been replaced: a group waits, or all are
 * down. A group that stays down does not count against the others. After a
 * suspension, `now` may be long after the shard's last event. */
bool startup_wait_blocks(const struct shard *s, instant now);
/* Returns true if `op` is a client's write that `group` must neither accept nor
 * acknowledge. `across`: it may write to other groups too. */
bool startup_wait_refuses(const struct shard *s, uint32_t group, enum op op,
                          bool across);
/* Returns true if some group, on any node, needs a renewal. */
bool startup_wait_needs_agent(const struct shard *s);
/* Appends this shard's rows to a GOSSIP, and returns their number. */
unsigned startup_wait_gossip(const struct shard *s, struct buf *body);

/* ---- events ---- */

/* Call before the shard handles `e`. */
void startup_wait_before(struct shard *s, const struct event *e);
/* Call after timekeeper_turn(). */
void startup_wait_turn(struct shard *s);
/* Call when the map or a replica's role has changed. */
void startup_wait_wake(struct shard *s);
/* `rows` are all the rows of a GOSSIP. Call before timekeeper_on_clock(). */
void startup_wait_on_gossip(struct shard *s, struct peer *p, uint64_t wall_ms,
                            struct reader rows);
/* Handles SERVED_ASK and SERVED. Returns false if the item is malformed. */
bool startup_wait_on_item(struct shard *s, struct peer *p, enum item_type type,
                          struct slice body);
/* The archive had no later marker after the clock of `r` showed `from_ms`. */
void startup_wait_on_renewal(struct shard *s, struct replica *r,
                             uint64_t from_ms);

#endif
