/* evictor.c - see evictor.h. */
#include "node/core/jobs/eviction/evictor.h"

#include <stdlib.h>

#include "node/core/jobs/eviction/victims.h"
#include "node/core/jobs/jobs.h"
#include "node/core/jobs/recover.h"
#include "node/core/request/propose.h"
#include "node/core/request/requests.h"
#include "node/core/shard_state.h"
#include "node/machine/state/eviction.h"
#include "proto/base/log.h"
#include "proto/call/call_check.h"

enum {
    POLL_MS = 5,      /* polling interval; also the delay after an empty scan */
    FRONT_MS = 50,    /* rescan interval while over the limit */
    FAILED_MS = 1000, /* delay after a failed scan */
    /* The evictor's pause between runs grows by 1 ms for every PER_MS pairs of
     * keyspace and group that it tracks. */
    PER_MS = 128,
    /* With the policy UNUSED: */
    USES_BYTES_PER_KEY = 8, /* at most; a table usually takes half of that */
    ROWS_PER_VICTIM = 3,    /* that a scan reads */
    ROWS_MIN = 16,
    URGENT_MARGIN = 2 * EVICTION_MARGIN, /* 1/20 over the limit */
};

static void release(struct eviction *e)
{
    recent_uses_release(&e->hand.uses);
    buf_release(&e->ask);
    buf_release(&e->p.from);
    buf_release(&e->p.result);
}

void evictor_release(struct evictor *j)
{
    for (unsigned i = 0; i < j->n; i++)
        release(&j->v[i]);
    free(j->v);
}

static struct eviction *find(const struct shard *s, uint32_t group,
                             uint32_t keyspace)
{
    const struct evictor *j = &s->jobs->evictor;

    for (unsigned i = SORTED_PLACE(j->v, j->n, keyspace, keyspace);
         i < j->n && j->v[i].keyspace == keyspace; i++)
        if (j->v[i].group == group)
            return &j->v[i];
    return NULL;
}

static void pause_for(struct shard *s, struct eviction *e, uint64_t ms)
{
    e->p.not_before = instant_add(s->now, MS(ms));
}

/* ---- the list of keyspaces and groups ---- */

static bool is_wanted(const struct replica *r, const struct map_keyspace *k)
{
    return r && r->group && r->raft && r->role == GROUP_LEADER && k &&
           k->state == KEYSPACE_ACTIVE &&
           (k->evict || tenancy_is_counting(r, k));
}

static void add(struct evictor *j, uint32_t group, uint32_t keyspace)
{
    unsigned at = SORTED_PLACE(j->v, j->n, keyspace, keyspace);

    j->v = xrealloc(j->v, (j->n + 1) * sizeof *j->v);
    memmove(j->v + at + 1, j->v + at, (j->n++ - at) * sizeof *j->v);
    j->v[at] = (struct eviction){.keyspace = keyspace, .group = group};
}

/* Rebuilds the list of keyspaces and led groups that need eviction or counting.
 * Elements with a scan or proposal in flight are kept. */
static void review(struct shard *s)
{
    struct evictor *j = &s->jobs->evictor;
    unsigned n = 0;

    for (struct eviction *e = j->v; j->n && e < j->v + j->n; e++) {
        const struct replica *r = shard_find(s, e->group);
        /* Stop waiting for our proposal if it cannot be pending: the replica
         * has no undecided proposals, and no executed ones whose writes are not
         * stored yet. */
        e->proposed &= r && (r->proposals.waiting || r->apply.n_settled);
        if (e->token || e->proposed ||
            is_wanted(r, map_keyspace_find(s->map, e->keyspace)))
            j->v[n++] = *e;
        else
            release(e);
    }
    j->n = n;
    for (unsigned i = 0; j->review && i < s->map->n_keyspaces; i++) {
        const struct map_keyspace *k = &s->map->keyspaces[i];
        for (unsigned g = 0; (k->evict || k->counted_late) && g < s->n_replicas;
             g++)
            if (is_wanted(s->replicas[g], k) &&
                !find(s, s->replicas[g]->group, k->id))
                add(j, s->replicas[g]->group, k->id);
    }
    j->review = false;
}

