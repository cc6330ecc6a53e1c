/* test_cursor.c - cursors come back, and only where they belong. */
#include <stdlib.h>

#include "tests/unit/test.h"

#include "client/stream/cursor.h"
#include "proto/base/rng.h"

TEST(every_body_comes_back)
{
    struct rng rng;
    uint8_t body[70];
    struct buf out = {0};

    rng_init(&rng, 3);
    for (size_t n = 0; n <= sizeof body; n++) {
        char *text;
        for (size_t i = 0; i < n; i++)
            body[i] = (uint8_t)rng_next(&rng);
        text = cursor_text(CURSOR_SCAN, 77, slice_of(body, n));
        for (const char *c = text; *c; c++)
            assert_true((*c >= 'a' && *c <= 'z') || (*c >= 'A' && *c <= 'Z') ||
                        (*c >= '0' && *c <= '9') || *c == '-' || *c == '_');
        buf_clear(&out);
        assert_int_equal(cursor_parse(text, CURSOR_SCAN, 77, &out), STATUS_OK);
        assert_true(slice_equal(buf_slice(&out), slice_of(body, n)));
        free(text);
    }
    buf_release(&out);
}

/* A cursor that goes on in the wrong place is worse than none. */
TEST(what_is_foreign_or_damaged_is_refused)
{
    char *text = cursor_text(CURSOR_SCAN, 77, slice_str("key"));
    struct buf out = {0};

    assert_int_equal(cursor_parse(text, CURSOR_SCAN, 78, &out),
                     STATUS_BAD_CURSOR);
    assert_int_equal(cursor_parse(text, CURSOR_WATCH, 77, &out),
                     STATUS_BAD_CURSOR);
    assert_int_equal(cursor_parse("", CURSOR_SCAN, 77, &out),
                     STATUS_BAD_CURSOR);
    assert_int_equal(cursor_parse("not base64!", CURSOR_SCAN, 77, &out),
                     STATUS_BAD_CURSOR);
    for (size_t i = 0; i < strlen(text); i++) {
        char kept = text[i];
        text[i] = kept == 'A' ? 'B' : 'A';
        assert_int_equal(cursor_parse(text, CURSOR_SCAN, 77, &out),
                         STATUS_BAD_CURSOR);
        text[i] = 0;
        assert_int_equal(cursor_parse(text, CURSOR_SCAN, 77, &out),
                         STATUS_BAD_CURSOR);
        text[i] = kept;
    }
    assert_int_equal(out.size, 0);
    free(text);
    buf_release(&out);
}

TEST(parts_of_an_identity_do_not_run_together)
{
    uint32_t a = cursor_identity(cursor_identity(1, slice_str("ab")),
                                 slice_str("c"));
    uint32_t b = cursor_identity(cursor_identity(1, slice_str("a")),
                                 slice_str("bc"));

    assert_int_not_equal(a, b);
}

/* Returns the length of the text. */
static size_t round_trip(const struct buf *rows, bool packed,
                         enum cursor_kind kind)
{
    char *text = cursor_write(77, rows, packed);
    size_t length = strlen(text);
    struct buf out = {0};

    assert_int_equal(cursor_parse(text, kind, 77, &out), STATUS_OK);
    buf_clear(&out);
    assert_int_equal(cursor_read(text, 78, &out), STATUS_BAD_CURSOR);
    assert_int_equal(cursor_read(text, 77, &out), STATUS_OK);
    assert_int_equal(out.size, rows->size);
    for (size_t i = 0; i < cursor_count(rows); i++) {
        struct cursor_row a = cursor_row_at(rows, i);
        struct cursor_row b = cursor_row_at(&out, i);
        assert_true(a.group == b.group && a.count == b.count);
        assert_true(a.version == b.version && a.in_progress == b.in_progress);
        assert_true(a.anchor.version == b.anchor.version);
        assert_true(a.anchor.id == b.anchor.id && a.arrival == b.arrival);
    }
    buf_release(&out);
    free(text);
    return length;
}

TEST(packed_rows_are_short_and_come_back)
{
    struct buf rows = {0};
    char *text;

    for (uint32_t group = 1; group <= 1024; group++)
        cursor_add(&rows, (struct cursor_row){
                              .group = group % 1024,
                              .count = group == 5 ? UINT32_MAX : 0,
                              .version = UINT64_C(1) << 40,
                              .in_progress = group == 9 ? UINT64_MAX : 0});
    assert_true(round_trip(&rows, true, CURSOR_WATCH_PACKED) < 10000);
    assert_int_equal(round_trip(&rows, false, CURSOR_WATCH), 12 + 32 * 1024);
    text = cursor_text(CURSOR_WATCH_PACKED, 77, slice_str("\x02\x80"));
    assert_int_equal(cursor_read(text, 77, &rows), STATUS_BAD_CURSOR);
    free(text);
    buf_release(&rows);
}

/* Breaks if an anchor makes a cursor longer than the released plain format, for
 * which programs may have sized their buffers. */
TEST(anchored_rows_are_short_and_come_back)
{
    const uint64_t high = UINT64_C(1) << 54, end = UINT64_C(1) << 37 | 1023;
    struct cursor_row row = {.group = 1000, .count = 5000, .version = high,
                             .in_progress = high + 9000,
                             .anchor = {high + (1u << 30), UINT32_MAX}};
    struct buf rows = {0};

    cursor_add(&rows, row);
    assert_true(round_trip(&rows, false, CURSOR_WATCH_ANCHORED) <= 12 + 32);
    buf_clear(&rows);
    cursor_add(&rows, (struct cursor_row){.version = 5, .arrival = 5});
    round_trip(&rows, false, CURSOR_WATCH_ANCHORED);
    buf_clear(&rows);
    for (uint32_t group = 1; group <= 1024; group++)
        cursor_add(&rows, (struct cursor_row){.group = group, .version = end,
                                              .anchor = {end, group}});
    assert_int_equal(round_trip(&rows, true, CURSOR_WATCH_ANCHORED), 12 * 1025);
    buf_release(&rows);
}
