/* test_receipts.c - the versions that a transaction across groups reports. */
#include "tests/unit/node/core/txn/crossing.h"

#include "node/core/txn/coordinator_private.h"
#include "proto/backup/backup.h"
#include "proto/backup/copy_item.h"
#include "proto/given_up.h"
#include "proto/op/guard.h"
#include "tests/unit/node/core/slot_moves.h"

enum { WRITES = 4, LARGE = 24000 }; /* bytes; each takes a chunk of its own */

static char keys[WRITES][8];
static uint64_t versions[ASKED_MAX][WRITES];

static void replied(void *arg, struct sim_node *n, const struct effect *e)
{
    const struct reply *r = &e->reply.reply;
    struct reader in = reader_of(r->value);
    struct operation_reply one;

    crossing_replied(arg, n, e);
    if ((uint32_t)e->reply.to.conn < FIRST_PLACE || r->status != STATUS_OK ||
        (e->reply.op != OP_TRANSACT && e->reply.op != OP_DELETE))
        return;
    reader_u32(&in);
    for (unsigned i = 0; i < WRITES; i++) {
        assert_int_equal(
            operation_reply_decode(reader_bytes(&in, reader_u32(&in)), &one),
            STATUS_OK);
        versions[e->reply.to.id][i] = one.version;
    }
    assert_int_equal(reader_left(&in), 0);
}

static void begin(unsigned replicas)
{
    crossing_begin(replicas);
    sim.c.judge.replied = replied;
    snprintf(keys[0], sizeof keys[0], "%s", Y);
    snprintf(keys[1], sizeof keys[1], "%s", X);
    snprintf(keys[2], sizeof keys[2], "{%s}2", Y);
    snprintf(keys[3], sizeof keys[3], "%s", Z);
}

static int start(void **state UNUSED)
{
    begin(3);
    return 0;
}

static int start_without_copies(void **state UNUSED)
{
    begin(1);
    return 0;
}

#define RECEIPTS_TEST(f) TEST_WITH(f, start, crossing_end)

/* Returns a transaction that applies `op` to all keys. */
static struct operation on_all(enum op op, size_t size)
{
    static const uint8_t zeros[LARGE];

    buf_clear(&room);
    transaction_begin(&room, 0, WRITES, 0);
    for (unsigned i = 0; i < WRITES; i++)
        operation_encode(&(struct operation){.op = op,
                                             .key = slice_str(keys[i]),
                                             .value = slice_of(zeros, size)},
                         &room);
    return (struct operation){.op = OP_TRANSACT, .key = slice_str(X),
                              .flags = OPERATION_ANY_GROUP,
                              .value = buf_slice(&room)};
}

static struct told *insist(struct operation o, uint64_t sequence)
{
    for (unsigned tries = 0; tries < 50; tries++, trial_run(&sim, 100)) {
        struct told *x = ask(leader_of(Y), 1, o, sequence);
        text_of(x);
        if (status_retry(x->r.status) == RETRY_NO)
            return x;
    }
    fail_msg("no final answer");
    return NULL;
}

static void assert_stored(struct told *x)
{
    text_of(x);
    assert_int_equal(x->r.status, STATUS_OK);
    assert_int_equal(x->r.version, versions[x - told][0]);
    for (unsigned i = 0; i < WRITES; i++) {
        const struct told *read = insist(on_key(OP_GET, keys[i]), 0);
        assert_int_equal(read->r.status, STATUS_OK);
        assert_int_equal(versions[x - told][i], read->r.version);
    }
}

static void assert_same(const struct told *x, const struct told *y)
{
    assert_int_equal(x->r.version, y->r.version);
    assert_memory_equal(versions[x - told], versions[y - told],
                        sizeof versions[0]);
}

static struct operation void_of(void)
{
    struct operation o = given_up_void(slice_str(X));

    o.flags |= OPERATION_ANY_GROUP;
    return o;
}

/* Would break: each transaction waits for a read of its receipts. */
RECEIPTS_TEST(the_commits_tell_the_versions)
{
    const uint64_t began = sim.c.now;
    struct told *x = done(X, on_all(OP_SET, 1));

    assert_in_range(sim.c.now - began, 1, TXN_PATIENCE_MS - 1);
    assert_stored(x);
}

