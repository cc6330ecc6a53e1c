/* test_spread.c - who hears OK for a change of a keyspace may rely on it. */
#include "tests/unit/node/core/asking.h"

#include <stdio.h>

#include "node/core/jobs/jobs.h"
#include "proto/op/keyspace.h"
#include "proto/op/watch.h"

static struct trial t;

static void start(unsigned groups, unsigned nodes)
{
    struct cluster_options o = trial_three();

    o.groups = groups;
    o.nodes = nodes;
    trial_start(&t, &o);
    trial_run(&t, 6000); /* leaderships are where the map wants them */
    asking_begin(&t);
}

static void end(void)
{
    trial_judge(&t);
    trial_release(&t);
    asking_end();
}

static struct sim_node *node(unsigned i)
{
    return &t.c.nodes[i % t.c.o.nodes];
}

/* By a client that works in `own`. */
static enum status change_from(struct sim_node *n, const char *own,
                               const char *name, enum keyspace_action action,
                               uint64_t ttl_ms)
{
    struct keyspace_change c = {.action = action, .default_ttl_ms = ttl_ms,
                                .set = ttl_ms ? KEYSPACE_SET_TTL : 0};
    struct operation o = {.op = OP_KEYSPACE, .key = slice_str(name)};
    struct buf value = {0};

    keyspace_change_encode(&c, &value);
    o.value = buf_slice(&value);
    (void)ask_op(n, own, o, NULL);
    buf_release(&value);
    return asking.reply.status;
}

static enum status change(struct sim_node *n, const char *name,
                          enum keyspace_action action, uint64_t ttl_ms)
{
    return change_from(n, "", name, action, ttl_ms);
}

static const struct reply *ask(struct sim_node *n, const char *keyspace,
                               enum op op, unsigned key)
{
    char name[16];
    struct operation o = {.op = op, .value = slice_str("v")};

    snprintf(name, sizeof name, "k%u", key);
    o.key = slice_str(name);
    if (op == OP_GET)
        o.value = slice_of(NULL, 0);
    return ask_op(n, keyspace, o, NULL);
}

static uint64_t epoch_of(struct sim_node *n)
{
    return shard_map(n->loops[0].shard)->epoch;
}

/* Broken: directly behind the answer other nodes would take writes into what
 * was dropped, which are lost, and find its values; or write without the new
 * time to live. */
TEST(what_is_answered_holds_at_every_node_at_once)
{
    start(4, 3);
    for (unsigned round = 0; round < 12; round++) {
        struct sim_node *n = node(round);
        assert_int_equal(change(n, "carts", KEYSPACE_CREATE, 0), STATUS_OK);
        for (unsigned i = 0; i < 6; i++)
            assert_int_equal(ask(node(i), "carts", OP_SET, i)->status,
                             STATUS_OK);
        assert_int_equal(change(n, "carts", KEYSPACE_ALTER, 1000 + round),
                         STATUS_OK);
        for (unsigned i = 0; i < 6; i++) {
            assert_int_equal(ask(node(i), "carts", OP_SET, i)->status,
                             STATUS_OK);
            assert_int_equal(asking.reply.expire_at,
                             asking.reply.clock + 1000 + round);
        }
        assert_int_equal(change(n, "carts", KEYSPACE_DROP, 0), STATUS_OK);
        for (unsigned i = 0; i < 6; i++)
            assert_int_equal(ask(node(i + round), "carts",
                                 i % 2 ? OP_GET : OP_SET, i)->status,
                             STATUS_NO_KEYSPACE);
        /* A new one of that name is not the old one. */
        assert_int_equal(change(n, "carts", KEYSPACE_CREATE, 0), STATUS_OK);
        for (unsigned i = 0; i < 6; i++)
            assert_int_equal(ask(node(i), "carts", OP_GET, i)->status,
                             STATUS_NOT_FOUND);
        assert_int_equal(change(n, "carts", KEYSPACE_DROP, 0), STATUS_OK);
        trial_run(&t, 100);
    }
    end();
}

