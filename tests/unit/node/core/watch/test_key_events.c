/* test_key_events.c - replies with key events from a group's history. */
#include "tests/unit/node/core/core_test.h"

#include "node/core/watch/key_events.h"
#include "proto/op/await.h"

enum { KEPT = 64 << 20, KEY_BYTES = 60000 };

static struct buf told;

/* Adds a change whose key encodes `number`. */
static void add(struct recent *h, uint64_t version, uint32_t number)
{
    static uint8_t key[KEY_BYTES];

    put_u32(key, number);
    recent_add(h, &(struct change){.kind = CHANGE_PUT, .version = version,
                                   .key = slice_of(key, sizeof key),
                                   .value = slice_str("secret"),
                                   .key_event = KEY_EVENT_SET}, KEPT);
}

static uint64_t tell(const struct recent *h, uint64_t after,
                     struct key_events *d)
{
    uint64_t through;

    buf_clear(&told);
    through = key_events_reply(h, after, false, NULL, &told);
    assert_int_equal(key_events_decode(buf_slice(&told), d), STATUS_OK);
    assert_in_range(through, after + 1, h->through);
    return through;
}

/* Would break: a transaction that does not fit into one reply loses its last
 * events, or repeats its first ones. */
TEST(answers_end_between_versions_and_add_up)
{
    struct recent h = {0};
    unsigned answers = 0;
    uint32_t next = 0;
    struct key_event_row row;
    struct key_events d;

    for (uint32_t i = 0; i < 30; i++)
        add(&h, 10 + i / 3, i);
    recent_reached(&h, 99);
    for (uint64_t after = 0; after < 99; answers++) {
        after = tell(&h, after, &d);
        while (key_events_next(&d, &row))
            assert_int_equal(get_u32(row.key.data), next++);
        assert_false(d.missing || d.former || next % 3);
        assert_null(memmem(told.data, told.size, "secret", 6));
    }
    assert_true(next == 30 && answers == 5);
    recent_release(&h);
    buf_release(&told);
}

/* Would break: notifications are lost silently; or a reply exceeds the frame
 * size. */
TEST(lost_events_are_reported_as_missing)
{
    struct recent h = {0};
    struct key_events d;

    recent_reset(&h, 50);
    assert_int_equal(tell(&h, 49, &d), 50);
    assert_true(d.missing);
    for (uint32_t i = 0; i < KEY_EVENTS_BYTES_MAX / KEY_BYTES + 9; i++)
        add(&h, 60, i);
    assert_int_equal(tell(&h, 50, &d), 60);
    assert_true(d.missing);
    assert_in_range(told.size, KEY_EVENTS_BYTES_MAX,
                    KEY_EVENTS_BYTES_MAX + KEY_BYTES + 8);
    recent_release(&h);
    buf_release(&told);
}

/* Would break: a key's events from its new group overtake those from its former
 * group. */
TEST(an_answer_ends_where_slots_have_come)
{
    struct buf mark = {0};
    struct recent h = {0};
    struct key_event_row row;
    struct key_events d;

    watch_mark_encode(&(struct watch_mark){.last = 7, .other = 4}, &mark);
    buf_u64(&mark, 0); /* the marker's encoded slots */
    recent_add(&h, &(struct change){.kind = CHANGE_GIVEN, .version = 19,
                                    .value = buf_slice(&mark)}, KEPT);
    recent_add(&h, &(struct change){.kind = CHANGE_TAKEN, .version = 20,
                                    .value = buf_slice(&mark)}, KEPT);
    add(&h, 30, 1);
    assert_int_equal(tell(&h, 0, &d), 20);
    assert_true(d.former == 4 && d.until == 7 && !key_events_next(&d, &row));
    assert_int_equal(tell(&h, 20, &d), 30);
    assert_true(!d.former && key_events_next(&d, &row) &&
                row.key_event == KEY_EVENT_SET);
    recent_release(&h);
    buf_release(&mark);
    buf_release(&told);
}

/* Would break: a client cache misses a change that has no keyspace
 * notification. */
TEST(every_change_can_be_asked_for)
{
    struct recent h = {0};
    struct key_event_row row;
    struct key_events d;

    recent_add(&h, &(struct change){.kind = CHANGE_GIVEN, .version = 4}, KEPT);
    recent_add(&h, &(struct change){.kind = CHANGE_PUT, .version = 5,
                                    .key = slice_str("k")}, KEPT);
    assert_int_equal(key_events_reply(&h, 0, true, NULL, &told), 5);
    assert_int_equal(key_events_decode(buf_slice(&told), &d), STATUS_OK);
    assert_true(key_events_next(&d, &row) && row.version == 5 &&
                slice_equal(row.key, slice_str("k")));
    assert_false(key_events_next(&d, &row));
    recent_release(&h);
    buf_release(&told);
}

/* Would break: a new feed waits for a part that precedes it, or not for one
 * that is still to come. */
TEST(only_rounds_before_the_position_are_finished)
{
    struct lock v[] = {{.keyspace = 0, .finished = 7, .released = 10},
                       {.keyspace = 1, .finished = 7, .released = 11},
                       {.keyspace = 2, .finished = 7, .round.number = 5},
                       {.keyspace = 3, .finished = 7, .round.number = 9}};
    const uint64_t finished[] = {7, 6, 4, 7};
    struct key_event_row row;
    struct key_events d;

    buf_clear(&told);
    key_events_finished(&(struct locks){v, ARRAY_LEN(v)}, 10, &told);
    assert_int_equal(key_events_decode(buf_slice(&told), &d), STATUS_OK);
    for (unsigned i = 0; i < ARRAY_LEN(v); i++) {
        assert_true(key_events_next(&d, &row) && row.keyspace == i);
        assert_int_equal(row.key_event, KEY_EVENTS_STEP);
        assert_int_equal(get_u64(row.key.data), finished[i]);
        assert_int_equal(get_u64(row.key.data + 8), WATCH_STEP_END);
    }
    buf_release(&told);
}