void evictor_review(struct shard *s, const struct replica *r)
{
    struct evictor *j = &s->jobs->evictor;

    for (unsigned i = 0; r && i < j->n; i++)
        if (j->v[i].group == r->group)
            j->v[i].p.epoch = 0;
    for (unsigned i = 0; i < s->map->n_keyspaces; i++)
        j->review |= s->map->keyspaces[i].evict ||
                     s->map->keyspaces[i].counted_late;
    if (j->n || j->review)
        shard_wake_by(&j->next, s->now);
}

void evictor_wake(struct shard *s)
{
    struct evictor *j = &s->jobs->evictor;

    if (j->n)
        shard_wake_by(&j->next, j->rested.ms > s->now.ms ? j->rested : s->now);
}

/* ---- scans ---- */

/* Returns the group's record of `k` if its settings are current, or NULL. */
static struct group_keyspace *record_of(const struct replica *r,
                                        const struct map_keyspace *k)
{
    struct group_keyspace *g = keyspaces_counted(&r->machine.keyspaces, k->id);

    return g && g->changed == k->changed ? g : NULL;
}

/* Returns true if the policy evicts only keys with a deadline. */
static bool needs_deadline(const struct map_keyspace *k)
{
    return evict_base(k->evict) == EVICT_TTL;
}

/* Moves the scan position back if writes have since inserted records before it
 * in the eviction index. A hand stays, and finds those in its next lap. */
static void rewind_to_lowest(struct eviction *e, const struct replica *r,
                             struct group_keyspace *g)
{
    struct progress *p = &e->p;
    const uint64_t lowest = MIN_OF(g->lowest_rank, p->pending);
    struct buf place = {0};

    eviction_key_append(&place, e->keyspace, lowest, slice_of("", 0));
    if (!eviction_has_hand(e) &&
        slice_compare(buf_slice(&place), buf_slice(&p->from)) < 0) {
        buf_clear(&p->from);
        buf_append(&p->from, place.data, place.size);
    }
    buf_release(&place);
    p->pending = r->apply.state == APPLY_IDLE ? UINT64_MAX
                 : r->applied == p->scanned   ? lowest
                                              : g->lowest_rank;
    p->scanned = r->applied;
    g->lowest_rank = UINT64_MAX;
}

static void scan(struct shard *s, struct eviction *e,
                 enum eviction_action action, struct effects *fx)
{
    struct eviction_query a = {
        .action = action, .keyspace = e->keyspace, .epoch = e->p.epoch,
        .keys = e->p.pledge.keys, .bytes = e->p.pledge.bytes,
        .from = buf_slice(&e->p.from)};
    struct effect *effect = effects_add(fx, EFFECT_COPY, e->group);

    if (eviction_has_hand(e)) {
        a.keys = a.keys * ROWS_PER_VICTIM + ROWS_MIN;
        a.bytes *= ROWS_PER_VICTIM;
    }
    if (e->p.skipped)
        a.keys = UINT64_MAX;
    buf_clear(&e->ask);
    eviction_query_encode(&a, &e->ask);
    e->action = action;
    e->token = ++s->next_token;
    s->jobs->evictor.counting |= action == EVICTION_COUNT;
    effect->copy.token = e->token;
    effect->copy.evict = true;
    effect->copy.at = buf_slice(&e->ask);
}

static void choose(struct shard *s, struct eviction *e, const struct machine *m,
                   struct reader lines, bool more, struct buf *out)
{
    struct progress *p = &e->p;

    more = victims_choose(e, m, lines, more, out);
    p->front_at = more && !p->taken.keys ? (instant){0} : s->now;
    if (!more)
        p->pledge = p->taken;
    if (!more && !p->taken.keys)
        pause_for(s, e, POLL_MS);
}

/* Schedules a retry. Counting and indexing keep their position, because they
 * may have taken minutes. */
static void failed(struct shard *s, struct eviction *e, uint64_t ms)
{
    pause_for(s, e, ms);
    if (e->action != EVICTION_REMOVE)
        return;
    if (!eviction_has_hand(e))
        buf_clear(&e->p.from);
    e->p.pledge = e->p.taken = (struct amount){0};
    e->p.front = FRONT_BLOCKED;
}

static void propose(struct shard *s, struct replica *r, struct eviction *e,
                    struct slice value, struct effects *fx)
{
    const struct operation o = {.op = OP_EVICT, .argument = e->keyspace,
                                .value = value};

