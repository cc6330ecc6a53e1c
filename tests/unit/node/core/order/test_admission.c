/* test_admission.c - which writes wait before the log, and how they leave. */
#include "tests/unit/node/core/txn/crossing.h"

#include "node/core/order/admission.h"
#include "node/core/order/wait_slot.h"

enum { CLIENTS = 40, OTHER = CLIENTS };

static struct operation in_group(const char *lines)
{
    struct operation o = multi("%s", lines);

    o.flags = 0;
    o.key = slice_str(Y);
    return o;
}

static bool meters(const char *lines)
{
    const struct operation o = in_group(lines);

    return admission_meters(&o);
}

CROSSING_TEST(only_work_beyond_the_size_of_a_request_is_metered)
{
    assert_false(meters("set a 1; mset a 1 b 2; del a; incr a; mget a b"));
    assert_false(meters("hset h f 1; zadd z 1 m; lpop l; blpop l 0; spop s"));
    assert_true(meters("incr a; zunionstore z 1 y"));
    assert_true(meters("incr a; sinter s t"));
    assert_true(meters("bitop not a b"));
    assert_true(meters("incr a; sort_ro l"));
    assert_true(meters("incr a; bitcount b"));
    assert_true(meters("ltrim l 0 1"));
    assert_true(meters("lpop l 1000"));
}

static struct queue_waits counts(void)
{
    return wait_slot_counts(leader_of(Y)->loops[0].shard);
}

/* Increments Y, and copies a sorted set. */
static struct told *report(struct sim_node *n, unsigned conn)
{
    char lines[64];

    snprintf(lines, sizeof lines, "incr %s; zunionstore {%s}to 1 {%s}from", Y,
             Y, Y);
    return ask(n, conn, in_group(lines), 0);
}

/* Makes a report take about a second. */
static void make_expensive(void)
{
    for (unsigned i = 0; i < 50; i++) {
        char line[32];
        snprintf(line, sizeof line, "zadd {%s}from 1 m%u", Y, i);
        done(Y, in_group(line));
    }
    for (unsigned i = 0; i < 3; i++) {
        struct applying *a =
            &trial_replica(&sim.c.nodes[i], group_of(Y))->apply;
        a->steps[0].pause.interval = a->steps[1].pause.interval = 10;
        a->steps[0].pause.used = a->steps[1].pause.used = 0;
    }
    sim.c.o.step_ns = 1000000;
}

/* Returns the number of log entries that a burst of reports takes. */
static uint64_t entries_of_burst(void)
{
    const uint64_t before = replica_of(Y)->applied;
    struct told *x = NULL;

    for (unsigned i = 0; i < 200; i++)
        x = report(leader_of(Y), 0);
    text_of(x);
    return replica_of(Y)->applied - before;
}

CROSSING_TEST(the_window_opens_for_writes_that_prove_cheap)
{
    assert_in_range(entries_of_burst(), 3, 6);
    entries_of_burst();
    assert_int_equal(entries_of_burst(), 1);
    trial_run(&sim, 15000);
    assert_in_range(entries_of_burst(), 3, 6);
    assert_string_equal(told[n_asked - 1].text, "[800 0]");
}

/* Breaks if a write that the log has refused counts as a cheap one. */
CROSSING_TEST(a_refused_write_does_not_open_the_window)
{
    struct sim_node *n = leader_of(Y);
    struct told *x = &told[n_asked];
    const struct request behind_a_gap = {
        .from = {.conn = UINT64_C(1) << 32 | FIRST_PLACE, .id = n_asked++},
        .operation = in_group("zunionstore to 1 to"),
        .session = {.client = {1}, .sequence = 2, .after = 1, .chained = true,
                    .not_after = shard_clock(n->loops[0].shard) + 60000},
        .deadline = instant_add(cluster_clock(&sim.c, n), MS(5000))};

    loop_request(&sim.c, &n->loops[0], &behind_a_gap);
    assert_string_equal(text_of(x), "!BUSY");
    for (unsigned i = 0; i < CLIENTS; i++)
        x = report(n, i);
    assert_int_equal(counts().waiting, CLIENTS - 2);
    text_of(x);
}

CROSSING_TEST(no_request_passes_a_waiting_write_of_its_connection)
{
    struct sim_node *n = trial_other(&sim, leader_of(Y));
    struct told *write, *read, *other;

    make_expensive();
    for (unsigned i = 0; i < 3; i++)
        report(n, i);
    write = ask(n, 2, on_key(OP_INCR, Y), 0);
    read = ask(n, 2, on_key(OP_GET, Y), 0);
    other = ask(n, OTHER, on_key(OP_INCR, Y), 0);
    assert_string_equal(text_of(other), "3");
    assert_string_equal(text_of(write), "5");
    assert_string_equal(text_of(read), "5");
}

