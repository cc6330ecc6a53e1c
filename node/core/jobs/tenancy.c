/* tenancy.c - what the map says of a keyspace, told to groups.
 *
 * Groups do not look at the map when they apply. So their leader tells them the
 * default time to live of a keyspace and the group's share of its limits
 * (quota.h), before its first command and when they change. */
#include "node/core/jobs/jobs.h"

#include "node/core/request/propose.h"
#include "node/core/shard_state.h"
#include "proto/base/planted.h"
#include "proto/base/sorted.h"
#include "proto/levels.h"
#include "proto/op/keyspace.h"
#include "proto/slot.h"

enum { ASK_EVERY_MS = 20, ROOM_EVERY_MS = 100 };

static bool leads(const struct replica *r)
{
    return r && r->raft && r->role == GROUP_LEADER;
}

/* ---- what groups hold, told and heard ---- */

/* What came with slots that the group has just taken over: their former group
 * may still tell it. */
static struct move_held came(const struct replica *r, uint32_t keyspace)
{
    const struct move *m = &r->machine.move;
    const struct move_held *h =
        m->phase == MOVE_TAKEN
            ? SORTED_FIND(m->held, m->n_held, keyspace, keyspace)
            : NULL;

    return h ? *h : (struct move_held){0};
}

bool tenancy_is_counting(const struct replica *r, const struct map_keyspace *k)
{
    const struct group_keyspace *g =
        k->counted_late ? keyspaces_counted(&r->machine.keyspaces, k->id)
                        : NULL;

    return k->counted_late && (!g || g->counting);
}

/* Gets the slots that the group's usage covers, and returns their number. With
 * `arrived`, they include those that it has taken over. */
static uint32_t counted_slots(const struct machine *m, bool arrived,
                              uint8_t slots[MOVE_SLOT_BYTES])
{
    const bool moving_count =
        m->move.phase == MOVE_OUT || m->move.phase == MOVE_FROZEN ||
        move_leftovers_are_counted(&m->move) ||
        (arrived && m->move.phase == MOVE_TAKEN);
    uint32_t n = 0;

    for (unsigned i = 0; i < MOVE_SLOT_BYTES; i += 8) {
        uint64_t own = get_u64(m->slots + i);
        /* The slots of a finished move stay recorded. */
        uint64_t moving =
            m->move.phase == MOVE_NONE ? 0 : get_u64(m->move.slots + i);
        own = moving_count ? own | moving : own & ~moving;
        put_u64(slots + i, own);
        n += (uint32_t)__builtin_popcountll(own);
    }
    return n;
}

/* What a group that is led here holds, without keys that have just come. */
static struct quota_use use_of(const struct shard *s, const struct replica *r,
                               uint32_t keyspace)
{
    const struct group_keyspace *g =
        keyspaces_find(&r->machine.keyspaces, keyspace);
    const struct group_keyspace *told =
        keyspaces_find(&r->jobs->told, keyspace);
    const struct move_held not_yet = came(r, keyspace);
    struct quota_use u = {.keyspace = keyspace, .group = r->group,
                          .index = r->applied, .heard = s->now};
    uint8_t slots[MOVE_SLOT_BYTES];

    if (g && !g->counting) {
        u.keys = g->keys - MIN_OF(g->keys, not_yet.keys);
        u.bytes = g->bytes - MIN_OF(g->bytes, not_yet.bytes);
    }
    if (g && g->flags & KEYSPACE_RESERVED)
        u.room = amount_plus(keyspaces_unused(g),
                             told ? told->reserve : (struct amount){0});
    evictor_report(s, r, &u);
    if (u.front)
        u.slots = counted_slots(&r->machine, false, slots);
    return u;
}

/* Do several groups share its limits? If its keys live together one has all. */
static bool is_shared(const struct map_keyspace *k)
{
    return k->counted && k->state == KEYSPACE_ACTIVE &&
           !keyspace_is_together(k->id);
}

struct recount *tenancy_recount(const struct shard *s, uint32_t keyspace)
{
    struct quota *q = quotas_find(&s->jobs->tenancy.quotas, keyspace);
    const struct map_keyspace *k =
        q ? map_keyspace_find(s->map, keyspace) : NULL;

