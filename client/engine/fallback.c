/* fallback.c - routes around advertised addresses that do not work.
 *
 * A request goes to the first of these that exists:
 *   1. its node's advertised address, unless that is unreachable or leads to
 *      another node;
 *   2. another address at which that node has answered;
 *   3. the same for the group's other replicas;
 *   4. any node that answers. It forwards the request, or relays the watch.
 *
 * Advertised addresses are dialed in the background, and used again once they
 * work. A change of route is a change of connection, so order.h covers it. */
#include "client/engine/engine.h"
#include "proto/codec/relay.h"

enum {
    HEAD_START_MS = 100, /* wait for an address that has never worked */
    FAILING_MS = 2000,   /* reconnect after failures for this long */
    RESUME_TICKS = 100,
};

/* Returns true if the peer is in our cluster and not suspected of failure. A
 * peer of another cluster triggers a map fetch, because only a new map can make
 * it usable. */
static bool is_usable(struct coat_client *c, const struct peer *p)
{
    if (p->foreign)
        map_fetch_want(c);
    return !p->foreign && !peer_is_suspect(c, p);
}

/* Starts connecting, unless the dialer is already retrying or the login was
 * refused. */
void fallback_dial(struct coat_client *c, struct peer *p)
{
    struct link *l = peer_link(c, p, 0);

    if (!l->shut_out && !peer_up_link(p) &&
        dialer_state(l->dialer) == DIALER_STOPPED)
        link_start(l);
}

/* ---- choosing ---- */

struct peer *fallback_peer_of(const struct coat_client *c, unsigned node)
{
    uint32_t id = c->routes.map->nodes[node].id;
    struct peer *advertised = c->node_peers[node];
    bool up = peer_up_link(advertised);

    if (up && (advertised->node == id || !advertised->node) &&
        !advertised->foreign)
        return advertised;
    for (struct peer *p = c->peers; p; p = p->next)
        if (p->node == id && (p->endpoint || p->in_map) && peer_up_link(p) &&
            !peer_is_suspect(c, p))
            return p;
    return up || advertised->unreachable ? NULL : advertised;
}

/* Like fallback_peer_of(), but also dials better routes in the background. */
static struct peer *find_node(struct coat_client *c, unsigned node)
{
    struct peer *p = fallback_peer_of(c, node);
    struct peer *advertised = c->node_peers[node];

    if (p == advertised)
        return p;
    fallback_dial(c, advertised);
    if (is_usable(c, advertised) && advertised->unreachable &&
        !peer_is_hidden(advertised) && !advertised->links[0]->shut_out)
        /* Reconnect now, because the node may have restarted. */
        link_start(advertised->links[0]);
    for (struct peer *e = c->peers; !p && e; e = e->next)
        if (e->endpoint && !e->left)
            fallback_dial(c, e);
    return p;
}

/* Ranks a peer for forwarding: higher is better, and 0 is unusable. */
static unsigned rank(const struct coat_client *c, const struct peer *p)
{
    bool up = peer_up_link(p);

    if (p->foreign || p->unreachable || !(p->endpoint || (p->in_map && up)))
        return 0;
    return peer_is_suspect(c, p) ? 1 : 2u + up;
}

static struct peer *any_peer(const struct coat_client *c, unsigned turn)
{
    unsigned best = 1, n = 0;

    for (const struct peer *p = c->peers; p; p = p->next) {
        unsigned its = rank(c, p);
        n = its > best ? 1 : n + (its == best);
        best = MAX_OF(best, its);
    }
    turn = n ? turn % n : 0;
    for (struct peer *p = c->peers; p; p = p->next)
        if (rank(c, p) == best && !turn--)
            return p;
    return NULL;
}

struct peer *fallback_choose(struct coat_client *c, const uint16_t *nodes,
                             unsigned n, unsigned turn)
{
    struct peer *p, *suspect = NULL;
    bool hidden = false; /* if set, do not wait for untried addresses */

    for (unsigned i = 0; i < n; i++) {
        p = find_node(c, nodes[i]);
        if (!p)
            hidden |= peer_is_hidden(c->node_peers[nodes[i]]);
        else if (hidden && !p->ours && !peer_up_link(p))
            fallback_dial(c, p);
        else if (is_usable(c, p))
            return p;
        else if (!suspect)
            suspect = p;
    }
    p = any_peer(c, turn);
    if (suspect && (!p || peer_is_suspect(c, p)))
        return suspect;
    if (p)
        return p;
    map_fetch_want(c);
    for (p = c->peers; p && hidden; p = p->next)
        if (p->endpoint) /* so that the error names the user's endpoint */
            return p;
    return c->node_peers[nodes[0]];
}

