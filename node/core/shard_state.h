/* shard_state.h - the inside of a shard, for node/core's own files only. */
#ifndef NODE_CORE_SHARD_STATE_H
#define NODE_CORE_SHARD_STATE_H

#include "node/core/order/chains.h"
#include "node/core/order/script_order.h"
#include "node/core/peer/fanout.h"
#include "node/core/peer/peers.h"
#include "node/core/peer/rejoin.h"
#include "node/core/receivers.h"
#include "node/core/replica/replica.h"
#include "node/core/request/forward/forwards.h"
#include "node/core/request/forward/slot_hints.h"
#include "node/core/shard.h"
#include "node/core/shard_lookup.h"
#include "node/core/standby/startup_wait.h"
#include "node/core/timekeeper.h"
#include "node/core/txn/flusher.h"
#include "node/core/txn/removals.h"
#include "node/core/vitals.h"
#include "proto/base/rng.h"

enum { NEAR_GROUPS = 2048 };

/* What was heard of a group. */
struct leader_hint {
    uint32_t node; /* who led it last */
    uint64_t term;
    instant changed; /* when either of those last changed */
    instant progress; /* when it was last busy but advancing: txn/progress.h */
    instant reading;  /* the same for reads of this node's replica */
    uint64_t knows; /* it has all changes of keyspaces up to this epoch */
    struct group_wait wait;
};

/* What several modules share. What only one of them knows is its own: here is a
 * pointer to it. So whoever includes this header does not see the modules above
 * him. */
struct shard {
    struct shard_options o;
    const struct replica_events *events;
    receivers_fn *deliver;
    struct rng rng;
    instant now;
    struct timekeeper timekeeper;
    struct cluster_map *map;

    struct replica **replicas; /* sorted by group */
    unsigned n_replicas, cap_replicas;
    struct replica *near[NEAR_GROUPS]; /* some of them, by group: shard_find */
    unsigned chores_at;        /* the next of them to be looked after */
    bool flush_more;           /* together they had too much unflushed */
    unsigned dropping;         /* of them, on their way out */
    struct replica *dirty;     /* to look at when the turn ends */
    struct tail_budget tail_budget;
    size_t pending_bytes;      /* in open batches */
    struct group_effects raft_fx;
    struct group **dead;       /* stopped; effects may still point into them */
    unsigned n_dead;
    size_t apply_left;         /* this turn's apply budget, in log bytes */
    uint64_t turns;            /* loop iterations so far */
    bool apply_waiting;        /* some replica waits for the next turn */
    instant asked_at;          /* when one last did what clients had asked for
                                  in one piece */
    struct result results[1024];

    struct peer *peers;        /* shards of nodes seen up, and siblings; */
    unsigned n_peers;          /* sorted by node, then by shard */
    struct peer *queued_peers; /* those with items or read rounds to send */
    struct fanout fanout;
    struct proposed_writes *conns; /* by the low half of the door's
                                             number */
    unsigned n_conns;
    struct read_pool read_pool;
    struct buf asking;         /* uint32_t: groups that may wait for a round */
    struct read_queue *read_queue; /* request/read_queue.h */
    unsigned scans;            /* pages out for backups and the archive */
    instant next_follow;       /* forwarding_turn() */
    uint32_t leader_changes;   /* shard_leader_changes(), ... */
    uint32_t changes_followed; /* ... as the last turn saw it */
    struct forwards forwards;
    struct chains chains;      /* of writes among them */
    uint64_t free_bytes;       /* for further replicas; UINT64_MAX: unknown */
    struct leader_hint hints[GROUP_COUNT_MAX + 1]; /* by shard_place_of() */

    instant next_gossip, next_sweep, next_deadline, next_hedge, next_update;
    instant next_stall;
    instant next_progress;     /* the next report about a long entry */
    instant next_apply;        /* of what followers have put off */
    instant next_pulse;        /* quiesce.h; so are these: */
    instant pulses_until;      /* no peer wants a pulse after this */
    uint64_t series;
    instant stirred;           /* when that began */
    instant next_release;      /* a group that holds goes on by then */
    instant next_resolve;      /* txn/participant.h */
    instant earliest;          /* the earliest deadline of any request */
    bool gossip_now;
    uint64_t history_limit;    /* bytes (history/trimmer.h); 0: none */
    bool disk_hangs, nearly_full, log_full;
    bool short_of_space;       /* no data is copied here in the background */
    unsigned store_pressure;   /* of this node: jobs/fitness/slowdown.h */
    bool stopping, stopped;
    instant stop_at_most;
    uint64_t next_token;
    uint64_t requests;
    instant used_at; /* the last request for a data group; 0: none yet */
    struct shard_waits waits;
    uint32_t stamp;            /* vitals.h, as are these: */
    struct shard_counts counts;

    struct watches *watches;   /* watch/watches.h */
    struct jobs *jobs;         /* jobs/jobs.h */
    struct parked *parked;     /* parked.h */
    struct large_writes *large_writes;     /* large_write.h */
    struct wait_slot *waiting;   /* wait_slot.h */
    struct blocked *blocked;   /* blocked.h */
    struct unlogged *unlogged; /* request/unlogged.h */
    struct script_queue *evaluations; /* script_queue.h */
    struct wait_script *evaluation_order; /* wait_script.h */
    struct coordinators *coordinators; /* txn/coordinator.h */
    struct snapshot_view *snapshot_views; /* request/snapshot_reads.h */
    instant next_view_review;
    struct removals removals;
    struct flusher flusher;
    struct script_order script_order;
    struct slot_hints owners;      /* of slots */
    struct rejoin rejoin;
    struct detector detector;
    bool address_confirmed; /* and not in the map yet */
};

#endif
