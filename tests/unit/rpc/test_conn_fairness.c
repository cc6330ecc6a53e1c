/* test_conn_fairness.c - the order in which connections are read. */
#include "tests/unit/rpc/bench.h"

#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "rpc/conn_private.h"
#include "rpc/net/tcp.h"

enum { CONNS = 6 };

struct crowd {
    struct conn *conns[CONNS];
    /* Frames read per connection, and in the latest loop iteration. */
    unsigned frames[CONNS], served;
};

static unsigned place_in(const struct crowd *m, const struct conn *c)
{
    unsigned i = 0;

    while (m->conns[i] != c)
        i++;
    return i;
}

/* Each frame takes longer than a whole iteration's read budget. */
static void crowd_on_frame(struct conn *c, const struct frame_header *h,
                           struct slice payload)
{
    struct crowd *m = conn_user(c);
    uint64_t until = uv_hrtime() + 2000000;

    (void)h;
    (void)payload;
    while (uv_hrtime() < until)
        continue;
    m->frames[place_in(m, c)]++;
    m->served++;
}

static void crowd_on_close(struct conn *c, enum status why, const char *detail)
{
    (void)c;
    (void)why;
    (void)detail;
}

/* Breaks if busy clients starve other work on the loop, such as heartbeats, or
 * the sockets that the kernel reports first starve the rest.
 *
 * Fairness is counted in reads, so each read must get a whole frame. The test
 * uses socket pairs because TCP's window would split frames. */
TEST(reading_ends_in_time_and_everybody_has_a_turn)
{
    enum { FRAMES = 12, AHEAD = 2 };
    static const struct conn_events events = {crowd_on_frame, NULL,
                                              crowd_on_close};
    static uint8_t value[READ_SIZE - FRAME_HEADER_SIZE];
    struct conn_options o = conn_options_default();
    struct conn_set *set;
    struct crowd m = {0};
    struct buf f = {0};
    uv_loop_t loop;
    unsigned sent[CONNS] = {0};
    int fds[CONNS][2];

    rules_begin();
    assert_int_equal(uv_loop_init(&loop), 0);
    o.reading_ms = 1;
    set = conn_set_new(&loop, o);
    put_frame(&f, FRAME_REQUEST, MESSAGE_SET, 1, slice_of(value, sizeof value));
    for (unsigned i = 0; i < CONNS; i++) {
        assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, fds[i]), 0);
        m.conns[i] =
            conn_new(set, tcp_adopt(&loop, fds[i][0], false), &events, &m);
    }
    for (unsigned all = 0; all < CONNS * FRAMES; all += m.served) {
        unsigned least = FRAMES, most = 0;
        for (unsigned i = 0; i < CONNS; i++)
            for (; sent[i] < MIN_OF(m.frames[i] + AHEAD, (unsigned)FRAMES);
                 sent[i]++)
                raw_send(fds[i][1], buf_slice(&f));
        conn_set_flush(set);
        m.served = 0;
        uv_run(&loop, UV_RUN_ONCE);
        assert_true(m.served <= 1);
        for (unsigned i = 0; i < CONNS; i++) {
            least = MIN_OF(least, m.frames[i]);
            most = MAX_OF(most, m.frames[i]);
        }
        assert_true(most - least <= 2);
    }
    conn_set_free(set);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
    for (unsigned i = 0; i < CONNS; i++)
        close(fds[i][1]);
    buf_release(&f);
    rules_end();
}

enum { MANY = 3000, IN_A_TURN = 200, READING_MS = 600000 };

/* A stream that always has a byte to read. */
struct talker {
    struct stream stream;
    struct conn *conn;
    bool reading;
    unsigned reads;
};

struct talkers {
    uv_loop_t loop;
    struct conn_set *set;
    struct talker all[MANY];
};

static enum status talker_start(struct stream *s)
{
    CONTAINER_OF(s, struct talker, stream)->reading = true;
    return STATUS_OK;
}

