/* temp_node.h - a one-node cluster in a workspace, to restore into.
 *
 * The node opens no TCP port, and its socket is inside the workspace. It is
 * killed when this process ends. Its clock is far in the past, so it keeps
 * expired keys. Blocking. */
#ifndef CLIENT_CLI_RESCUE_TEMP_NODE_H
#define CLIENT_CLI_RESCUE_TEMP_NODE_H

#include <sys/types.h>

#include "client/cli/rescue/workspace.h"

#define TEMP_NODE_DATA "node" /* its folder in the workspace */

struct temp_node {
    struct cli cli; /* for commands on this node */
    /* Private. */
    const struct workspace *workspace;
    char endpoint[64];
    pid_t pid;
};

/* Starts the node, with the data of an earlier run if there is any. Prints
 * errors and returns an exit code. Call temp_node_stop() in either case. */
MUST_CHECK int temp_node_start(struct temp_node *n, const struct cli *user,
                               const struct workspace *w);

/* If `failed` is set and the node has exited or lacks disk space, says so. */
void temp_node_stop(struct temp_node *n, bool failed);

#endif
