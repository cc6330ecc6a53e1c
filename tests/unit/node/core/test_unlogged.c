/* test_unlogged.c - requests that change nothing, in a simulated cluster. */
#include "tests/unit/node/core/txn/crossing.h"

#include "node/machine/ops/no_change.h"

static unsigned peeks;

static void peek_always(void *loop, uint32_t group, struct slice key,
                        uint32_t want UNUSED, peek_found *found, void *with)
{
    const struct sim_loop *l = loop;
    const struct mem_row *row =
        mem_table_get(&cluster_replica(l->node, group)->open->live, key);
    const struct slice record = row ? mem_row_value(row) : slice_str("");

    peeks++;
    found(with, &(struct fetched){row != NULL, record.size, record}, NULL);
}

static int start(void **state UNUSED)
{
    crossing_begin(3);
    for (unsigned i = 0; i < 9; i++) {
        struct replica *r = trial_replica(&sim.c.nodes[i / 3], 1 + i % 3);
        r->apply.steps[0].peek.ask = r->apply.steps[1].peek.ask = peek_always;
    }
    return 0;
}

#define CACHED_TEST(f) TEST_WITH(f, start, crossing_end)

/* Builds a call, in which X, Y and Z stand for those keys. */
static struct operation call(const char *text)
{
    static char line[80];
    struct operation o;

    snprintf(line, sizeof line, "%s", text);
    for (char *c = line; *c; c++)
        if (strchr("XYZ", *c))
            *c = *(*c == 'X' ? X : *c == 'Y' ? Y : Z);
    o = typed_call(line, &room);
    if (round_is_needed(sim.c.initial->owner, 0, &o))
        o.flags = OPERATION_ANY_GROUP;
    return o;
}

static const char *run(const char *text)
{
    return done(Y, call(text))->text;
}

enum attempt { RETRY, ONLY };

static struct told *attempt(struct sim_node *n, struct operation o,
                            enum attempt kind, uint64_t sequence,
                            uint64_t after)
{
    const struct request q = {
        .from = {.conn = UINT64_C(1) << 32 | (FIRST_PLACE + 1), .id = n_asked},
        .operation = o,
        .deadline = instant_add(cluster_clock(&sim.c, n), MS(5000)),
        .session = {.client = {1}, .sequence = sequence, .after = after,
                    .not_after = shard_clock(n->loops[0].shard) + 60000,
                    .chained = true, .only_attempt = kind == ONLY}};

    loop_request(&sim.c, &n->loops[0], &q);
    return &told[n_asked++];
}

static struct told *pop(enum attempt kind, uint64_t sequence, uint64_t after)
{
    return attempt(leader_of(Y), call("lpop Y"), kind, sequence, after);
}

static uint64_t entries(void)
{
    return group_last(replica_of(X)->raft) + group_last(replica_of(Y)->raft) +
           group_last(replica_of(Z)->raft);
}

/* Asserts that `o` takes no entry, and gets the reply that the log gives. */
static void assert_unlogged(struct operation o)
{
    struct sim_node *n = trial_other(&sim, leader_of(Y));
    const uint64_t before = entries();
    struct told *quick = attempt(n, o, ONLY, n_asked + 1, 0), *logged;

    text_of(quick);
    assert_int_equal(entries(), before);
    logged = done(Y, o);
    assert_true(entries() > before);
    assert_string_equal(quick->text, logged->text);
    assert_int_equal(quick->r.expire_at, logged->r.expire_at);
    assert_int_equal(quick->r.has_value, logged->r.has_value);
    assert_int_equal(quick->r.value.size, logged->r.value.size);
    if (o.op != OP_DELETE)
        assert_int_equal(quick->r.version, logged->r.version);
}

static struct operation flagged(enum op op, uint32_t flags)
{
    return (struct operation){.op = op, .key = slice_str(Y), .flags = flags,
                              .expire = 90000, .if_version = 1};
}

CACHED_TEST(writes_without_effect_take_no_entry)
{
    static const char *const calls[] = {
        "lpop Y", "spop Y 2", "zpopmin Y", "hdel Y f", "rpushx Y a",
        "blpop Y {Y}2 0", "rpoplpush Y {Y}2", "del Y {Y}2", "xack Y g 1"};

    for (unsigned i = 0; i < ARRAY_LEN(calls); i++)
        assert_unlogged(call(calls[i]));
    assert_unlogged(flagged(OP_DELETE, 0));
    assert_unlogged(flagged(OP_EXPIRE, OPERATION_TTL));
    assert_unlogged(flagged(OP_SET, OPERATION_IF_PRESENT));
    run("sadd Y a");
    assert_unlogged(call("sadd Y a"));
    assert_unlogged(call("lpop Y"));
    run("set Y holder ex 100");
    assert_unlogged(flagged(OP_SET, OPERATION_IF_ABSENT | OPERATION_PREVIOUS));
    assert_unlogged(flagged(OP_SET, OPERATION_IF_VERSION));
    assert_unlogged(flagged(OP_DELETE, OPERATION_IF_VALUE));
    assert_unlogged(flagged(OP_EXPIRE, OPERATION_TTL | OPERATION_EXPIRE_NX));
}

