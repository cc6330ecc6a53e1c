/* detector.c - see detector.h. */
#include "node/core/peer/detector.h"

#include "node/core/shard_state.h"
#include "proto/base/log.h"

/* ---- queries ---- */

bool detector_suspects(const struct peer *p)
{
    return !p || !p->up[CHANNEL_CONTROL] || p->liveness.silent;
}

bool detector_suspects_node(const struct shard *s, uint32_t node)
{
    const struct peer *p = peers_with(s, node, 0);

    return node != s->o.node &&
           (!p || !p->up[CHANNEL_CONTROL] || p->liveness.node_silent);
}

static instant silent_since(const struct peer *p)
{
    return instant_add(p->liveness.heard, p->liveness.grace);
}

duration detector_silence(const struct shard *s, const struct peer *p)
{
    return instant_since(s->detector.checked, silent_since(p));
}

bool detector_is_erratic(const struct shard *s, const struct peer *p)
{
    return !instant_reached(s->now, p->liveness.erratic_until);
}

bool detector_expects_stalls(const struct shard *s)
{
    duration jitter = instant_since(s->detector.jitter_until, s->now);

    return !instant_reached(s->now, s->detector.stalls_until) ||
           jitter.ms > UINT64_C(2) * DETECTOR_STALLS_MS;
}

static duration base_threshold(const struct shard *s)
{
    return MS(MAX_OF(s->o.election.ms * 3 / 5, 3 * s->o.heartbeat.ms));
}

static duration threshold(const struct shard *s, const struct peer *p)
{
    return MS(base_threshold(s).ms * (detector_is_erratic(s, p) ? 2 : 1));
}

/* Returns when the node heartbeat after the one at `last` counts as late. */
static instant late_at(const struct shard *s, instant last)
{
    return instant_add(last, MS(s->o.heartbeat.ms * 3 / 2));
}

static bool sends_pulses(const struct shard *s, const struct peer *p)
{
    return p->pulses.since.ms &&
           !instant_reached(s->now, late_at(s, p->pulses.last));
}

/* ---- events ---- */

static void expect_stalls(struct shard *s)
{
    s->detector.stalls_until = instant_add(s->now, MS(DETECTOR_STALLS_MS));
}

static void add_jitter(struct shard *s)
{
    uint64_t ms = instant_since(s->detector.jitter_until, s->now).ms;

    ms = MIN_OF(ms + DETECTOR_STALLS_MS, (uint64_t)DETECTOR_JITTER_MAX_MS);
    s->detector.jitter_until = instant_add(s->now, MS(ms));
}

void detector_on_own_pulse(struct shard *s, duration late)
{
    if (late.ms > s->o.heartbeat.ms / 5)
        add_jitter(s);
}

void detector_on_disk(struct shard *s, duration write_age)
{
    if (write_age.ms > s->o.heartbeat.ms / 2)
        add_jitter(s);
}

void detector_watch(struct shard *s, struct peer *p)
{
    struct liveness *l = &p->liveness;

    if (!p->pulses.gossiped)
        return;
    if (instant_reached(s->now, l->watched_until))
        shard_wake_by(&s->detector.due, s->now);
    l->watched_until = instant_add(s->now, MS(DETECTOR_WATCH_MS));
    l->grace.ms = MIN_OF(l->grace.ms, instant_since(s->now, l->heard).ms);
}

/* Returns the time since any shard of `node` was last heard. */
static duration node_silence(const struct shard *s, uint32_t node)
{
    instant heard = {0};

    for (unsigned i = 0; i < s->n_peers; i++)
        if (s->peers[i].node == node)
            heard.ms = MAX_OF(heard.ms, s->peers[i].liveness.heard.ms);
    return instant_since(s->detector.checked, heard);
}

static duration near_miss(const struct shard *s)
{
    return MS(base_threshold(s).ms * 5 / 6);
}

/* Returns false if `node` has only just connected, and may still be
 * starting. */
static bool was_heard_steadily(const struct shard *s, uint32_t node)
{
    for (unsigned i = 0; node != s->o.node && i < s->n_peers; i++) {
        const struct peer *p = &s->peers[i];
        if (p->node == node && p->up[CHANNEL_CONTROL] && !p->liveness.grace.ms)
            return true;
    }
    return false;
}

/* Called when a silent node is heard again. If it was suspected, or nearly, it
 * counts as erratic: for a while, it is suspected only after twice the usual
 * silence. A silence of two election timeouts or more is exempt, as its groups
 * would have held elections anyway. */
static void node_resumes(struct shard *s, uint32_t node)
{
    uint64_t ms = was_heard_steadily(s, node) ? node_silence(s, node).ms : 0;
    bool erratic = ms >= near_miss(s).ms && ms < 2 * s->o.election.ms;
    uint64_t until = s->now.ms + (ms < base_threshold(s).ms
                                      ? DETECTOR_NEAR_MISS_MS
                                      : DETECTOR_ERRATIC_MS);

    if (ms >= near_miss(s).ms)
        expect_stalls(s);
    for (unsigned i = 0; i < s->n_peers; i++) {
        struct liveness *l = &s->peers[i].liveness;
        if (s->peers[i].node != node)
            continue;
        l->node_silent = false;
        if (erratic)
            l->erratic_until.ms = MAX_OF(l->erratic_until.ms, until);
    }
}