    e->proposed = propose_own(s, r, &o, RECEIVER_EVICTOR, fx);
    if (!e->proposed)
        failed(s, e, FRONT_MS);
}

static void scanned(struct shard *s, struct replica *r, struct eviction *e,
                    const struct event *event, struct effects *fx)
{
    const enum status st = event->copied.status;
    struct eviction_command c;
    struct buf value = {0};

    if (st == STATUS_NOT_MET || st == STATUS_STALLED) {
        pause_for(s, e, POLL_MS);
    } else if (st != STATUS_OK || !eviction_decode(event->copied.bytes, &c)) {
        log_warn("eviction_failed", "group=%u keyspace=%u status=%s", r->group,
                 e->keyspace, status_name(st));
        failed(s, e, FAILED_MS);
    } else if (c.action == EVICTION_REMOVE) {
        eviction_begin(&value, c.action, c.epoch);
        choose(s, e, &r->machine, c.body, event->copied.next.size, &value);
        if (e->p.taken.keys)
            propose(s, r, e, buf_slice(&value), fx);
    } else {
        buf_clear(&e->p.from);
        buf_append(&e->p.from, event->copied.next.data,
                   event->copied.next.size);
        buf_append(&e->p.result, event->copied.bytes.data,
                   event->copied.bytes.size);
    }
    buf_release(&value);
}

bool evictor_on_copied(struct shard *s, const struct event *event,
                       struct effects *fx)
{
    struct evictor *j = &s->jobs->evictor;

    for (unsigned i = 0; i < j->n; i++) {
        struct eviction *e = &j->v[i];
        struct replica *r;
        if (!e->token || e->token != event->copied.token)
            continue;
        e->token = 0;
        j->counting &= e->action != EVICTION_COUNT;
        r = shard_find(s, e->group);
        if (r && e->p.epoch)
            scanned(s, r, e, event, fx);
        shard_wake_by(&j->next, s->now);
        return true;
    }
    return false;
}

void evictor_decided(struct shard *s, uint32_t group, uint32_t keyspace,
                     const struct reply *reply)
{
    struct eviction *e = find(s, group, keyspace);
    struct replica *r = shard_find(s, group);

    if (reply->status == STATUS_OK)
        s->counts.evicted += reply->argument;
    if (!e)
        return;
    e->proposed = false;
    e->p.pledge = amount_less(e->p.pledge, e->p.taken);
    e->p.taken = (struct amount){0};
    if (reply->status == STATUS_OK)
        buf_release(&e->p.result);
    else
        failed(s, e, POLL_MS);
    if (r && e->action == EVICTION_COUNT)
        /* Propose the group's share of the limits again, now that its keys are
         * counted. */
        tenancy_tell_again(r);
    shard_wake_by(&s->jobs->evictor.next, s->now);
}

/* ---- periodic work ---- */

static bool is_busy(const struct eviction *e)
{
    return e->token || e->proposed;
}

static bool may_scan(const struct shard *s, const struct replica *r,
                     const struct eviction *e)
{
    return !is_busy(e) && instant_reached(s->now, e->p.not_before) &&
           mover_leads(r) && r->mode == REPLICA_SERVING && !s->stopping &&
           !s->map->restoring && !recover_waits(s, r);
}

/* Creates or removes the hand, as the policy requires. */
static void update_hand(const struct shard *s, struct eviction *e,
                        const struct replica *r, const struct map_keyspace *k)
{
    const struct group_keyspace *g =
        keyspaces_counted(&r->machine.keyspaces, k->id);
    const uint64_t keys = g && !g->counting ? g->keys : 0;

    if (k->evict != EVICT_UNUSED && k->evict != EVICT_VOLATILE_LRU) {
        recent_uses_release(&e->hand.uses);
    } else if (!eviction_has_hand(e)) {
        e->hand = (struct hand){.uses.seed = s->o.seed, .cold = keys};
        recent_uses_fit(&e->hand.uses, 0);
    }
    e->hand.keys = eviction_has_hand(e) ? keys : 0;
    e->hand.sparse = needs_deadline(k);
}

