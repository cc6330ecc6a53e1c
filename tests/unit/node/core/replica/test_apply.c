/* test_apply.c - committed entries into the store, results to who waits. */
#include "tests/unit/node/core/asking.h"
#include "tests/unit/node/core/core_test.h"

#include <stdio.h>

#include "proto/op/watch.h"
#include "tests/sim/trial.h"
#include "tests/unit/proto/typed_call.h"

enum { NOBODY = 3000, LARGE_KEYS = 40 /* more than a step may read */ };

static struct trial t;

static bool led_by_another(struct trial *x, void *arg)
{
    struct sim_node *leader = trial_leader(x, 1);

    return leader && leader != arg &&
           trial_replica(leader, 1)->applied >=
               trial_replica(leader, 1)->lead_floor;
}

static bool leads_alone(struct trial *x, void *arg)
{
    struct replica *r = trial_replica(arg, 1);

    return trial_leader(x, 1) == arg && r->applied >= r->lead_floor;
}

/* A leader with as many batches in flight as it may have is deposed, its
 * entries are replaced by nothing but barriers, it leads again: the dead
 * batches have to be decided, or nothing is ever submitted again. */
TEST(barriers_decide_what_they_overwrite)
{
    struct cluster_options o = trial_three();
    struct sim_node *leader;
    size_t lost[4];

    trial_start(&t, &o);
    leader = cluster_node(&t.c,
                          map_group_find(t.c.initial, 1)->replicas[0].node);
    trial_wait(&t, 10000, leads_alone, leader, "the preferred leader");
    t.clients.deadline_ms = 60000;
    trial_isolate(&t, leader, true);
    for (unsigned i = 0; i < 4; i++) {
        lost[i] = trial_ask(&t, leader, OP_SET, 0);
        trial_run(&t, 5); /* a batch each */
    }
    assert_int_equal(
        proposals_in_flight(&trial_replica(leader, 1)->proposals), 4);
    trial_wait(&t, 5000, led_by_another, leader, "another leader");
    trial_isolate(&t, leader, false);
    trial_wait(&t, 10000, leads_alone, leader, "the old leader again");
    for (unsigned i = 0; i < 4; i++) {
        assert_int_equal(trial_past(&t, lost[i])->state, PAST_ANSWERED);
        assert_int_equal(trial_past(&t, lost[i])->status, STATUS_NOT_LEADER);
    }
    assert_int_equal(
        proposals_in_flight(&trial_replica(leader, 1)->proposals), 0);
    assert_int_equal(trial_answer(&t, leader, OP_SET, 0)->status, STATUS_OK);
    trial_judge(&t);
    trial_release(&t);
}

/* A stall is an event, not a failure: the same writes are tried again. */
TEST(a_stalled_store_is_tried_again)
{
    struct cluster_options o = trial_three();
    struct sim_node *leader;
    size_t number;

    trial_start(&t, &o);
    leader = trial_elect(&t, 1);
    t.c.stall = 1000;
    number = trial_ask(&t, leader, OP_SET, 0);
    trial_run(&t, 200);
    assert_int_equal(trial_past(&t, number)->state, PAST_PENDING);
    assert_int_equal(trial_replica(leader, 1)->apply.state, APPLY_STALLED);
    t.c.stall = 0;
    trial_run(&t, 50);
    assert_int_equal(trial_past(&t, number)->status, STATUS_OK);
    assert_int_equal(trial_past(&t, number)->state, PAST_ANSWERED);
    trial_judge(&t);
    trial_release(&t);
}

/* Entries that wait are applied as one step, deletes among them; each request
 * gets the result of its own command. */
