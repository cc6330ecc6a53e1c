/* test_watch_anchors.c - watches after a rollback, over fake nodes. */
#include "client/stream/watch.h"
#include "tests/unit/client/fixture.h"

static struct consumer {
    struct coat_watch *watch;
    bool ready, changed, ended;
    enum coat_status status;
} consumer;

static void on_event(const struct coat_event *e, void *user UNUSED)
{
    consumer.ready |= e->kind == COAT_EVENT_READY;
    consumer.changed |= e->kind == COAT_EVENT_PUT;
}

static void on_end(enum coat_status status, const char *detail UNUSED,
                   void *user UNUSED)
{
    consumer.ready = consumer.ended = true;
    consumer.status = status;
}

static void watch_key(struct fixture *t, const char *cursor)
{
    struct coat_watch_options o = COAT_WATCH_OPTIONS;

    o.key = COAT_STR("k");
    o.cursor = cursor;
    consumer = (struct consumer){0};
    assert_int_equal(
        coat_watch_start(t->c, &o, on_event, on_end, NULL, &consumer.watch),
        COAT_OK);
    run_until(&t->loop, &consumer.ready);
}

static void expect_compacted(struct fixture *t)
{
    run_until(&t->loop, &consumer.ended);
    assert_int_equal(consumer.status, COAT_COMPACTED);
    assert_false(consumer.changed);
}

TEST(a_rollback_ends_a_watch_and_its_cursor)
{
    struct fixture *t = begin(1);
    char *cursor;

    watch_key(t, NULL);
    cursor = coat_watch_cursor(consumer.watch);
    t->f.rollbacks++;
    fake_break(&t->f.nodes[0]);
    expect_compacted(t);
    watch_key(t, cursor);
    expect_compacted(t);
    free(cursor);
    stop(t);
}

/* Returns the cursor of a watch that has followed its key to group `to`, but
 * has not heard from that group. */
static char *cursor_between_groups(struct fixture *t, unsigned to)
{
    char *cursor;

    watch_key(t, NULL);
    fake_take(&t->f, "k", to);
    fake_give(&t->f);
    while (consumer.watch->places[0]->group != t->f.map->groups[to].id)
        uv_run(&t->loop, UV_RUN_ONCE);
    assert_int_equal(consumer.watch->strands[0]->anchor.latest.id, 0);
    cursor = coat_watch_cursor(consumer.watch);
    coat_watch_stop(consumer.watch);
    return cursor;
}

/* Breaks if the watch waits forever in a group that does not have its key. */
TEST(an_undone_move_is_detected)
{
    struct fixture *t = begin(1);
    const unsigned to = fake_group(&t->f, "k") == 1 ? 2 : 1;
    char *cursor = cursor_between_groups(t, to);

    fake_change(&t->f, "k", "1");
    watch_key(t, cursor);
    run_until(&t->loop, &consumer.changed);
    coat_watch_stop(consumer.watch);

    t->f.n_changes = 0; /* the group is behind the move */
    watch_key(t, cursor);
    expect_compacted(t);

    t->f.changes[0].version = 5000; /* it is past it, and took the slot later */
    t->f.changes[0].mark.first = 4999;
    t->f.n_changes = 1;
    watch_key(t, cursor);
    expect_compacted(t);
    free(cursor);
    stop(t);
}