/* Divides the memory for recent uses among the hands, by their keys. */
static void fit_hands(struct shard *s)
{
    struct evictor *j = &s->jobs->evictor;
    double keys = 1, per_key;

    for (unsigned i = 0; i < j->n; i++)
        keys += (double)j->v[i].hand.keys;
    per_key = MIN_OF((double)s->o.uses_bytes_max / keys,
                     (double)USES_BYTES_PER_KEY);
    j->uses_bytes = 0;
    for (unsigned i = 0; i < j->n; i++) {
        struct hand *h = &j->v[i].hand;
        if (eviction_has_hand(&j->v[i]))
            recent_uses_fit(&h->uses, (size_t)((double)h->keys * per_key));
        j->uses_bytes += h->uses.bytes;
    }
}

/* Updates the eviction progress from the group's applied state. */
static void refresh(struct eviction *e, const struct replica *r,
                    const struct map_keyspace *k)
{
    const struct group_keyspace *g = record_of(r, k);
    const struct move *move = &r->machine.move;
    struct progress *p = &e->p;
    uint64_t lowest;

    if (p->epoch != k->changed && is_busy(e)) {
        p->epoch = 0;
    } else if (p->epoch != k->changed) {
        buf_release(&p->from);
        buf_release(&p->result);
        *p = (struct progress){.epoch = k->changed, .pending = UINT64_MAX};
    }
    if (!p->epoch || !g || g->counting || g->indexing) {
        p->front = FRONT_PREPARING;
        return;
    }
    if (!is_busy(e) && (p->move != move->last || p->phase != move->phase)) {
        p->move = move->last;
        p->phase = move->phase;
        p->passed = false;
        p->groups = 0;
        p->front = FRONT_PREPARING;
    }
    if (p->front == FRONT_PREPARING) {
        buf_clear(&p->from);
        buf_release(&p->result);
        p->front = FRONT_UNKNOWN;
        if (eviction_has_hand(e) && g->evicted_rank)
            eviction_key_append(&p->from, k->id, g->evicted_rank,
                                slice_of("", 0));
        else if (eviction_has_hand(e))
            hand_wrap(&e->hand);
    }
    lowest = MIN_OF(g->lowest_rank, p->pending);
    if (eviction_has_hand(e)) {
        if (p->front == FRONT_NONE &&
            (needs_deadline(k) ? lowest < UINT64_MAX : g->keys > 0))
            p->front = FRONT_UNKNOWN;
        return;
    }
    if (lowest < UINT64_MAX)
        p->front = MIN_OF(p->front, MAX_OF(k->evict == EVICT_TTL || !lowest
                                               ? lowest
                                               : r->applied_clock_ms,
                                           FRONT_UNKNOWN));
}

/* Makes the group's plan, and reports a large change to the other groups. */
static struct eviction_plan plan(struct shard *s, const struct replica *r,
                                 struct eviction *e,
                                 const struct map_keyspace *k)
{
    const struct group_keyspace *g = record_of(r, k);
    const struct quota *q = quotas_find(&s->jobs->tenancy.quotas, k->id);
    struct quota_use alone = {.keyspace = k->id, .group = r->group,
                              .keys = g ? g->keys : 0,
                              .bytes = g ? g->bytes : 0, .heard = s->now};
    struct eviction_facts f = {.uses = &alone, .n = 1, .own = &alone,
                               .limit = {k->keys_max, k->bytes_max},
                               .now = s->now, .pledged_at = e->p.pledged_at,
                               .clock_ms = s->timekeeper.wall_ms,
                               .unordered = eviction_has_hand(e),
                               .remote = q && s->map->n_nodes > 1};
    struct eviction_plan p;

    evictor_report(s, r, &alone);
    if (q) {
        f.uses = q->v;
        f.n = q->n;
        f.own = quota_of(q, r->group);
    }
    p = eviction_plan(&f);
    p.exhausted &= needs_deadline(k) &&
                   (!q || q->n + 1 >= s->map->n_groups ||
                    !quota_is_new(q, s->now));
    if (q && eviction_is_news(&f, &p, &e->p.reported))
        tenancy_tell_soon(s, false);
    if (p.preparing || e->p.groups != f.n)
        e->p.keys = e->p.bytes = (struct eviction_ceiling){0};
    e->p.groups = p.preparing ? 0 : f.n;
    return p;
}

