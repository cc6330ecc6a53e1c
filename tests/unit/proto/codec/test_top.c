/* test_top.c - merging, trimming and hiding the rows of a TopReport. */
#include "tests/unit/test.h"

#include "proto/codec/activity.h"
#include "proto/codec/top.h"

/* Would break: two long keys with one prefix, or one name in two keyspaces,
 * become one row; a key whose slot has just moved becomes two. */
TEST(only_rows_of_one_subject_merge)
{
    const struct slice k = slice_str("k");
    const struct top_row rows[] = {
        {.name = k, .requests = 2, .group = 1},
        {.name = k, .requests = 1, .checksum = 1},
        {.name = k, .requests = 1, .keyspace_id = 1},
        {.name = k, .requests = 9, .kind = TOP_USER},
        {.name = k, .requests = 3, .group = 2}};
    struct top_report t = {0};

    for (unsigned i = 0; i < ARRAY_LEN(rows); i++)
        top_add(&t, &rows[i]);
    top_merge(&t);
    top_sort(&t, TOP_BY_REQUESTS);
    assert_int_equal(t.n, 4);
    assert_int_equal(t.rows[0].requests, 5);
    assert_int_equal(t.rows[0].group, 2);
    top_release(&t);
}

/* Would break: a node omits the rows with few requests and many bytes. */
TEST(trimming_keeps_the_first_of_both_orders)
{
    struct top_report t = {0};

    for (uint64_t i = 0; i < 500; i++)
        top_add(&t, &(struct top_row){.kind = TOP_GROUP, .group = i,
                                      .requests = i, .bytes_in = 500 - i});
    top_trim(&t);
    assert_int_equal(t.n, 2 * TOP_ROWS);
    for (unsigned i = 0; i < t.n; i++)
        assert_not_in_range(t.rows[i].group, TOP_ROWS, 499 - TOP_ROWS);
    top_release(&t);
}

/* Would break: a hidden key can be guessed from its size and checksum. */
TEST(a_hidden_key_keeps_only_its_slot)
{
    struct buf top = {0}, reply = {0}, copy = {0};
    struct activity a = {.node = 7, .has_top = true};
    struct top_report t = {0};

    top_add(&t, &(struct top_row){.name = slice_str("secret"), .size = 6,
                                  .checksum = 1, .slot = 9});
    top_add(&t, &(struct top_row){.kind = TOP_KINDS}); /* a later release's */
    top_encode(&t, &top);
    top_release(&t);
    a.top = buf_slice(&top);
    activity_encode(&a, &reply);
    top_copy_reply(buf_slice(&reply), NULL, &copy);
    assert_int_equal(activity_decode(buf_slice(&copy), &a), STATUS_OK);
    assert_int_equal(a.node, 7);
    assert_int_equal(top_decode(a.top, &t), STATUS_OK);
    assert_int_equal(top_decode(slice_of(top.data, top.size - 1), &t),
                     STATUS_BAD_MESSAGE);
    assert_int_equal(t.n, 1);
    assert_int_equal(t.rows->name.size + t.rows->size + t.rows->checksum, 0);
    assert_int_equal(t.rows->slot, 9);
    top_release(&t);
    buf_release(&top);
    buf_release(&reply);
    buf_release(&copy);
}
