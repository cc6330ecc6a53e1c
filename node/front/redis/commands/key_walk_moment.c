/* key_walk_moment.c - makes a walk show one moment, by a snapshot
 * (proto/op/snapshot.h). Each step is one round of the command's parts. An
 * attempt begins with the cheapest step that has not failed yet:
 *
 *   READ, CHECK         the pages are the result; one group needs no CHECK
 *   PIN, CHECK, USE     for more than a page per group, or after a conflict
 *   HOLD, RELEASE, USE  pauses writes until RELEASE, so they cannot starve it
 *
 * Groups ration their pauses, so a loop's listings wait for the next together.
 * Of equal DBSIZEs, only the first asks for one. Its count also answers those
 * that came before its attempt began. */
#include "node/front/redis/commands/key_walk.h"

#include <stdlib.h>
#include <sys/queue.h>

#include "node/front/redis/backpressure.h"
#include "proto/base/path_count.h"
#include "proto/call/listing.h"
#include "proto/levels.h"
#include "proto/op/snapshot.h"
#include "proto/slot_set.h"

enum {
    GENTLE_ATTEMPTS = 2, /* before writers are paused */
    DELAY_MS = 10,
    DOUBLINGS = 7,
    LOST_HOLDS_MAX = 100, /* they outlast an election */
    RECOUNTS_MAX = 4, /* then a count walks the keys of its views */
};

struct attempt {
    enum snapshot_step step; /* 0 while it waits */
    uint64_t began_us, id, keyspace, clock_ms, first_end_ms;
    uint64_t wait_ms; /* that a group has asked for */
    bool has_views, conflict, lost;
};

struct walk_moment {
    const struct redis_cmd *cmd;
    redis_part_of *ask; /* the command's own callbacks */
    redis_gather *gather;
    redis_whole *whole;
    struct attempt now;
    /* A struct snapshot_ref for each of the walk's parts. A HOLD adds the other
     * groups, because it must pause every coordinator. */
    struct buf refs;
    bool large; /* a group has more than a page */
    unsigned conflicts, holds, delays, recounts, lost_holds;
    instant not_before; /* of the next attempt */
    uint64_t arrived_us;
    int64_t count; /* from another DBSIZE, or -1 */
    uint8_t room[SNAPSHOT_REF_BYTES];
    bool queued;
    TAILQ_ENTRY(walk_moment) link;
};

/* The listings of this thread that have needed a pause, the oldest first. */
static _Thread_local TAILQ_HEAD(, walk_moment) queue;

static struct walk_moment *moment_of(const struct redis_cmd *cmd)
{
    return redis_walk_is_listing(cmd) ? ((struct key_walk *)cmd->data)->moment
                                      : NULL;
}

static struct snapshot_ref *ref_of(const struct walk_moment *m, uint32_t part)
{
    return (struct snapshot_ref *)(void *)m->refs.data + part;
}

static uint32_t count_refs(const struct walk_moment *m)
{
    return (uint32_t)(m->refs.size / sizeof(struct snapshot_ref));
}

/* ---- requests ---- */

static void ask(struct redis_cmd *cmd, uint32_t i, struct operation *o)
{
    const struct key_walk *w = cmd->data;
    struct walk_moment *m = w->moment;
    struct snapshot_ref ref = *ref_of(m, i);

    m->ask(cmd, i < w->n ? i : 0, o);
    if (m->now.step == SNAPSHOT_READ && w->n == 1)
        return;
    ref.step = m->now.step;
    ref.node = ref.step <= SNAPSHOT_DROP ? ref.node : 0;
    ref.id = m->now.id;
    ref.user = LISTING_USER;
    ref.clock = m->now.clock_ms;
    o->key = slice_str("-");
    snapshot_attach(o, &ref, m->room);
}

/* Releases the attempt's views, and ends its pause of writes. Transactions
 * across groups stay paused unless `resume` is set. */
