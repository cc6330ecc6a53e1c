/* placement.h - decides which replicas a node must run, and what to do with the
 * replica data that it finds on disk.
 *
 * The cluster map binds each replica to one node, under an ID that is never
 * reused. The node stores that ID with the replica's data. The daemon and the
 * simulator call this for each group at startup and for each new map. Pure.
 *
 * A replica that joins a group starts EMPTY: no store, and a log at index 0
 * with only a term and vote. It waits until the leader adds it as a member and
 * sends a snapshot. A replica whose data has disappeared is lost, whatever the
 * map says, because it may have voted based on that data.
 *
 * The data of a replica that has left the map is deleted, the log first and the
 * ID last. The group's next replica on this node waits for that. On the node of
 * a recovery's survivor (proto/map/map_recover.h), nothing is deleted until
 * another replica has the data, as it may be the group's only copy.
 *
 * A new group starts with ONE replica, its only voter. The log is created
 * first, then a store without slots. Until the store exists the replica has
 * held no data, so it may be recreated after a crash. */
#ifndef NODE_CORE_PLACEMENT_H
#define NODE_CORE_PLACEMENT_H

#include <stdint.h>

#include "proto/map/map.h"

struct replica_restore;

/* The state of a group in the node's write-ahead log. */
enum placed_log {
    PLACED_LOG_NONE,    /* absent, and no records can have been lost */
    PLACED_LOG_EMPTY,   /* last index 0, no entries */
    PLACED_LOG_BEGUN,   /* last index 1, no entries */
    PLACED_LOG_FILLED,
    PLACED_LOG_DAMAGED, /* the group's records may have been lost */
};

/* What a node has on disk for a group. */
struct placed {
    uint32_t group;
    uint64_t replica; /* replica ID stored with the data; 0 if none */
    uint64_t epoch;   /* map epoch at the replica's creation */
    bool differs;     /* quarantined for differing from the majority */
    unsigned damage;  /* enum damage_found bits, for a bad store block */
    bool store;       /* a store exists, or the replica is running */
    enum placed_log log;
};

enum placement {
    PLACEMENT_NONE,  /* no replica exists or is needed */
    PLACEMENT_READY, /* run with the existing data */
    PLACEMENT_EMPTY, /* start empty and wait for a snapshot */
    PLACEMENT_BORN,  /* create a new group without slots */
    PLACEMENT_LOST,  /* the data is missing; do not run */
    PLACEMENT_OLD,   /* delete an earlier replica's data, then call again */
    PLACEMENT_LATER, /* leave the data alone until a newer map arrives */
};

/* Classifies a readable log by its last index, which is 0 if there is none. */
enum placed_log placement_log(uint64_t last);

/* Decides what `node` does for the group of `have`. Unknown fields are zero. */
enum placement placement_of(const struct cluster_map *map, uint32_t node,
                            const struct placed *have);

/* Returns true if the group has fewer active replicas than it should and could
 * have. An old replica's data may then be useful to an operator. */
bool placement_lacks(const struct cluster_map *map, uint32_t group);

/* Returns true if a recovery removed `have` from the map, by selecting another
 * replica or by dropping the group. Its data may then exist nowhere else. */
bool placement_was_discarded(const struct cluster_map *map,
                             const struct placed *have);

/* Builds the initial state for PLACEMENT_EMPTY from the log's term and vote. */
void placement_restore(struct replica_restore *out, uint32_t group,
                       uint64_t replica, uint64_t term, uint64_t vote);

#endif