    return k && is_shared(k) && s->map->n_groups > 2 &&
                   s->map->level >= LEVEL_OF_SHARED_LIMITS
               ? &q->recount
               : NULL;
}

uint64_t tenancy_checksum(const uint8_t *slots)
{
    uint64_t sum = 0, factor = 1;

    for (unsigned i = 0; i < MOVE_SLOT_BYTES; i += 4) {
        factor *= UINT64_C(0x9e3779b97f4a7c15);
        sum += factor * (slots ? get_u32(slots + i) : UINT32_MAX);
    }
    return sum;
}

struct holding tenancy_holding(const struct shard *s, const struct replica *r,
                              uint32_t keyspace, struct buf *out)
{
    const struct group_keyspace *g =
        keyspaces_find(&r->machine.keyspaces, keyspace);
    const struct quota_use u = use_of(s, r, keyspace);
    struct holding t = {.room = keyspaces_unused(g)};
    uint8_t slots[MOVE_SLOT_BYTES];

    quota_use_begin(out, false);
    quota_use_add(out, 0, &u);
    counted_slots(&r->machine, true, slots);
    t.slots = tenancy_checksum(slots);
    if (g && !g->counting)
        t.used = (struct amount){g->keys, g->bytes};
    return t;
}

/* All that this shard has to tell, at most QUOTA_ROWS_MAX lines: the next ones
 * the next time. */
static void tell_uses(struct shard *s, bool ask)
{
    struct tenancy *t = &s->jobs->tenancy;
    struct buf body = {0};
    unsigned rows = 0, left = s->map->n_keyspaces;

    quota_use_begin(&body, ask);
    for (; left && rows < QUOTA_ROWS_MAX; left--, t->next_keyspace++) {
        const struct map_keyspace *k =
            &s->map->keyspaces[t->next_keyspace % s->map->n_keyspaces];
        for (unsigned i = 0; is_shared(k) && i < s->n_replicas; i++) {
            struct quota_use u = use_of(s, s->replicas[i], k->id);
            if (!u.group || !leads(s->replicas[i]))
                continue;
            quotas_heard(&t->quotas, &u);
            evictor_reported(s, &u);
            quota_use_add(&body, 0, &u);
            rows++;
            t->review |= t->unreported && !k->evict;
        }
    }
    if (t->review)
        shard_wake_by(&t->next_recount, s->now);
    if (rows || ask)
        fanout_to_all(s, ITEM_USE, buf_slice(&body));
    buf_release(&body);
    /* Caches count a group as silent unless it reports in each interval. */
    t->unreported -= MIN_OF(t->unreported, s->map->n_keyspaces - left);
    if (t->unreported && s->jobs->evictor.n)
        tenancy_tell_within(s, MS(ASK_EVERY_MS));
}

void tenancy_tell_within(struct shard *s, duration interval)
{
    if (interval.ms < GOSSIP_EVERY_MS)
        shard_wake_by(&s->jobs->tenancy.next,
                      (instant){(s->now.ms / interval.ms + 1) * interval.ms});
}

/* Soon, but not more often than every ASK_EVERY_MS. */
void tenancy_tell_soon(struct shard *s, bool ask)
{
    struct tenancy *t = &s->jobs->tenancy;

    t->ask |= ask;
    shard_wake_by(&t->next, instant_add(t->told_at, MS(ASK_EVERY_MS)));
}

void tenancy_turn(struct shard *s, bool regular)
{
    struct tenancy *t = &s->jobs->tenancy;

    if (!regular && !instant_reached(s->now, t->next))
        return;
    if (regular)
        t->unreported = s->map->n_keyspaces;
    t->next = INSTANT_NEVER;
    tell_uses(s, t->ask);
    t->ask = false;
    t->told_at = s->now;
}

void tenancy_applied(struct shard *s, struct replica *r)
{
    if (!r->jobs->report_index || r->applied < r->jobs->report_index)
        return;
    r->jobs->report_index = 0;
    tell_uses(s, false);
}

