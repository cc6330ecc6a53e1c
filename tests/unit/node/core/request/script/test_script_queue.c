/* test_script_queue.c - scripts at the leader of their group. */
#include "node/core/request/script/script_private.h"
#include "tests/unit/node/core/scripting.h"

#include <stdio.h>

#include "node/core/request/script/script_queue.h"
#include "proto/given_up.h"
#include "tests/sim/course.h"
#include "tests/unit/proto/typed_call.h"

static uint64_t entries(void)
{
    return trial_replica(leader, 1)->applied;
}

static struct session session_of(uint64_t sequence)
{
    return (struct session){
        .client = {7}, .sequence = sequence,
        .not_after = shard_clock(leader->loops[0].shard) + 60000};
}

/* Asserts that each request incremented the counter exactly once. */
static void assert_counted(void)
{
    static bool seen[ASKED_MAX + 1];

    wait_for_all();
    memset(seen, 0, sizeof seen);
    for (unsigned i = 0; i < n_asked; i++) {
        int64_t n = number_of(&told[i]);
        assert_in_range(n, 1, n_asked);
        assert_false(seen[n]);
        seen[n] = true;
    }
}

/* Would break: a rate limiter script needs one commit per request, or fails
 * with TRYAGAIN. */
SCRIPTING_TEST(scripts_on_one_key_share_an_entry)
{
    uint64_t before = entries();

    for (unsigned i = 0; i < 600; i++)
        script(i % 2 ? leader : follower, i % 50, "rw");
    assert_counted();
    assert_in_range(entries() - before, 1, 10);
}

/* Would break: one long script raises the alarm `overloaded`, or a queue of
 * them does not. */
SCRIPTING_TEST(only_a_queue_of_scripts_has_a_longest_wait)
{
    const struct shard *s = leader->loops[0].shard;
    struct told *x = script(leader, 0, "rssssssw");

    trial_run(&t, 100);
    assert_false(x->answered);
    assert_int_equal(script_queue_waits(s).longest_ms, 0);
    for (unsigned i = 0; i < 10; i++)
        script(leader, 0, "rw");
    trial_run(&t, 50);
    assert_int_equal(script_queue_waits(s).waiting, 11);
    assert_in_range(script_queue_waits(s).longest_ms, 1, 50);
    assert_counted();
    trial_run(&t, 10);
    assert_int_equal(script_queue_waits(s).longest_ms, 0);
    assert_int_equal(script_queue_waits(s).requests, 11);
    assert_in_range(script_queue_waits(s).waited_ms, 600, 11 * 5000);
}

/* Would break: a script overwrites a write made between its read and its write;
 * or the script starves. */
SCRIPTING_TEST(plain_writes_come_before_or_behind)
{
    for (unsigned ms = 0; ms < 600; ms++) {
        plain(leader, 0, OP_INCR);
        plain(follower, 1, OP_INCR);
        if (ms % 3 == 0)
            script(leader, 2 + ms % 7, "rw");
        if (ms == 10)
            script(follower, 20, "rsw");
        trial_run(&t, 1);
    }
    assert_counted();
}

/* Would break: two scripts that use KEYS to find a free name both take the same
 * one; or such a script starves, because any concurrent write makes it run
 * again. */
SCRIPTING_TEST(no_key_comes_between_a_list_and_its_entry)
{
    static bool seen[ASKED_MAX];
    struct told *lists[201];
    unsigned n = 0;

    for (unsigned ms = 0; ms < 600; ms++) {
        plain(leader, 0, OP_INCR);
        if (ms % 3 == 1)
            /* Batched with the scripts that list keys. */
            script(leader, 2 + ms % 7, "rw");
        if (ms % 3 == 0)
            lists[n++] = script(leader, 2 + ms % 7, "ka");
        if (ms == 10)
            lists[n++] = script(follower, 20, "ksa");
        trial_run(&t, 1);
    }
    wait_for_all();
    for (unsigned i = 0; i < n_asked; i++)
        assert_int_equal(told[i].status, STATUS_OK);
    for (unsigned i = 0; i < n; i++) {
        assert_in_range(lists[i]->number, 1, n);
        assert_false(seen[lists[i]->number]);
        seen[lists[i]->number] = true;
    }
    assert_int_equal(number_of(script(leader, 0, "k")), n);
}

/* Would break: a slow script that lists keys repeatedly blocks the group's
 * writes without ever succeeding. */
SCRIPTING_TEST(a_slow_listing_script_is_refused)
{
    struct told *slow = script(leader, 0, "kssssssa");

    while (!slow->answered) {
        struct told *write = plain(leader, 1, OP_INCR);
        trial_run(&t, 50);
        assert_true(write->answered);
    }
    assert_int_equal(slow->status, STATUS_BUSY);
    trial_run(&t, 2000);
    assert_int_equal(number_of(script(leader, 0, "k")), 0);
}

