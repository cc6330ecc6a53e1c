/* slowdown.c - see slowdown.h. */
#include "node/core/jobs/fitness/slowdown.h"

#include "node/core/jobs/jobs.h"
#include "node/core/shard_state.h"

enum {
    PRESSURE_MAX = 1000, /* same scale as the store's */
    RATE_MAX = 64 << 20,
    HALVING = PRESSURE_MAX / 10, /* pressure increase that halves the rate */
    /* A follower's pressure cannot lower the write rate below 1 MiB/s. An even
     * slower follower falls behind. */
    FOLLOWER_PRESSURE_MAX = 6 * HALVING,
    REPORT_FRESH_MS = 1000,
    READER_FRESH_MS = 500,
    /* How far writes may run ahead of the rate. A connection with nothing in
     * the queue gets more, so that a bulk load does not delay light clients. */
    QUEUED_BURST_MS = 2 * SLOWDOWN_RETRY_MS,
    NEW_BURST_MS = 5 * SLOWDOWN_RETRY_MS,
    DEBT_MAX_US = 4000000,
};

uint32_t slowdown_rate(unsigned pressure)
{
    uint32_t upper = RATE_MAX >> (pressure / HALVING);

    return pressure ? upper - upper / (2 * HALVING) * (pressure % HALVING) : 0;
}

static unsigned reported(const struct shard *s, const struct peer *p)
{
    return p && !instant_reached(s->now, p->pressure_until) ? p->pressure : 0;
}

static unsigned of_readers(const struct shard *s)
{
    const struct slowdown *t = &s->jobs->slowdown;

    return instant_reached(s->now, t->readers_until) ? 0 : t->readers;
}

static unsigned of_feeds(const struct group_slowdown *g, instant now)
{
    return instant_reached(now, g->feed.until) ? 0 : g->feed.pressure;
}

/* One reader gets the events of all groups, so they share the rate. */
static unsigned of_events(const struct shard *s, const struct replica *r,
                          instant now)
{
    unsigned worst = MAX_OF(of_readers(s), of_feeds(&r->jobs->slowdown, now));

    for (unsigned n = s->map->n_groups - 1; worst && n > 1; n /= 2)
        worst += HALVING;
    return MIN_OF(worst, (unsigned)FOLLOWER_PRESSURE_MAX);
}

static unsigned of_stores(struct shard *s, const struct replica *r)
{
    const struct members *m = group_members(r->raft);
    unsigned worst = r->jobs->pacing.pressure;

    for (unsigned i = 0; i < m->n; i++) {
        const uint32_t node = shard_node_of(s, r->group, m->v[i].replica);

        if (m->v[i].role != MEMBER_VOTER)
            continue;
        worst = MAX_OF(worst, reported(s, peers_find(s, node, 0)));
        worst = MAX_OF(worst, reported(s, peers_with(s, node, r->group)));
    }
    worst = MIN_OF(worst, (unsigned)FOLLOWER_PRESSURE_MAX);
    return MAX_OF(worst, s->store_pressure);
}

static uint64_t debt_us(const struct group_slowdown *g, instant now)
{
    return g->paid_until_us - MIN_OF(g->paid_until_us, now.ms * 1000);
}

static void set_debt(struct group_slowdown *g, instant now, uint64_t us)
{
    g->paid_until_us = now.ms * 1000 + MIN_OF(us, (uint64_t)DEBT_MAX_US);
}

static void set_rate(struct shard *s, struct replica *r, instant now)
{
    struct group_slowdown *g = &r->jobs->slowdown;
    uint32_t rate = 0;

    if (r->group && r->raft && r->role == GROUP_LEADER) {
        const unsigned stores = of_stores(s, r), events = of_events(s, r, now);
        rate = slowdown_rate(MAX_OF(stores, events));
        g->for_stores = stores >= events;
    }
    set_debt(g, now, rate ? debt_us(g, now) * g->rate / rate : 0);
    g->rate = rate;
    s->jobs->slowdown.active |= rate != 0;
}

static void set_rates(struct shard *s, instant now)
{
    s->jobs->slowdown.active = false;
    for (unsigned i = 0; i < s->n_replicas; i++)
        set_rate(s, s->replicas[i], now);
}

