/* placement.h - which replicas a node has to have, and what becomes of those
 * that it finds on its disk.
 *
 * The cluster map binds each replica, by an id that is given once, to one node;
 * the node keeps that id beside the replica's data. Asked for each group at the
 * start, and again with each map that comes, by the daemon's shell and by the
 * simulator. Pure.
 *
 * A replica that joins a group begins EMPTY: no store, a log at 0 that knows no
 * more than term and vote. It waits until the group's leader has it in its list
 * of members, and gets a snapshot. What once had data and has none any more is
 * lost, whatever the map says of it: it may have voted with that data.
 *
 * Data of a replica that the map does not have any more goes, log first, the id
 * last; until then the group's next replica on this node does not begin. Never
 * where a replica goes on alone (proto/map/map_recover.h), until another has
 * its data: whatever its id says, this may be all that there is of the group.
 *
 * A new group begins with ONE replica, the only one that votes: log first, then
 * a store of a group that has no slots. Nothing can have been in it as long as
 * there is no store, so it may be made again after a stop. */
#ifndef NODE_CORE_PLACEMENT_H
#define NODE_CORE_PLACEMENT_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/map/map.h"

struct replica_restore;

/* What the node's log has of a group. */
enum placed_log {
    PLACED_LOG_NONE,    /* nothing; and nothing of it can have been lost */
    PLACED_LOG_EMPTY,   /* it begins at 0 and has no entry */
    PLACED_LOG_BEGUN,   /* nor has this one, which begins behind 1 */
    PLACED_LOG_FILLED,
    PLACED_LOG_DAMAGED, /* it may have had the group */
};

/* What a node has of a group. */
struct placed {
    uint32_t group;
    uint64_t replica; /* whose data it is; 0: that is not written there */
    uint64_t epoch;   /* of the map by which it was made */
    bool differs;     /* its data is not that of the group: it was set aside,
                         and takes no part any more */
    unsigned damage;  /* enum damage_found: its store has a bad block */
    bool store;       /* there is one; or the replica is running */
    enum placed_log log;
};

enum placement {
    PLACEMENT_NONE,  /* there is none, and none is wanted */
    PLACEMENT_READY, /* it begins, or goes on, with what it has */
    PLACEMENT_EMPTY, /* it begins empty */
    PLACEMENT_BORN,  /* it begins a new group, and is made without slots */
    PLACEMENT_LOST,  /* it had data, which is missing: it takes no part */
    PLACEMENT_OLD,   /* an earlier replica's, which has to go; then ask again */
    PLACEMENT_LATER, /* only a younger map can tell: leave it as it is */
};

/* Of a log that can be read: what recovery (`last`, 0: none) says of it. */
enum placed_log placement_log(uint64_t last);

/* `have` of that group; what is not known of it is zero. */
enum placement placement_of(const struct cluster_map *map, uint32_t node,
                            const struct placed *have);

/* Has the group fewer replicas that vote than it should, and could? Then what
 * an earlier one has left on this node may be of use to people. */
bool placement_lacks(const struct cluster_map *map, uint32_t group);

/* What PLACEMENT_EMPTY starts from: term and vote are what the log says. */
void placement_restore(struct replica_restore *out, uint32_t group,
                       uint64_t replica, uint64_t term, uint64_t vote);

#endif
