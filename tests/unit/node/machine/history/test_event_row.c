/* test_event_row.c - reading event rows in batches. */
#include "tests/unit/node/machine/history/streaming.h"

static struct side g;
static struct event_query q;

static int setup(void **state UNUSED)
{
    side_init(&g, 1, 10);
    stream_set(&g, 0, 5, HOUR);
    q = (struct event_query){.after = stream_head(&g), .bytes_max = 1};
    return 0;
}

static int teardown(void **state UNUSED)
{
    side_release(&g);
    return 0;
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

FIXTURE_TEST(progress_never_passes_half_a_transaction)
{
    static char line[20000];
    const uint64_t before = q.after;

    snprintf(line, sizeof line, "mset a %09000d b %09000d", 1, 2);
    stream_call(&g, 0, NOW, line);
    stream_call(&g, 0, NOW, "del a");
    q.until = stream_head(&g);
    stream_call(&g, 0, NOW, "del b");
    assert_string_equal(stream_next(&g, &q), "+a:9000 ");
    assert_int_equal(q.after, before);
    assert_string_equal(stream_next(&g, &q), "+b:9000 ");
    assert_int_equal(q.after, before + 1024);
    assert_string_equal(stream_next(&g, &q), "-a:0 ");
    assert_int_equal(q.after, q.until);
}

FIXTURE_TEST(a_narrow_range_is_read_in_bounded_steps)
{
    for (unsigned i = 0; i < EVENT_SCAN_BYTES_MAX / 15000; i++)
        stream_call(&g, 0, NOW, "setrange z 16000 x");
    stream_call(&g, 0, NOW, "mset a 1 b 1 c 1");
    q.until = stream_head(&g);
    q.begin = slice_str("b");
    q.end = slice_str("c");
    assert_string_equal(stream_next(&g, &q), "");
    assert_string_equal(stream_next(&g, &q), "+b:1 ");
}

FIXTURE_TEST(a_damaged_row_is_not_skipped)
{
    uint8_t key[EVENT_ROW_KEY_BYTES];
    struct write_set set = {0};

    stream_call(&g, 0, NOW, "set a 1");
    q.until = stream_head(&g);
    write_set_put(&set, event_row_key(key, 0, (struct event_position){q.until}),
                  slice_str("short"));
    mem_table_apply(&g.r.store, &set);
    write_set_release(&set);
    assert_string_equal(stream_next(&g, &q), "CORRUPT");
}
