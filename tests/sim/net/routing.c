/* routing.c - see routing.h. */
#include "tests/sim/net/routing.h"

#include <stdlib.h>

enum { TICK_MS = 100 };

struct host {
    struct cluster *c;
    struct sim_node *n;
    enum channel channel;
    struct router *router;
};

struct sim_routing {
    struct cluster *c;
    struct host hosts[CLUSTER_NODES_MAX][2];
};

static bool send_message(void *arg, uint32_t node, const struct routed *m)
{
    struct host *h = arg;
    struct buf out = {0};

    routed_encode(m, &out);
    network_send_routed(h->c, h->n, node, h->channel, buf_slice(&out));
    buf_release(&out);
    return true;
}

static void open_tunnel(void *arg, const struct router_path *path,
                        bool tls UNUSED)
{
    struct host *h = arg;

    network_reroute(h->c, path, h->channel);
}

static void probe(void *arg, uint32_t node)
{
    struct host *h = arg;
    const struct sim_node *to = cluster_node(h->c, node);

    router_probed(h->router, node,
                  to && to->up && network_free(h->c, h->n->place, to->place),
                  cluster_clock(h->c, h->n));
    if (router_may_return(h->router, node))
        network_reroute(h->c, &(struct router_path){2, {h->n->id, node}},
                        h->channel);
}

struct router *routing_router(struct sim_routing *x, struct sim_node *n,
                              enum channel channel)
{
    static const struct router_io io = {.send = send_message,
                                        .open = open_tunnel, .probe = probe};
    struct host *h;

    if (!x || !n->up)
        return NULL;
    h = &x->hosts[n->place][channel];
    if (!h->router)
        *h = (struct host){x->c, n, channel, router_new(n->id, false, &io, h)};
    router_follow_map(h->router, n->map, cluster_clock(x->c, n));
    return h->router;
}

static void tick(struct cluster *c, struct sim_loop *none UNUSED, void *arg,
                 bool dropped)
{
    if (dropped)
        return;
    for (unsigned i = 0; i < 2 * c->o.nodes; i++) {
        struct sim_node *n = &c->nodes[i / 2];
        if (n->up && n->paused_until <= c->now)
            router_tick(routing_router(arg, n, (enum channel)(i % 2)),
                        cluster_clock(c, n));
    }
    cluster_later(c, NULL, TICK_MS, tick, arg);
}

struct sim_routing *routing_new(struct cluster *c)
{
    struct sim_routing *x = xcalloc(1, sizeof *x);

    x->c = c;
    cluster_later(c, NULL, TICK_MS, tick, x);
    return x;
}

void routing_node_down(struct sim_routing *x, const struct sim_node *n)
{
    for (unsigned ch = 0; x && ch < 2; ch++) {
        router_free(x->hosts[n->place][ch].router);
        x->hosts[n->place][ch].router = NULL;
    }
}

void routing_free(struct sim_routing *x)
{
    for (unsigned i = 0; x && i < 2 * CLUSTER_NODES_MAX; i++)
        router_free(x->hosts[i / 2][i % 2].router);
    free(x);
}
