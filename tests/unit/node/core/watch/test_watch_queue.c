/* test_watch_queue.c - turns and windows. */
#include "tests/unit/node/core/core_test.h"

#include "node/core/watch/watch_queue.h"

enum { N = WATCH_FEW + 2 };

static struct watch_queue q;
static struct watch_ticket v[N];

/* All but the last belong to one connection. */
static int begin(void **state UNUSED)
{
    watch_queue_init(&q);
    for (unsigned i = 0; i < N; i++) {
        v[i] = (struct watch_ticket){.rank = RANK_CROWD};
        watch_queue_join(&q, &v[i], i == N - 1);
        watch_queue_add(&q, &v[i]);
    }
    return 0;
}

static int end(void **state UNUSED)
{
    for (unsigned i = 0; i < N; i++)
        watch_queue_leave(&q, &v[i]);
    return watch_queue_is_ready(&q);
}

TEST_WITH(connections_take_turns, begin, end)
{
    watch_queue_add(&q, &v[0]); /* it keeps its place */
    assert_ptr_equal(watch_queue_next(&q, RANK_CROWD), &v[0]);
    assert_ptr_equal(watch_queue_next(&q, RANK_CROWD), &v[N - 1]);
    assert_ptr_equal(watch_queue_next(&q, RANK_CROWD), &v[1]);
}

TEST_WITH(the_groups_of_a_connection_take_turns, begin, end)
{
    struct watch_ticket other = {.group = 2, .rank = RANK_CROWD};

    watch_queue_join(&q, &other, 0);
    watch_queue_add(&q, &other);
    assert_ptr_equal(watch_queue_next(&q, RANK_CROWD), &v[0]);
    assert_ptr_equal(watch_queue_next(&q, RANK_CROWD), &v[N - 1]);
    assert_ptr_equal(watch_queue_next(&q, RANK_CROWD), &other);
    watch_queue_leave(&q, &other);
}

TEST_WITH(a_full_window_stops_one_rank_of_one_connection, begin, end)
{
    watch_queue_charge(&q, watch_queue_next(&q, RANK_CROWD),
                       WATCH_WINDOW_BYTES);
    assert_ptr_equal(watch_queue_next(&q, RANK_CROWD), &v[N - 1]);
    assert_false(watch_queue_is_ready(&q));
    v[2].rank = RANK_OTHER;
    watch_queue_add(&q, &v[2]);
    assert_ptr_equal(watch_queue_next(&q, RANK_OTHER), &v[2]);
    watch_queue_charge(&q, &v[0], 0);
    assert_ptr_equal(watch_queue_next(&q, RANK_CROWD), &v[1]);
}

TEST_WITH(a_connection_with_few_watches_has_no_window, begin, end)
{
    watch_queue_charge(&q, &v[N - 1], WATCH_WINDOW_BYTES);
    assert_ptr_equal(watch_queue_next(&q, RANK_CROWD), &v[0]);
    assert_ptr_equal(watch_queue_next(&q, RANK_CROWD), &v[N - 1]);
}