/* Broken: a client could not make the keyspace that it is to work in. */
TEST(a_client_makes_its_own_keyspace)
{
    start(1, 3);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(change_from(node(i), "carts", "carts",
                                     KEYSPACE_CREATE, 0), STATUS_OK);
        assert_int_equal(ask(node(i), "carts", OP_SET, 1)->status, STATUS_OK);
        assert_int_equal(change_from(node(i), "carts", "carts", KEYSPACE_DROP,
                                     0), STATUS_OK);
    }
    end();
}

/* Give a node the map that it once had. */
static void forget_since(struct sim_node *n, const struct cluster_map *old)
{
    struct shard *s = n->loops[0].shard;

    map_free(s->map);
    s->map = map_copy(old);
    map_free(n->map);
    n->map = map_copy(old);
    s->jobs->map_sync = (struct map_sync){0};
}

/* ---- watches ---- */

static struct {
    unsigned ends;
    enum status status; /* of the last one */
} watched;

static void note_watch(void *arg, struct sim_node *n, const struct effect *e)
{
    if (e->reply.op != OP_WATCH) {
        asking_replied(arg, n, e);
        return;
    }
    watched.ends++;
    watched.status = e->reply.reply.status;
}

static void watch(struct sim_node *leader, const char *keyspace)
{
    const struct watch_request m = {.group = 1, .kind = WATCH_PREFIX,
                                    .flags = WATCH_FROM_NOW};
    struct request q = {.from = {.conn = UINT64_C(1) << 32 | 62, .id = 1},
                        .keyspace = slice_str(keyspace),
                        .operation = {.op = OP_WATCH},
                        .deadline = {t.c.now + 1000}};
    struct buf value = {0};

    watch_encode(&m, &value);
    q.operation.value = buf_slice(&value);
    watched.ends = 0;
    loop_request(&t.c, &leader->loops[0], &q);
    buf_release(&value);
    trial_run(&t, 400);
}

/* Broken: who watches what was dropped would wait for ever. */
TEST(a_watch_of_what_is_dropped_ends)
{
    struct cluster_map *old;
    struct sim_node *leader;

    start(1, 3);
    t.c.judge.replied = note_watch;
    assert_int_equal(change(node(0), "carts", KEYSPACE_CREATE, 0), STATUS_OK);
    assert_int_equal(change(node(0), "notes", KEYSPACE_CREATE, 0), STATUS_OK);
    leader = trial_elect(&t, 1);
    old = map_copy(leader->map);
    watch(leader, "carts");
    assert_int_equal(change(node(0), "notes", KEYSPACE_DROP, 0), STATUS_OK);
    trial_run(&t, 500);
    assert_int_equal(watched.ends, 0); /* it is another one's */
    assert_int_equal(change(node(0), "carts", KEYSPACE_DROP, 0), STATUS_OK);
    trial_run(&t, 500);
    assert_int_equal(watched.ends, 1);
    assert_int_equal(watched.status, STATUS_NO_KEYSPACE);
    /* The group knows better than an old map; then the map is new, too. */
    leader->stale_until = t.c.now + 50; /* not before the read is confirmed */
    forget_since(leader, old);
    watch(leader, "carts");
    assert_int_equal(watched.ends, 1);
    assert_int_equal(watched.status, STATUS_UNAVAILABLE);
    trial_run(&t, 1000);
    watch(leader, "carts");
    assert_int_equal(watched.ends, 1);
    assert_int_equal(watched.status, STATUS_NO_KEYSPACE);
    map_free(old);
    end();
}

/* Broken: a leader that was cut off, or started from an old file, would bring
 * back what its map still says. */
