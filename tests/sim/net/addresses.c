/* addresses.c - see addresses.h. */
#include "tests/sim/net/addresses.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/core/peer/discovery.h"
#include "tests/sim/faults/faults_impl.h"

enum { TICK_MS = 100, LISTED = 3, DNS_LAG_MS = 3000, CLIENT_PORT = 7410 };

static const char mistyped[] = "nowhere:1";

struct host {
    struct cluster *c;
    struct sim_node *node;
    unsigned number;
    unsigned stale_number; /* what DNS returns until `stale_until` */
    uint64_t stale_until;
    char advertised[DISCOVERY_PORTS][ADDRESS_MAX + 1];
    struct discovery_self self;
    struct discovery *discovery;
    /* The address dialed for each machine. */
    char dials[CLUSTER_NODES_MAX][ADDRESS_MAX + 1];
};

struct sim_addresses {
    struct host hosts[CLUSTER_NODES_MAX];
    unsigned last_number;
};

static struct host *host_of(const struct cluster *c, const struct sim_node *n)
{
    return &c->addresses->hosts[n->place];
}

static void set_number(struct host *h, unsigned number)
{
    h->number = number;
    for (unsigned port = 0; port < DISCOVERY_PORTS; port++)
        snprintf(h->advertised[port], ADDRESS_MAX + 1, "host%u:%u", number,
                 CLIENT_PORT + port);
}

/* The running node that `from` reaches at `address`, or NULL. */
static struct host *resolve(const struct host *from, const char *address)
{
    struct cluster *c = from->c;
    struct host *all = c->addresses->hosts;
    unsigned long number = 0;

    if (!strncmp(address, "host", 4)) {
        number = strtoul(address + 4, NULL, 10);
    } else if (!strncmp(address, "name", 4)) {
        const struct host *h = &all[strtoul(address + 4, NULL, 10)];
        number = h->stale_until > c->now ? h->stale_number : h->number;
    }
    for (unsigned i = 0; i < c->o.nodes; i++)
        if (all[i].number == number && c->nodes[i].up &&
            network_free(c, from->node->place, i))
            return &all[i];
    return NULL;
}

/* ---- the effects of discovery ---- */

struct packet {
    uint64_t token; /* probe id, or 0 for a message from node `from` */
    uint32_t from;
    const char *failure;
    struct buf bytes;
};

static void deliver(struct cluster *c, struct sim_loop *l, void *arg,
                    bool dropped)
{
    struct packet *p = arg;
    struct discovery *d = dropped ? NULL : host_of(c, l->node)->discovery;

    if (d && p->token)
        discovery_probed(d, p->token, buf_slice(&p->bytes), p->failure);
    else if (d && !discovery_receive(d, p->from, buf_slice(&p->bytes)))
        cluster_fail(c, "node %u sent a malformed message", p->from);
    buf_release(&p->bytes);
    free(p);
}

static void send_message(void *arg, uint32_t node, struct slice message)
{
    const struct host *h = arg;
    struct cluster *c = h->c;
    struct sim_node *to = cluster_node(c, node);
    struct packet *p;

    if (!to || !to->up || !network_free(c, h->node->place, to->place))
        return;
    p = xcalloc(1, sizeof *p);
    p->from = h->node->id;
    buf_append(&p->bytes, message.data, message.size);
    cluster_later(c, &to->loops[0],
                  1 + cluster_draw(c, STREAM_NET, c->delay_max), deliver, p);
}

static bool probe(void *arg, uint64_t token, const char *address,
                  uint32_t node UNUSED, struct slice request)
{
    const struct host *h = arg, *to = resolve(h, address);
    struct cluster *c = h->c;
    struct packet *p;

    if (!strchr(address, ':'))
        return false;
    p = xcalloc(1, sizeof *p);
    p->token = token;
    if (to && to->node->paused_until <= c->now)
        discovery_answer(&to->self, to->node->map,
                         strstr(address, ":7410") ? DISCOVERY_CLIENT
                                                  : DISCOVERY_PEER,
                         request, &p->bytes);
    else
        p->failure = "no answer";
    cluster_later(c, &h->node->loops[0],
                  1 + cluster_draw(c, STREAM_NET, p->failure ? 500 : 20),
                  deliver, p);
    return true;
}

static void redirect(void *arg, uint32_t node, const char *address)
{
    struct host *h = arg;
    const struct sim_node *to = cluster_node(h->c, node);

    if (to)
        snprintf(h->dials[to->place], ADDRESS_MAX + 1, "%s", address);
}

