/* share.h - the keys that a node lists for a Redis Cluster client.
 *
 * Such a client takes the masters from a slot map, and lists them one after
 * another while leaders change. A node's SHARE is therefore the groups whose
 * master it is, and also those whose HOME (preferred leader) it is. A home that
 * leads nothing is no master in the slot map, and the masters of its groups
 * STAND IN for it.
 *
 * A client can thus miss a key only if its slot gets another home, or a
 * stand-in ends. For SHARE_SETTLE_MS after either, every node lists all keys. A
 * SCAN cursor carries a TAG, a hash of the shares. If the tag is outdated, the
 * scan starts again over all keys, so a scan may last for any time.
 *
 * A replica lists the share of its master (redis_replica_of()). For
 * SHARE_SETTLE_MS after it has left one, or was cut off, it lists all keys.
 *
 * Each event loop observes the shares by itself. */
#ifndef NODE_FRONT_REDIS_ADMIN_SHARE_H
#define NODE_FRONT_REDIS_ADMIN_SHARE_H

#include "node/front/redis/redis.h"

enum { SHARE_SETTLE_MS = 30000, SHARE_LEADER_MS = 10000, SHARE_TAGS = 1024 };

/* Observes the map and the leaders. Call it at every tick and leader change. */
void redis_share_update(struct redis *d);
/* Returns the tag, below SHARE_TAGS, for a listing that starts now. 0 means
 * that it must cover all keys. */
unsigned redis_share_tag(const struct redis_client *c);
/* Returns the ID of the node whose share `c` lists: this one, or its master.
 * At a replica port that has no master, it is the ID of no node. */
uint32_t redis_share_node(const struct redis_client *c);
/* Returns true if a scan with this nonzero tag may continue. */
bool redis_share_is_current(struct redis *d, unsigned tag);
/* Returns true if a current slot map may have sent the command to this node,
 * although it does not lead the slot: as the spare, or as a replica. ioredis
 * and node-redis do not send READONLY to every node that they read from. */
bool redis_share_serves_as_replica(const struct redis_client *c,
                                   const struct redis_command *what,
                                   uint16_t slot);

/* Returns the slot's home if it has led the slot for SHARE_LEADER_MS, else 0.
 * Nodes with the same map therefore never name each other. */
uint32_t redis_share_settled_leader(struct redis *d, uint16_t slot);
/* Returns the ID of the group's home, or 0 if no replica has a Redis port. */
uint32_t redis_share_home(const struct cluster_map *map,
                          const struct map_group *g);
/* Returns the scan_page.ownership that the map gives this group. */
uint64_t redis_share_ownership(struct redis *d, uint32_t group);

#endif
