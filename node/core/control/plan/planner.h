/* planner.h - chooses the next change of the cluster map.
 *
 * The meta group's leader calls the planner twice a second with the newest map
 * and the latest reports on nodes and groups. The result is one map change
 * (proto/map/map_change.h) or a reason to wait. A change names the epoch that
 * it was planned for, so two concurrent planners do no harm, and a new leader
 * can continue from any state.
 *
 * In order of priority:
 *   1. Finish earlier changes: mark voters ACTIVE, and drop from the map the
 *      replicas that have left their group and the emptied leaving nodes.
 *   2. Replace broken replicas, and those on nodes that have been silent for
 *      `replace_after`.
 *   3. Replace the replicas on leaving nodes. A group of two first gets a third
 *      replica, if there are enough nodes.
 *   4. Correct the number of replicas per group and per zone.
 *   5. Add, remove and reweight groups (auto_groups.h, planner_groups.h).
 *   6. Balance replicas, then leaders (leaders/leader_follow.h), then bytes.
 *   7. Move leaders away from a busy node (leaders/leader_chain.h).
 *
 * The planner never replaces two replicas of a group concurrently, unless the
 * first waits for the second. It never acts on facts older than FACTS_OLD_MS.
 * While more than a quarter of the nodes (and more than one) are silent, it
 * assumes a network fault and replaces none automatically. Nodes that were
 * already replaced do not count toward that limit. While paused, it only
 * finishes earlier changes. A group without a leader blocks no other group.
 *
 * A replica waits for a busy node rather than crowd a zone (balance_safer()).
 *
 * Pure: the same map and facts give the same result. `coatcheck plan` and
 * --dry-run use this same code. */
#ifndef NODE_CORE_CONTROL_PLAN_PLANNER_H
#define NODE_CORE_CONTROL_PLAN_PLANNER_H

#include "node/core/jobs/members_next.h"
#include "proto/large_slots.h"
#include "proto/map/map_change.h"

enum {
    FACTS_OLD_MS = 5000,
    SILENT_AFTER_MS = 30000, /* a node unheard for this long is marked silent */
};

/* The reported state of a node. A node that was never heard has no entry. */
struct node_facts {
    uint32_t node;
    /* When the meta group's leader or one of its peers last heard from the
     * node, on the meta group's clock. */
    uint64_t heard_ms;
    uint64_t free_bytes; /* usable disk space; UINT64_MAX if unknown */
    /* Fewer than half of the nodes, counting itself, hear this node. A replica
     * placed there would stall. */
    bool hidden;
    bool alone;          /* no other node hears it: down or cut off */
    unsigned loops;      /* number of event loops; 0 if unknown */
    bool slow, hung;     /* see jobs/fitness/fitness.h */
    unsigned cpu_percent; /* of its busiest event loop */
};

/* The state of a replica, as reported by its group's leader. */
struct replica_facts {
    uint64_t replica;
    bool listed;   /* in the committed Raft membership */
    bool voter;    /* listed as a voter */
    bool in_step;  /* caught up with the leader, or nearly */
    bool broken;   /* its log or store is damaged or lost */
};

/* Why a slot move is blocked, as reported by the target group's leader. */
enum move_reason {
    MOVE_NO_REASON,
    MOVE_FULL,    /* the target group is short of disk space */
    MOVE_UNHEARD, /* the source's leader does not answer */
    MOVE_EARLIER, /* either group is busy with an earlier move */
    MOVE_SKEWED,  /* group clocks differ too much */
    MOVE_REASON_LAST = MOVE_SKEWED,
};

struct move_facts {
    uint64_t id;     /* ID of the incoming slot move; 0 if none */
    /* Number of the copy pass over the keys; 0 if not copying. */
    uint32_t pass;
    uint64_t copied; /* bytes of keys and values received */
    enum move_reason why;
};

/* Requests a second at a group's leader; see leaders/load_meter.h. */
struct group_load {
    bool known;
    uint32_t low, high;
};

/* A group's recent requests; see leaders/client_meter.h. */
struct group_clients {
    bool known;
    uint32_t node;         /* the main entry node, or 0 */
    uint32_t at_node, all; /* numbers of requests */
    uint32_t costly;       /* the scans and scripts among `all` */
    /* A bit for each interval in which `node` had two thirds of the requests,
     * and for each in which no node had. Bit 0 is the newest. */
    uint16_t gathered, spread;
};

/* The load of the event loop that leads a group; see demand_meter.h. */
struct demand {
    uint16_t groups;  /* that were serving meanwhile; 0: not measured */
    uint16_t seconds; /* for which more groups would have helped */
    uint8_t cpu_percent;
    /* Shares of the requests; both are 0 if there were too few. */
    uint8_t multi_slot_percent, hot_slot_percent;
};

struct group_facts {
    uint32_t group;
    uint64_t term;         /* term of the reporting leader */
    uint64_t reported_ms;      /* time of the last report of the newest term */
    uint32_t leader;       /* node ID */
    uint64_t epoch;        /* epoch of the leader's cluster map */
    bool changing;         /* a membership change is in progress */
    enum members_next_reason why; /* why the next change must wait */
    uint64_t awaited;      /* the replica being waited for, or 0 */
    uint64_t bytes;        /* size of the store */
    unsigned n;
    struct replica_facts replicas[REPLICA_ROWS_MAX];
    struct move_facts move;
    struct group_load load;
    bool held, backs_off; /* set by the controller: leaders/leader_holds.h */
    struct group_clients clients;
    struct large_slots large; /* may list slots that have moved away */
    bool unmeasured;          /* `large` predates much of `bytes` */
    /* These change while a slot move advances, and while a replica does. */
    uint32_t move_progress, copy_progress;
    struct demand demand;
};

