/* test_dialer.c - one outgoing connection: up, down, again. */
#include "tests/unit/rpc/bench.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "rpc/dialer.h"
#include "rpc/net/lookup.h"
#include "rpc/net/tcp.h"
#include "tests/unit/rpc/own_port.h"
#include "tests/unit/rpc/resolver.h"

/* A dialer, and a listener it may reach. */
struct wire {
    uv_loop_t loop;
    struct conn_set *set; /* the dialer's */
    struct listener *l;
    struct stream *accepted; /* the last one; nobody reads it */
    unsigned accepts;
    struct dialer *d;
    unsigned ups, downs, fails, frames;
    enum status why;
    char detail[400];
    bool stop_on_up; /* free the dialer in on_up */
    bool refused;    /* by each frame */
};

static void on_up(struct dialer *d, struct conn *c)
{
    struct wire *w = dialer_user(d);

    assert_int_equal(w->ups, w->downs); /* they alternate */
    assert_ptr_equal(dialer_conn(d), c);
    w->ups++;
    if (w->stop_on_up) {
        dialer_free(d);
        w->d = NULL;
    }
}

static void on_frame(struct dialer *d, const struct frame_header *header,
                     struct slice payload)
{
    struct wire *w = dialer_user(d);

    assert_true(header->id == 3);
    assert_true(slice_equal(payload, slice_str("hi")));
    w->frames++;
    if (w->refused)
        dialer_refused(d);
}

static void on_down(struct dialer *d, enum status why, const char *detail)
{
    struct wire *w = dialer_user(d);

    assert_null(dialer_conn(d));
    w->downs++;
    assert_int_equal(w->ups, w->downs);
    w->why = why;
    snprintf(w->detail, sizeof w->detail, "%s", detail);
}

static void on_failed(struct dialer *d, enum status why, const char *detail)
{
    struct wire *w = dialer_user(d);

    assert_int_equal(dialer_state(d), DIALER_WAITING);
    w->fails++;
    w->why = why;
    snprintf(w->detail, sizeof w->detail, "%s", detail);
}

static const struct dialer_events events = {
    .on_up = on_up,
    .on_frame = on_frame,
    .on_down = on_down,
    .on_failed = on_failed,
};

static void on_accept(struct listener *l, struct stream *s, void *user)
{
    struct wire *w = user;

    (void)l;
    s->events = NULL;
    w->accepted = s;
    w->accepts++;
}

static struct listener *listen_at(struct wire *w, uint16_t port)
{
    struct listener_options lo = {
        .address = {.host = "127.0.0.1", .port = port}, .conns_max = 1000};
    char error[LISTENER_ERROR_SIZE];
    struct listener *l = listener_new(&w->loop, &lo, on_accept, w, error);

    assert_non_null(l);
    return l;
}

static void wire_open(struct wire *w, const char *host)
{
    struct dialer_options o;
    struct address a = {0};

    memset(w, 0, sizeof *w);
    rules_begin();
    assert_int_equal(uv_loop_init(&w->loop), 0);
    w->set = conn_set_new(&w->loop, conn_options_default());
    w->l = listen_at(w, own_port());
    snprintf(a.host, sizeof a.host, "%s", host);
    a.port = listener_address(w->l)->port;
    o = dialer_options_default(&a, 1);
    o.backoff_min = MS(1);
    o.backoff_max = MS(4);
    w->d = dialer_new(w->set, &o, &events, w);
    assert_int_equal(dialer_state(w->d), DIALER_STOPPED);
}

static void hang_up(struct wire *w)
{
    w->accepted->ops->close(w->accepted);
    w->accepted = NULL;
}

static void wire_close(struct wire *w)
{
    dialer_free(w->d);
    conn_set_free(w->set);
    listener_free(w->l);
    if (w->accepted)
        hang_up(w);
    uv_run(&w->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&w->loop), 0);
    rules_end();
}

#define WIRE_UNTIL(w, condition)                                               \
    do {                                                                       \
        while (!(condition))                                                   \
            uv_run(&(w)->loop, UV_RUN_ONCE);                                   \
    } while (0)

/* Both ends: `n` times up here and accepted there. */
static void until_up(struct wire *w, unsigned n)
{
    WIRE_UNTIL(w, w->ups == n && w->accepts == n);
}

static void find_timer(uv_handle_t *h, void *arg)
{
    uv_timer_t **found = arg;

    if (h->type != UV_TIMER || !uv_is_active(h))
        return;
    assert_null(*found);
    *found = (uv_timer_t *)h;
}

