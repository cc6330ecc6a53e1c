/* router.c - see router.h. */
#include "node/core/peer/route/router.h"

#include <stdlib.h>

#include "proto/base/planted.h"
#include "proto/base/rng.h"

enum {
    KEEPALIVE_MS = 300,
    GAP_MS = 800,        /* a longer silence makes a link unfit for relaying */
    STEADY_MS = 1000,    /* how long it then stays unfit */
    SEARCH_MS = 250,     /* doubles after every 8 searches, up to 4 s */
    SEARCH_FANOUT = 4,
    SHORT_SEARCHES = 2,  /* single-relay searches, which are tried first */
    OPEN_MS = 2000,      /* time allowed for a tunnel's handshakes */
    PROBE_MS = 1000,
    RETRANSMIT_MS = 900, /* extra probe time that indicates a lost packet */
    RELAPSES_MAX = 5,
    /* A link that fails again within this time must work for longer before we
     * return to it. */
    RELAPSE_MS = 600000,
    /* Extra delay for the lower node ID, so that the two ends do not return to
     * the direct link simultaneously. */
    LOWER_WAITS_MS = 3000,
};

enum route_state { ROUTE_DOWN, ROUTE_DIRECT, ROUTE_TUNNELED };

/* What the searches have shown since a connection fell silent. */
enum evidence { EVIDENCE_NONE, EVIDENCE_ALIVE, EVIDENCE_STILL_SILENT };

struct route {
    uint32_t node;
    enum route_state state;
    instant heard;     /* last traffic, or when the link went down */
    instant steady_at, keepalive_at, search_at, open_at;
    unsigned searches; /* unsuccessful searches so far */
    enum evidence evidence;
    bool was_direct;   /* connected directly since the last tunnel */
    unsigned relapses;
    instant forgiven_at;
    bool probing;
    instant probed;    /* when the latest probe began */
    instant failed;    /* the last sign that the direct link is broken */
    duration probe_took, works_for;
};

struct router {
    uint32_t self;
    bool tls;
    const struct router_io *io;
    void *arg;
    struct rng rng;
    struct route *routes;
    unsigned n_routes;
};

/* ---- messages ---- */

/* Returns path->n if `node` is not on the path. */
static unsigned position(const struct router_path *path, uint32_t node)
{
    unsigned at = 0;

    while (at < path->n && path->nodes[at] != node)
        at++;
    return at;
}

struct router_path router_path_reverse(const struct router_path *path)
{
    struct router_path back = {.n = path->n};

    for (unsigned i = 0; i < path->n; i++)
        back.nodes[i] = path->nodes[path->n - 1 - i];
    return back;
}

void routed_encode(const struct routed *m, struct buf *out)
{
    buf_u8(out, (uint8_t)m->kind);
    buf_u8(out, m->tls);
    buf_u8(out, (uint8_t)m->path.n);
    for (unsigned i = 0; i < m->path.n; i++)
        buf_u32(out, m->path.nodes[i]);
    if (m->kind < ROUTED_OPEN)
        return;
    buf_u64(out, m->tunnel);
    buf_u64(out, m->offset);
    buf_u64(out, m->consumed);
    buf_append(out, m->bytes.data, m->bytes.size);
}

bool routed_decode(struct slice bytes, struct routed *out)
{
    struct reader in = reader_of(bytes);
    uint8_t kind = reader_u8(&in), tls = reader_u8(&in), n = reader_u8(&in);

    if (kind < ROUTED_KEEPALIVE || kind > ROUTED_CLOSE || n > ROUTER_PATH_MAX ||
        (kind == ROUTED_KEEPALIVE ? n > 0 : n < 3))
        return false;
    *out = (struct routed){.kind = (enum routed_kind)kind, .tls = tls};
    while (out->path.n < n) {
        uint32_t node = reader_u32(&in);
        if (position(&out->path, node) < out->path.n)
            return false;
        out->path.nodes[out->path.n++] = node;
    }
    if (kind >= ROUTED_OPEN) {
        out->tunnel = reader_u64(&in);
        out->offset = reader_u64(&in);
        out->consumed = reader_u64(&in);
        out->bytes = reader_bytes(&in, reader_left(&in));
    }
    return !in.failed;
}

/* ---- the state of the links ---- */

struct router *router_new(uint32_t self, bool tls, const struct router_io *io,
                          void *arg)
{
    struct router *r = xcalloc(1, sizeof *r);

    *r = (struct router){.self = self, .tls = tls, .io = io, .arg = arg};
    rng_init(&r->rng, self);
    return r;
}

void router_free(struct router *r)
{
    if (r)
        free(r->routes);
    free(r);
}

static struct route *route_to(const struct router *r, uint32_t node)
{
    for (unsigned i = 0; i < r->n_routes; i++)
        if (r->routes[i].node == node)
            return &r->routes[i];
    return NULL;
}

