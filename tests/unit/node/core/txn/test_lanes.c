/* test_lanes.c - quick rounds beside a slow one, in a simulated cluster. */
#include "tests/unit/node/core/txn/crossing.h"

#include "node/core/txn/coordinator_private.h"
#include "proto/call/eval.h"
#include "proto/op/keyspace.h"

enum { SOON_MS = 100 };

static const struct txn_lanes *lanes(void)
{
    const struct coordinator *c =
        leader_of(X)->loops[0].shard->coordinators->first;

    return c ? c->lanes : NULL;
}

/* Returns a key in the group of `key`, but in another slot. */
static const char *beside(const char *key)
{
    static char other[2];

    other[0] = 'A';
    while (other[0] == key[0] || group_of(other) != group_of(key))
        other[0]++;
    return other;
}

static struct told *script_on_y(unsigned conn, const char *source)
{
    const struct slice words[] = {slice_str(source), slice_str("1"),
                                  slice_str(Y)};
    struct operation o;

    buf_clear(&room);
    assert_null(eval_encode(words, ARRAY_LEN(words), false, &room, &o));
    o.flags |= OPERATION_ANY_GROUP;
    return ask(leader_of(X), conn, o, 0);
}

/* Sends a script that computes for a long time, and then increments Y. */
static struct told *slow_increment(unsigned conn)
{
    return script_on_y(conn, "sssi");
}

static bool slow_runs(struct trial *trial UNUSED, void *arg UNUSED)
{
    return lanes() && lanes()->slow.round &&
           lanes()->slow.round->state == TXN_RUNNING;
}

static struct told *begin_slow_round(void)
{
    struct told *x = slow_increment(1);

    trial_wait(&sim, 1000, slow_runs, NULL, "a slow round");
    return x;
}

static struct told *increment(unsigned conn, const char *key)
{
    return ask(leader_of(X), conn, multi("incr %s; incr %s", key, Z), 0);
}

static const char *soon(struct told *x)
{
    trial_wait(&sim, SOON_MS, is_told, x, "a quick answer");
    return x->text;
}

CROSSING_TEST(a_slow_round_holds_up_only_its_slots_and_its_sender)
{
    struct told *slow = begin_slow_round();
    struct told *same_sender = increment(1, X), *same_slot = increment(2, Y);
    struct told *behind = increment(2, X);

    assert_string_equal(soon(increment(3, beside(Y))), "[1 1]");
    assert_string_equal(soon(ask(leader_of(Z), 4, on_key(OP_GET, Z), 0)), "1");
    assert_false(slow->answered || same_sender->answered ||
                 same_slot->answered || behind->answered);
    assert_string_equal(text_of(slow), "1");
    assert_int_equal(text_of(same_sender)[1], '1');
    assert_int_equal(text_of(same_slot)[1], '2');
    assert_string_equal(text_of(behind), "[2 4]");
}

/* Would break: waiting transactions fill the quick rounds again and again, or
 * hide those behind them in the queue. */
CROSSING_TEST(waiting_transactions_cost_no_rounds)
{
    const struct replica *r = replica_of(Z);
    struct told *slow = begin_slow_round();
    uint64_t applied;

    for (unsigned i = 0; i < 300; i++)
        increment(10 + i, Y);
    assert_string_equal(soon(increment(2, X)), "[1 1]");
    trial_run(&sim, 50);
    applied = r->applied;
    trial_run(&sim, 200);
    assert_false(slow->answered);
    assert_in_range(r->applied - applied, 0, 1);
    for (unsigned i = 1; i <= 300; i++)
        text_of(&told[i]);
    assert_string_equal(soon(increment(2, Y)), "[302 302]");
}

CROSSING_TEST(quick_rounds_do_not_starve_a_slow_one)
{
    struct told *slow, *x[2] = {increment(2, Y), increment(3, Y)};

    slow = slow_increment(1);
    for (unsigned ms = 0; !slow_runs(&sim, NULL); ms++, trial_run(&sim, 1)) {
        assert_true(ms < 3 * SOON_MS);
        for (unsigned i = 0; i < 2; i++)
            x[i] = x[i]->answered ? increment(2 + i, Y) : x[i];
    }
    text_of(slow);
    assert_int_equal(slow->r.status, STATUS_OK);
}