TEST(an_old_map_brings_nothing_back)
{
    struct cluster_map *old;
    struct sim_node *leader;

    start(1, 3);
    assert_int_equal(change(node(0), "carts", KEYSPACE_CREATE, 0), STATUS_OK);
    assert_int_equal(change(node(0), "notes", KEYSPACE_CREATE, 5000),
                     STATUS_OK);
    assert_int_equal(ask(node(0), "carts", OP_SET, 1)->status, STATUS_OK);
    assert_int_equal(ask(node(0), "notes", OP_SET, 1)->status, STATUS_OK);
    trial_run(&t, 2000);
    leader = trial_elect(&t, 1);
    old = map_copy(shard_map(leader->loops[0].shard));
    assert_int_equal(change(node(0), "notes", KEYSPACE_ALTER, 9000),
                     STATUS_OK);
    assert_int_equal(change(node(0), "carts", KEYSPACE_DROP, 0), STATUS_OK);
    trial_run(&t, 2000);
    forget_since(leader, old);
    assert_int_equal(ask(leader, "notes", OP_SET, 2)->status, STATUS_OK);
    assert_int_equal(asking.reply.expire_at, asking.reply.clock + 9000);
    forget_since(leader, old);
    assert_int_equal(ask(leader, "carts", OP_GET, 1)->status,
                     STATUS_NO_KEYSPACE);
    forget_since(leader, old);
    assert_int_equal(ask(leader, "carts", OP_SET, 1)->status,
                     STATUS_NO_KEYSPACE);
    assert_true(epoch_of(leader) > old->epoch);
    map_free(old);
    end();
}

/* Broken: a node that is down would keep others from changing keyspaces. */
TEST(a_node_that_is_down_stops_nobody)
{
    start(3, 3);
    start_crash(&t.c, node(2));
    trial_run(&t, 3000);
    assert_int_equal(change(node(0), "carts", KEYSPACE_CREATE, 0), STATUS_OK);
    assert_int_equal(ask(node(1), "carts", OP_SET, 1)->status, STATUS_OK);
    assert_int_equal(change(node(0), "carts", KEYSPACE_ALTER, 900),
                     STATUS_OK);
    assert_int_equal(change(node(0), "carts", KEYSPACE_DROP, 0), STATUS_OK);
    assert_int_equal(ask(node(1), "carts", OP_GET, 1)->status,
                     STATUS_NO_KEYSPACE);
    start_node(&t.c, node(2));
    trial_run(&t, 3000);
    assert_int_equal(ask(node(2), "carts", OP_GET, 1)->status,
                     STATUS_NO_KEYSPACE);
    end();
}

/* Broken: the answer would be a lie, or never come; and what needs nothing of
 * that group would wait with it. */
TEST(while_a_group_has_no_leader_the_answer_is_open)
{
    const struct map_group *g;
    struct sim_node *down[2], *up = NULL;

    start(2, 5);
    trial_run(&t, 6000); /* so are replicas */
    assert_int_equal(change(node(0), "carts", KEYSPACE_CREATE, 0), STATUS_OK);
    g = map_group_find(shard_map(node(0)->loops[0].shard), 1);
    for (unsigned i = 0; i < 2; i++)
        down[i] = &t.c.nodes[g->replicas[i].node - 1];
    for (unsigned i = 0; i < 5; i++)
        if (node(i) != down[0] && node(i) != down[1])
            up = node(i);
    start_crash(&t.c, down[0]);
    start_crash(&t.c, down[1]);
    trial_run(&t, 3000);
    assert_int_equal(change(up, "notes", KEYSPACE_CREATE, 0), STATUS_OK);
    assert_int_equal(change(up, "carts", KEYSPACE_DROP, 0), STATUS_UNKNOWN);
    assert_int_equal(change(up, "carts", KEYSPACE_DROP, 0), STATUS_UNKNOWN);
    assert_int_equal(change(up, "coats", KEYSPACE_CREATE, 0), STATUS_OK);
    start_node(&t.c, down[0]);
    start_node(&t.c, down[1]);
    trial_run(&t, 3000);
    assert_int_equal(change(up, "carts", KEYSPACE_DROP, 0),
                     STATUS_NO_KEYSPACE);
    end();
}
