/* footprint_meter.h - measures the history in a loop's stores on a worker, and
 * has trimmed ranges compacted (node/core/history/footprint.h). */
#ifndef NODE_SHELL_HISTORY_FOOTPRINT_METER_H
#define NODE_SHELL_HISTORY_FOOTPRINT_METER_H

struct loop;

/* Call every 100 ms. */
void footprint_meter_tick(struct loop *l);

#endif
