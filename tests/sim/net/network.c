/* network.c - connections between the nodes of a simulated cluster.
 *
 * Two lanes (channels) between each pair of nodes. What is sent on a lane
 * arrives in order or, if the lane breaks, not at all from some point on; then
 * both ends are told, each when it notices, and later that there is a new
 * connection. A blocked direction holds its frames back until it is free again
 * or the lane is given up.
 *
 * A connection keeps order and repeats nothing. Raft needs neither, and there
 * are two lanes and old connections between two nodes: so its messages, and
 * only those, may also arrive again, much later. */
#include <stdlib.h>

#include "node/core/peer/trust.h"
#include "tests/sim/net/addresses.h"
#include "tests/sim/net/lanes.h"

/* A message to one end of a lane, as of one epoch. */
struct notice {
    struct lane *lane;
    unsigned side, epoch;
};

static void redial(struct cluster *c, struct sim_loop *none, void *arg,
                   bool dropped);

/* What its program says that it knows. */
static uint32_t known_to(const struct sim_node *n)
{
    /* Level N has bit N of `knows`. */
    return n->level ? (2u << n->level) - 1 : HELLO_KNOWS;
}

static void tell_router(struct cluster *c, const struct lane *l, unsigned side)
{
    struct router *r = router_at(c, l, side);
    instant now = cluster_clock(c, at(c, l, side));

    if (r && l->told_up[side])
        router_up(r, l->id[1 - side], l->path.n > 2, now);
    else if (r)
        router_down(r, l->id[1 - side], now);
}

static void tell(struct cluster *c, struct lane *l, unsigned side,
                 enum event_type type)
{
    struct sim_node *n = at(c, l, side);
    struct event e = {.type = type};

    l->told_up[side] = type == EVENT_PEER_UP;
    tell_router(c, l, side);
    e.peer.node = l->id[1 - side];
    e.peer.channel = l->channel;
    e.peer.shards = l->loops[1 - side];
    e.peer.number = l->epoch;
    e.peer.value_steps_max = 1; /* as in cluster_start.c */
    e.peer.level = hello_level(known_to(at(c, l, 1 - side)));
    if (l->channel == CHANNEL_CONTROL)
        addresses_link(c, n, at(c, l, 1 - side), e.peer.node, l->told_up[side]);
    for (unsigned i = 0; n->up && i < n->n_loops; i++)
        loop_post_event(c, &n->loops[0], &n->loops[i], &e);
}

/* ---- connections ---- */

static void later(struct cluster *c, struct lane *l, unsigned side,
                  uint64_t delay, task_fn *run)
{
    struct notice *n = xmalloc(sizeof *n);

    *n = (struct notice){l, side, l->epoch};
    cluster_later(c, NULL, delay, run, n);
}

static void notice_down(struct cluster *c, struct sim_loop *none UNUSED,
                        void *arg, bool dropped)
{
    struct notice *n = arg;
    struct lane *l = n->lane;
    struct sim_node *x = dropped ? NULL : at(c, l, n->side);

    if (x && l->epoch == n->epoch && l->told_up[n->side]) {
        if (x->paused_until > c->now)
            later(c, l, n->side, x->paused_until - c->now, notice_down);
        else
            tell(c, l, n->side, EVENT_PEER_DOWN);
    }
    free(n);
}

static void notice_up(struct cluster *c, struct sim_loop *none UNUSED,
                      void *arg, bool dropped)
{
    struct notice *n = arg;
    struct lane *l = n->lane;
    struct sim_node *x = dropped ? NULL : at(c, l, n->side);

    if (x && l->epoch == n->epoch && l->open) {
        if (x->paused_until > c->now)
            later(c, l, n->side, x->paused_until - c->now, notice_up);
        else
            tell(c, l, n->side, EVENT_PEER_UP);
    }
    free(n);
}

static void want_redial(struct cluster *c, struct lane *l)
{
    if (l->redialing)
        return;
    l->redialing = true;
    cluster_later(c, NULL,
                  5 + cluster_draw(c, STREAM_NET, 60) +
                      c->network->dial_lag[l->end[0]][l->end[1]],
                  redial, l);
}

static void tell_tried(struct cluster *c, struct sim_node *n, uint32_t other)
{
    struct event e = {.type = EVENT_PEER_TRIED};

    e.peer.node = other;
    e.peer.since = cluster_clock(c, n);
    for (unsigned i = 0; n->up && i < n->n_loops; i++)
        if (n->loops[i].shard && n->loops[i].shard->rejoin.open)
            loop_post_event(c, &n->loops[0], &n->loops[i], &e);
}

