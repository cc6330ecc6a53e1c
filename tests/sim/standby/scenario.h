/* scenario.h - the phases of a trial with standbys (world.h).
 *
 *   1. Storms in all regions. The standbys load a base, and two operators
 *      start, interrupt, repeat and cancel switches.
 *   2. In half of the trials, a storm with a forced promotion, and in half of
 *      those another that brings the deposed cluster back. A new standby is
 *      then added, and another storm follows.
 *   3. A switch without faults, which must succeed.
 *   4. In trials without a forced promotion, a long outage of the primary.
 *
 * After each storm there must be one primary, and its standbys must catch
 * up. After each entry, a meta group checks its state and way out against
 * proto/standby/role_table.h. */
#ifndef TESTS_SIM_STANDBY_SCENARIO_H
#define TESTS_SIM_STANDBY_SCENARIO_H

#include "tests/sim/course.h"

enum standby_count {
    COUNT_SWITCHES,
    COUNT_RESUMED,
    COUNT_FORCED,
    COUNT_DEPOSED,
    COUNT_RETURNED,
    COUNT_CUTS,
    COUNT_COMPARED,
    COUNT_READS,
    /* Reads of several slots while the primary adds or merges a group. */
    COUNT_READS_ADDING,
    COUNT_READS_MERGING,
    STANDBY_COUNTS,
};
extern const char *const standby_count_names[STANDBY_COUNTS];

struct course standby_course(uint64_t seed);
/* Like course_run(). `first` is the first primary, and gets the totals. */
void standby_run(struct trial *first, const struct course *x,
                 uint64_t counts[STANDBY_COUNTS]);

#endif
