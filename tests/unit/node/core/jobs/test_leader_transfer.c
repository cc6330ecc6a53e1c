/* test_leader_transfer.c - leadership moves to the map's preferred replica, and
 * off a draining node. */
#include "tests/unit/node/core/asking.h"

#include "proto/map/map_change.h"

static struct trial t;

static unsigned led_by(struct trial *all, uint32_t node)
{
    unsigned n = 0;

    for (uint32_t g = 0; g <= all->c.o.groups; g++) {
        const struct sim_node *leader = trial_leader(all, g);
        n += leader && leader->id == node;
    }
    return n;
}

static bool leads_nothing(struct trial *all, void *arg)
{
    return !led_by(all, *(uint32_t *)arg);
}

static bool leads_something(struct trial *all, void *arg)
{
    return led_by(all, *(uint32_t *)arg) != 0;
}

static void set_state(uint32_t node, enum node_state state)
{
    const struct map_change c = {.kind = MAP_NODE_STATE, .node = node,
                                 .value = state};
    struct operation o = {.op = OP_MAP, .key = slice_str("-")};
    struct buf value = {0};

    map_change_encode(&c, &value);
    o.value = buf_slice(&value);
    assert_int_equal(ask_op(&t.c.nodes[0], "", o, NULL)->status, STATUS_OK);
    buf_release(&value);
}

/* Would break: restarting a drained node forces elections; or leaderships
 * return to a node that is still draining. */
TEST(a_drained_node_leads_nothing_until_it_serves)
{
    struct cluster_options o = trial_three();
    uint32_t node;

    o.groups = 3;
    trial_start(&t, &o);
    trial_run(&t, 6000);
    asking_begin(&t);
    for (unsigned i = 0; i < o.nodes; i++) {
        node = t.c.nodes[i].id;
        assert_true(leads_something(&t, &node));
        set_state(node, NODE_DRAINING);
        trial_wait(&t, 2000, leads_nothing, &node, "leaders have gone");
        for (unsigned ms = 0; ms < 6000; ms += 100) {
            trial_run(&t, 100);
            assert_true(leads_nothing(&t, &node));
        }
        set_state(node, NODE_SERVING);
        trial_wait(&t, 8000, leads_something, &node, "leaders are back");
        trial_run(&t, 4000);
    }
    trial_judge(&t);
    trial_release(&t);
    asking_end();
}

static bool serves(struct trial *all, void *arg)
{
    const struct sim_node *n = arg;

    (void)all;
    return map_node_find(n->map, n->id)->state == NODE_SERVING;
}

/* Would break: after a rolling restart, all nodes stay drained until a manual
 * undrain, or so long that the last one's drain is refused; or a restart that
 * ended an earlier drain also ends the next one. */
TEST(a_drain_ends_with_the_nodes_next_start)
{
    struct cluster_options o = trial_three();
    struct sim_node *n;
    uint32_t node;

    trial_start(&t, &o);
    trial_run(&t, 6000);
    asking_begin(&t);
    n = &t.c.nodes[1];
    node = n->id;
    for (unsigned i = 0; i < 2; i++) {
        set_state(node, NODE_DRAINING);
        trial_wait(&t, 2000, leads_nothing, &node, "leaders have gone");
        trial_run(&t, 5000);
        assert_false(serves(&t, n));
        start_crash(&t.c, n);
        start_node(&t.c, n);
        trial_wait(&t, 800, serves, n, "it serves again");
    }
    trial_judge(&t);
    trial_release(&t);
    asking_end();
}