/* An attempt to connect has failed: both ends hear of it. */
static void lane_tried(struct cluster *c, const struct lane *l)
{
    for (unsigned side = 0; side < 2 && l->channel == CHANNEL_CONTROL; side++) {
        if (at(c, l, side)->paused_until > c->now || l->told_up[side])
            continue;
        if (c->addresses)
            addresses_dial_failed(c, at(c, l, side), at(c, l, 1 - side));
        else
            tell_tried(c, at(c, l, side), at(c, l, 1 - side)->id);
    }
}

void network_try_gone(struct cluster *c, struct sim_node *n)
{
    for (unsigned i = 0; n->up && i < n->map->n_nodes; i++)
        if (!cluster_node(c, n->map->nodes[i].id))
            tell_tried(c, n, n->map->nodes[i].id);
}

bool network_greet(struct cluster *c, const struct sim_node *from,
                   struct sim_node *to, enum channel channel)
{
    struct buf bytes = {0};
    const char *why = NULL;
    struct hello h = {
        .level = HELLO_LEVEL,
        .channel = channel,
        .node = from->id,
        .to = to->id,
        .map_epoch = from->map->epoch,
        .shards = (uint16_t)MAX_OF(from->n_loops, 1u),
        .lineage = from->lineage,
        .knows = known_to(from),
    };
    struct event e = {.type = EVENT_REFUSED};
    const struct trust trust = {.map = to->map, .self = to->id,
                                .own = &to->lineage, .boots = &to->boots};
    bool refused = to->lineage.refused;
    bool ok;

    memcpy(h.cluster, from->map->cluster, ID_BYTES);
    memcpy(h.directory, from->directory, ID_BYTES);
    trust_report(&from->boots, &h);
    hello_encode(&h, &bytes);
    ok = hello_decode(buf_slice(&bytes), &h) == STATUS_OK &&
         trust_check(&trust, &h, &why) == STATUS_OK;
    buf_release(&bytes);
    if (!refused && to->lineage.refused) {
        if (!to->damaged)
            cluster_fail(c, "node %u refuses itself without a reason", to->id);
        to->stranger = true;
        for (unsigned i = 0; i < to->n_loops; i++)
            loop_post_event(c, &to->loops[0], &to->loops[i], &e);
    }
    c->count.refused_hellos += !ok;
    return ok;
}

static bool is_lost(const struct sim_node *n, const struct cluster_map *map)
{
    const struct map_node *row = map ? map_node_find(map, n->id) : NULL;

    return row && row->lost;
}

/* What the node on this side says, and is it accepted? */
static bool greeted(struct cluster *c, struct lane *l, unsigned side)
{
    struct sim_node *from = at(c, l, side);
    const struct sim_node *to = at(c, l, 1 - side);

    if (network_greet(c, from, at(c, l, 1 - side), l->channel))
        return true;
    if (is_lost(from, to->map))
        for (unsigned i = 0; i < from->n_loops; i++)
            loop_post_event(c, &from->loops[0], &from->loops[i],
                            &(struct event){.type = EVENT_REFUSED,
                                            .refused.removed = true});
    if (node_is_removed(from, to->map))
        node_removed(c, from);
    return false;
}

bool network_free(const struct cluster *c, unsigned a, unsigned b)
{
    return !c->network->blocked[a][b] && !c->network->blocked[b][a];
}

bool network_connected(const struct cluster *c, unsigned a, unsigned b)
{
    const struct lane *l = c->network->lanes[MIN_OF(a, b)][MAX_OF(a, b)];

    return l[0].open || l[1].open;
}

/* Whose disk is whole remembers who it has met: it never lets somebody in who
 * was put in his place. */
static void knows(struct cluster *c, const struct sim_node *n,
                  const struct sim_node *other)
{
    if ((other->stranger || other->copied_to >> n->place & 1) && !n->victim)
        cluster_fail(c, "node %u talks to node %u, whose directory is not the "
                     "one it had", n->id, other->id);
    if (!map_node_find(n->map, other->id))
        cluster_fail(c, "node %u talks to node %u, which its map has not",
                     n->id, other->id);
}

