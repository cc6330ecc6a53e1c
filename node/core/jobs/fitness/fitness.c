/* fitness.c - see fitness.h. */
#include "node/core/jobs/fitness/fitness.h"

#include "node/core/jobs/fitness/slowness.h"
#include "node/core/jobs/jobs.h"
#include "node/core/shard_state.h"
#include "proto/base/log.h"
#include "proto/base/planted.h"
#include "raft/group_lag.h"

enum {
    TICK_MS = 100, /* interval of EVENT_DISK */
    SAMPLE_MS = 1000,
    FRESH_MS = 2000,
    OVERDUE_MS = 750, /* reports come twice a second */
    STORE_STALL_MS = 500,
    /* On a busy host, work may take this many times its CPU time. */
    CPU_STRETCH = 4,
};

struct node_report {
    uint32_t node;
    enum fitness fitness;
    bool resigned, has_reference;
    struct slow_figures reference;
    uint32_t disk_wait_us;
    uint64_t sent_ms; /* on the sender's clock */
    instant received;
    instant echo; /* the last one; on our clock, and not after the sending */
    instant store_stalls_until;
    uint64_t connection; /* `sent_ms` is valid only on this connection */
    uint32_t trip_us[2]; /* the last round trips; 0: none */
    uint32_t best_trip_us;
};

/* Measurements accumulated over the ticks of one sample. */
struct interval {
    unsigned ticks;
    uint64_t length_ms, late_ms, late_max_ms, paused_ms, sync_sum_us;
    uint64_t cut_off_ms; /* the highest fitness_state.cut_off_ms */
    uint32_t sync_min_us, sync_max_us, disk_wait_us;
};

struct fitness_state {
    struct node_report reports[NODE_COUNT_MAX];
    unsigned n_reports;
    instant ticked;
    uint64_t stalled_ms; /* the disk's current wait, excluding process pauses */
    uint64_t cut_off_ms; /* how long a majority's reports have been overdue */
    struct interval current, previous;
    struct slowness slowness;
    enum fitness announced;
};

struct fitness_state *fitness_new(void)
{
    return xcalloc(1, sizeof(struct fitness_state));
}

static uint32_t to_us(uint64_t ms)
{
    return (uint32_t)MIN_OF(ms, (uint64_t)UINT32_MAX / 1000) * 1000;
}

static uint64_t excess(uint64_t value, uint64_t allowed)
{
    return value - MIN_OF(value, allowed);
}

static struct node_report *report_of(const struct shard *s, uint32_t node)
{
    struct fitness_state *f = s->jobs->fitness;

    for (unsigned i = 0; i < f->n_reports; i++)
        if (f->reports[i].node == node)
            return &f->reports[i];
    return NULL;
}

static bool is_fresh(const struct shard *s, const struct node_report *r)
{
    return r && instant_since(s->now, r->received).ms < FRESH_MS;
}

/* ---- verdicts ---- */

const struct slowness *fitness_verdict(const struct shard *s)
{
    const struct slowness *w = &s->jobs->fitness->slowness;

    return instant_reached(s->now, w->until) ? NULL : w;
}

enum fitness fitness_of(const struct shard *s, uint32_t node)
{
    uint64_t stalled_ms = s->jobs->fitness->stalled_ms;

    if (node != s->o.node || s->o.shard) {
        const struct node_report *r = report_of(s, node);
        if (r && r->fitness == FITNESS_GOOD &&
            !instant_reached(s->now, r->store_stalls_until))
            return FITNESS_SLOW;
        return r ? r->fitness : FITNESS_GOOD;
    }
    if (stalled_ms >= FITNESS_HUNG_MS && stalled_ms >= 2 * s->o.election.ms)
        return FITNESS_HUNG;
    return fitness_verdict(s) || s->disk_hangs ? FITNESS_SLOW : FITNESS_GOOD;
}

bool fitness_store_stalls(const struct shard *s, const struct replica *r,
                          duration at_least)
{
    return r->apply.state != APPLY_IDLE && !s->nearly_full &&
           instant_reached(s->now, r->apply.stalled_at) &&
           instant_since(s->now, r->apply.stalled_at).ms >= at_least.ms;
}

bool fitness_has_resigned(const struct shard *s, uint32_t node)
{
    const struct node_report *r = report_of(s, node);

    return is_fresh(s, r) && r->resigned;
}

