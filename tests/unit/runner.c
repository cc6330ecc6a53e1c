/* runner.c - runs the tests that the macros of test.h have registered.
 *
 * Allocates nothing, because tests/memory makes allocations fail. */
#include "tests/unit/test.h"

#include <stdio.h>
#include <stdlib.h>

enum { TESTS_MAX = 255 }; /* the exit code is the number of failures */

static struct CMUnitTest tests[TESTS_MAX];
static size_t n_tests;
static CMFixtureFunction group_setup, group_teardown;

void test_add(struct CMUnitTest test)
{
    if (n_tests == TESTS_MAX) {
        fprintf(stderr, "more than %d tests: split the file\n", TESTS_MAX);
        exit(1);
    }
    tests[n_tests++] = test;
}

void test_set_group(CMFixtureFunction setup, CMFixtureFunction teardown)
{
    group_setup = setup;
    group_teardown = teardown;
}

int main(void)
{
    if (!n_tests) {
        fputs("this program has no tests\n", stderr);
        return 1;
    }
    return _cmocka_run_group_tests("tests", tests, n_tests, group_setup,
                                   group_teardown);
}
