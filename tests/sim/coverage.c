/* coverage.c - see coverage.h. */
#include "tests/sim/coverage.h"

#include <inttypes.h>

enum wanders coverage_kind(uint64_t seed)
{
    /* An odd number of them, so that each gets seeds with disk damage. */
    static const enum wanders kinds[] = {
        WANDER_SOME, WANDER_TYPES, WANDER_SOME, WANDER_ACROSS,
        WANDER_ADDRESSES};

    return kinds[seed % ARRAY_LEN(kinds)];
}

void coverage_add(struct coverage *c, const struct attempt *a)
{
    for (unsigned i = 0; i < FAULT_KINDS; i++) {
        unsigned newest = a->faults[i] - a->faults_at_old_level[i];

        c->cells[i][COVERAGE_OLD_LEVEL] += a->faults_at_old_level[i];
        if (a->answered)
            c->cells[i][COVERAGE_KEYS] += newest;
        if (a->rows[ROW_collections])
            c->cells[i][COVERAGE_COLLECTIONS] += newest;
        if (a->rows[ROW_pairs] || a->rows[ROW_token])
            c->cells[i][COVERAGE_TRANSACTIONS] += newest;
    }
    for (unsigned i = 0; i < PATH_KINDS; i++) {
        c->paths[i].times += a->paths[i];
        c->paths[i].under_faults += a->paths_under_faults[i];
        c->paths[i].trials += a->paths_under_faults[i] != 0;
    }
}

static bool is_intended(unsigned fault, unsigned column)
{
    if (fault == FAULT_change)
        return column == COVERAGE_OLD_LEVEL;
    if (fault >= FAULT_MOVE && fault < FAULT_ADDRESSES)
        return column != COVERAGE_OLD_LEVEL;
    if (fault >= FAULT_ADDRESSES && fault < FAULT_GRAY)
        return column <= COVERAGE_KEYS;
    return true;
}

unsigned coverage_print(const struct coverage *c)
{
    unsigned empty = 0;

    printf("%-12s %12s %12d %12d %12d\n", "level", "lower", FEATURE_LEVEL,
           FEATURE_LEVEL, FEATURE_LEVEL);
    printf("%-12s %12s %12s %12s %12s\n", "workload", "keys", "keys",
           "collections", "transactions");
    for (unsigned i = 0; i < FAULT_KINDS; i++) {
        printf("%-12s", fault_names[i]);
        for (unsigned k = 0; k < COVERAGE_COLUMNS; k++) {
            if (is_intended(i, k))
                printf(" %12" PRIu64, c->cells[i][k]);
            else
                printf(" %12s", "-");
            empty += is_intended(i, k) && !c->cells[i][k];
        }
        putchar('\n');
    }
    return empty;
}

unsigned coverage_print_paths(const struct coverage *c, enum path_trials kinds)
{
    static const struct {
        const char *name;
        enum path_trials taken_in;
    } paths[] = {
#define X(name, taken_in) {#name, taken_in},
        PATH_LIST(X)
#undef X
    };
    unsigned missing = 0;

    printf("%-22s %12s %12s %12s\n", "path", "times", "under faults",
           "in trials");
    for (unsigned i = 0; i < PATH_KINDS; i++) {
        const bool required = paths[i].taken_in & kinds;
        const bool is_missing = required && !c->paths[i].under_faults;

        printf("%-22s %12" PRIu64 " %12" PRIu64 " %12" PRIu64 "%s\n",
               paths[i].name, c->paths[i].times, c->paths[i].under_faults,
               c->paths[i].trials,
               is_missing ? "  MISSING" : required ? "" : "  -");
        missing += is_missing;
    }
    return missing;
}
