/* test_recount.c - a limit that three groups share refuses only what does not
 * fit, in a simulated cluster. */
#include "tests/unit/node/core/txn/crossing.h"

#include "node/core/jobs/jobs.h"
#include "proto/call/eval.h"
#include "proto/op/flushdb.h"
#include "proto/op/keyspace.h"
#include "tests/unit/node/core/slot_moves.h"

static void limit(struct keyspace_change c)
{
    struct operation o = {.op = OP_KEYSPACE, .key = slice_str("default")};
    struct buf value = {0};

    c.action = KEYSPACE_ALTER;
    keyspace_change_encode(&c, &value);
    o.value = buf_slice(&value);
    assert_int_equal(ask_op(&sim.c.nodes[0], "", o, NULL)->status, STATUS_OK);
    buf_release(&value);
    trial_run(&sim, 3000); /* the groups count their keys */
}

static void limit_keys(uint64_t n)
{
    limit((struct keyspace_change){.set = KEYSPACE_SET_KEYS, .keys_max = n});
}

/* Returns key number `i` in the group of `tag`, until the next call. */
static const char *key_in(const char *tag, unsigned i)
{
    static char key[16];

    snprintf(key, sizeof key, "{%s}%u", tag, i);
    return key;
}

/* Sends `o` again after BUSY, as a client does, but not for long. */
static enum status outcome(const char *key, struct operation o)
{
    enum status st = done(key, o)->r.status;

    for (unsigned i = 0; st == STATUS_BUSY && i < 3; i++) {
        trial_run(&sim, 5);
        st = done(key, o)->r.status;
    }
    return st;
}

static enum status set_bytes(const char *key, size_t size)
{
    static const char value[1000];
    struct operation o = on_key(OP_SET, key);

    o.value = slice_of(value, size);
    return outcome(key, o);
}

static enum status set(const char *key)
{
    return set_bytes(key, 1);
}

static void delete(const char *key)
{
    assert_int_equal(outcome(key, on_key(OP_DELETE, key)), STATUS_OK);
}

/* Returns what the groups hold together, once all is applied. */
static struct amount usage(void)
{
    const char *const tags[] = {X, Y, Z};
    struct amount sum = {0};

    trial_run(&sim, 200);
    for (unsigned i = 0; i < ARRAY_LEN(tags); i++) {
        const struct group_keyspace *g =
            keyspaces_find(&replica_of(tags[i])->machine.keyspaces, 0);
        sum = amount_plus(sum, (struct amount){g->keys, g->bytes});
    }
    return sum;
}

static void fill(const char *tag, unsigned n)
{
    for (unsigned i = 0; i < n; i++)
        assert_int_equal(set(key_in(tag, i)), STATUS_OK);
}

/* Breaks if a refusal goes by the last report, or a group fills a share that
 * another has taken. The pauses end before and after the keyspace is tight. */
CROSSING_TEST(one_client_gets_exactly_the_limit)
{
    const char *const tags[] = {X, Y, Z};

    limit_keys(6);
    for (unsigned i = 0; i < 24; i++) {
        if (i >= 6) {
            assert_int_equal(set(key_in(tags[(i + 1) % 3], 99)), STATUS_QUOTA);
            trial_run(&sim, i % 3 * UINT64_C(700));
            delete(key_in(tags[(i - 6) / 2 % 3], i - 6));
        }
        assert_int_equal(set(key_in(tags[i / 2 % 3], i)), STATUS_OK);
        delete(key_in(tags[i / 2 % 3], i));
        assert_int_equal(set(key_in(tags[(i / 2 + 1) % 3], 98)), STATUS_OK);
        delete(key_in(tags[(i / 2 + 1) % 3], 98));
        assert_int_equal(set(key_in(tags[i / 2 % 3], i)), STATUS_OK);
    }
}

CROSSING_TEST(the_last_byte_is_free_for_any_group)
{
    limit((struct keyspace_change){.set = KEYSPACE_SET_BYTES,
                                   .bytes_max = 1000});
    assert_int_equal(set_bytes(X, 999), STATUS_OK);
    assert_int_equal(set_bytes(Y, 0), STATUS_QUOTA);
    assert_int_equal(set_bytes(X, 99), STATUS_OK);
    assert_int_equal(set_bytes(Y, 900), STATUS_QUOTA);
    assert_int_equal(set_bytes(Y, 899), STATUS_OK);
    assert_int_equal(set_bytes(Z, 0), STATUS_QUOTA);
}

/* Each group gets a write at the same moment. If `with_rounds`, so does the
 * coordinator. */
