/* map_change.h - one change to the cluster map, as stored in the meta group's
 * log.
 *
 * A change is planned against one epoch of the map. If the map has changed
 * since, the change is refused (BUSY) and planned again. Thus concurrent
 * operators, or successive meta group leaders, never act on a stale map.
 *
 * The rules below apply to every requester: a row must be leaving before it is
 * removed, ids are never reused, and a group always keeps a replica. Policy,
 * such as node health and free space, is left to the planner
 * (node/core/control/plan/planner.h). Pure. */
#ifndef PROTO_MAP_MAP_CHANGE_H
#define PROTO_MAP_MAP_CHANGE_H

#include "proto/map/map.h"

enum map_change_kind {
    /* Adds the node `row` and assigns its id. If a node with the same data
     * directory is in the map, only its addresses are updated. If `node` is
     * nonzero, it names a node that has lost its data: that node starts
     * leaving, is replaced by the new one, and gives up any address that they
     * share. `value` 1 marks an automatic replacement, for
     * node/core/control/safety_check.h. Fails with EXISTS if an address is in
     * use, or TOO_LARGE at the node limit. */
    MAP_NODE_ADD = 1,
    /* `node` gets the zone and weight of `row`. */
    MAP_NODE_PLACE,
    /* Sets the state of `node` to `value` (enum node_state). With LEAVING,
     * `heir` is the preferred replacement (0: any node). */
    MAP_NODE_STATE,
    /* Marks `node` as silent since `value`, or as responsive if that is 0. */
    MAP_NODE_SILENT,
    /* Removes `node` from the map. BUSY if it still has replicas. */
    MAP_NODE_REMOVE,
    /* Adds a replica of `group`, to be created on `node`. EXISTS if the node
     * already has a replica, TOO_LARGE at REPLICA_ROWS_MAX. */
    MAP_REPLICA_ADD,
    /* Marks `replica` of `group` as leaving. If `node` is nonzero, a
     * replacement is added on that node. If `value` is nonzero, it names a
     * leaving replica that stays instead. Fails like MAP_REPLICA_ADD, or with
     * INVALID if no replica would remain or `value` is not leaving. */
    MAP_REPLICA_LEAVE,
    /* `replica` has become a voter. From now on, if its node has no data for
     * it, the data counts as lost rather than not yet created. */
    MAP_REPLICA_ACTIVE,
    /* Removes `replica`, which is no longer a Raft member. INVALID unless it is
     * leaving. */
    MAP_REPLICA_REMOVE,
    /* Makes `replica` the preferred leader. From feature level 9, `value` is
     * the enum leader_reason. */
    MAP_REPLICA_FIRST,
    /* Sets the target number of voters of `group` to `value`. INVALID below 3,
     * which would tolerate no failure. */
    MAP_GROUP_WANTED,
    /* `value` 1 pauses automatic moves and replacements; 0 resumes them. */
    MAP_PAUSE,
    /* Replaces nodes that are silent for `value` ms; the limits are below. */
    MAP_REPLACE_AFTER,
    MAP_LEVEL,         /* raises the feature level to `value` */
    /* Moves `slots` from `group` to `to` after the earlier moves of both groups
     * (map_move.h). Idempotent. EXISTS if a slot is already moving, INVALID if
     * another group owns it, TOO_LARGE at MOVE_COUNT_MAX. */
    MAP_MOVE_BEGIN,
    /* Cancels the move `value`. INVALID if the slots have already moved. From
     * feature level 9, it also ends what would plan the move again: the
     * `placing` or removal of its groups, and a compaction. */
    MAP_MOVE_CANCEL,
    MAP_MOVE_TAKEN,    /* the move's target now owns the slots */
    MAP_MOVE_END,      /* both groups have finished the move, else INVALID */
    /* Creates up to `value` replicas concurrently. From feature level 8, 0 lets
     * the number of nodes decide. */
    MAP_COPIES,
    /* Adding and removing groups; see map_group.h. */
    MAP_GROUP_ADD,
    MAP_GROUP_SERVES,
    MAP_GROUP_WEIGHT,
    MAP_GROUP_LEAVE,
    MAP_GROUP_KEEP,
    MAP_GROUP_PLACED,
    MAP_GROUP_REMOVE,
    /* Begins to restore the backup whose id starts with `value`. EXISTS if
     * another restore has begun. All three restore changes are INVALID unless
     * the cluster awaits a restore. Until it completes, slot moves and group
     * changes are INVALID. From level 10, groups may be added: those that serve
     * by the time of this change get their slots with it. */
    MAP_RESTORE_BEGIN,
    /* Re-creates `keyspace` from a backup, with its original id. EXISTS if the
     * name is in use. */
    MAP_RESTORE_KEYSPACE,
    /* Completes the restore and opens the cluster to clients. `value` is the
     * next keyspace id, and `replica` the next id for keyspaces that keep all
     * keys in one slot. */
    MAP_RESTORED,
    /* Slot moves copy `value` bytes per second; the limits are below. */
    MAP_MOVE_RATE,
    MAP_NOTIFY,        /* `value`: 32 bits of keyspace notification flags */
    /* Cancels the removal of `node`; replica moves that have begun still
     * finish. INVALID if the node was declared lost or is being replaced. */
    MAP_NODE_KEEP,
    MAP_READ_LEASES,   /* `value`: 1 or 0, else INVALID. Level 6 */
    /* Records that a backup that started at `value` (Unix ms) is complete.
     * Overwrites even a later recorded time, which may be from a wrong
     * clock. */
    MAP_BACKUP_DONE,
    /* `value` 1 starts to move slots until each group owns one range of them;
     * 0 stops that. */
    MAP_COMPACT,
    /* Lets the planner add groups for new nodes, and when the average group
     * exceeds `value` bytes; 0 turns that off. */
    MAP_AUTO_GROUPS,
    /* `value` 1 lets leaders follow their clients; 0 leaves them all to
     * balancing. */
    MAP_FOLLOW_CLIENTS,
    /* Turns automatic groups on. With `value` 1, they are added for load
     * instead of for nodes. */
    MAP_ON_DEMAND,
    MAP_GROUP_MERGE, /* see map_group.h */
    /* Strings and elements may have `value` bytes (proto/value_limit.h). */
    MAP_VALUE_LIMIT,
    MAP_CHANGE_LAST = MAP_VALUE_LIMIT,
};
/* Recovery of groups that have lost their majority; see map_recover.h. */
enum {
    MAP_NODE_LOST = 64, /* declares `node` permanently lost */
    MAP_GROUP_SEAL,     /* stops the replicas of `group` for recovery */
    /* The sealed `group` continues from `replica` alone, whose last entry is
     * `value`. */
    MAP_GROUP_ALONE,
    MAP_GROUP_SLOTS,    /* assigns `slots` to `group`, from any owner */
    MAP_GROUP_SETTLE,   /* `group` resumes, with versions above `value` */
    /* Removes `group`; it must be sealed and own no slots. */
    MAP_GROUP_DROP,
    MAP_RECOVER_LAST = MAP_GROUP_DROP,
};
static inline bool map_change_is_known(uint32_t kind)
{
    return (kind >= MAP_NODE_ADD && kind <= MAP_CHANGE_LAST) ||
           (kind >= MAP_NODE_LOST && kind <= MAP_RECOVER_LAST);
}

