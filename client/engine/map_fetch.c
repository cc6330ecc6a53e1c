/* map_fetch.c - asks for the cluster map, and keeps the peers up to date.
 *
 * One question is under way at a time. The nodes are asked in turn, those that
 * failed lately last; one that has to be dialled first gets a little time
 * before the next one is tried as well. A question to a node that says nothing
 * moves to another node as soon as that one shows a sign of life.
 * Questions that follow each other closely are spread by growing, random
 * pauses: many clients learn of one failure at the same time.
 *
 * What one node says may be true of it alone: it may have been made blank. So
 * there is no cluster only when a ROUND of all nodes has brought no map. With
 * TLS a blank node does not even say so to other machines, it turns them away:
 * that takes a round, too. A password that was looked at is not tried again.
 *
 * A client stays with the cluster that gave its first map. Another one takes
 * its place (a backup was restored) only if that answers where ours did, and a
 * round finds ours nowhere. So an endpoint that names another cluster by
 * mistake is never followed, even while ours is down.
 *
 * If the first map lacks some endpoints, those are asked before it is used.
 * When they belong to another cluster nobody can know which one is meant.
 *
 * A primary and its standbys are exempt from both rules: primary/primary.h.
 *
 * A map below SERVING_LEVEL_MIN is never used, so no other file looks for lower
 * levels. */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "client/engine/primary/choice.h"
#include "client/engine/retry.h"
#include "client/stream/flow.h"
#include "proto/codec/codec.h"
#include "proto/outdated.h"

/* Times in ms. After a quiet time the pauses start small again. */
enum { ANSWER_MAX = 1000, DIAL_INTERVAL = 100, QUIET = 2000, IN_A_ROW_MAX = 8 };
enum { CROSS_CHECK = 500, HEDGE = 60, HEDGES_MAX = 5, ROUND_TRIP_MAX = 250 };
enum { LEADERS_BYTES_MAX = 64 * 1024 };

void map_fetch_want(struct coat_client *c)
{
    c->map_fetch.wanted = true;
    engine_wake(c);
}

void map_fetch_hurry(struct coat_client *c)
{
    map_fetch_want(c);
    if (!c->routes.map && !c->map_fetch.pending)
        c->map_fetch.next_at = engine_now(c);
}

static void pause_next(struct coat_client *c)
{
    struct map_fetch *f = &c->map_fetch;
    instant now = engine_now(c);

    if (instant_since(now, f->next_at).ms > QUIET)
        f->in_a_row = 0;
    f->in_a_row = MIN_OF(f->in_a_row + 1, (unsigned)IN_A_ROW_MAX);
    f->next_at = instant_add(now, retry_pause(f->in_a_row, &c->rng));
}

static bool is_ours(const struct coat_client *c, const uint8_t *cluster)
{
    return c->routes.map && !memcmp(cluster, c->routes.map->cluster, ID_BYTES);
}

static void ask(struct coat_client *c, struct link *l)
{
    struct map_fetch *f = &c->map_fetch;
    /* Another cluster may have the same epoch, and would not send its map. */
    struct map_request m = {is_ours(c, l->cluster) ? c->routes.map->epoch : 0};
    struct request *r = request_take(&c->pool);

    assert(!f->pending && l->up);
    r->op = REQUEST_MAP;
    r->deadline = instant_add(engine_now(c), MS(ANSWER_MAX));
    map_request_encode(&m, &r->payload);
    if (calls_add(&c->calls, r->deadline, r, &r->id)) {
        request_give(&c->pool, r);
        return;
    }
    f->wanted = false;
    f->pending = r;
    f->turn = l->peer;
    f->asked_tick = c->ticks;
    request_move(r, REQUEST_READY, &c->ready);
    link_submit(l, r);
}

void map_fetch_up(struct coat_client *c, struct link *l)
{
    if (c->map_fetch.wanted && !c->map_fetch.pending && !c->closing) {
        pause_next(c);
        ask(c, l);
    }
}

/* ---- rounds ---- */

static void round_end(struct coat_client *c)
{
    c->map_fetch.round = (struct map_round){0};
    for (struct peer *p = c->peers; p; p = p->next)
        p->in_vain = p->mapless = false;
}

