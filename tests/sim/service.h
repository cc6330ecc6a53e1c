/* service.h - trials with a single fault and a bound on every client's wait.
 *
 *   leaders settle -> clients run -> (groups quiesce) -> the fault begins ->
 *   the cluster has adapted -> the fault ends -> leaders return
 *
 * The table in service.c has the faults (outage.h) and their bounds. The
 * clients are the usual rows, in the manner of waits.h. All safety checks
 * apply as in a storm. */
#ifndef TESTS_SIM_SERVICE_H
#define TESTS_SIM_SERVICE_H

#include "tests/sim/course.h"

/* The row of this name, or NULL. With "all", seeds take the rows in turn. */
const struct service_row *service_find(const char *name, uint64_t seed);
/* The seed chooses the cluster and the workload. */
struct course service_course(const struct service_row *row, uint64_t seed);
/* For course_run(), in place of the storms. Leaves the clients running. */
void service_run(struct trial *t, const struct course *x);
/* Print a line with the trial's shape and its longest waits. */
void service_print(const struct course *x, const uint64_t longest_ms[PHASES]);

#endif