bool tenancy_on_use(struct shard *s, struct slice body)
{
    struct quota_use u;
    struct reader rest;
    uint32_t n;
    bool ask;

    if (!quota_use_decode(body, &ask, &n, &rest))
        return false;
    while (reader_left(&rest)) {
        const struct map_keyspace *k;
        quota_use_read(&rest, &u);
        if (u.keyspace == QUOTA_KNOWS) {
            spread_heard(s, u.group, u.index);
            continue;
        }
        u.heard = s->now;
        k = map_keyspace_find(s->map, u.keyspace);
        if (k && is_shared(k) && map_group_find(s->map, u.group))
            quotas_heard(&s->jobs->tenancy.quotas, &u);
    }
    evictor_wake(s);
    if (ask) {
        tenancy_tell_soon(s, false);
        spread_asked(s);
    }
    return true;
}

void tenancy_map(struct shard *s)
{
    struct quotas *q = &s->jobs->tenancy.quotas;

    for (unsigned i = q->n; i-- > 0;) {
        uint32_t id = q->v[i].keyspace;
        const struct map_keyspace *k = map_keyspace_find(s->map, id);
        if (!k || !is_shared(k))
            quotas_forget(q, id);
    }
    for (unsigned i = 0; i < q->n; i++)
        for (unsigned k = q->v[i].n; k-- > 0;)
            if (!map_group_find(s->map, q->v[i].v[k].group))
                quotas_forget_group(q, q->v[i].v[k].group);
}

/* ---- shares ---- */

/* Groups that nothing is known of. */
static unsigned unknown_of(const struct shard *s, const struct quota *q)
{
    unsigned groups = s->map->n_groups - 1;

    return groups - MIN_OF(q->n, groups);
}

static uint8_t flags_of(const struct map_keyspace *k)
{
    return !k->counted       ? KEYSPACE_UNCOUNTED
           : k->counted_late ? KEYSPACE_COUNTED_LATE
                             : 0;
}

/* Returns the settings of `k`, without limits. */
static struct keyspace_limits settings_of(const struct map_keyspace *k)
{
    return (struct keyspace_limits){.keyspace = k->id, .changed = k->changed,
                                    .flags = flags_of(k),
                                    .stream_ms = k->stream_ms,
                                    .stream_content = k->stream_content,
                                    .default_ttl_ms = k->default_ttl_ms};
}

/* After look_around(). */
static struct keyspace_limits share_of(struct shard *s, struct replica *r,
                                       const struct map_keyspace *k)
{
    const struct quota *q = quotas_find(&s->jobs->tenancy.quotas, k->id);
    const struct quota_use *was = quota_of(q, r->group);
    const struct group_keyspace *g =
        keyspaces_find(&r->machine.keyspaces, k->id);
    struct quota_ask a = {.groups = s->map->n_groups - 1,
                          .unknown = unknown_of(s, q),
                          .waiting = quota_is_new(q, s->now)};
    struct keyspace_limits l = settings_of(k);

    if (k->keys_max) {
        a.limit = k->keys_max;
        a.own = g ? g->keys : 0;
        a.others = q->keys - was->keys;
        a.wanted = g ? g->wanted_keys : 0;
        l.keys_max = quota_share(&a, &l.keys_most);
        l.flags |= l.keys_most > l.keys_max ? KEYSPACE_MORE_KEYS : 0;
        l.flags |= l.keys_max ? 0 : KEYSPACE_NO_KEYS;
    }
    if (k->bytes_max) {
        a.limit = k->bytes_max;
        a.own = g ? g->bytes : 0;
        a.others = q->bytes - was->bytes;
        a.wanted = g ? g->wanted_bytes : 0;
        l.bytes_max = quota_share(&a, &l.bytes_most);
        l.flags |= l.bytes_most > l.bytes_max ? KEYSPACE_MORE_BYTES : 0;
        l.flags |= l.bytes_max ? 0 : KEYSPACE_NO_BYTES;
    }
    return l;
}

/* Was every other group heard of since, or is it silent? */
static bool all_heard(struct shard *s, const struct replica *r,
                      const struct map_keyspace *k, instant since)
{
    const struct quota *q = quotas_find(&s->jobs->tenancy.quotas, k->id);

    for (unsigned i = 1; i < s->map->n_groups; i++) {
        uint32_t group = s->map->groups[i].id;
        if (group != r->group && !leads(shard_find(s, group)) &&
            !quota_is_heard(q, group, since, s->now))
            return false;
    }
    return true;
}

