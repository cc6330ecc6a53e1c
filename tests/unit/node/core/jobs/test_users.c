/* test_users.c - the list of users reaches every node despite failures. */
#include "tests/unit/node/core/asking.h"

#include "node/core/jobs/jobs.h"
#include "proto/map/map_recover.h"
#include "tests/sim/clients/users.h"
#include "tests/sim/course.h"
#include "tests/unit/proto/access_sample.h"

static struct trial t;

static void start(unsigned nodes)
{
    struct cluster_options o = trial_three();

    o.nodes = nodes;
    o.contiguous = true; /* the map must fit into one entry */
    trial_start(&t, &o);
    t.c.judge = (struct cluster_judge){0}; /* recovery may lose writes */
    asking_begin(&t);
}

static void end(void)
{
    trial_release(&t);
    asking_end();
}

static const struct reply *read_by(struct sim_node *n)
{
    return ask_op(n, "", (struct operation){.op = OP_ACCESS_READ,
                                            .key = slice_str("-")}, NULL);
}

static enum status add(struct sim_node *n, const char *name)
{
    const struct access_user u = sample_user(name, "admin");
    struct operation o = {.op = OP_ACCESS, .key = slice_str("-")};
    struct buf value = {0};
    enum status st;

    sample_put(&u, read_by(n)->version, &value);
    o.value = buf_slice(&value);
    st = ask_op(n, "", o, NULL)->status;
    buf_release(&value);
    return st;
}

/* Returns the number of users that `n` has stored, or -1 if it requires no
 * login. */
static int users_of(const struct sim_node *n)
{
    struct access a;
    int users;

    assert_int_equal(access_decode(buf_slice(&n->access), &a, NULL), STATUS_OK);
    users = a.guarded ? (int)a.n_users : -1;
    access_release(&a);
    return users;
}

static struct sim_node *without_meta(void)
{
    const struct map_group *meta = map_group_find(t.c.nodes[0].map, 0);

    for (unsigned i = 0; i < t.c.o.nodes; i++)
        if (!map_replica_on(meta, t.c.nodes[i].id))
            return &t.c.nodes[i];
    fail_msg("every node has the meta group");
    return NULL;
}

/* Returns how often `s` requests the users document within `ms`, with the
 * simulation paused. */
static unsigned asked_within(struct shard *s, unsigned ms)
{
    struct effects fx = {0};
    unsigned asked = 0;

    for (; ms; ms--, s->now.ms++)
        users_turn(s, &fx);
    for (unsigned i = 0; i < s->n_peers; i++) {
        struct buf *out = &s->peers[i].out[CHANNEL_CONTROL];
        struct reader in = reader_of(buf_slice(out));
        enum item_type type;
        struct slice body;
        while (item_next(&in, &type, &body))
            asked += type == ITEM_ACCESS_ASK;
        buf_clear(out);
    }
    effects_release(&fx);
    return asked;
}

/* Makes the node's map indicate a newer users document. */
static void outdate(struct sim_node *n)
{
    ((struct cluster_map *)n->loops[0].shard->map)->access_epoch++;
}

static void connect_all(struct shard *s, bool up)
{
    for (unsigned i = 0; i < s->n_peers; i++)
        s->peers[i].up[CHANNEL_CONTROL] = up;
}

/* Would break: retries flood a slow link with copies of the user list; or they
 * back off so far that a revoked permission stays valid too long. */
TEST(a_late_document_is_asked_for_ever_more_seldom)
{
    struct sim_node *n;
    struct shard *s;

    start(4);
    n = without_meta();
    s = n->loops[0].shard;
    outdate(n);
    assert_int_equal(asked_within(s, 401), 3);
    assert_int_equal(asked_within(s, 6000), 4);
    assert_int_equal(asked_within(s, 32000), 10);
    outdate(n);
    assert_int_equal(asked_within(s, 401), 3);
    connect_all(s, false);
    assert_int_equal(asked_within(s, 10000), 0);
    connect_all(s, true);
    assert_int_equal(asked_within(s, 600), 3);
    end();
}

/* Would break: a recovery declares the users lost before querying the node that
 * has them. */
