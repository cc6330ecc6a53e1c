/* history.h - the cluster's load over time: each sample for 15 minutes, and
 * one point a minute for 24 hours. Pure. */
#ifndef NODE_FRONT_HTTP_CONSOLE_HISTORY_H
#define NODE_FRONT_HTTP_CONSOLE_HISTORY_H

#include "client/view/node_load.h"

enum {
    HISTORY_MINUTE_MS = 60 * 1000,
    HISTORY_POINTS = 24 * 60,
    HISTORY_MS = 15 * HISTORY_MINUTE_MS,
    HISTORY_DAY_MS = HISTORY_POINTS * HISTORY_MINUTE_MS,
};

struct history_point {
    uint64_t time_ms; /* of the wall clock */
    struct cluster_load load;
};

struct history_ring {
    struct history_point points[HISTORY_POINTS];
    unsigned first, count;
};

/* Zeroed is empty. A minute's point has the time of its end, the mean rates,
 * the highest percentiles and the fewest nodes of the samples taken in it. */
struct history {
    struct history_ring samples, minutes;
    struct history_point minute; /* in progress */
    uint64_t measured_ms;        /* by its samples */
};

/* `p` measures the `span_ms` before its time. Drops the points that are too old
 * and, if the clock was set back, those that are not older than `p`. */
void history_add(struct history *h, const struct history_point *p,
                 uint64_t span_ms);
/* The points after this time, as /console/api/series has them. */
json_t *history_json(const struct history_ring *h, uint64_t after_ms);

#endif
