/* activity.h - the load of all nodes, and their merged slow requests. */
#ifndef CLIENT_VIEW_ACTIVITY_H
#define CLIENT_VIEW_ACTIVITY_H

#include "client/view/json.h"
#include "proto/codec/activity.h"
#include "proto/limits.h"

struct node_activity {
    uint32_t node;
    char address[ADDRESS_MAX + 1];
    enum status status;
    char trouble[256];        /* error text, if `status` is not OK */
    struct activity activity; /* valid if OK; borrows from `reply` */
    struct buf reply;
};

struct slow_row {
    uint32_t node;
    struct slow_request request; /* borrows from its node's reply */
};

/* One sample of all nodes. A zeroed struct is empty. */
struct cluster_activity {
    struct node_activity *nodes; /* in the order of the map */
    unsigned n_nodes, n_answered;
    struct slow_row *slow;       /* newest first */
    unsigned n_slow;
};

/* Decode the reply of `n`, which is one of `all`, and keep the newest
 * `slow_max` slow requests. Does nothing unless its status is OK. */
void cluster_activity_read(struct cluster_activity *all,
                           struct node_activity *n, uint32_t slow_max);
void cluster_activity_release(struct cluster_activity *a);

json_t *slow_rows_json(const struct cluster_activity *a);
/* The document of `coatcheck -o json slow`. */
json_t *slow_json(const struct cluster_activity *a);

#endif
