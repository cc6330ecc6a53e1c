/* test_conn_reserve.c - large messages wait for memory. The streams are mocks.
 * A message is a series of parts, each with a u32 header: its size, plus MORE
 * unless it is the last. */
#include "tests/unit/test.h"

#include "rpc/conn_private.h"

enum { SENDERS = 200, MIB = 1 << 20, BUDGET = 4 * MIB, MORE = 1 << 30 };

static struct sender {
    struct stream stream;
    struct conn *conn;
    struct slice input;
    size_t read, sent; /* of `input` */
    bool reading, closed, ended, evicted, pauses;
    unsigned messages;
} senders[SENDERS];

static uv_loop_t loop;
static struct conn_set *set;
static unsigned count, order[SENDERS], delivered;
static size_t peak;
static struct buf inputs[2];

static struct sender *sender_of(struct stream *s)
{
    return CONTAINER_OF(s, struct sender, stream);
}

static enum status start(struct stream *s)
{
    sender_of(s)->reading = true;
    return STATUS_OK;
}

static void stop(struct stream *s)
{
    sender_of(s)->reading = false;
}

static void close_stream(struct stream *s)
{
    stop(s);
    sender_of(s)->closed = true;
}

static struct stream_look look(struct stream *s)
{
    const struct sender *x = sender_of(s);

    return (struct stream_look){.unread = x->sent - x->read, .ended = x->ended};
}

static size_t parse(struct conn *c, struct slice bytes, size_t *wanted)
{
    struct sender *x = conn_user(c);
    uint32_t header = MORE;

    for (*wanted = 0; header & MORE; *wanted += header % MORE) {
        *wanted += sizeof header;
        if (bytes.size < *wanted)
            return 0;
        header = get_u32(bytes.data + *wanted - sizeof header);
        if (bytes.size < *wanted + header % MORE) {
            *wanted += header % MORE;
            return 0;
        }
    }
    if (x->pauses) {
        conn_pause(c);
        return 0;
    }
    x->messages++;
    order[delivered++ % SENDERS] = (unsigned)(x - senders);
    return *wanted;
}

static void on_overfull(struct conn *c, bool one UNUSED)
{
    ((struct sender *)conn_user(c))->evicted = true;
    conn_close(c, STATUS_BUSY, NULL);
}

static void on_close(struct conn *c UNUSED, enum status why UNUSED,
                     const char *detail UNUSED)
{
}

static int setup(void **state UNUSED)
{
    struct conn_options o = conn_options_default();

    o.partial_max = BUDGET;
    assert_int_equal(uv_loop_init(&loop), 0);
    set = conn_set_new(&loop, o);
    uv_ref((uv_handle_t *)&set->idle); /* the mocks keep no loop alive */
    count = delivered = 0;
    peak = 0;
    return 0;
}

static int teardown(void **state UNUSED)
{
    conn_set_free(set);
    for (unsigned i = 0; i < count; i++)
        senders[i].stream.events->on_closed(&senders[i].stream);
    assert_int_equal(set->reserved + set->unreserved + set->waiting, 0);
    uv_run(&loop, UV_RUN_DEFAULT);
    for (unsigned i = 0; i < ARRAY_LEN(inputs); i++)
        buf_release(&inputs[i]);
    return uv_loop_close(&loop);
}

#define RESERVE_TEST(f) TEST_WITH(f, setup, teardown)

static struct slice message(struct buf *b, unsigned parts, uint32_t size)
{
    while (parts--) {
        buf_u32(b, size + (parts ? MORE : 0));
        memset(buf_grow(b, size), 'x', size);
    }
    return buf_slice(b);
}

/* Adds a connection whose peer has sent the first `sent` bytes of `input`. */
static struct sender *sends(struct slice input, size_t sent)
{
    static const struct stream_ops ops = {.read_start = start,
                                          .read_stop = stop,
                                          .close = close_stream,
                                          .look = look};
    static const struct conn_events events = {
        .on_bytes = parse, .on_close = on_close, .on_overfull = on_overfull};
    struct sender *x = &senders[count++];