TEST(waiting_entries_become_one_step)
{
    struct cluster_options o = trial_three();
    struct sim_node *leader;
    size_t set, first, second, again;

    trial_start(&t, &o);
    leader = trial_elect(&t, 1);
    t.c.stall = 1000;
    trial_ask(&t, leader, OP_SET, 1); /* the others wait behind it */
    trial_run(&t, 30);
    set = trial_ask(&t, leader, OP_SET, 0);
    trial_run(&t, 30);
    first = trial_ask(&t, leader, OP_DELETE, 0);
    second = trial_ask(&t, leader, OP_DELETE, 0);
    trial_run(&t, 30);
    again = trial_ask(&t, leader, OP_SET, 0);
    trial_run(&t, 30);
    t.c.stall = 0;
    trial_run(&t, 100);
    assert_int_equal(trial_past(&t, set)->status, STATUS_OK);
    assert_int_equal(trial_past(&t, first)->status, STATUS_OK);
    assert_int_equal(trial_past(&t, second)->status, STATUS_NOT_FOUND);
    assert_int_equal(trial_past(&t, again)->status, STATUS_OK);
    assert_true(trial_past(&t, again)->version >
                trial_past(&t, second)->version);
    assert_int_equal(trial_answer(&t, leader, OP_GET, 0)->value, again);
    trial_judge(&t);
    trial_release(&t);
}

/* What has to be known before an entry is applied cannot be read: applying it
 * anyway would make this replica differ from the others. */
TEST(an_entry_is_not_applied_over_what_cannot_be_read)
{
    struct cluster_options o = trial_three();
    struct sim_node *leader;
    enum status st = STATUS_OK;

    trial_start(&t, &o);
    trial_run(&t, 5000); /* leadership is where the map wants it */
    leader = trial_elect(&t, 1);
    assert_int_equal(trial_answer(&t, leader, OP_SET, 0)->status, STATUS_OK);
    leader->damaged = true;
    cluster_replica(leader, 1)->unreadable = true;
    for (unsigned i = 0; i < 100 && trial_replica(leader, 1)->raft; i++)
        st = trial_answer(&t, leader, OP_DELETE, 0)->status;
    assert_int_equal(trial_replica(leader, 1)->mode, REPLICA_QUARANTINED);
    assert_string_equal(shard_replica_reason(loop_of(leader, 1)->shard, 1),
                        "the store cannot be read");
    assert_int_equal(st, STATUS_UNKNOWN);
    assert_true(trial_elect(&t, 1) != leader); /* the others go on */
    assert_int_equal(trial_answer(&t, leader, OP_SET, 0)->status, STATUS_OK);
    assert_int_equal(trial_answer(&t, leader, OP_GET, 0)->status, STATUS_OK);
    trial_release(&t);
}

/* Steps of `of` from one entry to another: the smallest; entries in all. */
static struct {
    struct cluster_judge others;
    struct sim_node *of;
    uint64_t from, to, min, sum;
} steps;

static void on_applied(void *arg, struct sim_node *n, struct sim_replica *r)
{
    struct replica *x = trial_replica(n, r->group);

    steps.others.applied(arg, n, r);
    if (n != steps.of || r->group != 1 || !x ||
        x->apply.state != APPLY_WRITING || x->applied < steps.from ||
        x->applied >= steps.to)
        return;
    steps.min = MIN_OF(steps.min, x->apply.last - x->applied);
    steps.sum += x->apply.last - x->applied;
}

static void on_replied(void *arg, struct sim_node *n, const struct effect *e)
{
    if ((uint32_t)e->reply.to.conn != NOBODY)
        steps.others.replied(arg, n, e);
    else
        assert_int_equal(e->reply.reply.status, STATUS_OK);
}

static uint64_t on_part(void *arg UNUSED, struct sim_node *n UNUSED,
                        const struct effect *e UNUSED)
{
    return 0;
}

/* Nobody asks for it, and an entry is made of it. */
static void write_alone(struct sim_node *n, const struct operation *o)
{
    struct request q = {.from = {.conn = NOBODY}, .operation = *o,
                        .deadline = {t.c.now + 1000}};

    loop_request(&t.c, loop_of(n, 1), &q);
    trial_run(&t, 20);
}

