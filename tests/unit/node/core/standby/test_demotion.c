/* test_demotion.c - rounds, scripts, waits and jobs while the groups of a
 * cluster become read-only. The test logs each group's OP_GATE itself. */
#include "tests/unit/node/core/txn/crossing.h"

#include "node/core/request/propose.h"
#include "node/core/txn/coordinator_private.h"
#include "proto/call/eval.h"
#include "proto/op/await.h"
#include "proto/op/keyspace.h"

static void propose_mode(const char *key, enum gate_mode mode)
{
    static uint64_t epoch;
    uint8_t value[GATE_COMMAND_BYTES];
    const struct operation o =
        gate_operation(value, (struct gate_command){mode, ++epoch});
    struct effects none = {0};

    assert_true(propose_own(leader_of(key)->loops[0].shard, replica_of(key), &o,
                            RECEIVER_PURGE, &none));
    ask(leader_of(key), 8, on_key(OP_GET, key), 0); /* wakes the loop */
}

static void set_modes(enum gate_mode mode)
{
    propose_mode(X, mode);
    propose_mode(Y, mode);
    propose_mode(Z, mode);
    trial_run(&sim, 100);
}

static const char *once(uint64_t sequence, struct operation o)
{
    return text_of(ask(leader_of(X), 0, o, sequence));
}

static void assert_both_are(unsigned n)
{
    assert_int_equal(strlen(done(Y, on_key(OP_GET, Y))->text), n);
    assert_int_equal(strlen(done(Z, on_key(OP_GET, Z))->text), n);
}

/* ---- rounds ---- */

static struct operation append_to_both(void)
{
    return multi("append %s x; append %s x", Y, Z);
}

CROSSING_TEST(a_demoted_participant_still_commits)
{
    propose_mode(Y, GATE_CLOSED);
    trial_run(&sim, 100);
    assert_string_equal(once(1, append_to_both()), "[1 1]");
    assert_both_are(1);
}

static bool has_begun_pass(struct trial *trial UNUSED, void *arg UNUSED)
{
    const struct coordinator *c =
        leader_of(X)->loops[0].shard->coordinators->first;

    return c && c->round && c->round->state == TXN_RUNNING;
}

/* Would break: a transaction is acknowledged after the final cut. */
CROSSING_TEST(a_demotion_refuses_a_round_that_has_run)
{
    struct told *x;

    once(1, append_to_both());
    x = ask(leader_of(X), 0, append_to_both(), 2);
    trial_wait(&sim, 1000, has_begun_pass, NULL, "a pass");
    set_modes(GATE_CLOSED);
    assert_string_equal(text_of(x), "!READONLY");
    assert_both_are(1);
}

/* Also sets values that are too large for one entry. */
static struct operation append_in_chunks(void)
{
    enum { BYTES = 12000 };

    return multi("append %s x; set {%s}1 %0*d; set {%s}2 %0*d;"
                 "set {%s}3 %0*d; set {%s}4 %0*d; append %s x",
                 Y, Y, BYTES, 0, Y, BYTES, 0, Z, BYTES, 0, Z, BYTES, 0, Z);
}

/* Demotes the groups a little later in each of several transactions. */
static void demote_during(struct operation (*append)(void))
{
    enum { TRIES = 16, STEP_MS = 4 };
    unsigned refused = 0;

    once(1, append_to_both());
    for (unsigned n = 2; n < 2 + TRIES; n++) {
        struct told *x = ask(leader_of(X), 0, append(), n);
        bool failed;

        trial_run(&sim, (uint64_t)(n - 2) * STEP_MS);
        set_modes(GATE_CLOSED);
        failed = !strcmp(text_of(x), "!READONLY");
        refused += failed;
        assert_string_equal(once(n, append()), x->text);
        assert_both_are(n - failed);
        set_modes(GATE_OPEN);
        once(n, append());
        assert_both_are(n);
    }
    assert_in_range(refused, 1, TRIES - 1);
}

CROSSING_TEST(a_round_runs_once_wherever_a_demotion_hits)
{
    demote_during(append_to_both);
}

CROSSING_TEST(so_does_a_large_round)
{
    demote_during(append_in_chunks);
}

/* Would break: the locks of a failed coordinator block the final cut. */
CROSSING_TEST(a_demoted_coordinator_resolves_old_locks)
{
    lock(1, Y);
    set_modes(GATE_CLOSED);
    assert_false(is_released(&sim, replica_of(Y)));
    trial_wait(&sim, 5000, is_released, replica_of(Y), "a release");
}

CROSSING_TEST(a_standby_reads_across_groups)
{
    struct told *write, *read;

    once(1, append_to_both());
    trial_run(&sim, 100);
    set_modes(GATE_STANDBY);
    write = ask(leader_of(X), 1, multi("setnx %s v; get %s", Y, Z), 0);
    read = ask(leader_of(X), 2, multi("strlen %s; strlen %s", Y, Z), 0);
    assert_string_equal(text_of(write), "!READONLY");
    assert_string_equal(text_of(read), "[1 1]");
}

/* ---- scripts and waits ---- */

/* In the simulator's scripts, 'r' reads a number and 'w' writes the next. */
static struct operation script(const char *source)
{
    const struct slice words[] = {slice_str(source), slice_str("1"),
                                  slice_str(X)};
    struct operation o;

    buf_clear(&room);
    assert_null(eval_encode(words, ARRAY_LEN(words), false, &room, &o));
    return o;
}

