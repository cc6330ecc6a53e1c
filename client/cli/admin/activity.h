/* activity.h - asks all nodes for their load and their slow requests, and
 * merges the slow requests. Blocking. */
#ifndef CLIENT_CLI_ADMIN_ACTIVITY_H
#define CLIENT_CLI_ADMIN_ACTIVITY_H

#include "client/cli/admin/survey.h"
#include "client/view/activity.h"

/* Queries the nodes of `s`, which must have a map, and keeps the newest
 * `q.slow_max` slow requests overall. Prints nothing. */
void cluster_activity_ask(const struct survey *s, struct activity_request q,
                          duration timeout, struct cluster_activity *out);

/* Returns 0 if any node has replied. Otherwise prints the reason and returns
 * the exit code. */
int cluster_activity_check(struct cli *cli, const char *what,
                           const struct cluster_activity *a);

#endif
