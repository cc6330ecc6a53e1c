/* test_order.c - writes to one key keep their order. */
#include <stdlib.h>

#include "tests/unit/test.h"

#include "client/engine/order.h"
#include "proto/base/rng.h"

static const int c1, c2; /* two connections, by address */

struct three {
    struct order o;
    struct order_write a, b, c;
};

static struct three *begin(uint32_t a, uint32_t b, uint32_t c)
{
    struct three *t = calloc(1, sizeof *t);

    order_init(&t->o);
    order_add(&t->o, &t->a, a);
    order_add(&t->o, &t->b, b);
    order_add(&t->o, &t->c, c);
    return t;
}

static void end(struct three *t)
{
    if (t->a.listed)
        order_remove(&t->o, &t->a);
    if (t->b.listed)
        order_remove(&t->o, &t->b);
    if (t->c.listed)
        order_remove(&t->o, &t->c);
    order_release(&t->o);
    free(t);
}

/* Broken: independent keys would wait for each other. */
TEST(different_keys_do_not_wait)
{
    struct three *t = begin(1, 2, 1 + 256); /* one bucket for 1 and 257 */

    assert_true(order_may_send(&t->o, &t->a, &c1));
    assert_true(order_may_send(&t->o, &t->b, &c2));
    assert_true(order_may_send(&t->o, &t->c, &c2));
    end(t);
}

/* Broken: a read does not wait for the writes of its key, or for others'. */
TEST(reads_find_the_writes_of_their_key)
{
    struct three *t = begin(1, 1 + 256, 1); /* one bucket */

    assert_ptr_equal(order_youngest(&t->o, 1), &t->c);
    assert_ptr_equal(order_older(&t->c), &t->a);
    assert_null(order_older(&t->a));
    assert_ptr_equal(order_youngest(&t->o, 1 + 256), &t->b);
    assert_null(order_youngest(&t->o, 1 + 512));
    end(t);
}

/* Broken: pipelined writes to one key could overtake each other. */
TEST(a_write_waits_until_the_older_is_on_the_same_way)
{
    struct three *t = begin(7, 7, 8);

    assert_false(order_may_send(&t->o, &t->b, &c1));
    order_sent(&t->o, &t->a, &c1);
    assert_true(order_may_send(&t->o, &t->b, &c1));
    assert_false(order_may_send(&t->o, &t->b, &c2));
    order_remove(&t->o, &t->a);
    assert_true(order_may_send(&t->o, &t->b, &c2));
    end(t);
}

/* Broken: a refused write would be repeated behind a younger one. */
TEST(a_refused_write_waits_for_the_younger_ones)
{
    struct three *t = begin(7, 7, 7);

    order_sent(&t->o, &t->a, &c1);
    order_sent(&t->o, &t->b, &c1);
    order_refused(&t->o, &t->a);
    assert_ptr_equal(order_first_unsent(&t->o, 7), &t->a);
    assert_false(order_may_send(&t->o, &t->a, &c1));
    assert_false(order_may_send(&t->o, &t->c, &c1));
    order_refused(&t->o, &t->b);
    assert_true(order_may_send(&t->o, &t->a, &c2));
    assert_false(order_may_send(&t->o, &t->b, &c2));
    order_sent(&t->o, &t->a, &c2);
    assert_ptr_equal(order_first_unsent(&t->o, 7), &t->b);
    assert_true(order_may_send(&t->o, &t->b, &c2));
    end(t);
}

/* Broken: an old value would come back after a newer one was acknowledged. */
TEST(an_executed_write_overtakes_the_older_ones)
{
    struct three *t = begin(7, 7, 8);

    order_sent(&t->o, &t->a, &c1);
    order_sent(&t->o, &t->b, &c1);
    order_executed(&t->b);
    assert_true(t->a.overtaken);
    assert_false(t->b.overtaken);
    assert_false(t->c.overtaken);
    end(t);
    t = begin(7, 7, 7);
    order_sent(&t->o, &t->a, &c1);
    order_sent(&t->o, &t->b, &c1);
    order_sent(&t->o, &t->c, &c1);
    order_executed(&t->c); /* all of them, not the nearest */
    assert_true(t->a.overtaken && t->b.overtaken);
    end(t);
}

/* Broken: the younger one would be executed, the older one be refused on this
 * connection, and its copy on another one come behind both. */
TEST(nothing_follows_a_write_that_may_have_a_copy)
{
    struct three *t = begin(1, 1, 1);

    order_sent(&t->o, &t->a, &c1);
    assert_true(order_may_send(&t->o, &t->b, &c1));
    order_refused(&t->o, &t->a); /* nobody knows whether it was executed */
    order_doubt(&t->o, &t->a);
    assert_true(order_may_send(&t->o, &t->a, &c2));
    order_sent(&t->o, &t->a, &c2);
    assert_false(order_may_send(&t->o, &t->b, &c2));
    order_remove(&t->o, &t->a);
    assert_true(order_may_send(&t->o, &t->b, &c2));
    end(t);
}

