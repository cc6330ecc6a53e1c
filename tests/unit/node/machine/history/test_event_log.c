/* test_event_log.c - what change streams store, and when they delete it. */
#include "tests/unit/node/machine/history/streaming.h"

static struct side a, b;
static uint64_t start; /* of the default keyspace's stream in `a` */

static int setup(void **state UNUSED)
{
    side_init(&a, 1, 10);
    side_init(&b, 2, 10);
    stream_set(&a, 0, 5, HOUR);
    start = stream_head(&a);
    return 0;
}

static int teardown(void **state UNUSED)
{
    side_release(&a);
    side_release(&b);
    return 0;
}

static size_t stored_bytes(const struct side *g, const char *prefix)
{
    size_t sum = 0;

    for (unsigned i = 0; i < g->r.store.n; i++) {
        const struct slice key = mem_row_key(&g->r.store.v[i]);

        if (key.size > strlen(prefix) &&
            !memcmp(key.data, prefix, strlen(prefix)))
            sum += key.size + mem_row_value(&g->r.store.v[i]).size;
    }
    return sum;
}

static bool wants_all(void *arg UNUSED, uint32_t keyspace UNUSED,
                      struct slice key UNUSED, size_t size UNUSED)
{
    return true;
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

FIXTURE_TEST(rows_ignore_steps_watches_and_restarts)
{
    static const char *const lines[] = {
        "set k v px 2", "setrange big 20000 x", "hset h f v", "set k ww",
        "expire k 99",  "append big y",         "del h"};
    const struct operation remember = {.op = OP_REMEMBER, .argument = 9999};

    side_release(&b);
    side_init(&b, 1, 10);
    stream_set(&b, 0, 5, HOUR);
    side_do(&a, NOW, &remember);
    side_do(&b, NOW, &remember);
    b.r.step.wants_value = wants_all;
    for (unsigned i = 0; i < ARRAY_LEN(lines); i++) {
        stream_call(&a, 0, NOW + i, lines[i]);
        side_restart(&a);
        stream_queue(&b, 0, NOW + i, lines[i]);
    }
    side_run(&b);
    assert_string_equal(stream_since(&b, 0, start),
                        "+k:1 ?big:0 +h:0 xk:0 +k:2 ?big:0 -h:0 ");
    assert_int_equal(a.r.store.n, b.r.store.n);
    for (unsigned i = 0; i < a.r.store.n; i++)
        assert_true(slice_equal(mem_row_value(&a.r.store.v[i]),
                                mem_row_value(&b.r.store.v[i])));
}

FIXTURE_TEST(a_stream_that_was_off_refuses_old_cursors)
{
    uint64_t again;

    stream_call(&a, 0, NOW, "set k 1");
    stream_set(&a, 0, 6, UINT64_C(2) * HOUR);
    assert_string_equal(stream_since(&a, 0, start), "+k:1 ");
    stream_set(&a, 0, 7, 0);
    stream_call(&a, 0, NOW, "set k 22");
    assert_int_equal(stored_bytes(&a, "~e") + stored_bytes(&a, "~Ke"), 0);
    again = stream_head(&a);
    stream_set(&a, 0, 8, HOUR);
    stream_call(&a, 0, NOW, "set k 333");
    assert_string_equal(stream_since(&a, 0, again - 1024), "COMPACTED");
    assert_string_equal(stream_since(&a, 0, again), "+k:3 ");
}

FIXTURE_TEST(a_dropped_keyspace_leaves_no_events)
{
    const size_t before = stored_bytes(&a, "~");

    stream_set(&a, 1, 6, HOUR);
    stream_call(&a, 1, NOW, "set k 1");
    side_do(&a, NOW, &(struct operation){.op = OP_PURGE,
                                         .value = slice_of("\1\0\0", 4)});
    assert_int_equal(stored_bytes(&a, "~"), before);
}

FIXTURE_TEST(each_keyspace_has_its_own_retention)
{
    uint64_t seen;

    stream_set(&a, 1, 6, 1000);
    stream_call(&a, 0, NOW, "set long 1");
    stream_call(&a, 1, NOW, "set old 1");
    seen = stream_head(&a);
    stream_call(&a, 1, NOW + 500, "set new 1");
    assert_int_equal(event_logs_usage(&a.r.m).due_ms, NOW + 1000);
    stream_trim(&a, NOW + 999, UINT64_MAX);
    assert_string_equal(stream_since(&a, 1, start), "+old:1 +new:1 ");
    assert_int_equal(stream_trim(&a, NOW + 1000, UINT64_MAX), 0);
    assert_string_equal(stream_since(&a, 1, start), "COMPACTED");
    assert_string_equal(stream_since(&a, 1, seen), "+new:1 ");
    assert_string_equal(stream_since(&a, 0, start), "+long:1 ");
    /* A cursor that has missed nothing outlives the retention. */
    stream_trim(&a, NOW + 9 * HOUR, UINT64_MAX);
    assert_string_equal(stream_since(&a, 0, seen), "");
    assert_int_equal(stored_bytes(&a, "~e"), 0);
}

FIXTURE_TEST(the_largest_log_is_trimmed_for_space)
{
    uint64_t bytes;

    stream_set(&a, 1, 6, HOUR);
    stream_call(&a, 1, NOW, "set quiet 1");
    for (uint64_t i = 0; i < UINT64_C(3) * EVENT_SEGMENTS_MAX; i++)
        stream_call(&a, 0, NOW + i * HOUR, "setrange k 999 x");
    side_restart(&a);
    bytes = event_logs_usage(&a.r.m).bytes;
    assert_int_equal(bytes, stored_bytes(&a, "~e"));
    assert_in_range(stream_trim(&a, NOW, bytes / 2), bytes / 2, bytes * 6 / 10);
    side_restart(&a);
    assert_int_equal(event_logs_usage(&a.r.m).bytes, stored_bytes(&a, "~e"));
    assert_string_equal(stream_since(&a, 1, start), "+quiet:1 ");
}

FIXTURE_TEST(a_stream_moves_with_its_slots)
{
    uint8_t slots[MOVE_SLOT_BYTES];
    struct move_spec move = {.id = 9, .from = 1, .to = 2, .slots = slots};

    memset(slots, 0xff, sizeof slots);
    stream_call(&a, 0, NOW, "set k 1");
    while (sides_step(&a, &b, &move, NOW, true))
        continue;
    side_restart(&b);
    stream_set(&b, 0, 4, 0); /* from a leader with an old map */
    stream_call(&b, 0, NOW, "set k 22");
    assert_string_equal(stream_since(&a, 0, start), "+k:1 >:2072 ");
    assert_int_equal(b.r.m.events.n, 1);
    assert_string_equal(stream_since(&b, 0, b.r.m.events.v[0].begin),
                        "<:2072 +k:2 ");
}

FIXTURE_TEST(a_recovery_ends_all_cursors)
{
    uint8_t value[SLOT_TABLE_BYTES + 8] = {0};
    const struct operation o = {.op = OP_RECOVER, .argument = 9,
                                .value = slice_of(value, sizeof value)};
    uint64_t before;

    stream_call(&a, 0, NOW, "set k 1");
    before = stream_head(&a);
    assert_int_equal(side_do(&a, NOW, &o)->status, STATUS_OK);
    assert_string_equal(stream_since(&a, 0, before), "COMPACTED");
    assert_string_equal(stream_since(&a, 0, stream_head(&a)), "");
}
