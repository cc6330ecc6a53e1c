/* test_link_silence.c - a request keeps waiting on a slow link, but is retried
 * if the node is silent.
 *
 * The test controls the client's clock, its ticks, and the number of bytes that
 * the link has delivered. */
#include "tests/unit/client/fixture.h"

#include <stdio.h>

#include "client/stream/watch.h"
#include "proto/codec/report.h"

enum { LOOK_MS = 100, TICK_MS = 10, ATTEMPT_MS = 1000, WATCH_MS = 4000 };
enum { PIECE = 1000, LARGE = 100 * PIECE };

static uint64_t clock_ms;
static uint64_t carried; /* bytes delivered to the node */

uint64_t held_now(const uv_loop_t *loop) __asm__("__wrap_uv_now");
uint64_t held_hrtime(void) __asm__("__wrap_uv_hrtime");
uint64_t held_delivered(const struct conn *c) __asm__("__wrap_conn_delivered");

uint64_t held_now(const uv_loop_t *loop UNUSED)
{
    return clock_ms;
}

uint64_t held_hrtime(void)
{
    return clock_ms * 1000000;
}

uint64_t held_delivered(const struct conn *c)
{
    return MIN_OF(carried, conn_accepted(c));
}

static struct fixture *t;
static struct fake_node *node;
static struct link *line;
static struct buf coming; /* what the node has yet to send */
static const char zeros[1 << 20];

/* Connects to one fake node, which replies only when the test makes it. */
static int connect_to_node(void **state UNUSED)
{
    struct coat_options o = COAT_OPTIONS;

    clock_ms = 1000000;
    carried = UINT64_MAX;
    o.timeout = 600000;
    t = calloc(1, sizeof *t);
    start(t, 1, o);
    assert_int_equal(set(t, "k", "v").status, COAT_OK);
    node = &t->f.nodes[0];
    node->mode = FAKE_HOLD;
    line = peer_up_link(t->c->peers);
    uv_timer_stop(&t->c->tick);
    t->c->ticking = true;
    return 0;
}

static int disconnect(void **state UNUSED)
{
    buf_release(&coming);
    /* Drop the connection first, or the node would write its held replies into
     * the middle of a frame. */
    fake_break(node);
    stop(t);
    return 0;
}

static void pass(unsigned ms)
{
    for (unsigned i = 0; i < ms / TICK_MS; i++) {
        clock_ms += TICK_MS;
        if (clock_ms % LOOK_MS == 0)
            links_check(t->c);
        t->c->ticks++;
        flows_tick(t->c);
    }
}

/* Sends a get that the node leaves unanswered, and returns its ID. */
static uint64_t ask(struct answer *a)
{
    unsigned held = node->n_held;

    assert_int_equal(coat_get(t->c, COAT_STR("k"), NULL,
                              a ? answer_take : NULL, a),
                     COAT_OK);
    while (node->n_held == held)
        uv_run(&t->loop, UV_RUN_ONCE);
    return node->held[held].header.id;
}

/* Submits a write to a unique key without running the loop, and returns its
 * ID. */
static uint64_t put(size_t size)
{
    char key[32];

    snprintf(key, sizeof key, "w%u", t->c->outstanding);
    assert_int_equal(coat_set(t->c, COAT_STR(key), COAT_BYTES(zeros, size),
                              NULL, NULL, NULL),
                     COAT_OK);
    return (line->queue.last ? line->queue.last : line->sent.last)->id;
}

static bool stays(uint64_t id)
{
    const struct request *r = calls_find(&t->c->calls, id);

    return r && r->link == line && r->attempts <= 1 &&
           (r->place == REQUEST_SENT || r->place == REQUEST_QUEUED);
}

static void frame_comes(struct frame_header header, struct buf *payload)
{
    struct slice s = buf_slice(payload);

    frame_encode(buf_grow(&coming, FRAME_HEADER_SIZE), &header, &s, 1);
    buf_append(&coming, s.data, s.size);
    buf_release(payload);
}

static void reply_comes(uint64_t id, size_t size)
{
    struct get_reply m = {.value = slice_of(zeros, size)};
    struct buf b = {0};

    get_reply_encode(&m, &b);
    frame_comes((struct frame_header){.id = id, .type = MESSAGE_GET_REPLY,
                                      .kind = FRAME_REPLY},
                &b);
}

/* Delivers up to `size` bytes of `coming` to the client. */
static void arrive(size_t size)
{
    const struct conn *conn = dialer_conn(line->dialer);
    size_t n = MIN_OF(size, coming.size);
    uint64_t goal = conn_received(conn) + n;

    buf_append(conn_begin_bytes(node->conns[0]), coming.data, n);
    conn_end_bytes(node->conns[0]);
    buf_consume(&coming, n);
    while (conn_received(conn) < goal)
        uv_run(&t->loop, UV_RUN_ONCE);
}

