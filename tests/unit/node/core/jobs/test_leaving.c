/* test_leaving.c - programs that write once and end are no burden for long. */
#include "tests/unit/node/core/asking.h"

enum { MAX = 64 }; /* clients of a table, in place of 16,384 */

static struct trial t;

static void start(void)
{
    struct cluster_options o = trial_three();

    trial_start(&t, &o);
    asking_begin(&t);
    for (unsigned i = 0; i < t.c.o.nodes; i++)
        trial_replica(&t.c.nodes[i], 1)->machine.sessions.clients_max = MAX;
}

static void stop(void)
{
    trial_judge(&t);
    asking_end();
    trial_release(&t);
}

static struct session client(struct sim_node *leader, unsigned number)
{
    uint64_t clock = shard_clock(loop_of(leader, 1)->shard);
    struct session q = {.sequence = 1, .not_after = clock + 60000};

    memset(q.client, 'c', sizeof q.client);
    put_u32(q.client, number);
    return q;
}

static enum status write_once(struct sim_node *n, unsigned number)
{
    struct session q = client(trial_leader(&t, 1), number);
    const struct operation o = {.op = OP_SET, .key = slice_str("once"),
                                .value = slice_str("v")};

    asking_send(n, "", &o, &q);
    return asking_wait()->status;
}

static enum status leave(struct sim_node *n, unsigned number)
{
    struct session q = client(trial_leader(&t, 1), number);
    const struct operation o = {
        .op = OP_LEAVE, .key = slice_str("once"),
        .value = slice_of(q.client, sizeof q.client)};

    asking_send(n, "", &o, NULL);
    return asking_wait()->status;
}

static unsigned known(struct sim_node *n)
{
    return trial_replica(n, 1)->machine.sessions.n_clients;
}

/* Broken: the group would remember each for half a minute, or replicas would
 * not agree on whom they have forgotten. */
TEST(who_has_left_is_forgotten_by_all)
{
    struct sim_node *leader;
    uint64_t index;

    start();
    leader = trial_elect(&t, 1);
    for (unsigned i = 0; i < 20; i++)
        assert_int_equal(write_once(leader, i), STATUS_OK);
    trial_converge(&t);
    index = trial_replica(leader, 1)->applied;
    for (unsigned i = 0; i < 15; i++)
        assert_int_equal(leave(leader, i), STATUS_OK);
    trial_run(&t, 1500);
    trial_converge(&t);
    for (unsigned i = 0; i < t.c.o.nodes; i++)
        assert_int_equal(known(&t.c.nodes[i]), 5);
    /* All at once, in one entry. */
    assert_true(trial_replica(leader, 1)->applied <= index + 1);
    stop();
}

/* Broken: a program that runs now and then would cost its group two entries
 * instead of one; or a node would be bothered with what others lead. */
TEST(a_few_need_not_leave)
{
    struct sim_node *leader;
    uint64_t index;

    start();
    leader = trial_elect(&t, 1);
    assert_int_equal(write_once(leader, 1), STATUS_OK);
    trial_converge(&t);
    index = trial_replica(leader, 1)->applied;
    assert_int_equal(leave(leader, 1), STATUS_OK);
    assert_int_equal(leave(trial_other(&t, leader), 1), STATUS_NOT_LEADER);
    trial_run(&t, 2000);
    assert_int_equal(trial_replica(leader, 1)->applied, index);
    stop();
}

/* Broken: the 16,385th program within half a minute would be refused, as every
 * new client would, though there is memory for many more. */
TEST(new_clients_are_let_in_beside_many_others)
{
    struct sim_node *leader;

    start();
    leader = trial_elect(&t, 1);
    for (unsigned i = 0; i < MAX * 3; i++)
        assert_int_equal(write_once(leader, i), STATUS_OK);
    trial_converge(&t);
    for (unsigned i = 0; i < t.c.o.nodes; i++)
        assert_int_equal(known(&t.c.nodes[i]), MAX * 3);
    stop();
}