void detector_heard(struct shard *s, struct peer *p)
{
    struct liveness *l = &p->liveness;
    bool probed = instant_since(l->watched_until, s->now).ms > GOSSIP_EVERY_MS;

    s->detector.changed |= detector_suspects(p) || l->node_silent;
    if (l->node_silent || detector_silence(s, p).ms >= near_miss(s).ms)
        node_resumes(s, p->node);
    l->silent = false;
    l->heard = s->now;
    l->grace = MS(probed || sends_pulses(s, p) ? 0 : GOSSIP_EVERY_MS);
}

void detector_on_link(struct shard *s, uint32_t node)
{
    for (unsigned i = 0; i < s->n_peers; i++)
        if (s->peers[i].node == node)
            s->peers[i].liveness = (struct liveness){
                .heard = s->now, .grace = MS(GOSSIP_EVERY_MS)};
    shard_wake_by(&s->detector.due, s->now);
    s->detector.changed = true;
}

/* ---- periodic checks ---- */

/* Returns true if `at` is reached, and otherwise schedules a wakeup for it. */
static bool is_due(struct shard *s, instant at)
{
    if (instant_reached(s->now, at))
        return true;
    shard_wake_by(&s->detector.due, at);
    return false;
}

/* Discounts a stall of this loop, during which frames may have gone unread. */
static void discount_stall(struct shard *s)
{
    duration gap = instant_since(s->now, s->detector.checked);
    duration late = instant_since(s->now, s->detector.due);

    if (late.ms <= s->o.heartbeat.ms / 2)
        return;
    if (late.ms > s->o.heartbeat.ms && s->detector.checked.ms)
        expect_stalls(s);
    for (unsigned i = 0; i < s->n_peers; i++) {
        struct liveness *l = &s->peers[i].liveness;
        l->heard = instant_min(instant_add(l->heard, gap), s->now);
    }
}

static void mark_node_silent(struct shard *s, uint32_t node)
{
    for (unsigned i = 0; i < s->n_peers; i++)
        if (s->peers[i].node == node)
            s->peers[i].liveness.node_silent = true;
    s->detector.changed = true;
}

/* Marks `p`, and then its node, as silent once the threshold has passed. Frames
 * travel through loop 0 of both nodes, so those two loops are probed too, to
 * distinguish a stalled loop from a silent node. */
static void check_silence(struct shard *s, struct peer *p)
{
    struct liveness *l = &p->liveness;
    duration limit = threshold(s, p);
    struct peer *ours;
    instant heard;

    if (l->silent && l->node_silent)
        return;
    if (!is_due(s, late_at(s, silent_since(p))))
        return;
    ours = peers_find(s, s->o.node, 0);
    detector_watch(s, p);
    detector_watch(s, peers_find(s, p->node, 0));
    if (ours)
        detector_watch(s, ours);
    if (!is_due(s, instant_add(silent_since(p), near_miss(s))) ||
        !is_due(s, instant_add(silent_since(p), limit)) ||
        (ours && instant_reached(s->now, late_at(s, ours->liveness.heard))))
        return;
    s->detector.changed |= !l->silent;
    l->silent = true;
    heard.ms = s->now.ms - node_silence(s, p->node).ms;
    if (!l->node_silent && is_due(s, instant_add(heard, limit))) {
        log_info("peer_suspected", "node=%u loop=%u silent_ms=%lu", p->node,
                 s->o.shard, (unsigned long)limit.ms);
        mark_node_silent(s, p->node);
    }
}

static void probe(struct shard *s, struct peer *p)
{
    uint8_t empty_round[12] = {0};
    struct liveness *l = &p->liveness;
    uint64_t every = s->o.heartbeat.ms;

    if (instant_reached(s->now, l->watched_until) || l->silent ||
        sends_pulses(s, p) || !is_due(s, l->next_probe))
        return;
    /* An ID that no real ReadIndex round has. */
    put_u64(empty_round, UINT64_MAX);
    peers_tell(p, ITEM_READ_ROUND, slice_of(empty_round, sizeof empty_round));
    /* Align the probes with the other timers. */
    l->next_probe.ms = (s->now.ms / every + 1) * every;
    shard_wake_by(&s->detector.due, l->next_probe);
}

bool detector_turn(struct shard *s)
{
    enum { PEERS_PER_MS = 4 };
    struct detector *d = &s->detector;
    bool changed;

    if (!instant_reached(s->now, instant_min(d->next_walk, d->due)) &&
        !d->changed) {
        /* A peer that was heard or watched since is not late before this. */
        if (d->checked.ms != s->now.ms)
            shard_wake_by(&d->due, late_at(s, d->checked));
        d->checked = s->now;
        return false;
    }
    discount_stall(s);
    d->next_walk.ms = s->now.ms + 1 +
        MIN_OF((uint64_t)s->n_peers / PEERS_PER_MS, s->o.heartbeat.ms / 4);
    d->checked = s->now;
    d->due = INSTANT_NEVER;
    for (unsigned i = 0; i < s->n_peers; i++) {
        struct peer *p = &s->peers[i];
        if (p->up[CHANNEL_CONTROL] && p->node != s->o.node)
            check_silence(s, p);
    }
    for (unsigned i = 0; i < s->n_peers; i++)
        probe(s, &s->peers[i]);
    changed = d->changed;
    d->changed = false;
    return changed;
}