/* Was each node asked in vain, or could not be reached? Our cluster is not
 * given up for a failure that is older than the other one's answer. */
static bool round_is_over(const struct coat_client *c)
{
    for (const struct peer *p = c->peers; p; p = p->next)
        if ((p->endpoint || p->in_map) && !p->in_vain &&
            (p->failed <= c->map_fetch.round.since || peer_up_link(p)))
            return false;
    return true;
}

/* `p` gave no map. If it is news the round goes on without a pause. */
static void round_note(struct coat_client *c, struct peer *p)
{
    bool news = !p->in_vain;

    p->in_vain = true;
    if (news && c->map_fetch.round.blank && !round_is_over(c))
        c->map_fetch.next_at = engine_now(c);
}

static void round_note_blank(struct coat_client *c)
{
    struct map_round *round = &c->map_fetch.round;

    if (!round->blank)
        round->blank_at = engine_now(c);
    round->blank = true;
}

static bool round_found_cluster(const struct coat_client *c)
{
    for (const struct peer *p = c->peers; p; p = p->next)
        if (p->mapless)
            return true;
    return c->map_fetch.round.other || c->primary.candidate;
}

/* Is there no cluster? Nodes that hang get half the time of a request: who
 * waits for the first map shall hear this, not of a time-out. */
static void round_look_blank(struct coat_client *c)
{
    const struct map_round round = c->map_fetch.round; /* it may end here */
    const struct outcome o = {
        .status = round.closed ? STATUS_UNAUTHENTICATED
                               : STATUS_NOT_INITIALISED,
        .detail = slice_str(round.why)};
    duration waited = instant_since(engine_now(c), round.blank_at);

    if (!round.blank || round_found_cluster(c) ||
        (!round_is_over(c) &&
         (c->routes.map || waited.ms < c->settings.timeout.ms / 2)))
        return;
    if (round.closed && c->login.user[0]) /* only a new request logs in again */
        c->map_fetch.wanted = false;
    if (round.outdated)
        map_fetch_outdated(c);
    else
        map_fetch_denied(c, &o);
}

/* ---- whom to ask ---- */

/* The peer behind `p` in turn. */
static struct peer *next_peer(struct coat_client *c, struct peer *p)
{
    return p && p->next ? p->next : c->peers;
}

/* Whom to ask: in turn, those that are not suspect first. NULL when there is
 * nobody. */
static struct peer *choose(struct coat_client *c)
{
    struct peer *p = c->map_fetch.turn, *suspect = NULL;
    unsigned n = 0;

    for (struct peer *q = c->peers; q; q = q->next)
        n++;
    while (n-- > 0) {
        p = next_peer(c, p);
        if (!p->endpoint && !p->in_map)
            continue;
        if (!peer_is_suspect(c, p) && !peer_is_hidden(p) && !p->liveness.silent)
            return p;
        suspect = suspect ? suspect : p;
    }
    return suspect;
}

static bool may_answer(const struct peer *p)
{
    return (p->in_map || p->endpoint) && !p->foreign && !p->unreachable &&
           !p->liveness.silent;
}

/* Its connection on which a question would leave at once, or NULL. */
static struct link *free_link(const struct peer *p)
{
    struct link *l = may_answer(p) ? peer_up_link(p) : NULL;

    return l && !l->queue.count && dialer_conn(l->dialer) ? l : NULL;
}

void map_fetch_poll(struct coat_client *c, duration interval)
{
    enum { SOURCES = 2 }; /* one of them may be the deposed leader */
    struct map_fetch *f = &c->map_fetch;
    struct peer *p = f->turn;
    struct link *l = NULL;
    unsigned sources = 0;

    if (f->pending || c->closing ||
        engine_ms_since(c, f->asked_tick) < interval.ms)
        return;
    for (const struct peer *q = c->peers; q; q = q->next) {
        p = next_peer(c, p);
        sources += may_answer(p) && peer_up_link(p);
        l = l ? l : free_link(p);
    }
    for (p = c->peers; p && sources < SOURCES; p = p->next) {
        if (may_answer(p) && !p->left && !peer_up_link(p)) {
            fallback_dial(c, p);
            sources++;
        }
    }
    if (l)
        ask(c, l);
}