static void race(unsigned turns, bool with_rounds)
{
    const char *const tags[] = {X, Y, Z};

    for (unsigned i = 0; i < turns; i++) {
        struct told *x[4];
        unsigned n = 0;
        for (; n < 3; n++)
            x[n] = ask(leader_of(tags[n]), n,
                       on_key(OP_SET, key_in(tags[n], i)), 0);
        if (with_rounds)
            x[n++] = ask(leader_of(X), 3,
                         multi("mset {%s}m%u 1 {%s}m%u 1", Y, i, Z, i), 0);
        while (n)
            text_of(x[--n]);
        trial_run(&sim, i % 6);
    }
}

CROSSING_TEST(concurrent_writers_get_exactly_the_limit)
{
    for (unsigned keys = 20; keys <= 100; keys += 20) {
        limit_keys(keys);
        race(keys * 4 / 5, false);
        assert_int_equal(usage().keys, keys);
    }
}

CROSSING_TEST(rounds_and_plain_writes_share_the_limit)
{
    limit_keys(100);
    race(80, true);
    assert_int_equal(usage().keys, 100);
}

CROSSING_TEST(rounds_alone_get_exactly_the_limit)
{
    limit_keys(40);
    for (unsigned i = 0; i < 22; i++)
        assert_string_equal(
            done(X, multi("mset {%s}%u 1 {%s}%u 1", Y, i, Z, i))->text,
            i < 20 ? "[+OK]" : "!QUOTA");
}

CROSSING_TEST(a_rename_takes_its_room_along)
{
    limit((struct keyspace_change){.set = KEYSPACE_SET_BYTES,
                                   .bytes_max = 1000});
    assert_int_equal(set_bytes(Y, 899), STATUS_OK);
    trial_run(&sim, 3000);
    assert_string_equal(done(X, multi("rename %s %s", Y, Z))->text, "[+OK]");
    assert_int_equal(set_bytes(Y, 899), STATUS_QUOTA);
    assert_int_equal(set_bytes(Y, 99), STATUS_OK);
    assert_string_equal(done(X, multi("rename %s %s", Z, X))->text, "[+OK]");
    assert_int_equal(usage().bytes, 1000);
}

/* Runs a MULTI of FLUSHDB and `line`. */
static const char *after_flush(const char *line)
{
    struct operation o = flushdb_operation(FLUSHDB_THIS);
    struct buf steps = {0};

    operation_encode(&o, &steps);
    o = typed_call(line, &room);
    operation_encode(&o, &steps);
    buf_clear(&room);
    eval_encode_multi(&(struct exec){.n_calls = 2, .calls = buf_slice(&steps)},
                      &room);
    buf_release(&steps);
    o = eval_of_multi(slice_str(""), buf_slice(&room));
    o.flags = OPERATION_ANY_GROUP;
    return done(X, o)->text;
}

CROSSING_TEST(a_transaction_may_replace_all_keys)
{
    char line[32];

    limit_keys(2);
    fill(Y, 2);
    assert_string_equal(
        done(X, multi("del {%s}0 {%s}1; mset {%s}0 1 {%s}1 1", Y, Y, Z, Z))
            ->text,
        "[2 +OK]");
    assert_int_equal(set(Y), STATUS_QUOTA);
    trial_run(&sim, 3000);
    snprintf(line, sizeof line, "mset %s 1 %s 1", X, Y);
    assert_string_equal(after_flush(line), "[+OK +OK]");
    assert_int_equal(set(Z), STATUS_QUOTA);
}

/* Breaks if a group with few keys keeps its room through a flush. */
CROSSING_TEST(a_flush_that_refills_leaves_no_room)
{
    char line[200] = "mset";

    limit_keys(12);
    for (unsigned i = 0; i < 12; i++)
        snprintf(line + strlen(line), sizeof line - strlen(line), " %s 1",
                 key_in(X, i));
    assert_string_equal(after_flush(line), "[+OK +OK]");
    assert_int_equal(set(Y), STATUS_QUOTA);
    assert_int_equal(set(Z), STATUS_QUOTA);
}

/* Breaks if too many keys take back the room for bytes, again and again. */
CROSSING_TEST(an_idle_keyspace_beyond_one_limit_logs_nothing)
{
    uint64_t applied;

    limit((struct keyspace_change){.set = KEYSPACE_SET_BYTES,
                                   .bytes_max = 100000});
    fill(Y, 6);
    limit_keys(4);
    applied = replica_of(Y)->applied;
    trial_run(&sim, 5000);
    assert_int_equal(replica_of(Y)->applied, applied);
}