static void trickle(unsigned ms)
{
    for (unsigned i = 0; i < ms / LOOK_MS; i++) {
        arrive(PIECE);
        pass(LOOK_MS);
    }
}

static void drain(unsigned ms)
{
    for (unsigned i = 0; i < ms / LOOK_MS; i++) {
        carried += PIECE;
        pass(LOOK_MS);
    }
}

static void goes_after(uint64_t id, unsigned ms)
{
    pass(ms - LOOK_MS);
    assert_true(stays(id));
    pass(2 * LOOK_MS);
    assert_false(stays(id));
}

/* ---- replies ---- */

#define FIXTURE_TEST(f) TEST_WITH(f, connect_to_node, disconnect)

/* Breaks if a value that takes over a second to arrive is never received, or
 * the requests queued after it are sent twice. */
FIXTURE_TEST(a_reply_that_is_arriving_is_waited_for)
{
    struct answer a = {0};
    uint64_t before = ask(NULL), id = ask(&a), behind;

    reply_comes(id, LARGE);
    trickle(2 * ATTEMPT_MS);
    behind = ask(NULL);
    trickle(3 * ATTEMPT_MS);
    assert_true(stays(before) && stays(id) && stays(behind));
    arrive(SIZE_MAX);
    assert_int_equal(a.status, COAT_OK);
    assert_int_equal(a.size, LARGE);
    assert_int_equal(a.attempts, 1);
    goes_after(behind, ATTEMPT_MS);
    assert_false(stays(before));
}

static void progress_comes(uint32_t entry)
{
    struct buf b = {0};

    buf_u32(&b, entry);
    frame_comes(
        (struct frame_header){.type = MESSAGE_PROGRESS, .kind = FRAME_ONEWAY},
        &b);
    arrive(SIZE_MAX);
}

static uint32_t group_asked(void)
{
    return t->c->routes.map->groups[engine_group_of(t->c, line->sent.last)].id;
}

/* Breaks if a backlog gets copies, or a node that was busy is never left. */
FIXTURE_TEST(a_request_stays_while_its_group_makes_progress)
{
    uint64_t id = ask(NULL);

    for (unsigned i = 0; i < 8; i++) {
        pass(ATTEMPT_MS / 2);
        assert_true(stays(id));
        progress_comes(group_asked());
    }
    goes_after(id, ATTEMPT_MS);
}

/* Breaks if a node that serves others holds a request that it cannot serve. */
FIXTURE_TEST(progress_of_other_work_does_not_count)
{
    uint64_t id = ask(NULL);

    pass(ATTEMPT_MS / 2);
    progress_comes(group_asked() + 1);
    progress_comes(group_asked() | PROGRESS_STALE);
    progress_comes(INT32_MAX);
    goes_after(id, ATTEMPT_MS / 2);
}

/* Breaks if the client keeps waiting for a node that stalls in mid-reply. */
FIXTURE_TEST(a_reply_that_stands_still_is_silence)
{
    uint64_t id = ask(NULL);

    reply_comes(id, LARGE);
    trickle(2 * ATTEMPT_MS);
    goes_after(id, ATTEMPT_MS);
}

/* Breaks if the last gets of a long pipeline are sent twice. */
FIXTURE_TEST(replies_to_older_requests_extend_the_wait)
{
    uint64_t id;

    for (unsigned i = 0; i < 10; i++)
        reply_comes(ask(NULL), (size_t)5 * PIECE);
    id = ask(NULL);
    trickle(4 * ATTEMPT_MS);
    assert_true(stays(id));
}

/* Keeps answering later gets, so that each link check finds a reply of `size`
 * bytes half received. Returns the milliseconds until request `id` is
 * retried. */
static unsigned stay_among_replies(uint64_t id, size_t size)
{
    unsigned ms = 0;

    while (stays(id) && ms < 10 * ATTEMPT_MS) {
        reply_comes(ask(NULL), size);
        arrive(coming.size - size / 2);
        pass(LOOK_MS);
        ms += LOOK_MS;
    }
    return ms;
}

/* Breaks if the client waits for one group's silent leader as long as other
 * groups reply. */
FIXTURE_TEST(small_replies_of_later_requests_do_not_count)
{
    assert_int_equal(stay_among_replies(ask(NULL), PIECE),
                     ATTEMPT_MS + LOOK_MS);
}

FIXTURE_TEST(large_ones_count_only_until_its_time_is_over)
{
    assert_int_equal(stay_among_replies(ask(NULL), LARGE),
                     2 * (ATTEMPT_MS + LOOK_MS));
}

/* ---- requests ---- */

static void narrow(void)
{
    carried = conn_accepted(dialer_conn(line->dialer));
}

