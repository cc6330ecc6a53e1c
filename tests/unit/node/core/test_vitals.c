/* test_vitals.c - the health that shards of a simulated cluster report. */
#include "tests/unit/node/core/core_test.h"

#include "node/core/vitals.h"
#include "tests/sim/trial.h"

static struct trial t;

static struct shard_vitals vitals_of(const struct sim_node *n)
{
    struct shard_vitals v = {0};

    vitals_add(n->loops[0].shard, &v);
    return v;
}

static unsigned peers_up(const struct sim_node *n)
{
    struct peer_vitals peers[NODE_COUNT_MAX];

    assert_int_equal(vitals_peers(n->loops[0].shard, peers), 2);
    return (unsigned)peers[0].up + peers[1].up;
}

static void all_must_be_well(void)
{
    unsigned leaders = 0;

    for (unsigned i = 0; i < 3; i++) {
        struct shard_vitals v = vitals_of(&t.c.nodes[i]);
        assert_int_equal(v.unready.n + v.leaderless.n + v.lagging.n, 0);
        assert_int_equal(v.roles[VITAL_LEADER] + v.roles[VITAL_FOLLOWER], 2);
        assert_int_equal(peers_up(&t.c.nodes[i]), 2);
        leaders += v.roles[VITAL_LEADER];
    }
    assert_int_equal(leaders, 2);
}

static struct sim_node *begin(void)
{
    struct cluster_options o = trial_three();

    trial_start(&t, &o);
    trial_run(&t, 8000);
    all_must_be_well();
    return trial_elect(&t, 1);
}

/* Would break: a node that is cut off would look ready, and an operator would
 * restart the next one. */
TEST(an_isolated_node_is_not_ready)
{
    struct sim_node *was = begin(), *other = trial_other(&t, was);
    uint64_t changes = vitals_of(other).counts.leader_changes;
    struct shard_vitals v;

    trial_isolate(&t, was, true);
    for (unsigned i = 0; i < 80; i++) { /* check throughout the election */
        trial_run(&t, 100);
        assert_true(vitals_reaches_majority(other->loops[0].shard));
    }
    v = vitals_of(was);
    assert_int_equal(v.leaderless.n, 2);
    assert_int_equal(v.unready.n, 2);
    assert_int_equal(v.unready.group, 0);
    assert_string_equal(v.unready_why, "has no leader");
    assert_int_equal(peers_up(was), 0);
    assert_false(vitals_reaches_majority(was->loops[0].shard));
    v = vitals_of(other);
    assert_int_equal(v.unready.n + v.leaderless.n, 0);
    assert_true(v.counts.leader_changes > changes);
    assert_int_equal(peers_up(other), 1);
    trial_isolate(&t, was, false);
    trial_run(&t, 15000);
    all_must_be_well();
    trial_release(&t);
}

static bool is_behind(struct trial *unused, void *node)
{
    struct shard_vitals v = vitals_of(node);

    (void)unused;
    return v.lagging.n && v.unready.n;
}

/* Would break: a restarted node reports ready as soon as it knows its leader,
 * although it lacks most of the log. */
TEST(a_restarted_node_lags_until_it_has_the_log)
{
    enum { WRITES = VITALS_LAG_ENTRIES + 50 };
    struct sim_node *leader = begin(), *away = trial_other(&t, leader);

    start_crash(&t.c, away);
    trial_run(&t, 3000);
    for (unsigned i = 0; i < WRITES; i++)
        assert_int_equal(trial_answer(&t, leader, OP_SET, 0)->status,
                         STATUS_OK);
    assert_int_equal(vitals_of(leader).lagging.group, 1);
    assert_true(vitals_lag(leader->loops[0].shard, 1) >= WRITES);
    assert_int_equal(vitals_of(leader).unready.n, 0);
    start_node(&t.c, away);
    trial_wait(&t, 5000, is_behind, away, "it knows that it is behind");
    trial_run(&t, 8000);
    all_must_be_well();
    trial_release(&t);
}

