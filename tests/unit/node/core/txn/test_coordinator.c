/* test_coordinator.c - transaction rounds in a simulated cluster: gather.c,
 * decide.c, commit.c and upload.c. */
#include "tests/unit/node/core/txn/crossing.h"

#include "node/core/budget.h"
#include "node/core/txn/coordinator_private.h"
#include "proto/backup/backup.h"
#include "proto/given_up.h"
#include "proto/op/download_id.h"
#include "proto/op/keyed_session.h"
#include "proto/op/keyspace.h"
#include "tests/unit/node/core/slot_moves.h"

/* Returns a MULTI that increments X, Y and Z and sets four values of `padding`
 * bytes. */
static struct operation increments(int padding)
{
    return multi("incr %s; incr %s; set {%s}1 %0*d; set {%s}2 %0*d;"
                 "set {%s}3 %0*d; set {%s}4 %0*d; incr %s",
                 X, Y, Y, padding, 0, Y, padding, 0, Y, padding, 0, Z, padding,
                 0, Z);
}

enum { LARGE = 12000 }; /* bytes; too many for one log entry */

static void assert_incremented(const char *text, unsigned n)
{
    char expected[64];

    snprintf(expected, sizeof expected, "[%u %u +OK +OK +OK +OK %u]", n, n, n);
    assert_string_equal(text, expected);
}

static struct shard *coordinating(void)
{
    return leader_of(X)->loops[0].shard;
}

/* Retries increments() like a client, until the result is final. */
static const char *insist(int padding, uint64_t sequence)
{
    for (;; trial_run(&sim, 100)) {
        struct told *x = ask(leader_of(Y), 1, increments(padding), sequence);
        text_of(x);
        if (status_retry(x->r.status) == RETRY_NO)
            return x->text;
    }
}

/* A nearly full disk accepts a large cross-group DEL, but not a RENAME, which
 * copies its value. Long keys make these transactions large. */
CROSSING_TEST(a_full_disk_stages_only_removals)
{
    struct operation o =
        multi("mset {%s}%0*d 1 {%s}%0*d 2", Y, LARGE, 0, Z, LARGE, 0);

    assert_string_equal(done(X, o)->text, "[+OK]");
    for (unsigned i = 0; i < sim.c.o.nodes; i++)
        sim.c.nodes[i].nearly_full = true;
    trial_run(&sim, 1000);
    o = multi("rename {%s}%0*d {%s}%0*d", Y, LARGE, 0, X, LARGE, 0);
    assert_string_equal(done(X, o)->text, "!DISK_FULL");
    o = multi("del {%s}%0*d {%s}%0*d", Y, LARGE, 0, Z, LARGE, 0);
    assert_string_equal(done(X, o)->text, "[2]");
    assert_string_equal(done(X, o)->text, "[0]");
}

CROSSING_TEST(waiting_transactions_share_rounds_in_order)
{
    struct sim_node *other = trial_other(&sim, leader_of(X));

    for (unsigned i = 0; i < 300; i++)
        ask(other, 1, multi("incr %s; incr %s; incr %s", X, Y, Z), 1 + i);
    for (unsigned i = 0; i < 300; i++)
        assert_int_equal(strtol(text_of(&told[i]) + 1, NULL, 10), 1 + i);
    assert_in_range(coordinating()->counts.rounds, 2, 10);
    assert_string_equal(done(Z, on_key(OP_GET, Z))->text, "300");
    trial_wait(&sim, 3000, is_idle, NULL, "the end of the coordinator");
    trial_run(&sim, 100);
    assert_int_equal(asking_rows(leader_of(X), group_of(X), LAYOUT_DATA), 1);
}

static void set_large(const char *key, size_t size)
{
    text_of(ask(leader_of(X), 1, multi("setrange %s %zu x", key, size), 0));
    /* Fill in the sparse string, since holes are not fetched. */
    text_of(ask(leader_of(X), 1, multi("bitop not %s %s", key, key), 0));
}

/* Would break: cross-group transactions cannot fetch their records while other
 * clients' large replies fill the link between two nodes. */
