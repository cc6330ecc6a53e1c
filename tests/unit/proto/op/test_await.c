/* test_await.c - the encoding of requests to wait for keys, and of key
 * events. */
#include "tests/unit/test.h"

#include "proto/op/await.h"

static enum status through(struct await a, struct await *back)
{
    uint8_t room[AWAIT_BYTES];
    const struct operation o = await_encode(&a, room);

    return await_decode(&o, back);
}

/* Breaks if nodes of two releases read each other's waits differently. */
TEST(a_wait_has_a_stable_encoding)
{
    const struct await a = {.kind = AWAIT_ELEMENTS, .id = 9, .type = 4,
                            .key = slice_str("jobs"), .takes = 2, .since = 5,
                            .after = 6};
    uint8_t room[AWAIT_BYTES];
    struct operation o = await_encode(&a, room);
    struct await back;

    assert_memory_equal(room, "\1\4\0\0\2\0\0\0\0\0\0\0\5\0\0\0\0\0\0\0"
                              "\6\0\0\0\0\0\0", AWAIT_BYTES);
    assert_int_equal(await_decode(&o, &back), STATUS_OK);
    assert_true(back.kind == a.kind && back.id == 9 && back.type == 4);
    assert_true(back.takes == 2 && back.since == 5 && back.after == 6);
    assert_true(slice_equal(back.key, a.key));
    o.value.size--;
    assert_int_equal(await_decode(&o, &back), STATUS_BAD_MESSAGE);
}

/* Breaks if a leader accepts a wait without a key, or on the meta group. */
TEST(a_wait_names_a_key_or_a_group)
{
    const struct slice k = slice_str("k");
    const struct await wrong[] = {
        {.kind = AWAIT_KEY_EVENTS},
        {.kind = AWAIT_KEY_EVENTS, .group = 1, .key = k},
        {.kind = AWAIT_CHANGE},
        {.kind = AWAIT_CHANGE, .group = 1, .key = k},
        {.kind = AWAIT_ELEMENTS, .key = k, .type = 4},
        {.kind = AWAIT_ELEMENTS, .key = k, .takes = 1},
        {.key = k},
        {.kind = AWAIT_GROUP},
        {.kind = AWAIT_LOCK, .key = k, .takes = 1},
        {.kind = AWAIT_LOCK + 1, .key = k}};
    struct await back;

    for (unsigned i = 0; i < ARRAY_LEN(wrong); i++)
        assert_int_equal(through(wrong[i], &back), STATUS_BAD_MESSAGE);
    assert_int_equal(
        through((struct await){.kind = AWAIT_KEY_EVENTS, .group = 3}, &back),
        STATUS_OK);
    assert_int_equal(back.group, 3);
    assert_int_equal(through((struct await){.kind = AWAIT_GROUP, .key = k,
                                            .consumer_group = UINT64_MAX},
                             &back),
                     STATUS_OK);
    assert_true(back.consumer_group == UINT64_MAX && !back.group);
}

/* Breaks if the events of a truncated reply are delivered, and repeated on
 * retry. */
TEST(truncated_key_events_are_refused)
{
    struct buf b = {0};
    struct key_event_row row;
    struct key_events d;

    key_events_header(
        buf_grow(&b, KEY_EVENTS_HEADER_BYTES),
        &(struct key_events){.missing = true, .former = 2, .until = 77});
    key_events_append(
        &b, &(struct key_event_row){7, KEY_EVENT_LPOP, slice_str("jobs")});
    for (size_t cut = 0; cut < b.size; cut++)
        assert_int_equal(key_events_decode(slice_of(b.data, cut), &d),
                         cut == KEY_EVENTS_HEADER_BYTES ? STATUS_OK
                                                   : STATUS_BAD_MESSAGE);
    assert_int_equal(key_events_decode(buf_slice(&b), &d), STATUS_OK);
    assert_true(d.missing && d.former == 2 && d.until == 77);
    assert_true(key_events_next(&d, &row));
    assert_true(row.keyspace == 7 && row.key_event == KEY_EVENT_LPOP);
    assert_true(slice_equal(row.key, slice_str("jobs")));
    assert_false(key_events_next(&d, &row));
    buf_release(&b);
}

/* Breaks if a wait request with a truncated key or too many keys is
 * accepted. */
TEST(a_batch_is_whole_and_bounded)
{
    struct await a = {.kind = AWAIT_CHANGE, .key = slice_str("k")};
    struct buf value = {0};
    struct operation o = await_encode(&a, buf_grow(&value, AWAIT_BYTES));

    for (unsigned n = 2; n <= AWAIT_KEYS_MAX + 1; n++) {
        await_append_key(&value, slice_str("more"));
        o.value = buf_slice(&value);
        assert_int_equal(await_decode(&o, &a),
                         n <= AWAIT_KEYS_MAX ? STATUS_OK : STATUS_BAD_MESSAGE);
        o.value.size--;
        assert_int_equal(await_decode(&o, &a), STATUS_BAD_MESSAGE);
    }
    buf_release(&value);
}