TEST(a_search_for_lost_users_does_not_slow_down)
{
    struct sim_node *n;
    struct shard *s;

    start(3);
    n = trial_elect(&t, 0);
    s = n->loops[0].shard;
    outdate(n);
    asked_within(s, 20000);
    trial_replica(n, 0)->machine.map->access_epoch = s->map->access_epoch;
    assert_int_equal(asked_within(s, 10000), 50);
    assert_int_equal(s->jobs->users.repair_at.ms, 0);
    asked_within(s, 1);
    assert_int_not_equal(s->jobs->users.repair_at.ms, 0);
    end();
}

/* Would break: a revoked permission stays valid on nodes without a meta
 * replica. */
TEST(every_node_has_a_change_within_a_second)
{
    start(4);
    assert_int_equal(add(without_meta(), "anna"), STATUS_OK);
    trial_run(&t, 1000);
    for (unsigned i = 0; i < 4; i++)
        assert_int_equal(users_of(&t.c.nodes[i]), 1);
    trial_isolate(&t, without_meta(), true);
    assert_int_equal(add(trial_elect(&t, 0), "bob"), STATUS_OK);
    trial_run(&t, 1000);
    assert_int_equal(users_of(without_meta()), 1);
    trial_isolate(&t, without_meta(), false);
    trial_run(&t, 5000);
    assert_int_equal(users_of(without_meta()), 2);
    assert_true(slice_equal(read_by(without_meta())->value,
                            buf_slice(&without_meta()->access)));
    end();
}

static void change(struct cluster_map *map, int kind, uint32_t node,
                   uint64_t replica)
{
    const struct map_change c = {.kind = (enum map_change_kind)kind,
                                 .node = node, .replica = replica};

    assert_int_equal(map_change_apply(map, &c, NULL, NULL), STATUS_OK);
}

static void give(const struct cluster_map *map)
{
    for (unsigned i = 0; i < t.c.o.nodes; i++)
        if (t.c.nodes[i].up)
            effects_map(&t.c, &t.c.nodes[i], map);
    trial_run(&t, 100);
}

/* Recovers the meta group from a replica that missed the last user. A node
 * without a meta replica has that user, unless it has `lost` its file. Returns
 * the final number of users on both nodes. */
static int recovered(bool lost)
{
    struct sim_node *fourth, *last;
    struct cluster_map *map;
    int users;

    start(4);
    fourth = without_meta();
    last = &t.c.nodes[fourth->place ? 0 : 1];
    trial_isolate(&t, last, true);
    trial_run(&t, 3000);
    assert_int_equal(add(fourth, "anna"), STATUS_OK);
    trial_run(&t, 1000);
    map = map_copy(fourth->map);
    map_recover_leap(map);
    for (unsigned i = 0; i < 4; i++)
        if (&t.c.nodes[i] != fourth && &t.c.nodes[i] != last) {
            start_crash(&t.c, &t.c.nodes[i]);
            change(map, MAP_NODE_LOST, t.c.nodes[i].id, 0);
        }
    if (lost) {
        buf_clear(&fourth->access);
        shard_access_restore(fourth->loops[0].shard, slice_of("", 0));
    }
    trial_isolate(&t, last, false);
    change(map, MAP_GROUP_SEAL, 0, 0);
    give(map);
    change(map, MAP_GROUP_ALONE, 0,
           map_replica_on(map_group_find(map, 0), last->id)->id);
    give(map);
    trial_run(&t, 20000);
    assert_true(read_by(fourth)->version > MAP_LEAP);
    users = users_of(last);
    assert_int_equal(users_of(fourth), users);
    assert_int_equal(add(fourth, "bob"), STATUS_OK);
    map_free(map);
    end();
    return users;
}

/* Would break: a recovery restores an older users document than the nodes had;
 * or, if the document is lost, it disables authentication. */
TEST(a_recovery_keeps_the_newest_users)
{
    assert_int_equal(recovered(false), 1);
    assert_int_equal(recovered(true), 0);
}

/* Would break: random faults violate tests/sim/clients/users.h's checks. */
TEST(users_change_in_storms)
{
    uint64_t changes = 0;

    /* Try seeds until enough changes of users have been committed; some seeds
     * yield almost none. */
    for (uint64_t seed = 1; changes <= 3 && seed <= 20; seed++) {
        struct course x = course_of(seed);
        x.o.users_ms = 300;
        x.rounds = 1;
        t = (struct trial){0};
        course_run(&t, &x);
        changes += users_changes(&t.c);
        trial_release(&t);
    }
    assert_true(changes > 3);
}