static void write_to_all(struct sim_node *n, enum op op, uint64_t argument)
{
    char key[8];

    for (unsigned i = 0; i < LARGE_KEYS; i++) {
        snprintf(key, sizeof key, "k%u", i);
        write_alone(n, &(struct operation){.op = op, .argument = argument,
                                           .key = slice_str(key),
                                           .value = slice_str("v")});
    }
}

/* A step fetches a flat value with its key, but not a paged one. */
static void flatten_all(struct sim_node *n)
{
    struct buf room = {0};
    struct operation o;
    char line[40];

    for (unsigned i = 0; i < LARGE_KEYS; i++) {
        snprintf(line, sizeof line, "bitop not k%u k%u", i, i);
        o = typed_call(line, &room);
        write_alone(n, &o);
    }
    buf_release(&room);
}

static void watch_previous(struct sim_node *n)
{
    struct watch_request m = {.group = 1, .kind = WATCH_PREFIX,
                              .flags = WATCH_FROM_NOW | WATCH_PREVIOUS};
    struct buf body = {0};

    watch_encode(&m, &body);
    write_alone(n, &(struct operation){.op = OP_WATCH,
                                       .value = buf_slice(&body)});
    buf_release(&body);
    trial_run(&t, 200);
}

/* Broken: small writes over large values that are watched are applied one by
 * one, and each of these steps reads the values of all that wait. */
TEST(a_step_that_reads_too_much_is_halved)
{
    struct cluster_options o = trial_three();
    struct sim_node *leader;

    o.trailing = 1000; /* by its log, not by a snapshot */
    trial_start(&t, &o);
    steps.others = t.c.judge;
    steps.min = UINT64_MAX;
    t.c.judge.replied = on_replied;
    t.c.judge.part = on_part;
    t.c.judge.applied = on_applied;
    trial_run(&t, 5000); /* leadership is where the map wants it */
    leader = trial_elect(&t, 1);
    write_to_all(leader, OP_SET_RANGE, 1000000);
    flatten_all(leader);
    watch_previous(leader);
    steps.from = trial_replica(leader, 1)->applied;
    steps.of = trial_other(&t, leader);
    trial_isolate(&t, steps.of, true);
    write_to_all(leader, OP_SET, 0);
    steps.to = trial_replica(leader, 1)->applied;
    assert_true(steps.to >= steps.from + LARGE_KEYS);
    trial_isolate(&t, steps.of, false);
    trial_run(&t, 1000);
    assert_true(steps.sum >= LARGE_KEYS);
    assert_true(steps.min >= 8);
    /* Not for ever. */
    write_to_all(leader, OP_SET, 0);
    assert_int_equal(trial_replica(steps.of, 1)->apply.halved, 0);
    trial_release(&t);
}

/* The third one cannot have anything committed alone. */
static bool majority_failed(struct trial *x, void *arg)
{
    unsigned n = 0;

    (void)arg;
    for (unsigned i = 0; i < 3; i++)
        n += trial_replica(&x->c.nodes[i], 1)->mode == REPLICA_FAILED;
    return n >= 2;
}

/* Broken: one entry that no replica takes would be the end of its group, and of
 * all that is in it. */
