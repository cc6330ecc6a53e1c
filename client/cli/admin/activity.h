/* activity.h - asks all nodes for their load and their slow requests, and
 * merges the slow requests. Blocking. */
#ifndef CLIENT_CLI_ADMIN_ACTIVITY_H
#define CLIENT_CLI_ADMIN_ACTIVITY_H

#include "client/cli/admin/survey.h"
#include "proto/codec/activity.h"

struct node_activity {
    uint32_t node;
    char address[ADDRESS_MAX + 1];
    enum status status;       /* WRONG_VERSION: it runs an earlier release */
    char trouble[256];        /* unless OK */
    struct activity activity; /* if OK; borrows from `reply` */
    struct buf reply;
};

struct slow_row {
    uint32_t node;
    struct slow_request request; /* borrows from its node's reply */
};

/* Zeroed is empty. */
struct cluster_activity {
    struct node_activity *nodes; /* in the order of the map */
    unsigned n_nodes, n_answered;
    struct slow_row *slow;       /* newest first */
    unsigned n_slow;
};

/* Ask the nodes of `s`, which has a map, and keep the newest `slow_max` slow
 * requests of them all. Prints nothing. */
void cluster_activity_ask(const struct survey *s, uint32_t slow_max,
                          duration timeout, struct cluster_activity *out);
void cluster_activity_release(struct cluster_activity *a);

/* 0 if a node has answered. Otherwise prints why none has, and returns the exit
 * code. */
int cluster_activity_check(struct cli *cli, const char *what,
                           const struct cluster_activity *a);

#endif
