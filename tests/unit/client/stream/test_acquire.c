/* test_acquire.c - a wait for a lock resolves its own unknown outcome. */
#include <stdio.h>
#include <stdlib.h>

#include "tests/unit/test.h"

#include "client/lease.h"
#include "client/stream/acquire.h"
#include "tests/unit/client/fixture.h"

enum { TIMEOUT_MS = 50 };

struct attempt {
    struct acquisition *acquisition;
    enum coat_status status;
    uint64_t token;
    bool ended, freed;
};

static void on_result(const struct acquire_result *r, void *user)
{
    struct attempt *a = user;

    assert_false(a->ended);
    a->status = r->status;
    a->token = r->token;
    a->ended = true;
}

static void on_freed(void *user)
{
    ((struct attempt *)user)->freed = true;
}

/* Returns once the node has the SET, which it has not executed yet. */
static void begin_held(struct fixture *t, struct attempt *a)
{
    const struct acquire_request q = {.name = COAT_STR("lock"),
                                      .owner = COAT_STR("me"),
                                      .ttl = 600000,
                                      .how.timeout = TIMEOUT_MS,
                                      .on_result = on_result,
                                      .on_freed = on_freed,
                                      .user = a};

    assert_int_equal(set(t, "connected", "1").status, COAT_OK);
    t->f.nodes[0].mode = FAKE_HOLD;
    assert_int_equal(acquire_start(t->c, &q, &a->acquisition), COAT_OK);
    while (!t->f.nodes[0].n_held)
        uv_run(&t->loop, UV_RUN_ONCE);
}

static void serve_until_freed(struct fixture *t, struct attempt *a)
{
    t->f.nodes[0].mode = FAKE_SERVE;
    fake_release(&t->f.nodes[0], false);
    run_until(&t->loop, &a->freed);
}

/* Broken: the call would fail, and the lock be taken by nobody. */
TEST(an_attempt_is_awaited_beyond_its_timeout)
{
    struct fixture *t = begin_once(1);
    struct attempt a = {0};

    begin_held(t, &a);
    for (uint64_t end = lease_now() + TIMEOUT_MS + 30; lease_now() < end;)
        uv_run(&t->loop, UV_RUN_ONCE);
    serve_until_freed(t, &a);
    assert_int_equal(a.status, COAT_OK);
    assert_true(a.token > 0);
    stop(t);
}

TEST(a_cancelled_attempt_releases_what_it_took)
{
    struct fixture *t = begin_once(1);
    struct attempt a = {0};

    begin_held(t, &a);
    acquire_cancel(a.acquisition);
    serve_until_freed(t, &a);
    assert_int_equal(a.status, COAT_CANCELLED);
    assert_int_equal(t->f.n_log, 3); /* "connected", taken and released */
    assert_null(fake_value(&t->f, "lock"));
    stop(t);
}

/* Broken: an HTTP request would outlast its timeout, or leave a lock behind. */
TEST(a_firm_timeout_is_reported_and_cleaned_up_later)
{
    struct fixture *t = begin_once(1);
    struct attempt a = {0};

    t->c->settings.timeout_is_firm = true;
    begin_held(t, &a);
    run_until(&t->loop, &a.ended);
    assert_int_equal(a.status, COAT_UNKNOWN);
    assert_false(a.freed);
    serve_until_freed(t, &a);
    assert_int_equal(t->f.n_log, 3);
    assert_null(fake_value(&t->f, "lock"));
    stop(t);
}

TEST(closing_the_client_ends_an_attempt)
{
    struct fixture *t = begin_once(1);
    struct attempt a = {0};

    begin_held(t, &a);
    stop(t);
    assert_true(a.freed);
    assert_int_equal(a.status, COAT_UNKNOWN);
}