static enum status status_beside_writes(struct told *x)
{
    while (!x->answered) {
        plain(leader, 1, OP_INCR);
        trial_run(&t, 50);
    }
    return x->status;
}

/* Would break: a script that lists keys for over a second fails with TRYAGAIN;
 * or the sender's next script runs before it. */
SCRIPTING_TEST(a_slow_listing_script_goes_to_the_coordinator)
{
    const unsigned flags = EVAL_MAY_CROSS | EVAL_FIRST;
    struct told *slow = script_as(leader, 0, "kssssssa", flags, NULL);
    struct told *next = script_as(leader, 0, "rw", flags, NULL);

    assert_int_equal(status_beside_writes(slow), STATUS_CROSS_GROUP);
    assert_int_equal(status_beside_writes(next), STATUS_NOT_LEADER);
    assert_int_equal(number_of(script(leader, 0, "k")), 0);
}

/* Would break: a script reads a key that expires before the script's writes are
 * committed, and recreates it without a TTL, so a rate limit never ends. */
SCRIPTING_TEST(no_script_builds_on_what_expires_before_its_entry)
{
    for (unsigned i = 0; i < 4; i++)
        script(leader, i, "ixd");
    for (unsigned i = 0; i < 4; i++)
        assert_int_equal(number_of(&told[i]), 1);
    trial_run(&t, 100);
    assert_int_equal(number_of(script(leader, 0, "r")), 0);
}

/* Would break: a script that read a field commits after other clients saw the
 * field expire. */
SCRIPTING_TEST(no_script_builds_on_a_field_that_expires_meanwhile)
{
    struct buf room = {0};

    number_of(ask(leader, 0, typed_call("HSET n stays 1", &room), NULL));
    ask(leader, 0, typed_call("HSETEX n PX 100 FIELDS 1 f 1", &room), NULL);
    trial_run(&t, 95);
    assert_int_equal(number_of(script(leader, 0, "hdw")), 2);
    buf_release(&room);
}

/* Would break: a script never commits while fields expire faster than it
 * runs. */
SCRIPTING_TEST(a_script_that_fields_outrun_goes_to_the_coordinator)
{
    struct buf room = {0};
    char text[64];

    for (unsigned ms = 100; ms < 600; ms += 4) {
        snprintf(text, sizeof text, "HSETEX n PX %u FIELDS 1 f%u 1", ms, ms);
        ask(leader, 0, typed_call(text, &room), NULL);
    }
    trial_run(&t, 150);
    script_as(leader, 1, "hdw", EVAL_MAY_CROSS | EVAL_FIRST, NULL);
    wait_for_all();
    assert_int_equal(told[n_asked - 1].status, STATUS_CROSS_GROUP);
    buf_release(&room);
}

SCRIPTING_TEST(a_slow_script_holds_up_only_its_sender)
{
    struct told *slow = script(follower, 0, "ssssr");
    struct told *behind = script(follower, 0, "rw");
    struct told *other = script(follower, 1, "rw");

    assert_int_equal(number_of(other), 1);
    assert_int_equal(number_of(plain(follower, 2, OP_INCR)), 2);
    assert_false(slow->answered || behind->answered);
    assert_int_equal(number_of(behind), 3);
    assert_in_range(number_of(slow), 0, 2);
}

/* Would break: a retried script is executed again, or publishes its messages
 * twice. */
SCRIPTING_TEST(retries_get_the_cached_reply)
{
    const struct session s = session_of(1);

    script_as(leader, 0, "rwp", EVAL_FIRST, &s);
    script_as(follower, 1, "rwp", 0, &s);
    assert_int_equal(number_of(&told[0]), 1);
    assert_int_equal(number_of(&told[1]), 1);
    assert_int_equal(number_of(script_as(follower, 1, "rwp", 0, &s)), 1);
    /* Even a retry that would not write gets the cached reply. */
    assert_int_equal(number_of(plain(leader, 0, OP_INCR)), 2);
    assert_int_equal(number_of(script_as(leader, 1, "r", 0, &s)), 1);
    assert_int_equal(t.c.count.published, 1);
}

static bool has_left(struct trial *trial UNUSED, void *node)
{
    return !((struct sim_node *)node)->up;
}

/* Would break: a leader stops before it has applied a script's entry, which the
 * next leader commits without the messages. */
