/* test_resends.c - which copies of an old library's requests are dropped, and
 * what a client that is held to its share is told. */
#include "tests/unit/test.h"

#include "node/core/txn/progress.h"
#include "node/front/native/native.h"
#include "proto/codec/report.h"
#include "rpc/conn_backlog.h"

static bool is_busy;

__typeof__(progress_reported) fake_report __asm__("__wrap_progress_reported");
instant fake_report(const struct shard *s UNUSED, struct slice keyspace UNUSED)
{
    return is_busy ? INSTANT_NEVER : (instant){0};
}

/* Declares the replacement of a function. */
#define FAKE(name) __typeof__(name) fake_##name __asm__("__wrap_" #name)

static unsigned frames, groups_told;
static bool is_paused;

FAKE(progress_list_groups);
void fake_progress_list_groups(const struct shard *s UNUSED,
                               struct buf *out UNUSED)
{
}

FAKE(shard_map);
const struct cluster_map *fake_shard_map(const struct shard *s UNUSED)
{
    static struct map_group groups[] = {{.id = 1}, {.id = 2}};
    static const struct cluster_map map = {.n_groups = 2, .groups = groups};

    return &map;
}

FAKE(conn_send);
enum status fake_conn_send(struct conn *c UNUSED,
                           const struct frame_header *h UNUSED,
                           const struct slice *parts, unsigned n UNUSED,
                           enum conn_priority priority UNUSED)
{
    frames++;
    for (struct reader r = reader_of(*parts); reader_left(&r);)
        groups_told += !(reader_u32(&r) & PROGRESS_STALE);
    return STATUS_OK;
}

FAKE(conn_pending);
size_t fake_conn_pending(const struct conn *c UNUSED)
{
    return 0;
}

FAKE(conn_quantum);
unsigned fake_conn_quantum(const struct conn *c UNUSED)
{
    return CONN_ROUND_MESSAGES;
}

FAKE(conn_pause);
void fake_conn_pause(struct conn *c UNUSED)
{
    is_paused = true;
}

FAKE(conn_resume);
void fake_conn_resume(struct conn *c UNUSED)
{
    is_paused = false;
}

static struct client *old_library(void)
{
    static struct loop l;
    static struct native d;
    static struct client c;

    l.shard = (struct shard *)&d; /* only passed on */
    memset(&d, 0, sizeof d);
    d.l = &l;
    l.ticks = 0;
    c = (struct client){.native = &d, .reports = true};
    is_busy = true;
    return &c;
}

static bool is_dropped(struct client *c, enum op op, uint64_t id)
{
    const struct request q = {.from = {native_number(c), id},
                              .operation.op = op};

    return native_is_copy(c, &q);
}

TEST(a_copy_is_dropped_until_its_request_is_answered)
{
    struct client *c = old_library();

    assert_false(is_dropped(c, OP_LOOK, 1));
    assert_false(is_dropped(c, OP_EVAL, 2));
    assert_true(is_dropped(c, OP_LOOK, 1));
    native_answered(c, 1);
    assert_false(is_dropped(c, OP_LOOK, 1));
    assert_true(is_dropped(c, OP_EVAL, 2));
}

/* Breaks if a request that is stuck cannot be tried again. */
TEST(a_copy_runs_if_nothing_makes_progress)
{
    struct client *c = old_library();

    is_busy = false;
    assert_false(is_dropped(c, OP_GET, 1));
    assert_false(is_dropped(c, OP_GET, 1));
}

TEST(a_later_connection_may_use_the_same_id)
{
    struct client *c = old_library();

    assert_false(is_dropped(c, OP_GET, 1));
    c->generation++;
    assert_false(is_dropped(c, OP_GET, 1));
}

/* One of a hundred clients with a hundred requests each. */
static struct client *in_backlog(bool takes_progress)
{
    static struct client *c;

    c = old_library();
    c->conn = (struct conn *)c; /* only passed on */
    c->takes_progress = takes_progress;
    c->native->v = &c;
    c->native->count = 1;
    c->native->active = c->under_way = 100;
    c->native->running = 100 * 100;
    frames = groups_told = 0;
    is_paused = false;
    native_pace(c);
    return c;
}

static void tick(struct client *c)
{
    c->native->l->ticks++;
    native_tell_progress(c->native);
}

/* Breaks if the library resends the requests that wait in its connection. */
TEST(a_client_at_its_share_is_told_that_all_groups_advance)
{
    struct client *c = in_backlog(true);

    for (unsigned i = 0; i < 20; i++) {
        tick(c);
        c->under_way--;
        native_pace(c);
        assert_true(is_paused);
    }
    assert_int_equal(frames, 20);
    assert_int_equal(groups_told, 10 * 2);
}

/* Breaks if a group without a leader keeps a client from the other groups. */
TEST(a_client_without_replies_is_read_again)
{
    struct client *c = in_backlog(true);

    assert_true(is_paused);
    for (unsigned i = 0; i < 5; i++)
        tick(c);
    assert_false(is_paused);
    frames = 0;
    for (unsigned i = 0; i < 30; i++) {
        native_pace(c);
        assert_false(is_paused);
        tick(c);
    }
    assert_int_equal(frames, 0);
    native_pace(c);
    assert_true(is_paused);
}

TEST(an_old_library_has_no_share)
{
    in_backlog(false);
    assert_false(is_paused);
}
