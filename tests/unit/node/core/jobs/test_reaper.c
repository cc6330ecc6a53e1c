/* test_reaper.c - what is due goes in time, everywhere, whoever leads. */
#include "tests/unit/node/core/asking.h"

#include <stdio.h>

#include "proto/base/invariant.h"
#include "proto/op/await.h"
#include "proto/op/keyspace.h"
#include "tests/unit/proto/typed_call.h"

enum {
    TRUE_BASE = 1000000, /* a right wall clock less the world's time */
    PROMPT_MS = 100,     /* at most, from the deadline on, with a listener */
    LATE_MS = 1100,      /* ... and without */
};

static struct trial t;

static void start(struct cluster_options *o)
{
    trial_start(&t, o);
    trial_run(&t, 3000);
    asking_begin(&t);
}

static void end(void)
{
    trial_judge(&t);
    trial_release(&t);
    asking_end();
}

static void set_until(struct sim_node *n, const char *key, uint64_t deadline)
{
    struct operation o = {.op = OP_SET, .flags = OPERATION_DEADLINE,
                          .key = slice_str(key), .value = slice_str("v"),
                          .expire = deadline};

    assert_int_equal(ask_op(n, "", o, NULL)->status, STATUS_OK);
}

static enum status get(struct sim_node *n, const char *key)
{
    struct operation o = {.op = OP_GET, .key = slice_str(key)};

    return ask_op(n, "", o, NULL)->status;
}

static uint64_t true_ms(void)
{
    return t.c.now + TRUE_BASE;
}

static unsigned rows(enum layout_kind kind)
{
    unsigned n = 0;

    for (unsigned i = 0; i < t.c.o.nodes; i++)
        n += asking_rows(&t.c.nodes[i], 1, kind);
    return n;
}

/* Nobody asks for them: they go by themselves, and what they left too. */
static void due_keys_go_in_time_without_a_command(void **state)
{
    struct cluster_options o = trial_three();
    struct sim_node *leader;
    uint64_t deadline;
    char key[16];

    (void)state;
    start(&o);
    leader = trial_elect(&t, 1);
    deadline = true_ms() + 3000;
    for (unsigned i = 0; i < 20; i++) {
        snprintf(key, sizeof key, "k%u", i);
        set_until(leader, key, deadline + i * 40);
    }
    trial_run(&t, deadline - true_ms() - 5);
    assert_int_equal(asking_rows(leader, 1, LAYOUT_DATA), 20);
    for (unsigned i = 0; i < 20; i++) {
        uint64_t late = deadline + i * 40 + LATE_MS;
        if (true_ms() < late)
            trial_run(&t, late - true_ms());
        assert_true(asking_rows(leader, 1, LAYOUT_DATA) <= 19 - i);
        snprintf(key, sizeof key, "k%u", i);
        assert_int_equal(get(trial_other(&t, leader), key),
                         STATUS_NOT_FOUND);
    }
    trial_run(&t, LATE_MS);
    assert_int_equal(rows(LAYOUT_DATA), 0);
    assert_int_equal(rows(LAYOUT_DEADLINE), 0);
    for (unsigned i = 0; i < 3; i++) /* plain sets are blind again */
        assert_int_equal(
            trial_replica(&t.c.nodes[i], 1)->machine.expiry.next_due,
            UINT64_MAX);
    end();
}

/* Fields `from` to `from + 499` of the hash. */
static void set_fields(struct sim_node *n, const char *key, unsigned from,
                       uint64_t deadline)
{
    struct buf room = {0};
    char line[8000];
    int size = snprintf(line, sizeof line, "HSETEX %s PXAT %llu FIELDS 500",
                        key, (unsigned long long)deadline);

    for (unsigned i = from; i < from + 500; i++)
        size += snprintf(line + size, sizeof line - (size_t)size, " %u v", i);
    assert_int_equal(ask_op(n, "", typed_call(line, &room), NULL)->status,
                     STATUS_OK);
    buf_release(&room);
}

/* Broken: a hash that takes several steps waits for the grid after each, or a
 * new leader does not go on with it. */
