/* nearest.c - see nearest.h. */
#include "client/engine/nearest.h"

#include "client/engine/engine.h"

enum { PROBE_EVERY_MS = 1000, SLACK_US = 1000 };

/* Added to a distance in microseconds. Each outweighs all smaller ones. */
#define COST_UNCONNECTED (UINT64_C(1) << 40)
#define COST_AVOIDED     (UINT64_C(1) << 44)
#define COST_UNUSABLE    (UINT64_C(1) << 48)

void nearest_probe_sent(struct link *l)
{
    l->probed_ns = uv_hrtime();
}

void nearest_probe_answered(struct link *l)
{
    struct proximity *x = &l->peer->proximity;

    if (!l->probed_ns) /* it was a probe of failover.c */
        return;
    x->round_trips_us[x->samples++ % NEAREST_SAMPLES] =
        (uv_hrtime() - l->probed_ns) / 1000;
    l->probed_ns = 0;
    if (x->samples >= NEAREST_SAMPLES)
        x->probe_due = instant_add(engine_now(l->client), MS(PROBE_EVERY_MS));
}

static void probe(struct coat_client *c, struct peer *p)
{
    struct link *l = peer_up_link(p);
    struct conn *conn = l ? dialer_conn(l->dialer) : NULL;

    if (!l)
        fallback_dial(c, p);
    if (!conn || l->probed_ns || p->liveness.probe_tick ||
        !instant_reached(engine_now(c), p->proximity.probe_due) ||
        conn_pending(conn) >= conn_options_default().pending_max)
        return;
    login_identify(conn);
    nearest_probe_sent(l);
}

void nearest_avoid(const struct coat_client *c, struct peer *p, unsigned group,
                   duration time)
{
    p->proximity.avoided_until[group % NEAREST_BUCKETS] =
        instant_add(engine_now(c), time);
}

bool nearest_avoids(const struct coat_client *c, const struct peer *p,
                    unsigned group)
{
    return !instant_reached(
        engine_now(c), p->proximity.avoided_until[group % NEAREST_BUCKETS]);
}

static uint64_t cost_of(const struct coat_client *c, const struct peer *p,
                        unsigned group)
{
    uint64_t cost = COST_UNCONNECTED;

    if (!p || p->foreign || p->liveness.silent || peer_is_suspect(c, p))
        return COST_UNUSABLE;
    for (unsigned i = 0; i < MIN_OF(p->proximity.samples, NEAREST_SAMPLES); i++)
        cost = MIN_OF(cost, p->proximity.round_trips_us[i]);
    if (!peer_up_link(p))
        cost = COST_UNCONNECTED;
    return cost + (nearest_avoids(c, p, group) ? COST_AVOIDED : 0);
}

void nearest_first(struct coat_client *c, unsigned group, uint16_t *nodes,
                   unsigned n, bool refused)
{
    uint64_t costs[REPLICA_COUNT_MAX], best = UINT64_MAX;
    unsigned near[REPLICA_COUNT_MAX], count = 0, turn;
    uint16_t first = nodes[0];

    if (n < 2 || address_is_path(c->settings.endpoints))
        return;
    for (unsigned i = 0; i < n; i++) {
        struct peer *p = fallback_peer_of(c, nodes[i]);
        probe(c, p ? p : c->node_peers[nodes[i]]);
        costs[i] = cost_of(c, p, group);
        if (refused)
            costs[i] -= costs[i] % COST_AVOIDED;
        best = MIN_OF(best, costs[i]);
    }
    for (unsigned i = 0; i < n; i++)
        if (costs[i] - best <= best % COST_UNCONNECTED / 2 + SLACK_US)
            near[count++] = i;
    turn = near[rng_below(&c->rng, count)];
    nodes[0] = nodes[turn];
    nodes[turn] = first;
}
