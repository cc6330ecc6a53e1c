/* test_watch.c - watch requests and parts as bytes. */
#include <stdlib.h>
#include <string.h>

#include "tests/unit/test.h"

#include "proto/op/watch.h"

TEST(a_request_comes_back_as_it_was)
{
    struct watch_request m = {.group = 2, .flags = WATCH_PREVIOUS,
                              .kind = WATCH_RANGE, .begin = slice_str("a"),
                              .end = slice_str("b"), .after = 99,
                              .progress_ms = 2500};
    struct watch_request out;
    struct buf b = {0};

    watch_encode(&m, &b);
    assert_int_equal(watch_decode(buf_slice(&b), &out), STATUS_OK);
    assert_int_equal(out.group, 2);
    assert_int_equal(out.flags, WATCH_PREVIOUS);
    assert_int_equal(out.kind, WATCH_RANGE);
    assert_int_equal(out.after, 99);
    assert_int_equal(out.progress_ms, 2500);
    assert_true(slice_equal(out.begin, m.begin));
    assert_true(slice_equal(out.end, m.end));
    for (size_t n = 0; n < b.size; n++)
        assert_int_equal(watch_decode(slice_of(b.data, n), &out),
                         STATUS_BAD_MESSAGE);
    buf_release(&b);
}

static enum status checked(struct watch_request m)
{
    struct buf b = {0};
    struct watch_request out;
    enum status st;

    watch_encode(&m, &b);
    st = watch_decode(buf_slice(&b), &out);
    if (st == STATUS_OK && !m.progress_ms)
        assert_int_equal(out.progress_ms, WATCH_PROGRESS_DEFAULT_MS);
    buf_release(&b);
    return st;
}

TEST(what_is_out_of_range_is_refused)
{
    static uint8_t much[KEY_BYTES_MAX + 2];
    struct watch_request ok = {.group = 1, .kind = WATCH_KEY,
                               .begin = slice_str("k")};
    struct watch_request m;

    assert_int_equal(checked(ok), STATUS_OK);
    m = ok, m.group = 0;
    assert_int_equal(checked(m), STATUS_INVALID);
    m = ok, m.flags = WATCH_KEYS_ONLY | WATCH_PREVIOUS;
    assert_int_equal(checked(m), STATUS_INVALID);
    m = ok, m.flags = 8;
    assert_int_equal(checked(m), STATUS_INVALID);
    m = ok, m.kind = (enum watch_kind)9;
    assert_int_equal(checked(m), STATUS_INVALID);
    m = ok, m.begin.size = 0;
    assert_int_equal(checked(m), STATUS_KEY_EMPTY);
    m = ok, m.begin = slice_of(much, KEY_BYTES_MAX + 1);
    assert_int_equal(checked(m), STATUS_KEY_TOO_LARGE);
    m = ok, m.end = slice_str("z");
    assert_int_equal(checked(m), STATUS_INVALID);
    m = ok, m.progress_ms = 10;
    assert_int_equal(checked(m), STATUS_INVALID);
    m = ok, m.kind = WATCH_PREFIX, m.begin.size = 0;
    assert_int_equal(checked(m), STATUS_OK); /* everything */
    m = ok, m.kind = WATCH_RANGE, m.end = slice_of(much, sizeof much);
    assert_int_equal(checked(m), STATUS_KEY_TOO_LARGE);
}

static void write_part(struct buf *b)
{
    size_t begun = watch_part_begin(b);
    struct watch_event put = {.kind = CHANGE_PUT, .key = slice_str("k"),
                              .value = slice_str("v"), .version = 5,
                              .flags = WATCH_HAD_PREVIOUS,
                              .previous = slice_str("old")};
    struct watch_event gone = {.kind = CHANGE_EXPIRE, .version = 6,
                               .key = slice_str("kk")};

    watch_event_encode(&put, b);
    watch_event_encode(&gone, b);
    watch_part_end(b, begun, 6, 1000, 2);
}

TEST(a_part_comes_back_as_it_was)
{
    struct buf b = {0};
    struct watch_part p;
    struct watch_event e;

    write_part(&b);
    assert_int_equal(watch_part_decode(buf_slice(&b), &p), STATUS_OK);
    assert_int_equal(p.through, 6);
    assert_int_equal(p.clock_ms, 1000);
    assert_int_equal(p.events, 2);
    assert_true(watch_part_event(&p, &e));
    assert_int_equal(e.kind, CHANGE_PUT);
    assert_int_equal(e.flags, WATCH_HAD_PREVIOUS);
    assert_true(slice_equal(e.key, slice_str("k")));
    assert_true(slice_equal(e.value, slice_str("v")));
    assert_true(slice_equal(e.previous, slice_str("old")));
    assert_int_equal(e.version, 5);
    assert_true(watch_part_event(&p, &e));
    assert_int_equal(e.kind, CHANGE_EXPIRE);
    assert_true(slice_equal(e.key, slice_str("kk")));
    assert_false(watch_part_event(&p, &e));
    assert_false(p.rows.failed);
    buf_release(&b);
}

TEST(a_cut_part_is_noticed)
{
    struct buf b = {0};

    write_part(&b);
    for (size_t n = 0; n < b.size; n++) {
        struct watch_part p;
        struct watch_event e;
        unsigned events = 0;
        if (watch_part_decode(slice_of(b.data, n), &p) != STATUS_OK)
            continue;
        while (watch_part_event(&p, &e))
            events++;
        assert_true(p.rows.failed || events < p.events);
    }
    buf_release(&b);
}

/* Would break: a watch does not learn where its keys went, or takes a key for a
 * mark. */
TEST(marks_have_no_key)
{
    const struct watch_mark m = {.kind = CHANGE_TAKEN, .at = 9, .last = 5,
                                 .first = 8, .other = 3, .left = 100};
    struct watch_event e = {.kind = CHANGE_TAKEN, .version = 9}, out;
    struct buf b = {0}, value = {0};
    size_t begun = watch_part_begin(&b);
    struct watch_part p;
    struct watch_mark got;

    watch_mark_encode(&m, &value);
    e.value = buf_slice(&value);
    watch_event_encode(&e, &b);
    watch_part_end(&b, begun, 9, 1, 1);
    watch_part_owned(&b, begun, 77);
    assert_int_equal(watch_part_decode(buf_slice(&b), &p), STATUS_OK);
    assert_int_equal(p.owned, 77);
    assert_true(watch_part_event(&p, &out));
    assert_int_equal(watch_mark_decode(&out, &got), STATUS_OK);
    assert_int_equal(got.kind, m.kind);
    assert_int_equal(got.at, m.at);
    assert_int_equal(got.last, m.last);
    assert_int_equal(got.first, m.first);
    assert_int_equal(got.other, m.other);
    assert_int_equal(got.left, m.left);
    out.value.size--;
    assert_int_equal(watch_mark_decode(&out, &got), STATUS_BAD_MESSAGE);
    b.data[begun + WATCH_PART_HEADER_BYTES] = CHANGE_PUT; /* without a key */
    assert_int_equal(watch_part_decode(buf_slice(&b), &p), STATUS_OK);
    assert_false(watch_part_event(&p, &out));
    assert_true(p.rows.failed);
    buf_release(&b);
    buf_release(&value);
}