/* Look for a node that answers sooner than the one that was asked. The delay
 * doubles with each move, so that a slow answer arrives in the end. */
static void hedge(struct coat_client *c)
{
    const struct outcome abandoned = {.status = STATUS_CANCELLED};
    struct map_fetch *f = &c->map_fetch;
    struct peer *asked = f->pending->link->peer, *p;
    uint64_t ticks = (((uint64_t)HEDGE << f->hedges) +
                      c->failover.round_trip_ms) / CLIENT_TICK_MS;
    uint64_t due = f->asked_tick + ticks;

    if (c->ticks < due || asked->liveness.heard_tick > f->asked_tick)
        return;
    for (p = c->peers; p; p = p->next) {
        if (p->liveness.heard_tick < due || !free_link(p))
            continue;
        failover_probe(c, asked);
        f->hedges = MIN_OF(f->hedges + 1, (unsigned)HEDGES_MAX);
        engine_finish(c, f->pending, &abandoned);
        ask(c, free_link(p));
        return;
    }
    if ((c->ticks - due) % ticks || !(p = choose(c)))
        return;
    f->turn = p;
    fallback_dial(c, p);
    failover_probe(c, p);
}

void map_fetch_tick(struct coat_client *c)
{
    struct map_fetch *f = &c->map_fetch;
    struct peer *p;
    struct link *l;

    round_look_blank(c);
    if (f->pending && f->pending->place == REQUEST_SENT && !c->closing)
        hedge(c);
    if (!f->wanted || f->pending || c->closing || c->primary.candidate ||
        !instant_reached(engine_now(c), f->next_at))
        return;
    p = choose(c);
    if (!p)
        return;
    f->turn = p;
    l = peer_up_link(p);
    if (l) {
        pause_next(c);
        ask(c, l);
        return;
    }
    /* When it comes up it is asked, unless another one is by then. */
    f->next_at = instant_add(engine_now(c), MS(DIAL_INTERVAL));
    link_start(peer_link(c, p, 0));
}

/* ---- answers ---- */

static bool is_busy(const struct peer *p)
{
    for (unsigned i = 0; i < p->n_links; i++) {
        const struct link *l = p->links[i];
        if (l && (l->queue.count || l->sent.count))
            return true;
    }
    return false;
}

void peers_let_go(struct coat_client *c)
{
    struct peer *p, **at = &c->peers;

    c->peers_leaving = false;
    while ((p = *at)) {
        bool needed = p->in_map || fallback_keeps(c, p);
        bool busy = !needed && is_busy(p);
        c->peers_leaving |= busy;
        if (!needed && !busy)
            peer_rest(p);
        if (p->in_map || p->endpoint || busy) {
            at = &p->next;
            continue;
        }
        *at = p->next;
        if (c->map_fetch.turn == p)
            c->map_fetch.turn = NULL;
        peer_free(p);
    }
}

/* Who is asked in the place of a node that has no address for us. */
static struct peer *stand_in(struct coat_client *c)
{
    for (struct peer *p = c->peers; p; p = p->next)
        if (p->in_map)
            return p;
    c->peers->in_map = true;
    return c->peers;
}

/* Peers for the map's nodes; those that are not in it any more are let go when
 * nothing is under way with them. */
static void peers_follow_map(struct coat_client *c)
{
    const struct cluster_map *map = c->routes.map;

    for (struct peer *p = c->peers; p; p = p->next) {
        p->left |= p->in_map;
        p->in_map = false;
    }
    free(c->node_peers);
    c->node_peers = xcalloc(map->n_nodes, sizeof(struct peer *));
    for (unsigned i = 0; i < map->n_nodes; i++) {
        const char *at = map->nodes[i].client_address;
        struct peer *n =
            address_is_path(c->settings.endpoints) || strchr(at, '/')
                ? NULL
                : peer_at(c, at);
        c->node_peers[i] = n;
        if (n)
            n->in_map = true;
    }
    /* A node with an unreadable address is asked through the others; all are,
     * by who has come through a socket. */
    for (unsigned i = 0; i < map->n_nodes; i++) {
        if (!c->node_peers[i])
            c->node_peers[i] = stand_in(c);
        c->node_peers[i]->left = false;
    }
    peers_let_go(c);
}