SCRIPTING_TEST(a_stopping_leader_publishes_what_it_logged)
{
    const struct replica *r = trial_replica(leader, 1);

    t.c.store_max = 500;
    script(follower, 0, "rwp");
    while (!r->proposals.count)
        trial_run(&t, 1);
    start_stop(&t.c, leader);
    trial_wait(&t, 5000, has_left, leader, "the stop");
    assert_int_equal(t.c.count.published, 1);
    t.c.store_max = 1;
    start_node(&t.c, leader);
}

/* Would break: the refusal of an abandoned script is mistaken for a conflict,
 * so the script reruns forever. */
SCRIPTING_TEST(an_abandoned_script_is_not_executed)
{
    const struct session s = session_of(1);
    uint64_t before;

    ask(leader, 0, given_up_void(slice_str("n")), &s);
    wait_for_all();
    before = entries();
    script_as(leader, 0, "rw", 0, &s);
    wait_for_all();
    assert_int_equal(told[1].status, told[0].status);
    assert_int_equal(entries(), before + 1);
    assert_int_equal(number_of(script(leader, 0, "r")), 0);
}

SCRIPTING_TEST(a_read_only_script_needs_no_entry)
{
    const struct session s = session_of(1);
    struct told *x;
    uint64_t before;

    number_of(plain(leader, 0, OP_INCR));
    before = entries();
    x = script_as(follower, 1, "r", EVAL_FIRST, &s);
    assert_int_equal(number_of(x), 1);
    assert_int_equal(x->clock, 0); /* no session was recorded in the group */
    assert_int_equal(entries(), before);
}

/* Would break: a script reads a value that a newer leader has overwritten. */
SCRIPTING_TEST(a_leader_that_is_cut_off_answers_no_script)
{
    trial_isolate(&t, leader, true);
    script(leader, 0, "r");
    trial_run(&t, 20);
    script(leader, 1, "rw");
    script(leader, 2, "ssssssssrw");
    wait_for_all();
    assert_int_equal(status_retry(told[0].status), RETRY_SAFE);
    assert_int_equal(status_retry(told[1].status), RETRY_SAFE);
    assert_int_equal(status_retry(told[2].status), RETRY_SAFE);
    trial_isolate(&t, leader, false);
}

/* Would break: its work is discarded, and the frontend's retry repeats it. */
SCRIPTING_TEST(a_running_slow_script_outlives_its_attempt)
{
    assert_int_equal(number_of(script(leader, 0, "ssssssssssssssssssssrw")), 1);
    assert_int_equal(number_of(script(follower, 0, "ssssssssssssssssssssrw")),
                     2);
}

/* Would break: clients that were served return before the others have timed
 * out, and so are ahead of their retries every time. */
SCRIPTING_TEST(a_retry_keeps_its_place_in_line)
{
    enum { CLIENTS = 250 };
    struct told *last[CLIENTS] = {};
    bool served[CLIENTS] = {};

    for (unsigned n = 0; n < CLIENTS; trial_run(&t, 5))
        for (unsigned i = 0; i < CLIENTS; i++) {
            if (last[i] && !last[i]->answered)
                continue;
            if (last[i] && last[i]->status == STATUS_OK && !served[i]) {
                served[i] = true;
                n++;
            }
            assert_in_range(n_asked, 0, 16 * CLIENTS);
            last[i] = script(leader, i, "ddr");
        }
    wait_for_all();
}

/* Would break: a script still executes after its client got an error that
 * promises it had no effect. */
SCRIPTING_TEST(a_timeout_also_refuses_later_scripts)
{
    gives_up = true;
    script(leader, 0, "ssssssssssssssssssssrw");
    trial_run(&t, 1000);
    script(leader, 0, "rw");
    wait_for_all();
    assert_int_equal(told[0].status, STATUS_TIMEOUT);
    assert_int_equal(told[1].status, STATUS_NOT_LEADER);
    trial_run(&t, 2000);
    assert_int_equal(number_of(script(leader, 0, "r")), 0);
}

/* Would break: a script overtakes an earlier write that was refused and
 * retried. To get the write refused, the LCS commands use up the work limit of
 * the log entry that it shares with them. */
SCRIPTING_TEST(behind_a_refused_write_a_script_is_refused)
{
    struct buf lines = {0}, room = {0};
    struct told *write, *behind, *other;

    for (unsigned i = 0; i < 70; i++)
        buf_append(&lines, "LCS n n; ", 9);
    buf_append(&lines, "INCR n", 7);
    ask(leader, 0,
        typed_exec((struct exec){0}, (const char *)lines.data, &room), NULL);
    buf_clear(&room);
    write = ask(leader, 1, typed_call("INCR n", &room), NULL);
    behind = script(leader, 1, "rw");
    other = script(leader, 2, "rw");
    wait_for_all();
    assert_int_equal(write->status, STATUS_BUSY);
    assert_int_equal(status_retry(behind->status), RETRY_SAFE);
    assert_int_equal(number_of(other), 2);
    buf_release(&lines);
    buf_release(&room);
}