/* Is a share to be raised: less than half of what it would leave is left? */
static bool is_short(uint64_t use, uint64_t told, uint64_t now)
{
    return now > told && told < use + (now - use + 1) / 2;
}

/* Is what is wanted not to be had any more? */
static bool is_vain(uint64_t told, uint64_t now, uint64_t wanted)
{
    return now < told && wanted > now;
}

enum news {
    NEWS_NONE,
    NEWS_LATER, /* not yet */
    NEWS_NOW,
};

/* Is there something else to tell the group than it was told? */
static enum news news_of(struct shard *s, struct replica *r,
                         const struct map_keyspace *k,
                         const struct group_keyspace *told,
                         const struct keyspace_limits *l)
{
    const struct group_keyspace *g =
        keyspaces_find(&r->machine.keyspaces, k->id);
    uint64_t keys = g ? g->wanted_keys : 0, bytes = g ? g->wanted_bytes : 0;
    bool wanted = keys || bytes;
    bool less = l->keys_max < told->keys_max || l->bytes_max < told->bytes_max;
    bool raise = is_short(g ? g->keys : 0, told->keys_max, l->keys_max) ||
                 is_short(g ? g->bytes : 0, told->bytes_max, l->bytes_max) ||
                 (wanted && (l->keys_max > told->keys_max ||
                             l->bytes_max > told->bytes_max));
    bool other = l->flags != told->flags ||
                 is_vain(told->keys_most, l->keys_most, keys) ||
                 is_vain(told->bytes_most, l->bytes_most, bytes);
    /* Others delete: nobody here may want it. */
    bool room = l->keys_most > told->keys_most ||
                l->bytes_most > told->bytes_most;
    bool due = raise || less || other ||
               (room && instant_since(s->now, told->told_at).ms >=
                            ROOM_EVERY_MS);

    if (due && all_heard(s, r, k, told->told_at))
        return NEWS_NOW;
    if (wanted)
        tenancy_tell_soon(s, true);
    if (less && !raise)
        return NEWS_NOW;
    return due || room ? NEWS_LATER : NEWS_NONE;
}

/* What the groups led here hold, exactly. */
static void look_around(struct shard *s, uint32_t keyspace)
{
    for (unsigned i = 0; i < s->n_replicas; i++)
        if (s->replicas[i]->group && leads(s->replicas[i])) {
            struct quota_use u = use_of(s, s->replicas[i], keyspace);
            quotas_heard(&s->jobs->tenancy.quotas, &u);
        }
}

void tenancy_update_quotas(struct shard *s, const struct map_keyspace *k)
{
    if (is_shared(k))
        look_around(s, k->id);
}

/* Is it time to look whether its share is still right? Seldom. */
static bool is_to_be_looked_at(struct shard *s, const struct replica *r,
                               const struct group_keyspace *told)
{
    const struct quota *q = quotas_find(&s->jobs->tenancy.quotas, told->id);
    const struct group_keyspace *g =
        keyspaces_find(&r->machine.keyspaces, told->id);

    return (g && (g->wanted_keys || g->wanted_bytes)) ||
           (q && q->changes != told->looked_changes &&
            s->now.ms != told->looked_at.ms);
}

/* What was looked at. What is still to be told, or changes with time alone, is
 * to be looked at again. */
static uint64_t looked(const struct shard *s, const struct quota *q,
                       enum news news)
{
    bool waits = unknown_of(s, q) && quota_is_new(q, s->now);

    return waits || news != NEWS_NONE ? UINT64_MAX : q->changes;
}

static bool propose(struct shard *s, struct replica *r,
                    const struct keyspace_limits *l, struct effects *fx)
{
    const bool reserved = l->flags & KEYSPACE_RESERVED;
    struct operation o = {.op = OP_KEYSPACE,
                          .argument = reserved ? l->keyspace : 0};
    struct buf value = {0};
    bool ok;

    keyspace_limits_encode(l, &value);
    o.value = buf_slice(&value);
    ok = propose_own(s, r, &o, reserved ? RECEIVER_RECOUNT : RECEIVER_SPREAD,
                     fx);
    buf_release(&value);
    if (ok)
        keyspaces_limit(&r->jobs->told, l);
    return ok;
}

/* The limits of a counted keyspace, ahead of its first command here, and again
 * when its share has changed. */
