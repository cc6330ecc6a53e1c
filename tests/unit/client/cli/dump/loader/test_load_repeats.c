/* test_load_repeats.c - counting the rows that repeat a key. */
#include "tests/unit/test.h"

#include "client/cli/dump/loader/load_repeats.h"

static void add(struct load_repeats *r, const char *keyspace, uint32_t key,
                uint64_t line)
{
    load_repeats_add(r, keyspace, slice_of(&key, sizeof key), line);
}

TEST(keys_are_remembered_as_the_table_grows)
{
    struct load_repeats r = {0};

    for (uint32_t i = 0; i < 5000; i++)
        add(&r, "", i, i + 1);
    add(&r, "other", 0, 5001);
    assert_int_equal(r.rows, 0);
    for (uint32_t i = 0; i < 5000; i++)
        add(&r, "", i, 5002 + i);
    assert_int_equal(r.rows, 5000);
    assert_int_equal(r.first_line, 5002);
    load_repeats_release(&r);
}

TEST(beyond_the_limit_only_earlier_keys_count)
{
    struct load_repeats r = {0};

    add(&r, "", 1, 1);
    r.keys = LOAD_REPEATS_KEYS_MAX;
    add(&r, "", 2, 2);
    add(&r, "", 2, 3);
    add(&r, "", 1, 4);
    assert_int_equal(r.rows, 1);
    assert_int_equal(r.first_line, 4);
    assert_int_equal(r.size, 1024);
    load_repeats_release(&r);
}
