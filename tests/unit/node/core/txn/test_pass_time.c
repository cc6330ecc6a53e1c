/* test_pass_time.c - wrong clocks, and scripts that name keys after the time,
 * in a simulated cluster. */
#include "tests/unit/node/core/txn/crossing.h"

#include <inttypes.h>

#include "node/core/control/plan/planner.h"
#include "node/core/jobs/jobs.h"
#include "proto/call/eval.h"
#include "tests/unit/node/core/slot_moves.h"

enum { HOUR_MS = 3600 * 1000 };

static uint64_t now_ms(void)
{
    return shard_clock(leader_of(X)->loops[0].shard);
}

/* Advances the clock of the key's group, as if most of its nodes had briefly
 * had wrong clocks. */
static void put_ahead(const char *key, uint64_t ms)
{
    clock_saw(&replica_of(key)->clock, cluster_clock(&sim.c, leader_of(key)),
              now_ms() + ms);
    done(key, on_key(OP_DELETE, key));
}

static bool is_ahead(const char *key)
{
    trial_run(&sim, 100);
    return replica_of(key)->clock.last_ms > now_ms() + 1000;
}

static struct told *increment(unsigned conn, const char *a, const char *b)
{
    return ask(trial_other(&sim, leader_of(X)), conn,
               multi("incr %s; incr %s", a, b), 0);
}

static char refusal[200];

static void note_refusal(void *arg, struct sim_node *n, const struct effect *e)
{
    const struct operation_reply *r = &e->reply.reply.operation;

    if (round_is_refusal(r))
        snprintf(refusal, sizeof refusal, "%.*s", (int)r->value.size,
                 r->value.data);
    crossing_replied(arg, n, e);
}

/* Sets the clock of the group of key `wrong` an hour ahead, and runs three
 * transactions in one batch. Only the one that mixes this group with another
 * may fail. */
static void check_wrong_group(const char *wrong, const char *a, const char *b)
{
    struct told *mixed, *right, *within;
    char expected[64];

    sim.c.judge.replied = note_refusal;
    refusal[0] = '\0';
    put_ahead(wrong, HOUR_MS);
    mixed = increment(1, wrong, a);
    right = increment(2, a, b);
    within = increment(3, wrong, wrong);
    assert_string_equal(text_of(mixed), "!INVALID");
    assert_string_equal(text_of(right), "[1 1]");
    assert_string_equal(text_of(within), "[1 2]");
    snprintf(expected, sizeof expected, "the clock of group %u is 3599 s ahead",
             group_of(wrong));
    assert_non_null(strstr(refusal, expected));
    assert_false(is_ahead(a) || is_ahead(b));
}

/* Would break: a transaction spreads one group's fast clock to its other
 * groups, whose keys then expire early. */
CROSSING_TEST(a_participants_wrong_clock_does_not_spread)
{
    check_wrong_group(Y, X, Z);
}

CROSSING_TEST(a_coordinators_wrong_clock_does_not_spread)
{
    check_wrong_group(X, Y, Z);
}

CROSSING_TEST(clocks_that_agree_are_not_refused)
{
    trial_run(&sim, 3ul * GROUP_SKEW_MAX_MS); /* Z stays idle */
    cluster_skew(leader_of(X), HOUR_MS);
    put_ahead(Y, GROUP_SKEW_MAX_MS / 2);
    assert_string_equal(text_of(increment(1, Y, Z)), "[1 1]");
    assert_true(is_ahead(Z));
    put_ahead(Y, HOUR_MS);
    put_ahead(Z, HOUR_MS);
    assert_string_equal(text_of(increment(1, Y, Z)), "[1 1]");
    assert_false(is_ahead(X));
}

/* Would break: the time between a round's lock and its commit counts one and a
 * half times, so that keys expire early. */
CROSSING_TEST(a_long_round_puts_no_clock_ahead)
{
    struct buf value = {0};

    lock(1, Y);
    trial_run(&sim, 200);
    assert_false(is_released(&sim, replica_of(Y)));
    commit_encode(&(struct commit){{1, 1}, now_ms(), 0, 1, slice_str("")},
                  &value);
    text_of(tell_group(Y, OP_COMMIT, &value));
    assert_true(replica_of(Y)->clock.last_ms <=
                cluster_wall(&sim.c, leader_of(Y)));
}

static void check_move(const char *wrong, const char *right)
{
    uint64_t move = moves_map()->next_move;
    struct move_facts facts;

    put_ahead(wrong, 2ul * GROUP_SKEW_MAX_MS);
    moves_one(slot_of(slice_str(Y)), group_of(Z));
    trial_run(&sim, 5000);
    mover_facts(leader_of(Z)->loops[0].shard, replica_of(Z), &facts);
    assert_int_equal(facts.why, MOVE_SKEWED);
    assert_false(is_ahead(right));
    assert_int_equal(done(Y, on_key(OP_INCR, Y))->r.status, STATUS_OK);
    trial_wait(&sim, 30000, moves_is_over, &move, "the move");
}

CROSSING_TEST(a_move_waits_while_its_source_is_ahead)
{
    check_move(Y, Z);
}

CROSSING_TEST(a_move_waits_while_its_target_is_ahead)
{
    check_move(Z, Y);
}

/* Runs a script from cluster_scripts.c that moves Y's deadline an hour
 * ahead. */
static struct told *script(const char *source)
{
    struct slice words[] = {slice_str(source), slice_str("0"), slice_str(Y),
                            {0}};
    struct operation o;
    char deadline[24];

    snprintf(deadline, sizeof deadline, "%" PRIu64, now_ms() + HOUR_MS);
    words[3] = slice_str(deadline);
    buf_clear(&room);
    assert_null(eval_encode(words, ARRAY_LEN(words), false, &room, &o));
    o.flags |= OPERATION_ANY_GROUP;
    return ask(leader_of(X), 1, o, 0);
}

/* Lets Y expire at each point in the script's runs, while a client polls it.
 * Would break: the script never ends, or revives a key that was seen as
 * expired. */
static void race_with_expiry(const char *source, unsigned step_ms)
{
    unsigned found = 0, gone = 0;

    replica_of(Y)->jobs->reaper.look_at = INSTANT_NEVER; /* Y is not removed */
    for (uint64_t ttl = 1; found < 20; ttl += step_ms) {
        struct operation set = on_key(OP_SET, Y), poll = on_key(OP_GET, Y);
        bool expired = false;
        struct told *x;
        n_asked = 0;
        memset(told, 0, sizeof told);
        set.flags = OPERATION_TTL;
        set.expire = ttl;
        done(Y, set);
        for (x = script(source); !x->answered;)
            expired |= done(Y, poll)->r.status != STATUS_OK;
        assert_string_equal(x->text, done(Y, poll)->r.status ? "0" : "1");
        assert_false(expired && x->text[0] == '1');
        assert_true(ttl < 2000);
        found += x->text[0] == '1';
        gone += expired;
    }
    assert_true(gone > 0);
}

CROSSING_TEST(a_kept_time_revives_no_key)
{
    race_with_expiry("t", 1);
}

CROSSING_TEST(existing_time_named_keys_revive_no_key)
{
    for (unsigned i = 0; i < 600; i++)
        ask(leader_of(X), 1, multi("set %s%u 1", Y, i), 0);
    text_of(&told[n_asked - 1]);
    race_with_expiry("T", 3);
}

/* Would break: a script that uses a different key each time it runs is rerun
 * for 20 seconds, locking one more slot each time. */
CROSSING_TEST(a_script_that_never_repeats_itself_ends)
{
    assert_non_null(strstr(text_of(script("u")), "names other keys"));
}
