/* test_latency_buckets.c - times counted by powers of two. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "proto/base/latency_buckets.h"

/* Would break: a time counted under an `le` that it exceeds, or one later. */
static void a_time_falls_into_the_first_bucket_that_holds_it(void **state)
{
    struct durations d = {0}, sum = {0};

    (void)state;
    durations_add(&d, 0);
    durations_add(&d, UINT32_MAX);
    assert_int_equal(d.sum_us, UINT32_MAX);
    for (unsigned i = 0; i < DURATIONS_ENDS; i++) {
        uint32_t last = (uint32_t)(durations_end_ns(i) / 1000);
        durations_add(&d, last);
        assert_int_equal(d.buckets[i], 2);
        durations_add(&d, last + 1);
    }
    durations_merge(&sum, &d);
    durations_merge(&sum, &d);
    assert_int_equal(sum.sum_us, 2 * d.sum_us);
    for (unsigned i = 0; i <= DURATIONS_ENDS; i++)
        assert_int_equal(sum.buckets[i], 4);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_time_falls_into_the_first_bucket_that_holds_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