/* Another map: other nodes, and another place for our keyspace. */
static void follow_map(struct coat_client *c)
{
    peers_follow_map(c);
    primary_on_map(c);
    map_free(c->map_fetch.first.map);
    c->map_fetch.first.map = NULL;
    c->home = (unsigned)(routes_home(&c->routes,
                                     slice_str(c->settings.keyspace)) + 1);
}

void map_fetch_keyspace(struct coat_client *c, const char *name)
{
    assert(!coat_outstanding(c));
    snprintf(c->settings.keyspace, sizeof c->settings.keyspace, "%s", name);
    if (c->routes.map)
        follow_map(c);
}

bool map_fetch_offer(struct coat_client *c, struct cluster_map *map)
{
    if (!is_ours(c, map->cluster)) {
        map_free(map);
        return false;
    }
    if (!routes_set_map(&c->routes, map))
        return false;
    follow_map(c);
    return true;
}

static void routed(struct coat_client *c)
{
    while (c->unrouted.first)
        engine_ready(c, c->unrouted.first);
}

void map_fetch_denied(struct coat_client *c, const struct outcome *o)
{
    struct request_list *list = &c->unrouted;
    struct denial *d = &c->denial;
    struct slice why = o->status == STATUS_NOT_INITIALISED ? slice_of("", 0)
                                                           : o->detail;

    round_end(c);
    d->failure = ++c->failures;
    d->status = o->status;
    snprintf(d->text, sizeof d->text, "%s%s%.*s", status_text(o->status),
             why.size ? ": " : "", (int)MIN_OF(why.size, (size_t)200),
             why.size ? (const char *)why.data : "");
    /* Waiting does not help: say so. Only those here now: a callback may ask
     * again. */
    for (unsigned n = list->count; n > 0 && list->first; n--)
        engine_finish(c, list->first, o);
}

void map_fetch_outdated(struct coat_client *c)
{
    static_assert(sizeof DETAIL_OUTDATED <= 200, "a denial would cut it");

    map_fetch_denied(c,
                     &(struct outcome){.status = STATUS_WRONG_VERSION,
                                       .detail = slice_str(DETAIL_OUTDATED)});
}

bool map_fetch_is_denied(const struct coat_client *c, uint64_t since)
{
    return c->denial.failure > since;
}

void map_fetch_turned_away(struct coat_client *c, struct peer *p,
                           const struct outcome *o)
{
    struct map_round *round = &c->map_fetch.round;

    round->closed = true;
    snprintf(round->why, sizeof round->why, "%.*s",
             (int)MIN_OF(o->detail.size, sizeof round->why),
             o->detail.size ? (const char *)o->detail.data : "");
    snprintf(c->trouble, sizeof c->trouble, "%.120s: %s", p->text, round->why);
    p->mapless = false;
    round_note_blank(c);
    round_note(c, p);
    map_fetch_want(c);
}

void map_fetch_failed(struct coat_client *c, const struct outcome *o)
{
    struct map_fetch *f = &c->map_fetch;
    struct peer *p = f->pending->link->peer;

    engine_finish(c, f->pending, o);
    map_fetch_want(c);
    if (o->status == STATUS_UNAUTHENTICATED) {
        if (c->settings.tls && !c->login.user[0])
            map_fetch_turned_away(c, p, o);
        else
            map_fetch_denied(c, o);
        return;
    }
    if (o->status == STATUS_NOT_INITIALISED) {
        snprintf(c->trouble, sizeof c->trouble, "%.120s: %s", p->text,
                 status_text(o->status));
        round_note_blank(c);
    }
    p->mapless = o->status == STATUS_UNAVAILABLE;
    round_note(c, p); /* the next tick looks at the round */
}

