/* slot_meter.h - measures the large slots of a loop's stores on a worker, for
 * the reports to the controller (node/core/control/reports.h). */
#ifndef NODE_SHELL_RESOURCES_SLOT_METER_H
#define NODE_SHELL_RESOURCES_SLOT_METER_H

#include <stdint.h>

struct loop;

/* Zero-initialized is idle. It must outlive the loop's work. */
struct slot_meter {
    bool busy;
    uint64_t rests_until_ms;
};

/* Measures the group's store if that is due and the meter is idle. */
void slot_meter_visit(struct slot_meter *m, struct loop *l, uint32_t group);

#endif
