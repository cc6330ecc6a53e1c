/* test_group_life.c - adding and removing groups in a simulated cluster, under
 * client load and node crashes. */
#include "tests/unit/node/core/slot_moves.h"

#include <stdio.h>

#include "node/core/control/demand_meter.h"
#include "proto/map/map_change.h"
#include "proto/map/map_group.h"
#include "tests/sim/clients/skew.h"

static struct trial t;

static void start(uint64_t seed)
{
    struct cluster_options o = trial_three();

    o.seed = seed;
    o.groups = 2;
    o.loops = 1 + seed % 2;
    trial_start(&t, &o);
    asking_begin(&t);
}

static void end(void)
{
    clients_stop(&t.clients);
    trial_judge(&t);
    trial_release(&t);
    asking_end();
}

static const struct cluster_map *newest(void)
{
    const struct cluster_map *map = t.c.nodes[0].map;

    for (unsigned i = 1; i < t.c.o.nodes; i++)
        if (t.c.nodes[i].map->epoch > map->epoch)
            map = t.c.nodes[i].map;
    return map;
}

/* Retries the change until it succeeds, since the meta group may have no
 * leader. */
static void change(struct map_change c)
{
    struct operation o = {.op = OP_MAP, .key = slice_str("-")};
    struct buf value = {0};
    enum status st;

    do {
        c.epoch = newest()->epoch;
        buf_clear(&value);
        map_change_encode(&c, &value);
        o.value = buf_slice(&value);
        st = ask_op(trial_elect(&t, 0), "", o, NULL)->status;
    } while (st == STATUS_BUSY || st == STATUS_NOT_LEADER);
    assert_int_equal(st, STATUS_OK);
    buf_release(&value);
}

/* Returns true if there are `*arg` data groups, all serving, and no slots
 * remain to be moved. */
static bool is_settled(struct trial *x, void *arg)
{
    const struct cluster_map *m = newest();
    const unsigned *groups = arg;

    (void)x;
    for (unsigned i = 1; i < m->n_groups; i++)
        if (m->groups[i].state != GROUP_SERVING || m->groups[i].placing)
            return false;
    return !m->n_moves && m->n_groups == *groups + 1;
}

static void wait_settled(unsigned groups)
{
    trial_wait(&t, 600000, is_settled, &groups, "groups that have their share");
}

static void crash_and_start(struct sim_node *n)
{
    if (!n || !n->up)
        return;
    start_crash(&t.c, n);
    trial_run(&t, 300);
    start_node(&t.c, n);
}

static void set_all(void)
{
    for (unsigned key = 0; key < 2 * KEYS_PER_GROUP; key++)
        assert_int_equal(trial_answer(&t, &t.c.nodes[0], OP_SET, key)->status,
                         STATUS_OK);
}

static unsigned keys_in(uint32_t group)
{
    return asking_rows(trial_elect(&t, group), group, LAYOUT_DATA);
}

/* Would break: a new group never gets voters, or gets slots without their keys;
 * or keys are lost with a removed group. */
TEST(groups_come_and_go_with_their_share)
{
    unsigned all;

    start(1);
    set_all();
    all = keys_in(1) + keys_in(2);
    change((struct map_change){.kind = MAP_GROUP_ADD});
    wait_settled(3);
    assert_int_equal(map_group_find(newest(), 3)->n_replicas, 3);
    assert_in_range(map_slots_of(newest(), 3), SLOT_COUNT / 4,
                    SLOT_COUNT / 3 + 1);
    assert_int_equal(keys_in(1) + keys_in(2) + keys_in(3), all);
    change((struct map_change){.kind = MAP_GROUP_LEAVE, .group = 1,
                               .value = 2000});
    wait_settled(2);
    trial_run(&t, 5000); /* lets all nodes get the map and clean up */
    for (unsigned i = 0; i < t.c.o.nodes; i++)
        assert_null(cluster_replica(&t.c.nodes[i], 1));
    assert_int_equal(keys_in(2) + keys_in(3), all);
    end();
}

/* Would break: a crash loses the progress of adding or removing a group; or a
 * crash between creating a replica's log and its store leaves it unable to
 * start. */
TEST(group_changes_survive_crashes)
{
    for (uint64_t seed = 1; seed <= 5; seed++) {
        struct rng rng = {seed};
        start(seed);
        clients_run(&t.clients);
        trial_run(&t, 500);
        change((struct map_change){.kind = MAP_GROUP_ADD});
        for (unsigned i = 0; i < 5; i++) {
            trial_run(&t, rng_below(&rng, 1500));
            crash_and_start(&t.c.nodes[rng_below(&rng, t.c.o.nodes)]);
        }
        wait_settled(3);
        change((struct map_change){.kind = MAP_GROUP_LEAVE,
                                   .group = 1 + (uint32_t)seed % 2});
        for (unsigned i = 0; i < 3; i++) {
            trial_run(&t, rng_below(&rng, 1000));
            crash_and_start(&t.c.nodes[rng_below(&rng, t.c.o.nodes)]);
        }
        wait_settled(2);
        end();
    }
}