/* The deadline passes in each step of the round in turn. */
RECEIPTS_TEST(a_round_that_outlasts_its_deadline_reports_versions)
{
    struct sim_node *n = leader_of(X);

    for (unsigned ms = 2; ms <= 40; ms += 2) {
        const struct request q = {
            .from = {.conn = UINT64_C(1) << 32 | FIRST_PLACE, .id = n_asked++},
            .operation = on_all(OP_SET, 1),
            .deadline = instant_add(cluster_clock(&sim.c, n), MS(ms))};

        loop_request(&sim.c, &n->loops[0], &q);
        assert_stored(&told[q.from.id]);
    }
}

RECEIPTS_TEST(each_chunk_has_its_own_version)
{
    struct told *x = done(X, on_all(OP_SET, LARGE));

    assert_stored(x);
    assert_true(versions[x - told][0] < versions[x - told][2]);
}

RECEIPTS_TEST(deleting_absent_keys_reports_versions_too)
{
    const struct told *x = done(X, on_all(OP_DELETE, 0));

    for (unsigned i = 0; i < WRITES; i++)
        assert_in_range(versions[x - told][i], 1, UINT32_MAX);
}

/* Would break: a write that is conditional on the first one's version succeeds
 * after the second, or a hot key takes a round for each transaction. */
RECEIPTS_TEST(transactions_of_one_round_have_different_versions)
{
    enum { N = 200 };
    const struct shard *s = leader_of(X)->loops[0].shard;

    for (unsigned i = 0; i < N; i++)
        ask(leader_of(X), 1, on_all(OP_SET, 1), 1 + i);
    ask(leader_of(X), 1, multi("set %s redis", Z), 1 + N);
    for (unsigned i = 0; i <= N; i++)
        text_of(&told[i]);
    for (unsigned i = 1; i < N; i++)
        for (unsigned k = 0; k < WRITES; k++)
            assert_true(versions[i - 1][k] < versions[i][k]);
    assert_in_range(s->counts.rounds, 1, N / 10);
    assert_int_equal(done(Y, on_key(OP_GET, Y))->r.version, versions[N - 1][0]);
    assert_true(done(Z, on_key(OP_GET, Z))->r.version > versions[N - 1][3]);
}

/* Would break: later commands of a COMMIT's entry reuse its versions, or the
 * entry has no room for them. */
RECEIPTS_TEST(a_commit_reserves_positions_in_its_entry)
{
    enum { PLACE = 1000, N = 40 };
    const struct operation mark = {
        .op = OP_GET, .key = slice_str(""),
        .argument = version_mark_encode(
            (struct version_mark){slot_of(slice_str(Y)), .place = PLACE})};
    struct operation o = {.op = OP_COMMIT, .argument = group_of(Y),
                          .key = slice_str("")};
    struct buf value = {0};
    struct told *commit;
    char other[2] = {(char)(Y[0] + 1)};

    while (group_of(other) != group_of(Y))
        other[0]++;
    lock(1, Y);
    commit_encode(&(struct commit){{1, 1}, 1, 0, 1}, &value);
    operation_encode(&mark, &value);
    o.value = buf_slice(&value);
    commit = ask(leader_of(Y), 9, o, 0);
    for (unsigned i = 0; i < N; i++)
        ask(leader_of(Y), 1, on_key(OP_INCR, other), 0);
    for (unsigned i = 0; i <= N; i++)
        text_of(&commit[i]);
    assert_int_equal(commit->r.status, STATUS_OK);
    assert_int_equal(commit[1].r.version, commit->r.expire_at + PLACE + 1);
    for (unsigned i = 1; i < N; i++)
        assert_true(commit[i].r.version < commit[i + 1].r.version);
    buf_release(&value);
}

static bool is_decided(struct trial *trial UNUSED, void *shard)
{
    return ((struct shard *)shard)->counts.rounds;
}

static void crash_after_the_decision(const char *key, size_t size)
{
    struct sim_node *victim = leader_of(key);
    struct told *first;

    ask(leader_of(X), 2, on_all(OP_SET, size), 1);
    trial_wait(&sim, 1000, is_decided, leader_of(X)->loops[0].shard,
               "the decision");
    start_crash(&sim.c, victim);
    trial_run(&sim, 1500);
    assert_stored(first = insist(on_all(OP_SET, size), 1));
    assert_stored(insist(on_all(OP_SET, 1), 2));
    assert_same(insist(on_all(OP_SET, size), 1), first);
    assert_same(insist(void_of(), 1), first);
    start_node(&sim.c, victim);
}