/* Once the dialer is in this state its time there is over; gives how much it
 * had left. A short limit would also end what has to succeed. No turn waits: a
 * timer that is due runs before the poll, which would then wait for nothing. */
static duration time_out(struct wire *w, enum dialer_state in)
{
    uv_timer_t *timer = NULL;
    duration left;

    while (dialer_state(w->d) != in)
        uv_run(&w->loop, UV_RUN_NOWAIT);
    uv_walk(&w->loop, find_timer, &timer);
    assert_non_null(timer);
    left = MS(uv_timer_get_due_in(timer));
    assert_int_equal(uv_timer_start(timer, timer->timer_cb, 0, 0), 0);
    uv_run(&w->loop, UV_RUN_NOWAIT);
    return left;
}

TEST(it_connects_and_carries_frames)
{
    struct buf f = {0};
    struct wire w;
    size_t taken = 0;

    wire_open(&w, "127.0.0.1");
    dialer_start(w.d);
    assert_int_equal(w.ups, 0); /* never from inside the call */
    dialer_start(w.d);          /* repeating is harmless */
    until_up(&w, 1);
    assert_int_equal(dialer_state(w.d), DIALER_UP);
    put_frame(&f, FRAME_REPLY, MESSAGE_GET_REPLY, 3, slice_str("hi"));
    assert_int_equal(
        w.accepted->ops->try_write(w.accepted, buf_slice(&f), &taken),
        STATUS_OK);
    WIRE_UNTIL(&w, w.frames == 1);
    buf_release(&f);
    wire_close(&w);
}

TEST(a_lost_connection_comes_back)
{
    struct wire w;

    wire_open(&w, "127.0.0.1");
    dialer_start(w.d);
    for (unsigned i = 1; i <= 5; i++) {
        until_up(&w, i);
        hang_up(&w);
        WIRE_UNTIL(&w, w.downs == i);
        assert_int_equal(w.why, STATUS_CLOSED);
    }
    until_up(&w, 6);
    assert_int_equal(w.fails, 0);
    wire_close(&w);
}

/* Who accepts and hangs up at once (a full node, another cluster) must not be
 * dialled without pause; only an answer shows that it is well again. */
TEST(pauses_grow_until_a_frame_arrives)
{
    struct buf f = {0};
    struct wire w;
    size_t taken = 0;

    wire_open(&w, "127.0.0.1");
    dialer_start(w.d);
    until_up(&w, 1);
    assert_int_equal(dialer_pause(w.d).ms, 1);
    hang_up(&w);
    until_up(&w, 2);
    assert_int_equal(dialer_pause(w.d).ms, 2);
    hang_up(&w);
    until_up(&w, 3);
    assert_int_equal(dialer_pause(w.d).ms, 4);
    hang_up(&w);
    until_up(&w, 4);
    assert_int_equal(dialer_pause(w.d).ms, 4);
    put_frame(&f, FRAME_REPLY, MESSAGE_GET_REPLY, 3, slice_str("hi"));
    assert_int_equal(
        w.accepted->ops->try_write(w.accepted, buf_slice(&f), &taken),
        STATUS_OK);
    w.refused = true;
    WIRE_UNTIL(&w, w.frames == 1);
    assert_int_equal(dialer_pause(w.d).ms, 4);
    assert_int_equal(
        w.accepted->ops->try_write(w.accepted, buf_slice(&f), &taken),
        STATUS_OK);
    w.refused = false;
    WIRE_UNTIL(&w, w.frames == 2);
    assert_int_equal(dialer_pause(w.d).ms, 1);
    buf_release(&f);
    wire_close(&w);
}

/* Nobody there: said with the address, tried again, found when it comes. */
TEST(it_goes_on_trying_until_somebody_listens)
{
    char expected[100];
    uint16_t port;
    struct wire w;

    wire_open(&w, "127.0.0.1");
    port = listener_address(w.l)->port;
    listener_free(w.l);
    w.l = NULL;
    dialer_start(w.d);
    assert_int_equal(w.fails, 0);
    WIRE_UNTIL(&w, w.fails >= 3);
    assert_int_equal(w.why, STATUS_CONNECTION);
    snprintf(expected, sizeof expected,
             "cannot connect to 127.0.0.1:%u: connection refused", port);
    assert_string_equal(w.detail, expected);
    w.l = listen_at(&w, port);
    until_up(&w, 1);
    assert_int_equal(w.downs, 0);
    wire_close(&w);
}