/* Breaks if pipelined writes are resent while their first copies are still
 * queued. */
FIXTURE_TEST(a_backlog_that_drains_is_waited_for)
{
    uint64_t sent, queued;

    narrow();
    (void)put(LARGE);
    sent = put(1);
    while (!line->queue.count)
        (void)put(sizeof zeros);
    queued = put(1);
    drain(5 * ATTEMPT_MS);
    assert_true(stays(sent) && stays(queued));
    assert_false(peer_is_suspect(t->c, line->peer));
    /* Once the link stops delivering, the request must be retried. */
    goes_after(sent, ATTEMPT_MS);
    assert_false(stays(queued));
}

/* Breaks if the client waits for a stopped node as long as its kernel accepts
 * bytes. */
FIXTURE_TEST(what_drains_behind_a_request_does_not_count)
{
    uint64_t id;

    narrow();
    id = put(1);
    (void)put(LARGE);
    drain(ATTEMPT_MS);
    assert_true(stays(id));
    drain(LOOK_MS);
    assert_false(stays(id));
}

/* Breaks if a node counts as silent because it stops reading while it sends a
 * large reply. */
FIXTURE_TEST(a_queue_waits_behind_a_large_reply)
{
    uint64_t queued;

    reply_comes(ask(NULL), LARGE);
    conn_pause(node->conns[0]);
    narrow();
    while (line->queue.count < 48) /* more than the socket buffers hold */
        (void)put(sizeof zeros);
    queued = put(1);
    trickle(3 * ATTEMPT_MS);
    goes_after(queued, ATTEMPT_MS);
}

/* ---- watches ---- */

static unsigned changes;

static void on_event(const struct coat_event *e, void *user UNUSED)
{
    changes += e->value.size == LARGE;
}

static void on_end(enum coat_status status, const char *detail UNUSED,
                   void *user UNUSED)
{
    assert_int_equal(status, COAT_CANCELLED);
}

/* Starts a watch, waits until it is established, and returns its request ID. */
static uint64_t watch(void)
{
    struct coat_watch_options o = COAT_WATCH_OPTIONS;
    struct coat_watch *w;

    o.key = COAT_STR("k");
    changes = 0;
    assert_int_equal(coat_watch_start(t->c, &o, on_event, on_end, NULL, &w),
                     COAT_OK);
    pass(LOOK_MS);
    assert_non_null(w->strands);
    while (!w->strands[0]->heard)
        uv_run(&t->loop, UV_RUN_ONCE);
    return w->strands[0]->asked;
}

static void part_comes(uint64_t id)
{
    struct watch_event e = {.kind = CHANGE_PUT, .key = slice_str("k"),
                            .value = slice_of(zeros, LARGE), .version = 100};
    struct buf b = {0};

    watch_part_begin(&b);
    watch_event_encode(&e, &b);
    watch_part_end(&b, 0, e.version, 1, 1);
    frame_comes((struct frame_header){.id = id, .type = MESSAGE_WATCH_PART,
                                      .kind = FRAME_PART},
                &b);
}

/* Breaks if a watch never gets past a change that takes over 4 s to arrive, and
 * restarts the other watches on its connection. */
FIXTURE_TEST(a_part_that_is_arriving_is_waited_for)
{
    uint64_t id = watch(), other = watch();

    pass(2 * ATTEMPT_MS);
    reply_comes(ask(NULL), 1); /* a get shares the connection */
    arrive(SIZE_MAX);
    part_comes(id);
    trickle(2 * WATCH_MS);
    assert_true(stays(id) && stays(other));
    arrive(SIZE_MAX);
    assert_int_equal(changes, 1);
}

FIXTURE_TEST(a_part_that_stands_still_is_silence)
{
    uint64_t id = watch();

    part_comes(id);
    trickle(WATCH_MS);
    goes_after(id, WATCH_MS);
}

/* Breaks if a busy watch makes a request spend its whole timeout on a silent
 * leader. */
FIXTURE_TEST(parts_count_for_half_of_a_requests_time)
{
    uint64_t watching = watch(), id;

    t->c->settings.timeout = MS((uint64_t)6 * ATTEMPT_MS);
    id = ask(NULL);
    part_comes(watching);
    trickle(3 * ATTEMPT_MS);
    assert_true(stays(id));
    trickle(LOOK_MS);
    assert_false(stays(id));
    assert_true(stays(watching));
}

/* Breaks if a stalled watch is not retried while other requests get replies. */
FIXTURE_TEST(a_silent_watch_is_left_among_large_replies)
{
    uint64_t id = watch();

    assert_in_range(stay_among_replies(id, LARGE), WATCH_MS,
                    WATCH_MS + ATTEMPT_MS + 2 * LOOK_MS);
}
