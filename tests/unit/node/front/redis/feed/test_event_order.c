/* test_event_order.c - the key events of transactions across groups 1 and 2. */
#include "node/front/redis/feed/event_order.h"

#include "proto/op/watch.h"
#include "tests/unit/test.h"

static struct event_order order;
static struct buf rows;

static void event(uint32_t keyspace, const char *key)
{
    key_events_append(&rows, &(struct key_event_row){keyspace, KEY_EVENT_SET,
                                                     slice_str(key)});
}

static void step(uint32_t keyspace, uint64_t number, uint64_t version)
{
    struct buf value = {0};

    buf_u64(&value, 1);
    buf_u64(&value, number);
    for (uint32_t group = 1; number != WATCH_STEP_END && group <= 2; group++)
        buf_u32(&value, group);
    key_events_append(&rows, &(struct key_event_row){keyspace, KEY_EVENTS_STEP,
                                                     buf_slice(&value),
                                                     version});
    buf_release(&value);
}

static void part(uint32_t keyspace, uint64_t number, const char *key)
{
    step(keyspace, number, 50);
    event(keyspace, key);
    step(keyspace, WATCH_STEP_END, 50);
}

/* Adds the rows as a reply of `group`, or ticks if that is 0. Returns the first
 * letters of the keys that come out. */
static const char *released(uint32_t group)
{
    static char keys[16];
    struct key_event_row row;
    struct key_events all;
    struct buf out = {0};
    unsigned n = 0;

    if (group)
        event_order_add(&order, group, buf_slice(&rows), &out);
    else
        event_order_tick(&order, &out);
    all.rows = reader_of(buf_slice(&out));
    while (key_events_next(&all, &row) && n + 1 < sizeof keys)
        keys[n++] = (char)row.key.data[0];
    keys[n] = 0;
    buf_release(&out);
    buf_release(&rows);
    return keys;
}

/* Breaks if two databases whose transactions cross wait for each other, or if a
 * later event of a group passes its transaction. */
TEST(each_keyspace_keeps_its_transactions_in_order)
{
    event(0, "a");
    part(0, 2, "c");
    event(0, "d");
    part(5, 1, "x");
    event(9, "b");
    assert_string_equal(released(1), "ab");
    assert_true(event_order_holds(&order, 1, 50));
    assert_false(event_order_holds(&order, 1, 49));
    assert_false(event_order_holds(&order, 2, 50));
    part(5, 2, "y");
    part(0, 1, "B");
    assert_string_equal(released(2), "xyBcd");
    assert_int_equal(order.bytes, 0);
    event_order_release(&order);
}

/* Breaks if a silent group stops the others' events, if its late part waits
 * again, or if idle keyspaces stay. */
TEST(events_wait_for_two_ticks_at_most)
{
    part(0, 2, "b");
    assert_string_equal(released(1), "");
    assert_string_equal(released(0), "");
    part(5, 1, "x");
    step(0, WATCH_STEP_END, 60);
    assert_string_equal(released(1), "");
    assert_string_equal(released(0), "b");
    part(0, 1, "a");
    assert_string_equal(released(2), "a");
    assert_string_equal(released(0), "x");
    assert_string_equal(released(0), "");
    assert_int_equal(order.n, 0);
    event_order_release(&order);
}

/* Breaks if waiting events take memory without bound. */
TEST(too_many_events_do_not_wait)
{
    static char key[32 << 10];

    memset(key, 'k', sizeof key - 1);
    part(0, 2, "b");
    while (rows.size <= EVENT_ORDER_BYTES_MAX + sizeof key)
        event(0, key);
    assert_int_equal(released(1)[0], 'b');
    assert_int_equal(order.bytes, 0);
    event_order_release(&order);
}