/* The listener has 127.0.0.1 only: where the name gives ::1 first, the second
 * address has to be tried. */
TEST(a_name_is_looked_up_without_blocking)
{
    struct wire w;

    wire_open(&w, "localhost");
    dialer_start(w.d);
    uv_run(&w.loop, UV_RUN_NOWAIT);
    assert_int_not_equal(dialer_state(w.d), DIALER_STOPPED);
    until_up(&w, 1);
    assert_int_equal(w.fails, 0);
    wire_close(&w);
}

TEST(a_name_that_is_none_fails_and_is_tried_again)
{
    struct wire w;

    wire_open(&w, NO_SUCH_HOST);
    dialer_start(w.d);
    WIRE_UNTIL(&w, w.fails == 2);
    assert_non_null(strstr(w.detail, "cannot connect to " NO_SUCH_HOST ":"));
    wire_close(&w);
}

/* The name's lookup answers when the dialer is gone. Broken: the loop would
 * wait for a name server. */
TEST(freeing_during_a_lookup_is_clean)
{
    struct wire w;

    resolver_hold();
    wire_open(&w, "hang");
    dialer_start(w.d);
    while (dialer_state(w.d) != DIALER_RESOLVING)
        uv_run(&w.loop, UV_RUN_NOWAIT);
    dialer_free(w.d);
    w.d = NULL;
    wire_close(&w);
    resolver_let_go();
    assert_int_equal(w.ups, 0);
    assert_int_equal(w.fails, 0);
}

/* Broken: a name server that needs longer than a try has would be asked again
 * and again, and never heard. */
TEST(a_name_that_takes_longer_than_a_try_is_used)
{
    struct dialer_options o;
    struct address a = {.host = "late"};
    struct wire w;

    resolver_hold();
    wire_open(&w, "127.0.0.1");
    a.port = listener_address(w.l)->port;
    o = dialer_options_default(&a, 1);
    o.connect_timeout = MS(100000);
    o.backoff_min = o.backoff_max = MS(600000); /* unless it is found */
    dialer_free(w.d);
    w.d = dialer_new(w.set, &o, &events, &w);
    dialer_start(w.d);
    assert_in_range(time_out(&w, DIALER_RESOLVING).ms, 1, 100000);
    assert_int_equal(w.fails, 1);
    assert_non_null(strstr(w.detail, "its name is still being looked up"));
    assert_int_equal(w.why, STATUS_TIMEOUT);
    dialer_start(w.d); /* in a hurry */
    time_out(&w, DIALER_RESOLVING);
    assert_int_equal(w.fails, 2);
    resolver_let_go();
    until_up(&w, 1);
    assert_int_equal(resolver_asked("late"), 1);
    wire_close(&w);
}

static void on_found(const struct lookup_found *found, void *user)
{
    *(bool *)user = found->n > 0;
}

TEST(a_redial_checks_its_address_afterwards)
{
    const char *why = NULL;
    bool found = false;
    struct wire w;

    resolver_let_go();
    wire_open(&w, "late-redial");
    dialer_start(w.d);
    until_up(&w, 1);
    resolver_hold();
    hang_up(&w);
    until_up(&w, 2);
    /* Shares the dialer's lookup, which confirms the address. */
    assert_non_null(lookup_new(&w.loop, "late-redial", on_found, &found, &why));
    resolver_let_go();
    WIRE_UNTIL(&w, found);
    uv_run(&w.loop, UV_RUN_NOWAIT);
    assert_non_null(dialer_conn(w.d));
    assert_int_equal(w.downs, 1);
    resolver_hold();
    hang_up(&w);
    until_up(&w, 3);
    resolver_late = "127.0.0.2"; /* another host has the old address */
    resolver_let_go();
    WIRE_UNTIL(&w, w.downs == 3);
    wire_close(&w);
    resolver_late = "127.0.0.1";
}

TEST(a_late_answer_replaces_the_known_address)
{
    struct lookup_found found;
    struct wire w;

    resolver_let_go();
    resolver_late = "127.0.0.2";
    lookup_wait("late-moved", &found);
    resolver_hold();
    lookup_wait("late-moved", &found); /* remembered, so it returns */
    wire_open(&w, "late-moved");
    dialer_start(w.d);
    WIRE_UNTIL(&w, w.fails);
    assert_int_equal(w.why, STATUS_CONNECTION);
    resolver_late = "127.0.0.1";
    resolver_let_go();
    until_up(&w, 1);
    wire_close(&w);
}

