/* test_remember.c - groups look at old values while somebody asks, not longer.
 *
 * What watches are told of them: test_watches.c. */
#include "tests/unit/node/core/core_test.h"

#include "proto/op/watch.h"
#include "node/core/watch/watches.h"
#include "tests/sim/trial.h"

enum { CONN = 3000 };

static struct trial t;
static struct cluster_judge others;
static unsigned compacted; /* watches that were */
static unsigned bare_puts; /* events of strings that came without a value */

static void on_replied(void *arg, struct sim_node *n, const struct effect *e)
{
    if ((uint32_t)e->reply.to.conn != CONN)
        others.replied(arg, n, e);
    else
        compacted += e->reply.reply.status == STATUS_COMPACTED;
}

static uint64_t on_part(void *arg UNUSED, struct sim_node *n UNUSED,
                        const struct effect *e)
{
    struct watch_part part;
    struct watch_event event;

    assert_int_equal(watch_part_decode(e->watch.part, &part), STATUS_OK);
    while (watch_part_event(&part, &event))
        bare_puts += event.kind == CHANGE_PUT && !event.value.size &&
                     event.type == LAYOUT_TYPE_BYTES;
    return 0;
}

static void start(void)
{
    struct cluster_options o = trial_three();

    trial_start(&t, &o);
    others = t.c.judge;
    compacted = bare_puts = 0;
    t.c.judge.replied = on_replied;
    t.c.judge.part = on_part;
}

static void stop(void)
{
    trial_judge(&t);
    trial_release(&t);
}

static void send_watch(struct sim_node *n, uint64_t id, struct watch_request m)
{
    struct request q = {.operation = {.op = OP_WATCH}};
    struct buf body = {0};

    watch_encode(&m, &body);
    q.from = (struct origin){.conn = CONN, .id = id};
    q.operation.value = buf_slice(&body);
    q.deadline = (instant){t.c.now + 1000};
    loop_request(&t.c, loop_of(n, 1), &q);
    buf_release(&body);
}

static void ask(struct sim_node *n, uint64_t id, unsigned flags)
{
    send_watch(n, id, (struct watch_request){.group = 1, .kind = WATCH_PREFIX,
                                             .flags = WATCH_FROM_NOW | flags});
}

static void watch(struct sim_node *n, uint64_t id, unsigned flags)
{
    ask(n, id, flags);
    trial_run(&t, 500);
}

static void cancel(struct sim_node *n, uint64_t id)
{
    struct event e = {.type = EVENT_WATCH_CANCEL};

    e.watch_cancel.from = (struct origin){.conn = CONN, .id = id};
    loop_step(&t.c, loop_of(n, 1), &e);
}

/* How long old values are looked at from now on, in the state of `n`. */
static uint64_t left(struct sim_node *n)
{
    const struct replica *r = trial_replica(n, 1);

    return r->machine.remember_until > r->applied_clock_ms
               ? r->machine.remember_until - r->applied_clock_ms
               : 0;
}

/* Broken: groups that nobody watches so would pay for it. */
TEST(a_watch_that_does_not_ask_changes_nothing)
{
    struct sim_node *leader;
    uint64_t last;

    start();
    leader = trial_elect(&t, 1);
    last = group_last(trial_replica(leader, 1)->raft);
    watch(leader, 1, 0);
    assert_int_equal(left(leader), 0);
    assert_int_equal(group_last(trial_replica(leader, 1)->raft), last);
    stop();
}

TEST(all_replicas_look_at_old_values_when_one_asks)
{
    struct sim_node *leader;
    uint64_t last;

    start();
    leader = trial_elect(&t, 1);
    watch(leader, 1, WATCH_PREVIOUS);
    trial_run(&t, 500);
    for (unsigned i = 0; i < 3; i++)
        assert_true(left(&t.c.nodes[i]) > 240000);
    /* One entry, however many ask and however long it is idle. */
    last = group_last(trial_replica(leader, 1)->raft);
    for (unsigned i = 2; i < 20; i++)
        watch(leader, i, WATCH_PREVIOUS);
    trial_run(&t, 20000);
    assert_int_equal(group_last(trial_replica(leader, 1)->raft), last);
    assert_int_equal(trial_replica(leader, 1)->watched->waiting, 0);
    stop();
}

/* Broken: a watch of ten minutes would end; or its group would look at old
 * values for ever. */