/* Keeps the reports coming while the keyspace is over its limit, because the
 * groups wait for each other's. */
static void keep_reporting(struct shard *s, const struct eviction *e,
                           duration interval)
{
    if (!quotas_find(&s->jobs->tenancy.quotas, e->keyspace))
        return;
    tenancy_tell_within(s, interval);
    if (e->full)
        tenancy_tell_soon(s, true);
}

/* Runs one eviction step. Returns true if it must be tried again soon. */
static bool evict(struct shard *s, struct replica *r, struct eviction *e,
                  const struct map_keyspace *k, struct effects *fx)
{
    const struct eviction_plan now = plan(s, r, e, k);
    const bool over = !amount_is_zero(now.over) && !now.exhausted &&
                      gate_is_open(&r->machine.gate, r->applied_clock_ms);
    struct progress *p = &e->p;
    bool keys = eviction_is_full(&p->keys, k->keys_max, now.total.keys);
    bool bytes = eviction_is_full(&p->bytes, k->bytes_max, now.total.bytes);

    e->full = (keys || bytes) && over;
    e->hand.urgent = now.over.keys > k->keys_max / URGENT_MARGIN ||
                     now.over.bytes > k->bytes_max / URGENT_MARGIN;
    if (eviction_has_hand(e) && now.latest)
        hand_follow(&e->hand, now.earliest - FRONT_UNKNOWN,
                    now.latest - FRONT_UNKNOWN, s->now);
    if (now.exhausted)
        e->refusals = (now.over.keys ? KEYSPACE_NO_KEYS : 0) |
                      (now.over.bytes ? KEYSPACE_NO_BYTES : 0);
    if (over)
        keep_reporting(s, e, now.interval);
    p->plan.until = now.until;
    /* Evict no more than the current excess, which shrinks when clients delete
     * keys. */
    if (!e->proposed) {
        p->pledge.keys = MIN_OF(p->pledge.keys, now.over.keys);
        p->pledge.bytes = MIN_OF(p->pledge.bytes, now.over.bytes);
    }
    if (!over || p->front == FRONT_PREPARING || !may_scan(s, r, e))
        return over;
    if (amount_is_zero(p->pledge) && !amount_is_zero(now.share)) {
        p->plan = now;
        p->pledge = now.share;
        p->pledged_at = s->now;
    }
    if (!amount_is_zero(p->pledge) ||
        (p->front != FRONT_NONE &&
         instant_since(s->now, p->front_at).ms >= FRONT_MS)) {
        if (k->evict != EVICT_UNUSED)
            rewind_to_lowest(e, r, record_of(r, k));
        scan(s, e, EVICTION_REMOVE, fx);
    }
    /* Reports and scans wake the evictor, but the start of a turn does not. */
    shard_wake_by(&s->jobs->evictor.next,
                  instant_add(s->jobs->evictor.rested,
                              MS(now.interval.ms / 4)));
    return false;
}

/* Proposes the keyspace's settings, then counts and indexes its keys. Returns
 * true until that is done. */
static bool prepare(struct shard *s, struct replica *r, struct eviction *e,
                    const struct map_keyspace *k, struct effects *fx)
{
    const struct group_keyspace *g = record_of(r, k);

    if (e->p.front != FRONT_PREPARING)
        return false;
    if (!e->p.epoch || !may_scan(s, r, e))
        return true;
    if (g && !g->counting && e->action == EVICTION_COUNT)
        buf_release(&e->p.result); /* the key count is already applied */
    if (!g && tenancy_tell(s, r, k, fx) != STATUS_OK)
        pause_for(s, e, FRONT_MS);
    else if (e->p.result.size)
        propose(s, r, e, buf_slice(&e->p.result), fx);
    else if (g && !g->counting)
        scan(s, e, EVICTION_INDEX, fx);
    else if (g && !s->jobs->evictor.counting)
        scan(s, e, EVICTION_COUNT, fx);
    return true;
}