TEST(a_deleted_name_is_forgotten)
{
    struct lookup_found found;
    struct wire w;

    resolver_let_go();
    resolver_late = "127.0.0.2";
    lookup_wait("late-deleted", &found);
    resolver_late = NULL;
    wire_open(&w, "late-deleted");
    dialer_start(w.d);
    WIRE_UNTIL(&w, strstr(w.detail, "no such host"));
    assert_false(lookup_recent("late-deleted", &found));
    wire_close(&w);
    resolver_late = "127.0.0.1";
}

/* Stopping and starting at once: the old connection's end must be told before
 * the new one's beginning, or the owner fails the new one's requests. */
TEST(stop_and_start_keep_their_order)
{
    struct wire w;

    wire_open(&w, "127.0.0.1");
    dialer_start(w.d);
    until_up(&w, 1);
    dialer_stop(w.d);
    assert_int_equal(dialer_state(w.d), DIALER_STOPPED);
    assert_int_equal(w.downs, 0);
    assert_null(dialer_conn(w.d));
    hang_up(&w);
    dialer_start(w.d);
    until_up(&w, 2);
    assert_int_equal(w.downs, 1);
    assert_int_equal(w.why, STATUS_CANCELLED);
    assert_int_equal(w.fails, 0);
    wire_close(&w);
}

TEST(a_stopped_dialer_stays_stopped)
{
    struct wire w;

    wire_open(&w, "127.0.0.1");
    dialer_stop(w.d);
    dialer_start(w.d);
    dialer_stop(w.d);
    listener_free(w.l);
    w.l = NULL;
    uv_run(&w.loop, UV_RUN_DEFAULT); /* nothing keeps the loop */
    assert_int_equal(w.ups, 0);
    assert_int_equal(dialer_state(w.d), DIALER_STOPPED);
    wire_close(&w);
}

/* A host was renumbered: the connection moves without a restart. */
TEST(moving_connects_to_the_new_address)
{
    struct listener *other;
    struct wire w;

    wire_open(&w, "127.0.0.1");
    other = listen_at(&w, own_port());
    dialer_move(w.d, listener_address(w.l)); /* stopped: only remembered */
    assert_int_equal(dialer_state(w.d), DIALER_STOPPED);
    dialer_start(w.d);
    until_up(&w, 1);
    hang_up(&w);
    dialer_move(w.d, listener_address(other));
    until_up(&w, 2);
    assert_int_equal(listener_count(other), 1);
    assert_int_equal(w.downs, 1);
    assert_true(address_equal(dialer_address(w.d), listener_address(other)));
    listener_free(other);
    wire_close(&w);
}

TEST(freeing_inside_on_up_is_clean)
{
    struct wire w;

    wire_open(&w, "127.0.0.1");
    w.stop_on_up = true;
    dialer_start(w.d);
    until_up(&w, 1);
    wire_close(&w);
    assert_int_equal(w.downs, 0); /* no callback after free */
}

/* A socket that never accepts, with its queue full: the system drops further
 * attempts in silence, like a firewall. */
static int deaf_socket(uint16_t *port, int *fillers, unsigned n)
{
    struct sockaddr_in at = {.sin_family = AF_INET,
                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof at;
    int fd = socket(AF_INET, SOCK_STREAM, 0);

    assert_int_equal(bind(fd, (struct sockaddr *)&at, sizeof at), 0);
    assert_int_equal(listen(fd, 0), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&at, &size), 0);
    *port = ntohs(at.sin_port);
    for (unsigned i = 0; i < n; i++) {
        fillers[i] = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
        if (connect(fillers[i], (struct sockaddr *)&at, sizeof at))
            assert_int_equal(errno, EINPROGRESS);
    }
    return fd;
}

TEST(no_answer_ends_a_try)
{
    struct dialer_options o;
    struct address a = {.host = "127.0.0.1"};
    struct wire w;
    int fillers[4];
    int deaf;

    wire_open(&w, "127.0.0.1");
    deaf = deaf_socket(&a.port, fillers, 4);
    o = dialer_options_default(&a, 1);
    o.connect_timeout = MS(5);
    dialer_free(w.d);
    w.d = dialer_new(w.set, &o, &events, &w);
    dialer_start(w.d);
    WIRE_UNTIL(&w, w.fails == 1);
    assert_non_null(strstr(w.detail, ": no answer in time"));
    assert_int_equal(w.ups, 0);
    close(deaf);
    for (unsigned i = 0; i < 4; i++)
        close(fillers[i]);
    wire_close(&w);
}

