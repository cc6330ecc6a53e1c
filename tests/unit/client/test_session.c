/* test_session.c - the blocking functions; the nodes run in a thread. */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "tests/unit/test.h"

#include "client/engine/detail.h"
#include "client/engine/engine.h"
#include "client/session.h"
#include "tests/unit/client/fake_cluster.h"
#include "tests/unit/rpc/resolver.h"

struct fixture {
    uv_loop_t loop;
    struct fake_cluster f;
    struct coat_session *s;
};

static struct fixture *prepare(void)
{
    struct fixture *t = calloc(1, sizeof *t);

    assert_int_equal(uv_loop_init(&t->loop), 0);
    fake_cluster_init(&t->f, &t->loop, 3, 4);
    return t;
}

static void open_session(struct fixture *t)
{
    struct coat_options o = COAT_OPTIONS;
    char error[COAT_ERROR_MAX];

    o.endpoints = t->f.endpoints;
    t->s = coat_connect(&o, error, sizeof error);
    assert_non_null(t->s);
}

static void finish(struct fixture *t)
{
    coat_disconnect(t->s);
    fake_thread_stop(&t->f);
    assert_int_equal(uv_loop_close(&t->loop), 0);
    free(t);
}

static void count_turn(uv_prepare_t *hook)
{
    ++*(unsigned *)hook->data;
}

static void cancel_before_poll(uv_prepare_t *hook)
{
    coat_session_cancel(hook->data);
}

TEST(a_blocking_watch_sleeps_until_cancelled)
{
    struct coat_watch_options o = {.size = sizeof o, .progress = 60000};
    struct fixture *t = prepare();
    unsigned turns = 0;
    uv_prepare_t hook = {.data = &turns};
    struct coat_client *c;
    struct coat_watch *w;
    struct coat_event e;
    uint64_t until;

    fake_thread_start(&t->f);
    open_session(t);
    c = session_client(t->s);
    assert_int_equal(coat_watch_open(t->s, &o, &w), COAT_OK);
    while (c->sleep.until < c->ticks + 1000)
        session_turn(t->s);
    uv_prepare_init(c->loop, &hook);
    uv_prepare_start(&hook, count_turn);
    assert_int_equal(coat_watch_next(w, 200, &e), COAT_TIMEOUT);
    assert_in_range(turns, 1, 6);

    uv_prepare_stop(&hook);
    hook.data = t->s;
    uv_prepare_start(&hook, cancel_before_poll);
    until = c->sleep.until;
    session_sleep(t->s, COAT_TIMEOUT_MAX);
    assert_int_equal(coat_watch_next(w, 200, &e), COAT_CANCELLED);
    assert_true(c->ticks < until); /* not woken by the next probe */
    uv_close((uv_handle_t *)&hook, NULL);
    coat_watch_close(w);
    finish(t);
}

/* Broken: the short way of the manual page would not work. */
TEST(calls_wait_for_their_answers)
{
    struct fixture *t = prepare();
    struct coat_value value = {0};
    uint64_t version = 0;
    void *memory;

    fake_thread_start(&t->f);
    open_session(t);
    assert_int_equal(coat_set_wait(t->s, COAT_STR("k"), COAT_STR("value"),
                                   NULL, &version),
                     COAT_OK);
    assert_int_equal(version, 1);
    assert_int_equal(coat_get_wait(t->s, COAT_STR("k"), NULL, &value),
                     COAT_OK);
    assert_int_equal(value.size, 5);
    assert_string_equal(value.data, "value");
    assert_int_equal(value.version, 1);
    memory = value.data;
    assert_int_equal(coat_set_wait(t->s, COAT_STR("k"), COAT_STR("v"), NULL,
                                   NULL),
                     COAT_OK);
    assert_int_equal(coat_get_wait(t->s, COAT_STR("k"), NULL, &value),
                     COAT_OK);
    assert_int_equal(value.size, 1);
    assert_ptr_equal(value.data, memory);
    assert_int_equal(coat_delete_wait(t->s, COAT_STR("k"), NULL, &version),
                     COAT_OK);
    assert_int_equal(coat_get_wait(t->s, COAT_STR("k"), NULL, &value),
                     COAT_NOT_FOUND);
    assert_int_equal(coat_delete_wait(t->s, COAT_STR("k"), NULL, NULL),
                     COAT_NOT_FOUND);
    assert_int_equal(coat_get_wait(t->s, COAT_STR(""), NULL, &value),
                     COAT_KEY_EMPTY);
    coat_value_release(&value);
    assert_null(value.data);
    finish(t);
}

/* Broken: a write would be sent into a connection that ended while the
 * program slept, and become unknown for nothing. */
TEST(a_connection_that_ended_meanwhile_is_noticed)
{
    struct fixture *t = prepare();

    for (unsigned i = 0; i < 3; i++)
        t->f.nodes[i].mode = FAKE_DROP;
    fake_thread_start(&t->f);
    open_session(t);
    assert_int_equal(coat_set_wait(t->s, COAT_STR("k"), COAT_STR("v"), NULL,
                                   NULL),
                     COAT_UNKNOWN);
    assert_true(coat_session_detail(t->s)[0]);
    finish(t);
}

