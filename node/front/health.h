/* health.h - derives a node's readiness and alarms from its statistics.
 *
 * Pure. Probes, metrics and status all use it, so they agree. */
#ifndef NODE_FRONT_HEALTH_H
#define NODE_FRONT_HEALTH_H

#include "node/shell/resources/vitals.h"
#include "proto/alarm.h"

enum { HEALTH_TEXT_SIZE = IGNORED_TEXT_SIZE };

struct health {
    /* The reason why the node is not ready, or "". A node is ready if it has
     * joined, is not stopping, and all its replicas are voters that have caught
     * up with a leader. A rolling restart may then move to the next node. */
    char unready[HEALTH_TEXT_SIZE];
    /* The reason why a load balancer should avoid the node, or "". */
    char not_serving[HEALTH_TEXT_SIZE];
    /* The reason why the node avoids leadership, if any. */
    enum not_leading not_leading;
    char not_leading_detail[HEALTH_TEXT_SIZE];
    /* The detail text of each alarm; "" if the alarm is inactive. */
    char alarms[ALARMS][HEALTH_TEXT_SIZE];
};

void health_evaluate(const struct vitals *v, struct health *out);

/* Returns the name used in status and metrics; "" for NOT_LEADING_NONE. */
const char *health_not_leading_name(enum not_leading reason);

/* Fills out[ALARMS] with the active alarms, and returns their number. The
 * entries borrow from `h`. */
unsigned health_alarms(const struct health *h, struct alarm_status *out);

#endif
