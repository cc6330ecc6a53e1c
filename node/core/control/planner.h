/* planner.h - what has to change next for the cluster to be as it should.
 *
 * The leader of the meta group asks twice a second, with the newest map and
 * what it has heard of nodes and groups. The answer is one change of the map
 * (proto/map/map_change.h), or whom it waits for. A change says for which map
 * it was planned, so two planners at once do no harm, and whoever leads next
 * goes on from any state.
 *
 * In this order:
 *   1. what was begun: replicas that vote are ACTIVE, those that are in no list
 *      any more leave the map, nodes without replicas that are to go do so;
 *   2. replicas that can never take part again, and those of nodes that have
 *      been silent for `replace_after`, get an heir;
 *   3. replicas of nodes that are to go get an heir; a group of two gets its
 *      third first, if there are nodes enough;
 *   4. groups with fewer or more replicas than wanted; zones with too many;
 *   5. groups that come, go or weigh something else (planner_groups.h);
 *   6. balance: replicas, then preferred leaders, then bytes.
 *
 * It never replaces two replicas of a group at once, unless the first waits for
 * the second; never acts on facts older than FACTS_OLD_MS; and while more than
 * a quarter of the nodes are silent (and more than one) replaces none by
 * itself: that looks like a network's fault. A dead node that has been replaced
 * does not count any more, so the next one may be. Paused, it only finishes
 * what was begun. A group without a leader waits, and holds up no other.
 *
 * Pure: the same map and facts give the same answer. `coatcheck plan` and
 * --dry-run ask this very code. */
#ifndef NODE_CORE_CONTROL_PLANNER_H
#define NODE_CORE_CONTROL_PLANNER_H

#include "node/core/jobs/members_next.h"
#include "proto/map/map_change.h"

enum {
    FACTS_OLD_MS = 5000,
    SILENT_AFTER_MS = 30000, /* then the map says so */
};

/* What is known of a node. Of those that are not listed: nothing. */
struct node_facts {
    uint32_t node;
    uint64_t heard_ms;   /* clock of the meta group when it was heard last, by
                            the meta group's leader or by a node it hears */
    uint64_t free_bytes; /* that may still be filled; UINT64_MAX: unknown */
    bool hidden;         /* less than half of the nodes hear it, itself among
                            them: a replica there would wait for the others */
    bool alone;          /* nobody else hears it: it is down, or cut off */
    unsigned loops;      /* its event loops; 0: unknown */
    bool slow, hung;     /* jobs/fitness/fitness.h */
};

/* What the leader of a group says of one of its replicas. */
struct replica_facts {
    uint64_t replica;
    bool listed;   /* it stands in the committed list of members, */
    bool voter;    /* ... and votes */
    bool in_step;  /* it lacks next to nothing */
    bool broken;   /* its log or store is damaged or lost */
};

/* Why a move of slots does not go on, as its target's leader sees it. */
enum move_reason {
    MOVE_NO_REASON,
    MOVE_FULL,    /* a disk of its group is short of space */
    MOVE_UNHEARD, /* the source's leader does not answer */
    MOVE_EARLIER, /* one of the two has not done with an earlier move */
    MOVE_SKEWED,  /* their clocks are too far apart; level 7 */
    MOVE_REASON_LAST = MOVE_SKEWED,
};

struct move_facts {
    uint64_t id;     /* of the move that brings the group slots; 0: none */
    uint32_t pass;   /* 0: nothing is copied yet, or any more */
    uint64_t copied; /* bytes of keys and values that have come */
    enum move_reason why;
};

struct group_facts {
    uint32_t group;
    uint64_t term;         /* of the leader that told */
    uint64_t told_ms;      /* when it told; the youngest term's */
    uint32_t leader;       /* node */
    uint64_t epoch;        /* of the map that its leader follows */
    bool changing;         /* a change of members is under way */
    enum members_next_reason why; /* the next one has to wait, */
    uint64_t awaited;      /* ... for this replica; 0: for none */
    uint64_t bytes;        /* of its store */
    unsigned n;
    struct replica_facts replicas[REPLICA_ROWS_MAX];
    struct move_facts move;
};

struct facts {
    const struct node_facts *nodes;   /* sorted by node */
    const struct group_facts *groups; /* sorted by group */
    unsigned n_nodes, n_groups;
    uint64_t since_ms;     /* since when this leader listens: who was not heard
                              since is silent from here on at the earliest */
};

enum plan_verdict {
    PLAN_DONE = 0,  /* nothing to do */
    PLAN_CHANGE,    /* ask the meta group for `change` */
    PLAN_WAIT,      /* see `why` */
};

enum plan_reason {
    PLAN_NO_REASON = 0,
    PLAN_FACTS,        /* `group`, or without a `replica` `node`, has not told
                          how it is */
    PLAN_COPYING,      /* `replica` of `group` on `node` is being made */
    PLAN_GOING,        /* `replica` of `group` on `node` is being taken out */
    PLAN_SILENT,       /* `node` is silent, and replaced at `at_ms` */
    PLAN_TOO_MANY_SILENT,
    PLAN_NO_ROOM,      /* no node can take the place of `node` in `group` */
    PLAN_THIRD_NODE,   /* `group` has one replica: two bear fewer failures */
    PLAN_PAUSED,
    PLAN_LINGERS,      /* `group` has no slots, and goes at `at_ms` */
    /* of changes: why they are made */
    PLAN_BROKEN,       /* `node`'s replica of `group` is damaged or lost */
    PLAN_DEAD,         /* `node` is silent */
    PLAN_LEAVING,      /* `node` is to go */
    PLAN_TOO_FEW,      /* `group` wants more replicas */
    PLAN_TOO_MANY,
    PLAN_ZONE,         /* too many replicas of `group` in one zone */
    PLAN_BALANCE,
    PLAN_LEADERS,
    PLAN_BEGUN,        /* the end of what was begun */
    PLAN_GROUP,        /* `group` could not be made on its node */
    PLAN_SLOTS,        /* slots go to, or from, `group`; they are waited for */
};

struct plan {
    enum plan_verdict verdict;
    struct map_change change;
    enum plan_reason why;
    uint32_t node, group;
    uint64_t replica, at_ms;
};

struct plan planner_next(const struct cluster_map *map,
                         const struct facts *facts, uint64_t clock_ms);

/* Groups for which there would be too few nodes. */
struct plan_shortage {
    unsigned groups;
    uint32_t group;   /* the first one, */
    unsigned wanted;  /* ... and how many replicas it wants */
    unsigned nodes;   /* that would stay, and answer */
    unsigned silent;  /* that would stay, but do not answer */
    uint64_t bytes;   /* of that group, if space is wanting; else 0 */
};

/* Could the other nodes hold what `node` has, so that it can go? By number and
 * by space, as far as that is known. OK, DENIED */
MUST_CHECK enum status planner_can_spare(const struct cluster_map *map,
                                         const struct facts *facts,
                                         uint32_t node,
                                         struct plan_shortage *out);

/* The steps from `map` to the end if all goes well: what --dry-run shows. Gives
 * how many there are, at most `max`, and the map as it would be in `*end`
 * (NULL: not wanted). */
unsigned planner_run(const struct cluster_map *map, const struct facts *facts,
                     uint64_t clock_ms, struct plan *out, unsigned max,
                     struct cluster_map **end);

#endif
