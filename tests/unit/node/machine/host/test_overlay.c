/* test_overlay.c - the overlay of fetched and written records, and its
 * rollback. */
#include "tests/unit/node/core/core_test.h"

#include "node/machine/host/overlay.h"
#include "proto/base/rng.h"

static struct overlay *d;
static struct write_set set;
static struct view view;

static int setup(void **state UNUSED)
{
    d = overlay_new(1, &(struct peek){0});
    return 0;
}

static int teardown(void **state UNUSED)
{
    overlay_free(d);
    write_set_release(&set);
    return 0;
}

static void put(struct overlay_row *page, const char *text)
{
    struct slice s = slice_str(text);

    memcpy(overlay_write(d, page, s.size, 0), s.data, s.size);
}

static void assert_has(struct overlay_row *page, const char *text)
{
    struct overlay_record r;

    assert_int_equal(overlay_read(d, page, VIEW_WHOLE, &r), STATUS_OK);
    assert_slice(r.bytes, text);
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

FIXTURE_TEST(a_call_is_taken_back_inside_of_its_command)
{
    struct overlay_row *page = overlay_row(d, slice_str("t1"));
    size_t command, call;

    write_set_put(&set, page->key, slice_str("old"));
    overlay_begin(d, &set);
    command = overlay_mark(d);
    for (unsigned i = 0; i < 2; i++) {
        call = overlay_mark(d);
        put(page, i ? "second" : "first");
        overlay_keep(d, call);
    }
    call = overlay_mark(d);
    overlay_remove(d, page);
    overlay_rollback(d, call);
    assert_has(page, "second");
    overlay_rollback(d, command);
    assert_has(page, "old");
    assert_null(overlay_write(d, page, 9, 4)); /* cannot keep 4 of 3 bytes */
}

/* The expected contents of a page. */
struct model {
    char text[40];
};

static void change_somehow(struct overlay_row *page, struct model *m,
                           struct rng *g)
{
    size_t size = strlen(m->text), at = rng_below(g, size - 3);
    int letter = 'a' + (int)rng_below(g, 26);

    if (rng_below(g, 8)) {
        memset(overlay_patch(d, page, size, at) + at, letter, 4);
        memset(m->text + at, letter, 4);
    } else {
        *m = (struct model){0};
        memset(m->text, letter, 4 + rng_below(g, sizeof m->text - 4));
        put(page, m->text);
    }
}

/* Would break: a command that fails or waits for a fetch leaves an in-place
 * page edit behind, on only one replica. */
FIXTURE_TEST(patches_are_taken_back_like_writes)
{
    struct overlay_row *page = overlay_row(d, slice_str("t1"));
    struct model m = {"stored"};
    struct rng g = {1};

    write_set_put(&set, page->key, slice_str(m.text));
    for (unsigned i = 0; i < 5000; i++) {
        const struct model before_command = m;
        size_t command;
        overlay_begin(d, &set);
        command = overlay_mark(d);
        for (uint64_t calls = rng_below(&g, 6); calls; calls--) {
            const struct model before_call = m;
            size_t call = overlay_mark(d);
            assert_has(page, m.text);
            for (uint64_t n = rng_below(&g, 4); n; n--)
                change_somehow(page, &m, &g);
            if (rng_below(&g, 3)) {
                overlay_keep(d, call);
            } else {
                overlay_rollback(d, call);
                m = before_call;
            }
        }
        if (!rng_below(&g, 3)) {
            overlay_rollback(d, command);
            m = before_command;
        }
        assert_has(page, m.text);
        overlay_end(d);
        if (!rng_below(&g, 10))
            overlay_write_out(d, &set, &view, true);
    }
}

/* Would break: each command copies the root page to update a count in it; or a
 * command with a million members keeps a million undo records. */
FIXTURE_TEST(a_patch_makes_no_copy_unless_it_is_one_of_many)
{
    struct overlay_row *page = overlay_row(d, slice_str("t1"));
    const uint8_t *first;

    overlay_begin(d, &set);
    put(page, "root");
    first = page->edit.data;
    overlay_end(d);
    overlay_begin(d, &set);
    assert_ptr_equal(overlay_patch(d, page, 4, 0), first);
    for (unsigned i = 0; i < 100000; i++)
        put_u32(overlay_patch(d, page, 4, 0), i);
    assert_in_range(overlay_mark(d), 1, 10000);
    overlay_rollback(d, 0);
    assert_has(page, "root");
}

FIXTURE_TEST(a_page_enters_the_set_once)
{
    struct overlay_row *page = overlay_row(d, slice_str("t1"));

    for (unsigned i = 0; i < 500; i++) {
        overlay_begin(d, &set);
        put(page, "root");
        overlay_end(d);
        overlay_write_out(d, &set, &view, false);
    }
    overlay_write_out(d, &set, &view, true);
    assert_int_equal(write_set_count(&set), 1);
    overlay_begin(d, &set);
    assert_has(page, "root");
}

FIXTURE_TEST(a_truncated_record_is_fetched_again)
{
    struct overlay_row *page = overlay_row(d, slice_str("t1"));
    struct fetched f = {true, 5, slice_str("wh")};
    const struct slice *keys;
    const uint32_t *wants;
    struct overlay_record r;

    overlay_begin(d, &set);
    for (unsigned i = 0; i < 2; i++, f.record = slice_str("whole")) {
        assert_int_equal(overlay_read(d, page, VIEW_WHOLE, &r),
                         STATUS_INCOMPLETE);
        assert_int_equal(overlay_missing(d, &keys, &wants), 1);
        assert_slice(keys[0], "t1");
        assert_int_equal(overlay_fill(d, &f), STATUS_OK);
    }
    assert_has(page, "whole");
    page = overlay_row(d, slice_str("d0000key"));
    assert_int_equal(overlay_read(d, page, VIEW_WHOLE, &r), STATUS_INCOMPLETE);
    assert_int_equal(overlay_fill(d, &f), STATUS_CORRUPT);
}

/* Would break: an entry that deletes many small collections holds them all. */
FIXTURE_TEST(only_the_first_heads_come_with_their_values)
{
    enum { KEYS = 8000, BYTES = 2000 };
    static uint8_t record[BYTES];
    struct overlay_row *row = NULL;
    struct overlay_record r;
    struct buf key = {0};

    layout_value_header(record,
                        &(struct layout_value){.type = LAYOUT_TYPE_HASH});
    for (uint32_t i = 0; i < KEYS; i++) {
        buf_clear(&key);
        layout_data_key_append(&key, 0, slice_of(&i, sizeof i));
        write_set_put(&set, buf_slice(&key), slice_of(record, BYTES));
        overlay_begin(d, &set);
        row = overlay_row(d, buf_slice(&key));
        assert_int_equal(overlay_read(d, row, OVERLAY_HEAD, &r), STATUS_OK);
        assert_true(r.size == BYTES && r.bytes.size >= LAYOUT_HEADS_BYTES);
    }
    assert_true(overlay_bytes(d) < KEYS * BYTES / 2);
    assert_int_equal(overlay_read(d, row, LAYOUT_VALUE_HEADER_BYTES, &r),
                     STATUS_OK);
    assert_int_equal(r.bytes.size, BYTES);
    buf_release(&key);
}
