/* test_cursor.c - cursors come back, and only where they belong. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <stdlib.h>
#include <cmocka.h>

#include "client/stream/cursor.h"
#include "proto/base/rng.h"

static void every_body_comes_back(void **state)
{
    struct rng rng;
    uint8_t body[70];
    struct buf out = {0};

    (void)state;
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
static void what_is_foreign_or_damaged_is_refused(void **state)
{
    char *text = cursor_text(CURSOR_SCAN, 77, slice_str("key"));
    struct buf out = {0};

    (void)state;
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

static void parts_of_an_identity_do_not_run_together(void **state)
{
    uint32_t a = cursor_identity(cursor_identity(1, slice_str("ab")),
                                 slice_str("c"));
    uint32_t b = cursor_identity(cursor_identity(1, slice_str("a")),
                                 slice_str("bc"));

    (void)state;
    assert_int_not_equal(a, b);
}

static void packed_rows_are_short_and_come_back(void **state)
{
    struct buf rows = {0}, out = {0};
    char *text;

    (void)state;
    for (uint32_t group = 1; group <= 1024; group++) {
        buf_u32(&rows, group % 1024);
        buf_u32(&rows, group == 5 ? UINT32_MAX : 0);
        buf_u64(&rows, UINT64_C(1) << 40);
        buf_u64(&rows, group == 9 ? UINT64_MAX : 0);
    }
    text = cursor_pack(77, buf_slice(&rows));
    assert_true(strlen(text) < 10000);
    assert_int_equal(cursor_unpack(text, 78, &out), STATUS_BAD_CURSOR);
    assert_int_equal(cursor_unpack(text, 77, &out), STATUS_OK);
    assert_true(slice_equal(buf_slice(&rows), buf_slice(&out)));
    free(text);
    text = cursor_text(CURSOR_WATCH_PACKED, 77, slice_str("\x02\x80"));
    assert_int_equal(cursor_unpack(text, 77, &out), STATUS_BAD_CURSOR);
    free(text);
    buf_release(&rows);
    buf_release(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_body_comes_back),
        cmocka_unit_test(what_is_foreign_or_damaged_is_refused),
        cmocka_unit_test(parts_of_an_identity_do_not_run_together),
        cmocka_unit_test(packed_rows_are_short_and_come_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