/* Breaks if a share that is below the usage can only rise above it. */
CROSSING_TEST(a_full_group_may_replace_a_key)
{
    struct operation o = on_key(OP_DELETE, key_in(Y, 0));
    struct buf list = {0};

    limit_keys(100);
    fill(Y, 2);
    limit_keys(2);
    transaction_begin(&list, 0, 2, 0);
    operation_encode(&o, &list);
    o = on_key(OP_SET, Y);
    operation_encode(&o, &list);
    o.op = OP_TRANSACT;
    o.value = buf_slice(&list);
    assert_int_equal(outcome(Y, o), STATUS_OK);
    buf_release(&list);
}

CROSSING_TEST(a_lowered_limit_is_not_filled_again)
{
    limit_keys(100);
    fill(X, 3);
    fill(Y, 3);
    limit_keys(4);
    delete(key_in(Y, 0));
    assert_int_equal(set(key_in(Y, 0)), STATUS_QUOTA);
}

/* Breaks if shares and the reserve are not raised ahead of need. */
CROSSING_TEST(writes_far_from_the_limit_never_wait_for_a_recount)
{
    const struct recount *c;

    limit_keys(600);
    for (unsigned i = 0; i < 100; i++) {
        assert_int_equal(done(Y, on_key(OP_SET, key_in(Y, i)))->r.status,
                         STATUS_OK);
        assert_string_equal(
            done(X, multi("mset {%s}%u 1 {%s}%u 1", X, i, Z, i))->text,
            "[+OK]");
    }
    for (unsigned i = 0; i < 3; i++) {
        c = tenancy_recount(sim.c.nodes[i].loops[0].shard, 0);
        assert_int_equal(c->tight_until.ms, 0);
    }
}

/* Clients have the reply to a transaction before its groups have applied it. */
CROSSING_TEST(a_transaction_frees_and_finds_room)
{
    limit_keys(4);
    fill(X, 2);
    for (unsigned i = 0; i < 6; i++) {
        assert_string_equal(done(X, multi("set %s 1; set %s 1", Y, Z))->text,
                            "[+OK +OK]");
        assert_string_equal(done(X, multi("set %s 1; get %s", X, Z))->text,
                            "!QUOTA");
        assert_int_equal(set(X), STATUS_QUOTA);
        trial_run(&sim, i % 3 * UINT64_C(700));
        assert_string_equal(done(X, multi("del %s; del %s", Y, Z))->text,
                            "[1 1]");
        assert_int_equal(set(X), STATUS_OK);
        delete(X);
    }
}

CROSSING_TEST(a_recount_waits_for_a_round_that_holds_locks)
{
    struct told *x;

    limit_keys(1);
    assert_int_equal(set(Y), STATUS_OK);
    assert_int_equal(set(X), STATUS_QUOTA);
    lock(5, Y);
    x = ask(leader_of(X), 1, on_key(OP_SET, X), 0);
    trial_run(&sim, 50);
    assert_false(x->answered);
    text_of(commit(5, Y, 0, 1, multi("del %s", Y)));
    text_of(x);
    assert_int_equal(x->r.status, STATUS_OK);
}

/* Breaks if moving keys are counted twice, or by neither group. */
CROSSING_TEST(a_move_neither_takes_nor_frees_room)
{
    uint64_t move = moves_map()->next_move;
    unsigned refusals = 0;

    limit_keys(4);
    fill(Y, 3);
    fill(X, 1);
    moves_all(group_of(Y), group_of(Z));
    while (!moves_is_over(&sim, &move)) {
        const struct reply *r =
            ask_op(leader_of(X), "", on_key(OP_SET, X), NULL);
        assert_int_equal(r->status, STATUS_QUOTA);
        refusals++;
        delete(key_in(X, 0));
        r = ask_op(leader_of(X), "", on_key(OP_SET, key_in(X, 0)), NULL);
        assert_int_equal(r->status, STATUS_OK);
    }
    assert_true(refusals > 0);
}