static void due_fields_go_in_time_whoever_leads(void **state)
{
    struct cluster_options o = trial_three();
    const struct operation size = {.op = OP_GET, .flags = OPERATION_META,
                                   .key = slice_str("h")};
    struct sim_node *leader;
    uint64_t deadline;

    (void)state;
    start(&o);
    leader = trial_elect(&t, 1);
    deadline = true_ms() + 3000;
    for (unsigned i = 1000; i < 10000; i += 500)
        set_fields(leader, "h", i, deadline);
    set_fields(leader, "h", 10000, deadline + 1000);
    trial_run(&t, deadline + 150 - true_ms());
    assert_int_equal(ask_op(leader, "", size, NULL)->argument, 500 * 18);
    trial_isolate(&t, leader, true);
    trial_run(&t, 4000);
    trial_isolate(&t, leader, false);
    trial_run(&t, 3000);
    assert_int_equal(rows(LAYOUT_DATA), 0);
    assert_int_equal(rows(LAYOUT_DEADLINE), 0);
    end();
}

/* One node a year ahead, leading or not: no key goes early. */
static void a_clock_a_year_ahead_takes_no_key_early(void **state)
{
    struct cluster_options o = trial_three();
    uint64_t deadline;

    (void)state;
    start(&o);
    t.c.nodes[0].wall_skew_ms = INT64_C(31536000000);
    deadline = true_ms() + 30000;
    set_until(trial_elect(&t, 1), "k", deadline);
    while (true_ms() + 5000 < deadline) {
        struct sim_node *n = trial_elect(&t, 1);
        assert_int_equal(get(trial_other(&t, n), "k"), STATUS_OK);
        trial_isolate(&t, n, true); /* the next one leads */
        trial_run(&t, 1500);
        trial_isolate(&t, n, false);
        trial_run(&t, 1000);
    }
    assert_int_equal(get(trial_elect(&t, 1), "k"), STATUS_OK);
    trial_run(&t, deadline + LATE_MS - true_ms());
    assert_int_equal(asking_rows(trial_elect(&t, 1), 1, LAYOUT_DATA), 0);
    end();
}

/* Sweeps that were lost with their leader are made again. */
static void leaders_that_go_leave_nothing_behind(void **state)
{
    struct cluster_options o = trial_three();
    char key[16];

    (void)state;
    o.seed = 5;
    start(&o);
    for (unsigned i = 0; i < 400; i++) {
        snprintf(key, sizeof key, "k%u", i);
        set_until(trial_elect(&t, 1), key, true_ms() + 1000 + i % 10);
        if (i % 40 == 39) {
            struct sim_node *n = trial_elect(&t, 1);
            if (i % 80 == 39)
                trial_isolate(&t, n, true);
            else
                start_crash(&t.c, n);
            trial_run(&t, 1500);
            if (i % 80 == 39)
                trial_isolate(&t, n, false);
            else
                start_node(&t.c, n);
            trial_run(&t, 700);
        }
    }
    trial_run(&t, 8000);
    assert_int_equal(rows(LAYOUT_DATA), 0);
    assert_int_equal(rows(LAYOUT_DEADLINE), 0);
    end();
}

/* Thousands at once: in several sweeps, never many at a time. */
static void thousands_due_at_once_go_in_bounded_sweeps(void **state)
{
    enum { MANY = 3000 };
    struct cluster_options o = trial_three();
    struct sim_node *leader;
    uint64_t deadline;
    char key[16];

    (void)state;
    start(&o);
    leader = trial_elect(&t, 1);
    deadline = true_ms() + 60000;
    for (unsigned i = 0; i < MANY; i++) {
        struct operation set = {.op = OP_SET, .flags = OPERATION_DEADLINE,
                                .value = slice_str("v"), .expire = deadline};
        snprintf(key, sizeof key, "k%u", i);
        set.key = slice_str(key);
        asking_send(leader, "", &set, NULL);
        if (i % 100 == 99)
            trial_run(&t, 20);
    }
    trial_run(&t, deadline - true_ms() - 1);
    assert_int_equal(asking_rows(leader, 1, LAYOUT_DATA), MANY);
    while (asking_rows(leader, 1, LAYOUT_DATA)) {
        struct replica *r = trial_replica(leader, 1);
        assert_true(r->machine.expiry.in_flight <= SWEEPS_IN_FLIGHT_MAX);
        assert_true(true_ms() < deadline + 2000);
        trial_run(&t, 1);
    }
    trial_run(&t, 500);
    assert_int_equal(rows(LAYOUT_DEADLINE), 0);
    end();
}