static void drop_views(struct redis_cmd *cmd, struct walk_moment *m,
                       bool resume)
{
    struct redis_client *c = cmd->client;
    char name[REDIS_KEYSPACE_SIZE];

    resume &= m->now.step == SNAPSHOT_HOLD; /* a RELEASE has done it */
    m->now.step = SNAPSHOT_DROP;
    for (uint32_t i = 0; m->now.has_views && i < count_refs(m); i++) {
        struct request q = {
            .from = {origin_conn(c->generation, c->place, FRONTEND_REDIS),
                     UINT64_MAX, REDIS_TAG_NOBODY},
            .keyspace = redis_keyspace_in(c->door->l, cmd->database, name),
            .deadline = instant_add(node_now(), MS(REDIS_GIVE_UP_MS))};
        ref_of(m, i)->version = resume;
        ask(cmd, i, &q.operation);
        redis_hurry(c->door);
        authorize_internal(c->door->l, &q, node_now());
    }
    m->now.has_views = false;
}

/* ---- replies ---- */

bool redis_walk_is_lost(const struct redis_cmd *cmd, uint32_t part,
                        enum status why)
{
    const struct walk_moment *m = moment_of(cmd);

    if (!m || why == STATUS_BUSY || !redis_was_not_executed(why))
        return m && why == STATUS_COMPACTED;
    return m->now.step == SNAPSHOT_HOLD ||
           (m->now.step == SNAPSHOT_USE &&
            ref_of(m, part)->node !=
                shard_leader_node(cmd->client->door->l->shard,
                                  ref_of(m, part)->group));
}

/* Notes a group's state in the first round. */
static void take_state(struct walk_moment *m, uint32_t part,
                       const struct operation_reply *r, uint64_t clock_ms)
{
    ref_of(m, part)->group = (uint32_t)(r->argument >> 32);
    ref_of(m, part)->version = r->version;
    m->now.clock_ms = MAX_OF(m->now.clock_ms, clock_ms);
}

static bool take_page(struct redis_cmd *cmd, uint32_t part,
                      const struct operation_reply *r)
{
    struct walk_moment *m = moment_of(cmd);
    struct scan_page page;

    if (!m->gather(cmd, part, r))
        return false;
    if (r->status != STATUS_OK || scan_page_decode(r->value, &page))
        return true;
    if (m->now.step == SNAPSHOT_READ) {
        take_state(m, part, r, page.clock_ms);
        m->now.first_end_ms = MIN_OF(m->now.first_end_ms, r->expire_at);
        m->large |= page.next.size != 0;
        cmd->repeat &= !m->large;
        return true;
    }
    /* The database is gone, or the tally has left the view behind. */
    m->now.lost |= !page.index ||
                   (cmd->what->start == redis_dbsize && cmd->repeat &&
                    !m->large && m->recounts++ < RECOUNTS_MAX);
    cmd->repeat &= !m->now.lost;
    return true;
}

/* The reply is then an empty page (reply/results.c). */
static bool lacks_database(const struct attempt *a,
                           const struct operation_reply *r)
{
    if (r->status != STATUS_OK || a->step <= SNAPSHOT_READ ||
        a->step == SNAPSHOT_RELEASE)
        return false;
    return !r->argument ||
           (a->step != SNAPSHOT_CHECK && r->value.size != 4 + SLOT_SET_BYTES);
}

static bool gather(struct redis_cmd *cmd, uint32_t part,
                   const struct operation_reply *r)
{
    struct key_walk *w = cmd->data;
    struct walk_moment *m = w->moment;
    struct attempt *a = &m->now;

    if (r->status == STATUS_OK && r->argument) { /* it may be a new database */
        a->lost |= a->keyspace && a->keyspace != (uint32_t)r->argument + 1ull;
        a->keyspace = (uint32_t)r->argument + 1ull;
    }
    if (redis_walk_is_lost(cmd, part, r->status) || lacks_database(a, r)) {
        a->lost = true;
    } else if (r->status == STATUS_NOT_MET && !r->expire_at &&
               (a->step < SNAPSHOT_HOLD ||
                !map_group_find(shard_map(cmd->client->door->l->shard),
                                ref_of(m, part)->group))) {
        w->unknown = w->cover.moved = true;
    } else if (r->status == STATUS_NOT_MET) {
        a->conflict = true;
        a->wait_ms = MAX_OF(a->wait_ms, r->expire_at);
    } else if (a->step == SNAPSHOT_READ || a->step == SNAPSHOT_USE) {
        return take_page(cmd, part, r);
    } else if (r->status != STATUS_OK || a->step == SNAPSHOT_RELEASE) {
        return r->status == STATUS_OK;
    } else {
        if (a->step != SNAPSHOT_CHECK) {
            take_state(m, part, r, r->clock);
            ref_of(m, part)->node = get_u32(r->value.data);
        }
        if (part < w->n)
            redis_walk_cover(w, part, r->expire_at);
    }
    return true;
}

