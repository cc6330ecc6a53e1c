/* test_link.c - connections: how many, when, and how full. */
#include <stdio.h>

#include "tests/unit/test.h"

#include "client/engine/engine.h"
#include "tests/unit/client/fixture.h"

/* Broken: a system call per request; a fifth of the throughput. */
TEST(what_is_submitted_in_one_turn_leaves_in_one_write)
{
    struct fixture *t = begin(1);
    struct answer a[200];
    uint64_t before;

    assert_int_equal(set(t, "k", "v").status, COAT_OK);
    before = conn_set_stats(t->c->set).writes;
    for (unsigned i = 0; i < 200; i++) {
        char key[16];
        snprintf(key, sizeof key, "k%u", i);
        set_start(t, key, "v", &a[i]);
    }
    run_until(&t->loop, &a[199].done);
    assert_int_equal(conn_set_stats(t->c->set).writes, before + 1);
    stop(t);
}

static void set_on_lane(struct fixture *t, unsigned lane)
{
    struct coat_call how = {.lane = lane};
    struct answer a = {0};

    assert_int_equal(coat_set(t->c, COAT_STR("k"), COAT_STR("v"), &how,
                              answer_take, &a),
                     COAT_OK);
    run_until(&t->loop, &a.done);
    assert_int_equal(a.status, COAT_OK);
}

/* Broken: users that share a client would share one connection, or have more
 * than was allowed. */
TEST(lanes_have_connections_of_their_own)
{
    struct coat_options o = COAT_OPTIONS;
    struct fixture *t;

    o.connections_per_node = 3;
    t = begin_with(1, o);
    for (unsigned lane = 1; lane <= 12; lane++)
        set_on_lane(t, lane);
    assert_int_equal(t->f.nodes[0].connections, 3);
    stop(t);
}

/* Broken: a program that watches more than a node serves on one connection
 * would wait for ever for the rest. */
TEST(watches_spread_over_connections)
{
    enum { SERVED = 4096 };
    struct fixture *t = begin(1);
    struct peer *p = peer_at(t->c, t->f.endpoints);
    struct link *first, *second;
    unsigned before;

    assert_int_equal(set(t, "k", "v").status, COAT_OK);
    first = peer_watch_link(t->c, p, 0);
    assert_ptr_equal(first, peer_link(t->c, p, 0));
    before = first->sent.count;
    first->sent.count = SERVED;
    second = peer_watch_link(t->c, p, 0);
    assert_ptr_not_equal(second, first);
    assert_ptr_equal(peer_watch_link(t->c, p, 0), second);
    first->sent.count = before;
    assert_ptr_equal(peer_watch_link(t->c, p, 0), first);
    assert_int_equal(set(t, "k", "v").status, COAT_OK);
    assert_int_equal(t->f.nodes[0].connections, 1); /* not opened for nothing */
    stop(t);
}

/* Broken: a node that is full would lose writes, or be asked no more. */
TEST(a_refused_connection_is_tried_again)
{
    struct fixture *t = begin(1);
    struct answer a;

    t->f.nodes[0].crowded = 2;
    a = set(t, "k", "v");
    assert_int_equal(a.status, COAT_OK);
    assert_int_equal(t->f.nodes[0].connections, 3);
    stop(t);
}

/* Broken: a write on a connection that was refused before anything was read
 * would be called unknown. */
TEST(a_write_on_a_refused_connection_was_not_executed)
{
    struct coat_options o = COAT_OPTIONS;
    struct fixture *t;

    o.connections_per_node = 2;
    t = begin_with(1, o);
    set_on_lane(t, 2); /* connection 0, which also got the map */
    t->f.nodes[0].crowded = 1;
    set_on_lane(t, 1);
    assert_int_equal(t->f.n_log, 2);
    stop(t);
}

/* Broken: more than the output buffer holds would be lost or out of order. */
TEST(a_full_connection_is_waited_for)
{
    enum { N = 12, SIZE = 1 << 20 };
    struct fixture *t = begin(1);
    struct answer a[N] = {0};
    char *value = calloc(1, SIZE);

    assert_int_equal(set(t, "k", "v").status, COAT_OK);
    t->f.nodes[0].mode = FAKE_REFUSE; /* it keeps only small values */
    t->f.nodes[0].refusal = STATUS_NOT_MET;
    t->f.nodes[0].refusals = N;
    for (unsigned i = 0; i < N; i++)
        assert_int_equal(coat_set(t->c, COAT_STR("k"), COAT_BYTES(value, SIZE),
                                  NULL, answer_take, &a[i]),
                         COAT_OK);
    assert_true(conn_set_stats(t->c->set).refused > 0);
    for (unsigned i = 0; i < N; i++) {
        run_until(&t->loop, &a[i].done);
        assert_int_equal(a[i].status, COAT_NOT_MET);
        assert_int_equal(a[i].attempts, 1);
    }
    free(value);
    stop(t);
}

/* Broken: a node that is back would be found only by chance. */
TEST(a_node_that_comes_back_is_used_again)
{
    struct fixture *t = begin(1);
    struct coat_counters n;

    for (unsigned i = 0; i < 3; i++) {
        struct answer a;
        fake_break(&t->f.nodes[0]);
        do {
            a = set(t, "k", "v");
            assert_true(a.status == COAT_OK || a.status == COAT_UNKNOWN);
        } while (a.status != COAT_OK);
    }
    coat_client_counters(t->c, &n);
    assert_true(n.connects >= 3);
    assert_true(n.disconnects >= 2);
    stop(t);
}