CACHED_TEST(writes_with_effect_are_rarely_tried)
{
    unsigned tried = 0;

    for (unsigned i = 1; i <= NO_CHANGE_PAUSE; i++) {
        unsigned before = peeks;
        struct told *x = attempt(leader_of(Y), call("incr Y"), ONLY, i, 0);
        tried += peeks > before;
        text_of(x);
    }
    assert_int_equal(tried, 1);
}

/* The first attempt is delayed until its retry has found the queue empty, a job
 * has arrived and the leader has changed. */
CACHED_TEST(a_late_duplicate_pops_nothing)
{
    const char *empty = text_of(pop(RETRY, 1, 0));
    struct sim_node *old = leader_of(Y);

    run("rpush Y job");
    trial_isolate(&sim, old, true);
    trial_run(&sim, 4000);
    trial_isolate(&sim, old, false);
    assert_string_equal(text_of(pop(ONLY, 1, 0)), empty);
    assert_string_not_equal(run("lpop Y"), empty);
}

CACHED_TEST(a_late_duplicate_moves_nothing_across_groups)
{
    const char *move = "rpoplpush Y Z", *empty = NULL;

    for (unsigned i = 1; i <= 5; i++)
        empty = text_of(attempt(leader_of(X), call(move), RETRY, i, 0));
    trial_wait(&sim, 5000, is_idle, NULL, "the end of all rounds");
    assert_unlogged(call(move));
    run("rpush Y job");
    assert_string_equal(text_of(attempt(leader_of(X), call(move), ONLY, 5, 0)),
                        empty);
    assert_string_not_equal(
        text_of(attempt(leader_of(X), call(move), ONLY, 99, 0)), empty);
    assert_string_not_equal(run("lpop Z"), empty);
}

CACHED_TEST(every_copy_of_an_applied_write_gets_its_reply)
{
    const char *job;

    run("rpush Y job");
    job = text_of(pop(RETRY, 1, 0));
    assert_string_equal(text_of(pop(RETRY, 1, 0)), job);
    assert_string_equal(text_of(pop(ONLY, 1, 0)), job);
}

CACHED_TEST(a_logged_write_caches_the_replies_before_it)
{
    const uint64_t before = entries();
    struct told *first = pop(ONLY, 1, 0), *third, *push;

    assert_string_equal(text_of(pop(ONLY, 2, 1)), first->text);
    assert_int_equal(entries(), before);
    third = pop(ONLY, 3, 2);
    push = attempt(leader_of(Y), call("rpush Y job"), ONLY, 4, 3);
    text_of(push);
    assert_int_equal(push->r.status, STATUS_OK);
    assert_int_equal(entries(), before + 1);
    assert_string_equal(third->text, first->text);
    for (unsigned i = 1; i <= 3; i++)
        assert_string_equal(text_of(pop(RETRY, i, i - 1)), first->text);
}

CACHED_TEST(a_poll_overtakes_no_write_of_its_connection)
{
    struct sim_node *nodes[] = {leader_of(Y), trial_other(&sim, leader_of(Y))};

    for (unsigned i = 0; i < 2; i++) {
        attempt(nodes[i], call("rpush Y job"), ONLY, 1 + i, 0);
        assert_non_null(strstr(
            text_of(attempt(nodes[i], call("lpop Y"), ONLY, 3 + i, 0)), "job"));
    }
    text_of(pop(ONLY, 9, 8));
    assert_int_equal(told[n_asked - 1].r.status, STATUS_BUSY);
}

/* The third request has the poll's reply logged. If that entry is lost, the
 * poll runs again and may pop, which the read must then see. */
CACHED_TEST(a_read_overtakes_no_poll_of_its_connection)
{
    struct sim_node *nodes[] = {leader_of(Y), trial_other(&sim, leader_of(Y))};

    for (unsigned i = 0; i < sim.c.o.nodes; i++)
        sim.c.nodes[i].disk.lag_ms = 100;
    for (unsigned i = 0; i < 2; i++) {
        const uint64_t first = 1 + 2 * i;
        struct told *poll = attempt(nodes[i], call("lpop Y"), ONLY, first, 0);
        struct told *read = ask(nodes[i], 1, call("llen Y"), 0);
        struct told *write =
            attempt(nodes[i], call("incr {Y}2"), ONLY, first + 1, first);
        text_of(read);
        assert_true(poll->answered);
        text_of(write);
        assert_int_equal(write->r.status, STATUS_OK);
    }
}

CACHED_TEST(a_poll_waits_for_no_write_of_others)
{
    struct sim_node *n = trial_other(&sim, leader_of(Y));
    struct told *other;

    for (unsigned i = 0; i < sim.c.o.nodes; i++)
        sim.c.nodes[i].disk.lag_ms = 100;
    other = ask(n, 5, call("incr {Y}2"), 0);
    text_of(attempt(n, call("lpop Y"), ONLY, 1, 0));
    assert_false(other->answered);
}