/* Broken: sessions that are renewed would leave a line for each time, until the
 * first of them would have ended. */
static void stale_lines_go_long_before_their_time(void **state)
{
    enum { KEYS = 20, RENEWED = 30 };
    struct cluster_options o = trial_three();
    struct sim_node *leader;
    char key[16];

    (void)state;
    start(&o);
    leader = trial_elect(&t, 1);
    trial_replica(leader, 1)->machine.expiry.stale_min = 100;
    for (unsigned i = 0; i < KEYS * RENEWED; i++) {
        snprintf(key, sizeof key, "k%u", i % KEYS);
        set_until(leader, key, true_ms() + 3600000 + i);
    }
    trial_run(&t, 12000);
    assert_int_equal(rows(LAYOUT_DATA), 3 * KEYS);
    assert_true(rows(LAYOUT_DEADLINE) >= 3 * KEYS);
    assert_true(rows(LAYOUT_DEADLINE) < 3 * (KEYS + 100 + 2 * KEYS));
    /* The true ones are there, and tell when their time has come. */
    trial_run(&t, 3600000 + LATE_MS);
    assert_int_equal(rows(LAYOUT_DATA), 0);
    assert_int_equal(rows(LAYOUT_DEADLINE), 0);
    end();
}

/* Broken: three replicas wait for their disks where one has looked already. */
static void what_the_leader_has_read_nobody_reads_again(void **state)
{
    struct cluster_options o = trial_three();
    uint64_t deadline;
    char key[16];

    (void)state;
    start(&o);
    /* With their first sweep the replicas begin to note what is written. */
    set_until(trial_elect(&t, 1), "first", true_ms() + 100);
    trial_run(&t, 100 + LATE_MS);
    deadline = true_ms() + 2000;
    for (unsigned i = 0; i < 20; i++) {
        snprintf(key, sizeof key, "k%u", i);
        set_until(trial_elect(&t, 1), key, deadline + i * 20);
    }
    trial_run(&t, deadline - true_ms() - 5);
    assert_int_equal(rows(LAYOUT_DEADLINE), 60);
    while (rows(LAYOUT_DEADLINE)) {
        trial_run(&t, 1);
        assert_true(true_ms() < deadline + 2000);
        for (unsigned i = 0; i < 3; i++) {
            struct replica *r = trial_replica(&t.c.nodes[i], 1);
            assert_true(view_empty(&applying_step(&r->apply)->view));
        }
    }
    end();
}

/* Would break: beside a stream of expiries each follower would look into its
 * index behind each entry, for a bound that helps nobody then. But when that is
 * over it has to know it soon. */
static void who_does_not_lead_looks_seldom(void **state)
{
    enum { RUN_MS = 4000 };
    struct cluster_options o = trial_three();
    uint64_t looked_at[3] = {0}, deadline;
    unsigned looks[3] = {0};
    char key[16];

    (void)state;
    start(&o);
    deadline = true_ms() + 4000;
    for (unsigned i = 0; i < RUN_MS / 10; i++) {
        snprintf(key, sizeof key, "k%u", i);
        set_until(trial_elect(&t, 1), key, deadline + i * 10);
    }
    trial_run(&t, deadline - true_ms());
    for (unsigned ms = 0; ms < RUN_MS; ms++) {
        trial_run(&t, 1);
        for (unsigned i = 0; i < 3; i++) {
            struct replica *r = trial_replica(&t.c.nodes[i], 1);
            looks[i] += r->role != GROUP_LEADER &&
                        r->machine.expiry.looked_at != looked_at[i];
            looked_at[i] = r->machine.expiry.looked_at;
        }
    }
    for (unsigned i = 0; i < 3; i++)
        assert_true(looks[i] <= RUN_MS / 150);
    trial_run(&t, 2 * LATE_MS);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(
            trial_replica(&t.c.nodes[i], 1)->machine.expiry.next_due,
            UINT64_MAX);
    end();
}