TEST(an_entry_that_is_given_up_is_passed_over)
{
    struct cluster_options o = trial_three();
    struct operation good = {.op = OP_SET, .key = slice_str("k"),
                             .value = slice_str("before")};
    /* What a mistake of ours could let in: no program knows it. */
    struct operation bad = {.op = (enum op)200, .key = slice_str("k")};
    struct sim_node *leader;
    uint64_t index;

    o.skipped.group = 1;
    trial_start(&t, &o);
    trial_run(&t, NOBODY);
    asking_begin(&t);
    leader = trial_elect(&t, 1);
    assert_int_equal(ask_op(leader, "", good, NULL)->status, STATUS_OK);
    asking_send(leader, "", &bad, NULL);
    trial_wait(&t, 10000, majority_failed, NULL, "two to stop");
    index = trial_replica(leader, 1)->applied + 1;
    for (unsigned round = 0; round < 2; round++) {
        t.c.o.skipped = (struct skipped_entry){1, index};
        for (unsigned i = 0; i < 3; i++)
            start_crash(&t.c, &t.c.nodes[i]);
        for (unsigned i = 0; i < 3; i++)
            start_node(&t.c, &t.c.nodes[i]);
        trial_run(&t, NOBODY);
        leader = trial_elect(&t, 1);
        good.op = OP_GET;
        good.value = slice_of("", 0);
        assert_int_equal(ask_op(leader, "", good, NULL)->status, STATUS_OK);
    }
    for (unsigned i = 0; i < 3; i++)
        assert_true(trial_replica(&t.c.nodes[i], 1)->applied > index);
    trial_judge(&t);
    trial_release(&t);
    asking_end();
}

/* A follower of group 1, which has just applied a write. */
static struct sim_node *busy_follower(void)
{
    struct cluster_options o = trial_three();
    struct sim_node *leader;

    trial_start(&t, &o);
    trial_run(&t, 5000); /* leadership is where the map wants it */
    leader = trial_elect(&t, 1);
    for (unsigned i = 0; i < 3; i++)
        trial_answer(&t, leader, OP_SET, 0);
    return trial_other(&t, leader);
}

static bool is_gathering(const struct replica *r)
{
    return r->apply.state == APPLY_IDLE && r->applied < r->committed;
}

/* Write one by one; gives for how long at most entries lay at `n` untouched. */
static uint64_t longest_gathering(struct sim_node *n)
{
    struct sim_node *leader = trial_leader(&t, 1);
    size_t asked = trial_ask(&t, leader, OP_SET, 0);
    uint64_t longest = 0, lain = 0, applied = 0;

    for (unsigned ms = 0; ms < 1000; ms++) {
        const struct replica *r = trial_replica(n, 1);
        if (ms < 700 && trial_past(&t, asked)->state == PAST_ANSWERED)
            asked = trial_ask(&t, leader, OP_SET, 0);
        trial_run(&t, 1);
        lain = is_gathering(r) && r->applied == applied ? lain + 1 : 0;
        applied = r->applied;
        longest = MAX_OF(longest, lain);
    }
    assert_int_equal(applied, trial_replica(leader, 1)->committed);
    return longest;
}

/* Would break: a step for each entry; or the last ones would lie for ever. */
TEST(followers_let_entries_gather_for_a_moment)
{
    struct sim_node *follower = busy_follower();

    assert_in_range(longest_gathering(follower), APPLY_GATHER_MS / 2,
                    APPLY_GATHER_MS);
    assert_int_equal(longest_gathering(trial_leader(&t, 1)), 0);
    trial_judge(&t);
    trial_release(&t);
}

TEST(nothing_gathers_where_somebody_reads)
{
    struct sim_node *follower = busy_follower();

    clients_ask(&t.clients, follower->place, follower, OP_GET, READ_STALE, 0);
    trial_run(&t, 20);
    assert_int_equal(longest_gathering(follower), 0);
    trial_run(&t, 10000); /* he has gone */
    assert_true(longest_gathering(follower) > 0);
    trial_judge(&t);
    trial_release(&t);
}

/* Does `r` put off its last `n` entries, if they come right behind others? The
 * turn has no room, so that nothing is applied twice. */
static bool puts_off(struct shard *s, struct replica *r, uint64_t n)
{
    struct effects fx = {0};
    bool wanted;

    r->applied -= n;
    r->apply.at_once = instant_add(s->now, MS(1));
    s->apply_left = 0;
    apply_committed(s, r, &fx);
    r->applied += n;
    wanted = s->apply_waiting;
    s->apply_waiting = false;
    assert_int_equal(fx.n, 0);
    return !wanted;
}