CACHED_TEST(an_isolated_leader_answers_no_poll)
{
    struct sim_node *old = leader_of(Y);
    struct told *x;

    trial_isolate(&sim, old, true);
    x = attempt(old, call("lpop Y"), ONLY, 1, 0);
    text_of(x);
    assert_int_equal(status_retry(x->r.status), RETRY_SAFE);
    trial_isolate(&sim, old, false);
}

CACHED_TEST(an_expired_lock_is_free_before_its_sweep)
{
    run("set Y holder px 30");
    trial_run(&sim, 40);
    assert_string_equal(
        text_of(attempt(leader_of(Y), flagged(OP_SET, OPERATION_IF_ABSENT),
                        ONLY, 1, 0)),
        "");
}

CACHED_TEST(reads_across_groups_take_no_entry)
{
    uint64_t before;

    run("sadd X a b");
    run("sadd Y b");
    before = entries();
    assert_string_equal(run("sinter X Y"), run("smembers Y"));
    assert_string_equal(run("sunion Z Y"), run("smembers Y"));
    assert_int_equal(done(X, multi("scard %s; get %s", Y, Z))->r.status,
                     STATUS_OK);
    assert_int_equal(entries(), before);
}

static int unreplicated(void **state UNUSED)
{
    crossing_begin(1);
    return 0;
}

/* One of the two sets exists at every moment. */
TEST_WITH(a_read_across_groups_sees_one_moment, unreplicated, crossing_end)
{
    static const char *const steps[] = {"sadd X a", "del Y", "sadd Y a",
                                        "del X"};
    struct told *read = NULL, *write = done(Y, call("sadd Y a"));
    const char *one = run("smembers Y");

    sim.c.delay_max = 30;
    sim.c.disk_max = sim.c.store_max = 0;
    for (unsigned step = 0; n_asked < ASKED_MAX - 2; trial_run(&sim, 1)) {
        if (write->answered && sim.c.now % 7 == 0) {
            const char *text = steps[step++ % 4];
            assert_int_equal(write->r.status, STATUS_OK);
            write = ask(leader_of(strchr(text, 'X') ? X : Y), 1, call(text), 0);
        }
        if (read && !read->answered)
            continue;
        if (read)
            assert_string_equal(read->text, one);
        read = ask(leader_of(X), 2, call("sunion X Y"), 0);
    }
}

/* One of the two sets exists at every moment. The coordinator reads X at once,
 * and Y one LAG later; its next request follows after another LAG. The sets
 * change places in between, so each peek and each check finds its key absent.
 *
 * Breaks if the round concludes that both were absent at the same time. */
TEST_WITH(a_key_that_comes_and_goes_fails_the_version_check, unreplicated,
          crossing_end)
{
    enum { LAG = 60 };
    static const char *const steps[] = {"sadd X a", "del Y", "sadd Y a",
                                        "del X"};
    struct sim_node *near = leader_of(X), *far = leader_of(Y);
    struct told *read;
    const char *one;
    uint64_t next;

    assert_ptr_not_equal(near, far);
    run("sadd Y a");
    one = run("smembers Y");
    sim.c.delay_max = sim.c.disk_max = sim.c.store_max = 0;
    network_lag(&sim.c, near->place, far->place, LAG);
    network_lag(&sim.c, far->place, near->place, LAG);
    read = ask(near, 2, call("sunion X Y"), 0);
    next = sim.c.now + LAG / 2;
    for (unsigned step = 0; step < 10; step++) {
        const char *text = steps[step % 4];
        if (step % 2 == 0) {
            cluster_run(&sim.c, next);
            next += LAG;
        }
        assert_int_equal(done(strchr(text, 'X') ? X : Y, call(text))->r.status,
                         STATUS_OK);
    }
    assert_string_equal(text_of(read), one);
}

/* After a few polls in vain, a pop across groups runs without locks. The
 * coordinator reads X at once and Y one LAG later. In between, X gets an
 * element and Y loses its own, so one of the lists exists at every moment.
 *
 * Breaks if a write that finds nothing to do skips the version check. */
TEST_WITH(a_poll_without_locks_misses_no_element, unreplicated, crossing_end)
{
    enum { LAG = 60 };
    static const char poll[] = "lmpop 2 X Y left";
    struct sim_node *near = leader_of(X), *far = leader_of(Y);
    uint64_t sequence = 0, before = 0;
    const char *nothing = NULL;
    struct told *last;

    while (sequence < 5) {
        trial_run(&sim, 100);
        before = entries();
        nothing = text_of(attempt(near, call(poll), ONLY, ++sequence, 0));
    }
    assert_int_equal(entries(), before);
    run("rpush Y a");
    sim.c.delay_max = sim.c.disk_max = sim.c.store_max = 0;
    network_lag(&sim.c, near->place, far->place, LAG);
    network_lag(&sim.c, far->place, near->place, LAG);
    last = attempt(near, call(poll), ONLY, ++sequence, 0);
    trial_run(&sim, LAG / 2);
    assert_int_equal(done(X, call("rpush X a"))->r.status, STATUS_OK);
    assert_int_equal(done(Y, call("del Y"))->r.status, STATUS_OK);
    assert_string_not_equal(text_of(last), nothing);
}
