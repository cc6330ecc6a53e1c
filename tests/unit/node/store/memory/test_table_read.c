/* test_table_read.c - memtable lookups, with and without views, and prefetch
 * hints. */
#include "tests/unit/node/store/table_model.h"

static void announce(const struct table *t, struct slice key)
{
    table_expect(t, &key, 1, false);
    table_expect(t, &key, 1, true);
}

/* A record written after a range delete takes precedence over it. */
TEST(a_record_answers_before_a_range)
{
    static const enum table_answer want[] = {
        TABLE_UNKNOWN, TABLE_DELETED, TABLE_FOUND,
        TABLE_PATCHED, TABLE_DELETED, TABLE_UNKNOWN};
    struct table *t = table_new();
    struct table_view *v;
    struct slice value;

    table_delete_range(t, slice_str("b"), slice_str("d"));
    table_put(t, slice_str("c"), slice_str("v"));
    table_patch(t, slice_str("d"), slice_str("p"));
    table_delete(t, slice_str("e"));
    v = table_view_take(t);
    for (unsigned i = 0; i < ARRAY_LEN(want); i++) {
        struct slice key = slice_of(&"abcdef"[i], 1);
        assert_int_equal(table_get(t, key, &value), want[i]);
        assert_int_equal(table_view_get(v, key, &value), want[i]);
    }
    assert_int_equal(table_count(t), 3);
    table_view_unref(v);
    table_unref(t);
}

/* Prefetching any key is safe, although it guesses a position in a tree node.
 * Covers keys before and after all others, a full leaf, and an empty tree. */
TEST(any_key_may_be_announced)
{
    struct table *t = table_new();
    char k[100];

    for (unsigned i = 0; i < MODEL_KEYS; i++) {
        announce(t, slice_str("0"));
        announce(t, slice_str("\xff\xff\xff\xff\xff\xff\xff\xff\xff"));
        announce(t, model_key(k, i));
        table_put(t, model_key(k, i), slice_str("v"));
    }
    table_expect(t, NULL, 0, true);
    assert_int_equal(table_count(t), MODEL_KEYS);
    table_unref(t);
}

/* Prefetching a key, which precedes every write, must not prevent overwriting
 * its value in place. Otherwise one counter would fill the memtable. */
TEST(announcing_pins_nothing)
{
    struct table *t = table_new();
    uint64_t bytes;

    table_put(t, slice_str("k"), slice_str("1"));
    bytes = table_bytes(t);
    for (unsigned i = 0; i < 1000; i++) {
        announce(t, slice_str("k"));
        table_put(t, slice_str("k"), slice_str("2"));
    }
    assert_int_equal(table_bytes(t), bytes);
    table_unref(t);
}
