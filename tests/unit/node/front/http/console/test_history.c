/* test_history.c - the bounds and the order of the console's history. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "node/front/http/console/history.h"

static void add(struct history *h, uint64_t ms)
{
    history_add(h, &(struct history_point){.time_ms = ms});
}

static void expect_points(const struct history *h, uint64_t after, size_t count,
                          json_int_t first)
{
    json_t *j = history_json(h, after), *points = json_object_get(j, "points");
    json_t *p = json_array_get(points, 0);

    assert_int_equal(json_array_size(points), count);
    assert_int_equal(json_integer_value(json_object_get(p, "time_ms")), first);
    assert_true(json_is_null(json_object_get(p, "read_p99_us")));
    json_decref(j);
}

/* Would break: old points stay, or a chart runs backwards. */
static void points_are_bounded_and_ordered(void **state UNUSED)
{
    static struct history h;

    for (unsigned ms = 1; ms <= 2000; ms++)
        add(&h, ms);
    expect_points(&h, 0, HISTORY_POINTS, 2001 - HISTORY_POINTS);
    expect_points(&h, 1998, 2, 1999);
    add(&h, 1500); /* the clock was set back */
    expect_points(&h, 1498, 2, 1499);
    add(&h, 1500 + HISTORY_MS);
    expect_points(&h, 0, 2, 1500);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(points_are_bounded_and_ordered),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