static bool has_faster_majority(const struct shard *s, const struct replica *r,
                                uint32_t limit_us)
{
    const struct members *m = group_members(r->raft);
    unsigned faster = 0;

    for (unsigned i = 0; i < m->n; i++) {
        const struct node_report *other =
            report_of(s, shard_node_of(s, r->group, m->v[i].replica));
        faster += m->v[i].role == MEMBER_VOTER && m->v[i].replica != r->id &&
                  is_fresh(s, other) && other->disk_wait_us < limit_us;
    }
    return faster && faster >= members_quorum(m);
}

bool fitness_others_write_faster(const struct shard *s, duration age)
{
    uint32_t limit_us = to_us(age.ms) / SLOWNESS_RATIO;

    for (unsigned i = 0; i < s->n_replicas; i++)
        if (s->replicas[i]->raft &&
            has_faster_majority(s, s->replicas[i], limit_us))
            return true;
    return PLANTED(DISK_NOT_COMPARED);
}

/* ---- reports ---- */

static void forget_removed(struct shard *s)
{
    struct fitness_state *f = s->jobs->fitness;

    for (unsigned i = f->n_reports; i-- > 0;)
        if (!map_node_find(s->map, f->reports[i].node))
            f->reports[i] = f->reports[--f->n_reports];
}

/* Tells leaders about local followers whose store lags. Their log may be
 * current long before their store is. The leader would then transfer leadership
 * to them, and clients would wait. */
static void report_stalled_stores(struct shard *s)
{
    for (unsigned i = 0; i < s->n_replicas; i++) {
        const struct replica *r = s->replicas[i];
        struct peer *p;
        if (r->role != GROUP_FOLLOWER || !r->leader ||
            (r->seen.commit <= r->applied + VITALS_LAG_ENTRIES &&
             !fitness_store_stalls(s, r, MS(STORE_STALL_MS))))
            continue;
        p = peers_with(s, shard_node_of(s, r->group, r->leader), r->group);
        if (p)
            peers_tell(p, ITEM_FITNESS, slice_str(""));
    }
}

void fitness_report(struct shard *s)
{
    const struct fitness_state *f = s->jobs->fitness;
    struct slow_figures reference;
    struct buf body = {0};

    report_stalled_stores(s);
    if (s->o.shard)
        return;
    buf_u8(&body, (uint8_t)fitness_of(s, s->o.node));
    buf_u8(&body, s->disk_hangs);
    buf_u8(&body, slowness_reference(&f->slowness, &reference));
    buf_u32(&body, MAX_OF(f->current.disk_wait_us, f->previous.disk_wait_us));
    for (unsigned i = 0; i < SLOW_SIGNALS; i++)
        buf_u32(&body, reference.us[i]);
    buf_u64(&body, s->now.ms);
    buf_u64(&body, 0);
    for (unsigned i = 0; i < s->n_peers; i++) {
        struct peer *p = &s->peers[i];
        const struct node_report *r = p->shard ? NULL : report_of(s, p->node);
        uint64_t echo = 0;
        if (is_fresh(s, r) && r->connection == p->number[CHANNEL_CONTROL])
            echo = r->sent_ms + instant_since(s->now, r->received).ms;
        put_u64(body.data + body.size - 8, echo);
        fanout_to(s, p, ITEM_FITNESS, buf_slice(&body));
    }
    buf_release(&body);
}

static void add_trip(struct node_report *r, uint64_t ms)
{
    r->trip_us[1] = r->trip_us[0];
    r->trip_us[0] = to_us(MAX_OF(ms, UINT64_C(1)));
    if (!r->best_trip_us || r->trip_us[0] < r->best_trip_us)
        r->best_trip_us = r->trip_us[0];
}

bool fitness_on_report(struct shard *s, const struct peer *p, struct slice body)
{
    struct fitness_state *f = s->jobs->fitness;
    struct node_report *known = report_of(s, p->node);
    struct node_report r = known ? *known : (struct node_report){0};
    struct reader in = reader_of(body);
    uint64_t echo;

    if (!body.size) {
        if (known)
            known->store_stalls_until = instant_add(s->now, MS(FRESH_MS));
        return true;
    }
    r.node = p->node;
    r.received = s->now;
    r.connection = p->number[CHANNEL_CONTROL];
    r.fitness = reader_u8(&in);
    r.resigned = reader_u8(&in);
    r.has_reference = reader_u8(&in);
    r.disk_wait_us = reader_u32(&in);
    for (unsigned i = 0; i < SLOW_SIGNALS; i++)
        r.reference.us[i] = reader_u32(&in);
    r.sent_ms = reader_u64(&in);
    echo = reader_u64(&in);
    if (in.failed || reader_left(&in) || r.fitness > FITNESS_HUNG)
        return false;
    if (echo) {
        r.echo.ms = echo;
        add_trip(&r, excess(s->now.ms, echo));
    }
    if (known) {
        *known = r;
    } else if (map_node_find(s->map, p->node)) {
        forget_removed(s);
        f->reports[f->n_reports++] = r;
    }
    return true;
}

