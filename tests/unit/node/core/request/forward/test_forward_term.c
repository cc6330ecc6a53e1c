/* test_forward_term.c - which forwarded reads need no ReadIndex round. */
#include "tests/unit/node/core/scripting.h"

#include "node/core/request/forward/forward_term.h"

static struct shard *shard_of(struct sim_node *n)
{
    return loop_of(n, 1)->shard;
}

static uint64_t reads(enum confirmed_by how)
{
    return shard_of(leader)->counts.reads[how];
}

/* Starts a cluster with `loops` event loops per node. With more than one,
 * requests arrive at a loop that does not run the replica. */
static void start(unsigned nodes, unsigned replicas, unsigned loops)
{
    struct cluster_options o = trial_three();

    o.nodes = nodes;
    o.replicas = replicas;
    o.loops = loops;
    trial_start(&t, &o);
    for (unsigned i = 0; i < nodes; i++)
        while (t.c.nodes[i].n_loops != loops) {
            start_crash(&t.c, &t.c.nodes[i]);
            start_node(&t.c, &t.c.nodes[i]);
        }
    t.c.judge.replied = scripting_replied;
    trial_run(&t, 8000); /* lets leadership settle */
    leader = trial_elect(&t, 1);
    follower = trial_other(&t, leader);
    assert_int_equal(number_of(plain(leader, 0, OP_INCR)), 1);
}

static void finish(void)
{
    cluster_heal(&t.c);
    scripting_end(NULL);
}

static uint64_t rounds_sent(void)
{
    const struct shard *s = shard_of(leader);
    uint64_t sum = 0;

    for (unsigned i = 0; i < s->n_peers; i++)
        sum += s->peers[i].rounds.id;
    return sum;
}

/* Sends a GET and a read-only script through `n`, and asserts that the leader
 * confirms its leadership for both by the method `how`. */
static void assert_confirmed(struct sim_node *n, enum confirmed_by how)
{
    uint64_t before = reads(how), rounds = rounds_sent();

    assert_int_equal(number_of(plain(n, 0, OP_GET)), 1);
    assert_int_equal(number_of(script(n, 0, "r")), 1);
    assert_int_equal(reads(how), before + 2);
    assert_int_equal(rounds_sent() > rounds, how == CONFIRMED_BY_READ_ROUND);
}

TEST(only_a_forward_by_another_voter_confirms)
{
    for (unsigned loops = 1; loops <= 2; loops++) {
        start(4, 3, loops);
        for (struct sim_node *n = t.c.nodes; n < t.c.nodes + 4; n++)
            assert_confirmed(n, n != leader && cluster_replica(n, 1)
                                    ? CONFIRMED_BY_FORWARD
                                    : CONFIRMED_BY_READ_ROUND);
        finish();
    }
}

TEST(five_voters_need_a_round)
{
    start(5, 5, 1);
    assert_confirmed(follower, CONFIRMED_BY_READ_ROUND);
    finish();
}

TEST(a_learner_confirms_nothing)
{
    struct replica *r;
    struct members to;

    start(3, 3, 1);
    r = trial_replica(leader, 1);
    to = *group_members(r->raft);
    for (unsigned i = 0; i < to.n; i++)
        if (to.v[i].replica == trial_replica(follower, 1)->id)
            to.v[i].role = MEMBER_STANDBY;
    assert_int_equal(group_change(r->raft, cluster_clock(&t.c, leader), &to,
                                  &shard_of(leader)->raft_fx),
                     STATUS_OK);
    cluster_carry(&t.c, leader, r);
    assert_confirmed(follower, CONFIRMED_BY_READ_ROUND);
    finish();
}

/* A read forwarded by a follower that has lost acknowledged entries does not
 * count as that follower's confirmation of the leader. */
TEST(a_replica_that_lost_data_confirms_nothing)
{
    for (unsigned loops = 1; loops <= 2; loops++) {
        struct message m = {.type = MESSAGE_APPEND, .group = 1};
        struct replica *r;
        start(3, 3, loops);
        trial_converge(&t);
        r = trial_replica(follower, 1);
        m.from = r->leader;
        m.to = r->id;
        m.term = m.append.prev_term = r->term;
        m.append.commit = m.append.prev_index = group_last(r->raft);
        m.append.forgot = m.append.commit + 1;
        assert_int_equal(group_receive(r->raft, cluster_clock(&t.c, follower),
                                       &m, &shard_of(follower)->raft_fx),
                         STATUS_OK);
        cluster_carry(&t.c, follower, r);
        assert_confirmed(follower, CONFIRMED_BY_READ_ROUND);
        trial_answer(&t, leader, OP_SET, 0);
        trial_converge(&t);
        assert_confirmed(follower, CONFIRMED_BY_FORWARD);
        finish();
    }
}

TEST(a_term_counts_only_if_everything_matches)
{
    const struct operation get = {.op = OP_GET}, backup = {.op = OP_BACKUP};
    struct routed q = {.operation = &get}, wrong[6];
    struct replica *r;

    start(3, 3, 1);
    r = trial_replica(leader, 1);
    q.from.conn = peers_origin(peers_with(shard_of(leader), follower->id, 1));
    q.forwarder =
        replica_confirming_term(shard_of(follower), trial_replica(follower, 1));
    assert_true(forward_term_confirms(shard_of(leader), r, &q));
    for (unsigned i = 0; i < ARRAY_LEN(wrong); i++)
        wrong[i] = q;
    wrong[0].forwarder.term--;
    wrong[1].forwarder.term++;
    wrong[2].forwarder.group++;
    wrong[3].operation = &backup;
    wrong[4].from.conn = wrong[5].from.conn = ORIGIN_PEER | leader->id;
    wrong[5].forwarder.replica = r->id;
    for (unsigned i = 0; i < ARRAY_LEN(wrong); i++)
        assert_false(forward_term_confirms(shard_of(leader), r, &wrong[i]));
    finish();
}

