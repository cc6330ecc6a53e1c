/* test_election.c - taking, keeping, losing and giving back the leadership. */
#include <stdio.h>
#include <stdlib.h>

#include "tests/unit/test.h"

#include <sched.h>

#include "client/lease.h"
#include "tests/unit/client/fixture.h"

struct seat {
    uint64_t token;
    unsigned changes;
    bool changed, ended;
};

static void on_change(uint64_t token, void *user)
{
    struct seat *s = user;

    s->token = token;
    s->changes++;
    s->changed = true;
}

static void on_end(void *user)
{
    ((struct seat *)user)->ended = true;
}

static struct coat_election *stand(struct fixture *t, struct seat *s,
                                   uint64_t ttl)
{
    struct coat_election *e =
        coat_election_new(t->c, COAT_STR("boss"), COAT_STR("me"), ttl,
                          on_change, s);

    assert_non_null(e);
    return e;
}

/* Broken: nobody would lead, or the lock would stay taken behind. The ttl is
 * longer than any machine keeps this process waiting: who leads has to step
 * down when it could not ask in time. */
TEST(a_free_seat_is_taken_and_given_back)
{
    enum { TTL = 5000 };
    struct fixture *t = begin_once(3);
    struct seat a = {0}, b = {0};
    struct coat_election *x = stand(t, &a, TTL), *y;

    run_until(&t->loop, &a.changed);
    assert_true(a.token > 0);
    assert_string_equal(fake_value(&t->f, "boss"), "me");
    y = stand(t, &b, TTL);
    for (unsigned asked = t->f.n_results; t->f.n_results < asked + 4;)
        uv_run(&t->loop, UV_RUN_ONCE); /* kept, and tried for in vain */
    assert_int_equal(b.changes, 0);
    assert_int_equal(a.changes, 1);
    coat_election_end(x, on_end, &a);
    run_until(&t->loop, &a.ended);
    run_until(&t->loop, &b.changed);
    assert_true(b.token > a.token);
    coat_election_end(y, on_end, &b);
    run_until(&t->loop, &b.ended);
    assert_null(fake_value(&t->f, "boss"));
    stop(t);
}

/* Broken: two would lead: one that was overthrown would not notice, or one that
 * cannot reach anybody would go on after its time. */
TEST(a_leader_that_is_not_heard_steps_down)
{
    struct fixture *t = begin_once(1);
    struct seat a = {0};
    struct coat_election *x = stand(t, &a, 300);

    run_until(&t->loop, &a.changed);
    a.changed = false;
    t->f.nodes[0].mode = FAKE_SILENT;
    run_until(&t->loop, &a.changed);
    assert_int_equal(a.token, 0);
    t->f.nodes[0].mode = FAKE_SERVE;
    a.changed = false;
    assert_int_equal(coat_delete(t->c, COAT_STR("boss"), NULL, answer_take,
                                 &(struct answer){0}),
                     COAT_OK);
    run_until(&t->loop, &a.changed); /* and takes it again when it is free */
    assert_true(a.token > 0);
    coat_election_end(x, on_end, &a);
    run_until(&t->loop, &a.ended);
    stop(t);
}

/* A process that is stopped once the answer to its request is there. Its loop
 * reads that first when it wakes. */
struct sleeper {
    uv_prepare_t prepare;
    struct coat_election *e;
    uint64_t until;
};

static void sleep_past(uv_prepare_t *prepare)
{
    struct sleeper *s = prepare->data;

    while (lease_now() < s->until)
        sched_yield();
    assert_int_equal(coat_election_token(s->e), 0);
    uv_prepare_stop(prepare);
}

/* Let the node answer what it holds, then sleep for `ms`, then read it. */
static void answer_late(struct fixture *t, struct sleeper *s,
                        struct coat_election *e, uint64_t ms)
{
    while (!t->f.nodes[0].n_held)
        uv_run(&t->loop, UV_RUN_ONCE);
    *s = (struct sleeper){.e = e, .until = lease_now() + ms};
    assert_int_equal(uv_prepare_init(&t->loop, &s->prepare), 0);
    s->prepare.data = s;
    t->f.nodes[0].mode = FAKE_SERVE;
    fake_release(&t->f.nodes[0], false);
    conn_set_flush(t->f.set);
    uv_prepare_start(&s->prepare, sleep_past);
    while (uv_is_active((uv_handle_t *)&s->prepare))
        uv_run(&t->loop, UV_RUN_ONCE);
    uv_close((uv_handle_t *)&s->prepare, NULL);
}

/* Broken: a leader that was stopped for longer than its ttl would believe for a
 * third of that, or of another's whole time, that it leads. */
TEST(an_answer_that_comes_too_late_makes_no_leader)
{
    enum { TTL = 400 };
    struct fixture *t = begin_once(1);
    struct seat a = {0};
    struct sleeper s;
    struct coat_election *x;

    t->f.nodes[0].mode = FAKE_HOLD;
    x = stand(t, &a, TTL);
    answer_late(t, &s, x, TTL); /* it has taken the lock */
    assert_int_equal(a.changes, 0);
    run_until(&t->loop, &a.changed); /* it is still ours, and is kept first */
    assert_true(a.token > 0);
    assert_int_equal(coat_election_token(x), a.token);
    t->f.nodes[0].mode = FAKE_HOLD;
    answer_late(t, &s, x, TTL); /* it has kept it */
    assert_int_equal(a.token, 0);
    coat_election_end(x, on_end, &a);
    run_until(&t->loop, &a.ended);
    stop(t);
}

/* Broken: one that slept while nobody answered would first look after its
 * request, and believe meanwhile. */