static void talker_stop(struct stream *s)
{
    CONTAINER_OF(s, struct talker, stream)->reading = false;
}

static size_t talker_heard(struct conn *c, struct slice bytes, size_t *wanted)
{
    struct talker *t = conn_user(c);

    *wanted = 1;
    t->reads++;
    return bytes.size;
}

static struct talkers *talkers_new(void)
{
    static const struct stream_ops ops = {.read_start = talker_start,
                                          .read_stop = talker_stop,
                                          .close = talker_stop};
    static const struct conn_events events = {.on_bytes = talker_heard,
                                              .on_close = crowd_on_close};
    struct talkers *m = xcalloc(1, sizeof *m);
    struct conn_options o = conn_options_default();

    assert_int_equal(uv_loop_init(&m->loop), 0);
    o.reading_ms = READING_MS;
    m->set = conn_set_new(&m->loop, o);
    for (struct talker *t = m->all; t < m->all + MANY; t++) {
        t->stream.ops = &ops;
        t->conn = conn_new(m->set, &t->stream, &events, t);
    }
    return m;
}

static void talkers_free(struct talkers *m)
{
    conn_set_free(m->set);
    for (struct talker *t = m->all; t < m->all + MANY; t++)
        t->stream.events->on_closed(&t->stream);
    uv_run(&m->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&m->loop), 0);
    free(m);
}

/* Simulates a poll whose budget ends after IN_A_TURN reads, then flushes.
 * Returns the number of streams polled. */
static unsigned turn(struct talkers *m)
{
    unsigned polled = 0, read = 0;

    for (struct talker *t = m->all; t < m->all + MANY; t++) {
        size_t size;
        uint8_t *at;
        if (!t->reading)
            continue;
        polled++;
        at = t->stream.events->on_space(&t->stream, &size);
        if (!at)
            continue;
        *at = 'x';
        t->stream.events->on_bytes(&t->stream, at, 1);
        if (++read == IN_A_TURN)
            m->set->reading_since -= UINT64_C(1000000) * READING_MS;
    }
    assert_true(read > 0);
    conn_set_flush(m->set);
    return polled;
}

/* Would break: with thousands of busy clients most of a node's time would go
 * into polling them. */
TEST(a_long_queue_is_parked_in_order)
{
    struct talkers *m = talkers_new();
    unsigned least = 0;

    assert_int_equal(turn(m), MANY);
    for (unsigned i = 0; i < 100; i++) {
        unsigned most = 0;
        assert_true(turn(m) <= CALLED_MAX + WAITING_MAX + IN_A_TURN);
        least = UINT32_MAX;
        for (const struct talker *t = m->all; t < m->all + MANY; t++) {
            least = MIN_OF(least, t->reads);
            most = MAX_OF(most, t->reads);
        }
        assert_true(most - least <= 2);
    }
    assert_true(least >= 4);
    talkers_free(m);
}

/* Breaks if a paused or closed connection blocks the queue forever. */
TEST(pausing_or_closing_leaves_the_queue)
{
    struct talkers *m = talkers_new();
    unsigned before[MANY];

    turn(m);
    /* After the second turn, each stage of the read queue has connections. */
    turn(m);
    for (unsigned i = 0; i < MANY; i++) {
        before[i] = m->all[i].reads;
        if (i % 3 == 0)
            conn_pause(m->all[i].conn);
        else if (i % 3 == 1)
            conn_close(m->all[i].conn, STATUS_CLOSED, NULL);
    }
    for (unsigned i = 0; i < 20; i++)
        turn(m);
    for (unsigned i = 0; i < MANY; i++) {
        assert_int_equal(m->all[i].reads > before[i], i % 3 == 2);
        if (i % 3 == 0)
            conn_resume(m->all[i].conn);
    }
    for (unsigned i = 0; i < 30; i++)
        turn(m);
    for (unsigned i = 0; i < MANY; i++)
        assert_int_equal(m->all[i].reads > before[i], i % 3 != 1);
    talkers_free(m);
}
