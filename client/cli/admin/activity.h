/* activity.h - asks all nodes for their load and their slow requests, and
 * merges the slow requests. Blocking. */
#ifndef CLIENT_CLI_ADMIN_ACTIVITY_H
#define CLIENT_CLI_ADMIN_ACTIVITY_H

#include "client/cli/admin/survey.h"
#include "client/view/activity.h"

/* Ask the nodes of `s`, which has a map, and keep the newest `slow_max` slow
 * requests of them all. Prints nothing. */
void cluster_activity_ask(const struct survey *s, uint32_t slow_max,
                          duration timeout, struct cluster_activity *out);

/* 0 if a node has answered. Otherwise prints why none has, and returns the exit
 * code. */
int cluster_activity_check(struct cli *cli, const char *what,
                           const struct cluster_activity *a);

#endif
