/* test_anchors.c - watches that resume after a rollback, in simulated clusters.
 *
 * A trial is deterministic, so starting it again is a rollback of all disks. */
#include "tests/unit/node/core/core_test.h"

#include "proto/merge/txn_merge.h"
#include "tests/sim/trial.h"

enum { CONN = 2000 };

static struct trial t;
static struct cluster_judge others;
static uint64_t request_id;
static struct watch_part last; /* without its rows */
static enum status outcome;    /* INCOMPLETE until the watch begins or ends */

static uint64_t on_part(void *arg UNUSED, struct sim_node *n UNUSED,
                        const struct effect *e)
{
    if (e->watch.to.id == request_id)
        outcome = watch_part_decode(e->watch.part, &last);
    return 0;
}

static void on_replied(void *arg, struct sim_node *n, const struct effect *e)
{
    if (e->reply.to.conn != CONN)
        others.replied(arg, n, e);
    else if (e->reply.to.id == request_id)
        outcome = e->reply.reply.status;
}

static bool is_answered(struct trial *x UNUSED, void *arg UNUSED)
{
    return outcome != STATUS_INCOMPLETE;
}

/* Starts at the present, so that only the anchor can make it COMPACTED. */
static enum status watch(unsigned flags, struct watch_anchor anchor)
{
    const struct watch_request m = {
        .group = 1, .kind = WATCH_PREFIX, .slot = WATCH_ANY_SLOT,
        .flags = WATCH_FROM_NOW | WATCH_FOLLOWS | flags, .anchor = anchor};
    struct sim_node *leader = trial_elect(&t, 1);
    struct request q = {.operation = {.op = OP_WATCH},
                        .from = {.conn = CONN, .id = ++request_id},
                        .deadline = INSTANT_NEVER};
    struct buf body = {0};

    watch_encode(&m, &body);
    q.operation.value = buf_slice(&body);
    outcome = STATUS_INCOMPLETE;
    loop_request(&t.c, loop_of(leader, 1), &q);
    buf_release(&body);
    trial_wait(&t, 3000, is_answered, NULL, "the watch");
    return outcome == STATUS_NOT_LEADER ? watch(flags, anchor) : outcome;
}

static struct watch_anchor anchor_now(void)
{
    assert_int_equal(watch(WATCH_ANCHORED, (struct watch_anchor){0}), 0);
    assert_int_not_equal(last.anchor.id, 0);
    return last.anchor;
}

static void start(unsigned nodes)
{
    struct cluster_options o = trial_three();

    o.nodes = o.replicas = nodes;
    trial_start(&t, &o);
    others = t.c.judge;
    t.c.judge.replied = on_replied;
    t.c.judge.part = on_part;
}

static void set_keys(unsigned count)
{
    while (count) {
        enum status st =
            trial_answer(&t, trial_elect(&t, 1), OP_SET, 0)->status;
        /* After a restart, leadership returns to the preferred replica. */
        assert_true(st == STATUS_OK || st == STATUS_NOT_LEADER);
        count -= st == STATUS_OK;
    }
}

static void restart_all(uint64_t entropy)
{
    rng_init(&t.c.rng[STREAM_START], entropy);
    for (unsigned i = 0; i < t.c.o.nodes; i++)
        start_crash(&t.c, &t.c.nodes[i]);
    for (unsigned i = 0; i < t.c.o.nodes; i++)
        start_node(&t.c, &t.c.nodes[i]);
    trial_run(&t, 3000);
}

/* Breaks if the id depends only on terms and indexes, which repeat. */
TEST(only_an_undone_anchor_is_refused)
{
    for (unsigned nodes = 1; nodes <= 3; nodes += 2) {
        struct watch_anchor kept, undone = {0};
        for (unsigned history = 1; history <= 2; history++) {
            start(nodes);
            set_keys(2);
            kept = anchor_now();
            restart_all(history);
            for (unsigned i = 0; undone.id && i < 6; i++) {
                assert_int_equal(watch(WATCH_ANCHORED, undone),
                                 STATUS_COMPACTED);
                set_keys(1);
            }
            set_keys(1);
            undone = anchor_now();
            restart_all(history + 10);
            assert_int_equal(watch(WATCH_ANCHORED, kept), STATUS_OK);
            assert_int_equal(watch(WATCH_ANCHORED, undone), STATUS_OK);
            trial_release(&t);
        }
    }
}

/* Breaks if cursors of an idle group stay without a leader's id. */
TEST(a_watch_makes_an_idle_leader_log_its_id)
{
    struct watch_anchor first;

    start(3);
    first = anchor_now();
    trial_run(&t, 1500);
    assert_int_not_equal(last.anchor.id, first.id);
    assert_int_equal(watch(WATCH_ANCHORED, first), STATUS_OK);
    trial_release(&t);
}

TEST(a_watch_without_anchors_is_offered_them)
{
    start(3);
    assert_int_equal(watch(0, (struct watch_anchor){0}), STATUS_OK);
    assert_int_equal(last.owned, watch_owned_all());
    set_keys(2);
    assert_int_equal(last.anchor.id, 0);
    assert_int_equal(last.owned, WATCH_OFFERS_ANCHORS);
    assert_non_null(trial_replica(trial_elect(&t, 1), 1)->machine.leader_ids);
    trial_release(&t);
}

/* Breaks if a watch from before the upgrade never learns of steps, or one that
 * has them is asked to start again. */
TEST(a_watch_of_transactions_is_offered_steps)
{
    const unsigned flags = WATCH_ANCHORED | WATCH_ENDS;

    start(3);
    assert_int_equal(watch(flags, (struct watch_anchor){0}), STATUS_OK);
    set_keys(2);
    assert_int_equal(last.owned, WATCH_OFFERS_STEPS);
    assert_int_equal(watch(flags | WATCH_STEPS, last.anchor), STATUS_OK);
    set_keys(2);
    assert_int_equal(last.owned, 0);
    trial_release(&t);
}
