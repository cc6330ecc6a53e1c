/* test_desk.c - rows in two layers: what is known, what is taken back. */
#include "tests/unit/node/core/core_test.h"

#include "node/machine/desk.h"

static struct desk *d;
static struct write_set set;
static struct view view;

static int setup(void **state UNUSED)
{
    d = desk_new(1, &(struct peek){0});
    return 0;
}

static int teardown(void **state UNUSED)
{
    desk_free(d);
    write_set_release(&set);
    return 0;
}

static void put(struct desk_row *page, const char *text)
{
    struct slice s = slice_str(text);

    memcpy(desk_write(d, page, s.size, 0), s.data, s.size);
}

static void assert_has(struct desk_row *page, const char *text)
{
    struct desk_record r;

    assert_int_equal(desk_read(d, page, VIEW_WHOLE, &r), STATUS_OK);
    assert_slice(r.bytes, text);
}

static void a_call_is_taken_back_inside_of_its_command(void **state UNUSED)
{
    struct desk_row *page = desk_row(d, slice_str("t1"));
    size_t command, call;

    write_set_put(&set, page->key, slice_str("old"));
    desk_begin(d, &set);
    command = desk_mark(d);
    for (unsigned i = 0; i < 2; i++) {
        call = desk_mark(d);
        put(page, i ? "second" : "first");
        desk_keep(d, call);
    }
    call = desk_mark(d);
    desk_remove(d, page);
    desk_take_back(d, call);
    assert_has(page, "second");
    desk_take_back(d, command);
    assert_has(page, "old");
    assert_null(desk_write(d, page, 9, 4)); /* it has three bytes to keep */
}

static void a_page_enters_the_set_once(void **state UNUSED)
{
    struct desk_row *page = desk_row(d, slice_str("t1"));

    for (unsigned i = 0; i < 500; i++) {
        desk_begin(d, &set);
        put(page, "root");
        desk_end(d);
        desk_write_out(d, &set, &view, false);
    }
    desk_write_out(d, &set, &view, true);
    assert_int_equal(write_set_count(&set), 1);
    desk_begin(d, &set);
    assert_has(page, "root");
}

static void what_is_cut_off_is_missed_again(void **state UNUSED)
{
    struct desk_row *page = desk_row(d, slice_str("t1"));
    struct fetched f = {true, 5, slice_str("wh")};
    const struct slice *keys;
    const uint32_t *wants;
    struct desk_record r;

    desk_begin(d, &set);
    for (unsigned i = 0; i < 2; i++, f.record = slice_str("whole")) {
        assert_int_equal(desk_read(d, page, VIEW_WHOLE, &r), STATUS_INCOMPLETE);
        assert_int_equal(desk_missing(d, &keys, &wants), 1);
        assert_slice(keys[0], "t1");
        assert_int_equal(desk_fill(d, &f), STATUS_OK);
    }
    assert_has(page, "whole");
    page = desk_row(d, slice_str("d0000key"));
    assert_int_equal(desk_read(d, page, VIEW_WHOLE, &r), STATUS_INCOMPLETE);
    assert_int_equal(desk_fill(d, &f), STATUS_CORRUPT);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_call_is_taken_back_inside_of_its_command),
        TEST(a_page_enters_the_set_once),
        TEST(what_is_cut_off_is_missed_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
