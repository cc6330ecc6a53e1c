/* test_watch_pause.c - pausing and resuming a watch, over fake nodes. */
#include "client/stream/watch.h"
#include "tests/unit/client/fixture.h"

#include <stdio.h>

/* A watch consumer. Its keys are numbered and all belong to one group. */
struct consumer {
    struct fixture *t;
    struct coat_watch *watch;
    unsigned written, n;
    unsigned pause_every; /* events; 0: never */
    bool ready, paused, done;
    enum coat_status status;
};

static void pause_watch(struct consumer *c)
{
    coat_watch_pause(c->watch);
    c->paused = true;
}

static void resume_watch(struct consumer *c)
{
    coat_watch_resume(c->watch); /* an event inside this call fails the test */
    c->paused = false;
}

static void on_event(const struct coat_event *e, void *user)
{
    struct consumer *c = user;
    char key[64];

    assert_false(c->paused || c->done);
    c->ready |= e->kind == COAT_EVENT_READY;
    if (e->kind != COAT_EVENT_PUT)
        return;
    assert_int_equal(e->key.size, snprintf(key, sizeof key, "{a}%060u", c->n));
    assert_memory_equal(e->key.data, key, e->key.size);
    c->n++;
    if (c->pause_every && c->n % c->pause_every == 0)
        pause_watch(c);
}

static void on_end(enum coat_status status, const char *detail UNUSED,
                   void *user)
{
    struct consumer *c = user;

    assert_false(c->done);
    c->done = true;
    c->status = status;
}

static void start_consumer(struct consumer *c)
{
    *c = (struct consumer){.t = begin(3)};
    assert_int_equal(
        coat_watch_start(c->t->c, NULL, on_event, on_end, c, &c->watch),
        COAT_OK);
}

static void open_consumer(struct consumer *c)
{
    start_consumer(c);
    run_until(&c->t->loop, &c->ready);
}

/* Writes `count` keys, and returns once the client has received all events sent
 * for them. */
static void write_keys(struct consumer *c, unsigned count)
{
    char key[64];

    while (count--) {
        snprintf(key, sizeof key, "{a}%060u", c->written++);
        fake_change(&c->t->f, key, key);
    }
    (void)get(c->t, "{a}");
}

static void read_all(struct consumer *c)
{
    while (c->n < c->written) {
        assert_false(c->done);
        if (c->paused)
            resume_watch(c);
        uv_run(&c->t->loop, UV_RUN_ONCE);
    }
}

TEST(a_pause_in_the_callback_holds_the_next_event)
{
    struct consumer c;

    open_consumer(&c);
    c.pause_every = 2;
    write_keys(&c, 9);
    assert_int_equal(c.n, 2);
    pause_watch(&c); /* pauses do not nest */
    read_all(&c);
    stop(c.t);
}

TEST(a_watch_can_be_paused_before_it_is_ready)
{
    struct consumer c;

    start_consumer(&c);
    pause_watch(&c);
    write_keys(&c, 0);
    resume_watch(&c);
    run_until(&c.t->loop, &c.ready);
    write_keys(&c, 3);
    read_all(&c);
    stop(c.t);
}

/* Checks that a paused watch with a full buffer cancels its request, and
 * fetches the remaining events once it is resumed. */
TEST(the_buffer_is_bounded_and_nothing_is_lost)
{
    struct consumer c;

    open_consumer(&c);
    c.t->f.changes_per_version = 7;
    pause_watch(&c);
    for (unsigned i = 0; i < 20; i++)
        write_keys(&c, 100);
    assert_in_range(c.watch->queued_bytes, 256 << 10, 257 << 10);
    c.pause_every = 300;
    read_all(&c);
    stop(c.t);
}

/* Checks that no event is lost or repeated if the leader changes while the
 * watch is paused in the middle of a transaction. */
TEST(a_leader_can_change_during_a_pause)
{
    struct consumer c;
    unsigned group, leader;

    open_consumer(&c);
    c.t->f.changes_per_version = 4;
    c.pause_every = 5;
    write_keys(&c, 6);
    group = fake_group(&c.t->f, "{a}");
    leader = c.t->f.leaders[group];
    c.t->f.leaders[group] = 1 + leader % 3;
    fake_break(&c.t->f.nodes[leader - 1]);
    write_keys(&c, 10);
    assert_int_equal(c.n, 5);
    read_all(&c);
    stop(c.t);
}

/* Breaks if a paused watch ends early, so that the program resumes a freed
 * watch. */
TEST(a_failure_follows_the_buffered_events)
{
    struct consumer c;

    open_consumer(&c);
    pause_watch(&c);
    write_keys(&c, 3);
    fake_end_watches(&c.t->f, fake_group(&c.t->f, "{a}"), STATUS_COMPACTED);
    write_keys(&c, 1);
    assert_false(c.done);
    resume_watch(&c);
    run_until(&c.t->loop, &c.done);
    assert_int_equal(c.n, 3);
    assert_int_equal(c.status, COAT_COMPACTED);
    stop(c.t);
}

TEST(a_paused_watch_can_be_stopped)
{
    struct consumer c;

    open_consumer(&c);
    pause_watch(&c);
    write_keys(&c, 3);
    coat_watch_stop(c.watch);
    assert_int_equal(coat_outstanding(c.t->c), 0);
    stop(c.t);
    assert_false(c.done);
}

TEST(closing_the_client_ends_a_paused_watch)
{
    struct consumer c;

    open_consumer(&c);
    pause_watch(&c);
    write_keys(&c, 3);
    stop(c.t);
    assert_int_equal(c.status, COAT_CANCELLED);
    assert_int_equal(c.n, 0);
}
