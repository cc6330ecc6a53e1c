/* test_latency_buckets.c - the power-of-two latency histogram. */
#include "tests/unit/test.h"

#include "proto/base/latency_buckets.h"

/* Breaks if a latency near a boundary is counted in the wrong bucket. */
TEST(a_time_falls_into_the_first_bucket_that_holds_it)
{
    struct latency_buckets d = {0}, sum = {0};

    latency_buckets_add(&d, 0);
    latency_buckets_add(&d, UINT32_MAX);
    assert_int_equal(d.sum_us, UINT32_MAX);
    for (unsigned i = 0; i < LATENCY_BUCKETS_ENDS; i++) {
        uint32_t last = (uint32_t)(latency_buckets_end_ns(i) / 1000);
        latency_buckets_add(&d, last);
        assert_int_equal(d.buckets[i], 2);
        latency_buckets_add(&d, last + 1);
    }
    latency_buckets_merge(&sum, &d);
    latency_buckets_merge(&sum, &d);
    assert_int_equal(sum.sum_us, 2 * d.sum_us);
    for (unsigned i = 0; i <= LATENCY_BUCKETS_ENDS; i++)
        assert_int_equal(sum.buckets[i], 4);
}