/* `p` has given another cluster's map. Has that taken the place of ours? */
static bool is_successor(struct coat_client *c, struct peer *p)
{
    struct map_round *round = &c->map_fetch.round;
    bool was_ours = p->in_map ? p->endpoint || p->ours : p->ours && !p->left;

    if (was_ours && !round->other) {
        round_end(c);
        round->other = true;
        round->since = c->failures;
    }
    round_note(c, p);
    return was_ours && round_is_over(c);
}

static bool lists(const struct cluster_map *map, const struct peer *p)
{
    for (unsigned i = 0; i < map->n_nodes; i++)
        if (!strcmp(map->nodes[i].client_address, p->text))
            return true;
    return false;
}

/* Is an endpoint still to be asked that should be in the map of `from`, and is
 * not? Where nodes go by other names than in the map only their number tells.
 */
static bool lacks_endpoint(const struct coat_client *c, const struct peer *from,
                           const struct cluster_map *map)
{
    unsigned endpoints = 0, unlisted = 0;

    for (const struct peer *p = c->peers; p; p = p->next) {
        endpoints += p->endpoint;
        unlisted += p->endpoint && !p->ours && !p->failed && !p->in_vain &&
                    !lists(map, p);
    }
    return unlisted && (lists(map, from) || endpoints > map->n_nodes);
}

/* May the client begin with this map? */
static bool is_undisputed(struct coat_client *c, struct peer *from,
                          const struct cluster_map *map)
{
    struct first_map *first = &c->map_fetch.first;
    char why[200];

    if (first->map &&
        memcmp(first->map->cluster, map->cluster, ID_BYTES) != 0) {
        if (!c->primary.pinned && choice_are_compatible(first->map, map))
            return true;
        snprintf(why, sizeof why, "the endpoints %.64s and %.64s belong to "
                 "different clusters", first->from, from->text);
        map_free(first->map);
        first->map = NULL;
        for (struct peer *p = c->peers; p; p = p->next)
            p->ours = false;
        map_fetch_denied(c, &(struct outcome){.status = STATUS_WRONG_CLUSTER,
                                              .detail = slice_str(why)});
        return false;
    }
    if (!first->map) {
        first->map = map_copy(map);
        first->seen_at = engine_now(c);
        snprintf(first->from, sizeof first->from, "%s", from->text);
    }
    from->ours = true;
    if (!lacks_endpoint(c, from, map) ||
        instant_since(engine_now(c), first->seen_at).ms >=
            MIN_OF(c->settings.timeout.ms / 4, (uint64_t)CROSS_CHECK))
        return true;
    c->map_fetch.next_at = engine_now(c);
    return false;
}

static void forget_cluster(struct coat_client *c)
{
    for (struct flow *s = c->flows; s && c->routes.map; s = s->next)
        if (s->on_other_cluster)
            s->on_other_cluster(s);
    routes_release(&c->routes);
    for (struct peer *p = c->peers; p; p = p->next)
        p->ours = p->foreign = false;
}

void map_fetch_adopt(struct coat_client *c, struct cluster_map *map)
{
    forget_cluster(c);
    round_end(c);
    for (struct peer *p = c->peers; p; p = p->next) {
        p->node = 0;
        p->in_map = p->left = false;
        /* Replies and hints of the former cluster must not arrive any more. */
        for (unsigned i = 0; i < p->n_links; i++) {
            struct link *l = p->links[i];
            if (l && l->up && !memcmp(l->cluster, map->cluster, ID_BYTES)) {
                p->node = l->node;
                p->ours = true;
            } else if (l) {
                dialer_stop(l->dialer);
                while (l->queue.first)
                    engine_delay(c, l->queue.first);
            }
        }
    }
    (void)routes_set_map(&c->routes, map);
    follow_map(c);
    c->counters.map_fetches++;
    c->map_fetch.in_a_row = 0;
    c->map_fetch.next_at = engine_now(c);
    map_fetch_want(c); /* for its leaders */
    routed(c);
}

/* A related cluster can replace ours only at our nodes' own addresses, as when
 * a former primary is recreated as a standby. */
static bool may_replace(const struct coat_client *c, const struct peer *p,
                        const struct cluster_map *map)
{
    return p->in_map || !choice_are_related(c->routes.map, map);
}

