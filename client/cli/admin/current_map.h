/* current_map.h - a cluster map that lacks nothing from before it was asked
 * for.
 *
 * A node tells the map that it has, and one that is cut off has an old one. But
 * it says that there is no keyspace of some name only when its map is as young
 * as a linearizable read of the meta group has shown
 * (node/core/order/parked.c). So each node is asked about a keyspace that
 * nobody has, and then, on the same connection, for its map. That takes no
 * right but to log in, and changes nothing. Blocking. */
#ifndef CLIENT_CLI_ADMIN_CURRENT_MAP_H
#define CLIENT_CLI_ADMIN_CURRENT_MAP_H

#include "client/cli/admin/survey.h"

/* Ask the nodes of `known`, or the admin socket if that is the endpoint, for at
 * most `ms`. Gives a map of the same cluster. NULL: the meta group has no
 * leader, or no node that reaches it answers; nothing was printed. */
MUST_CHECK struct cluster_map *current_map(struct cli *cli,
                                           const struct cluster_map *known,
                                           uint64_t ms);

/* No node confirms a map while its cluster waits for a restore, or if it is of
 * the first release. False: the cluster of `known` may be such a one. */
bool current_map_is_due(const struct cluster_map *known);

/* current_map() for --timeout; where none is due it only tries. */
MUST_CHECK struct cluster_map *
current_map_await(struct cli *cli, const struct cluster_map *known);
/* For who lists without one: say on stderr that it may be old. */
void current_map_warn(const struct cli *cli, const char *what);

/* These two let `s`, which has a map, go by the current one: survey_adopt(). */

enum { CURRENT_MAP_QUICK_MS = 1000 }; /* where there may well be none */

/* For who can do without: gives up after `ms`, or --timeout if that is less. Is
 * its map current now? */
bool current_map_try(struct cli *cli, struct survey *s, uint64_t ms);
/* Gives up after --timeout: EXIT_UNAVAILABLE, after saying so; else 0. Where
 * none is due it only tries. */
MUST_CHECK int current_map_need(struct cli *cli, const char *what,
                                struct survey *s);

#endif
