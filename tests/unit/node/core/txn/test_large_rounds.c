/* test_large_rounds.c - a round that reads and stores more than the transaction
 * size, in a simulated cluster whose leaders fail. */
#include "tests/unit/node/core/txn/crossing.h"

#include "node/core/txn/coordinator_private.h"

enum { TRANSACTION_SIZE = 6000, DAYS = 8, DAY_BYTES = 3000, MEMBERS = 12 };

static void shrink_transactions(void)
{
    for (unsigned i = 0; i < sim.c.o.nodes; i++)
        sim.c.nodes[i].loops[0].shard->o.transaction_bytes_max =
            TRANSACTION_SIZE;
}

/* Day i has a 1 at offset i, and 0 elsewhere. {Y}p is a paged string. */
static void fill(void)
{
    for (int i = 0; i < DAYS; i++)
        done(X, multi("set {%s}%d %0*d%0*d", i % 2 ? X : Y, i, i + 1, 1,
                      DAY_BYTES, 0));
    for (int i = 0; i < MEMBERS; i++)
        done(X, multi("sadd {%s}s %0900d", i % 2 ? X : Y, i));
    done(X, multi("setrange {%s}p 30000 end", Y));
    shrink_transactions();
}

static struct operation report(void)
{
    return multi("incr %s; bitop or {%s}or {%s}0 {%s}1 {%s}2 {%s}3 {%s}4 {%s}5 "
                 "{%s}6 {%s}7; sunionstore {%s}s {%s}s {%s}s;"
                 "rename {%s}p {%s}p",
                 Y, Z, Y, X, Y, X, Y, X, Y, X, Z, X, Y, Y, Z);
}

/* Asks until the result is final, like a client. */
static const char *insist(struct operation (*make)(void), uint64_t sequence)
{
    for (;; trial_run(&sim, 100)) {
        struct told *x = ask(leader_of(X), 2, make(), sequence);
        text_of(x);
        if (status_retry(x->r.status) == RETRY_NO)
            return x->text;
    }
}

static struct operation look(void)
{
    return multi("get %s; getrange {%s}or 0 8; scard {%s}s; exists {%s}p;"
                 "getrange {%s}p 30000 -1", Y, Z, Z, Y, Z);
}

static const struct txn_round *slow_round(void)
{
    return leader_of(X)->loops[0].shard->coordinators->slow;
}

static bool has_reached(struct trial *t UNUSED, void *state)
{
    const struct txn_round *round = slow_round();

    return round && round->passes &&
           round->state >= *(enum txn_round_state *)state;
}

/* Crashes a leader once the slow round has reached `state`. */
static void crash_at(const char *key, enum txn_round_state state)
{
    struct sim_node *n;

    fill();
    n = leader_of(key);
    ask(leader_of(X), 1, report(), 1);
    trial_wait(&sim, 3000, has_reached, &state, "the state of the round");
    start_crash(&sim.c, n);
    trial_run(&sim, 1000);
    start_node(&sim.c, n);
    trial_run(&sim, 1000);
    shrink_transactions();
    assert_string_equal(insist(report, 1), "[1 3008 12 +OK]");
    assert_string_equal(insist(look, 0), "['1' '111111110' 12 0 'end']");
}

TEST(it_is_executed_once_whichever_leader_fails)
{
    static const enum txn_round_state states[] = {
        TXN_GATHERING, TXN_STAGING, TXN_DECIDING, TXN_COMMITTING};
    const char *const keys[] = {X, Y, Z};

    for (unsigned i = 0; i < ARRAY_LEN(states) * ARRAY_LEN(keys); i++) {
        crossing_begin(3);
        crash_at(keys[i % ARRAY_LEN(keys)], states[i / ARRAY_LEN(keys)]);
        crossing_end(NULL);
    }
}
