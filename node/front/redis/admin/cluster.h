/* cluster.h - how much of the cluster a connection sees.
 *
 * A Redis Cluster client asks every node and combines the replies, so it must
 * get only each node's share. Other clients expect one server that has
 * everything. The port decides (listen.h): CLUSTER SLOTS sends cluster clients
 * to the cluster port, which reports the share.
 *
 * While a node lacks a cluster port, the slot map names the ordinary ports. It
 * then has a single master, so that clients list each key once.
 *
 * With `redis-mode: standalone`, the ordinary port has no cluster clients. */
#ifndef NODE_FRONT_REDIS_ADMIN_CLUSTER_H
#define NODE_FRONT_REDIS_ADMIN_CLUSTER_H

#include "node/front/redis/redis.h"

enum {
    /* When the master fails, phpredis tries only other masters, and never reads
     * the slot map again. So if there is one master, CLUSTER SLOTS names
     * another node, the SPARE, for this slot. Elsewhere, that has no slots. */
    REDIS_SPARE_SLOT = SLOT_COUNT - 1,
    /* Of every node, as none lags. Lettuce ignores a replica that reports 0. */
    REDIS_REPLICATION_OFFSET = 1,
    REDIS_REPLICA_ID = 1 << 30, /* added to a node's ID for its replica port */
};

/* Returns true if the cluster must appear to `c` as a single Redis server. */
static inline bool redis_is_standalone(const struct redis_client *c)
{
    return c->port == REDIS_PORT_ORDINARY &&
           c->door->l->node->o.redis_standalone;
}

/* A single server's error for cluster commands. Libraries match its text. */
extern const char redis_no_cluster[];

/* Returns true if `c` sees only this node's share of keys and channels. */
static inline bool redis_is_clustered(const struct redis_client *c)
{
    return c->port == REDIS_PORT_CLUSTER;
}

/* Returns the ID of the group's node in CLUSTER SLOTS, or 0. */
uint32_t redis_master_of(const struct loop *l, const struct map_group *g);
/* Returns the ID of the master whose replica node `i` of the map is, or 0.
 * `masters` tells which nodes have slots, in the order of the map.
 *
 * That is the next master in this order, so each has a replica if all nodes
 * have a replica port; a sole master's belongs to the spare. A node without
 * that port is a replica at its cluster port, unless it is a master or the
 * spare. */
uint32_t redis_replica_of(const struct cluster_map *map, const bool *masters,
                          unsigned i);
/* Returns true if group `g` is in this client's share (admin/share.h). */
bool redis_sees_group(const struct redis_client *c, const struct map_group *g);
/* Returns true if CLIENT LIST, KILL, UNBLOCK and INFO's key counts cover all
 * nodes for this client. */
static inline bool redis_sees_all_nodes(const struct redis_client *c)
{
    return c->port == REDIS_PORT_ORDINARY && c->door->l->shard;
}

/* Returns true if INFO, HELLO and CONFIG GET report cluster mode to the client.
 * The ordinary port does so only in database 0, because Redis Cluster has no
 * other and tools would ignore the selected one. */
static inline bool redis_claims_cluster(const struct redis_client *c)
{
    return c->port == REDIS_PORT_CLUSTER ||
           (c->database == 0 && !redis_is_standalone(c));
}

/* Returns the mode that INFO and HELLO report to the client. */
static inline const char *redis_mode(const struct redis_client *c)
{
    if (c->port == REDIS_PORT_SENTINEL)
        return "sentinel";
    return redis_claims_cluster(c) ? "cluster" : "standalone";
}

/* A node ID in Redis's format: 40 hexadecimal digits and a NUL. */
enum { REDIS_NODE_ID_SIZE = 41 };
void redis_format_node_id(const uint8_t *directory, uint32_t node, char *text);

#endif