CROSSING_TEST(records_pass_a_full_link_within_a_limit)
{
    struct sim_node *n = leader_of(X);
    struct peer *p = peers_find(leader_of(Y)->loops[0].shard, n->id, 0);

    set_large(Y, LARGE);
    p->full = true;
    assert_int_equal(done(X, multi("get %s", Y))->r.status, STATUS_OK);
    assert_true(p->lock_bytes > LARGE);
    p->lock_bytes = budget(BUDGET_PEER_OUTPUT);
    assert_string_equal(done(X, multi("get %s", Y))->text, "!UNAVAILABLE");
    p->full = false;
}

/* Would break: the coordinator fetches large values for all waiting
 * transactions in each batch, although only one transaction fits into it. */
CROSSING_TEST(rounds_fetch_only_for_members_that_fit)
{
    enum { N = 16 };
    struct sim_node *n = leader_of(X);
    struct peer *p = peers_find(leader_of(Y)->loops[0].shard, n->id, 0);
    const size_t size = coordinating()->o.entry_bytes_max;
    uint64_t rounds;
    char key[16];

    for (unsigned i = 0; i < N; i++) {
        snprintf(key, sizeof key, "{%s}%u", Y, i);
        set_large(key, size);
    }
    p->full = true; /* makes `lock_bytes` count the records */
    for (unsigned i = 0; i < N; i++)
        ask(n, i, multi("get {%s}%u", Y, i), 0);
    for (unsigned i = 0; i < N; i++)
        assert_int_equal(text_of(&told[n_asked - N + i])[0], '[');
    assert_in_range(p->lock_bytes, size * N, size * N * 3);
    p->full = false;
    rounds = coordinating()->counts.rounds;
    for (unsigned i = 0; i < 100; i++)
        ask(n, 1, multi("incr %s", Z), 0);
    assert_string_equal(text_of(&told[n_asked - 1]), "[100]");
    assert_in_range(coordinating()->counts.rounds - rounds, 1, 10);
}

/* Keeps `clients` transactions waiting for `ms`. Returns the busy share. */
static unsigned busy_with(unsigned clients, unsigned ms)
{
    struct coordinator_vitals v = {0};

    for (unsigned t = 0; t < ms; t += 10) {
        for (unsigned i = 0; i < clients; i++) {
            if (t && !told[i].answered)
                continue;
            told[n_asked = i].answered = false;
            ask(leader_of(X), i % 8, multi("incr %s", Y), 0);
        }
        trial_run(&sim, 10);
    }
    coordinator_add_vitals(coordinating(), &v);
    for (unsigned i = 0; i < clients; i++)
        assert_int_equal(text_of(&told[i])[0], '[');
    return v.busy_percent;
}

/* Would break: slow commits limit a keyspace early, or a few clients raise
 * coordinator_busy. */
CROSSING_TEST(a_backlog_grows_rounds_and_counts_as_busy)
{
    struct shard *s = coordinating();

    s->o.entry_bytes_max = ENTRY_BYTES_MAX;
    sim.c.store_max = 60;
    assert_int_equal(busy_with(8, 11000), 0);
    trial_wait(&sim, 10000, is_idle, NULL, "the end of all rounds");
    s->counts.rounds = s->counts.transactions = 0;
    assert_in_range(busy_with(ASKED_MAX, 11000), VITALS_BUSY_PERCENT, 100);
    assert_in_range(s->counts.transactions / s->counts.rounds, 450, 511);
}

CROSSING_TEST(copies_of_a_request_are_executed_once)
{
    static const uint64_t sequences[] = {1, 1, 2, 1, 3};
    struct operation void_of = given_up_void(slice_str(Y));

    for (unsigned i = 0; i < ARRAY_LEN(sequences); i++)
        ask(leader_of(X), i, increments(1), sequences[i]);
    for (unsigned i = 0; i < ARRAY_LEN(sequences); i++)
        assert_incremented(text_of(&told[i]), (unsigned)sequences[i]);
    assert_incremented(insist(1, 2), 2);
    void_of.flags |= OPERATION_ANY_GROUP;
    ask(leader_of(X), 1, increments(1), 4);
    assert_string_equal(text_of(ask(leader_of(X), 2, void_of, 4)), "!NOT_MET");
    assert_string_equal(text_of(&told[n_asked - 2]), "!NOT_MET");
    assert_incremented(insist(1, 5), 4);
}

