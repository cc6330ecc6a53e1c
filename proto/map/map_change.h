/* map_change.h - one change of the cluster map: what stands in the meta group's
 * log while nodes and replicas come and go.
 *
 * Whoever plans a change looks at a map; if that is not the newest any more the
 * change is refused (BUSY) and planned anew. So two operators, or two leaders
 * of the meta group one after the other, never act on each other's past.
 *
 * What the rules below refuse is refused whoever asks: a row never disappears
 * before it was leaving, ids are given once, a group is never left without
 * replicas. Whether a change is wise (who is alive, who has room) is the
 * planner's business (node/core/control/planner.h). Pure. */
#ifndef PROTO_MAP_MAP_CHANGE_H
#define PROTO_MAP_MAP_CHANGE_H

#include "proto/map/map.h"

enum map_change_kind {
    /* `row` is a new node; its id is given here. A directory that the map has
     * gets its own id again, and its addresses are taken over: OK. With `node`
     * it comes for that one, whose data is gone: that leaves, has it as its
     * heir, and makes way for it at its address. `value` 1 marks an automatic
     * replacement, for node/core/control/safety_check.h.
     * EXISTS: an address is another node's. TOO_LARGE: too many nodes */
    MAP_NODE_ADD = 1,
    /* `node` gets the zone and weight of `row`. */
    MAP_NODE_PLACE,
    /* `node` gets the state `value` (enum node_state); LEAVING, `heir` takes
     * over what it can (0: any node). */
    MAP_NODE_STATE,
    /* `node` has been silent since `value`, 0: it answers again. */
    MAP_NODE_SILENT,
    /* `node` leaves the map. BUSY: it has replicas */
    MAP_NODE_REMOVE,
    /* `group` gets a replica on `node`, to be created there. EXISTS: it has one
     * there. TOO_LARGE: REPLICA_ROWS_MAX */
    MAP_REPLICA_ADD,
    /* `replica` of `group` is to go; `node` (0: nobody) gets its heir at once.
     * The replica `value` (0: none), which was to go, stays after all.
     * As MAP_REPLICA_ADD; INVALID: it is the last one, `value` is not to go */
    MAP_REPLICA_LEAVE,
    /* It votes: from now on missing data is lost. */
    MAP_REPLICA_ACTIVE,
    /* It is in no list of members any more. INVALID: it is not leaving */
    MAP_REPLICA_REMOVE,
    /* It leads, if it can. */
    MAP_REPLICA_FIRST,
    /* `group` shall have `value` voters. INVALID: 2 of them bear no more
     * failures than 1, and 1 bears none */
    MAP_GROUP_WANTED,
    MAP_PAUSE,         /* `value`: 1 or 0 */
    MAP_REPLACE_AFTER, /* `value` ms. INVALID: see below */
    MAP_LEVEL,         /* `value`. INVALID: lower, or unknown to this program */
    /* `slots` go from `group` to `to`, when what these two groups have begun
     * before is over (map_move.h). The same again: OK. EXISTS: a slot moves
     * already. INVALID: it is another group's. TOO_LARGE: MOVE_COUNT_MAX */
    MAP_MOVE_BEGIN,
    /* The move `value` shall not take place. INVALID: it has. */
    MAP_MOVE_CANCEL,
    MAP_MOVE_TAKEN,    /* Its target has the slots. */
    MAP_MOVE_END,      /* Both groups have done with it. INVALID: not so */
    MAP_COPIES,        /* `value`: so many replicas are made at a time.
                          INVALID: see below */
    /* Groups come and go: map_group.h. */
    MAP_GROUP_ADD,
    MAP_GROUP_SERVES,
    MAP_GROUP_WEIGHT,
    MAP_GROUP_LEAVE,
    MAP_GROUP_KEEP,
    MAP_GROUP_PLACED,
    MAP_GROUP_REMOVE,
    /* The backup whose id begins with `value` comes. EXISTS: another one has
     * begun to. INVALID, of all three: the cluster gets no backup. Until it is
     * there no slot moves, and no group comes or goes: INVALID */
    MAP_RESTORE_BEGIN,
    /* `keyspace`, of a backup, is there again, with its id. EXISTS: another one
     * has its name */
    MAP_RESTORE_KEYSPACE,
    /* All groups have what the backup has: clients are served. The next ids of
     * keyspaces are `value` and, for those that are together, `replica`. */
    MAP_RESTORED,
    MAP_MOVE_RATE,     /* `value` bytes a second. INVALID: see below */
    MAP_NOTIFY,        /* `value`. INVALID: more than 32 bits */
    /* Cancel the removal of `node`; replica moves that have begun still finish.
     * INVALID: it was declared lost, or is being replaced. Level 6 */
    MAP_NODE_KEEP,
    MAP_READ_LEASES,   /* `value`: 1 or 0, else INVALID. Level 6 */
    /* A backup that started at `value` (Unix ms) is complete. An earlier time
     * replaces a later one, which may be from a wrong clock. Level 7 */
    MAP_BACKUP_DONE,
    MAP_CHANGE_LAST = MAP_BACKUP_DONE,
};
/* Groups that have lost their majority: map_recover.h. */
enum {
    MAP_NODE_LOST = 64, /* `node` */
    MAP_GROUP_SEAL,     /* `group` */
    MAP_GROUP_ALONE,    /* `replica` of `group`, whose last entry is `value`.
                           INVALID: it is not sealed */
    MAP_GROUP_SLOTS,    /* `slots` are `group`'s, whoever had them */
    MAP_GROUP_SETTLE,   /* `group` serves them, with versions above `value` */
    MAP_GROUP_DROP,     /* `group` leaves the map. INVALID: it is not sealed, or
                           has slots */
    MAP_RECOVER_LAST = MAP_GROUP_DROP,
};
static inline bool map_change_is_known(uint32_t kind)
{
    return (kind >= MAP_NODE_ADD && kind <= MAP_CHANGE_LAST) ||
           (kind >= MAP_NODE_LOST && kind <= MAP_RECOVER_LAST);
}
/* The feature level (limits.h) from which on a cluster may make it. */
unsigned map_change_level(enum map_change_kind kind);

