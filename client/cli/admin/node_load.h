/* node_load.h - rates and percentiles, from two samples of a cluster's
 * activity. Pure. */
#ifndef CLIENT_CLI_ADMIN_NODE_LOAD_H
#define CLIENT_CLI_ADMIN_NODE_LOAD_H

#include "client/cli/admin/activity.h"

struct node_load {
    double requests_per_s, errors_per_s, slow_per_s, syncs_per_s;
    double p50_us, p99_us, sync_p99_us; /* 0: there were none */
    double cpu_percent;                 /* of one core */
};

/* False: `now` has not answered, or `before` has no sample of its process. */
bool node_load_of(const struct cluster_activity *before,
                  const struct node_activity *now, struct node_load *out);

struct keyspace_load {
    struct slice name; /* borrows from `now` */
    double requests_per_s;
};

/* The keyspaces that had requests, busiest first. The caller frees them. */
struct keyspace_load *node_load_keyspaces(const struct cluster_activity *before,
                                          const struct cluster_activity *now,
                                          unsigned *n);

#endif