void router_follow_map(struct router *r, const struct cluster_map *map,
                       instant now)
{
    for (unsigned i = r->n_routes; i-- > 0;)
        if (!map_node_find(map, r->routes[i].node))
            r->routes[i] = r->routes[--r->n_routes];
    for (unsigned i = 0; i < map->n_nodes; i++) {
        uint32_t node = map->nodes[i].id;
        if (node == r->self || route_to(r, node))
            continue;
        r->routes = xrealloc(r->routes, (r->n_routes + 1) * sizeof *r->routes);
        r->routes[r->n_routes++] = (struct route){.node = node, .heard = now};
    }
}

/* Called when a link works again. It may complete a path to any other node, so
 * the backoff of all path searches is cut short. */
static void resume(struct router *r, struct route *to, instant now)
{
    to->steady_at = instant_add(now, MS(STEADY_MS));
    for (unsigned i = 0; i < r->n_routes; i++) {
        struct route *other = &r->routes[i];
        other->searches = MIN_OF(other->searches, (unsigned)SHORT_SEARCHES);
        other->search_at = instant_min(other->search_at, to->steady_at);
    }
}

void router_up(struct router *r, uint32_t node, bool tunneled, instant now)
{
    struct route *to = route_to(r, node);

    if (!to)
        return;
    if (tunneled && instant_reached(now, to->forgiven_at))
        to->relapses = 0;
    else if (tunneled && to->was_direct && to->relapses < RELAPSES_MAX)
        to->relapses++;
    to->was_direct = !tunneled;
    to->state = tunneled ? ROUTE_TUNNELED : ROUTE_DIRECT;
    to->heard = to->failed = now;
    to->evidence = EVIDENCE_NONE;
    to->works_for = MS(0);
    resume(r, to, now);
}

void router_down(struct router *r, uint32_t node, instant now)
{
    struct route *to = route_to(r, node);

    if (!to)
        return;
    to->state = ROUTE_DOWN;
    to->heard = now;
}

void router_heard(struct router *r, uint32_t node, instant now)
{
    struct route *to = route_to(r, node);

    if (!to || to->state == ROUTE_DOWN)
        return;
    if (instant_since(now, to->heard).ms >= GAP_MS)
        resume(r, to, now);
    to->heard = now;
    to->searches = 0;
    to->evidence = EVIDENCE_NONE;
}

void router_sent(struct router *r, uint32_t node, instant now)
{
    struct route *to = route_to(r, node);

    if (to)
        to->keepalive_at = instant_add(now, MS(KEEPALIVE_MS));
}

static bool is_steady(const struct route *to, instant now)
{
    return to && to->state == ROUTE_DIRECT &&
           instant_reached(now, to->steady_at) &&
           instant_since(now, to->heard).ms < GAP_MS;
}

static bool is_broken(const struct route *to, instant now)
{
    return instant_since(now, to->heard).ms >=
           (to->state == ROUTE_DOWN ? ROUTER_DOWN_MS : ROUTER_SILENT_MS);
}

/* ---- returning to the direct link ---- */

static void probe(struct router *r, struct route *to, instant now)
{
    to->forgiven_at = instant_add(now, MS(RELAPSE_MS));
    if (to->probing || instant_since(now, to->probed).ms < PROBE_MS)
        return;
    to->probing = true;
    to->probed = now;
    r->io->probe(r->arg, to->node);
}

void router_probed(struct router *r, uint32_t node, bool reached, instant now)
{
    struct route *to = route_to(r, node);
    duration took;

    if (!to)
        return;
    took = instant_since(now, to->probed);
    if (!reached || took.ms >= to->probe_took.ms + RETRANSMIT_MS)
        to->failed = now;
    to->probing = false;
    to->probe_took = reached ? took : MS(0);
    to->works_for = instant_since(now, to->failed);
}

bool router_may_return(const struct router *r, uint32_t node)
{
    const struct route *to = route_to(r, node);

    return to && to->state == ROUTE_TUNNELED &&
           to->works_for.ms >= ((uint64_t)ROUTER_RETURN_MS << to->relapses) +
                                   (r->self < node ? LOWER_WAITS_MS : 0);
}

/* ---- searching and forwarding ---- */

bool router_send(struct router *r, const struct routed *m)
{
    unsigned next = position(&m->path, r->self) + 1;
    const struct route *to =
        next < m->path.n ? route_to(r, m->path.nodes[next]) : NULL;

    return to && to->state == ROUTE_DIRECT && r->io->send(r->arg, to->node, m);
}

/* Pass a search to at most `fanout` peers that it has not visited. */
static void spread(struct router *r, const struct routed *search,
                   unsigned fanout, instant now)
{
    uint64_t first = rng_next(&r->rng) >> 1;
    unsigned n = search->path.n;
    struct routed m = *search;

    m.path.nodes[m.path.n++] = search->path.nodes[n - 1];
    for (unsigned i = 0; i < r->n_routes && fanout; i++) {
        const struct route *via = &r->routes[(first + i) % r->n_routes];
        if (!is_steady(via, now) || position(&search->path, via->node) < n)
            continue;
        m.path.nodes[n - 1] = via->node;
        fanout -= router_send(r, &m);
    }
}