/* Broken: without a cluster one would wait for the timeout, or not know why. */
TEST(connecting_says_why_it_fails)
{
    struct coat_options o = COAT_OPTIONS;
    char error[COAT_ERROR_MAX] = "";
    struct fixture *t = prepare();

    for (unsigned i = 0; i < 3; i++)
        t->f.nodes[i].not_initialised = true;
    fake_thread_start(&t->f);
    o.endpoints = t->f.endpoints;
    assert_null(coat_connect(&o, error, sizeof error));
    assert_non_null(strstr(error, "cluster init"));
    fake_thread_stop(&t->f);
    o.timeout = 1000; /* nobody listens any more */
    assert_null(coat_connect(&o, error, sizeof error));
    assert_non_null(strstr(error, "127.0.0.1:"));
    o.endpoints = "a:b";
    assert_null(coat_connect(&o, error, sizeof error));
    assert_null(session_new(&o, error, sizeof error));
    coat_disconnect(NULL);
    assert_int_equal(uv_loop_close(&t->loop), 0);
    free(t);
}

TEST(a_slow_lookup_does_not_fail_fast)
{
    struct coat_options o = COAT_OPTIONS;
    char error[COAT_ERROR_MAX];
    struct coat_session *s;

    resolver_hold();
    o.endpoints = "hang5:1";
    o.fail_fast = o.connect_timeout = 1;
    o.timeout = 100;
    s = session_new(&o, error, sizeof error);
    assert_int_equal(coat_set_wait(s, COAT_STR("k"), COAT_STR("v"), NULL, NULL),
                     COAT_TIMEOUT);
    coat_disconnect(s);
    resolver_let_go();
}

/* Broken: a name server that says nothing would hold each call, and the end of
 * the program, beyond all time-outs, and keep good names from being tried. */
TEST(names_that_hang_hold_nobody)
{
    struct coat_options o = COAT_OPTIONS;
    struct fixture *t = prepare();
    char endpoints[1200], error[COAT_ERROR_MAX];

    resolver_hold();
    fake_thread_start(&t->f);
    snprintf(endpoints, sizeof endpoints, "hang1:1,hang2:1,hang3:1,%s",
             t->f.endpoints);
    o.endpoints = endpoints;
    t->s = coat_connect(&o, error, sizeof error);
    assert_non_null(t->s);
    assert_int_equal(coat_set_wait(t->s, COAT_STR("k"), COAT_STR("v"), NULL,
                                   NULL),
                     COAT_OK);
    o.endpoints = "hang1:1,hang4:1";
    o.timeout = 100;
    assert_null(coat_connect(&o, error, sizeof error));
    finish(t);
    resolver_let_go();
}

enum { FIRST_ENDS_MS = 300, SECOND_ENDS_MS = 320 };

/* Takes until the time of the second request is over. */
static void dawdle(const struct coat_reply *reply UNUSED, void *user UNUSED)
{
    uv_sleep(2 * (SECOND_ENDS_MS - FIRST_ENDS_MS));
}

/* Broken: a call whose time is over as a turn of the loop begins would wait for
 * ever: libuv before 1.45 runs timers, and then polls. */
TEST(a_call_that_a_timer_ends_returns)
{
    const struct coat_call first = {.timeout = FIRST_ENDS_MS};
    const struct coat_call second = {.timeout = SECOND_ENDS_MS};
    struct fixture *t = prepare();

    for (unsigned i = 0; i < 3; i++) {
        t->f.nodes[i].mode = FAKE_REFUSE;
        t->f.nodes[i].refusal = STATUS_BUSY;
        t->f.nodes[i].refusals = UINT32_MAX;
    }
    fake_thread_start(&t->f);
    open_session(t);
    alarm(60);
    assert_int_equal(coat_get(coat_session_client(t->s), COAT_STR("a"), &first,
                              dawdle, NULL),
                     COAT_OK);
    assert_int_not_equal(
        coat_set_wait(t->s, COAT_STR("b"), COAT_STR("v"), &second, NULL),
        COAT_OK);
    alarm(0);
    finish(t);
}

static void *cancel_soon(void *session)
{
    usleep(50000);
    coat_session_cancel(session);
    return NULL;
}

/* Broken: a service cannot shut down while the cluster does not answer. */
TEST(another_thread_cancels_a_call)
{
    const struct coat_call patient = {.timeout = COAT_TIMEOUT_MAX};
    struct fixture *t = prepare();
    struct coat_value value = {0};
    pthread_t thread;

    for (unsigned i = 0; i < 3; i++)
        t->f.nodes[i].mode = FAKE_SILENT;
    fake_thread_start(&t->f);
    open_session(t);
    assert_int_equal(pthread_create(&thread, NULL, cancel_soon, t->s), 0);
    assert_int_equal(coat_get_wait(t->s, COAT_STR("k"), &patient, &value),
                     COAT_CANCELLED);
    assert_int_equal(pthread_join(thread, NULL), 0);
    assert_int_equal(
        coat_set_wait(t->s, COAT_STR("k"), COAT_STR("v"), &patient, NULL),
        COAT_CANCELLED);
    assert_non_null(strstr(coat_session_detail(t->s), "cancelled"));
    coat_session_resume(t->s);
    assert_int_equal(coat_get_wait(t->s, COAT_STR(""), NULL, &value),
                     COAT_KEY_EMPTY);
    finish(t);
}

/* Broken: a program logs a failure without a word about it. */
TEST(every_failure_has_a_detail)
{
    for (unsigned st = STATUS_OK; st <= STATUS_FENCED; st++)
        assert_int_equal(!detail_or_usual((enum status)st, "")[0],
                         st == STATUS_OK || st == STATUS_NOT_FOUND);
    assert_string_equal(detail_or_usual(STATUS_BUSY, "its own"), "its own");
}
