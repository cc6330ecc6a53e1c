/* cluster_clients.h - keeps Redis Cluster clients from holding leaders at one
 * node, where they share a port with plain clients.
 *
 * Most libraries read the slot map on one connection, perhaps to another node,
 * and send commands on others. Once leaders have gathered, those look
 * stationary (client_meter.h). A connection is known to be PLAIN only if its
 * requests had to be forwarded.
 *
 * If leaders have followed clients to this node, the slot map is being read
 * somewhere, and most requests are not on plain connections, then cluster
 * clients are ASSUMED: no connection of the port counts as stationary. That
 * ends only an hour after the last read of the slot map. Otherwise, plain
 * clients that reconnect would gather and spread the leaders in turns. */
#ifndef NODE_CORE_CONTROL_LEADERS_CLUSTER_CLIENTS_H
#define NODE_CORE_CONTROL_LEADERS_CLUSTER_CLIENTS_H

#include <stdint.h>

#include "proto/base/time.h"

struct shard;

enum { CLUSTER_CLIENTS_MEMORY_MS = 3600 * 1000 };

/* Of one event loop. Zero-initialised is empty. */
struct cluster_clients {
    bool map_read; /* the frontend sets it when a client reads the slot map */
    bool followed; /* some leader has followed its clients to this node */
    bool assumed;
    instant since;
    uint64_t plain, others; /* requests since then */
};

/* Counts a request, and returns true if its client counts as stationary.
 * `plain` belongs to the connection, and is 0 at first. */
bool cluster_clients_count(struct cluster_clients *k, uint8_t *plain,
                           bool forwarded);

/* Call it once a second. */
void cluster_clients_review(struct cluster_clients *k, struct shard *s);

/* Handles ITEM_SLOT_MAP_READ. */
void cluster_clients_on_read(struct shard *s);

#endif