/* Maps have to spread at once. */
TEST(few_entries_gather_and_none_of_the_meta_group)
{
    struct sim_node *n = busy_follower();

    for (unsigned i = 0; i < APPLY_GATHER_ENTRIES; i++)
        trial_answer(&t, n, OP_SET, 0);
    trial_run(&t, 500);
    assert_true(puts_off(n->loops[0].shard, trial_replica(n, 1),
                         APPLY_GATHER_ENTRIES - 1));
    assert_false(puts_off(n->loops[0].shard, trial_replica(n, 1),
                          APPLY_GATHER_ENTRIES));
    n = trial_other(&t, trial_leader(&t, 0));
    assert_false(puts_off(n->loops[0].shard, trial_replica(n, 0), 1));
    trial_release(&t);
}

/* The store of group 1 answers the next write so. */
static void refuse_a_write(struct sim_node *leader, enum status status)
{
    struct event e = {.type = EVENT_APPLIED, .applied = {1, status}};
    struct replica *r = trial_replica(leader, 1);

    t.c.stall = 1000;
    trial_ask(&t, leader, OP_SET, 0);
    trial_run(&t, 100);
    t.c.stall = 0;
    assert_int_equal(r->apply.state, APPLY_STALLED);
    r->apply.state = APPLY_WRITING;
    loop_step(&t.c, loop_of(leader, 1), &e);
}

/* Broken: it was FAILED, of which the controller is not told. */
TEST(a_write_that_meets_damage_quarantines)
{
    struct cluster_options o = trial_three();
    struct sim_node *leader;

    trial_start(&t, &o);
    leader = trial_elect(&t, 1);
    leader->damaged = true;
    refuse_a_write(leader, STATUS_CORRUPT);
    assert_int_equal(trial_replica(leader, 1)->mode, REPLICA_QUARANTINED);
    trial_release(&t);
}

static bool has_caught_up(struct trial *x, void *arg)
{
    struct sim_node *leader = trial_leader(x, 1);
    const struct replica *r = trial_replica(arg, 1);

    return leader && r->mode == REPLICA_SERVING &&
           r->applied == trial_replica(leader, 1)->applied;
}

/* Broken: it was out until its node was restarted. Would break: it is
 * after some number of attempts. */
TEST(an_unwritable_store_is_opened_anew_each_time)
{
    struct cluster_options o = trial_three();
    struct sim_node *n;

    o.flush_bytes = 1 << 30;
    trial_start(&t, &o);
    n = trial_other(&t, trial_elect(&t, 1));
    cluster_replica(n, 1)->failures = 1;
    for (unsigned i = 0; i <= 8; i++) {
        trial_wait(&t, 100000, has_caught_up, n, "the replica");
        assert_int_equal(t.c.count.restarts, i);
        cluster_replica(n, 1)->unwritable = true;
        trial_ask(&t, trial_elect(&t, 1), OP_SET, 0);
        trial_run(&t, 300);
        assert_int_equal(trial_replica(n, 1)->mode, REPLICA_FAILED);
    }
    trial_wait(&t, 10000, has_caught_up, n, "the replica");
    trial_release(&t);
}

static enum replica_mode after_flushes(struct sim_node *n, unsigned times,
                                       enum status status)
{
    struct event e = {.type = EVENT_FLUSHED, .flushed = {1, status}};

    n->damaged = true;
    for (unsigned i = 0; i < times; i++)
        loop_step(&t.c, loop_of(n, 1), &e);
    return trial_replica(n, 1)->mode;
}

/* Would break: an error that all nodes have, or one beside a node that is down,
 * stops a group that could still serve. */
