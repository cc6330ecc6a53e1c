/* health.h - what a node's vitals mean: is it ready, and which alarms are on?
 *
 * Pure. Every door tells the same by it: probes, metrics and status. */
#ifndef NODE_FRONT_HEALTH_H
#define NODE_FRONT_HEALTH_H

#include "node/shell/resources/vitals.h"
#include "proto/alarm.h"

enum { HEALTH_TEXT_SIZE = 200 };

struct health {
    /* Why it is not ready; "": it has joined, is not stopping, and each of its
     * replicas votes and follows a leader closely. Then the next node may be
     * restarted. */
    char unready[HEALTH_TEXT_SIZE];
    /* Why a load balancer should send it no clients; "": it serves them. */
    char not_serving[HEALTH_TEXT_SIZE];
    /* Why it is not meant to lead; "": it is. */
    enum not_leading not_leading;
    char not_leading_detail[HEALTH_TEXT_SIZE];
    /* Of each alarm what exactly is wrong; "": it is off. */
    char alarms[ALARMS][HEALTH_TEXT_SIZE];
};

void health_judge(const struct vitals *v, struct health *out);

/* As status and metrics spell it; "" for NOT_LEADING_NONE. */
const char *health_not_leading_name(enum not_leading reason);

/* Those that are on, into out[ALARMS], which borrows from `h`; gives how
 * many. */
unsigned health_alarms(const struct health *h, struct alarm_status *out);

#endif
