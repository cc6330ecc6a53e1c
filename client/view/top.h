/* top.h - the busiest keys, users, keyspaces and groups of all nodes. */
#ifndef CLIENT_VIEW_TOP_H
#define CLIENT_VIEW_TOP_H

#include "client/view/activity.h"
#include "proto/codec/top.h"

/* "key", "user", "keyspace" and "group". */
extern const char *const top_kind_names[TOP_KINDS];

/* Returns why `n` has sent no report, or NULL if it has. */
const char *top_node_trouble(const struct node_activity *n);
/* Merges the nodes' reports, as `viewer` may see them. The result borrows from
 * `a`; the caller releases it. */
struct top_report top_of_cluster(const struct cluster_activity *a,
                                 const struct holder *viewer);

/* Returns a document with the nodes that have sent no report. */
json_t *top_json(const struct cluster_activity *a);
/* Adds the first `limit` rows of `kind` to it, as "keys", "users" and so on. */
void top_json_add(json_t *j, const struct top_report *t, enum top_kind kind,
                  unsigned limit);
/* Adds "delayed_users": those whose requests wait for their limits. */
void top_json_add_delays(json_t *j, const struct cluster_activity *a);

#endif