TEST(a_replica_whose_flushes_fail_goes_on)
{
    struct cluster_options o = trial_three();
    struct event pinned = {.type = EVENT_FLUSH_WANTED};
    struct effects fx = {0};
    struct sim_node *n;
    struct shard *s;
    unsigned rewrites = 0;

    trial_start(&t, &o);
    n = trial_elect(&t, 1);
    s = loop_of(n, 1)->shard;
    assert_int_equal(after_flushes(n, 100, STATUS_IO_ERROR), REPLICA_SERVING);
    assert_int_equal(after_flushes(n, 1, STATUS_CORRUPT), REPLICA_SERVING);
    assert_non_null(shard_replica_reason(s, 1));
    assert_int_equal(trial_answer(&t, n, OP_SET, 0)->status, STATUS_OK);

    /* Nor does it keep the log of the node's other groups from being freed. */
    after_flushes(n, 1, STATUS_IO_ERROR);
    assert_true(trial_replica(n, 1)->applied > trial_replica(n, 1)->flushed);
    pinned.flush_wanted.group = 1;
    pinned.flush_wanted.pinned = true;
    pinned.flush_wanted.keep = KEEP_TRAILING;
    replica_on_flush_wanted(s, &pinned, &fx);
    for (unsigned i = 0; i < fx.n; i++)
        rewrites += fx.v[i].type == EFFECT_REWRITE;
    assert_int_equal(rewrites, 1);
    effects_release(&fx);
    trial_release(&t);
}

static struct sim_node *behind;
static uint64_t yielded_at; /* its applied index when it first yielded */

/* Ignores pauses inside a step, which every replica takes. */
static void note_yield(void *arg, struct sim_loop *l)
{
    if (l == loop_of(behind, 1) && l->shard->apply_waiting && !yielded_at &&
        trial_replica(behind, 1)->apply.state != APPLY_PAUSED)
        yielded_at = trial_replica(behind, 1)->applied;
    steps.others.stepped(arg, l);
}

/* Lets a follower fall behind by `entries` transactions of `commands` commands.
 * Returns how many of them it then applies before a turn's budget runs out. */
static uint64_t applied_in_a_turn(unsigned entries, unsigned commands)
{
    struct replica *r = trial_replica(behind, 1);
    struct buf lines = {0}, room = {0};
    uint64_t before = r->applied;
    struct operation o;

    for (unsigned i = 0; i < commands; i++)
        buf_append(&lines, "incr k;", 7);
    buf_append(&lines, "", 1);
    o = typed_exec((struct exec){0}, (const char *)lines.data, &room);
    r->apply.state = APPLY_FETCHING; /* as if a read took long */
    for (unsigned i = 0; i < entries; i++)
        assert_int_equal(ask_op(trial_leader(&t, 1), "", o, NULL)->status,
                         STATUS_OK);
    trial_run(&t, 200);
    r->apply.state = APPLY_IDLE;
    loop_of(behind, 1)->shard->next_apply = (instant){0};
    yielded_at = 0;
    trial_run(&t, 200);
    assert_int_equal(r->applied, r->committed);
    buf_release(&lines);
    buf_release(&room);
    return (yielded_at ? yielded_at : r->applied) - before;
}

/* Would break: only log bytes count, so one turn applies tens of thousands of
 * small commands while heartbeats and other clients wait. A step takes 128 of
 * these entries. */
TEST(many_small_commands_end_a_turn)
{
    struct cluster_options o = trial_three();

    trial_start(&t, &o);
    trial_run(&t, 5000); /* leadership is where the map wants it */
    behind = trial_other(&t, trial_elect(&t, 1));
    asking_begin(&t);
    steps.others = t.c.judge;
    t.c.judge.stepped = note_yield;
    assert_true(applied_in_a_turn(140, 20) < 140);
    assert_true(applied_in_a_turn(140, 1) >= 140);  /* cheap ones do not */
    assert_true(applied_in_a_turn(200, 20) >= 200); /* nor while it lags */
    trial_release(&t);
    asking_end();
}