CROSSING_TEST(later_slow_rounds_do_not_pass_a_waiting_transaction)
{
    struct told *quick, *later;

    begin_slow_round();
    quick = increment(2, Y);
    later = ask(leader_of(X), 3,
                multi("incr %s; set {%s}1 %050000d", Y, Y, 0), 0);
    assert_string_equal(text_of(quick), "[2 1]");
    assert_string_equal(text_of(later), "[3 +OK]");
}

/* Would break: large writes are charged little for their long rounds, so
 * dozens of them pass each slow script. */
CROSSING_TEST(kinds_take_turns_in_the_slow_lane)
{
    struct told *large[3] = {}, *slow = NULL;

    for (unsigned i = 0; i < 4; i++)
        slow = slow_increment(10 + i);
    trial_run(&sim, 400); /* all have had their quick runs */
    for (unsigned sent = 0; !slow->answered; trial_run(&sim, 1))
        for (unsigned i = 0; i < ARRAY_LEN(large); i++) {
            if (large[i] && !large[i]->answered)
                continue;
            assert_in_range(++sent, 1, 10);
            large[i] = ask(leader_of(X), 2 + i,
                           multi("set %s %050000d; incr %s", X, 0, Z), 0);
        }
    assert_int_equal(slow->r.status, STATUS_OK);
}

/* Would break: clients that were served return before the others have timed
 * out, and so are ahead of their retries every time. */
CROSSING_TEST(a_retry_keeps_its_place_in_line)
{
    enum { CLIENTS = 120 };
    struct told *last[CLIENTS] = {};
    bool served[CLIENTS] = {};

    for (unsigned n = 0; n < CLIENTS; trial_run(&sim, 5))
        for (unsigned i = 0; i < CLIENTS; i++) {
            if (last[i] && !last[i]->answered)
                continue;
            if (last[i] && last[i]->r.status == STATUS_OK && !served[i]) {
                served[i] = true;
                n++;
            }
            assert_in_range(n_asked, 0, 8 * CLIENTS);
            last[i] = script_on_y(i, "ddddi");
        }
}

static bool has_slow_record(const char *key)
{
    return locks_find(&replica_of(key)->machine.locks, 0, TXN_LANE_SLOW);
}

/* Would break: a short request holds up the quick lane with large writes. */
CROSSING_TEST(a_round_that_outgrows_its_lane_starts_again)
{
    done(X, multi("setrange %s 50000 x; bitop not %s %s", Y, Y, Y));
    assert_string_equal(done(X, multi("rename %s %s", Y, Z))->text, "[+OK]");
    assert_true(has_slow_record(Z));
    assert_string_equal(done(X, multi("exists %s; strlen %s", Y, Z))->text,
                        "[0 50001]");
}

static bool slow_commits(struct trial *trial UNUSED, void *replica)
{
    const struct lock *k = locks_held(
        &((struct replica *)replica)->machine.locks, 0, TXN_LANE_SLOW);

    return k && k->chunk;
}

/* Would break: a quick round overwrites the slow round's decision, so the next
 * coordinator aborts a transaction that is partly applied. */
CROSSING_TEST(the_next_coordinator_finishes_both_lanes)
{
    struct sim_node *victim = leader_of(X);
    struct buf lines = {0};

    for (unsigned i = 0; i < 80; i++) {
        char line[8100];
        int n = snprintf(line, sizeof line, "set {%s}%u %08000d;", Y, i, 0);
        buf_append(&lines, line, (size_t)n);
    }
    ask(victim, 1, multi("%.*s incr %s", (int)lines.size, lines.data, Y), 0);
    buf_release(&lines);
    trial_wait(&sim, 10000, slow_commits, replica_of(Y), "the first chunk");
    assert_string_equal(text_of(increment(2, beside(Y))), "[1 1]");
    assert_true(slow_commits(&sim, replica_of(Y)));
    start_crash(&sim.c, victim);
    start_node(&sim.c, victim);
    trial_run(&sim, 5000);
    assert_string_equal(done(Y, on_key(OP_GET, Y))->text, "1");
    assert_string_equal(done(Y, on_key(OP_GET, beside(Y)))->text, "1");
}

/* ---- participants; the test is the coordinator ---- */

static struct told *lock_slow(uint64_t round, const char *key)
{
    struct buf name = {0}, value = {0};

    layout_data_key_append(&name, 0, slice_str(key));
    lock_request_begin((struct round_id){ROUND_SLOW_LANE | round, 1},
                       LOCK_NAMED, &value);
    lock_item_encode(&(struct lock_item){0, buf_slice(&name)}, &value);
    buf_release(&name);
    return tell_group(key, OP_LOCK, &value);
}

