/* test_members.c - Raft membership follows the map, despite leader changes and
 * crashes. */
#include "tests/unit/node/core/core_test.h"

#include "node/core/jobs/members.h"
#include "proto/map/map_change.h"
#include "tests/sim/trial.h"

static struct trial t;

/* Five nodes, one data group on three of them, with some keys. */
static void begin(unsigned loops)
{
    struct cluster_options o = trial_three();

    o.nodes = 5;
    o.loops = loops;
    o.trailing = 1;
    o.flush_bytes = loops == 2 ? 1 << 30 : 200;
    trial_start(&t, &o);
    for (unsigned key = 0; key < KEYS_PER_GROUP; key++)
        assert_int_equal(trial_answer(&t, &t.c.nodes[0], OP_SET, key)->status,
                         STATUS_OK);
}

static void end(void)
{
    trial_judge(&t);
    trial_release(&t);
}

static const struct cluster_map *newest(void)
{
    const struct cluster_map *map = t.c.nodes[0].map;

    for (unsigned i = 1; i < t.c.o.nodes; i++)
        if (t.c.nodes[i].map->epoch > map->epoch)
            map = t.c.nodes[i].map;
    return map;
}

/* Applies a map change on all running nodes immediately. Returns the new
 * replica's ID. */
static uint64_t change_map(struct map_change c)
{
    struct cluster_map *map = map_copy(newest());
    uint64_t id = 0;

    assert_int_equal(map_change_apply(map, &c, &id, NULL), STATUS_OK);
    for (unsigned i = 0; i < t.c.o.nodes; i++)
        if (t.c.nodes[i].up)
            effects_map(&t.c, &t.c.nodes[i], map);
    map_free(map);
    return id;
}

static struct sim_node *node_without(uint32_t group)
{
    for (unsigned i = 0; i < t.c.o.nodes; i++)
        if (!cluster_replica(&t.c.nodes[i], group) && t.c.nodes[i].up)
            return &t.c.nodes[i];
    return NULL;
}

static uint64_t replica_on(const struct sim_node *n)
{
    return map_replica_on(map_group_find(newest(), 1), n->id)->id;
}

struct wanted {
    uint64_t in, out; /* `in` is a voter, `out` is no longer a member */
};

static bool is_so(struct trial *x, void *arg)
{
    const struct wanted *w = arg;
    struct sim_node *n = trial_leader(x, 1);
    struct replica *r = n ? trial_replica(n, 1) : NULL;
    const struct members *list;
    uint64_t index;

    if (!r || r->applied < r->lead_floor)
        return false;
    list = group_members_committed(r->raft, &index);
    return (!w->in || members_is_voter(list, w->in)) &&
           !members_find(list, w->out) &&
           members_equal(list, group_members(r->raft));
}

/* The replica on `from` is replaced by one on `to`. */
static struct wanted replace(const struct sim_node *from,
                             const struct sim_node *to)
{
    struct wanted w = {.out = replica_on(from)};

    w.in = change_map((struct map_change){.kind = MAP_REPLICA_LEAVE,
                                          .group = 1, .replica = w.out,
                                          .node = to->id});
    return w;
}

static void forget(uint64_t replica)
{
    change_map((struct map_change){
        .kind = MAP_REPLICA_REMOVE, .group = 1, .replica = replica});
}

/* Would break: a replica cannot be moved; or moving the leader stalls the
 * group. */
TEST(a_replica_moves_whether_it_leads_or_not)
{
    for (unsigned i = 0; i < 6; i++) {
        struct sim_node *leader, *from;
        struct wanted w;
        begin(1 + i % 3);
        leader = trial_elect(&t, 1);
        from = leader;
        for (unsigned k = 0; i % 2 && k < t.c.o.nodes; k++)
            if (cluster_replica(&t.c.nodes[k], 1) && &t.c.nodes[k] != leader)
                from = &t.c.nodes[k];
        w = replace(from, node_without(1));
        trial_wait(&t, 20000, is_so, &w, "the heir votes, the old one is out");
        forget(w.out);
        trial_run(&t, 1000);
        assert_null(cluster_replica(from, 1));
        assert_int_equal(
            trial_answer(&t, &t.c.nodes[i % 5], OP_SET, 1)->status, STATUS_OK);
        end();
    }
}

/* Would break: a dead node's replica stays a voter forever, and the next
 * failure stops the group. */
