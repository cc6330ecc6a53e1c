/* metrics.h - a node's figures as Prometheus reads them. Pure.
 *
 * The list is in metrics.c; docs/reference/metrics.md has the same, and a test
 * compares them. Names and labels are in other people's rules and dashboards:
 * they never change. */
#ifndef NODE_FRONT_HTTP_METRICS_H
#define NODE_FRONT_HTTP_METRICS_H

#include "node/front/health.h"
#include "node/front/http/process.h"

/* The largest ones have series of their own; the rest is "other". */
enum { METRICS_KEYSPACES_MAX = 100 };

/* Append all metrics. `v` is of VITALS_METRICS; with `groups`, which adds those
 * of each group, of VITALS_GROUPS. */
void metrics_write(const struct vitals *v, const struct health *h,
                   const struct process_figures *p, bool groups,
                   struct buf *out);

#endif