/* Would break: commits or ReadIndex rounds are counted twice, never, or from an
 * unset timestamp. The simulator sets no timestamps, so durations are 0. */
TEST(commits_and_read_rounds_are_timed_once)
{
    struct sim_node *leader = begin();
    struct shard *s = leader->loops[0].shard;
    struct shard_counts before = vitals_of(leader).counts, after;

    vitals_stamp(s, 77777);
    assert_int_equal(trial_answer(&t, leader, OP_SET, 0)->status, STATUS_OK);
    assert_int_equal(trial_answer(&t, leader, OP_GET, 0)->status, STATUS_OK);
    after = vitals_of(leader).counts;
    assert_int_equal(after.commit.buckets[0], before.commit.buckets[0] + 1);
    assert_int_equal(after.read_round.buckets[0],
                     before.read_round.buckets[0] + 1);
    assert_int_equal(after.commit.sum_us + after.read_round.sum_us, 0);
    trial_release(&t);
}

/* Locks a slot on `n`, as if a cross-group transaction had done so `age_ms`
 * ago. */
static void lock_slot(struct sim_node *n, uint32_t keyspace, uint64_t age_ms)
{
    struct locks *locks = &trial_replica(n, 1)->machine.locks;
    struct slot_set slots = {0};
    struct write_set set = {0};

    slot_set_add(&slots, keyspace);
    locks_acquire(locks, keyspace, (struct round_id){4711 + keyspace, 1},
                  &slots, 0, 1, &set);
    locks_find(locks, keyspace, TXN_LANE_QUICK)->seen.ms =
        n->loops[0].shard->now.ms - age_ms;
    write_set_release(&set);
}

/* Would break: a large transaction or an isolated follower raises the alarm for
 * stuck slot locks; the alarm names the wrong lock holder; or the status lists
 * unboundedly many locks, or omits the oldest. */
TEST(leaders_count_locks_and_name_the_oldest)
{
    struct sim_node *leader, *follower;
    const struct lock_status *listed;
    struct shard_vitals v;
    struct buf all = {0};

    begin();
    trial_run(&t, VITALS_LOCK_MS);
    leader = trial_elect(&t, 1);
    follower = trial_other(&t, leader);
    lock_slot(follower, 0, VITALS_LOCK_MS + 1);
    v = vitals_of(follower);
    assert_int_equal(v.locked_slots + v.stuck_locks, 0);
    for (uint32_t i = 1; i <= STATUS_LOCKS_MAX; i++)
        lock_slot(leader, i, i);
    lock_slot(leader, STATUS_LOCKS_MAX + 1, VITALS_LOCK_MS);
    assert_int_equal(vitals_of(leader).stuck_locks, 0);
    lock_slot(leader, 0, VITALS_LOCK_MS + 1);
    v = vitals_of(leader);
    assert_int_equal(v.stuck_locks, 1);
    assert_int_equal(v.locked_slots, STATUS_LOCKS_MAX + 2);
    assert_int_equal(v.oldest_lock.round, 4711);
    assert_int_equal(v.oldest_lock.coordinator, 1);
    assert_string_equal(v.oldest_lock.keyspace, "default");
    vitals_list_locks(leader->loops[0].shard, &all);
    assert_int_equal(all.size, STATUS_LOCKS_MAX * sizeof *listed);
    listed = (void *)all.data;
    for (unsigned i = 0; i < STATUS_LOCKS_MAX; i++) {
        assert_true(listed[i].age_ms > 2);
        assert_true(slot_set_has(&listed[i].slots, listed[i].keyspace));
    }
    buf_release(&all);
    trial_release(&t);
}

TEST(the_leader_reports_a_large_group)
{
    struct sim_node *leader;

    begin();
    leader = trial_elect(&t, 1);
    for (uint64_t gib = 50; gib <= 51; gib++) {
        shard_find(leader->loops[0].shard, 1)->store_bytes = gib << 30;
        assert_int_equal(vitals_of(leader).large.n, gib - 50);
    }
    trial_release(&t);
}
