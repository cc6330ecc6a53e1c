/* test_cleanup.c - the deadlines of flushed and purged keys leave the store. */
#include "tests/unit/node/core/txn/crossing.h"

#include "node/core/jobs/jobs.h"
#include "proto/call/eval.h"
#include "proto/op/flushdb.h"
#include "proto/op/keyspace.h"

enum { KEYS = 3 * SWEEP_LINES_MAX };

static unsigned rows(enum layout_kind kind)
{
    unsigned n = 0;

    for (unsigned i = 0; i < sim.c.o.nodes; i++)
        n += asking_rows(&sim.c.nodes[i], group_of(Y), kind);
    return n;
}

static void fill(const char *keyspace, unsigned n)
{
    char key[16];

    for (unsigned i = 0; i < n; i++) {
        struct operation o = {.op = OP_SET, .flags = OPERATION_TTL,
                              .value = slice_str("v"), .expire = 86400000};
        snprintf(key, sizeof key, "{%s}%u", Y, i);
        o.key = slice_str(key);
        assert_int_equal(ask_op(leader_of(Y), keyspace, o, NULL)->status,
                         STATUS_OK);
    }
}

static void change(const char *keyspace, enum keyspace_action action)
{
    struct operation o = {.op = OP_KEYSPACE, .key = slice_str(keyspace)};

    buf_clear(&room);
    keyspace_change_encode(&(struct keyspace_change){.action = action}, &room);
    o.value = buf_slice(&room);
    assert_int_equal(ask_op(leader_of(Y), "", o, NULL)->status, STATUS_OK);
}

static void flush(void)
{
    struct operation o = flushdb_operation(FLUSHDB_THIS);
    struct buf steps = {0};

    operation_encode(&o, &steps);
    buf_clear(&room);
    eval_encode_multi(&(struct exec){.n_calls = 1, .calls = buf_slice(&steps)},
                      &room);
    buf_release(&steps);
    o = eval_of_multi(slice_str(""), buf_slice(&room));
    o.flags = OPERATION_ANY_GROUP;
    assert_string_equal(text_of(ask(leader_of(X), 0, o, 1)), "[+OK]");
}

/* Restarts all nodes, which then have no entry to apply again. */
static void restart(void)
{
    for (unsigned i = 0; i < sim.c.o.nodes; i++)
        start_stop(&sim.c, &sim.c.nodes[i]);
    trial_run(&sim, 15000);
    for (unsigned i = 0; i < sim.c.o.nodes; i++)
        start_node(&sim.c, &sim.c.nodes[i]);
}

/* Keeps the running leaders from cleaning up. */
static void hold_cleanup(void)
{
    for (unsigned i = 0; i < sim.c.o.nodes; i++)
        trial_replica(&sim.c.nodes[i], group_of(Y))->jobs->reaper.walk_at =
            INSTANT_NEVER;
}

static void flush_and_restart(void)
{
    crossing_begin(3);
    change("other", KEYSPACE_CREATE);
    fill("other", 10);
    fill("", KEYS);
    assert_string_equal(
        done(Y, multi("hset {%s}h f v;hexpire {%s}h 86400 fields 1 f", Y, Y))
            ->text,
        "[1 [1]]");
    hold_cleanup();
    flush();
    restart();
    assert_int_equal(rows(LAYOUT_DEADLINE), 3 * (KEYS + 11));
    trial_run(&sim, 10000);
    assert_int_equal(rows(LAYOUT_DEADLINE), 3 * 10);
    assert_int_equal(replica_of(Y)->machine.expiry.removed, 0);
}

/* Breaks if only memory knows of the cleanup, or if every later leader reads
 * the whole index again. */
TEST(a_cleanup_survives_a_restart_and_is_not_repeated)
{
    flush_and_restart();
    restart();
    trial_run(&sim, 10000);
    for (unsigned i = 0; i < sim.c.o.nodes; i++)
        assert_int_equal(
            trial_replica(&sim.c.nodes[i], group_of(Y))->machine.expiry.alive,
            0);
    crossing_end(NULL);
}

/* Breaks if the walk that is under way counts for a later flush. */
CROSSING_TEST(a_flush_during_a_cleanup_gets_its_own)
{
    change("other", KEYSPACE_CREATE);
    fill("", 10); /* their lines come first */
    fill("other", 4 * KEYS);
    change("brief", KEYSPACE_CREATE);
    change("brief", KEYSPACE_DROP);
    for (unsigned i = 0; !replica_of(Y)->machine.expiry.walk.size; i++) {
        assert_true(i < 5000);
        trial_run(&sim, 1);
    }
    flush();
    assert_true(replica_of(Y)->machine.expiry.walk.size);
    trial_run(&sim, 5000);
    assert_int_equal(rows(LAYOUT_DEADLINE), 3 * 4 * KEYS);
}

/* Breaks if a dropped keyspace leaves the names of its keys, or of its fences,
 * which no look reads. */
CROSSING_TEST(a_dropped_keyspace_leaves_no_deadline)
{
    const struct operation o = {.op = OP_SET, .flags = OPERATION_IF_FENCE,
                                .key = slice_str(Y), .fence = 7};

    change("brief", KEYSPACE_CREATE);
    fill("brief", 10);
    assert_int_equal(ask_op(leader_of(Y), "brief", o, NULL)->status, STATUS_OK);
    trial_run(&sim, 500);
    assert_int_equal(rows(LAYOUT_DEADLINE), 3 * 11);
    change("brief", KEYSPACE_DROP);
    trial_run(&sim, 3000);
    assert_int_equal(rows(LAYOUT_DEADLINE), 0);
}
