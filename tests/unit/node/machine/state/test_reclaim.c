/* test_reclaim.c - the pages of deleted collections are found, and no
 * others. */
#include "tests/unit/node/machine/trees_made.h"

#include <stdio.h>

/* Would break: a deleted collection's pages stay forever, or are freed in one
 * huge entry that delays all others. */
TEST(the_dead_go_a_bounded_amount_at_a_time)
{
    static const struct {
        uint32_t pages, apart, commands;
    } cases[] = {{0, 1, 1},     {1, 1, 1},     {256, 1, 1},    {257, 1, 1},
                 {4096, 1, 1},  {20000, 1, 2}, {3000, 1000, 3}, {3000, 7, 2}};
    struct side a;

    for (unsigned i = 0; i < ARRAY_LEN(cases); i++) {
        side_init(&a, 1, 100);
        made_tree(&a, "before", 6, 3, 1);
        made_tree(&a, "k", 7, cases[i].pages, cases[i].apart);
        made_tree(&a, "behind", 8, 3, 1);
        assert_int_equal(made_reclaim(&a, LAYOUT_DEAD), 0);
        made_do(&a, OP_DELETE, "k");
        assert_int_equal(a.r.m.buried, a.r.index);
        assert_int_equal(made_reclaim(&a, LAYOUT_DEAD), cases[i].commands);
        assert_int_equal(made_count(&a, LAYOUT_PAGE), 6);
        assert_int_equal(made_count(&a, LAYOUT_OWNER), 2);
        assert_int_equal(made_count(&a, LAYOUT_DEAD), 0);
        side_release(&a);
    }
}

TEST(the_audit_finds_what_plain_sets_overwrote)
{
    enum { TREES = 3 * RECLAIM_OWNERS_MAX };
    struct side a;
    char key[16];

    side_init(&a, 1, 100);
    for (unsigned i = 1; i <= TREES; i++) {
        snprintf(key, sizeof key, "k%u", i);
        made_tree(&a, key, i, 6, 1);
        if (i % 3)
            made_do(&a, OP_SET, key);
    }
    assert_int_equal(made_count(&a, LAYOUT_DEAD), 0);
    assert_true(made_reclaim(&a, LAYOUT_OWNER) > 1);
    assert_int_equal(made_count(&a, LAYOUT_OWNER), TREES / 3);
    assert_int_equal(made_count(&a, LAYOUT_PAGE), TREES / 3 * 6);
    assert_int_equal(made_reclaim(&a, LAYOUT_OWNER), 0);
    side_release(&a);
}

/* Would break: a tree whose pages arrive before its key in a slot move loses
 * those pages. */
TEST(the_audit_leaves_the_slots_of_others_alone)
{
    struct side a;

    side_init(&a, 2, 100);
    made_tree(&a, "k", 7, 3, 1);
    made_tree(&a, "k", 8, 3, 1);
    assert_int_equal(made_reclaim(&a, LAYOUT_OWNER), 0);
    side_release(&a);
}