bool evictor_turn(struct shard *s, struct effects *fx)
{
    struct evictor *j = &s->jobs->evictor;
    bool more = false, opened = j->full;

    if (!instant_reached(s->now, j->next))
        return false;
    j->next = INSTANT_NEVER;
    j->rested = instant_add(s->now, MS(1 + j->n / PER_MS));
    review(s);
    for (unsigned i = 0; i < j->n; i++) {
        const struct replica *r = shard_find(s, j->v[i].group);
        const struct map_keyspace *k =
            map_keyspace_find(s->map, j->v[i].keyspace);
        if (is_wanted(r, k)) {
            update_hand(s, &j->v[i], r, k);
            refresh(&j->v[i], r, k);
        } else {
            j->v[i].p.epoch = 0;
        }
    }
    fit_hands(s);
    j->full = 0;
    for (unsigned i = 0; i < j->n; i++) {
        struct eviction *e = &j->v[i];
        struct replica *r = shard_find(s, e->group);
        const struct map_keyspace *k = map_keyspace_find(s->map, e->keyspace);
        e->full = false;
        e->refusals = 0;
        if (k && k->evict && (!i || e[-1].keyspace != e->keyspace))
            tenancy_update_quotas(s, k);
        if (is_wanted(r, k))
            more |= prepare(s, r, e, k, fx);
        if (is_wanted(r, k) && k->evict)
            more |= evict(s, r, e, k, fx);
        j->full += e->full;
    }
    if (more)
        shard_wake_by(&j->next, instant_add(j->rested, MS(POLL_MS)));
    return opened;
}

void evictor_note(struct shard *s, uint32_t group, uint32_t keyspace,
                  const struct operation *o)
{
    struct eviction *e =
        s->jobs->evictor.uses_bytes ? find(s, group, keyspace) : NULL;

    /* A write that has to wait comes again, which is no second use. */
    if (e && eviction_has_hand(e) && !(e->full && operation_adds(o)))
        hand_note(&e->hand, o);
}

void evictor_reported(struct shard *s, const struct quota_use *u)
{
    struct eviction *e = find(s, u->group, u->keyspace);

    if (e)
        e->p.reported = *u;
}

/* ---- queries ---- */

size_t evictor_bytes(const struct shard *s)
{
    return s->jobs->evictor.uses_bytes;
}

bool evictor_blocks(const struct shard *s, const struct routed *q)
{
    const struct eviction *e =
        s->jobs->evictor.full ? find(s, q->group, q->keyspace) : NULL;

    return e && e->full &&
           (q->operation->op == OP_EVAL || operation_adds(q->operation));
}

uint8_t evictor_refusals(const struct shard *s, uint32_t group,
                         uint32_t keyspace)
{
    const struct eviction *e = find(s, group, keyspace);
    const struct map_keyspace *k = map_keyspace_find(s->map, keyspace);
    const struct quota *q = quotas_find(&s->jobs->tenancy.quotas, keyspace);

    if (!e || !k || e->p.epoch != k->changed)
        return 0;
    /* A recount may have found room since the last plan. */
    return e->refusals & ((!q || q->keys > k->keys_max ? KEYSPACE_NO_KEYS : 0) |
                          (!q || q->bytes > k->bytes_max ? KEYSPACE_NO_BYTES
                                                         : 0));
}

/* Returns the eviction index time of the next key to evict, for the usage
 * report. That time is from the last scan, so it ignores the keys that the scan
 * chose and any added since, which still count in the usage. If there may be
 * such keys, FRONT_NONE (nothing to evict) becomes FRONT_BLOCKED, so that the
 * groups do not refuse writes. */
static uint64_t reported_front(const struct eviction *e,
                               const struct machine *m)
{
    const struct group_keyspace *g = keyspaces_find(&m->keyspaces, e->keyspace);
    const struct progress *p = &e->p;
    const bool may_have_lines =
        p->taken.keys || p->pending < UINT64_MAX ||
        (g && g->lowest_rank < UINT64_MAX) || p->move != m->move.last ||
        p->phase != m->move.phase;

    if (eviction_has_hand(e) && p->front == FRONT_UNKNOWN)
        return FRONT_UNKNOWN + e->hand.lap;
    return may_have_lines ? MIN_OF(p->front, FRONT_BLOCKED) : p->front;
}

void evictor_report(const struct shard *s, const struct replica *r,
                    struct quota_use *u)
{
    const struct eviction *e = find(s, u->group, u->keyspace);

    if (e && e->p.epoch) {
        u->front = reported_front(e, &r->machine);
        u->pledge = e->p.pledge;
    }
}