/* A replica that gets a snapshot knows nothing of its index at first. */
static void a_restarted_node_finds_its_index_again(void **state)
{
    struct cluster_options o = trial_three();

    (void)state;
    start(&o);
    set_until(trial_elect(&t, 1), "k", true_ms() + 5000);
    for (unsigned i = 0; i < 3; i++)
        start_crash(&t.c, &t.c.nodes[i]);
    for (unsigned i = 0; i < 3; i++)
        start_node(&t.c, &t.c.nodes[i]);
    trial_run(&t, 2000);
    assert_int_equal(get(trial_elect(&t, 1), "k"), STATUS_OK);
    trial_run(&t, 4000);
    assert_int_equal(rows(LAYOUT_DATA), 0);
    assert_int_equal(rows(LAYOUT_DEADLINE), 0);
    end();
}

/* ---- what expiry costs ---- */

/* Sets `n` keys that expire `step_ms` apart, and runs until the first does. */
static void expire_steadily(unsigned n, unsigned step_ms)
{
    uint64_t first = true_ms() + 30 * n + 10000;
    char key[16];

    for (unsigned i = 0; i < n; i++) {
        snprintf(key, sizeof key, "k%u", i);
        set_until(&t.c.nodes[0], key, first + i * step_ms);
    }
    trial_run(&t, first - true_ms());
}

/* Would break: each group commits 20 sweeps a second, each with its sync. */
static void unobserved_sweeps_are_rare_and_share_syncs(void **state UNUSED)
{
    enum { GROUPS = 6, SECONDS = 5 };
    struct cluster_options o = trial_three();
    struct sim_node *n;
    uint64_t syncs, applied;

    o.groups = GROUPS;
    o.segment_bytes = 4 << 20; /* trimming the log would add syncs */
    start(&o);
    n = &t.c.nodes[0];
    expire_steadily(700, 10);
    for (unsigned i = 0; i < 3; i++) /* longer than the network's jitter */
        t.c.nodes[i].disk.lag_ms = 15;
    trial_run(&t, 1500 - true_ms() % 1000);
    syncs = n->disk.n_batches;
    applied = trial_replica(n, 1)->applied;
    trial_run(&t, SECONDS * 1000);
    assert_int_equal(trial_replica(n, 1)->applied - applied, SECONDS);
    assert_in_range(n->disk.n_batches - syncs, SECONDS, GROUPS * SECONDS - 1);
    end();
}

enum observer { BY_WATCH, BY_KEY_EVENTS, BY_QUOTA, BY_STREAM, OBSERVERS };

static void observe(struct sim_node *leader, enum observer by)
{
    const struct watch_request watch = {.group = 1, .kind = WATCH_PREFIX,
                                        .flags = WATCH_FROM_NOW};
    const struct await await = {.kind = AWAIT_KEY_EVENTS, .id = 1, .group = 1,
                                .after = AWAIT_FROM_NOW};
    struct keyspace_change c = {KEYSPACE_CREATE, KEYSPACE_SET_KEYS, 10};
    struct operation o = {.op = OP_KEYSPACE, .key = slice_str("other")};
    uint8_t room[AWAIT_BYTES];
    struct buf value = {0};

    if (by == BY_STREAM)
        c = (struct keyspace_change){KEYSPACE_CREATE, KEYSPACE_SET_STREAM,
                                     .stream_ms = 3600000};
    if (by == BY_WATCH) {
        o = (struct operation){.op = OP_WATCH};
        watch_encode(&watch, &value);
    } else {
        keyspace_change_encode(&c, &value);
    }
    o.value = buf_slice(&value);
    if (by == BY_KEY_EVENTS)
        o = await_encode(&await, room);
    asking_send(leader, "", &o, NULL);
    if (by != BY_WATCH)
        assert_int_equal(asking_wait()->status, STATUS_OK);
    if (o.op == OP_KEYSPACE) /* a group learns of it with its first write */
        ask_op(leader, "other",
               (struct operation){.op = OP_DELETE, .key = o.key}, NULL);
    buf_release(&value);
}