    *x = (struct sender){.stream.ops = &ops, .input = input,
                         .sent = MIN_OF(sent, input.size)};
    x->conn = conn_new(set, &x->stream, &events, x);
    return x;
}

static bool read_once(struct sender *x)
{
    size_t size = 0;
    uint8_t *at = x->reading && x->read < x->sent
                      ? x->stream.events->on_space(&x->stream, &size)
                      : NULL;

    if (!at)
        return false;
    size = MIN_OF(size, x->sent - x->read);
    memcpy(at, x->input.data + x->read, size);
    x->read += size;
    x->stream.events->on_bytes(&x->stream, at, size);
    return true;
}

/* Reads from the connections in turn until none can go on. */
static void run(void)
{
    for (bool moved = true; moved || set->ready.count;) {
        size_t buffered = 0;
        moved = false;
        uv_timer_stop(&set->timer); /* only seconds_pass() checks */
        uv_run(&loop, UV_RUN_NOWAIT);
        for (unsigned i = 0; i < count; i++) {
            moved |= read_once(&senders[i]);
            buffered += senders[i].conn->in.size;
        }
        peak = MAX_OF(peak, buffered);
    }
}

static void seconds_pass(unsigned n)
{
    while (n--) {
        conn_slow_look(set);
        run();
    }
}

/* Breaks if a burst closes a connection, or passes the budget. */
RESERVE_TEST(a_burst_is_read_in_order_within_the_budget)
{
    struct slice m = message(&inputs[0], 1, MIB);

    while (count < SENDERS)
        sends(m, SIZE_MAX);
    run();
    assert_int_equal(delivered, SENDERS);
    for (unsigned i = 0; i < SENDERS; i++)
        assert_int_equal(order[i], i);
    assert_true(peak <= BUDGET);
    assert_int_equal(set->partial, 0);
}

/* Breaks if holders wait for each other, or if a message above the budget never
 * gets its turn. */
RESERVE_TEST(growing_messages_do_not_deadlock)
{
    struct slice m = message(&inputs[0], 20, MIB / 4);

    while (count < 20)
        sends(m, SIZE_MAX);
    run();
    assert_int_equal(delivered, 20);
    assert_true(peak <= BUDGET + m.size);
}

/* Breaks if the start of the next message keeps a large buffer alive. */
RESERVE_TEST(a_pipeline_gives_up_its_memory_between_messages)
{
    size_t first = message(&inputs[0], 1, 2 * MIB + 1000).size;
    struct slice both = message(&inputs[0], 1, 2 * MIB);
    struct sender *x = sends(both, first - 10);

    run();
    x->sent = first + 100;
    run();
    assert_int_equal(x->messages, 1);
    assert_int_equal(set->reserved, 0);
    assert_true(set->partial < READ_SIZE);
}

RESERVE_TEST(small_messages_pass_the_waiting_ones)
{
    struct slice m = message(&inputs[0], 1, 2 * MIB);
    struct sender *small;

    sends(m, MIB);
    while (count < SENDERS - 1)
        sends(m, SIZE_MAX);
    run();
    small = sends(message(&inputs[1], 1, 16 << 10), SIZE_MAX);
    run();
    assert_int_equal(small->messages, 1);
    assert_int_equal(delivered, 1);
}

/* Lets 60 uploads of `size` arrive slowly, until all the memory is in use. A
 * smaller message must pass at each step, and all uploads must end. */
