/* test_oneshot.c - a one-shot request, and each way it can end. */
#include "tests/unit/rpc/bench.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/oneshot.h"
#include "rpc/types.h"
#include "tests/unit/rpc/own_port.h"
#include "tests/unit/rpc/resolver.h"

/* A client, and a server that behaves according to `mode`. */
struct world {
    uv_loop_t loop;
    struct conn_set *set;
    struct listener *l;
    enum { ANSWERS, IS_SILENT, HANGS_UP } mode;
    struct oneshot_options how;
    unsigned asked, ends;
    enum status st;
    char detail[300];
};

static void on_question(struct conn *c, const struct frame_header *h,
                        struct slice payload)
{
    struct world *w = conn_user(c);
    struct frame_header reply = {.type = MESSAGE_STATUS_REPLY, .id = h->id,
                                 .kind = FRAME_REPLY};

    w->asked++;
    if (w->mode == ANSWERS)
        assert_int_equal(conn_send(c, &reply, &payload, 1, CONN_NORMAL),
                         STATUS_OK);
    else if (w->mode == HANGS_UP)
        conn_close(c, STATUS_CLOSED, NULL);
}

static void on_close(struct conn *c, enum status why, const char *detail)
{
    struct world *w = conn_user(c);

    (void)why;
    (void)detail;
    if (w->l)
        listener_left(w->l);
}

static void on_accept(struct listener *l, struct stream *s, void *user)
{
    static const struct conn_events events = {.on_frame = on_question,
                                              .on_close = on_close};
    struct world *w = user;

    (void)l;
    conn_new(w->set, s, &events, w);
}

static void say(struct conn *c, void *arg)
{
    struct frame_header h = {.type = MESSAGE_STATUS, .id = 1,
                             .kind = FRAME_REQUEST};
    struct slice part = slice_str("who?");

    (void)arg;
    assert_int_equal(conn_send(c, &h, &part, 1, CONN_NORMAL), STATUS_OK);
}

static void done(void *arg, enum status st, const char *detail,
                 const struct frame_header *h, struct slice payload)
{
    struct world *w = arg;

    w->ends++;
    w->st = st;
    snprintf(w->detail, sizeof w->detail, "%s", detail);
    if (st)
        return;
    assert_int_equal(h->type, MESSAGE_STATUS_REPLY);
    assert_true(slice_equal(payload, slice_str("who?")));
}

static void begin(struct world *w)
{
    struct listener_options o = {
        .address = {.host = "127.0.0.1", .port = own_port()}, .conns_max = 9};
    char error[LISTENER_ERROR_SIZE];

    *w = (struct world){.how = {.timeout = MS(20000), .say = say,
                                .done = done, .arg = w}};
    rules_begin();
    assert_int_equal(uv_loop_init(&w->loop), 0);
    w->set = conn_set_new(&w->loop, conn_options_default());
    conn_set_drive(w->set);
    w->l = listener_new(&w->loop, &o, on_accept, w, error);
    assert_non_null(w->l);
    w->how.to = *listener_address(w->l);
}

static void end(struct world *w)
{
    listener_free(w->l);
    w->l = NULL;
    conn_set_free(w->set);
    uv_run(&w->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&w->loop), 0);
    rules_end();
}

static void run(struct world *w)
{
    oneshot_new(w->set, &w->how);
    assert_int_equal(w->ends, 0); /* the callback is never synchronous */
    while (!w->ends)
        uv_run(&w->loop, UV_RUN_ONCE);
}

TEST(an_answer_ends_it)
{
    struct world w;

    begin(&w);
    run(&w);
    assert_int_equal(w.st, STATUS_OK);
    end(&w);
    assert_int_equal(w.ends, 1);
    assert_int_equal(w.asked, 1);
}

TEST(a_slow_lookup_has_its_own_time)
{
    struct world w;
    uint64_t until;

    begin(&w);
    snprintf(w.how.to.host, sizeof w.how.to.host, "late");
    w.mode = IS_SILENT;
    w.how.timeout = MS(20);
    w.how.lookup_timeout = MS(600000);
    oneshot_new(w.set, &w.how);
    until = uv_now(&w.loop) + 100;
    while (!w.ends && uv_now(&w.loop) < until)
        uv_run(&w.loop, UV_RUN_ONCE);
    assert_int_equal(w.ends, 0);
    resolver_let_go();
    while (!w.ends) /* the request's own timeout still applies */
        uv_run(&w.loop, UV_RUN_NOWAIT);
    end(&w);
}

/* Breaks if a request to a hung node never ends, or calls back twice. */
TEST(silence_and_hanging_up_end_it_once)
{
    struct world w;

    begin(&w);
    w.mode = IS_SILENT;
    w.how.timeout = MS(50);
    run(&w);
    assert_int_equal(w.st, STATUS_TIMEOUT);
    assert_non_null(strstr(w.detail, "did not answer in time"));
    w.ends = 0;
    w.mode = HANGS_UP;
    w.how.timeout = MS(20000);
    run(&w);
    assert_int_equal(w.st, STATUS_CONNECTION);
    assert_non_null(strstr(w.detail, "127.0.0.1:"));
    end(&w);
    assert_int_equal(w.ends, 1);
}

TEST(a_failed_dial_names_the_address)
{
    struct world w;

    begin(&w);
    listener_free(w.l);
    w.l = NULL;
    run(&w);
    assert_int_equal(w.st, STATUS_CONNECTION);
    assert_non_null(strstr(w.detail, "cannot connect to 127.0.0.1:"));
    end(&w);
}

TEST(cancelling_skips_the_callback)
{
    struct world w;
    struct oneshot *e;

    begin(&w);
    w.mode = IS_SILENT;
    e = oneshot_new(w.set, &w.how);
    while (!w.asked)
        uv_run(&w.loop, UV_RUN_ONCE);
    oneshot_free(e);
    oneshot_free(NULL);
    end(&w);
    assert_int_equal(w.ends, 0);
}
