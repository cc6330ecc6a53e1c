/* test_leave.c - a client that ends says so, if nothing of it can still come.
 * */
#include <stdlib.h>

#include "tests/unit/test.h"

#include "tests/unit/client/fixture.h"

/* Close the client and let the nodes read what it has said. */
static void end(struct fixture *t)
{
    bool closed = false;

    coat_client_close(t->c, mark, &closed);
    t->c = NULL;
    run_until(&t->loop, &closed);
    for (unsigned i = 0; i < 50; i++)
        uv_run(&t->loop, UV_RUN_NOWAIT);
}

static unsigned left(const struct fixture *t)
{
    unsigned n = 0;

    for (unsigned i = 0; i < t->f.n_nodes; i++)
        n += t->f.nodes[i].left;
    return n;
}

/* Broken: programs that connect, write once and end would fill the memory of
 * their groups, and new clients be refused. */
TEST(each_group_that_knows_the_client_is_told)
{
    struct fixture *t = begin_once(3);
    char other[] = "a";

    assert_int_equal(set(t, "k", "v").status, COAT_OK);
    assert_int_equal(set(t, "k", "w").status, COAT_OK);
    while (fake_group(&t->f, other) == fake_group(&t->f, "k"))
        other[0]++;
    assert_int_equal(set(t, other, "v").status, COAT_OK);
    end(t);
    assert_int_equal(left(t), 2);
    assert_true(fake_leader(&t->f, "k")->left);
    stop(t);
}

/* Broken: the group would forget the first result while a copy of the write is
 * on its way, and execute that, too. */
TEST(who_may_have_copies_on_their_way_does_not_leave)
{
    struct fixture *t = begin_once(3);

    fake_leader(&t->f, "k")->forgets = 1;
    assert_int_equal(set(t, "k", "v").status, COAT_OK); /* sent twice */
    end(t);
    assert_int_equal(left(t), 0);
    stop(t);
}

/* Broken: what was under way when the client was closed could be executed
 * twice. */
TEST(who_is_not_answered_does_not_leave)
{
    struct fixture *t = begin_once(1);
    struct answer a;

    assert_int_equal(set(t, "k", "v").status, COAT_OK);
    t->f.nodes[0].mode = FAKE_HOLD;
    set_start(t, "k", "w", &a);
    while (!t->f.nodes[0].n_held)
        uv_run(&t->loop, UV_RUN_ONCE);
    end(t);
    assert_int_equal(a.status, COAT_UNKNOWN);
    t->f.nodes[0].mode = FAKE_SERVE;
    assert_int_equal(left(t), 0);
    stop(t);
}

/* Broken: readers would bother groups that do not know them. */
TEST(who_has_not_written_says_nothing)
{
    struct fixture *t = begin_once(3);

    assert_int_equal(get(t, "k").status, COAT_NOT_FOUND);
    end(t);
    assert_int_equal(left(t), 0);
    stop(t);
}
