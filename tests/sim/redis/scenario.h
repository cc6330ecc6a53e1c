/* scenario.h - the trial of `--redis`: applications (app.h) use the real Redis
 * frontend, under faults or during planned changes. */
#ifndef TESTS_SIM_REDIS_SCENARIO_H
#define TESTS_SIM_REDIS_SCENARIO_H

#include "tests/sim/course.h"

/* Each NAME has a file apps/NAME.c, which defines NAME_workload. `flushes` and
 * those after it have seeds of their own. */
#define APP_LIST(X)                                                            \
    X(pipelines)                                                               \
    X(registers) X(conflicts) X(scans) X(queues) X(messages) X(caches)         \
        X(sentinels) X(generated) X(flushes) X(renames) X(triples)            \
            X(listings) X(readers) X(mirrors) X(moments) X(locks)              \
                X(resends)

enum {
#define X(name) APP_##name,
    APP_LIST(X)
#undef X
    APP_KINDS
};
extern const char *const app_names[APP_KINDS];

struct course redis_course(uint64_t seed);
/* Like course_run(), but only once in a process. Counts each workload's
 * successful replies in `replies`. */
void redis_trial_run(struct trial *t, const struct course *x,
                     uint64_t replies[APP_KINDS]);

/* Adapts a course to the workloads of cells.h. With `resizes`, groups are added
 * and then merged, also during a storm. */
void front_course_moments(struct course *x, bool resizes);

/* The phases that it shares with `--library`. Set `apps` first. */
void front_trial_start(struct trial *t, const struct course *x);
/* Runs the faults or planned changes, while `apps.loading` is set. */
void front_trial_load(struct trial *t, const struct course *x, struct rng *rng);
/* After healing: waits for all changes, and for equal replicas. */
void front_trial_settle(struct trial *t);
/* Waits until all queues are empty, and calls trial_judge(). */
void front_trial_judge(struct trial *t);

#endif