/* Delivers a peer's map, as a simplified form of the shell's heal.c. */
static void take_map(struct cluster *c, struct sim_loop *l, void *arg,
                     bool dropped)
{
    if (!dropped)
        effects_map(c, l->node, arg);
    map_free(arg);
}

static void introduce(void *arg, uint32_t node UNUSED, const char *address)
{
    const struct host *h = arg, *to = resolve(h, address);

    if (to)
        cluster_later(h->c, &h->node->loops[0], TICK_MS, take_map,
                      map_copy(to->node->map));
}

static void post(const struct host *h, const struct event *e)
{
    struct sim_node *n = h->node;

    for (unsigned i = 0; n->up && i < n->n_loops; i++)
        loop_post_event(h->c, &n->loops[0], &n->loops[i], e);
}

static void tried(void *arg, uint32_t node, instant since)
{
    post(arg, &(struct event){.type = EVENT_PEER_TRIED,
                              .peer = {.node = node, .since = since}});
}

static void confirmed(void *arg)
{
    post(arg, &(struct event){.type = EVENT_ADDRESS_CONFIRMED});
}

static const struct discovery_io io = {send_message, probe, redirect,
                                       introduce,    tried, confirmed};

/* ---- for the rest of the simulator ---- */

void addresses_init(struct cluster *c)
{
    if (!c->o.addresses)
        return;
    c->addresses = xcalloc(1, sizeof *c->addresses);
    for (unsigned i = 0; i < c->o.nodes; i++) {
        struct host *h = &c->addresses->hosts[i];
        h->c = c;
        h->node = &c->nodes[i];
        set_number(h, ++c->addresses->last_number);
    }
}

void addresses_release(struct cluster *c)
{
    for (unsigned i = 0; c->addresses && i < c->o.nodes; i++)
        discovery_free(c->addresses->hosts[i].discovery);
    free(c->addresses);
    c->addresses = NULL;
}

void addresses_advertised(const struct cluster *c, const struct sim_node *n,
                          struct map_node *row)
{
    struct host *h = c->addresses ? host_of(c, n) : NULL;

    if (!h)
        return;
    /* Undo any mistyped address: a real join would probe and reject it. */
    if (n->outside)
        set_number(h, h->number);
    memcpy(row->client_address, h->advertised[DISCOVERY_CLIENT],
           ADDRESS_MAX + 1);
    memcpy(row->peer_address, h->advertised[DISCOVERY_PEER], ADDRESS_MAX + 1);
}

static void tick(struct cluster *c, struct sim_loop *l, void *arg UNUSED,
                 bool dropped)
{
    if (dropped)
        return;
    cluster_later(c, l, TICK_MS, tick, NULL);
    discovery_tick(host_of(c, l->node)->discovery, cluster_clock(c, l->node));
}

void addresses_start(struct cluster *c, struct sim_node *n)
{
    struct host *h = c->addresses ? host_of(c, n) : NULL;
    char name[32];

    if (!h)
        return;
    discovery_free(h->discovery);
    memset(h->dials, 0, sizeof h->dials);
    h->self = (struct discovery_self){n->id, n->boot,
                                      {h->advertised[0], h->advertised[1]}};
    h->discovery = discovery_new(&h->self, &io, h);
    /* Give discovery the first three machines as seeds, or all of them if nodes
     * can be removed, since those three may be gone. */
    for (unsigned i = 0; i < c->o.nodes && (i < LISTED || c->o.moves); i++) {
        snprintf(name, sizeof name, "name%u:%d", i, CLIENT_PORT);
        discovery_add_seed(h->discovery, name);
    }
    addresses_map(c, n);
    cluster_later(c, &n->loops[0], TICK_MS, tick, NULL);
}

void addresses_map(struct cluster *c, struct sim_node *n)
{
    if (!c->addresses)
        return;
    for (unsigned i = 0; i < n->map->n_nodes; i++) {
        const struct map_node *row = &n->map->nodes[i];
        if (!strcmp(row->client_address, mistyped) ||
            !strcmp(row->peer_address, mistyped))
            cluster_fail(c, "the map has an address at which node %u has "
                            "never been", row->id);
    }
    discovery_follow_map(host_of(c, n)->discovery, n->map, cluster_clock(c, n));
}

static bool dials_right(const struct host *from, const struct host *to)
{
    return resolve(from, from->dials[to->node->place]) == to;
}

