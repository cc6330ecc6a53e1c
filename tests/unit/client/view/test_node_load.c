/* test_node_load.c - rates from two samples. */
#include <stdlib.h>

#include "tests/unit/test.h"

#include "client/view/node_load.h"

/* Would break: `top` shows totals as rates, or nonsense after a restart. */
TEST(rates_cover_the_time_between_the_samples)
{
    struct keyspace_requests was[] = {{slice_str("a"), 500}};
    struct keyspace_requests is[] = {{slice_str("a"), 520},
                                     {slice_str("b"), 180}};
    struct node_activity first = {
        .node = 1,
        .activity = {.uptime_us = 5000000, .requests = 500, .cpu_us = 7,
                     .durations.buckets[9] = 500, .keyspaces = was,
                     .n_keyspaces = 1}};
    struct node_activity second = {
        .node = 1,
        .activity = {.uptime_us = 7000000, .requests = 700, .cpu_us = 500007,
                     .durations.buckets = {[1] = 200, [9] = 500},
                     .keyspaces = is, .n_keyspaces = 2}};
    const struct cluster_activity before = {.nodes = &first, .n_nodes = 1};
    const struct cluster_activity now = {.nodes = &second, .n_nodes = 1};
    struct keyspace_load *busy;
    struct node_load l;
    unsigned n;

    assert_true(node_load_of(&before, &second, &l));
    assert_int_equal((int)l.requests_per_s, 100);
    assert_int_equal((int)l.cpu_percent, 25);
    /* The median is interpolated within its bucket, from 65 to 131 us. */
    assert_int_equal((int)l.p50_us, 98);
    assert_int_equal((int)l.sync_p99_us, 0);
    busy = node_load_keyspaces(&before, &now, &n);
    assert_int_equal(n, 2);
    assert_true(slice_equal(busy[0].name, slice_str("b")));
    assert_int_equal((int)busy[1].requests_per_s, 10);
    free(busy);

    second.activity.uptime_us = 1000;
    assert_false(node_load_of(&before, &second, &l));
    assert_null(node_load_keyspaces(&before, &now, &n));
}

/* Would break: charts average percentiles, or count a restarted node. */
TEST(the_cluster_merges_the_histograms_of_its_nodes)
{
    struct node_activity was[] = {
        {.node = 1}, {.node = 2}, {.node = 3, .activity.uptime_us = 9}};
    struct node_activity is[] = {
        {.node = 1, .activity = {.uptime_us = 1000000, .reads.buckets[0] = 90}},
        {.node = 2, .activity = {.uptime_us = 2000000, .reads.buckets[5] = 10}},
        {.node = 3, .activity = {.uptime_us = 1, .writes.buckets[0] = 5}}};
    const struct cluster_activity before = {.nodes = was, .n_nodes = 3};
    const struct cluster_activity now = {.nodes = is, .n_nodes = 3};
    struct cluster_load l = cluster_load_of(&before, &now);

    assert_int_equal(l.nodes, 2);
    assert_int_equal((int)l.reads, 95);
    assert_int_equal((int)l.writes, 0);
    assert_in_range((unsigned)l.read.p50_us, 1, 65);
    assert_in_range((unsigned)l.read.p99_us, 1048, 2097);
}