CROSSING_TEST(a_script_reads_or_gets_its_cached_reply)
{
    const char *first = once(1, script("rw"));

    set_modes(GATE_STANDBY);
    assert_string_equal(once(1, script("rw")), first);
    assert_string_equal(once(2, script("rw")), "!READONLY");
    assert_string_equal(once(0, script("rw")), "!READONLY");
    assert_string_equal(once(3, script("r")), "1");
    set_modes(GATE_OPEN);
    once(2, script("rw"));
    assert_string_equal(once(0, script("r")), "2");
}

/* Would break: each refusal sends the rest of a pipeline back for a retry. */
CROSSING_TEST(a_standby_refuses_a_pipeline_in_one_pass)
{
    struct sim_node *other = trial_other(&sim, leader_of(X));
    struct cluster_map *map = (void *)leader_of(X)->loops[0].shard->map;
    struct told *all[20];

    set_modes(GATE_STANDBY);
    map->role.kind = CLUSTER_STANDBY;
    for (unsigned i = 0; i < ARRAY_LEN(all); i++) {
        all[i] = ask(other, 1, script("rw"), 0);
        trial_run(&sim, i % 2);
    }
    for (unsigned i = 0; i < ARRAY_LEN(all); i++)
        assert_string_equal(text_of(all[i]), "!READONLY");
    map->role.kind = CLUSTER_PRIMARY;
}

static struct told *block(enum await_kind kind)
{
    const struct await a = {.kind = kind, .id = n_asked + 1, .takes = 1,
                            .key = slice_str(X), .type = LAYOUT_TYPE_LIST};
    uint8_t value[AWAIT_BYTES];
    struct told *x = ask(leader_of(X), 1, await_encode(&a, value), 0);

    trial_run(&sim, 100);
    return x;
}

CROSSING_TEST(consumers_are_woken_but_readers_wait)
{
    struct told *consumer = block(AWAIT_ELEMENTS);
    struct told *reader = block(AWAIT_CHANGE);

    assert_false(consumer->answered);
    set_modes(GATE_CLOSED);
    assert_string_equal(text_of(consumer), "");
    assert_string_equal(text_of(block(AWAIT_ELEMENTS)), "");
    assert_string_equal(text_of(reader), "!TIMEOUT");
}

CROSSING_TEST(a_standby_refuses_watches)
{
    const struct watch_request w = {
        .group = group_of(X), .flags = WATCH_FROM_NOW, .kind = WATCH_KEY,
        .begin = slice_str(X)};

    set_modes(GATE_STANDBY);
    watch_encode(&w, &room);
    assert_string_equal(
        once(0, (struct operation){.op = OP_WATCH, .value = buf_slice(&room)}),
        "!READONLY");
}

/* ---- jobs ---- */

static unsigned stored_keys(void)
{
    return asking_rows(leader_of(Y), group_of(Y), LAYOUT_DATA);
}

static void assert_log_rests(void)
{
    const uint64_t before = replica_of(Y)->applied;

    trial_run(&sim, 2000);
    assert_int_equal(replica_of(Y)->applied, before);
}

CROSSING_TEST(keys_and_fields_are_swept_after_a_promotion)
{
    done(X, multi("set %s v px 900; hsetex {%s}h px 900 fields 1 f v", Y, Y));
    trial_run(&sim, 100);
    set_modes(GATE_STANDBY);
    assert_log_rests();
    assert_string_equal(done(Y, on_key(OP_GET, Y))->text, "!NOT_FOUND");
    assert_string_equal(once(0, multi("hlen {%s}h", Y)), "[0]");
    assert_int_equal(stored_keys(), 2);
    set_modes(GATE_OPEN);
    trial_run(&sim, 500);
    assert_int_equal(stored_keys(), 0);
}

/* Would break: a lock yields to a sweep that never comes. */
CROSSING_TEST(an_expired_key_does_not_delay_rounds)
{
    struct told *x;

    done(X, multi("set %s v px 900", X));
    trial_run(&sim, 100);
    set_modes(GATE_STANDBY);
    trial_run(&sim, 2000);
    done(X, on_key(OP_GET, X)); /* advances the group clock */
    trial_run(&sim, 1000);
    x = ask(leader_of(X), 1, multi("exists %s %s", X, Z), 0);
    trial_run(&sim, 100);
    assert_string_equal(x->text, "[0]");
}

CROSSING_TEST(keys_are_evicted_after_a_promotion)
{
    const struct keyspace_change limit = {
        .action = KEYSPACE_ALTER, .keys_max = 1,
        .set = KEYSPACE_SET_KEYS | KEYSPACE_SET_EVICT_OLDEST};
    struct operation alter = on_key(OP_KEYSPACE, "default");

    done(X, multi("mset {%s}1 v {%s}2 v {%s}3 v", Y, Y, Y));
    trial_run(&sim, 100);
    set_modes(GATE_STANDBY);
    buf_clear(&room);
    keyspace_change_encode(&limit, &room);
    alter.value = buf_slice(&room);
    assert_int_equal(done(X, alter)->r.status, STATUS_OK);
    trial_run(&sim, 2000);
    assert_log_rests();
    assert_int_equal(stored_keys(), 3);
    set_modes(GATE_OPEN);
    trial_run(&sim, 2000);
    assert_int_equal(stored_keys(), 1);
}
