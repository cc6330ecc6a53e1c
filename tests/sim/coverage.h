/* coverage.h - counts the faults of a run by feature level and workload, and
 * the paths that its requests took (paths.h).
 *
 * Passing seeds say nothing about a combination that they never draw. A fault
 * counts at the level that the cluster had when it struck, and for each
 * workload that got replies in that trial. */
#ifndef TESTS_SIM_COVERAGE_H
#define TESTS_SIM_COVERAGE_H

#include "tests/sim/attempt.h"

enum coverage_column {
    COVERAGE_OLD_LEVEL, /* the others are at the highest level */
    COVERAGE_KEYS,
    COVERAGE_COLLECTIONS,
    COVERAGE_TRANSACTIONS, /* across groups */
    COVERAGE_COLUMNS,
};

struct coverage {
    uint64_t cells[FAULT_KINDS][COVERAGE_COLUMNS];
    struct {
        uint64_t times, under_faults;
        uint64_t trials; /* that took it under faults */
    } paths[PATH_KINDS];
};

/* Returns the kind of trial for `seed` in a run that is to fill the table. */
enum wanders coverage_kind(uint64_t seed);
void coverage_add(struct coverage *c, const struct attempt *a);
/* Prints the table. Returns the number of intended cells that are empty. */
unsigned coverage_print(const struct coverage *c);
/* Prints the paths. Returns the number of those that were not taken under
 * faults, although these kinds of trial should take them. */
unsigned coverage_print_paths(const struct coverage *c, enum path_trials kinds);

#endif