static void pass_slow_uploads(uint32_t size)
{
    enum { UPLOADS = 60, STEPS = 16, LEAST_BUDGET = 36 * MIB };
    struct slice upload = message(&inputs[0], 1, size);
    struct slice page = message(&inputs[1], 1, 200'000);

    set->options.partial_max = LEAST_BUDGET;
    while (count < UPLOADS)
        sends(upload, 0);
    for (unsigned step = 1; step <= STEPS; step++) {
        for (unsigned i = 0; i < UPLOADS; i++)
            senders[i].sent = (size_t)size / STEPS * step;
        run();
        sends(page, SIZE_MAX);
        run();
        assert_int_equal(delivered, step);
    }
    assert_true(set->waiting > 0);
    for (unsigned i = 0; i < UPLOADS; i++)
        senders[i].sent = upload.size;
    run();
    assert_int_equal(delivered, STEPS + UPLOADS);
    assert_true(peak <= LEAST_BUDGET);
}

RESERVE_TEST(a_message_passes_slow_uploads)
{
    pass_slow_uploads(MIB);
}

RESERVE_TEST(a_message_passes_slow_uploads_of_the_largest_size)
{
    pass_slow_uploads(16 * MIB);
}

/* Breaks if a sender holds what it has only announced. */
RESERVE_TEST(an_upload_passes_those_that_have_sent_little)
{
    struct slice m = message(&inputs[0], 1, 15 * MIB);

    set->options.partial_max = (size_t)128 * MIB;
    while (count < 60)
        sends(m, MIB / 8);
    run();
    sends(m, SIZE_MAX);
    run();
    assert_int_equal(delivered, 1);
}

/* Breaks if a message that has had to wait stays behind a larger one. */
RESERVE_TEST(freed_memory_goes_to_a_waiting_message_that_fits)
{
    struct slice large = message(&inputs[0], 1, 2 * MIB);
    struct slice small = message(&inputs[1], 1, MIB / 2);

    sends(large, MIB);
    sends(large, MIB);
    while (count < 12)
        sends(small, SIZE_MAX);
    run();
    assert_int_equal(delivered, 10);
}

RESERVE_TEST(a_stalled_sender_is_closed_only_if_others_wait)
{
    struct slice m = message(&inputs[0], 1, 2 * MIB);
    struct sender *stalled = sends(m, MIB), *next;

    seconds_pass(30);
    assert_false(stalled->evicted);
    next = sends(m, SIZE_MAX);
    run();
    assert_int_equal(next->messages, 0);
    seconds_pass(1);
    assert_true(stalled->evicted);
    assert_int_equal(next->messages, 1);
}

/* Breaks if a slow sender, a paused one or a waiting one counts as stalled. */
RESERVE_TEST(senders_that_are_not_to_blame_stay)
{
    struct slice m = message(&inputs[0], 1, 2 * MIB);
    struct sender *slow = sends(m, MIB), *next = sends(m, SIZE_MAX);

    slow->pauses = true;
    while (slow->sent < m.size) {
        slow->sent = MIN_OF(slow->sent + READ_SIZE, m.size);
        seconds_pass(5);
    }
    seconds_pass(30);
    assert_int_equal(delivered, 0);
    slow->pauses = false;
    conn_resume(slow->conn);
    run();
    assert_int_equal(slow->messages + next->messages, 2);
}

/* Breaks if a closed connection stays, or a half-closed one loses a message. */
RESERVE_TEST(a_waiting_connection_that_closes_is_noticed)
{
    struct slice m = message(&inputs[0], 1, 2 * MIB);
    struct sender *first = sends(m, MIB), *gone = sends(m, MIB);
    struct sender *done = sends(m, SIZE_MAX);

    run();
    gone->ended = done->ended = true;
    seconds_pass(1);
    assert_true(gone->closed);
    first->sent = m.size;
    run();
    assert_int_equal(done->messages, 1);
}

RESERVE_TEST(a_preferred_connection_passes_the_holders)
{
    struct slice m = message(&inputs[0], 1, 2 * MIB);
    struct sender *x;

    sends(m, SIZE_MAX)->pauses = true;
    x = sends(m, SIZE_MAX);
    run();
    assert_int_equal(x->messages, 0);
    conn_prefer(x->conn, true);
    run();
    assert_int_equal(x->messages, 1);
    assert_false(conn_has_stalled(x->conn));
    seconds_pass(12);
    assert_true(conn_has_stalled(x->conn));
}
