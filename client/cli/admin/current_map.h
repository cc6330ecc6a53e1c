/* current_map.h - fetches a cluster map that includes all changes made before
 * the call.
 *
 * A node returns its local map, which is stale if the node is partitioned.
 * However, a node reports a keyspace as missing only after a linearizable read
 * of the meta group has confirmed its map (node/core/order/parked.c). Each node
 * therefore gets a request for a nonexistent keyspace and then, on the same
 * connection, a request for its map. This needs only a login, and changes
 * nothing. Blocking. */
#ifndef CLIENT_CLI_ADMIN_CURRENT_MAP_H
#define CLIENT_CLI_ADMIN_CURRENT_MAP_H

#include "client/cli/admin/survey.h"

/* Queries the nodes of `known`, or the admin socket if that is the endpoint,
 * for at most `ms`. Returns a map of the same cluster, which the caller frees.
 * Returns NULL if no responding node can reach a leader of the meta group.
 * Prints nothing. */
MUST_CHECK struct cluster_map *current_map(struct cli *cli,
                                           const struct cluster_map *known,
                                           uint64_t ms);

/* Returns false if the cluster may be unable to confirm that a map is current:
 * it is waiting for a restore. */
bool current_map_is_supported(const struct cluster_map *known);

/* Calls current_map() with --timeout, or with a short timeout if the cluster
 * may be unable to confirm a map. */
MUST_CHECK struct cluster_map *
current_map_await(struct cli *cli, const struct cluster_map *known);
/* Warns on stderr that a listing is based on an unconfirmed map. */
void current_map_warn(const struct cli *cli, const char *what);

/* The next two functions update `s`, which must have a map, to the current
 * map. */

/* Timeout for callers that can also use a possibly stale map. */
enum { CURRENT_MAP_QUICK_MS = 1000 };

/* Returns true if the map was confirmed within both `ms` and --timeout. */
bool current_map_try(struct cli *cli, struct survey *s, uint64_t ms);
/* Confirms the map and returns 0, or prints an error and returns
 * EXIT_UNAVAILABLE after --timeout. Unless current_map_is_supported(), tries
 * only briefly and always returns 0. */
MUST_CHECK int current_map_need(struct cli *cli, const char *what,
                                struct survey *s);

#endif
