/* test_replica_removal.c - replicas join a running node, and leave it. */
#include "tests/unit/node/core/core_test.h"

#include "proto/map/map_change.h"
#include "tests/sim/trial.h"

static struct trial t;

/* Five nodes, one data group on three of them. */
static void begin(unsigned loops)
{
    struct cluster_options o = trial_three();

    o.nodes = 5;
    o.loops = loops;
    o.trailing = 1;
    o.flush_bytes = 200; /* forces a snapshot for new replicas */
    o.no_controller = true;
    trial_start(&t, &o);
    for (unsigned key = 0; key < KEYS_PER_GROUP; key++)
        assert_int_equal(trial_answer(&t, &t.c.nodes[0], OP_SET, key)->status,
                         STATUS_OK);
}

/* Changes the map on every running node. Returns the new replica's ID. */
static uint64_t change_map(struct map_change c)
{
    struct cluster_map *map = map_copy(t.c.nodes[0].map);
    uint64_t id = 0;

    assert_int_equal(map_change_apply(map, &c, &id, NULL), STATUS_OK);
    for (unsigned i = 0; i < t.c.o.nodes; i++)
        if (t.c.nodes[i].up)
            effects_map(&t.c, &t.c.nodes[i], map);
    map_free(map);
    trial_run(&t, 100);
    return id;
}

static uint64_t add_row(const struct sim_node *n)
{
    return change_map((struct map_change){
        .kind = MAP_REPLICA_ADD, .group = 1, .node = n->id});
}

static void remove_row(uint64_t replica)
{
    change_map((struct map_change){
        .kind = MAP_REPLICA_LEAVE, .group = 1, .replica = replica});
    change_map((struct map_change){
        .kind = MAP_REPLICA_REMOVE, .group = 1, .replica = replica});
}

static struct sim_node *node_without(uint32_t group)
{
    for (unsigned i = 0; i < t.c.o.nodes; i++)
        if (!cluster_replica(&t.c.nodes[i], group))
            return &t.c.nodes[i];
    return NULL;
}

/* Sets the Raft role of `replica`, or removes the member if `in` is false. */
static void set_role(uint64_t replica, enum member_role role, bool in)
{
    for (unsigned tries = 0; tries < 200; tries++) {
        struct sim_node *n = trial_elect(&t, 1);
        struct replica *r = trial_replica(n, 1);
        struct members to = *group_members(r->raft);
        unsigned at = 0;
        enum status st;

        while (at < to.n && to.v[at].replica != replica)
            at++;
        if (at == to.n && in) {
            assert_true(members_add(&to, replica, role));
        } else if (in) {
            to.v[at].role = role;
        } else {
            members_remove(&to, replica);
        }
        st = group_change(r->raft, cluster_clock(&t.c, n), &to,
                          &loop_of(n, 1)->shard->raft_fx);
        cluster_carry(&t.c, n, r);
        if (st == STATUS_EXISTS)
            return;
        trial_run(&t, 50);
    }
    fail_msg("the list does not change");
}

static bool has_caught_up(struct trial *x, void *node)
{
    struct replica *r = trial_replica(node, 1);
    struct sim_node *leader = trial_leader(x, 1);

    return leader && r && r->raft && r->applied &&
           r->applied == trial_replica(leader, 1)->applied;
}

/* Would break: a fourth machine could not take over a replica. */
TEST(a_row_makes_a_replica_that_gets_a_snapshot_and_votes)
{
    struct sim_node *n, *leader;
    struct replica *r;
    uint64_t id;

    begin(1);
    n = node_without(1);
    id = add_row(n);
    r = trial_replica(n, 1);
    assert_non_null(r);
    assert_int_equal(r->id, id);
    assert_int_equal(r->applied, 0);
    trial_run(&t, 5000); /* not a member yet, so it must stay passive */
    assert_int_equal(r->term, 0);
    set_role(id, MEMBER_STANDBY, true);
    trial_wait(&t, 10000, has_caught_up, n, "a snapshot");
    set_role(id, MEMBER_VOTER, true);
    leader = trial_elect(&t, 1);
    assert_true(group_is_voter(trial_replica(leader, 1)->raft, id));
    trial_judge(&t);
    trial_release(&t);
}

/* Would break: a removed replica stays on disk, or pins the log forever; or a
 * new replica inherits the old one's data. */
TEST(a_row_that_goes_takes_the_replica_with_it)
{
    struct wal_group_info info;

    for (unsigned loops = 1; loops <= 3; loops += 2) {
        struct sim_node *leader, *n;
        struct replica *r;
        uint64_t id;
        begin(loops);
        leader = trial_elect(&t, 1);
        n = leader == &t.c.nodes[0] || !cluster_replica(&t.c.nodes[0], 1)
                ? NULL
                : &t.c.nodes[0];
        for (unsigned i = 1; !n; i++)
            if (&t.c.nodes[i] != leader && cluster_replica(&t.c.nodes[i], 1))
                n = &t.c.nodes[i];
        id = trial_replica(n, 1)->id;
        set_role(id, MEMBER_VOTER, false);
        remove_row(id);
        assert_null(trial_replica(n, 1));
        assert_null(cluster_replica(n, 1));
        assert_false(wal_group(n->journal.wal, 1, &info));
        id = add_row(n); /* the node gets a new replica */
        r = trial_replica(n, 1);
        assert_non_null(r);
        assert_int_equal(r->id, id);
        assert_int_equal(r->applied, 0);
        set_role(id, MEMBER_STANDBY, true);
        trial_wait(&t, 10000, has_caught_up, n, "a snapshot");
        trial_judge(&t);
        trial_release(&t);
    }
}

/* Would break: a node that was down while its replica changed votes with the
 * old data; or a crash prevents the change from completing. */
TEST(a_stop_on_the_way_is_made_up_for)
{
    for (unsigned effect = 0; effect < 12; effect++) {
        struct sim_node *n;
        uint64_t id;
        begin(1);
        n = node_without(1);
        n->crash_after = effect; /* 0: no crash */
        id = add_row(n);
        if (!n->up)
            start_node(&t.c, n);
        n->crash_after = 0;
        trial_run(&t, 200);
        assert_non_null(trial_replica(n, 1));
        assert_int_equal(trial_replica(n, 1)->id, id);
        n->crash_after = effect;
        remove_row(id);
        if (!n->up)
            start_node(&t.c, n);
        n->crash_after = 0;
        trial_run(&t, 1000); /* the node gets the map from its peers */
        assert_null(cluster_replica(n, 1));
        trial_judge(&t);
        trial_release(&t);
    }
}