static void search(struct router *r, struct route *to, instant now)
{
    const struct routed m = {
        .kind = to->searches < SHORT_SEARCHES ? ROUTED_SEARCH
                                              : ROUTED_LONG_SEARCH,
        .path = {2, {r->self, to->node}}};

    to->search_at =
        instant_add(now, MS(SEARCH_MS << MIN_OF(to->searches / 8, 4u)));
    to->searches++;
    if (to->evidence == EVIDENCE_ALIVE)
        to->evidence = EVIDENCE_STILL_SILENT;
    spread(r, &m, SEARCH_FANOUT, now);
}

void router_tick(struct router *r, instant now)
{
    static const struct routed keepalive = {.kind = ROUTED_KEEPALIVE};

    for (unsigned i = 0; !PLANTED(NO_TUNNEL) && i < r->n_routes; i++) {
        struct route *to = &r->routes[i];
        if (to->state != ROUTE_DOWN && instant_reached(now, to->keepalive_at) &&
            r->io->send(r->arg, to->node, &keepalive))
            router_sent(r, to->node, now);
        if (is_broken(to, now) && instant_reached(now, to->search_at))
            search(r, to, now);
        if (to->state == ROUTE_TUNNELED)
            probe(r, to, now);
    }
}

static void answer(struct router *r, const struct routed *m,
                   enum routed_kind kind)
{
    router_send(r, &(struct routed){.kind = kind, .tls = r->tls,
                                    .path = router_path_reverse(&m->path),
                                    .tunnel = m->tunnel});
}

static bool is_search(const struct routed *m)
{
    return m->kind == ROUTED_SEARCH || m->kind == ROUTED_LONG_SEARCH;
}

static void forward(struct router *r, const struct routed *m, instant now)
{
    if (is_search(m) &&
        !is_steady(route_to(r, m->path.nodes[m->path.n - 1]), now)) {
        if (m->kind == ROUTED_LONG_SEARCH && m->path.n < ROUTER_PATH_MAX)
            spread(r, m, 1, now);
    } else if (!router_send(r, m) &&
               (m->kind == ROUTED_OPEN || m->kind == ROUTED_DATA)) {
        answer(r, m, ROUTED_CLOSE);
    }
}

/* Returns true if the link should be replaced by a tunnel, now that a path was
 * found. After a stall of either end, a search's reply can overtake the link's
 * own traffic. So an open connection is replaced only if it stays silent until
 * the next search. */
static bool confirm_broken(struct route *to, instant now)
{
    if (!is_broken(to, now))
        return false;
    if (to->state == ROUTE_DOWN)
        return true;
    if (to->evidence == EVIDENCE_NONE) {
        to->evidence = EVIDENCE_ALIVE;
        to->searches = MIN_OF(to->searches, (unsigned)SHORT_SEARCHES);
        to->search_at = instant_add(now, MS(ROUTER_CONFIRM_MS));
    }
    return to->evidence == EVIDENCE_STILL_SILENT;
}

/* Handles a discovered path: the higher node ID opens a tunnel, and the lower
 * invites it to. An invitation is followed even if the link seems to work, as
 * it may be broken in one direction only. */
static void on_path(struct router *r, struct route *to, const struct routed *m,
                    instant now)
{
    const struct router_path path = router_path_reverse(&m->path);

    if (m->kind == ROUTED_FOUND ? !confirm_broken(to, now) : r->self < to->node)
        return;
    if (r->self < to->node) {
        answer(r, m, ROUTED_INVITE);
    } else if (instant_reached(now, to->open_at)) {
        to->open_at = instant_add(now, MS(OPEN_MS));
        r->io->open(r->arg, &path, m->tls);
    }
}

bool router_receive(struct router *r, uint32_t from, struct slice bytes,
                    instant now)
{
    struct route *origin;
    struct routed m;
    unsigned at;

    if (!routed_decode(bytes, &m))
        return false;
    if (m.kind == ROUTED_KEEPALIVE)
        return true;
    at = position(&m.path, r->self);
    if (at == 0 || at == m.path.n || m.path.nodes[at - 1] != from ||
        (is_search(&m) && at + 2 < m.path.n))
        return false;
    origin = route_to(r, m.path.nodes[0]);
    if (!origin || PLANTED(NO_TUNNEL))
        return true;
    if (at + 1 < m.path.n)
        forward(r, &m, now);
    else if (is_search(&m))
        answer(r, &m, ROUTED_FOUND);
    else if (m.kind < ROUTED_OPEN)
        on_path(r, origin, &m, now);
    else
        r->io->deliver(r->arg, &m);
    return true;
}
