/* join_probe.h - checks that a joining node is reachable at the addresses that
 * it gave.
 *
 * The check runs before the node is added to the map, where a mistyped address
 * would persist and be sent replicas. Runs on the main loop. */
#ifndef NODE_SHELL_PEER_JOIN_PROBE_H
#define NODE_SHELL_PEER_JOIN_PROBE_H

#include "proto/base/macros.h"
#include "proto/base/status.h"

struct map_node;
struct node;

enum { JOIN_PROBES_MAX = 16, JOIN_PROBE_MS = 4000, JOIN_LOOKUP_MS = 12000 };

/* `st` is OK, or WRONG_NODE if an address is unreachable or leads to another
 * node. `why` is borrowed, and names the address, the cause and the setting to
 * check. */
typedef void join_probe_done(struct node *n, void *arg, enum status st,
                             const char *why);

/* Connects to both addresses of `who`. Each must reply with its directory ID
 * and, with TLS, present a node certificate for its name. If this returns OK,
 * the loop calls `done` within JOIN_LOOKUP_MS + JOIN_PROBE_MS.
 *
 * BUSY     JOIN_PROBES_MAX probes are in progress
 * INVALID  an address cannot be parsed */
enum status join_probe_begin(struct node *n, const struct map_node *who,
                             join_probe_done *done, void *arg);

#endif
