/* failover.c - see failover.h. */
#include "client/engine/failover.h"

#include "client/engine/engine.h"
#include "client/engine/retry.h"
#include "proto/codec/report.h"

enum {
    SCAN_TICKS = 5,
    QUIET_MS = 150,   /* silence before a probe is sent */
    PROBE_MS = 50,    /* timeout of a probe */
    OVERDUE_MS = 300, /* a responsive node's reply is late after this */
    DIAL_MS = 400,    /* a node is suspect if connecting takes longer */
    POLL_MS = 30,
    POLL_SLOW_MS = 250,
    POLL_MAX_MS = 1000,
    ELECTION_MS = 1200, /* duration of an election */
};

static uint64_t round_trips(const struct coat_client *c, unsigned n)
{
    return (uint64_t)n * c->failover.round_trip_ms;
}

/* ---- silence ---- */

void failover_probe(struct coat_client *c, struct peer *p)
{
    const struct link *l = peer_up_link(p);
    struct conn *conn = l ? dialer_conn(l->dialer) : NULL;

    if (!conn || p->liveness.probe_tick)
        return;
    /* Send no probe if the connection is at its request limit: a reply to any
     * pending request also shows that the node is alive. */
    if (conn_pending(conn) < conn_options_default().pending_max)
        login_identify(conn);
    p->liveness.probe_tick = c->ticks;
}

void failover_forget(struct peer *p)
{
    p->liveness.probe_tick = 0;
    p->liveness.silent = false;
}

void failover_watch(struct coat_client *c, unsigned interval_ms)
{
    struct failover *f = &c->failover;

    if (!f->watch_probe_ms || interval_ms < f->watch_probe_ms)
        f->watch_probe_ms = interval_ms;
}

/* A summary of the requests that wait for one peer. */
struct backlog {
    bool any, watches;
    bool moving;        /* a large transfer is making progress */
    uint64_t waited_ms; /* the longest wait for a reply */
};

/* Returns true if no reply to `r` is due yet. */
static bool is_patient(const struct request *r, instant now)
{
    return r->op == REQUEST_WATCH ||
           (r->op == REQUEST_AWAIT && !link_waited(r, now).ms);
}

static struct backlog backlog_of(const struct coat_client *c,
                                 const struct peer *p)
{
    instant now = engine_now(c);
    instant recently = {now.ms - MIN_OF(now.ms, (uint64_t)QUIET_MS)};
    struct backlog b = {0};

    for (unsigned i = 0; i < p->n_links; i++) {
        const struct link *l = p->links[i];
        const struct request *r;
        if (!l || (!l->sent.count && !l->queue.count))
            continue;
        b.any = true;
        b.moving |= link_is_moving(l, recently);
        for (r = l->sent.first; r && is_patient(r, now); r = r->next)
            b.watches |= r->op == REQUEST_WATCH;
        if (r)
            b.waited_ms = MAX_OF(b.waited_ms, link_waited(r, now).ms);
    }
    return b;
}

static bool needs_probe(const struct coat_client *c, const struct peer *p,
                        const struct backlog *b)
{
    uint64_t quiet = engine_ms_since(c, p->liveness.heard_tick);
    uint64_t limit = QUIET_MS + round_trips(c, 1);

    return quiet >= limit &&
           (b->waited_ms >= limit || peer_is_suspect(c, p) ||
            (b->watches && quiet >= c->failover.watch_probe_ms));
}

static void check_peer(struct coat_client *c, struct peer *p)
{
    struct liveness *v = &p->liveness;
    struct backlog b = backlog_of(c, p);
    bool up = peer_up_link(p);
    uint64_t transit = round_trips(c, up ? 1 : 4), waited;

    if (b.moving) {
        v->probe_tick = v->probe_tick ? c->ticks : 0;
        v->silent = false;
        return;
    }
    if (up && needs_probe(c, p, &b))
        failover_probe(c, p);
    else if (!up && b.any && !v->probe_tick)
        v->probe_tick = c->ticks;
    waited = v->probe_tick ? engine_ms_since(c, v->probe_tick) : 0;
    v->silent |= waited >= (up ? PROBE_MS : QUIET_MS) + transit;
    if (waited >= (up ? c->settings.attempt_timeout.ms : DIAL_MS) + transit)
        peer_suspect(c, p, SUSPECT_SILENT);
    c->failover.stalled |= b.any && v->silent;
    c->failover.overdue |= b.waited_ms >= OVERDUE_MS + transit;
}