duration fitness_max_delay(const struct shard *s, uint32_t node)
{
    const struct node_report *r = report_of(s, node);

    return r && r->echo.ms ? instant_since(s->now, r->echo) : MS(0);
}

/* ---- measurements ---- */

/* Returns the part of the round-trip time to the sender of `r` that is put down
 * to distance rather than slowness. It is 0 within a zone. */
static uint64_t distance_us(const struct shard *s, const struct node_report *r)
{
    const struct map_node *self = map_node_find(s->map, s->o.node);
    const struct map_node *other = map_node_find(s->map, r->node);

    if (!self || !other || !strcmp(self->zone, other->zone))
        return 0;
    return (uint64_t)r->best_trip_us * 3 / 2;
}

static void sample_network(const struct shard *s, uint32_t *low, uint32_t *high)
{
    const struct fitness_state *f = s->jobs->fitness;
    /* Time to subtract from each round trip: our own busy event loop can delay
     * it twice, on sending and on receiving. */
    uint64_t busy_us = to_us(2 * f->current.late_max_ms);
    uint32_t lows[NODE_COUNT_MAX], highs[NODE_COUNT_MAX];
    unsigned n = 0;

    for (unsigned i = 0; i < f->n_reports; i++) {
        const struct node_report *r = &f->reports[i];
        uint32_t trip_us = MIN_OF(r->trip_us[0], r->trip_us[1]);
        if (!is_fresh(s, r) || !trip_us)
            continue;
        lows[n] = (uint32_t)excess(trip_us, busy_us + distance_us(s, r));
        highs[n++] = MAX_OF(r->trip_us[0], r->trip_us[1]);
    }
    *low = n ? slowness_rank(lows, n, n / 2 + 1) : 0;
    *high = n ? slowness_rank(highs, n, n / 2 + 1) : 0;
}

static void end_interval(struct shard *s)
{
    struct fitness_state *f = s->jobs->fitness;
    const struct interval *t = &f->current;
    struct slow_figures low, high, peers[NODE_COUNT_MAX];
    unsigned n = 0;

    low.us[SLOW_PAUSES] = to_us(t->paused_ms);
    high.us[SLOW_PAUSES] = to_us(MAX_OF(t->late_ms, t->cut_off_ms));
    low.us[SLOW_SYNCS] = t->sync_min_us;
    high.us[SLOW_SYNCS] = (uint32_t)(t->sync_sum_us / t->ticks);
    low.us[SLOW_WORST_SYNC] = t->sync_max_us;
    high.us[SLOW_WORST_SYNC] = t->disk_wait_us;
    sample_network(s, &low.us[SLOW_NETWORK], &high.us[SLOW_NETWORK]);
    slowness_add(&f->slowness, &low, &high);
    if (t->paused_ms >= s->o.election.ms)
        slowness_add_outage(&f->slowness, SLOW_PAUSES, to_us(t->paused_ms));
    else if (t->cut_off_ms >= s->o.election.ms && f->cut_off_ms < t->cut_off_ms)
        slowness_add_outage(&f->slowness, SLOW_NETWORK, to_us(t->cut_off_ms));
    for (unsigned i = 0; i < f->n_reports; i++)
        if (is_fresh(s, &f->reports[i]) && f->reports[i].has_reference)
            peers[n++] = f->reports[i].reference;
    slowness_judge(&f->slowness, s->now, peers, n);
    f->previous = f->current;
    f->current = (struct interval){0};
}

