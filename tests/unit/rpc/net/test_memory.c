/* test_memory.c - streams that are connected in memory. */
#include "tests/unit/test.h"

#include "rpc/net/memory.h"

static uv_loop_t loop;
static struct memory_hub *hub;
static uint8_t large[5 * MEMORY_BUFFER_MAX];
static struct side {
    struct stream *s;
    struct buf got;
    char events[8]; /* a letter for each callback */
    unsigned refusals;
    bool closes; /* close the stream from on_bytes */
} a, b;

static void note(struct stream *s, char event)
{
    struct side *x = s->user;

    x->events[strlen(x->events)] = event;
}

static uint8_t *on_space(struct stream *s, size_t *size)
{
    struct side *x = s->user;

    *size = 5000;
    if (!x->refusals)
        return buf_reserve(&x->got, *size);
    x->refusals--;
    return NULL;
}

static void on_bytes(struct stream *s, uint8_t *data UNUSED, size_t size)
{
    struct side *x = s->user;

    x->got.size += size;
    if (x->closes)
        s->ops->close(s);
}

static void on_end(struct stream *s, enum status why, const char *text UNUSED)
{
    assert_int_equal(why, STATUS_CLOSED);
    note(s, 'e');
}

static void on_wrote(struct stream *s, enum status result)
{
    note(s, result == STATUS_OK ? 'w' : '!');
}

static void on_shut(struct stream *s)
{
    note(s, 's');
}

static void on_closed(struct stream *s)
{
    note(s, 'c');
}

static void begin(void)
{
    static const struct stream_events events = {on_space, on_bytes, on_end,
                                                on_wrote, on_shut,  on_closed};
    struct stream *ends[2];

    for (size_t i = 0; i < sizeof large; i++)
        large[i] = (uint8_t)(i % 251);
    uv_loop_init(&loop);
    hub = memory_hub_new(&loop);
    memory_pair(hub, "192.0.2.1:5", ends);
    a = (struct side){.s = ends[0]};
    b = (struct side){.s = ends[1]};
    a.s->events = b.s->events = &events;
    a.s->user = &a;
    b.s->user = &b;
}

static void run(const char *of_a, const char *of_b)
{
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_string_equal(a.events, of_a);
    assert_string_equal(b.events, of_b);
}

static void end(void)
{
    memory_hub_free(hub);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
    buf_release(&b.got);
}

static void send_large(void)
{
    size_t n;

    assert_false(a.s->ops->try_write(a.s, slice_of(large, sizeof large), &n));
    assert_int_equal(n, MEMORY_BUFFER_MAX);
    assert_false(a.s->ops->write(a.s, slice_of(large + n, sizeof large - n)));
}

TEST(a_write_waits_for_its_reader)
{
    char peer[20];

    begin();
    b.s->ops->peer(b.s, peer, sizeof peer);
    assert_string_equal(peer, "192.0.2.1:5");
    send_large();
    assert_false(a.s->ops->shutdown(a.s));
    run("", "");
    assert_true(b.s->ops->look(b.s).unread && b.s->ops->look(b.s).ended);
    b.refusals = 3;
    assert_false(b.s->ops->read_start(b.s));
    run("ws", "e");
    assert_true(slice_equal(buf_slice(&b.got), slice_of(large, sizeof large)));
    a.s->ops->close(a.s);
    b.s->ops->close(b.s);
    run("wsc", "ec");
    end();
}

TEST(buffered_bytes_outlive_the_writer)
{
    begin();
    send_large();
    a.s->ops->close(a.s);
    run("!c", "");
    assert_false(b.s->ops->read_start(b.s));
    run("!c", "e");
    assert_int_equal(b.got.size, MEMORY_BUFFER_MAX);
    assert_int_equal(b.s->ops->write(b.s, slice_str("x")), STATUS_CONNECTION);
    b.s->ops->close(b.s);
    run("!c", "ec");
    end();
}

TEST(a_reader_may_close_in_its_callback)
{
    begin();
    b.closes = true;
    assert_false(b.s->ops->read_start(b.s));
    assert_false(memory_hub_run(hub));
    send_large();
    assert_int_equal(b.got.size, 0);
    assert_true(memory_hub_run(hub));
    assert_int_equal(b.got.size, 5000);
    run("!", "c");
    a.s->ops->close(a.s);
    run("!c", "c");
    end();
}