enum { MAP_CHANGE_BYTES_MAX = 4096 }; /* encoded size */
enum { COPIES_MAX = 64 };              /* upper limit for MAP_COPIES */
#define GROUP_BYTES_MIN (UINT64_C(1) << 20)
#define GROUP_BYTES_USUAL (UINT64_C(25) << 30)
#define MOVE_RATE_MIN (UINT64_C(64) << 10)
#define MOVE_RATE_MAX (UINT64_C(16) << 30)
#define REPLACE_AFTER_MIN_MS 1000u
#define REPLACE_AFTER_MAX_MS (365 * UINT64_C(86400000))

struct map_change {
    enum map_change_kind kind;
    uint64_t epoch;        /* the expected map epoch; 0: any */
    uint32_t node, heir, group;
    uint64_t replica, value;
    /* The operator accepts a reported risk; only the leader's safety check
     * reads this. */
    bool forced;
    struct map_node row;   /* for MAP_NODE_ADD and MAP_NODE_PLACE */
    struct map_keyspace keyspace; /* for MAP_RESTORE_KEYSPACE */
    uint32_t to;           /* target group of MAP_MOVE_BEGIN */
    struct slot_set slots;
};

/* Applies `c` to `map`, and increments the epoch if anything changed.
 *
 * BUSY       planned for another epoch, or as described above
 * NOT_FOUND  no such node, group or replica
 * EXISTS, INVALID, TOO_LARGE  as described above
 *
 * On failure the map is unchanged, and `*why` is static text. `*id` receives
 * the id of the node, new replica, move or group. Both pointers may be NULL. */
enum status map_change_apply(struct cluster_map *map,
                             const struct map_change *c, uint64_t *id,
                             const char **why);

void map_change_encode(const struct map_change *c, struct buf *out);
/* Fails with BAD_MESSAGE. */
enum status map_change_decode(struct slice bytes, struct map_change *out);

#endif
