/* cmd_node.h - the parts of the command node; cmd_node.c chooses among them. */
#ifndef CLIENT_CLI_CLUSTER_CMD_NODE_H
#define CLIENT_CLI_CLUSTER_CMD_NODE_H

#include "client/cli/admin/survey.h"
#include "client/cli/admin/wait_options.h"

struct node_args {
    const char *verb, *whom; /* "add", "db4:7410" */
    uint32_t node;           /* of all verbs but add and list */
    uint32_t with;           /* replace: the heir; 0: any */
    const char *with_text;   /* ... as it was given */
    bool cancel;             /* remove --cancel */
    const char *zone;        /* NULL: not given */
    uint32_t weight;         /* 0: not given */
    bool force;              /* although a group lacks its majority */
    struct wait_options how;
};

/* Each gives the exit code. */
int node_list(struct cli *cli);
int node_add(struct cli *cli, const struct node_args *a);
int node_replace(struct cli *cli, const struct node_args *a);
/* drain, undrain, remove; replace by a node that is in the cluster */
int node_change(struct cli *cli, const struct node_args *a);

/* Say what has become of a node: a line, or a JSON object with its id and this
 * word. */
void node_say(struct cli *cli, uint32_t node, const char *state,
              const char *fmt, ...) PRINTF(4, 5);

/* ---- cmd_node_wait.c ---- */

/* With --wait: until a->node leads nothing and (unless a->force) its groups
 * have a majority without it; or until it is no part of the cluster any more.
 * Both by a map of at least `epoch`. Gives what wait_until() does; `what`
 * begins what is said. */
int node_wait_drained(struct cli *cli, const struct node_args *a,
                      uint64_t epoch, const char *what);
/* `cancellable`: fail if such a map does not show the node as leaving. */
int node_wait_gone(struct cli *cli, const struct node_args *a, uint64_t epoch,
                   bool cancellable, const char *what);
/* Until a new node has its replicas, and nothing else is under way. */
int node_wait_filled(struct cli *cli, const struct node_args *a,
                     uint32_t node, const char *what);

/* How many groups it leads (survey_nodes() knows), and has replicas of. */
unsigned node_leads(const struct survey *s, uint32_t node);
unsigned node_replicas(const struct survey *s, uint32_t node);

#endif
