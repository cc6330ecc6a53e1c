/* test_event_order.c - the key events of transactions across groups 1 and 2. */
#include "node/front/redis/feed/event_order.h"

#include "proto/op/watch.h"
#include "tests/unit/test.h"

static struct event_order order;
static struct buf rows;
static uint64_t round_number = 1;
static struct cluster_map map; /* without groups and keyspaces */

static void event(uint32_t keyspace, const char *key)
{
    key_events_append(&rows, &(struct key_event_row){keyspace, KEY_EVENT_SET,
                                                     slice_str(key)});
}

static void step(uint32_t keyspace, uint64_t number, uint64_t version)
{
    struct buf value = {0};

    buf_u64(&value, round_number);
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

/* Adds the rows as a reply of `group`, or prunes if that is 0. Returns the
 * first letters of the keys that come out. */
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
        event_order_prune(&order, &map, &out);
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
    part(5, 2, "y");
    part(0, 1, "B");
    assert_string_equal(released(2), "xyBcd");
    assert_int_equal(order.bytes, 0);
    event_order_release(&order);
}

/* Breaks if a part stops waiting, or holds up a group that has none. */
TEST(events_wait_for_a_silent_group)
{
    part(0, 2, "b");
    assert_string_equal(released(1), "");
    for (unsigned i = 0; i < 100; i++)
        assert_string_equal(released(0), "");
    event(0, "x");
    assert_string_equal(released(3), "x");
    part(0, 1, "a");
    assert_string_equal(released(2), "ab");
    event_order_release(&order);
}

/* Breaks if a feed that began between two parts waits for the first. */
TEST(a_finished_round_is_not_awaited)
{
    step(0, WATCH_STEP_END, 0);
    assert_string_equal(released(2), "");
    part(0, 2, "b");
    assert_string_equal(released(1), "b");
    event_order_release(&order);
}

/* Breaks if a removed group is awaited, or a dropped keyspace stays. */
TEST(what_has_left_the_map_is_forgotten)
{
    part(5, 2, "b");
    assert_string_equal(released(1), "");
    map.next_group = 3;
    map.next_keyspace = 6;
    assert_string_equal(released(0), "b");
    assert_int_equal(order.n, 0);
    map.next_group = map.next_keyspace = 0;
    event_order_release(&order);
}

/* Group 1 applies its part, and gives the key "k" to group 2. */
static void move_between_parts(void)
{
    part(0, 2, "k");
    assert_string_equal(released(1), "");
    event_order_mark(&order, 2, 70, 1, 60);
    event(0, "K"); /* stands for a later change to "k" */
    assert_string_equal(released(2), "");
}

/* Breaks if a slot move between two parts reverses or blocks them, or reverses
 * the changes to a key. */
TEST(a_part_passes_the_mark_of_a_slot_move)
{
    move_between_parts();
    event(0, "Z{a}"); /* from an earlier transaction of the round */
    part(0, 1, "a");
    assert_string_equal(released(2), "ZakK");
    assert_int_equal(order.bytes, 0);
    event_order_release(&order);
}

/* Breaks if a round that began after the move, and may have its keys, passes
 * the mark too. */
TEST(a_later_round_waits_at_the_mark)
{
    part(0, 2, "k");
    assert_string_equal(released(1), "");
    event_order_mark(&order, 3, 70, 1, 60);
    round_number = 2;
    part(0, 1, "K");
    assert_string_equal(released(3), "");
    round_number = 1;
    part(0, 1, "a");
    assert_string_equal(released(2), "ak");
    event_order_release(&order);
}

/* Breaks if a part in several log entries deadlocks at a mark. */
TEST(a_large_part_after_a_mark_comes_late)
{
    move_between_parts();
    step(0, 3, 80);
    event(0, "m");
    step(0, WATCH_STEP_END, 80 + WATCH_ENTRY_MASK);
    assert_string_equal(released(2), "kKm");
    event_order_release(&order);
}