static bool a_slow_one_is_at_the_front(void)
{
    const struct group_queue *g =
        loop_of(leader, 1)->shard->evaluations->queues;

    return g && g->front && g->front->members[0]->slow;
}

/* A slow script that keeps conflicting may block other scripts for a limited
 * time. Would break: those scripts stay queued after that time, until the slow
 * one ends. */
SCRIPTING_TEST(queued_scripts_resume_after_a_hold)
{
    struct told *slow = script(leader, 0, "rssssw"), *last = NULL;

    while (!a_slow_one_is_at_the_front()) { /* conflicts force a rerun */
        last = script(leader, 1, "rw");
        trial_run(&t, 1);
    }
    assert_false(last->answered);
    trial_run(&t, 400); /* half of the slow script's run time */
    assert_true(last->answered);
    assert_false(slow->answered);
    assert_counted();
}

TEST(no_storm_makes_a_script_count_twice)
{
    for (uint64_t seed = 1; seed <= 7; seed++) {
        struct course x = course_wandering(seed, WANDER_SLOTS);
        x.o.lists = seed > 4;
        memset(x.askers, 0, sizeof x.askers);
        x.askers[ROW_evaluations] = ASKERS_OF_ROW_MAX;
        x.rounds = 1;
        course_run(&t, &x);
        assert_true(t.rows.count.row[ROW_evaluations] > 0);
        trial_release(&t);
    }
}

/* ---- herds of slow scripts ---- */

enum { HERD = 80, READS = EVAL_READ_ONLY | EVAL_FIRST };

static void send_herd(struct sim_node *n, const char *source, unsigned flags)
{
    for (unsigned i = 0; i < HERD; i++)
        script_as(n, i, source, flags, NULL);
}

static void forget_herd(struct sim_node *n)
{
    for (unsigned i = 0; i < HERD; i++)
        read_queue_forget(n->loops[0].shard,
                          UINT64_C(1) << 32 | (FIRST_PLACE + i), 0);
}

/* Would break: each has a quick run that delays the group's other scripts, or
 * they time out while they wait for a thread. */
SCRIPTING_TEST(slow_read_only_scripts_only_wait_for_each_other)
{
    uint64_t began;

    send_herd(follower, "sr", READS);
    trial_run(&t, 500);
    began = t.c.now;
    number_of(script_as(follower, HERD, "r", READS, NULL));
    assert_in_range(t.c.now - began, 0, 100);
    assert_in_range(n_told, 1, HERD / 4);
    for (unsigned i = 0; i < HERD; i++)
        number_of(&told[i]);
    assert_true(t.c.now - began > 3000); /* beyond their deadlines */
}

SCRIPTING_TEST(slow_read_only_scripts_end_when_their_clients_leave)
{
    unsigned answered;

    send_herd(follower, "sr", READS);
    trial_run(&t, 500);
    answered = n_told;
    assert_in_range(answered, 0, HERD / 4);
    forget_herd(follower);
    trial_run(&t, 500);
    assert_int_equal(n_told, HERD);
    for (unsigned i = 0; i < HERD; i++)
        answered += told[i].status == STATUS_CANCELLED;
    assert_in_range(answered, HERD - READ_QUEUE_JOBS_MIN, HERD);
}

/* Would break: they keep the group busy for clients that have left, or scripts
 * that may write are dropped with them. */
SCRIPTING_TEST(quick_read_only_scripts_end_when_their_clients_leave)
{
    for (unsigned i = 0; i < 2; i++) {
        struct sim_node *n = i ? leader : follower;
        const unsigned first = n_asked;
        unsigned cancelled = 0;
        struct told *writes;

        send_herd(n, "dr", READS);
        writes = script(n, HERD, "rw");
        forget_herd(n);
        read_queue_forget(n->loops[0].shard,
                          UINT64_C(1) << 32 | (FIRST_PLACE + HERD), 0);
        wait_for_all();
        for (unsigned k = first; k < first + HERD; k++)
            cancelled += told[k].status == STATUS_CANCELLED;
        assert_in_range(cancelled, HERD / 2, HERD);
        assert_int_equal(number_of(writes), i + 1);
    }
}

SCRIPTING_TEST(a_slow_script_that_may_write_outlives_its_client)
{
    for (unsigned i = 0; i < 6; i++)
        script(leader, i, "sr");
    trial_run(&t, 300);
    forget_herd(leader);
    for (unsigned i = 0; i < n_asked; i++)
        number_of(&told[i]);
}