/* All three were sent on c1, and nobody has heard of them. */
static struct three *begin_lost(void)
{
    struct three *t = begin(1, 1, 1);
    struct order_write *all[] = {&t->a, &t->b, &t->c};

    for (unsigned i = 0; i < 3; i++)
        order_sent(&t->o, all[i], &c1);
    for (unsigned i = 0; i < 3; i++) {
        order_doubt(&t->o, all[i]);
        order_refused(&t->o, all[i]);
    }
    return t;
}

static void void_wins(struct three *t, struct order_write *w)
{
    order_refused(&t->o, w);
    order_renew(&t->o, w);
}

/* Broken: a write would be sent again behind a later one that was executed
 * unheard; or a void would pass the late copy of a later write. */
TEST(younger_doubts_are_settled_first)
{
    struct three *t = begin_lost();

    assert_false(order_wants_void(&t->a));
    assert_false(order_may_send(&t->o, &t->a, &c2));
    assert_false(order_may_send(&t->o, &t->b, &c2));
    assert_true(order_wants_void(&t->c) && order_may_send(&t->o, &t->c, &c2));
    order_sent(&t->o, &t->c, &c2);
    assert_ptr_equal(order_next_doubt(&t->o, &t->c), &t->b);
    assert_false(order_may_send(&t->o, &t->b, &c1));
    assert_true(order_wants_void(&t->b) && order_may_send(&t->o, &t->b, &c2));
    order_sent(&t->o, &t->b, &c2);
    void_wins(t, &t->b);
    assert_false(order_may_send(&t->o, &t->a, &c2));
    void_wins(t, &t->c);
    assert_ptr_equal(order_next_doubt(&t->o, &t->c), &t->a);
    assert_false(order_wants_void(&t->b) || order_may_send(&t->o, &t->b, &c2));
    assert_true(order_may_send(&t->o, &t->a, &c2));
    order_remove(&t->o, &t->a);
    assert_int_equal(t->o.doubts, 0);
    order_sent(&t->o, &t->b, &c2);
    assert_true(order_may_send(&t->o, &t->c, &c2));
    end(t);
}

/* Broken: the result of a void whose answer was lost would be taken for that of
 * the write; or a write would follow one that has ended unknown. */
TEST(behind_a_void_or_an_open_end_only_voids_go)
{
    struct three *t = begin_lost();

    order_sent(&t->o, &t->c, &c2);
    order_refused(&t->o, &t->c);
    order_remove(&t->o, &t->a);
    order_remove(&t->o, &t->b);
    assert_true(order_wants_void(&t->c));
    end(t);
    t = begin_lost();
    order_executed(&t->c);
    order_remove(&t->o, &t->c);
    assert_true(t->a.overtaken && order_wants_void(&t->a));
    end(t);
}

/* Broken: two changes of a keyspace would be on their way together, and nobody
 * could find out what became of the second. */
TEST(what_has_no_void_goes_alone)
{
    struct three *t = begin(1, 1, 1);

    t->b.alone = true;
    order_sent(&t->o, &t->a, &c1);
    assert_false(order_may_send(&t->o, &t->b, &c1));
    order_remove(&t->o, &t->a);
    assert_true(order_may_send(&t->o, &t->b, &c1));
    order_sent(&t->o, &t->b, &c1);
    assert_false(order_may_send(&t->o, &t->c, &c1));
    end(t);
}

/* Broken: after growth writes would be lost or out of order. */
TEST(many_writes_keep_their_order_while_the_table_grows)
{
    enum { N = 5000, KEYS = 37 };
    struct order_write *w = calloc(N, sizeof *w);
    struct order o;
    struct rng rng;
    unsigned left = N;

    rng_init(&rng, 5);
    order_init(&o);
    for (unsigned i = 0; i < N; i++)
        order_add(&o, &w[i], (uint32_t)rng_below(&rng, KEYS) * 4096);
    while (left) {
        uint32_t hash = (uint32_t)rng_below(&rng, KEYS) * 4096;
        struct order_write *first = order_first_unsent(&o, hash);
        if (!first)
            continue;
        for (struct order_write *x = w; x < first; x++)
            assert_true(x->hash != hash || !x->listed || x->sent_on);
        assert_true(order_may_send(&o, first, &c1));
        order_sent(&o, first, &c1);
        if (rng_below(&rng, 4) == 0)
            order_refused(&o, first);
        else
            left--;
    }
    for (unsigned i = 0; i < N; i++)
        order_remove(&o, &w[i]);
    order_release(&o);
    free(w);
}