static bool has_new_leader(struct trial *x, void *arg UNUSED)
{
    return trial_leader(x, 1) != leader;
}

/* A forwarded read must not confirm a deposed leader, even if the forwarding
 * event loop has not heard of the election in which its node voted. */
TEST(a_deposed_leader_is_not_confirmed)
{
    const struct operation get = {.op = OP_GET};
    struct routed q = {.operation = &get, .group = 1};
    struct leader_hint *hint, old;
    struct replica *r;
    struct shard *s;

    start(3, 3, 2);
    r = trial_replica(leader, 1);
    s = follower->loops[0].shard;
    hint = &s->hints[shard_place_of(s, 1)];
    old = *hint;
    leader->paused_until = t.c.now + 5000;
    trial_wait(&t, 4000, has_new_leader, NULL, "another leader");
    *hint = old;
    q.from.conn = ORIGIN_PEER | follower->id;
    q.forwarder = forward_term_for(s, peers_with(s, leader->id, 1), &q);
    assert_int_equal(r->role, GROUP_LEADER);
    assert_int_equal(q.forwarder.replica, trial_replica(follower, 1)->id);
    assert_false(forward_term_confirms(shard_of(leader), r, &q));
    trial_run(&t, 6000);
    finish();
}

/* With five voters, a follower's forwarded read is not enough to confirm the
 * leader. Here both are cut off, and their slow clocks keep them from noticing.
 * After each write, the simulator's clients read through the follower. */
TEST(a_minority_of_two_returns_no_stale_value)
{
    struct cluster_options o = trial_three();

    o.nodes = o.replicas = 5;
    trial_start(&t, &o);
    trial_run(&t, 8000);
    leader = trial_elect(&t, 1);
    follower = trial_other(&t, leader);
    assert_int_equal(trial_answer(&t, leader, OP_SET, 0)->status, STATUS_OK);
    for (unsigned i = 0; i < o.nodes; i++) {
        if (i == leader->place || i == follower->place) {
            cluster_drift(&t.c, &t.c.nodes[i], -950000);
            continue;
        }
        network_block(&t.c, leader->place, i, true, true);
        network_block(&t.c, follower->place, i, true, true);
    }
    trial_wait(&t, 4000, has_new_leader, NULL, "another leader");
    assert_int_equal(trial_answer(&t, trial_elect(&t, 1), OP_SET, 0)->status,
                     STATUS_OK);
    assert_int_equal(clients_waiting(&t.clients), 1);
    trial_run(&t, 100);
    cluster_drift(&t.c, leader, 0);
    cluster_drift(&t.c, follower, 0);
    trial_run(&t, 3000);
    finish();
}

/* Local reads that are batched with a forwarded read still need a ReadIndex
 * round: the forward proves leadership only for the time when it was sent. */
TEST(other_reads_of_the_batch_get_their_round)
{
    for (unsigned scripts = 0; scripts < 2; scripts++) {
        struct told *local;
        start(3, 3, 1);
        /* Delay the leader's messages, so that two reads queue up after the
         * first. */
        for (unsigned i = 0; i < 3; i++)
            if (i != leader->place)
                network_lag(&t.c, leader->place, i, 100);
        scripts ? script(leader, 1, "r") : plain(leader, 1, OP_GET);
        trial_run(&t, 10);
        scripts ? script(follower, 2, "r") : plain(follower, 2, OP_GET);
        trial_run(&t, 10);
        local = scripts ? script(leader, 3, "r") : plain(leader, 3, OP_GET);
        assert_int_equal(number_of(local), 1);
        wait_for_all();
        assert_int_equal(reads(CONFIRMED_BY_FORWARD), 0);
        finish();
    }
}

TEST(a_confirmed_read_waits_for_earlier_writes)
{
    start(3, 3, 2);
    t.c.disk_max = 30;
    for (int i = 0; i < 20; i++) {
        plain(follower, 0, OP_INCR);
        assert_int_equal(number_of(plain(follower, 0, OP_GET)), i + 2);
    }
    assert_int_equal(reads(CONFIRMED_BY_FORWARD), 20);
    finish();
}

/* A lookup of a script's source must not rely on a read lease, because the
 * script may then write. If a voter forwards the lookup, that may still confirm
 * the leader. */
TEST(the_script_store_uses_a_forward_but_no_lease)
{
    const struct slice sha =
        slice_str("0123456789012345678901234567890123456789");
    struct buf value = {0};
    struct operation source;
    uint64_t rounds;

    start(3, 3, 1);
    for (unsigned i = 0; i < 3; i++)
        shard_of(&t.c.nodes[i])->map->read_leases = true;
    trial_run(&t, 500);
    number_of(plain(leader, 0, OP_GET)); /* establishes the lease */
    trial_run(&t, 100);
    assert_confirmed(leader, CONFIRMED_BY_LEASE);
    rounds = reads(CONFIRMED_BY_READ_ROUND);
    eval_encode_store(EVAL_SOURCE, &sha, 1, &value, &source);
    number_of(ask(leader, 0, source, NULL));
    number_of(ask(follower, 0, source, NULL));
    assert_int_equal(reads(CONFIRMED_BY_READ_ROUND), rounds + 1);
    assert_int_equal(reads(CONFIRMED_BY_FORWARD), 1);
    assert_confirmed(leader, CONFIRMED_BY_LEASE);
    buf_release(&value);
    finish();
}