/* Would break: a client hears of an expiry a second late. */
static void an_observer_ends_the_wait_for_a_sweep(void **state UNUSED)
{
    for (enum observer by = 0; by < OBSERVERS; by++) {
        struct cluster_options o = trial_three();
        struct sim_node *leader;
        uint64_t second;
        start(&o);
        leader = trial_elect(&t, 1);
        second = true_ms() / 1000 * 1000 + 2000;
        set_until(leader, "first", second - 700); /* starts the filter */
        set_until(leader, "before", second + 50);
        set_until(leader, "after", second + 750);
        trial_run(&t, second + 200 - true_ms());
        assert_int_equal(asking_rows(leader, 1, LAYOUT_DATA), 2);
        observe(leader, by);
        trial_run(&t, PROMPT_MS);
        assert_int_equal(asking_rows(leader, 1, LAYOUT_DATA), 1);
        trial_run(&t, second + 750 + PROMPT_MS - true_ms());
        assert_int_equal(asking_rows(leader, 1, LAYOUT_DATA), 0);
        trial_release(&t);
        asking_end();
    }
}

/* Would break: EXEC succeeds long after a watched hash's field has expired. */
static void fields_go_promptly_after_a_restart(void **state UNUSED)
{
    struct cluster_options o = trial_three();
    uint64_t deadline;

    start(&o);
    deadline = true_ms() / 1000 * 1000 + 9200;
    set_until(trial_elect(&t, 1), "k", deadline - 100);
    set_fields(trial_elect(&t, 1), "h", 0, deadline);
    for (unsigned i = 0; i < 3; i++) {
        start_crash(&t.c, &t.c.nodes[i]);
        start_node(&t.c, &t.c.nodes[i]);
    }
    trial_run(&t, deadline + PROMPT_MS - true_ms());
    assert_int_equal(asking_rows(trial_elect(&t, 1), 1, LAYOUT_DATA), 0);
    end();
}

static unsigned fetched;
static struct cluster_judge judge;

static void count_fetched(void *arg, struct sim_node *n, struct sim_replica *r)
{
    if (r == cluster_replica(n, 1)) {
        const struct view *v =
            &applying_step(&trial_replica(n, 1)->apply)->view;
        fetched += v->n;
    }
    judge.applying(arg, n, r);
}

/* Would break: while any key is due, every SET reads on every replica. */
static void sets_read_only_keys_that_may_be_due(void **state UNUSED)
{
    struct cluster_options o = trial_three();
    unsigned sets = 0;
    uint64_t begun;
    char key[16];

    start(&o);
    invariants_enabled = false; /* the check would read */
    judge = t.c.judge;
    t.c.judge.applying = count_fetched;
    expire_steadily(1000, 10);
    for (begun = true_ms(); true_ms() < begun + 9000; sets++) {
        if (true_ms() < begun + 2200)
            fetched = sets = 0;
        snprintf(key, sizeof key, "new%u", sets);
        set_until(&t.c.nodes[0], key, begun + 3600000);
    }
    assert_in_range(fetched, 0, 3 * sets / 50);
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(due_keys_go_in_time_without_a_command),
        cmocka_unit_test(due_fields_go_in_time_whoever_leads),
        cmocka_unit_test(a_clock_a_year_ahead_takes_no_key_early),
        cmocka_unit_test(leaders_that_go_leave_nothing_behind),
        cmocka_unit_test(thousands_due_at_once_go_in_bounded_sweeps),
        cmocka_unit_test(stale_lines_go_long_before_their_time),
        cmocka_unit_test(what_the_leader_has_read_nobody_reads_again),
        cmocka_unit_test(who_does_not_lead_looks_seldom),
        cmocka_unit_test(a_restarted_node_finds_its_index_again),
        cmocka_unit_test(unobserved_sweeps_are_rare_and_share_syncs),
        cmocka_unit_test(an_observer_ends_the_wait_for_a_sweep),
        cmocka_unit_test(fields_go_promptly_after_a_restart),
        cmocka_unit_test(sets_read_only_keys_that_may_be_due),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