static enum status tell_limits(struct shard *s, struct replica *r,
                               const struct map_keyspace *k,
                               struct effects *fx)
{
    struct group_keyspace *told = keyspaces_find(&r->jobs->told, k->id);
    bool first =
        !told || told->changed < k->changed || told->flags & KEYSPACE_RESERVED;
    enum news news = NEWS_NOW;
    const struct quota *q;
    struct keyspace_limits l;

    if (!first && !is_to_be_looked_at(s, r, told))
        return STATUS_OK;
    look_around(s, k->id);
    q = quotas_find(&s->jobs->tenancy.quotas, k->id);
    l = share_of(s, r, k);
    if (!first) {
        news = news_of(s, r, k, told, &l);
        told->looked_at = s->now;
        told->looked_changes = looked(s, q, news);
    }
    if (news != NEWS_NOW)
        return STATUS_OK;
    if (!propose(s, r, &l, fx))
        return STATUS_BUSY;
    told = keyspaces_find(&r->jobs->told, k->id);
    told->looked_at = s->now;
    told->looked_changes = looked(s, q, NEWS_NONE);
    told->told_at = s->now;
    return STATUS_OK;
}

bool tenancy_reserve(struct shard *s, struct replica *r,
                     const struct map_keyspace *k, struct amount more,
                     struct amount most, bool drops, struct effects *fx)
{
    struct keyspace_limits l = settings_of(k);
    struct recount *c = tenancy_recount(s, k->id);

    l.keys_max = more.keys;
    l.bytes_max = more.bytes;
    l.keys_most = most.keys;
    l.bytes_most = most.bytes;
    l.drops = drops;
    l.flags |= KEYSPACE_RESERVED | (k->keys_max ? KEYSPACE_NO_KEYS : 0) |
               (k->bytes_max ? KEYSPACE_NO_BYTES : 0) |
               (most.keys ? KEYSPACE_MORE_KEYS : 0) |
               (most.bytes ? KEYSPACE_MORE_BYTES : 0);
    c->unapplied++; /* first, as the reply may come at once */
    if (propose(s, r, &l, fx))
        return true;
    c->unapplied--;
    return false;
}

/* Only a recount adds to a reservation, and only its writes meet its `most`. */
static enum status tell_reserved(struct shard *s, struct replica *r,
                                 const struct map_keyspace *k,
                                 struct effects *fx)
{
    const struct group_keyspace *told = keyspaces_find(&r->jobs->told, k->id);
    const struct amount limit = {k->keys_max, k->bytes_max};

    if (told && told->changed >= k->changed &&
        told->flags & KEYSPACE_RESERVED &&
        (recount_covers_all(tenancy_recount(s, k->id)) ||
         PLANTED(REFUSED_BY_REPORTS) ||
         (told->keys_most == limit.keys && told->bytes_most == limit.bytes)))
        return STATUS_OK;
    return tenancy_reserve(s, r, k, (struct amount){0}, limit, false, fx)
               ? STATUS_OK
               : STATUS_BUSY;
}

void tenancy_tell_again(struct replica *r)
{
    keyspaces_clear(&r->jobs->told);
}

/* ---- all of it ---- */

/* Has the group been told this, or something newer? It has also what earlier
 * leaders told. */
static bool is_told(const struct keyspaces *k, const struct map_keyspace *what)
{
    const struct group_keyspace *g = keyspaces_find(k, what->id);

    return g && g->changed >= what->changed;
}

/* Records of a backup may bring a default TTL that its manifest, and so the
 * map, does not have. */
static bool has_stray_ttl(const struct replica *r, const struct map_keyspace *k)
{
    const struct group_keyspace *g =
        keyspaces_find(&r->machine.keyspaces, k->id);

    return g && !g->changed && g->default_ttl_ms != k->default_ttl_ms;
}

/* The default time to live of a keyspace whose keys nobody counts; the limits
 * of one that is in one group: they are the group's. */
