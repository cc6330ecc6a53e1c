/* status.h - judges a cluster's health, and describes it in JSON. */
#ifndef CLIENT_VIEW_STATUS_H
#define CLIENT_VIEW_STATUS_H

#include "client/view/json.h"
#include "client/view/survey.h"

/* Minimum age of a listed slot lock; transactions normally hold one for
 * milliseconds. */
enum { LOCK_SHOWN_MS = 1000 };

/* Returns the resident memory that no component accounts for: code, buffers and
 * allocator overhead. Components count allocated memory, which may not be
 * resident yet. */
uint64_t status_other_bytes(const struct node_status *s);
/* Returns true if a different node than the map lists replies at this
 * address. */
bool status_is_foreign(const struct survey_node *n);
/* Drops the replicas reported by nodes for which status_is_foreign() is
 * true. */
void status_ignore_foreign(struct survey *s);
/* Returns true if the group has a leader, and all replicas are up and caught
 * up. */
bool status_group_is_healthy(const struct survey *s, unsigned index);
/* Returns true if every node is ready, and every group healthy. */
bool status_is_healthy(const struct survey *s);
/* Returns notes on cluster-wide conditions, such as a pause or a drained
 * node. */
json_t *status_notes(const struct survey *s);
/* Returns the output of `coatcheck -o json status`, with nodes and groups in
 * the order of `s`. With `replicas`, lists each node's replicas. */
json_t *status_json(const struct survey *s, bool replicas);
/* Returns the reason why the node avoids leading, or an empty slice. */
struct slice status_avoids_leading(const struct survey_node *n);

/* Sets "ready", "unready", "serving", "not_serving" and "alarms" in a node's
 * object. Values that the node's release does not report are null. */
void alarms_set_json(json_t *node, const struct node_status *s);

#endif