static void report(struct shard *s, unsigned pressure)
{
    uint8_t body[4];

    put_u32(body, pressure);
    for (unsigned i = 0; i < s->n_peers; i++) {
        struct peer *p = &s->peers[i];
        if (p->node != s->o.node)
            peers_tell(p, ITEM_PRESSURE, slice_of(body, sizeof body));
    }
}

void slowdown_on_disk(struct shard *s, unsigned of_node, unsigned of_shard)
{
    const unsigned pressure = MAX_OF(of_node, of_shard);
    struct slowdown *t = &s->jobs->slowdown;

    if (s->o.shard ? of_shard > of_node : pressure || s->store_pressure)
        report(s, pressure);
    s->store_pressure = pressure;
    if (!log_pacing_review(s) && !pressure && !t->active && !of_readers(s) &&
        instant_reached(s->now, t->reported_until))
        return;
    set_rates(s, s->now);
}

void slowdown_for_reader(struct shard *s, unsigned pressure, instant now)
{
    struct slowdown *t = &s->jobs->slowdown;

    if (pressure < t->readers &&
        instant_since(t->readers_until, now).ms > READER_FRESH_MS / 2)
        return; /* another reader is further behind */
    t->readers = pressure;
    t->readers_until = instant_add(now, MS(READER_FRESH_MS));
    set_rates(s, now); /* s->now is as old as the shard's last event */
}

void slowdown_for_feed(struct shard *s, struct replica *r, uint64_t id,
                       size_t unread, size_t max)
{
    struct group_slowdown *g = &r->jobs->slowdown;
    const unsigned before = of_feeds(g, s->now);
    /* The rate is lowest by 60% of the history, which leaves room for the
     * writes in flight. */
    const unsigned pressure =
        max && unread > max / 16 ? (unsigned)(unread * PRESSURE_MAX / max) : 0;

    if (pressure <= before && (id != g->feed.id || !before))
        return; /* no feed is behind, or another is further behind */
    g->feed.id = id;
    g->feed.pressure = pressure;
    g->feed.until = instant_add(s->now, MS(READER_FRESH_MS));
    set_rate(s, r, s->now);
}

void slowdown_role(struct shard *s)
{
    /* A store can absorb a tick of unlimited writes, but a reader cannot. */
    if (of_readers(s))
        set_rates(s, s->now);
}

bool slowdown_on_report(struct shard *s, struct peer *p, struct slice body)
{
    if (body.size != 4 || get_u32(body.data) > PRESSURE_MAX)
        return false;
    p->pressure = get_u32(body.data);
    p->pressure_until = instant_add(s->now, MS(REPORT_FRESH_MS));
    s->jobs->slowdown.reported_until = p->pressure_until;
    return true;
}

bool slowdown_counts(const struct replica *r, enum op op)
{
    /* mover.c limits slot moves. Key expiry never waits, so a reader of its
     * events would gain nothing if it used up the clients' rate. */
    return op != OP_IMPORT && (op != OP_SWEEP || r->jobs->slowdown.for_stores);
}

void slowdown_charge(struct shard *s, struct replica *r, size_t bytes)
{
    struct group_slowdown *g = &r->jobs->slowdown;

    if (s->jobs->slowdown.active && g->rate)
        set_debt(g, s->now, debt_us(g, s->now) + bytes * 1000000 / g->rate);
}

bool slowdown_blocks(struct shard *s, uint32_t group, enum slowdown_wait wait)
{
    const struct slowdown *t = &s->jobs->slowdown;
    struct replica *r = t->active ? shard_find(s, group) : NULL;
    uint64_t burst_ms = wait == SLOWDOWN_NEW ? NEW_BURST_MS : QUEUED_BURST_MS;

    if (!r || r->role != GROUP_LEADER ||
        debt_us(&r->jobs->slowdown, s->now) <= burst_ms * 1000)
        return false;
    if (wait != SLOWDOWN_OVERDUE || s->store_pressure == PRESSURE_MAX)
        return true;
    /* Admit a write that has waited for the maximum time, as rejection is the
     * last resort. Also cut the debt (how far writes are ahead of the rate) to
     * the burst allowance, or light clients would have to wait until it is paid
     * off. */
    set_debt(&r->jobs->slowdown, s->now, burst_ms * 1000);
    return false;
}
