/* test_deadline_index.c - the index of hash fields by deadline, with hash
 * collisions. */
#include "tests/unit/test.h"

#include "node/machine/collection/deadline_index.h"
#include "tests/unit/node/machine/calls/mock_host.h"

static bool go_on(void *arg UNUSED, const struct cell *c UNUSED)
{
    return true;
}

static void add_twins_and_remove_them(struct call *c, void *arg UNUSED)
{
    struct pager pager;
    struct tree t = {.pager = &pager, .order = TREE_BY_KEY};

    pager_create(&pager, c, slice_str("k"));
    for (unsigned i = 0; i < 600; i++)
        deadline_index_add(&t, 10 + i % 3, 7);
    assert_int_equal(deadline_index_until(&t, 9), 0);
    assert_int_equal(deadline_index_until(&t, 11), 400);
    assert_int_equal(deadline_index_at(&t, 199), 10);
    assert_int_equal(deadline_index_at(&t, 200), 11);
    assert_int_equal(deadline_index_at(&t, 600), 0);
    tree_cut(&t, 0, 150, go_on, NULL);
    for (unsigned i = 0; i < 50; i++)
        deadline_index_remove(&t, 10, 7);
    assert_int_equal(c->stop, STATUS_OK);
    assert_int_equal(deadline_index_at(&t, 0), 11);
    deadline_index_remove(&t, 10, 7);
}

/* Would break: two fields with equal hash and deadline look like corruption.
 * The last removal targets a missing entry, which is real corruption. */
MOCK_TEST(equal_entries_are_counted)
{
    struct mock_host *s = *state;

    s->damaged = true;
    assert_int_equal(mock_do(s, add_twins_and_remove_them, NULL),
                     STATUS_CORRUPT);
}
