/* cmd_group.h - declarations shared by the commands that change groups. */
#ifndef CLIENT_CLI_CLUSTER_CMD_GROUP_H
#define CLIENT_CLI_CLUSTER_CMD_GROUP_H

#include "client/cli/admin/wait_options.h"
#include "client/cli/cli.h"

struct group_args {
    const char *verb;
    uint32_t group;
    uint64_t value;    /* the operand N of add, merge, weight and replicas */
    uint32_t weight;   /* --weight; 0: the default */
    uint64_t linger_ms; /* --linger */
    struct wait_options how;
};

int group_list(struct cli *cli, const struct group_args *a);
int group_merge(struct cli *cli, const struct group_args *a);
int group_replicas(struct cli *cli, const struct group_args *a);
/* Runs `group add`, `remove`, `keep` or `weight`. */
int group_change(struct cli *cli, const struct group_args *a);

/* Run `rebalance --compact`, without and with --stop. */
int compact_start(struct cli *cli, const struct wait_options *how);
int compact_stop(struct cli *cli);

#endif
