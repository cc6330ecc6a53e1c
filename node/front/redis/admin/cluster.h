/* cluster.h - how much of the cluster a connection sees.
 *
 * A Redis Cluster client asks every node and combines the replies, so it must
 * get only each node's share. Other clients expect one server that has
 * everything. The port decides (listen.h): CLUSTER SLOTS sends cluster clients
 * to the cluster port, which reports the share.
 *
 * A node that does not advertise a cluster port, because it has none or the
 * feature level is too low, has both kinds on its ordinary port. It then takes
 * a connection for a cluster client's if it has sent CLUSTER SLOTS, SHARDS or
 * NODES, READONLY or READWRITE, or if its name begins with "cluster".
 *
 * With `redis-mode: standalone`, the ordinary port has no cluster clients. */
#ifndef NODE_FRONT_REDIS_ADMIN_CLUSTER_H
#define NODE_FRONT_REDIS_ADMIN_CLUSTER_H

#include "node/front/redis/redis.h"

/* Must the cluster look like a single Redis server to this client? */
static inline bool redis_is_standalone(const struct redis_client *c)
{
    return c->port == REDIS_PORT_ORDINARY &&
           c->door->l->node->o.redis_standalone;
}

/* A single server's error for cluster commands. Libraries match its text. */
extern const char redis_no_cluster[];

/* Does it get only this node's share of keys and channels? */
bool redis_is_clustered(const struct redis_client *c);
/* Do KEYS, SCAN and DBSIZE report that group to it? */
bool redis_tells(const struct redis_client *c, const struct map_group *g);
/* Do CLIENT LIST, KILL and UNBLOCK and INFO's key counts cover the other nodes
 * for it? If so, all nodes understand those queries. */
bool redis_sees_all_nodes(const struct redis_client *c);

/* Do INFO, HELLO and CONFIG GET report cluster mode to it? Redis Cluster has
 * only database 0, so tools would show that one instead of the selected. */
static inline bool redis_claims_cluster(const struct redis_client *c)
{
    return c->database == 0 && !redis_is_standalone(c);
}

/* The mode that INFO and HELLO report to it. */
static inline const char *redis_mode(const struct redis_client *c)
{
    if (c->port == REDIS_PORT_SENTINEL)
        return "sentinel";
    return redis_claims_cluster(c) ? "cluster" : "standalone";
}

/* A node's ID as Redis has them: 40 hexadecimal digits and a NUL. */
enum { REDIS_NODE_ID_SIZE = 41 };
void redis_format_node_id(const uint8_t *directory, uint32_t node, char *text);

#endif