/* Broken: of a name with two addresses the first, which says nothing, would use
 * up the time in which the second answers. */
TEST(each_address_has_its_share_of_the_time)
{
    struct listener_options lo = {.address = {.host = "127.0.0.2"},
                                  .conns_max = 9};
    char error[LISTENER_ERROR_SIZE];
    struct dialer_options o;
    struct address a = {.host = "two"};
    struct wire w;
    int fillers[4];
    int deaf;

    wire_open(&w, "127.0.0.1");
    deaf = deaf_socket(&a.port, fillers, 4);
    listener_free(w.l);
    lo.address.port = a.port;
    w.l = listener_new(&w.loop, &lo, on_accept, &w, error);
    assert_non_null(w.l);
    o = dialer_options_default(&a, 1);
    o.connect_timeout = MS(200000);
    dialer_free(w.d);
    w.d = dialer_new(w.set, &o, &events, &w);
    dialer_start(w.d);
    assert_in_range(time_out(&w, DIALER_CONNECTING).ms, 1, 100000);
    until_up(&w, 1);
    assert_int_equal(w.fails, 0);
    close(deaf);
    for (unsigned i = 0; i < 4; i++)
        close(fillers[i]);
    wire_close(&w);
}

static void count_up(struct dialer *d, struct conn *c UNUSED)
{
    ++*(unsigned *)dialer_user(d);
}

static void ignore_down(struct dialer *d UNUSED, enum status why UNUSED,
                        const char *detail UNUSED)
{
}

static void close_at_once(struct listener *l UNUSED, struct stream *s,
                          void *user UNUSED)
{
    s->events = NULL;
    s->ops->close(s);
}

/* Broken: a place is lost with who fails, stops or goes, and the rest of a pool
 * waits for ever. Those that have a place here wait for a name server. */
TEST(dialers_of_a_line_take_turns)
{
    enum { FIRST = DIAL_PLACES_MIN, N = 4 * DIAL_PLACES_MIN };
    static const struct dialer_events counting = {
        .on_up = count_up, .on_frame = on_frame, .on_down = ignore_down};
    struct listener_options lo = {.address = {.host = "127.0.0.1"},
                                  .conns_max = N};
    char error[LISTENER_ERROR_SIZE];
    struct dialer *pool[N];
    struct dial_queue line;
    unsigned ups = 0;
    struct wire w;
    uint16_t port;

    resolver_hold();
    wire_open(&w, "127.0.0.1");
    port = listener_address(w.l)->port;
    listener_free(w.l);
    w.l = NULL;
    dial_queue_init(&line);
    for (unsigned i = 0; i < N; i++) {
        struct address a = {.port = port};
        struct dialer_options o;
        snprintf(a.host, sizeof a.host, "%s", i < FIRST ? "hang" : "127.0.0.1");
        o = dialer_options_default(&a, i);
        o.connect_timeout = MS(600000);
        o.backoff_min = o.backoff_max = MS(600000);
        o.line = &line;
        pool[i] = dialer_new(w.set, &o, &counting, &ups);
        dialer_start(pool[i]);
    }
    WIRE_UNTIL(&w, dialer_state(pool[FIRST - 1]) == DIALER_RESOLVING);
    dialer_start(pool[FIRST]); /* hurrying does not help */
    uv_run(&w.loop, UV_RUN_NOWAIT);
    for (unsigned i = FIRST; i < N; i++)
        assert_int_equal(dialer_state(pool[i]), DIALER_WAITING);
    assert_int_equal(line.placed, FIRST);

    dialer_stop(pool[0]); /* by its place all others fail, one after another */
    WIRE_UNTIL(&w, line.placed == FIRST - 1);
    assert_true(TAILQ_EMPTY(&line.waiting));
    for (unsigned i = 0; i < FIRST; i++)
        dialer_free(pool[i]);
    assert_int_equal(line.placed, 0);

    lo.address.port = port;
    w.l = listener_new(&w.loop, &lo, close_at_once, NULL, error);
    assert_non_null(w.l);
    for (unsigned i = FIRST; i < N; i++)
        dialer_start(pool[i]);
    WIRE_UNTIL(&w, ups == N - FIRST);
    assert_int_equal(line.placed, 0);
    for (unsigned i = FIRST; i < N; i++)
        dialer_free(pool[i]);
    wire_close(&w);
    resolver_let_go();
}