static bool has_reached(struct trial *trial UNUSED, void *state)
{
    const struct coordinator *c = coordinating()->coordinators->first;

    while (c && !c->round)
        c = c->next;
    return c && c->round->state >= *(enum txn_round_state *)state;
}

/* Runs a cross-group transaction once for each state of the commit protocol,
 * and crashes the leader of the key's group in that state. */
static void crash_in_each_state(const char *key, int padding)
{
    unsigned n = 0;

    for (enum txn_round_state state = 0; state <= TXN_COMMITTING; state++) {
        struct sim_node *victim = leader_of(key);
        if (state == TXN_HELD) /* only a FLUSHALL gets there */
            continue;
        trial_wait(&sim, 10000, is_idle, NULL, "the end of all rounds");
        ask(leader_of(X), 2, increments(padding), ++n);
        trial_wait(&sim, 1000, has_reached, &state, "a state of a round");
        start_crash(&sim.c, victim);
        trial_run(&sim, 1500);
        /* The crash may leave Z locked. Cover both triggers for releasing it: a
         * read, and the next transaction. */
        if (n % 2 == 0)
            done(Z, on_key(OP_GET, Z));
        assert_incremented(insist(padding, n), n);
        start_node(&sim.c, victim);
        trial_run(&sim, 3000);
    }
    assert_string_equal(done(Y, on_key(OP_GET, Y))->text, "6");
    assert_string_equal(done(Z, on_key(OP_GET, Z))->text, "6");
}

CROSSING_TEST(the_next_coordinator_finishes_a_round)
{
    crash_in_each_state(X, 1);
}

CROSSING_TEST(a_staged_round_survives_its_coordinator)
{
    crash_in_each_state(X, LARGE);
}

CROSSING_TEST(a_participant_may_lose_its_leader)
{
    crash_in_each_state(Y, LARGE);
}

CROSSING_TEST(rounds_go_on_while_their_slots_move)
{
    uint64_t move = moves_map()->next_move;
    unsigned n = 0;

    moves_one(slot_of(slice_str(Y)), group_of(Z));
    for (; !moves_is_over(&sim, &move); n++)
        assert_incremented(insist(1, n + 1), n + 1);
    move = moves_map()->next_move;
    moves_one(round_slot(0), group_of(Z));
    for (; !moves_is_over(&sim, &move); n++)
        assert_incremented(insist(1, n + 1), n + 1);
    assert_true(n > 2);
    assert_incremented(insist(1, n), n);
}

static int start_without_copies(void **state UNUSED)
{
    crossing_begin(1);
    return 0;
}

TEST_WITH(a_silent_group_stops_only_those_that_need_it,
          start_without_copies, crossing_end)
{
    struct sim_node *n = leader_of(X), *silent = leader_of(Y);
    struct told *needs, *behind, *other;

    trial_isolate(&sim, silent, true);
    needs = ask(n, 1, multi("incr %s; incr %s", X, Y), 0);
    behind = ask(n, 1, multi("incr %s", X), 0);
    other = ask(n, 2, multi("incr %s; incr %s", X, Z), 0);
    assert_string_equal(text_of(other), "[1 1]");
    assert_false(needs->answered);
    assert_string_equal(text_of(needs), "!UNAVAILABLE");
    assert_string_equal(text_of(behind), "!NOT_LEADER");
    trial_isolate(&sim, silent, false);
    assert_string_equal(done(X, on_key(OP_GET, X))->text, "1");
}

static void ask_backup(enum backup_what what, uint64_t version)
{
    const struct backup_request a = {
        .what = what, .group = group_of(X), .view = 1, .known = version};
    struct operation o = on_key(OP_BACKUP, "-");
    struct buf value = {0};

    backup_request_encode(&a, &value);
    o.value = buf_slice(&value);
    done(X, o);
    buf_release(&value);
}

/* Breaks if cross-group transactions stay paused after a backup has its
 * consistent view, or resume between its attempts, so that each attempt finds
 * slots locked. */
