/* primary.c - see primary.h. */
#include "client/engine/primary/primary.h"

#include <stdio.h>
#include <stdlib.h>

#include "client/engine/engine.h"
#include "client/engine/primary/choice.h"

enum {
    START_MS = 1000,       /* longest wait for the endpoints, at the start */
    LEADERLESS_MS = 1200,  /* longer than an election */
    INTERVAL_MIN_MS = 200, /* between probes; grows with the search's age */
    INTERVAL_MAX_MS = 2000,
    STANDBY_MS = 10000,    /* the interval while a chosen standby serves */
};

/* Returns true if endpoint `i` may lead to another cluster than `map`'s. */
static bool is_outside(const struct coat_client *c,
                       const struct cluster_map *map, unsigned i)
{
    char text[ADDRESS_MAX + 1];

    address_format(&c->settings.endpoints[i], text);
    for (unsigned k = 0; k < map->n_nodes; k++)
        if (!strcmp(map->nodes[k].client_address, text))
            return false;
    return true;
}

static bool may_leave(const struct coat_client *c,
                      const struct cluster_map *map)
{
    if (c->primary.pinned || address_is_path(c->settings.endpoints))
        return false;
    for (unsigned i = 0; i < c->settings.n_endpoints; i++)
        if (is_outside(c, map, i))
            return true;
    return false;
}

/* Returns an endpoint that leads to another cluster or has never answered. */
static const struct peer *other_endpoint(const struct coat_client *c)
{
    const struct endpoint_probe *probes = c->primary.probes;

    for (const struct peer *p = c->peers; p; p = p->next) {
        bool ours = !p->endpoint || p->in_map || p->ours || p->left;
        for (unsigned i = 0; probes && !ours && i < c->settings.n_endpoints;
             i++)
            ours = address_equal(probes[i].address, &p->address) &&
                   (probes[i].status == STATUS_NOT_INITIALISED ||
                    !memcmp(probes[i].cluster, c->routes.map->cluster,
                            ID_BYTES));
        if (!ours)
            return p;
    }
    return NULL;
}

static bool needs_primary(const struct coat_client *c)
{
    return c->primary.may_leave &&
           (c->primary.had_primary || other_endpoint(c));
}

/* ---- requests ---- */

static bool is_stale_read(const struct request *r)
{
    return r->consistency == CONSISTENCY_STALE && !request_is_write(r);
}

bool primary_holds(struct coat_client *c, struct request *r)
{
    const struct peer *other;

    if (choice_is_primary(c->routes.map) || is_stale_read(r) ||
        !needs_primary(c))
        return false;
    other = other_endpoint(c);
    r->refusal = STATUS_READONLY;
    r->pauses = r->quick = 0;
    snprintf(r->refusal_detail, sizeof r->refusal_detail,
             "no primary answers at %.48s%sany %sendpoint",
             other ? other->text : "", other ? " or " : "",
             other ? "other " : "");
    request_move(r, REQUEST_UNROUTED, &c->unrouted);
    map_fetch_want(c);
    return true;
}

bool primary_retries(struct coat_client *c)
{
    c->primary.refused_at = engine_now(c);
    if (!needs_primary(c))
        return false;
    map_fetch_want(c);
    return true;
}

struct outcome primary_outcome(struct coat_client *c, const struct request *r,
                               const struct outcome *o)
{
    struct outcome instead = {.status = STATUS_READONLY, .hint = o->hint};

    if (o->hint.read_only)
        return instead;
    if (is_stale_read(r) || r->op == REQUEST_WATCH ||
        status_retry(o->status) != RETRY_NO || !needs_primary(c))
        return *o;
    /* The result may be outdated. That includes a script or transaction that
     * has only read, which the reply does not distinguish from a write. */
    if (!request_is_write(r))
        return instead;
    if (o->hint.role != CLUSTER_STANDBY && o->hint.role != CLUSTER_DEPOSED)
        return *o;
    instead.status = STATUS_UNKNOWN;
    instead.detail = slice_str("the cluster is no longer the primary");
    return instead;
}