bool addresses_meet(struct cluster *c, const struct sim_node *a,
                    const struct sim_node *b)
{
    return !c->addresses || network_connected(c, a->place, b->place) ||
           dials_right(host_of(c, a), host_of(c, b)) ||
           dials_right(host_of(c, b), host_of(c, a));
}

void addresses_dial_failed(struct cluster *c, struct sim_node *n,
                           const struct sim_node *other)
{
    struct host *h = host_of(c, n);
    char failed[ADDRESS_MAX + 1];
    const struct host *met;
    const char *next;

    if (!n->up)
        return;
    memcpy(failed, h->dials[other->place], sizeof failed);
    met = resolve(h, failed);
    if (met && met->node != other)
        discovery_hint(h->discovery, met->node->id, failed);
    next = discovery_next(h->discovery, other->id, failed);
    snprintf(h->dials[other->place], sizeof failed, "%s", next ? next : "");
    discovery_dial_failed(h->discovery, other->id, failed, cluster_clock(c, n),
                          cluster_clock(c, n));
}

void addresses_link(struct cluster *c, struct sim_node *n,
                    const struct sim_node *other, uint32_t id, bool up)
{
    struct hello hello = {.node = id};
    const struct host *peer;

    if (!c->addresses || !n->up)
        return;
    peer = host_of(c, other);
    memcpy(hello.client_address, peer->advertised[DISCOVERY_CLIENT],
           ADDRESS_MAX + 1);
    memcpy(hello.peer_address, peer->advertised[DISCOVERY_PEER],
           ADDRESS_MAX + 1);
    if (up)
        discovery_up(host_of(c, n)->discovery, &hello);
    else
        discovery_down(host_of(c, n)->discovery, id, cluster_clock(c, n));
}

void addresses_heal(struct cluster *c)
{
    for (unsigned i = 0; c->addresses && i < c->o.nodes; i++) {
        struct host *h = &c->addresses->hosts[i];
        if (h->node->up && (!strcmp(h->advertised[0], mistyped) ||
                            !strcmp(h->advertised[1], mistyped)))
            start_crash(c, h->node);
        set_number(h, h->number);
        h->stale_until = 0;
    }
}

const char *addresses_waits(struct cluster *c)
{
    for (unsigned i = 0; c->addresses && i < c->o.nodes; i++) {
        const struct sim_node *n = &c->nodes[i];
        const struct map_node *known;
        struct map_node row;

        if (cluster_is_out(n))
            continue;
        known = map_node_find(n->map, n->id);
        row = *known;
        addresses_advertised(c, n, &row);
        if (!map_node_is_outdated(n->map, known, &row))
            continue;
        return "the current addresses in the map";
    }
    return NULL;
}

/* ---- faults ---- */

static void restart_at(struct happening *h, struct sim_node *n, unsigned number)
{
    struct host *host = host_of(h->c, n);

    if (n->up)
        start_crash(h->c, n);
    cluster_say(h->c, "node %u goes to host%u", n->id, number);
    host->stale_number = host->number;
    host->stale_until = h->c->now + draw(h, DNS_LAG_MS);
    set_number(host, number);
    rise_later(h, n);
}

void fault_readdress(struct happening *h)
{
    const struct sim_node *only = draw(h, 2) ? any_node(h) : NULL;

    for (unsigned i = 0; i < h->c->o.nodes; i++) {
        struct sim_node *n = &h->c->nodes[i];
        if (!cluster_is_out(n) && (!only || n == only))
            restart_at(h, n, ++h->c->addresses->last_number);
    }
}

void fault_rotate(struct happening *h)
{
    struct sim_node *nodes[CLUSTER_NODES_MAX];
    unsigned numbers[CLUSTER_NODES_MAX], count = 0;

    for (unsigned i = 0; i < h->c->o.nodes; i++) {
        if (cluster_is_out(&h->c->nodes[i]) || !draw(h, 2))
            continue;
        nodes[count] = &h->c->nodes[i];
        numbers[count++] = h->c->addresses->hosts[i].number;
    }
    for (unsigned i = 0; i < count; i++)
        restart_at(h, nodes[i], numbers[(i + 1) % count]);
}

void fault_mistype(struct happening *h)
{
    struct sim_node *n = any_node(h);
    struct host *host = host_of(h->c, n);

    if (cluster_is_out(n) || h->c->o.nodes == 1)
        return;
    restart_at(h, n, host->number);
    memcpy(host->advertised[draw(h, 1)], mistyped, sizeof mistyped);
}