static enum status tell_whole(struct shard *s, struct replica *r,
                              const struct map_keyspace *k, struct effects *fx)
{
    struct keyspace_limits l = {
        .keyspace = k->id,
        .changed = MAX_OF(k->changed, UINT64_C(1)), /* the log takes no 0 */
        .flags = flags_of(k),
        .keys_max = k->keys_max, .bytes_max = k->bytes_max,
        .keys_most = k->keys_max, .bytes_most = k->bytes_max,
        .stream_ms = k->stream_ms,
        .stream_content = k->stream_content,
        .default_ttl_ms = k->default_ttl_ms};

    if (is_told(&r->jobs->told, k) ||
        (is_told(&r->machine.keyspaces, k) && !has_stray_ttl(r, k)))
        return STATUS_OK;
    return propose(s, r, &l, fx) ? STATUS_OK : STATUS_BUSY;
}

/* A keyspace that evicts has no shares (evictor.h). */
static enum status tell_policy(struct shard *s, struct replica *r,
                               const struct map_keyspace *k, struct effects *fx)
{
    const struct group_keyspace *g = keyspaces_find(&r->jobs->told, k->id);
    const struct keyspace_limits l = {
        .keyspace = k->id, .changed = k->changed,
        .evict = k->evict == EVICT_UNUSED ? EVICT_OLDEST : k->evict,
        .flags = flags_of(k) | evictor_refusals(s, r->group, k->id),
        .stream_ms = k->stream_ms,
        .stream_content = k->stream_content,
        .keys_max = k->keys_max, .bytes_max = k->bytes_max,
        .default_ttl_ms = k->default_ttl_ms};

    if (!g)
        g = keyspaces_find(&r->machine.keyspaces, k->id);
    if (g && (g->changed > l.changed ||
              (g->changed == l.changed && g->flags == l.flags)))
        return STATUS_OK;
    return propose(s, r, &l, fx) ? STATUS_OK : STATUS_BUSY;
}

enum status tenancy_tell(struct shard *s, struct replica *r,
                         const struct map_keyspace *k, struct effects *fx)
{
    if (k->evict)
        return tell_policy(s, r, k, fx);
    if (is_shared(k) && !quotas_find(&s->jobs->tenancy.quotas, k->id))
        look_around(s, k->id);
    if (tenancy_recount(s, k->id))
        return tell_reserved(s, r, k, fx);
    if (k->counted && !keyspace_is_together(k->id) &&
        !tenancy_is_counting(r, k))
        return tell_limits(s, r, k, fx);
    return k->counted || k->default_ttl_ms || k->altered || has_stray_ttl(r, k)
               ? tell_whole(s, r, k, fx)
               : STATUS_OK;
}

enum status tenancy_admit(struct shard *s, struct replica *r,
                          uint32_t keyspace, struct effects *fx)
{
    const struct map_keyspace *k = map_keyspace_find(s->map, keyspace);

    if (!k && !map_keyspace_given(s->map, keyspace))
        return STATUS_UNAVAILABLE; /* the sender has a newer map */
    if (!k || k->state != KEYSPACE_ACTIVE ||
        keyspaces_is_purged(&r->machine.keyspaces, keyspace))
        return STATUS_NO_KEYSPACE;
    return tenancy_tell(s, r, k, fx);
}

void tenancy_room(const struct shard *s, const struct replica *r,
                  uint32_t keyspace, uint64_t *keys, uint64_t *bytes)
{
    const struct map_keyspace *k = map_keyspace_find(s->map, keyspace);
    const struct quota *q = quotas_find(&s->jobs->tenancy.quotas, keyspace);
    const struct quota_use *was = q ? quota_of(q, r->group) : NULL;
    struct quota_use all = use_of(s, r, keyspace);

    if (k && k->evict) {
        uint8_t refusals = evictor_refusals(s, r->group, keyspace);
        *keys = refusals & KEYSPACE_NO_KEYS ? 0 : *keys;
        *bytes = refusals & KEYSPACE_NO_BYTES ? 0 : *bytes;
        return;
    }
    if (tenancy_recount(s, keyspace))
        return; /* the coordinator has its own */
    if (q) {
        all.keys += q->keys - (was ? was->keys : 0);
        all.bytes += q->bytes - (was ? was->bytes : 0);
    }
    if (k && k->keys_max)
        *keys = MIN_OF(*keys, k->keys_max - MIN_OF(all.keys, k->keys_max));
    if (k && k->bytes_max)
        *bytes = MIN_OF(*bytes, k->bytes_max - MIN_OF(all.bytes, k->bytes_max));
}