/* ---- moving requests ---- */

static bool has_new_leader(const struct coat_client *c, const struct request *r)
{
    uint32_t leader = engine_leader_of(c, r);

    return leader && leader != r->leader;
}

static bool has_other_route(struct coat_client *c, const struct request *r)
{
    return r->op != REQUEST_MAP && !engine_choose_peer(c, r)->liveness.silent;
}

/* Reroutes the requests of a peer that has not answered a probe. Watches are
 * only moved to `ended`, because ending them runs callbacks. */
static void leave_silent(struct link *l, struct request_list *ended)
{
    struct coat_client *c = l->client;
    struct request *r, *next;

    for (r = l->sent.first; r; r = next) {
        next = r->next;
        if (!has_other_route(c, r))
            continue;
        if (r->op == REQUEST_WATCH) {
            link_cancel(l, r->id);
            request_move(r, REQUEST_READY, ended);
        } else if (engine_may_resend(c, r)) {
            engine_resend(c, r);
        }
    }
    for (r = l->queue.first; r; r = next) {
        next = r->next;
        if (has_other_route(c, r))
            engine_ready(c, r);
    }
}

/* Resends overdue requests whose group has a new leader. The old node may
 * answer probes and yet be partitioned, or may have forwarded the request to a
 * dead leader. After an orderly leader transfer, replies arrive before they are
 * overdue. */
static void leave_deposed(struct link *l)
{
    struct coat_client *c = l->client;
    uint64_t limit = OVERDUE_MS + round_trips(c, 1);
    instant now = engine_now(c);
    struct request *r = l->sent.first, *next;

    for (; r && instant_since(now, r->since).ms >= limit; r = next) {
        next = r->next;
        if (r->leader && r->consistency == CONSISTENCY_LINEARIZABLE &&
            link_waited(r, now).ms >= limit && has_new_leader(c, r) &&
            engine_may_resend(c, r) && engine_choose_peer(c, r) != l->peer)
            engine_resend(c, r);
    }
}

static void scan(struct coat_client *c)
{
    const struct outcome gone = {.status = STATUS_UNAVAILABLE};
    struct failover *f = &c->failover;
    bool changed = engine_ms_since(c, f->change_tick) < ELECTION_MS;
    struct request_list ended = {0};

    f->stalled = f->overdue = false;
    for (struct peer *p = c->peers; p; p = p->next)
        check_peer(c, p);
    for (struct peer *p = c->peers; p; p = p->next) {
        for (unsigned i = 0; i < p->n_links; i++) {
            if (p->links[i] && p->liveness.silent)
                leave_silent(p->links[i], &ended);
            else if (p->links[i] && changed && f->overdue)
                leave_deposed(p->links[i]);
        }
    }
    while (ended.first)
        engine_finish(c, ended.first, &gone);
}

bool failover_wakes(struct coat_client *c, struct request *r)
{
    if (!c->routes.map || retry_verdict(r->refusal, true) != VERDICT_ROUTE ||
        r->refusal == STATUS_MOVED || r->attempts >= FAILOVER_ATTEMPTS_MAX)
        return false;
    if (!has_new_leader(c, r)) {
        failover_search(c);
        return false;
    }
    r->pauses = 0;
    return true;
}

/* ---- backlogs ---- */