/* Breaks if each refusal takes a recount, a retry or new limits of its own. */
CROSSING_TEST(a_flood_is_refused_quickly_and_logged_once)
{
    enum { WRITES = 500, ONE_BY_ONE = 50 };
    struct told *first;
    uint64_t began, applied;

    limit_keys(3);
    fill(X, 3);
    assert_int_equal(set(Y), STATUS_QUOTA);
    began = sim.c.now;
    first = &told[n_asked];
    for (unsigned i = 0; i < WRITES; i++)
        ask(leader_of(Y), i % 8, on_key(OP_SET, key_in(Y, i)), 0);
    for (unsigned i = 0; i < WRITES; i++)
        assert_string_equal(text_of(&first[i]), "!QUOTA");
    assert_in_range(sim.c.now - began, 0, 100);
    applied = replica_of(Y)->applied;
    for (unsigned i = 0; i < ONE_BY_ONE; i++) {
        assert_string_equal(done(Y, on_key(OP_SET, Y))->text, "!QUOTA");
        trial_run(&sim, 100);
    }
    assert_in_range(replica_of(Y)->applied - applied, 0, ONE_BY_ONE + 2);
}

/* Breaks if they count as transactions, which keep groups from being added. */
CROSSING_TEST(recounts_are_no_demand_for_groups)
{
    struct demand_meter *m = &leader_of(Y)->loops[0].shard->jobs->demand;
    uint64_t sampled = 0;

    limit_keys(1);
    fill(X, 1);
    for (unsigned i = 0; i < DEMAND_STRIDE; i++) {
        /* Each pass samples another of the requests that a refusal takes. */
        *m = (struct demand_meter){.groups = 3, .requests = i};
        assert_int_equal(set(Y), STATUS_QUOTA);
        assert_int_equal(m->window.multi_slot, 0);
        sampled += m->window.all;
    }
    assert_int_not_equal(sampled, 0);
}

static int start_without_followers(void **state UNUSED)
{
    crossing_begin(1);
    return 0;
}

/* That group may have freed room. What fits or adds nothing goes on. */
TEST_WITH(nothing_is_refused_for_good_while_a_group_is_silent,
          start_without_followers, crossing_end)
{
    struct sim_node *away = leader_of(Z);

    assert_ptr_not_equal(away, leader_of(Y));
    limit_keys(4);
    fill(Z, 2);
    fill(Y, 1);
    trial_isolate(&sim, away, true);
    trial_run(&sim, 4000);
    assert_int_equal(set(key_in(Y, 1)), STATUS_OK);
    assert_int_equal(set(key_in(Y, 2)), STATUS_BUSY);
    assert_int_equal(set_bytes(key_in(Y, 1), 100), STATUS_OK);
    delete(key_in(Z, 0));
    trial_isolate(&sim, away, false);
    trial_run(&sim, 2000);
    assert_int_equal(set(key_in(Y, 2)), STATUS_OK);
    assert_int_equal(set(key_in(Y, 3)), STATUS_QUOTA);
}

TEST_WITH(both_sides_of_a_partition_fill_only_their_shares,
          start_without_followers, crossing_end)
{
    struct sim_node *away = leader_of(Z);

    limit_keys(60);
    trial_isolate(&sim, away, true);
    trial_run(&sim, 4000);
    fill(Y, 3);
    fill(Z, 3);
    for (unsigned i = 3; i < 40; i++) {
        assert_int_not_equal(set(key_in(Y, i)), STATUS_QUOTA);
        assert_int_not_equal(set(key_in(Z, i)), STATUS_QUOTA);
    }
    trial_isolate(&sim, away, false);
    trial_run(&sim, 2000);
    assert_in_range(usage().keys, 6, 60);
}

CROSSING_TEST(a_cache_with_nothing_to_evict_finds_room_too)
{
    limit((struct keyspace_change){
        .set = KEYSPACE_SET_KEYS | KEYSPACE_SET_EVICT_TTL, .keys_max = 2});
    fill(X, 3);
    trial_run(&sim, 2000);
    assert_int_equal(set(Y), STATUS_QUOTA);
    delete(key_in(X, 0));
    delete(key_in(X, 1));
    assert_int_equal(set(Y), STATUS_OK);
}

CROSSING_TEST(a_transaction_that_alone_exceeds_a_cache_evicts_nothing)
{
    limit((struct keyspace_change){
        .set = KEYSPACE_SET_KEYS | KEYSPACE_SET_EVICT_OLDEST, .keys_max = 2});
    fill(X, 2);
    assert_string_equal(
        done(X, multi("mset %s 1 %s 1; set %s 1", X, Y, Z))->text, "!QUOTA");
    trial_run(&sim, 3000);
    assert_string_equal(
        done(X, multi("exists {%s}0 {%s}1; exists %s", X, X, Y))->text,
        "[2 0]");
    assert_string_equal(done(X, multi("set %s 1; set %s 1", Y, Z))->text,
                        "[+OK +OK]");
}