/* ---- attempts ---- */

static void add_ref(struct walk_moment *m, uint32_t group)
{
    for (uint32_t i = 0; i < count_refs(m); i++)
        if (ref_of(m, i)->group == group)
            return;
    buf_append(&m->refs, &(struct snapshot_ref){.group = group},
               sizeof(struct snapshot_ref));
}

static bool is_same_count(const struct redis_cmd *a, const struct redis_cmd *b)
{
    return a->what->start == redis_dbsize && b->what == a->what &&
           a->client->door == b->client->door && a->database == b->database &&
           ((struct key_walk *)a->data)->ownership ==
               ((struct key_walk *)b->data)->ownership;
}

/* Queues a listing that needs a pause. Returns true if another counts for it.
 * Separate attempts would each use up the time of some groups in vain. */
static bool follows(struct walk_moment *m)
{
    if (TAILQ_EMPTY(&queue))
        TAILQ_INIT(&queue);
    if (!m->queued)
        TAILQ_INSERT_TAIL(&queue, m, link);
    m->queued = true;
    for (const struct walk_moment *x = TAILQ_FIRST(&queue); x != m;
         x = TAILQ_NEXT(x, link)) {
        if (redis_first_without_room(x->cmd->client))
            continue; /* it waits for its client to read */
        if (x->count < 0 && is_same_count(x->cmd, m->cmd))
            return true;
        if (x->cmd->client->door == m->cmd->client->door)
            m->not_before.ms = MAX_OF(m->not_before.ms, x->not_before.ms);
    }
    return false;
}

static void begin_attempt(struct redis_cmd *cmd)
{
    const struct key_walk *w = cmd->data;
    struct walk_moment *m = w->moment;
    struct redis *d = cmd->client->door;
    const struct cluster_map *map = shard_map(d->l->shard);
    const bool holds = m->conflicts >= GENTLE_ATTEMPTS && w->n > 1;

    if (((holds && follows(m)) ||
         !instant_reached(node_now(), m->not_before)) &&
        !redis_refuses(d)) {
        m->now = (struct attempt){0};
        cmd->n_parts = 0;
        return;
    }
    m->now = (struct attempt){.step = holds          ? SNAPSHOT_HOLD
                                      : m->conflicts ? SNAPSHOT_PIN
                                                     : SNAPSHOT_READ,
                              .began_us = node_now_us().us,
                              .id = rng_next(&d->rng),
                              .first_end_ms = UINT64_MAX,
                              .has_views = m->conflicts};
    buf_clear(&m->refs);
    for (uint32_t i = 0; i < w->n; i++)
        add_ref(m, w->v[i].group);
    for (unsigned i = 0; holds && i < map->n_groups; i++)
        if (redis_has(cmd->client, 0, &map->groups[i], false))
            add_ref(m, map->groups[i].id);
    cmd->n_parts = count_refs(m);
}

/* A HOLD that meets a transaction has paused the coordinators, so the next
 * follows soon. Other delays may double, so that all groups have saved enough
 * pause time at once. Some stay short, or newer listings would always win. */
static enum redis_more retry(struct redis_cmd *cmd, struct walk_moment *m)
{
    const struct attempt a = m->now;
    const bool soon = !a.lost && !a.wait_ms;
    const bool held = a.step == SNAPSHOT_HOLD || a.step == SNAPSHOT_RELEASE;

    drop_views(cmd, m, !soon);
    /* No timeout ends this if the silent group is outside the walk. */
    if (a.lost && a.step == SNAPSHOT_HOLD && ++m->lost_holds > LOST_HOLDS_MAX) {
        cmd->failed = STATUS_UNAVAILABLE;
        return REDIS_DONE;
    }
    if (a.wait_ms) {
        struct rng *rng = &cmd->client->door->rng;
        const uint64_t doublings =
            rng_below(rng, MIN_OF(m->delays, (unsigned)DOUBLINGS) + 1);
        m->not_before = instant_add(
            node_now(), MS(a.wait_ms + rng_below(rng, DELAY_MS << doublings)));
        m->delays++;
    }
    m->holds = soon && held ? m->holds + 1 : 0;
    m->conflicts = a.lost ? 0 : m->conflicts + 1;
    m->large &= !a.lost;
    redis_walk_rewind(cmd);
    begin_attempt(cmd);
    return soon && !held && m->now.step ? REDIS_MORE : REDIS_LATER;
}