/* Takes `map`. False: it is another cluster's, and we stay with ours. Else `l`
 * may be gone: a node that has left gives a map without itself. */
static bool take_map(struct coat_client *c, struct link *l,
                     struct cluster_map *map)
{
    memcpy(l->cluster, map->cluster, ID_BYTES);
    if (c->primary.candidate ||
        (!c->routes.map && !is_undisputed(c, l->peer, map))) {
        map_free(map);
        return false;
    }
    if (!c->routes.map && primary_defers(c, map))
        return false;
    if (c->routes.map && c->primary.may_leave &&
        choice_prefers(c->routes.map, map)) {
        map_fetch_adopt(c, map);
        return true;
    }
    if (c->routes.map && !is_ours(c, map->cluster)) {
        if (!is_successor(c, l->peer) || !may_replace(c, l->peer, map)) {
            /* A new connection may lead to our cluster again. */
            c->peers_leaving |= choice_are_related(c->routes.map, map);
            snprintf(c->trouble, sizeof c->trouble,
                     "%.200s is a node of another cluster", l->peer->text);
            l->peer->foreign = true;
            map_free(map);
            return false;
        }
        forget_cluster(c);
    }
    l->peer->ours = true;
    l->peer->foreign = false;
    if (routes_set_map(&c->routes, map))
        follow_map(c);
    return true;
}

/* Requests wait while any node raises the level. Otherwise they fail at the end
 * of the round, since this node's map may only be stale. */
static void note_old_map(struct coat_client *c, struct peer *p, bool raises)
{
    snprintf(c->trouble, sizeof c->trouble, "%s",
             raises ? DETAIL_RAISING : DETAIL_OUTDATED);
    p->mapless = raises;
    if (!raises) {
        c->map_fetch.round.outdated = true;
        round_note_blank(c);
    }
    round_note(c, p);
    map_fetch_want(c);
}

static void take_reply(struct coat_client *c, struct link *l,
                       const struct map_reply *m)
{
    struct cluster_map *map;

    if (!m->map.size || map_decode(m->map, &map) != STATUS_OK) {
        l->peer->foreign = false;
    } else if (map->level < SERVING_LEVEL_MIN) {
        map_free(map);
        note_old_map(c, l->peer, m->raises);
        return;
    } else if (!take_map(c, l, map)) {
        map_fetch_want(c);
        return;
    }
    c->counters.map_fetches++;
    round_end(c);
    for (struct peer *p = c->peers; p; p = p->next)
        if (p->foreign) /* beside ours, so not in its place */
            p->ours = false;
    if (m->clock_ms)
        identity_told(&c->identities.time, engine_now(c), m->clock_ms);
    for (unsigned i = 0; i < m->n_leaders; i++)
        /* An unknown one: the node's leaders are newer than its map. */
        if (m->leaders[i].node &&
            !routes_set_leader(&c->routes, m->leaders[i].group,
                               m->leaders[i].node))
            map_fetch_want(c);
    if (c->routes.map)
        routed(c);
    else
        map_fetch_want(c);
}

void map_fetch_reply(struct coat_client *c, struct link *l, uint64_t id,
                     struct slice payload)
{
    struct request *r = c->map_fetch.pending;
    struct outcome o = {.status = STATUS_OK};
    struct map_reply m;
    struct arena arena;

    if (!r || r->id != id || r->link != l)
        return;
    arena_init(&arena, NULL, 0, LEADERS_BYTES_MAX);
    if (map_reply_decode(payload, &arena, &m)) {
        o.status = STATUS_BAD_MESSAGE;
        map_fetch_failed(c, &o);
    } else if (m.status) {
        o.status = m.status;
        o.detail = m.detail;
        map_fetch_failed(c, &o);
    } else {
        c->map_fetch.hedges = 0;
        c->failover.round_trip_ms =
            (unsigned)MIN_OF(engine_ms_since(c, c->map_fetch.asked_tick),
                             (uint64_t)ROUND_TRIP_MAX);
        engine_finish(c, r, &o);
        take_reply(c, l, &m);
    }
    arena_release(&arena);
    engine_run(c);
}