TEST(it_is_renewed_while_somebody_asks)
{
    struct sim_node *leader;

    start();
    leader = trial_elect(&t, 1);
    watch(leader, 1, WATCH_PREVIOUS);
    for (unsigned i = 0; i < 40; i++) {
        leader = trial_elect(&t, 1);
        trial_run(&t, 10000);
        assert_int_equal(trial_answer(&t, leader, OP_SET, i % 3)->status,
                         STATUS_OK);
        if (trial_replica(leader, 1)->watched->count)
            assert_true(left(leader) > 220000);
    }
    assert_int_equal(trial_replica(leader, 1)->watched->count, 1);
    cancel(leader, 1);
    for (unsigned i = 0; i < 31; i++) {
        leader = trial_elect(&t, 1);
        trial_run(&t, 10000);
        assert_int_equal(trial_answer(&t, leader, OP_SET, i % 3)->status,
                         STATUS_OK);
        if (i < 22)
            assert_true(left(leader) > 0);
    }
    assert_int_equal(left(leader), 0);
    stop();
}

/* Somebody watches at `n`, and writes go on for ten minutes. */
static void assert_renewed_at(struct sim_node *n)
{
    assert_true(left(n) > 240000);
    watch(n, 2, WATCH_PREVIOUS);
    for (unsigned i = 0; i < 60; i++) {
        trial_run(&t, 10000);
        assert_int_equal(trial_answer(&t, n, OP_SET, i % 3)->status,
                         STATUS_OK);
        assert_true(left(n) > 220000);
    }
    assert_int_equal(trial_replica(n, 1)->watched->count, 1);
}

/* Broken: who goes on at another leader, when much is left, is cut off when
 * nothing is. */
TEST(a_new_leader_renews_it)
{
    struct sim_node *leader, *next;

    start();
    trial_run(&t, 5000); /* leadership has settled */
    leader = trial_elect(&t, 1);
    watch(leader, 1, WATCH_PREVIOUS);
    trial_run(&t, 500);
    trial_isolate(&t, leader, true);
    trial_run(&t, 3000);
    next = trial_elect(&t, 1);
    assert_true(next != leader);
    assert_renewed_at(next);
    trial_isolate(&t, leader, false);
    stop();
}

/* Broken: the same, for who comes when the one who asked has gone. */
TEST(the_next_watch_renews_it)
{
    struct sim_node *leader;

    start();
    trial_run(&t, 5000); /* leadership has settled */
    leader = trial_elect(&t, 1);
    watch(leader, 1, WATCH_PREVIOUS);
    trial_run(&t, 500);
    cancel(leader, 1);
    trial_run(&t, 20000);
    assert_renewed_at(leader);
    stop();
}

static void set(struct sim_node *n)
{
    struct request q = {.from = {.conn = CONN},
                        .operation = {.op = OP_SET,
                                      .key = slice_str(t.clients.keys[0]),
                                      .value = slice_str("v")},
                        .deadline = {t.c.now + 1000}};

    loop_request(&t.c, loop_of(n, 1), &q);
}

/* Broken: who begins while the first entries that list old values are being
 * written is cut off at once by those before them. */
TEST(who_begins_meanwhile_waits_for_it)
{
    struct sim_node *leader;

    for (unsigned delay = 3; delay <= 10; delay++) {
        start();
        trial_run(&t, 5000); /* leadership has settled */
        leader = trial_elect(&t, 1);
        t.c.delay_max = delay;
        t.c.store_max = 10;
        for (unsigned i = 1; i < 60; i++) {
            ask(leader, i, WATCH_PREVIOUS);
            set(leader);
            trial_run(&t, 1);
        }
        trial_run(&t, 1000);
        assert_int_equal(compacted, 0);
        assert_int_equal(trial_replica(leader, 1)->watched->count, 59);
        assert_int_equal(trial_replica(leader, 1)->watched->waiting, 0);
        stop();
    }
}

/* Broken: a leader whose disk is full fills its log with what it cannot
 * apply. */
TEST(it_is_proposed_once_until_it_is_decided)
{
    struct sim_node *leader;
    struct replica *r;
    uint64_t last;

    start();
    trial_run(&t, 5000); /* leadership has settled */
    leader = trial_elect(&t, 1);
    r = trial_replica(leader, 1);
    last = group_last(r->raft);
    t.c.stall = 1000;
    ask(leader, 1, WATCH_PREVIOUS);
    trial_ask(&t, leader, OP_SET, 0);
    trial_run(&t, 450); /* less than until it gives way */
    assert_int_equal(r->apply.state, APPLY_STALLED);
    assert_int_equal(r->watched->waiting, 1);
    assert_int_equal(group_last(r->raft), last + 2);
    t.c.stall = 0;
    trial_run(&t, 1000);
    assert_int_equal(r->watched->waiting, 0);
    assert_int_equal(group_last(r->raft), last + 2);
    stop();
}

