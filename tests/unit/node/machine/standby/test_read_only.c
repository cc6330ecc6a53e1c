/* test_read_only.c - what a read-only group applies. Rounds, scripts and jobs
 * are in core/standby/test_demotion.c. */
#include "node/machine/machine_state.h"
#include "node/machine/standby/read_only.h"
#include "node/machine/state/eviction.h"
#include "proto/call/eval.h"
#include "proto/given_up.h"
#include "tests/unit/node/machine/standby/gating.h"

static bool admits(uint32_t keyspace, struct operation o)
{
    return read_only_admits(
        &(struct doing){.m = &g.r.m, .s = &g.r.step, .keyspace = keyspace}, &o);
}

static struct operation multi(const char *lines)
{
    return typed_exec((struct exec){0}, lines, &room);
}

/* Returns a transaction that reads "k", or else runs `other`. */
static struct operation transaction(struct operation other)
{
    const struct operation get = {.op = OP_GET, .key = slice_str("k")};

    buf_clear(&room);
    transaction_begin(&room, 0, 1, 1);
    operation_encode(&get, &room);
    operation_encode(&other, &room);
    return (struct operation){.op = OP_TRANSACT, .key = get.key,
                              .value = buf_slice(&room)};
}

GATING_TEST(every_write_of_a_key_is_refused)
{
    for (enum op op = 1; op <= OP_LAST; op++) {
        if (machine_operation(op)->scope != OF_KEY || !operation_is_write(op))
            continue;
        assert_false(admits(0, rig_op(op, "k", "", 0)));
        assert_false(admits(0, transaction(rig_op(op, "k", "", 0))));
    }
    for (unsigned n = 1; n < CALL_NEXT; n++)
        if (call_kind(n) && call_kind(n)->traits & CALL_WRITES)
            assert_false(
                admits(0, (struct operation){.op = OP_CALL, .argument = n}));
}

GATING_TEST(a_transaction_runs_only_if_it_cannot_write)
{
    struct operation reads;

    set_mode(GATE_STANDBY);
    assert_int_equal(apply(multi("get k; hlen h")), STATUS_OK);
    assert_int_equal(apply(multi("get k; del h")), STATUS_READONLY);
    reads = transaction(rig_op(OP_GET, "j", "", 0));
    assert_int_equal(apply(reads), STATUS_OK);
    reads.flags = OPERATION_IF_FENCE;
    reads.fence = 7;
    assert_int_equal(apply(reads), STATUS_READONLY);
}

GATING_TEST(stored_scripts_are_data_but_decisions_are_not)
{
    assert_true(admits(EVAL_STORE_KEYSPACE, multi("del {a}d {a}s")));
    assert_false(admits(EVAL_STORE_KEYSPACE, multi("rpush {a}s chunk")));
    assert_false(admits(EVAL_STORE_KEYSPACE, multi("del " EVAL_SCRIPTS_KEY)));
    assert_false(admits(EVAL_STORE_KEYSPACE, multi("del " EVAL_LIBRARIES_KEY)));
}

GATING_TEST(keys_are_indexed_but_not_evicted)
{
    for (unsigned evicts = 0; evicts < 2; evicts++) {
        const struct eviction_line line = {.key = slice_str("k")};
        struct operation o = {.op = OP_EVICT};

        buf_clear(&room);
        eviction_begin(&room, evicts ? EVICTION_REMOVE : EVICTION_INDEX, 1);
        eviction_add(&room, &line);
        o.value = buf_slice(&room);
        assert_int_equal(admits(0, o), !evicts);
    }
}

static enum status apply_once(uint64_t sequence, struct operation o)
{
    side_add(&g, 0, &o,
             &(struct session){.client = {1}, .sequence = sequence,
                               .not_after = NOW + 1000});
    rig_close(&g.r, NOW);
    side_run(&g);
    return g.r.results[0].status;
}

GATING_TEST(a_write_runs_once_across_a_demotion)
{
    const struct operation append = rig_op(OP_APPEND, "k", "x", 0);

    assert_int_equal(apply_once(1, append), STATUS_OK);
    set_mode(GATE_CLOSED);
    assert_int_equal(apply_once(1, append), STATUS_OK);
    assert_int_equal(apply_once(2, append), STATUS_READONLY);
    assert_int_equal(apply_once(3, given_up_void(append.key)), STATUS_NOT_MET);
    set_mode(GATE_OPEN);
    assert_int_equal(apply_once(2, append), STATUS_OK);
    assert_int_equal(apply_once(3, append), STATUS_NOT_MET);
    assert_true(rig_holds(&g.r, "k", "xx"));
}

/* Would break: the primary's PERSIST arrives for a record that is gone. */
GATING_TEST(an_expired_key_is_hidden_but_kept)
{
    const struct sweep_line line = {
        .of = {NOW + 5, LAYOUT_DATA, 0, slice_str("k")}, .held = SWEEP_UNKNOWN};
    const uint64_t later = NOW + 10;

    stream_call(&g, 0, NOW, "set k v px 5");
    set_mode(GATE_STANDBY);
    (void)apply_at(later, given_up_void(slice_str("k")));
    assert_int_equal(g.r.results[0].version, 0);
    assert_int_equal(apply(transaction(rig_op(OP_GET, "k", "", 0))), STATUS_OK);
    assert_int_equal(apply(multi("get k; ttl k")), STATUS_OK);
    buf_clear(&room);
    sweep_begin(&room);
    sweep_add(&room, &line);
    (void)apply((struct operation){.op = OP_SWEEP, .value = buf_slice(&room)});
    assert_true(rig_holds(&g.r, "k", "v"));
}