static void add_tick(struct fitness_state *f, const struct event *e,
                     uint64_t gap_ms)
{
    struct interval *t = &f->current;
    uint64_t late_ms = excess(gap_ms, TICK_MS);
    uint64_t wait_ms = e->disk.sync_age.ms;
    uint32_t sync_us = MAX_OF(e->disk.sync_us, to_us(wait_ms));

    /* Count slow log writes only if the disk has space, as a full one delays
     * them anyway. */
    if (!e->disk.nearly_full)
        wait_ms = MAX_OF(wait_ms, e->disk.write_age.ms);
    f->stalled_ms = MIN_OF(wait_ms, f->stalled_ms + SAMPLE_MS);
    t->disk_wait_us = MAX_OF(t->disk_wait_us, to_us(wait_ms));
    t->disk_wait_us = MAX_OF(t->disk_wait_us, sync_us);
    t->sync_min_us = t->ticks ? MIN_OF(t->sync_min_us, sync_us) : sync_us;
    t->sync_max_us = MAX_OF(t->sync_max_us, sync_us);
    t->sync_sum_us += sync_us;
    t->late_max_ms = MAX_OF(t->late_max_ms, late_ms);
    if (late_ms > TICK_MS / 4) { /* shorter delays are scheduler jitter */
        t->late_ms += late_ms;
        t->paused_ms += excess(late_ms, CPU_STRETCH * e->disk.loop_cpu.ms);
    }
    t->length_ms += gap_ms;
    t->ticks++;
}

static bool holds_replicas(const struct cluster_map *map, uint32_t node)
{
    for (unsigned i = 0; i < map->n_groups; i++)
        if (map_replica_on(&map->groups[i], node))
            return true;
    return false;
}

/* Measures for how long this node hears no majority of the nodes that have ever
 * reported. It counts ticks, so that its own stalls add little. A silent node
 * without replicas may be dead for good, and is ignored. */
static void measure_cut_off(const struct shard *s)
{
    struct fitness_state *f = s->jobs->fitness;
    int votes = 1; /* heard minus overdue nodes */

    for (unsigned i = 0; i < f->n_reports; i++) {
        duration age = instant_since(s->now, f->reports[i].received);
        const struct map_node *m = map_node_find(s->map, f->reports[i].node);
        if (!m || m->lost)
            continue;
        if (age.ms < OVERDUE_MS)
            votes++;
        else if (holds_replicas(s->map, m->id))
            votes--;
    }
    f->cut_off_ms += votes > 0 ? 0 : TICK_MS;
    f->current.cut_off_ms = MAX_OF(f->current.cut_off_ms, f->cut_off_ms);
    if (votes > 0)
        f->cut_off_ms = 0;
}

static void log_change(const struct shard *s, enum fitness fitness)
{
    static const char *const causes[SLOW_SIGNALS] = {
        [SLOW_PAUSES] = "pauses",
        [SLOW_SYNCS] = "syncs",
        [SLOW_WORST_SYNC] = "worst_sync",
        [SLOW_NETWORK] = "network",
    };
    const struct slowness *w = &s->jobs->fitness->slowness;

    if (fitness == FITNESS_HUNG)
        log_error("node_hung", "cause=%s", "disk");
    else if (fitness == FITNESS_SLOW)
        log_warn("node_slow", "cause=%s own_us=%u peers_us=%u delay_ms=%lu",
                 causes[w->cause], w->own_us, w->peers_us,
                 (unsigned long)w->delay.ms);
    else
        log_info("node_recovered", "node=%u", s->o.node);
}

void fitness_on_disk(struct shard *s, const struct event *e)
{
    struct fitness_state *f = s->jobs->fitness;
    enum fitness fitness;

    slowdown_on_disk(s, e->disk.pressure,
                     trimmer_pressure(s, e->disk.spare_bytes));
    if (s->o.shard || !e->disk.sync_us)
        return;
    add_tick(f, e, f->ticked.ms ? instant_since(s->now, f->ticked).ms : 0);
    f->ticked = s->now;
    measure_cut_off(s);
    if (f->current.length_ms >= SAMPLE_MS - TICK_MS / 2)
        end_interval(s);
    fitness = fitness_of(s, s->o.node);
    if (fitness == FITNESS_SLOW && !fitness_verdict(s))
        /* Do not log node_slow for one late write, which is already logged as
         * disk_hangs. */
        fitness = FITNESS_GOOD;
    if (fitness != f->announced)
        log_change(s, fitness);
    /* Report at once on a change, or if our disk is stalling. A peer whose own
     * disk stalls must learn that ours is no better before it gives up its
     * leaderships. */
    if (fitness != f->announced ||
        (fitness == FITNESS_GOOD &&
         f->stalled_ms >= s->o.election.ms / SLOWNESS_RATIO))
        fitness_report(s);
    f->announced = fitness;
}
