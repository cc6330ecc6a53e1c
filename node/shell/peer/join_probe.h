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

enum { MEETINGS_MAX = 16, JOIN_PROBE_MS = 4000, JOIN_LOOKUP_MS = 12000 };

/* OK; WRONG_NODE: at one of its addresses nobody answers, or somebody else.
 * `why` names the address, the cause and what to look after; borrowed. */
typedef void join_probe_done(struct node *n, void *arg, enum status st,
                             const char *why);

/* Dial both addresses of `who`: each has to answer with its directory id, and
 * with TLS by a node's certificate that has its name. Then `done` is called,
 * from the loop, after JOIN_LOOKUP_MS and JOIN_PROBE_MS at the latest.
 * BUSY     MEETINGS_MAX are under way: it is not
 * INVALID  an address cannot be read; so */
MUST_CHECK enum status join_probe_begin(struct node *n,
                                        const struct map_node *who,
                                        join_probe_done *done, void *arg);

#endif