/* False if the ends are not ready for a connection, or refuse it. */
static bool lane_open(struct cluster *c, struct lane *l,
                      struct router_path path)
{
    if (!at(c, l, 0)->up || !at(c, l, 1)->up || l->told_up[0] ||
        l->told_up[1] ||
        (path.n == 2 && !addresses_meet(c, at(c, l, 0), at(c, l, 1))) ||
        /* Who is refused hears why: both, always. */
        greeted(c, l, 0) + greeted(c, l, 1) < 2)
        return false;
    l->path = path;
    knows(c, at(c, l, 0), at(c, l, 1));
    knows(c, at(c, l, 1), at(c, l, 0));
    l->open = true;
    l->epoch++;
    l->loops[0] = at(c, l, 0)->n_loops;
    l->loops[1] = at(c, l, 1)->n_loops;
    l->id[0] = at(c, l, 0)->id;
    l->id[1] = at(c, l, 1)->id;
    later(c, l, 0, cluster_draw(c, STREAM_NET, 5), notice_up);
    later(c, l, 1, cluster_draw(c, STREAM_NET, 5), notice_up);
    return true;
}

static void redial(struct cluster *c, struct sim_loop *none UNUSED, void *arg,
                   bool dropped)
{
    struct lane *l = arg;

    if (dropped)
        return;
    l->redialing = false;
    if (l->open ||
        (network_free(c, l->end[0], l->end[1]) &&
         lane_open(c, l, (struct router_path){2, {l->end[0], l->end[1]}})))
        return;
    lane_tried(c, l);
    want_redial(c, l);
}

/* ---- tunnels ---- */

/* Is it a tunnel that lacks a direct connection for one of its hops? */
static bool lacks_hop(struct cluster *c, const struct router_path *path,
                      enum channel channel)
{
    for (unsigned i = 0, side; path->n > 2 && i + 1 < path->n; i++) {
        const struct lane *hop =
            lane_of(c, path->nodes[i], path->nodes[i + 1], channel, &side);
        if (!hop->open || hop->path.n > 2)
            return true;
    }
    return false;
}

void network_reroute(struct cluster *c, const struct router_path *ids,
                     enum channel channel)
{
    struct router_path path = {0};
    struct lane *l;
    unsigned side;

    while (path.n < ids->n) {
        const struct sim_node *n = cluster_node(c, ids->nodes[path.n]);
        if (!n || n->paused_until > c->now)
            return;
        path.nodes[path.n++] = n->place;
    }
    if (path_is_blocked(c, &path, 0) || path_is_blocked(c, &path, 1) ||
        lacks_hop(c, &path, channel))
        return;
    l = lane_of(c, path.nodes[0], path.nodes[ids->n - 1], channel, &side);
    lane_break(c, l);
    for (unsigned end = 0; end < 2; end++)
        if (l->told_up[end])
            tell(c, l, end, EVENT_PEER_DOWN);
    if (lane_open(c, l, side ? router_path_reverse(&path) : path))
        cluster_say(c, "lane %u-%u/%u has %u relays", l->id[0], l->id[1],
                    channel, path.n - 2);
}

void network_route(struct cluster *c)
{
    if (c->network->routing)
        return;
    c->network->routing = routing_new(c);
    for (unsigned a = 0; a < c->o.nodes; a++)
        for (unsigned b = a + 1; b < c->o.nodes; b++)
            for (unsigned k = 0; k < 4; k++)
                tell_router(c, &c->network->lanes[a][b][k / 2], k % 2);
}

unsigned network_tunnels(const struct cluster *c)
{
    unsigned n = 0;

    for (unsigned a = 0; a < c->o.nodes; a++)
        for (unsigned k = 0; k < 2 * c->o.nodes; k++) {
            const struct lane *l = &c->network->lanes[a][k / 2][k % 2];
            n += l->open && l->path.n > 2;
        }
    return n;
}

/* ---- faults ---- */

void lane_break(struct cluster *c, struct lane *l)
{
    if (!l->open)
        return;
    l->open = false;
    l->epoch++;
    c->count.broken++;
    for (unsigned side = 0; side < 2; side++) {
        pipe_clear(&l->pipe[side]);
        if (l->told_up[side])
            later(c, l, side, cluster_draw(c, STREAM_NET, 30), notice_down);
    }
    want_redial(c, l);
    for (unsigned a = 0; a < c->o.nodes; a++)
        for (unsigned b = a + 1; b < c->o.nodes; b++) {
            struct lane *other = &c->network->lanes[a][b][l->channel];
            if (lacks_hop(c, &other->path, l->channel))
                lane_break(c, other);
        }
}

