/* test.h - defines cmocka tests, which run in the order of their file.
 *
 *     TEST(a_request_is_found_once)
 *     {
 *         assert_int_equal(...);
 *     }
 *
 * The body can use cmocka's `void **state`. runner.c supplies main(). A program
 * with its own main() must list its tests itself: with these macros, it does
 * not link. */
#ifndef TESTS_UNIT_TEST_H
#define TESTS_UNIT_TEST_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define TEST(name) TEST_WITH(name, NULL, NULL)

/* A test that runs between `setup` and `teardown`; either may be NULL.
 * Constructors run by ascending priority, and those up to 100 are reserved. */
#define TEST_WITH(name, setup, teardown)                                       \
    static void name(void **state);                                            \
    __attribute__((constructor(100 + __LINE__))) static void add_##name(void)  \
    {                                                                          \
        test_add((struct CMUnitTest){#name, name, setup, teardown});           \
    }                                                                          \
    static void name(void **state __attribute__((unused)))

/* Runs `setup` before the file's first test and `teardown` after its last;
 * either may be NULL. At most once in a file. */
#define TEST_GROUP(setup, teardown)                                            \
    __attribute__((constructor)) static void set_test_group(void)              \
    {                                                                          \
        test_set_group(setup, teardown);                                       \
    }

/* Only for the macros above. */
void test_add(struct CMUnitTest test);
void test_set_group(CMFixtureFunction setup, CMFixtureFunction teardown);

#endif