RECEIPTS_TEST(the_next_coordinator_finds_the_versions)
{
    crash_after_the_decision(X, 1);
}

RECEIPTS_TEST(it_finds_those_of_a_large_transaction)
{
    crash_after_the_decision(X, LARGE);
}

RECEIPTS_TEST(a_participant_may_lose_its_leader)
{
    crash_after_the_decision(Y, 1);
}

RECEIPTS_TEST(receipts_move_with_their_slots_and_expire)
{
    const struct told *first = insist(on_all(OP_SET, 1), 1);
    const uint64_t move = moves_map()->next_move;

    moves_all(group_of(Y), group_of(Z));
    moves_wait(move);
    assert_same(insist(on_all(OP_SET, 1), 1), first);
    assert_int_equal(asking_rows(leader_of(Z), group_of(Z), LAYOUT_DATA), 5);
    trial_run(&sim, RECEIPT_MS + 5000);
    assert_int_equal(asking_rows(leader_of(Z), group_of(Z), LAYOUT_DATA), 3);
    assert_int_equal(leader_of(Z)->loops[0].shard->counts.expired, 0);
}

/* Would break: after a restore or a standby's promotion, a retry finds its
 * cached reply, but never its versions. */
RECEIPTS_TEST(backups_and_images_have_the_receipts)
{
    const struct backup_request hold = {.what = BACKUP_HOLD,
                                        .group = group_of(Z), .view = 1};
    struct operation o = on_key(OP_BACKUP, "-");
    unsigned imaged = 0, copied = 0;
    const struct mem_table *t;
    struct copy_item item;
    struct reader in;

    for (unsigned i = 0; i < sim.c.o.nodes; i++)
        trial_replica(&sim.c.nodes[i], group_of(Z))->machine.images =
            (struct images){.on = true, .cut = 1};
    assert_stored(insist(on_all(OP_SET, 1), 1));
    t = &cluster_replica(leader_of(Z), group_of(Z))->open->live;
    for (unsigned i = 0; i < t->n; i++) {
        const struct slice key = mem_row_key(&t->v[i]);
        imaged += key.size > 2 && !memcmp(key.data, "~i", 2) &&
                  memmem(key.data, key.size, "}v", 2);
    }
    assert_int_equal(imaged, 1);
    buf_clear(&room);
    backup_request_encode(&hold, &room);
    o.value = buf_slice(&room);
    asking_send(leader_of(Z), "", &o, NULL);
    in = reader_of(asking_wait()->value);
    reader_bytes(&in, BACKUP_VIEW_BYTES);
    while (reader_left(&in) && copy_item_read(&in, &item) == STATUS_OK)
        copied += copy_item_is_data(&item) && !copy_item_is_counted(&item);
    assert_int_equal(copied, 1);
}

/* Would break: a committed transaction is reported as not executed, or its
 * client's other transactions wait for the silent group. */
TEST_WITH(a_silent_participant_leaves_the_outcome_unknown, start_without_copies,
          crossing_end)
{
    struct sim_node *n = leader_of(X), *silent = leader_of(Y);
    const struct told *first = insist(on_all(OP_SET, 1), 1);
    struct told *x;

    trial_isolate(&sim, silent, true);
    assert_string_equal(text_of(ask(n, 2, on_all(OP_SET, 1), 1)), "!UNKNOWN");
    trial_run(&sim, 1000);
    x = ask(n, 2, void_of(), 1);
    assert_string_equal(text_of(x), "!STALE_REQUEST");
    assert_true(identity_is_decided(x->r.status, x->r.clock));
    trial_isolate(&sim, silent, false);
    assert_same(insist(on_all(OP_SET, 1), 1), first);
}

static void repeat_with_an_id(size_t size)
{
    struct operation o = on_all(OP_SET, size);
    struct once once = {0};
    struct told *first, *again;

    once_place(&once, slot_of(slice_str(Z)));
    once_attach(&o, &once);
    first = insist(o, 1);
    again = insist(o, 2);
    assert_true(again->r.repeated);
    assert_same(first, again);
    assert_stored(again);
    once.fingerprint[0]++;
    assert_int_equal(insist(o, 3)->r.status, STATUS_REUSED);
}

RECEIPTS_TEST(a_repetition_with_an_id_reports_the_first_versions)
{
    repeat_with_an_id(1);
}

RECEIPTS_TEST(so_does_that_of_a_transaction_in_chunks)
{
    repeat_with_an_id(LARGE);
}
