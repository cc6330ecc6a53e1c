/* status.h - judges a cluster's health, and describes it in JSON. */
#ifndef CLIENT_VIEW_STATUS_H
#define CLIENT_VIEW_STATUS_H

#include "client/view/json.h"
#include "client/view/survey.h"

enum { LOCK_SHOWN_MS = 1000 }; /* an ordinary round takes milliseconds */

/* What is resident and not counted: the program, buffers, what the allocator
 * keeps. Parts count what they have taken, which may not be resident yet. */
uint64_t status_other_bytes(const struct node_status *s);
/* Does another node than the map's answer at its address? */
bool status_is_foreign(const struct survey_node *n);
/* Forget the replicas of such nodes: they are not the map's. */
void status_ignore_foreign(struct survey *s);
/* Has it a leader and all its replicas, none of them far behind? */
bool status_group_is_healthy(const struct survey *s, unsigned index);
/* States of the cluster, which no node reports as its own. */
json_t *status_notes(const struct survey *s);
/* The document of `coatcheck -o json status`. Its nodes and groups are in the
 * order of `s`. `replicas`: list each node's. */
json_t *status_json(const struct survey *s, bool replicas);
/* Why the node hands over its leaderships, in words; empty: it does not. */
struct slice status_avoids_leading(const struct survey_node *n);

/* Set "ready", "unready", "serving", "not_serving" and "alarms" of a node's
 * object; null where its program does not tell. */
void alarms_set_json(json_t *node, const struct node_status *s);

#endif