static void change_paged(struct sim_node *n, uint64_t offset)
{
    struct request q = {.operation = {.op = OP_SET_RANGE, .argument = offset,
                                      .key = slice_str("paged"),
                                      .value = slice_str("x")}};

    q.from = (struct origin){.conn = CONN, .id = 1000};
    q.deadline = (instant){t.c.now + 1000};
    loop_request(&t.c, loop_of(n, 1), &q);
}

static void use_up_reserves(struct sim_node *leader)
{
    for (unsigned i = 0; i < RECENT_BYTES_MAX / 1000000 + 1; i++)
        change_paged(leader, 1000000);
    trial_run(&t, 500);
}

/* Of the values that a further change adds to the history of `n`. */
static size_t bytes_listed(struct sim_node *leader, struct sim_node *n)
{
    const struct recent *h = &trial_replica(n, 1)->watched->recent;
    const uint64_t after = h->through;
    struct recent_place at;
    struct watch_event e = {0};
    uint32_t keyspace;

    change_paged(leader, 0);
    trial_run(&t, 500);
    assert_true(recent_find(h, after, &at));
    while (e.version <= after)
        assert_int_not_equal(recent_next(h, &at, &keyspace, &e), RECENT_END);
    return e.value.size + e.previous.size;
}

/* Broken: every SETBIT would copy its bitmap into the history. */
TEST(only_watched_strings_are_listed_beyond_the_reserve)
{
    struct sim_node *leader;

    start();
    leader = trial_elect(&t, 1);
    use_up_reserves(leader);
    assert_int_equal(left(leader), 0);
    send_watch(leader, 1, (struct watch_request){
        .group = 1, .kind = WATCH_PREFIX, .begin = slice_str("other"),
        .flags = WATCH_FROM_NOW | WATCH_PREVIOUS});
    trial_run(&t, 500);
    assert_true(left(leader) > 0);
    assert_int_equal(bytes_listed(leader, leader), 0);
    assert_int_equal(bytes_listed(leader, trial_other(&t, leader)), 0);
    watch(leader, 2, WATCH_PREVIOUS);
    assert_int_equal(bytes_listed(leader, leader), 2000002);
    assert_int_equal(bytes_listed(leader, trial_other(&t, leader)), 2000002);
    stop();
}

/* Breaks if a watch of keys ends at a value that the history lacks, or makes
 * the group assemble values for it. */
TEST(a_watch_of_keys_needs_no_values)
{
    struct watch_request m = {.group = 1, .kind = WATCH_PREFIX};
    struct sim_node *leader;

    start();
    leader = trial_elect(&t, 1);
    use_up_reserves(leader);
    m.after = trial_replica(leader, 1)->watched->recent.through;
    assert_int_equal(bytes_listed(leader, leader), 0);
    m.flags = WATCH_KEYS_ONLY;
    send_watch(leader, 1, m);
    trial_run(&t, 500);
    assert_int_equal(bytes_listed(leader, leader), 0);
    assert_int_equal(bare_puts, 2);
    assert_int_equal(compacted, 0);
    m.flags = 0;
    send_watch(leader, 2, m);
    trial_run(&t, 500);
    assert_int_equal(compacted, 1);
    stop();
}

/* Broken: a watch ends if its key changes before it finds the new leader. */
TEST(a_new_leader_lists_values_for_watches_that_resume)
{
    struct sim_node *old, *leader;

    start();
    old = trial_elect(&t, 1);
    use_up_reserves(old);
    trial_isolate(&t, old, true);
    trial_run(&t, 5000);
    leader = trial_elect(&t, 1);
    assert_int_equal(bytes_listed(leader, leader), 1000001);
    trial_isolate(&t, old, false);
    stop();
}

/* Broken: a watch from now on meets a change that was executed just before it
 * began, without its value; or the next leader's history lacks the values. */
TEST(a_watch_gets_the_values_of_a_busy_paged_string)
{
    for (unsigned begin = 20; begin < 30; begin++) {
        struct sim_node *leader;

        start();
        trial_run(&t, 5000);
        leader = trial_elect(&t, 1);
        change_paged(leader, 270000);
        trial_run(&t, 500);
        trial_replica(leader, 1)->watched->reserve.used = RECENT_BYTES_MAX;
        t.c.store_max = 10;
        for (unsigned i = 0; i < 50; i++) {
            if (i == begin)
                ask(leader, 1, 0);
            change_paged(leader, 270000);
            trial_run(&t, 2);
        }
        trial_run(&t, 1000);
        assert_int_equal(compacted, 0);
        assert_true(left(trial_other(&t, leader)) > 0);
        stop();
    }
}