CROSSING_TEST(rounds_resume_when_a_barrier_ends)
{
    const struct replica *r = replica_of(X);
    struct told *x;

    ask_backup(BACKUP_HOLD, 0);
    x = ask(leader_of(X), 1, multi("incr %s; incr %s", Y, Z), 0);
    ask_backup(BACKUP_RELEASE, 0);
    trial_run(&sim, 150);
    assert_false(x->answered);
    ask_backup(BACKUP_HOLD, 0);
    ask_backup(BACKUP_RELEASE, machine_version(&r->machine, r->applied));
    trial_wait(&sim, 80, is_told, x, "the transaction");
    assert_string_equal(x->text, "[1 1]");
}

/* Breaks if a backup's repeated attempts to pause writes, which fail while one
 * keyspace has slots locked, starve the cross-group transactions of other
 * keyspaces. */
CROSSING_TEST(failing_barriers_do_not_starve_rounds)
{
    struct told *x;

    ask_backup(BACKUP_HOLD, 0);
    x = ask(leader_of(X), 1, multi("incr %s; incr %s", Y, Z), 0);
    for (unsigned i = 0; i < 6; i++) {
        ask_backup(BACKUP_RELEASE, 0);
        trial_run(&sim, 100);
        ask_backup(BACKUP_HOLD, 0);
    }
    assert_string_equal(x->text, "[1 1]");
}

static struct told *ask_keyed(uint8_t name)
{
    struct sim_node *n = leader_of(X);
    struct request q = {
        .from = {.conn = UINT64_C(1) << 32 | (FIRST_PLACE + 2u + name),
                 .id = n_asked},
        .operation = increments(1),
        .session = {.client = KEYED_PREFIX, .sequence = 1,
                    .not_after = shard_clock(coordinating()) + 60000},
        .deadline = instant_add(cluster_clock(&sim.c, n), MS(5000))};

    q.session.client[KEYED_NAME_AT] = name;
    loop_request(&sim.c, &n->loops[0], &q);
    return &told[n_asked++];
}

/* Would break: once the space for idempotency keys is full, each refused
 * transaction takes a batch of its own, and delays all others. */
CROSSING_TEST(a_full_share_of_keys_costs_others_no_rounds)
{
    const struct replica *r = shard_find(coordinating(), group_of(X));
    uint64_t before;

    for (unsigned i = 0; i < 3; i++)
        shard_find(sim.c.nodes[i].loops[0].shard, group_of(X))
            ->machine.sessions.bytes_max = 1000;
    assert_incremented(text_of(ask_keyed(0)), 1);
    before = r->applied;
    for (uint8_t name = 1; name <= 50; name++)
        ask_keyed(name);
    assert_incremented(insist(1, 1), 2);
    assert_in_range(r->applied - before, 1, 15);
    assert_string_equal(text_of(ask_keyed(1)), "!BUSY");
    assert_incremented(text_of(ask_keyed(0)), 1);
}

/* Crashes or isolates `n` while a pop that it forwarded is waiting, and asserts
 * that the list X keeps its element. */
static void fail_and_keep_job(struct sim_node *n, bool crash)
{
    char line[32];

    if (crash)
        start_crash(&sim.c, n);
    else
        trial_isolate(&sim, n, true);
    trial_run(&sim, 4000);
    if (crash)
        start_node(&sim.c, n);
    else
        trial_isolate(&sim, n, false);
    trial_run(&sim, 3000);
    snprintf(line, sizeof line, "llen %s", X);
    assert_string_equal(done(X, typed_call(line, &room))->text, "1");
}

/* Would break: after the election, the pop removes a job that no client
 * receives. */
CROSSING_TEST(a_failed_nodes_transaction_takes_nothing)
{
    enum txn_round_state gathering = TXN_GATHERING;
    char line[32];

    done(X, multi("rpush %s job", X));
    snprintf(line, sizeof line, "brpop %s %s %s 0", Y, Z, X);
    for (unsigned crash = 0; crash < 2; crash++) {
        struct sim_node *n = leader_of(leader_of(Y) == leader_of(X) ? Z : Y);
        struct operation pop = typed_call(line, &room);
        assert_ptr_not_equal(n, leader_of(X));
        trial_wait(&sim, 10000, is_idle, NULL, "the end of all rounds");
        pop.flags |= OPERATION_ANY_GROUP;
        ask(n, 1, pop, 0);
        trial_wait(&sim, 1000, has_reached, &gathering, "a round");
        fail_and_keep_job(n, crash);
    }
}