void failover_on_progress(struct link *l, struct slice payload)
{
    const struct coat_client *c = l->client;
    const struct cluster_map *map = c->routes.map;
    bool busy[2][GROUP_COUNT_MAX + 1] = {0}; /* for stale reads or not */
    struct reader in = reader_of(payload);

    if (!map)
        return;
    while (reader_left(&in) >= sizeof(uint32_t)) {
        const uint32_t id = reader_u32(&in);
        const struct map_group *g = map_group_find(map, id & ~PROGRESS_STALE);
        if (g)
            busy[id >= PROGRESS_STALE][g - map->groups] = true;
    }
    for (struct request *r = l->sent.first; r; r = r->next)
        if (r->op != REQUEST_MAP &&
            busy[r->consistency == CONSISTENCY_STALE][engine_group_of(c, r)])
            r->progress_at = engine_now(c);
}

/* A node that forwards a request cannot know that it has arrived, so the leader
 * itself is asked if it can be reached. */
bool failover_is_in_line(struct coat_client *c, const struct request *r)
{
    const struct peer *best;

    if (!c->routes.map || r->progress_at.ms <= r->since.ms ||
        instant_since(engine_now(c), r->progress_at).ms >=
            c->settings.attempt_timeout.ms)
        return false;
    if (r->consistency == CONSISTENCY_STALE)
        return true;
    best = engine_choose_peer(c, r);
    return !has_new_leader(c, r) &&
           (best == r->link->peer || !best->node ||
            best->node != engine_leader_of(c, r));
}

/* ---- finding the leader ---- */

void failover_search(struct coat_client *c)
{
    struct failover *f = &c->failover;

    if (!f->search_tick || engine_ms_since(c, f->search_tick) > ELECTION_MS)
        f->search_began = c->ticks;
    f->search_tick = c->ticks;
}

static duration search_interval(const struct coat_client *c)
{
    uint64_t age = engine_ms_since(c, c->failover.search_began);

    return MS(age < ELECTION_MS ? POLL_MS
                                : MIN_OF(age / 8, (uint64_t)POLL_MAX_MS));
}

void failover_tick(struct coat_client *c)
{
    struct failover *f = &c->failover;
    bool changed = f->changes != c->routes.changes;

    if (!c->routes.map || c->closing)
        return;
    if (changed)
        f->change_tick = c->ticks;
    f->changes = c->routes.changes;
    /* Look for requests to reroute, except over a Unix socket: that node is the
     * only route, and tracks leaders itself. */
    if (!address_is_path(c->settings.endpoints) &&
        (changed || engine_every(c, SCAN_TICKS)))
        scan(c);
    f->idle_probe_ms = f->watch_probe_ms;
    f->watch_probe_ms = 0;
    if (f->stalled)
        failover_search(c);
    if (f->search_tick == c->ticks)
        map_fetch_poll(c, search_interval(c));
    else if (f->overdue)
        map_fetch_poll(c, MS(POLL_SLOW_MS));
}

/* ---- idle clients ---- */

/* Returns the tick at which check_peer() next has work. The client is idle, so
 * all sent requests are watches. */
static uint64_t next_check(const struct coat_client *c, const struct peer *p)
{
    const struct liveness *v = &p->liveness;
    uint64_t quiet =
        MAX_OF(QUIET_MS + round_trips(c, 1), c->failover.idle_probe_ms);
    bool watches = false, suspect = peer_is_suspect(c, p);

    for (unsigned i = 0; i < p->n_links; i++)
        watches |= p->links[i] && p->links[i]->sent.count;
    if (v->silent && suspect && !watches)
        return UINT64_MAX; /* nothing to do until a frame arrives */
    if (v->probe_tick || (suspect && peer_up_link(p)))
        return 0;
    if (!watches)
        return UINT64_MAX;
    return engine_next_multiple(v->heard_tick + (quiet - 1) / CLIENT_TICK_MS,
                                SCAN_TICKS);
}

uint64_t failover_next_tick(const struct coat_client *c)
{
    uint64_t next = UINT64_MAX;

    if (address_is_path(c->settings.endpoints))
        return next;
    if (c->failover.stalled || c->failover.overdue)
        return 0;
    for (const struct peer *p = c->peers; p; p = p->next) {
        uint64_t tick = next_check(c, p);
        next = MIN_OF(next, tick);
    }
    return next;
}
