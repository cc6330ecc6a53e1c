/* nodes.h - gives each simulated node a frontend (host.h).
 *
 * The frontend has static state, and so do the files of this folder: a process
 * runs one trial. */
#ifndef TESTS_SIM_REDIS_NODES_H
#define TESTS_SIM_REDIS_NODES_H

#include "tests/sim/cluster/cluster.h"
#include "tests/sim/redis/host.h"

struct nodes_options {
    bool native; /* that frontend replaces the Redis one */
    bool ordered, sentinel, read_leases;
    unsigned reads_max, forwards_max; /* as in shard_options */
    /* Chances in 1,000 that a mailbox, or the queues of writes, are full. */
    unsigned overloaded, crowded;
    unsigned lost_replies; /* of the shards, in 1,000 */
    void (*on_died)(struct sim_node *n);
};

/* A node's native address has its id. Nothing real is ever dialed. */
#define NODES_NATIVE_ADDRESS "127.0.0.%u:7410"

extern const struct cluster_front nodes_front;

/* Call before the cluster starts, and again to change the chances. */
void nodes_configure(const struct nodes_options *o);
/* Returns NULL if the node is down. */
struct host *nodes_host(const struct sim_loop *l);

#endif