CROSSING_TEST(a_slow_lock_waits_for_the_quick_round_on_its_slot)
{
    const struct locks *locks = &replica_of(Y)->machine.locks;
    struct told *x;

    lock(5, Y);
    soon(lock_slow(6, beside(Y)));
    x = lock_slow(6, Y);
    trial_run(&sim, SOON_MS);
    assert_false(x->answered);
    commit(5, Y, 0, 1, multi("incr %s", Y));
    soon(x);
    assert_int_equal(lock_grant_of(&x->r).slots, 2);
    lock(7, Y);
    assert_int_equal(told[n_asked - 1].r.status, STATUS_OK);
    assert_int_equal(lock_grant_of(&told[n_asked - 1].r).slots, 0);
    assert_int_equal(locks_holder(locks, 0, slot_of(slice_str(Y)))->lane,
                     TXN_LANE_SLOW);
}

/* Would break: the lanes take turns, and a request with slots of both never
 * runs. */
CROSSING_TEST(a_request_with_slots_of_both_lanes_gets_its_turn)
{
    struct operation both;
    struct told *x, *next;

    soon(lock_slow(4, Y));
    lock(5, beside(Y));
    both = multi("incr %s; incr %s", Y, beside(Y));
    both.flags = 0;
    both.key = slice_str(Y);
    x = ask(leader_of(Y), 1, both, 0);
    text_of(commit(ROUND_SLOW_LANE | 4, Y, 0, 1, multi("incr %s", Y)));
    next = lock_slow(6, Y);
    trial_run(&sim, 50);
    commit(5, Y, 0, 1, multi("incr %s", beside(Y)));
    assert_string_equal(soon(x), "[2 2]");
    soon(next);
    assert_int_equal(next->r.status, STATUS_OK);
}

CROSSING_TEST(locks_of_an_earlier_coordinator_only_postpone)
{
    struct told *waits;

    soon(lock_slow(4, Y));
    waits = increment(1, Y);
    assert_string_equal(soon(increment(2, beside(Y))), "[1 1]");
    assert_string_equal(text_of(waits), "[1 2]");
}

static uint32_t change_jobs(enum keyspace_action action)
{
    struct operation o = {.op = OP_KEYSPACE, .key = slice_str("jobs")};

    buf_clear(&room);
    keyspace_change_encode(&(struct keyspace_change){.action = action}, &room);
    o.value = buf_slice(&room);
    assert_int_equal(ask_op(leader_of(X), "", o, NULL)->status, STATUS_OK);
    return (uint32_t)asking.reply.argument;
}

/* Would break: a lane's locks outlive their keyspace. No coordinator releases
 * them, and they stop backups and slot moves for good. */
CROSSING_TEST(a_dropped_keyspace_loses_the_locks_of_both_lanes)
{
    const uint32_t keyspace = change_jobs(KEYSPACE_CREATE);
    const struct machine *m = &replica_of(Y)->machine;
    struct buf name = {0}, value = {0};

    trial_run(&sim, 2000);
    for (unsigned slow = 0; slow < 2; slow++) {
        struct operation o = {.op = OP_LOCK, .argument = group_of(Y),
                              .key = slice_str("")};
        layout_data_key_append(&name, keyspace,
                               slice_str(slow ? Y : beside(Y)));
        lock_request_begin((struct round_id){slow * ROUND_SLOW_LANE | 5, 1},
                           LOCK_NAMED, &value);
        lock_item_encode(&(struct lock_item){0, buf_slice(&name)}, &value);
        o.value = buf_slice(&value);
        ask_op(trial_other(&sim, leader_of(Y)), "jobs", o, NULL);
        buf_release(&name);
        buf_release(&value);
    }
    change_jobs(KEYSPACE_DROP);
    while (!keyspaces_is_purged(&m->keyspaces, keyspace)) {
        assert_non_null(locks_held(&m->locks, keyspace, TXN_LANE_QUICK));
        assert_non_null(locks_held(&m->locks, keyspace, TXN_LANE_SLOW));
        trial_run(&sim, 1);
    }
    trial_run(&sim, 2000);
    assert_false(locks_overlap(&m->locks, NULL));
    assert_int_equal(asking_rows(leader_of(Y), group_of(Y), LAYOUT_LOCK), 0);
}
