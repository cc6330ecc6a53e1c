/* test_string_pages.c - all pages of a long string are read from the same state
 * of a store. */
#include "tests/unit/node/shell/bare.h"

#include <stdio.h>

#include "node/shell/store/read/string_pages.h"
#include "node/store/store_view.h"

enum { KEYSPACE = 3, HEADER = LAYOUT_VALUE_HEADER_BYTES };

static int setup(void **state)
{
    return !bare_setup(state);
}

static void put(struct store *s, uint32_t size, const char *first_page)
{
    const struct paged_string string = {9, size, {1}};
    const struct layout_value v = {LAYOUT_TYPE_PAGED, LAYOUT_TREE};
    uint8_t record[HEADER + PAGED_STRING_BODY_MAX], key[LAYOUT_PAGE_KEY_BYTES];
    const struct slice body = paged_string_body(&string, record + HEADER);
    struct write_set set = {0};

    layout_value_header(record, &v);
    write_set_put(&set, slice_str("dk"), slice_of(record, HEADER + body.size));
    write_set_put(&set, layout_page_key(key, KEYSPACE, string.tree, 0),
                  slice_str(first_page));
    assert_int_equal(store_apply(s, &set), STATUS_OK);
    write_set_release(&set);
}

/* Expects to read `text`. NULL means that the read must be left to a worker. */
static void expect_read(struct store *s, const struct store_view *view,
                        const char *text)
{
    struct string_pages p = {s, view, &(struct inline_reads){0}, KEYSPACE};
    struct store_value v;

    assert_int_equal(store_get(s, view, slice_str("dk"), STORE_ANY, &v),
                     STATUS_OK);
    assert_int_equal(string_pages_flatten(&p, &v),
                     text ? STATUS_OK : STATUS_INCOMPLETE);
    if (text)
        assert_string_equal((const char *)v.bytes.data + HEADER, text);
    store_value_release(&v);
}

TEST_WITH(a_worker_reads_a_large_string_from_its_view, setup, bare_teardown)
{
    struct bare *b = *state;
    char dir[SCRATCH_PATH + 8];
    struct store_options o = {.dir = dir, .mode = STORE_OPEN_OR_CREATE};
    struct store_view *view;
    struct store *s;

    b->n.env =
        store_env_new(&(struct store_env_options){.cache_bytes = 1 << 20});
    snprintf(dir, sizeof dir, "%s/s", b->n.dir.path);
    assert_int_equal(store_open(b->n.env, &o, &s, b->error, sizeof b->error),
                     STATUS_OK);
    put(s, 2 << 20, "old");
    expect_read(s, NULL, NULL);
    view = store_view_take(s);
    put(s, 20000, "new");
    expect_read(s, view, "old");
    expect_read(s, NULL, "new");
    store_view_unref(view);
    store_close(s);
    store_env_free(b->n.env);
}
