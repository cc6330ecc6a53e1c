/* history.h - the metrics of change streams and of the archive. Pure. */
#ifndef NODE_FRONT_HTTP_METRICS_HISTORY_H
#define NODE_FRONT_HTTP_METRICS_HISTORY_H

struct buf;
struct history_vitals;

void history_metrics_write(const struct history_vitals *v, struct buf *out);

#endif