TEST(who_wakes_after_its_time_does_not_lead)
{
    enum { TTL = 1000 };
    struct fixture *t = begin_once(1);
    struct seat a = {0};
    struct coat_election *x = stand(t, &a, TTL);
    unsigned asked;
    uint64_t over;

    run_until(&t->loop, &a.changed);
    t->f.nodes[0].mode = FAKE_SILENT;
    asked = t->f.nodes[0].requests;
    while (t->f.nodes[0].requests == asked)
        uv_run(&t->loop, UV_RUN_ONCE);
    over = lease_now() + TTL;
    while (lease_now() < over)
        sched_yield();
    assert_int_equal(coat_election_token(x), 0);
    for (unsigned i = 0; i < 4; i++)
        uv_run(&t->loop, UV_RUN_NOWAIT);
    assert_int_equal(a.token, 0);
    t->f.nodes[0].mode = FAKE_SERVE;
    coat_election_end(x, on_end, &a);
    run_until(&t->loop, &a.ended);
    stop(t);
}

TEST(what_is_no_election_is_refused)
{
    struct fixture *t = begin_once(1);

    assert_null(coat_election_new(t->c, COAT_STR(""), COAT_STR("me"), 1000,
                                  on_change, NULL));
    assert_null(coat_election_new(t->c, COAT_STR("x"), COAT_STR("me"), 99,
                                  on_change, NULL));
    stop(t);
}

static void until_it_says(struct fixture *t, const struct coat_election *e,
                          enum coat_status status)
{
    while (coat_election_status(e) != status)
        uv_run(&t->loop, UV_RUN_ONCE);
}

/* Broken: a program that can never lead would wait for ever, and could not say
 * why. */
TEST(it_says_why_it_does_not_lead)
{
    struct fixture *t = begin_once(1);
    struct fake_node *n = &t->f.nodes[0];
    struct seat a = {0};
    struct coat_election *x = stand(t, &a, 1000);

    assert_int_equal(coat_election_status(x), COAT_OK);
    fake_put(&t->f, "boss", "other");
    until_it_says(t, x, COAT_NOT_MET);
    n->mode = FAKE_REFUSE;
    n->refusal = STATUS_NO_KEYSPACE;
    n->refusals = UINT32_MAX;
    until_it_says(t, x, COAT_NO_KEYSPACE);
    assert_non_null(strstr(coat_election_detail(x), "never created"));
    fake_stop(n);
    while (!strstr(coat_election_detail(x), "127.0.0.1:"))
        uv_run(&t->loop, UV_RUN_ONCE);
    assert_int_not_equal(coat_election_status(x), COAT_OK);
    assert_int_equal(a.changes, 0);
    coat_election_end(x, on_end, &a);
    run_until(&t->loop, &a.ended);
    stop(t);
}

/* ---- locks ---- */

struct holding {
    struct coat_lock *lock;
    enum coat_status status;
    uint64_t token;
    unsigned calls;
    bool answered, lost, released;
};

static void on_acquired(const struct coat_reply *reply, void *user)
{
    struct holding *h = user;

    h->status = reply->status;
    h->token = reply->version;
    h->answered = true;
    h->calls++;
}

static void on_lost(const struct coat_reply *reply, void *user)
{
    struct holding *h = user;

    assert_int_equal(coat_lock_token(h->lock), 0);
    h->status = reply->status;
    h->lost = true;
    h->calls++;
}

static void on_released(void *user)
{
    ((struct holding *)user)->released = true;
}

static void acquire(struct fixture *t, struct holding *h, uint64_t ttl)
{
    assert_int_equal(coat_lock_acquire(t->c, COAT_STR("boss"), COAT_STR("me"),
                                       ttl, 0, on_acquired, on_lost, h,
                                       &h->lock),
                     COAT_OK);
    run_until(&t->loop, &h->answered);
}

static void release(struct fixture *t, struct holding *h)
{
    coat_lock_release(h->lock, on_released, h);
    run_until(&t->loop, &h->released);
}

/* Broken: two would hold the lock, or the one that was refused would release
 * it, or it would stay taken. */
TEST(a_lock_has_one_holder_until_it_is_released)
{
    struct fixture *t = begin_once(1);
    struct holding a = {0}, b = {0};

    acquire(t, &a, 600000);
    assert_true(a.token > 0);
    acquire(t, &b, 600000);
    assert_int_equal(b.status, COAT_NOT_MET);
    assert_int_equal(coat_lock_token(b.lock), 0);
    release(t, &b);
    assert_string_equal(fake_value(&t->f, "boss"), "me");
    assert_int_equal(coat_lock_token(a.lock), a.token);
    release(t, &a);
    assert_null(fake_value(&t->f, "boss"));
    assert_int_equal(coat_lock_acquire(t->c, COAT_STR("x"), COAT_STR("me"), 99,
                                       0, on_acquired, NULL, &a, &a.lock),
                     COAT_INVALID);
    stop(t);
}

/* Broken: a holder would not hear of its loss, or get the lock again. */
TEST(a_lost_lock_is_reported_once)
{
    struct fixture *t = begin_once(1);
    struct holding a = {0};

    acquire(t, &a, 400);
    t->f.nodes[0].mode = FAKE_HOLD;
    run_until(&t->loop, &a.lost);
    assert_int_equal(a.status, COAT_TIMEOUT);
    t->f.nodes[0].mode = FAKE_SERVE;
    fake_release(&t->f.nodes[0], false);
    set(t, "boss", "another"); /* it follows the last renewal */
    assert_int_equal(coat_lock_token(a.lock), 0);
    release(t, &a);
    assert_int_equal(a.calls, 2);
    stop(t);
}
