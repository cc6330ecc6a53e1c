/* history.h - the cluster's load in the last 15 minutes. Pure. */
#ifndef NODE_FRONT_HTTP_CONSOLE_HISTORY_H
#define NODE_FRONT_HTTP_CONSOLE_HISTORY_H

#include "client/view/node_load.h"

enum { HISTORY_POINTS = 900, HISTORY_MS = HISTORY_POINTS * 1000 };

struct history_point {
    uint64_t time_ms; /* of the wall clock */
    struct cluster_load load;
};

/* A ring buffer. Zeroed is empty. */
struct history {
    struct history_point points[HISTORY_POINTS];
    unsigned first, count;
};

/* Drops the points that are too old and, if the clock was set back, those that
 * are not older than `p`. */
void history_add(struct history *h, const struct history_point *p);
/* The points after this time, as /console/api/series has them. */
json_t *history_json(const struct history *h, uint64_t after_ms);

#endif
