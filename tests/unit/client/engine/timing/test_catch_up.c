/* test_catch_up.c - an event loop that runs late. */
#include "tests/unit/client/fixture.h"

/* Breaks if a reply that is in the socket is discarded, or if a request
 * without a reply no longer times out. */
TEST(replies_are_read_before_requests_expire)
{
    struct fixture *t = begin(1);
    struct fake_node *node = &t->f.nodes[0];
    struct answer answered, lost;

    assert_int_equal(set(t, "a", "0").status, COAT_OK);
    node->mode = FAKE_HOLD;
    set_start(t, "a", "1", &answered);
    while (!node->n_held)
        uv_run(&t->loop, UV_RUN_ONCE);
    fake_release(node, false);
    conn_set_flush(t->f.set);
    node->mode = FAKE_SILENT;
    set_start(t, "b", "1", &lost);
    while (!conn_backlog(dialer_conn(peer_up_link(t->c->peers)->dialer)))
        continue;
    t->c->submitted_at.ms += 60000;
    engine_on_tick(&t->c->tick);
    run_until(&t->loop, &lost.done);
    assert_true(answered.done);
    assert_int_equal(answered.status, COAT_OK);
    assert_int_equal(lost.status, COAT_UNKNOWN);
    stop(t);
}