void network_break(struct cluster *c, unsigned a, unsigned b,
                   enum channel channel)
{
    unsigned side;

    lane_break(c, lane_of(c, a, b, channel, &side));
}

void network_cut(struct cluster *c, struct sim_node *from, uint32_t to,
                 const uint64_t *number)
{
    const struct sim_node *target = cluster_node(c, to);

    for (unsigned ch = 0; target && ch < 2; ch++) {
        unsigned side;
        struct lane *l = lane_of(c, from->place, target->place,
                                 (enum channel)ch, &side);
        if (l->open && l->epoch == number[ch])
            lane_break(c, l);
    }
}

void network_node_down(struct cluster *c, struct sim_node *n)
{
    routing_node_down(c->network->routing, n);
    for (unsigned other = 0; other < c->o.nodes; other++) {
        for (unsigned ch = 0; ch < 2 && other != n->place; ch++) {
            unsigned side;
            struct lane *l =
                lane_of(c, n->place, other, (enum channel)ch, &side);
            l->told_up[side] = false;
            lane_break(c, l);
        }
    }
}

void network_block(struct cluster *c, unsigned from, unsigned to, bool block,
                   bool break_now)
{
    if (from == to)
        return;
    c->network->blocked[from][to] = block;
    for (unsigned ch = 0; block && break_now && ch < 2; ch++)
        network_break(c, from, to, (enum channel)ch);
}

void network_hurry(struct cluster *c)
{
    for (unsigned a = 0; a < c->o.nodes; a++) {
        for (unsigned b = a + 1; b < c->o.nodes; b++) {
            for (unsigned k = 0; k < 4; k++) {
                struct pipe *p = &c->network->lanes[a][b][k / 2].pipe[k % 2];
                for (struct sim_frame *f = p->head; f; f = f->next)
                    f->due = MIN_OF(f->due, c->now);
                p->last_due = MIN_OF(p->last_due, c->now);
                if (p->head)
                    pipe_arm(c, p, 0);
            }
        }
    }
}

void network_say(struct cluster *c)
{
    for (unsigned i = 0; i < c->o.nodes; i++) {
        for (unsigned k = i + 1; k < c->o.nodes; k++) {
            for (unsigned ch = 0; ch < 2; ch++) {
                const struct lane *l = &c->network->lanes[i][k][ch];
                cluster_say(c, "lane %u-%u/%u: %s, told %d %d, waiting %d %d",
                            c->nodes[i].id, c->nodes[k].id, ch,
                            l->open ? "open" : "closed", l->told_up[0],
                            l->told_up[1], l->pipe[0].head != NULL,
                            l->pipe[1].head != NULL);
            }
        }
    }
}

void network_slow(struct cluster *c, unsigned from, unsigned to, unsigned ms)
{
    c->network->slow[from][to] = ms;
}

void network_lag(struct cluster *c, unsigned from, unsigned to, unsigned ms)
{
    c->network->lag[from][to] = ms;
}

void network_dial_lag(struct cluster *c, unsigned a, unsigned b, unsigned ms)
{
    c->network->dial_lag[MIN_OF(a, b)][MAX_OF(a, b)] = ms;
}

void network_init(struct cluster *c)
{
    c->network = xcalloc(1, sizeof *c->network);
    for (unsigned a = 0; a < c->o.nodes; a++) {
        for (unsigned b = a + 1; b < c->o.nodes; b++) {
            for (unsigned ch = 0; ch < 2; ch++) {
                struct lane *l = &c->network->lanes[a][b][ch];
                l->end[0] = a;
                l->end[1] = b;
                l->channel = (enum channel)ch;
                for (unsigned s = 0; s < 2; s++) {
                    l->pipe[s].lane = l;
                    l->pipe[s].side = s;
                    l->pipe[s].tail = &l->pipe[s].head;
                }
                want_redial(c, l);
            }
        }
    }
}

void network_release(struct cluster *c)
{
    for (unsigned a = 0; a < c->o.nodes; a++)
        for (unsigned b = a + 1; b < c->o.nodes; b++)
            for (unsigned ch = 0; ch < 2; ch++)
                for (unsigned s = 0; s < 2; s++)
                    pipe_clear(&c->network->lanes[a][b][ch].pipe[s]);
    routing_free(c->network->routing);
    free(c->network);
    c->network = NULL;
}