bool fallback_needs_relay(struct coat_client *c, unsigned group)
{
    unsigned leader = c->routes.leader[group];
    const struct peer *p;

    if (!leader)
        return false;
    p = find_node(c, leader - 1);
    /* Ask for a relay unless the leader's own address works: any other address
     * may be a load balancer that picks another node each time. */
    return p != c->node_peers[leader - 1] || !is_usable(c, p);
}

/* ---- connections ---- */

bool fallback_keeps(const struct coat_client *c, const struct peer *p)
{
    bool direct = false;

    if (!p->endpoint || p->foreign)
        return false;
    for (const struct peer *q = c->peers; q; q = q->next) {
        if (q->in_map && q->unreachable)
            return true;
        direct |= q->in_map && peer_up_link(q);
    }
    return !direct;
}

/* Returns true if the rest of the cluster is reachable only through this
 * peer. */
static bool is_only_route(const struct coat_client *c, const struct peer *p)
{
    bool hidden = false;

    for (const struct peer *q = c->peers; q; q = q->next) {
        if (q != p && rank(c, q) > 1)
            return false;
        hidden |= q->in_map && peer_is_hidden(q);
    }
    return hidden;
}

/* Records a request's result, and reconnects after FAILING_MS of failures if
 * there is no other way to get a new route. Reconnecting helps in two cases. An
 * endpoint that is not in the map may be a load balancer that has picked a hung
 * node. And a node refuses a connection's writes while one that it forwarded to
 * a hung leader is unanswered. */
void fallback_note(struct link *l, enum status status)
{
    struct conn *conn;
    instant now;

    if (status == STATUS_CANCELLED)
        return;
    if (status != STATUS_TIMEOUT && status != STATUS_UNAVAILABLE &&
        status != STATUS_NOT_LEADER && status != STATUS_NOT_INITIALISED) {
        l->failing_since = (instant){0};
        return;
    }
    if (l->peer->in_map && !is_only_route(l->client, l->peer))
        return;
    now = engine_active_now(l->client);
    conn = dialer_conn(l->dialer);
    if (!l->failing_since.ms)
        l->failing_since = now;
    if (!conn || instant_since(now, l->failing_since).ms < FAILING_MS)
        return;
    for (const struct request *r = l->sent.first; r; r = r->next)
        if (!request_is_repeatable(r) && l->sent.count > 1)
            return; /* closing would make this write's outcome unknown */
    conn_close(conn, STATUS_CANCELLED, "its node serves no requests");
}

/* Reroutes requests that wait for an address that has never worked. Packets to
 * it may be dropped silently, so the connect timeout would be too long. */
static void check_head_start(struct link *l)
{
    struct coat_client *c = l->client;
    struct peer *p = l->peer;
    const struct request *r = l->queue.first;
    uint64_t limit = MIN_OF(c->settings.timeout.ms / 4, HEAD_START_MS);

    if (!r || p->ours || p->endpoint ||
        instant_since(engine_now(c), r->since).ms < limit || !any_peer(c, 0))
        return;
    p->unreachable = true;
    while (l->queue.first)
        engine_ready(c, l->queue.first);
}

/* Cancels watches that are relayed through another node although their leader
 * is reachable again. Each then resumes where it was, over the best route. */
static void resume_watches(struct link *l)
{
    struct coat_client *c = l->client;
    const struct cluster_map *map = c->routes.map;

    for (const struct request *r = l->sent.first; r; r = r->next) {
        const struct map_group *g =
            r->relayed ? map_group_find(map, r->group) : NULL;
        unsigned leader = g ? c->routes.leader[g - map->groups] : 0;
        struct peer *p = leader ? find_node(c, leader - 1) : NULL;
        if (!p || p == l->peer)
            continue;
        fallback_dial(c, p);
        if (peer_up_link(p) && is_usable(c, p))
            link_cancel(l, r->id);
    }
}

void fallback_tick(struct coat_client *c)
{
    bool resume = c->watches && engine_every(c, RESUME_TICKS);

    for (struct peer *p = c->peers; p; p = p->next) {
        bool up = peer_up_link(p);
        for (unsigned i = 0; (resume || !up) && i < p->n_links; i++) {
            if (p->links[i] && up)
                resume_watches(p->links[i]);
            else if (p->links[i])
                check_head_start(p->links[i]);
        }
    }
}

static bool has_relayed(const struct link *l)
{
    for (const struct request *r = l->sent.first; r; r = r->next)
        if (r->relayed)
            return true;
    return false;
}

uint64_t fallback_next_tick(const struct coat_client *c)
{
    for (const struct peer *p = c->peers; p; p = p->next)
        for (unsigned i = 0; i < p->n_links; i++)
            if (p->links[i] && has_relayed(p->links[i]))
                return engine_next_multiple(c->ticks, RESUME_TICKS);
    return UINT64_MAX;
}