/* Breaks if a deadline leaves the outcome of a waiting or logged write open. */
CROSSING_TEST(each_write_is_executed_or_refused)
{
    struct told *x[CLIENTS];
    unsigned executed = 0;

    make_expensive();
    for (unsigned i = 0; i < CLIENTS; i++)
        x[i] = report(&sim.c.nodes[i % 3], i);
    trial_run(&sim, 600);
    assert_in_range(counts().longest_ms, 550, 600);
    for (unsigned i = 0; i < CLIENTS; i++) {
        text_of(x[i]);
        if (x[i]->r.status == STATUS_OK)
            executed++;
        else
            assert_string_equal(x[i]->text, "!TIMEOUT");
    }
    assert_in_range(executed, 2, CLIENTS / 2);
    assert_int_equal(strtoul(done(Y, on_key(OP_GET, Y))->text, NULL, 10),
                     executed);
    assert_int_equal(counts().waiting, 0);
    assert_int_equal(counts().longest_ms, 0);
    assert_int_equal(counts().requests, CLIENTS - 2);
}

/* Breaks if the lines take the room of requests that wait only briefly. */
CROSSING_TEST(a_write_waits_for_a_lock_while_the_lines_are_full)
{
    static char lines[12 << 10];
    struct sim_node *n = leader_of(Y);
    char key[2] = {(char)(Y[0] + 1)};
    struct told *x;

    while (group_of(key) != group_of(Y))
        key[0]++;
    lock(1, key);
    n->loops[0].shard->o.part_bytes = sizeof lines;
    snprintf(lines, sizeof lines, "set %s %012000d; sinter {%s}s {%s}t", Y, 0,
             Y, Y);
    for (unsigned i = 0; i < 750; i++)
        x = ask(n, OTHER + 1 + i, in_group(lines), 0);
    assert_string_equal(x->text, "!BUSY");
    x = ask(n, OTHER, on_key(OP_INCR, key), 0);
    text_of(commit(1, key, 0, 1, multi("set %s 1", key)));
    assert_string_equal(text_of(x), "2");
}

static void leave(struct sim_node *n, unsigned conn)
{
    wait_slot_forget(n->loops[0].shard,
                     UINT64_C(1) << 32 | (FIRST_PLACE + conn), 0);
}

/* Breaks if they stay in line, if a later write of theirs runs, or if a client
 * that is still there loses its place. */
CROSSING_TEST(a_backlog_drops_the_writes_of_clients_that_have_left)
{
    enum { STAYING = 9 };
    struct told *first[CLIENTS], *second[CLIENTS] = {};
    unsigned dropped = 0;

    make_expensive();
    for (unsigned i = 0; i < CLIENTS; i++) {
        first[i] = report(&sim.c.nodes[i % 3], i);
        if (i >= STAYING)
            second[i] = ask(&sim.c.nodes[i % 3], i, on_key(OP_INCR, Y), 0);
        trial_run(&sim, i < STAYING ? 10 : 0);
    }
    for (unsigned i = STAYING; i < CLIENTS; i++)
        leave(&sim.c.nodes[i % 3], i);
    trial_run(&sim, 2200);
    assert_in_range(counts().waiting, 1, STAYING + 2 * 4);
    for (unsigned i = 0; i < CLIENTS; i++) {
        text_of(first[i]);
        if (first[i]->r.status != STATUS_CANCELLED)
            continue;
        dropped++;
        assert_true(i >= STAYING);
        assert_string_equal(text_of(second[i]), "!BUSY");
    }
    assert_int_equal(dropped, CLIENTS - STAYING - 4);
}

/* Breaks if an overload outlasts its cause until they are dropped. */
CROSSING_TEST(a_client_that_stays_passes_those_that_have_left)
{
    struct told *x;

    make_expensive();
    sim.c.o.step_ns /= 5;
    for (unsigned i = 0; i < CLIENTS; i++) {
        report(leader_of(Y), i);
        leave(leader_of(Y), i);
    }
    x = report(leader_of(Y), OTHER);
    assert_string_equal(text_of(x), "[3 50]");
}

/* Breaks if a client that sends and closes loses what waits only for itself. */
CROSSING_TEST(without_a_backlog_they_are_executed)
{
    struct told *x[3];

    make_expensive();
    for (unsigned i = 0; i < ARRAY_LEN(x); i++)
        x[i] = report(leader_of(Y), 0);
    leave(leader_of(Y), 0);
    trial_run(&sim, 2200);
    assert_int_equal(counts().waiting, 1);
    for (unsigned i = 0; i < ARRAY_LEN(x); i++) {
        text_of(x[i]);
        assert_int_equal(x[i]->r.status, STATUS_OK);
    }
}

CROSSING_TEST(writes_from_a_node_that_has_left_are_dropped)
{
    struct sim_node *n = trial_other(&sim, leader_of(Y));

    make_expensive();
    for (unsigned i = 0; i < CLIENTS; i++)
        report(n, i);
    trial_run(&sim, 100);
    assert_int_equal(counts().waiting, CLIENTS - 2);
    trial_isolate(&sim, n, true);
    trial_run(&sim, 3000);
    assert_int_equal(counts().waiting, 0);
    assert_string_equal(done(Y, on_key(OP_INCR, Y))->text, "3");
    sim.c.o.step_ns = 0;
    trial_run(&sim, 100);
    trial_isolate(&sim, n, false);
    trial_run(&sim, 5000);
}