struct facts {
    const struct node_facts *nodes;   /* sorted by node */
    const struct group_facts *groups; /* sorted by group */
    unsigned n_nodes, n_groups;
    /* When this leader began to collect reports. A node that it has never heard
     * counts as silent from this time at the earliest. */
    uint64_t since_ms;
    /* When it last saw a node join. That node may not have reported yet, so the
     * silence of a node without an entry starts no earlier. */
    uint64_t joined_ms;
    const struct cut_log *cuts; /* borrowed; NULL if the archive is off */
    bool simulated; /* by planner_run(), which does not wait for more nodes */
    bool switching; /* see STANDBY_HOLD_MOVES */
};

enum plan_verdict {
    PLAN_DONE = 0,  /* nothing to do */
    PLAN_CHANGE,    /* propose `change` to the meta group */
    PLAN_WAIT,      /* see `why` */
};

enum plan_reason {
    PLAN_NO_REASON = 0,
    /* There is no report from `group`, or from `node` if `replica` is 0. */
    PLAN_FACTS,
    PLAN_COPYING,      /* `replica` of `group` is being created on `node` */
    PLAN_GOING,        /* `replica` of `group` is being removed from `node` */
    PLAN_SILENT,       /* `node` is silent, and replaced at `at_ms` */
    PLAN_TOO_MANY_SILENT,
    PLAN_NO_ROOM,      /* no node can take the place of `node` in `group` */
    /* `group` keeps one replica, because two are less fault-tolerant. */
    PLAN_THIRD_NODE,
    PLAN_PAUSED,
    PLAN_LINGERS,      /* `group` has no slots; it is removed at `at_ms` */
    PLAN_STREAM,       /* the same, but a stream has set `at_ms` */
    PLAN_ARCHIVE,      /* `group` has no slots, but unarchived changes */
    /* Reasons for PLAN_CHANGE. */
    PLAN_BROKEN,       /* `node`'s replica of `group` is damaged or lost */
    PLAN_DEAD,         /* `node` is silent */
    PLAN_LEAVING,      /* `node` is being removed */
    PLAN_TOO_FEW,      /* `group` needs more replicas */
    PLAN_TOO_MANY,
    PLAN_ZONE,         /* too many replicas of `group` in one zone */
    PLAN_BALANCE,
    PLAN_LEADERS,
    PLAN_BEGUN,        /* completes an earlier change */
    PLAN_GROUP,        /* `group` could not be created on its node */
    PLAN_SLOTS,        /* slots move to or from `group`; also for PLAN_WAIT */
    /* Reasons to add a group automatically, and to wait with that. */
    PLAN_MORE_NODES,
    PLAN_MORE_DATA,
    PLAN_MORE_LOAD,
    PLAN_JOINING,      /* more nodes may join until `at_ms` */
    PLAN_NODE_ABSENT,  /* `node` is unreachable, drained or leaving */
    PLAN_NODE_FULL,    /* `node` lacks disk space or open files */
    PLAN_SWITCH,       /* slots stay, for a switch or on a standby */
    PLAN_LOAD,         /* `node` has `load_percent` of its share of the load */
    PLAN_ZONE_AWAITED, /* only the absent `node` keeps the zones of `group` */
    PLAN_NO_SPACE,     /* `node` cannot store the next slots of `group` */
    PLAN_CLIENTS,      /* the clients of `group` use the node of `replica` */
    PLAN_CLIENTS_LEFT, /* they no longer do */
    PLAN_SATURATED,    /* they do, but that node is too busy */
    PLAN_LOW_WEIGHT,   /* they do, but its weight is too low */
};

enum { PLAN_CHAIN_MAX = 11 };

struct plan_transfer {
    uint32_t group;
    uint64_t replica; /* its next preferred leader */
};

struct plan {
    enum plan_verdict verdict;
    struct map_change change;
    enum plan_reason why;
    uint32_t node, group;
    uint64_t replica, at_ms;
    uint64_t bytes; /* of PLAN_NO_SPACE: what `node` would receive */
    unsigned load_percent;
    /* Further leader transfers, to be proposed together with `change`. */
    unsigned n_chain;
    struct plan_transfer chain[PLAN_CHAIN_MAX];
};

/* Replaces the change with the next of its chain. Returns false at the end. */
static inline bool plan_advance(struct plan *p)
{
    if (!p->n_chain)
        return false;
    p->n_chain--;
    p->change.epoch++;
    p->change.group = p->group = p->chain[p->n_chain].group;
    p->change.replica = p->replica = p->chain[p->n_chain].replica;
    return true;
}

struct plan planner_next(const struct cluster_map *map,
                         const struct facts *facts, uint64_t clock_ms);

/* The groups that could not be placed if a node were removed. */
struct plan_shortage {
    unsigned groups;
    uint32_t group;   /* the first such group */
    unsigned wanted;  /* target replica count of `group` */
    unsigned nodes;   /* remaining nodes that are reachable */
    unsigned silent;  /* remaining nodes that are unreachable */
    uint64_t bytes;   /* size of `group` if space is short, else 0 */
};

/* Returns OK if the other nodes can take over the replicas of `node`, judged by
 * their number and known free space. Otherwise returns DENIED and fills
 * `out`. */
enum status planner_can_spare(const struct cluster_map *map,
                              const struct facts *facts, uint32_t node,
                              struct plan_shortage *out);

/* Simulates the planner from `map`, assuming that every step succeeds. Stores
 * at most `max` steps in `out` and returns their number. If `end` is not NULL,
 * it receives the resulting map. --dry-run shows these steps. */
unsigned planner_run(const struct cluster_map *map, const struct facts *facts,
                     uint64_t clock_ms, struct plan *out, unsigned max,
                     struct cluster_map **end);

#endif