TEST(a_dead_voter_is_replaced)
{
    struct sim_node *dead, *leader;
    struct wanted w;

    begin(1);
    leader = trial_elect(&t, 1);
    dead = NULL;
    for (unsigned k = 0; k < t.c.o.nodes; k++)
        if (cluster_replica(&t.c.nodes[k], 1) && &t.c.nodes[k] != leader)
            dead = &t.c.nodes[k];
    start_crash(&t.c, dead);
    trial_run(&t, 2000);
    change_map((struct map_change){
        .kind = MAP_NODE_SILENT, .node = dead->id, .value = 1});
    w = replace(dead, node_without(1));
    trial_wait(&t, 20000, is_so, &w, "the heir votes instead of the dead");
    forget(w.out);
    start_node(&t.c, dead); /* the node learns that its replica was removed */
    trial_run(&t, 3000);
    assert_null(cluster_replica(dead, 1));
    end();
}

/* Would break: a group removes a voter while another is down, and stalls
 * although most of its original voters are up. */
TEST(a_needed_voter_is_not_removed)
{
    struct sim_node *leader, *away = NULL, *from = NULL;
    struct wanted w;

    begin(1);
    leader = trial_elect(&t, 1);
    for (unsigned k = 0; k < t.c.o.nodes; k++) {
        if (!cluster_replica(&t.c.nodes[k], 1) || &t.c.nodes[k] == leader)
            continue;
        from = away;
        away = &t.c.nodes[k];
    }
    w = replace(from, node_without(1));
    start_crash(&t.c, away);
    for (unsigned i = 0; i < 100; i++) {
        struct sim_node *n = trial_elect(&t, 1);
        const struct members *list = group_members(trial_replica(n, 1)->raft);
        unsigned up = 0;
        for (unsigned k = 0; k < list->n; k++)
            up += list->v[k].role == MEMBER_VOTER &&
                  list->v[k].replica != replica_on(away);
        assert_true(up >= members_quorum(list));
        trial_run(&t, 100);
    }
    start_node(&t.c, away);
    trial_wait(&t, 20000, is_so, &w, "all is done once it is back");
    forget(w.out);
    end();
}

/* Would break: a leader with an outdated map adds a removed replica back. */
TEST(an_older_map_changes_nothing)
{
    struct cluster_map *older;
    struct sim_node *leader;
    struct members before;
    struct replica *r;
    struct shard *s;
    struct wanted w;

    begin(1);
    leader = trial_elect(&t, 1);
    older = map_copy(newest());
    w = replace(leader, node_without(1));
    trial_wait(&t, 20000, is_so, &w, "the heir votes, the old one is out");
    forget(w.out);
    trial_run(&t, 1000);
    leader = trial_elect(&t, 1);
    r = trial_replica(leader, 1);
    before = *group_members(r->raft);
    s = loop_of(leader, 1)->shard;
    map_free(s->map);
    s->map = older; /* the shard takes ownership */
    members_map(s);
    trial_run(&t, 20);
    assert_true(members_equal(&before, group_members(r->raft)));
    map_free(s->map);
    s->map = map_copy(newest());
    trial_run(&t, 3000);
    assert_true(is_so(&t, &w));
    end();
}

/* Would break: a replica's removal is cancelled after the leader has carried it
 * out, and the replica never votes again or the group keeps only two voters. */
TEST(a_cancelled_removal_restores_the_voter)
{
    for (unsigned dies = 0; dies < 2; dies++) {
        struct sim_node *from, *to;
        struct wanted w;
        begin(1);
        from = trial_elect(&t, 1);
        to = node_without(1);
        w = replace(from, to);
        trial_wait(&t, 20000, is_so, &w, "the heir votes, the old one is out");
        for (unsigned key = 0; key < KEYS_PER_GROUP; key++)
            assert_int_equal(trial_answer(&t, to, OP_SET, key)->status,
                             STATUS_OK);
        if (dies)
            start_crash(&t.c, to);
        change_map((struct map_change){.kind = MAP_REPLICA_LEAVE, .group = 1,
                                       .replica = w.in, .value = w.out});
        w = (struct wanted){.in = w.out, .out = w.in};
        trial_wait(&t, 20000, is_so, &w, "the old one votes, the heir is out");
        if (dies)
            start_node(&t.c, to);
        forget(w.out);
        trial_run(&t, 3000);
        end();
    }
}
