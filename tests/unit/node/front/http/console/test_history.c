/* test_history.c - the bounds and the order of the console's history. */
#include "tests/unit/test.h"

#include "node/front/http/console/history.h"

static void add(struct history *h, uint64_t ms)
{
    history_add(h, &(struct history_point){.time_ms = ms}, 1000);
}

static void expect_points(const struct history_ring *h, uint64_t after,
                          size_t count, json_int_t first)
{
    json_t *j = history_json(h, after), *points = json_object_get(j, "points");
    json_t *p = json_array_get(points, 0);

    assert_int_equal(json_array_size(points), count);
    assert_int_equal(json_integer_value(json_object_get(p, "time_ms")), first);
    assert_true(json_is_null(json_object_get(p, "read_p99_us")));
    json_decref(j);
}

/* Would break: old points stay, or a chart runs backwards. */
TEST(points_are_bounded_and_ordered)
{
    static struct history h;

    for (unsigned ms = 1; ms <= 2000; ms++)
        add(&h, ms);
    expect_points(&h.samples, 0, HISTORY_POINTS, 2001 - HISTORY_POINTS);
    expect_points(&h.samples, 1998, 2, 1999);
    add(&h, 1500); /* the clock was set back */
    expect_points(&h.samples, 1498, 2, 1499);
    add(&h, 1500 + HISTORY_MS);
    expect_points(&h.samples, 0, 2, 1500);
}

/* Breaks if frequent samples outweigh rare ones, or a spike is averaged away or
 * carried into the next minute. */
TEST(a_minute_has_mean_rates_and_highest_latencies)
{
    static struct history h;
    const struct cluster_load
        calm = {3, 30, 20, 10, 0, {5, 9}, {0, 0}, {7, 8}},
        busy = {2, 90, 50, 40, 6, {4, 90}, {2, 3}, {0, 0}};
    const struct cluster_load *l = &h.minutes.points[0].load;

    for (unsigned ms = 5000; ms <= 50000; ms += 5000)
        history_add(&h, &(struct history_point){ms, calm}, 5000);
    for (unsigned ms = 51000; ms <= 60000; ms += 1000)
        history_add(&h, &(struct history_point){ms, busy}, 1000);
    assert_int_equal(h.minutes.count, 0);
    add(&h, 61000);
    assert_int_equal(l->nodes, 2);
    assert_float_equal(l->requests, 40, 1e-3);
    assert_float_equal(l->reads, 25, 1e-3);
    assert_float_equal(l->writes, 15, 1e-3);
    assert_float_equal(l->errors, 1, 1e-3);
    assert_int_equal((int)l->read.p50_us, 5);
    assert_int_equal((int)l->read.p99_us, 90);
    assert_int_equal((int)l->write.p99_us, 3);
    assert_int_equal((int)l->sync.p99_us, 8);
    add(&h, 600000); /* minutes without samples get no point */
    expect_points(&h.minutes, 60000, 1, 120000);
}

/* Would break: more or less than a day is kept. */
TEST(minutes_are_bounded_and_ordered)
{
    static struct history h;
    const uint64_t day = HISTORY_DAY_MS;
    const json_int_t first = HISTORY_DAY_MS + HISTORY_MINUTE_MS;

    for (uint64_t ms = 5000; ms <= 2 * day + 5000; ms += 5000)
        add(&h, ms);
    expect_points(&h.minutes, 0, HISTORY_POINTS, first);
    add(&h, day + 150000); /* the clock was set back */
    expect_points(&h.minutes, 0, 2, first);
    add(&h, 3 * day);
    assert_int_equal(h.minutes.count, 0);
}
