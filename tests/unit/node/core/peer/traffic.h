/* traffic.h - counts the items between the nodes of a simulated cluster. */
#ifndef TESTS_UNIT_NODE_CORE_PEER_TRAFFIC_H
#define TESTS_UNIT_NODE_CORE_PEER_TRAFFIC_H

#include "tests/unit/node/core/core_test.h"

#include "tests/sim/trial.h"

static struct {
    unsigned items[UINT8_MAX + 1]; /* by type */
    void (*next)(void *arg, struct sim_node *n, struct slice items);
} traffic;

static void traffic_on_sent(void *arg, struct sim_node *n, struct slice items)
{
    struct reader in = reader_of(items);
    enum item_type type;
    struct slice body;

    traffic.next(arg, n, items);
    while (item_next(&in, &type, &body))
        traffic.items[type]++;
}

/* Starts counting from 0. */
static inline void traffic_count(struct trial *t)
{
    if (t->c.judge.sent != traffic_on_sent)
        traffic.next = t->c.judge.sent;
    t->c.judge.sent = traffic_on_sent;
    memset(traffic.items, 0, sizeof traffic.items);
}

/* Starts a cluster in which every node has three event loops. */
static inline void traffic_start(struct trial *t, unsigned nodes)
{
    struct cluster_options o = trial_three();

    o.nodes = nodes;
    o.loops = 3;
    trial_start(t, &o);
    for (struct sim_node *n = t->c.nodes; n < t->c.nodes + nodes; n++)
        while (n->n_loops != o.loops) {
            start_crash(&t->c, n);
            start_node(&t->c, n);
            trial_run(t, 1000);
        }
    trial_run(t, 20000);
    traffic_count(t);
}

/* Delivers one item to a loop, as from a shard of another node. */
static inline void traffic_deliver(struct sim_loop *to, uint32_t node,
                                   unsigned shard, enum item_type type,
                                   struct slice body)
{
    struct event e = {.type = EVENT_PEER_FRAME};
    struct buf items = {0};
    size_t begun = item_begin(&items, type);

    buf_append(&items, body.data, body.size);
    item_end(&items, begun);
    e.frame.node = node;
    e.frame.shard = shard;
    e.frame.items = buf_slice(&items);
    loop_step(to->cluster, to, &e);
    buf_release(&items);
}

#endif
