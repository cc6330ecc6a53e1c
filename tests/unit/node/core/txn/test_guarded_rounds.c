/* test_guarded_rounds.c - guard steps (proto/op/guard.h) in a whole cluster. */
#include "tests/unit/node/core/txn/crossing.h"

#include "proto/call/eval.h"
#include "proto/op/guard.h"

/* Returns a guarded INCR of Y, whose record is in the slot of `home`. */
static struct operation incr(uint8_t id, const char *home, uint64_t token)
{
    struct once once = {.name = {[4] = id}};
    struct buf steps = {0};
    struct operation o;
    char line[16];

    once_place(&once, slot_of(slice_str(home)));
    o = guard_step(&once, token, 1);
    operation_encode(&o, &steps);
    snprintf(line, sizeof line, "incr %s", Y);
    o = typed_call(line, &room);
    operation_encode(&o, &steps);
    buf_clear(&room);
    eval_encode_multi(&(struct exec){.n_calls = 2, .calls = buf_slice(&steps)},
                      &room);
    buf_release(&steps);
    o = eval_of_multi(slice_str(Y), buf_slice(&room));
    o.argument |= EVAL_MAY_CROSS;
    if (round_is_needed(sim.c.initial->owner, 0, &o))
        o.flags = OPERATION_ANY_GROUP;
    return o;
}

/* Each ID is sent to all nodes at once. Those in Y's group are also sent to the
 * coordinator, so that both engines race for their records. */
CROSSING_TEST(each_id_counts_once)
{
    enum { IDS = 20, COPIES = 3 };

    for (unsigned i = 0; i < IDS * COPIES; i++) {
        const unsigned id = i / COPIES;
        struct operation o = incr((uint8_t)id, id % 2 ? Y : Z, 0);
        o.flags |= i % COPIES ? 0 : OPERATION_ANY_GROUP;
        ask(&sim.c.nodes[i % COPIES], i, o, 0);
        trial_run(&sim, i % 4);
    }
    for (unsigned i = 0; i < IDS * COPIES; i += COPIES) {
        const unsigned id = i / COPIES;
        unsigned ran = 0;
        for (unsigned k = i; k < i + COPIES; k++) {
            /* A group passes on a script that keeps meeting locks. */
            if (!strcmp(text_of(&told[k]), "!CROSS_GROUP")) {
                struct operation o = incr((uint8_t)id, Y, 0);
                o.flags = OPERATION_ANY_GROUP;
                told[k] = *done(Y, o);
            }
            ran += told[k].text[1] == '0';
            assert_int_equal(told[k].r.status, STATUS_OK);
            assert_string_equal(told[k].text + 2, told[i].text + 2);
        }
        assert_int_equal(ran, 1);
    }
    assert_string_equal(done(Y, on_key(OP_GET, Y))->text, "20");
}

CROSSING_TEST(all_paths_share_a_keys_token)
{
    struct operation native = on_key(OP_INCR, Y);

    native.flags = OPERATION_IF_FENCE;
    native.fence = 6;
    assert_string_equal(done(Y, incr(1, Z, 5))->text, "[0 1]");
    assert_memory_equal(done(Y, incr(2, Y, 4))->text, "[3 -FENCED", 10);
    assert_string_equal(done(Y, native)->text, "2");
    assert_memory_equal(done(Y, incr(3, Z, 5))->text, "[3 -FENCED", 10);
    assert_string_equal(done(Y, incr(4, Y, 7))->text, "[0 3]");
    assert_string_equal(done(Y, native)->text, "!FENCED");
}

/* Would break: an empty pop is answered from a stale peek at its record,
 * although another copy of it has taken an element. */
CROSSING_TEST(a_poll_with_an_id_always_takes_locks)
{
    const struct once once = {.flags = ONCE_IF_CHANGED};
    struct sim_node *n = leader_of(X);
    char line[32];

    snprintf(line, sizeof line, "lmove %s %s left left", Y, Z);
    for (uint64_t sequence = 1; sequence <= 6; sequence++) {
        const uint64_t before = replica_of(Y)->applied;
        struct request q = {
            .from = {.conn = UINT64_C(1) << 32 | FIRST_PLACE, .id = n_asked},
            .operation = typed_call(line, &room),
            .session = {.client = {1}, .sequence = sequence,
                        .not_after = shard_clock(n->loops[0].shard) + 60000,
                        .chained = true, .only_attempt = true},
            .deadline = instant_add(cluster_clock(&sim.c, n), MS(5000))};
        q.operation.flags = OPERATION_ANY_GROUP;
        once_attach(&q.operation, &once);
        loop_request(&sim.c, &n->loops[0], &q);
        assert_string_equal(text_of(&told[n_asked++]), "null");
        trial_run(&sim, 50);
        assert_true(replica_of(Y)->applied > before);
    }
}