/* ---- the search ---- */

static void probe_all(struct coat_client *c, const struct cluster_map *map,
                      duration interval)
{
    struct primary_search *s = &c->primary;
    unsigned n = c->settings.n_endpoints;

    if (!s->probes) {
        s->probes = xcalloc(n, sizeof *s->probes);
        for (unsigned i = 0; i < n; i++)
            s->probes[i] = (struct endpoint_probe){
                .client = c, .address = &c->settings.endpoints[i],
                .status = STATUS_CONNECTION};
    }
    for (unsigned i = 0; i < n; i++)
        if (is_outside(c, map, i))
            endpoint_probe_run(&s->probes[i], interval);
}

bool primary_defers(struct coat_client *c, struct cluster_map *map)
{
    struct primary_search *s = &c->primary;

    if (c->settings.n_endpoints == 1 || !choice_has_relatives(map) ||
        !may_leave(c, map))
        return false;
    s->candidate = map;
    s->began = engine_active_now(c);
    probe_all(c, map, MS(0));
    return true;
}

void primary_on_map(struct coat_client *c)
{
    c->primary.had_primary |= choice_is_primary(c->routes.map);
    c->primary.may_leave = may_leave(c, c->routes.map);
}

/* Takes the probes' maps. Returns true if a probe is still running. */
static bool take_results(struct coat_client *c)
{
    struct primary_search *s = &c->primary;
    bool running = false;

    for (unsigned i = 0; s->probes && i < c->settings.n_endpoints; i++) {
        struct cluster_map *map = s->probes[i].map;
        running |= s->probes[i].dialer != NULL;
        s->probes[i].map = NULL;
        if (!map ||
            !choice_prefers(s->candidate ? s->candidate : c->routes.map, map)) {
            map_free(map);
        } else if (map->level < SERVING_LEVEL_MIN) {
            map_free(map);
            map_fetch_outdated(c);
        } else if (s->candidate) {
            map_free(s->candidate);
            s->candidate = map;
        } else {
            map_fetch_adopt(c, map);
        }
    }
    return running;
}

static bool is_leaderless(const struct coat_client *c)
{
    const struct failover *f = &c->failover;

    return f->search_tick &&
           engine_ms_since(c, f->search_tick) < INTERVAL_MIN_MS &&
           engine_ms_since(c, f->search_began) >= LEADERLESS_MS;
}

static void search(struct coat_client *c)
{
    struct primary_search *s = &c->primary;
    const struct cluster_map *map = c->routes.map;
    instant now = engine_now(c);
    uint64_t interval;

    if (!c->unrouted.count &&
        !(choice_has_relatives(map) && is_leaderless(c)) &&
        instant_since(now, s->refused_at).ms > INTERVAL_MAX_MS) {
        if (!choice_is_primary(map))
            probe_all(c, map, MS(STANDBY_MS));
        return;
    }
    if (instant_since(now, s->last).ms > STANDBY_MS)
        s->began = now;
    s->last = now;
    interval = INTERVAL_MIN_MS + instant_since(now, s->began).ms / 16;
    probe_all(c, map, MS(MIN_OF(interval, (uint64_t)INTERVAL_MAX_MS)));
}

void primary_tick(struct coat_client *c)
{
    struct primary_search *s = &c->primary;
    bool running = take_results(c);
    struct cluster_map *first = s->candidate;

    if (c->closing)
        return;
    if (s->may_leave)
        search(c);
    if (!first ||
        (running && instant_since(engine_active_now(c), s->began).ms <
                        MIN_OF(c->settings.timeout.ms / 4, (uint64_t)START_MS)))
        return;
    s->candidate = NULL;
    map_fetch_adopt(c, first);
}

void primary_release(struct coat_client *c)
{
    for (unsigned i = 0; c->primary.probes && i < c->settings.n_endpoints; i++)
        endpoint_probe_stop(&c->primary.probes[i]);
    free(c->primary.probes);
    map_free(c->primary.candidate);
    c->primary = (struct primary_search){0};
}
