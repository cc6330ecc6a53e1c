/* test_pacer.c - a bulk job whose user is above a rate. */
#include "proto/auth/over_limit.h"
#include "tests/unit/client/fixture.h"

/* Breaks if refusals use up a request's time or attempts, if the window stays
 * open, or if a silent node no longer ends the job. */
TEST(only_an_outage_ends_a_paced_request)
{
    const struct outcome busy = {.status = STATUS_BUSY,
                                 .detail = slice_str(OVER_RATE_PREFIX)};
    struct fixture *t = begin_once(1);
    struct answer a, b;
    struct link *l;

    t->c->pacer.enabled = true;
    assert_int_equal(set(t, "a", "0").status, COAT_OK);
    t->f.nodes[0].mode = FAKE_SILENT;
    l = peer_up_link(t->c->peers);
    set_start(t, "a", "1", &a);
    set_start(t, "b", "1", &b);
    for (unsigned i = 0; i < 200; i++) {
        t->c->submitted_at.ms += 1000;
        engine_reply(t->c, l, l->sent.first->id, &busy);
        engine_run(t->c);
        assert_int_equal(l->sent.count, 1);
        assert_false(a.done || b.done);
        assert_true(calls_next(&t->c->calls).ms > engine_now(t->c).ms);
    }
    t->c->submitted_at.ms += 60000;
    run_until(&t->loop, &b.done);
    assert_int_equal(a.status, COAT_UNKNOWN);
    assert_int_equal(b.status, COAT_TIMEOUT);
    stop(t);
}
