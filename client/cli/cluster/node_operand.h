/* node_operand.h - a NODE argument: a node's number, its name, or `self`. */
#ifndef CLIENT_CLI_CLUSTER_NODE_OPERAND_H
#define CLIENT_CLI_CLUSTER_NODE_OPERAND_H

#include "client/cli/cli.h"

#define NODE_OPERAND_HELP                                                      \
    "Specify a node by its number, by its name, or as `self`: the node at "    \
    "the only endpoint, which may be an admin socket."

/* Find the node's number. Contacts the cluster unless `text` is a number.
 * Returns 0, or an exit code after printing an error that starts with `what`.
 */
MUST_CHECK int node_operand(struct cli *cli, const char *what, const char *text,
                            uint32_t *node);

#endif