/* Would break: a leader's load does not reach the controller; or a merge is
 * undone for spare nodes, or loses keys in a crash. */
TEST(a_saturated_group_divides_and_merges_again)
{
    struct cluster_options o = trial_three();
    struct skew load = {.keys[1] = "absent", .burst = 120, .spread = true};

    o.level = FEATURE_LEVEL;
    trial_start(&t, &o);
    asking_begin(&t);
    change((struct map_change){.kind = MAP_ON_DEMAND, .value = 1});
    trial_elect(&t, 1)->tick_cpu_ms = 90;
    skew_run(&load, &t, UINT64_C(1000) * (DEMAND_SECONDS - 10));
    assert_int_equal(map_groups_staying(newest()), 1);
    skew_run(&load, &t, 11000);
    clients_run(&t.clients);
    wait_settled(2);
    change((struct map_change){.kind = MAP_GROUP_MERGE, .value = 1});
    trial_run(&t, 600);
    crash_and_start(trial_leader(&t, 1));
    wait_settled(1);
    clients_stop(&t.clients);
    trial_run(&t, 30000);
    assert_int_equal(map_groups_staying(newest()), 1);
    end();
}

static bool has_two_voters(struct trial *x, void *arg UNUSED)
{
    struct sim_node *n = trial_leader(x, 3);

    return n && members_voters(group_members(trial_replica(n, 3)->raft)) == 2;
}

static bool has_node_left(struct trial *x, void *arg UNUSED)
{
    return newest()->n_nodes == x->c.o.nodes - 1;
}

/* Would break: a new group loses its second voter, and waits for it forever. */
TEST(a_new_group_outlives_the_loss_of_any_node)
{
    struct cluster_options o = trial_three();
    const struct members *m;
    struct sim_node *first, *second;

    o.nodes = 5;
    o.groups = 2;
    trial_start(&t, &o);
    asking_begin(&t);
    change((struct map_change){.kind = MAP_GROUP_ADD});
    for (unsigned ms = 0; !has_two_voters(&t, NULL); ms++) {
        assert_true(ms < 60000);
        trial_run(&t, 1);
    }
    first = trial_leader(&t, 3);
    m = group_members(trial_replica(first, 3)->raft);
    second = first;
    for (unsigned i = 0; i < m->n && second == first; i++)
        if (m->v[i].role == MEMBER_VOTER)
            second = cluster_node(
                &t.c, map_replica_find(map_group_find(newest(), 3),
                                       m->v[i].replica)->node);
    start_crash(&t.c, second);
    trial_run(&t, 3000);
    change((struct map_change){.kind = MAP_NODE_STATE, .node = second->id,
                               .value = NODE_LEAVING});
    trial_wait(&t, 60000, has_node_left, NULL, "the removal of the lost node");
    wait_settled(3);
    trial_release(&t);
    asking_end();
}

static enum status put(struct slice key, size_t size)
{
    const struct operation o = {.op = OP_SET, .key = key,
                                .value = slice_of(xcalloc(1, size), size)};
    enum status st = ask_op(&t.c.nodes[0], "", o, NULL)->status;

    free((void *)o.value.data);
    return st;
}

/* Would break: a slot move fills a leader's or follower's disk, and client
 * writes are refused. */
TEST(a_move_stops_before_a_disk_is_full)
{
    enum { RECORDS = 600, BYTES = 8000 };
    struct cluster_options o = trial_three();
    char key[16];

    o.groups = 2;
    o.copy_bytes = BYTES;
    trial_start(&t, &o);
    asking_begin(&t);
    for (unsigned i = 0; i < RECORDS; i++) {
        snprintf(key, sizeof key, "key %u", i);
        assert_int_equal(put(slice_str(key), BYTES), STATUS_OK);
    }
    t.c.nodes[0].capacity = RECORDS * BYTES * 12 / 10;
    moves_all(1, 2);
    trial_run(&t, 30000);
    assert_int_equal(newest()->n_moves, 1);
    assert_false(t.c.nodes[0].loops[0].shard->nearly_full);
    t.c.nodes[0].capacity = 0;
    wait_settled(2);
    assert_int_equal(keys_in(2), RECORDS);
    trial_release(&t);
    asking_end();
}

/* Would break: while slots move to another group, the batch of records that
 * holds the largest key and value does not fit into a log entry. */
TEST(the_largest_record_moves)
{
    static char key[KEY_BYTES_MAX];
    struct cluster_options o = trial_three();
    struct slice largest = slice_of(key, sizeof key), next = slice_str("z");

    o.groups = 2;
    o.segment_bytes = 64 << 20;
    trial_start(&t, &o);
    asking_begin(&t);
    moves_all(2, 1);
    wait_settled(2);
    memset(key, 'k', sizeof key);
    assert_int_equal(put(largest, VALUE_BYTES_MAX), STATUS_OK);
    assert_int_equal(put(next, 1), STATUS_OK);
    moves_all(1, 2);
    trial_wait(&t, 30000, is_settled, &o.groups, "the end of the move");
    assert_int_equal(keys_in(2), 2);
    trial_release(&t);
    asking_end();
}