uint64_t redis_walk_delay_ms(const struct redis_cmd *cmd)
{
    const struct walk_moment *m = moment_of(cmd);

    return m && m->holds && !cmd->issued
               ? 1u << MIN_OF(m->holds / 2, (unsigned)DOUBLINGS)
               : UINT64_MAX;
}

/* Returns the step after a successful round, or 0 if the result is there. */
static enum snapshot_step next_step(const struct key_walk *w)
{
    switch (w->moment->now.step) {
    case SNAPSHOT_READ:
        return w->n > 1 && w->there && !w->moment->large ? SNAPSHOT_CHECK : 0;
    case SNAPSHOT_PIN:
        return w->n > 1 ? SNAPSHOT_CHECK : SNAPSHOT_USE;
    case SNAPSHOT_HOLD:
        return SNAPSHOT_RELEASE;
    case SNAPSHOT_USE:
        return 0;
    default:
        return w->moment->now.has_views ? SNAPSHOT_USE : 0;
    }
}

static void share_count(const struct walk_moment *m)
{
    struct walk_moment *x;

    TAILQ_FOREACH(x, &queue, link)
        if (x->arrived_us < m->now.began_us && is_same_count(x->cmd, m->cmd))
            x->count = m->cmd->sum;
}

static void end_round(struct redis_cmd *cmd, enum redis_more *more)
{
    const struct key_walk *w = cmd->data;
    struct walk_moment *m = w->moment;
    struct attempt *a = &m->now;
    const bool moved = w->cover.moved || (!a->conflict && !a->lost &&
                                          !redis_walk_is_whole(w));

    /* Only views have several pages of one moment, which a SCAN does not need.
     * And only they can expire a key by another group's time. */
    if (a->step == SNAPSHOT_READ && m->large)
        a->conflict |= cmd->what->start != redis_scan;
    else if (a->step == SNAPSHOT_READ && next_step(w))
        a->conflict |= a->first_end_ms <= a->clock_ms;
    if (!moved && (a->conflict || a->lost)) {
        *more = retry(cmd, m);
    } else if (!moved && next_step(w)) {
        a->step = next_step(w);
        cmd->n_parts = a->step == SNAPSHOT_USE ? w->n : count_refs(m);
        *more = REDIS_MORE;
    } else {
        COUNT_PATH(listing_checked, a->step == SNAPSHOT_CHECK);
        COUNT_PATH(listing_of_views, a->step == SNAPSHOT_USE);
        if (!moved)
            share_count(m);
        drop_views(cmd, m, true);
        m->conflicts = m->holds = 0;
        m->large = false;
        m->whole(cmd, more); /* restarts the walk if slots have moved */
        if (*more != REDIS_DONE)
            begin_attempt(cmd);
    }
}

static void whole(struct redis_cmd *cmd, enum redis_more *more)
{
    const struct walk_moment *m = moment_of(cmd);

    if (m->count >= 0) {
        cmd->sum = m->count;
    } else if (m->now.step) {
        end_round(cmd, more);
    } else {
        begin_attempt(cmd);
        *more = m->now.step ? REDIS_MORE : REDIS_LATER;
    }
}

void redis_walk_go(struct redis_cmd *cmd, redis_part_of *part_of,
                   redis_gather *take, redis_joined *joined)
{
    const struct cluster_map *map = shard_map(cmd->client->door->l->shard);
    struct key_walk *w = cmd->data;

    if (map->level < LEVEL_OF_LISTING_STEPS) {
        redis_go_parts(cmd, w->n, part_of, take, joined);
        return;
    }
    w->moment = xmalloc(sizeof *w->moment);
    *w->moment = (struct walk_moment){cmd, part_of, take, cmd->whole,
                                      .arrived_us = node_now_us().us,
                                      .count = -1};
    cmd->whole = whole;
    begin_attempt(cmd);
    redis_go_parts(cmd, cmd->n_parts, ask, gather, joined);
}

void redis_walk_end_moment(struct redis_cmd *cmd)
{
    struct walk_moment *m = moment_of(cmd);

    if (!m)
        return;
    drop_views(cmd, m, true);
    if (m->queued)
        TAILQ_REMOVE(&queue, m, link);
    buf_release(&m->refs);
    free(m);
}
