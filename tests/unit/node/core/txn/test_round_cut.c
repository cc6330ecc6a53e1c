/* test_round_cut.c - all participants of a round get the same cut number. The
 * test sets the numbers of the groups itself. */
#include "tests/unit/node/core/txn/crossing.h"

#include "node/core/txn/coordinator_private.h"
#include "proto/call/eval.h"

/* Starts at cut 1, except that the group of `ahead` is at cut 2. */
static void set_cuts(const char *ahead)
{
    for (unsigned i = 0; i < sim.c.o.nodes; i++)
        for (uint32_t group = 1; group <= 3; group++)
            trial_replica(&sim.c.nodes[i], group)->machine.images =
                (struct images){.on = true,
                                .cut = 1 + (group == group_of(ahead))};
}

static const struct coordinator *coordinator(void)
{
    return leader_of(X)->loops[0].shard->coordinators->first;
}

/* Returns the cut number that a later coordinator would find for `group`. */
static uint64_t stored_cut(uint32_t group)
{
    uint8_t key[DECISION_KEY_BYTES];
    const struct mem_row *row;
    struct layout_value v;
    struct commit c;

    buf_clear(&room);
    layout_data_key_append(&room, EVAL_STORE_KEYSPACE,
                           decision_key(coordinator(), group, false, key));
    row = mem_table_get(&cluster_replica(leader_of(X), group_of(X))->open->live,
                        buf_slice(&room));
    assert_int_equal(layout_value_parse(mem_row_value(row), &v), STATUS_OK);
    assert_int_equal(commit_decode(v.bytes, &c), STATUS_OK);
    return c.cut;
}

static void assert_round_follows(const char *ahead)
{
    set_cuts(ahead);
    assert_string_equal(done(X, multi("incr %s; incr %s", Y, Z))->text,
                        "[1 1]");
    assert_int_equal(coordinator()->n_participants, 2);
    for (unsigned i = 0; i < 2; i++) {
        const struct txn_participant *p = &coordinator()->participants[i];
        assert_int_equal(p->commit.cut, 2);
        assert_int_equal(stored_cut(p->group), 2);
    }
}

CROSSING_TEST(a_round_follows_the_cuts_of_its_locks)
{
    assert_round_follows(Y);
}

/* Would break: a cut contains a transaction that was decided after it. */
CROSSING_TEST(a_round_follows_the_cut_of_its_decision)
{
    assert_round_follows(X);
}
