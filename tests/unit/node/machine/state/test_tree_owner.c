/* test_tree_owner.c - which key owns a tree, and whether the tree is live. */
#include "tests/unit/node/machine/trees_made.h"

#include "node/machine/state/tree_owner.h"

/* Would break: the pages of a living tree would be removed. */
TEST(a_tree_lives_while_its_key_names_it)
{
    uint8_t key[LAYOUT_OWNER_KEY_BYTES];
    struct tree_owner o = {0};
    struct table_walk w = {0};
    const struct copy_source in = table_source(&w);
    uint64_t version;
    struct side a;

    side_init(&a, 1, 100);
    w.t = &a.r.store;
    assert_int_equal(tree_owner_parse(&o, layout_owner_key(key, 0, 7),
                                      slice_of("\0k", 2)),
                     STATUS_OK);
    assert_int_equal(o.slot, slot_of(slice_str("k")));
    assert_int_equal(tree_owner_lives(&o, &in, &version), STATUS_NOT_FOUND);
    made_tree(&a, "k", 7, 1, 1);
    assert_int_equal(tree_owner_lives(&o, &in, &version), STATUS_OK);
    assert_int_equal(version, 5);
    made_tree(&a, "k", 8, 1, 1);
    assert_int_equal(tree_owner_lives(&o, &in, &version), STATUS_NOT_FOUND);
    made_do(&a, OP_SET, "k");
    assert_int_equal(tree_owner_lives(&o, &in, &version), STATUS_NOT_FOUND);
    /* An unreadable record does not mean that the tree is dead. */
    made_put(&a, slice_of("d\0\0\0\0k", 6), slice_str("\3\4"));
    assert_int_equal(tree_owner_lives(&o, &in, &version), STATUS_CORRUPT);
    tree_owner_release(&o);
    side_release(&a);
}

TEST(a_damaged_owner_is_refused)
{
    uint8_t at[LAYOUT_OWNER_KEY_BYTES];
    struct slice key = layout_owner_key(at, 0, 7);
    struct tree_owner o = {0};

    assert_int_equal(tree_owner_parse(&o, key, slice_of("\0", 1)),
                     STATUS_CORRUPT);
    assert_int_equal(tree_owner_parse(&o, key, slice_str("\1k")),
                     STATUS_CORRUPT);
    assert_int_equal(tree_owner_parse(&o, key, slice_str("\2k")),
                     STATUS_WRONG_VERSION);
    assert_int_equal(tree_owner_parse(&o, slice_str("w"), slice_of("\0k", 2)),
                     STATUS_CORRUPT);
    tree_owner_release(&o);
}
