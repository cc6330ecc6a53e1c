/* test_key_filter.c - sets of key prefixes. */
#include "tests/unit/test.h"

#include <stdio.h>

#include "proto/op/key_filter.h"

/* Breaks if the keyspace or the prefix is ignored. */
TEST(a_key_needs_the_keyspace_and_the_prefix)
{
    struct buf f = {0};

    key_filter_add(&f, 3, slice_str("ab"));
    key_filter_add(&f, KEY_FILTER_ANY, slice_str("x"));
    assert_true(key_filter_matches(buf_slice(&f), 3, slice_str("abc")));
    assert_true(key_filter_matches(buf_slice(&f), 4, slice_str("x")));
    assert_false(key_filter_matches(buf_slice(&f), 3, slice_str("a")));
    assert_false(key_filter_matches(buf_slice(&f), 4, slice_str("abc")));
    assert_false(key_filter_is_valid(slice_of(f.data, f.size - 1)));
    buf_release(&f);
}

/* Breaks if a full filter loses a prefix, or grows beyond its limit. */
TEST(a_full_filter_matches_more)
{
    char key[64];

    for (int size = 1; size < 50; size++) {
        struct buf f = {0};
        for (uint32_t i = 0; i < 200; i++) {
            snprintf(key, sizeof key, "%-*u", size, i);
            key_filter_add(&f, i, slice_str(key));
            assert_true(key_filter_matches(buf_slice(&f), i, slice_str(key)));
            assert_true(key_filter_is_valid(buf_slice(&f)));
        }
        buf_release(&f);
    }
}
