/* scenario.h - the trial of `--library`: programs (program.h) use the real C
 * library and the real native frontend, under faults or during planned changes.
 * The cluster and its faults are those of `--redis`. */
#ifndef TESTS_SIM_LIBRARY_SCENARIO_H
#define TESTS_SIM_LIBRARY_SCENARIO_H

#include "tests/sim/course.h"

/* Each NAME has a file workloads/NAME.c, which defines library_NAME. */
#define WORKLOAD_LIST(X)                                                       \
    X(timeouts) X(registers) X(counters) X(watches) X(scans) X(locks)          \
    X(queues) X(streams) X(positions) X(documents) X(waiters) X(snapshots)    \
    X(renewals) X(batches) X(transactions) X(moments) X(repeats)

enum {
#define X(name) WORKLOAD_##name,
    WORKLOAD_LIST(X)
#undef X
    WORKLOAD_KINDS
};
extern const char *const workload_names[WORKLOAD_KINDS];

struct course library_course(uint64_t seed);
/* Like course_run(), but only once in a process. Counts each workload's
 * successful replies in `replies`. */
void library_trial_run(struct trial *t, const struct course *x,
                       uint64_t replies[WORKLOAD_KINDS]);

#endif