enum { MAP_CHANGE_BYTES_MAX = 4096 }; /* as a message */
enum { COPIES_MAX = 64 };              /* 1 to ... */
#define MOVE_RATE_MIN (UINT64_C(64) << 10)
#define MOVE_RATE_MAX (UINT64_C(16) << 30)
#define REPLACE_AFTER_MIN_MS 1000u
#define REPLACE_AFTER_MAX_MS (365 * UINT64_C(86400000))

struct map_change {
    enum map_change_kind kind;
    uint64_t epoch;        /* of the map that it was planned for; 0: any */
    uint32_t node, heir, group;
    uint64_t replica, value;
    bool forced;           /* whoever asks takes a risk that he was told of; for
                              node/core/control/admit.c, means nothing here */
    struct map_node row;   /* of MAP_NODE_ADD, _PLACE */
    struct map_keyspace keyspace; /* of MAP_RESTORE_KEYSPACE */
    uint32_t to;           /* of MAP_MOVE_BEGIN, as is this: */
    struct slot_set slots;
};

/* Carry it out: the epoch grows by one, unless it is so already.
 *
 * OK
 * BUSY       planned for another epoch; or as above
 * NOT_FOUND  no such node, group or replica
 * EXISTS, INVALID, TOO_LARGE  as above; `*why` (may be NULL) says more, static
 *
 * On anything but OK the map is as it was. `*id` (may be NULL): the node's, the
 * new replica's, the move's, or the group's. */
MUST_CHECK enum status map_change_apply(struct cluster_map *map,
                                        const struct map_change *c,
                                        uint64_t *id, const char **why);

void map_change_encode(const struct map_change *c, struct buf *out);
/* BAD_MESSAGE */
MUST_CHECK enum status map_change_decode(struct slice bytes,
                                         struct map_change *out);

#endif