CROSSING_TEST(a_failed_nodes_locked_pop_takes_nothing)
{
    struct sim_node *n = trial_other(&sim, leader_of(X));
    char line[32];

    done(X, multi("rpush %s job", X));
    trial_wait(&sim, 10000, is_idle, NULL, "the end of all rounds");
    lock(UINT64_C(1) << 62, X);
    snprintf(line, sizeof line, "rpop %s", X);
    ask(n, 1, typed_call(line, &room), 0);
    trial_run(&sim, 20);
    fail_and_keep_job(n, true);
}

static void change_keyspace(enum keyspace_action action)
{
    struct operation o = {.op = OP_KEYSPACE, .key = slice_str("jobs")};

    buf_clear(&room);
    keyspace_change_encode(&(struct keyspace_change){.action = action}, &room);
    o.value = buf_slice(&room);
    assert_int_equal(ask_op(leader_of(X), "", o, NULL)->status, STATUS_OK);
    trial_run(&sim, 2000);
}

CROSSING_TEST(decisions_go_with_their_keyspace)
{
    const struct cluster_map *map;
    struct sim_node *victim;
    uint32_t group;

    change_keyspace(KEYSPACE_CREATE);
    map = shard_map(coordinating());
    group = map->owner[round_slot(
        map_keyspace_named(map, slice_str("jobs"))->id)];
    victim = trial_elect(&sim, group);
    assert_int_equal(ask_op(victim, "jobs", increments(1), NULL)->status,
                     STATUS_OK);
    trial_run(&sim, 300); /* committed, but not cleaned up */
    start_crash(&sim.c, victim);
    start_node(&sim.c, victim);
    trial_run(&sim, 5000);
    assert_true(asking_rows(victim, group, LAYOUT_DATA) >= 3);
    change_keyspace(KEYSPACE_DROP);
    assert_int_equal(asking_rows(victim, group, LAYOUT_DATA), 0);
}

/* Would break: a small transaction fails because another one is too large. */
CROSSING_TEST(only_one_that_is_too_large_is_refused)
{
    struct told *small;

    assert_incremented(insist(LARGE, 1), 1);
    coordinating()->o.transaction_bytes_max = LARGE;
    small = ask(leader_of(X), 2, multi("incr %s; incr %s", X, Z), 0);
    assert_string_equal(insist(LARGE, 2), "!TOO_LARGE");
    assert_string_equal(text_of(small), "[2 2]");
}

static struct told *download(uint64_t id, uint32_t offset, bool release)
{
    uint8_t value[sizeof offset];
    struct told *x;

    put_u32(value, offset);
    x = ask(trial_other(&sim, leader_of(X)), 1,
            (struct operation){
                .op = OP_DOWNLOAD, .argument = download_id(0, id),
                .key = slice_str(""),
                .value = slice_of(value, release ? 0 : sizeof value)},
            0);
    text_of(x);
    return x;
}

/* Would break: a slow reader loses its long reply, or an abandoned reply is
 * never freed. */
CROSSING_TEST(a_long_answer_stays_while_it_is_read)
{
    const size_t all = coordinating()->o.transaction_bytes_max;

    for (uint64_t id = 1; id <= 2; id++) {
        struct buf answer = {0};
        answer_integer(&answer, 7);
        download_keep(coordinating(), download_id(0, id), &answer);
    }
    trial_run(&sim, 20000);
    assert_string_equal(download(1, UINT32_MAX, false)->text, "!INVALID");
    assert_int_equal(download(1, 0, false)->r.status, STATUS_OK);
    trial_run(&sim, 20000);
    assert_string_equal(download(2, 0, false)->text, "!NOT_FOUND");
    assert_false(download_has_room(coordinating(), all));
    assert_int_equal(download(1, 0, true)->r.status, STATUS_OK);
    trial_run(&sim, 100);
    assert_true(download_has_room(coordinating(), all));
}
