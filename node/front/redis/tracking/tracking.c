/* tracking.c - turns the groups' changes into invalidations for one event
 * loop's clients; see tracking_private.h. */
#include "node/front/redis/tracking/tracking_private.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/core/budget.h"
#include "node/shell/post.h"
#include "proto/base/log.h"

enum {
    /* How long the groups' changes are still followed when no client uses
     * tracking. This exceeds the time that CLIENT TRACKING ON may wait for the
     * change feeds to start. */
    LINGER_MS = 2 * FEED_STALE_MS,
    TURN_STEPS = 20000,            /* changes and clients per loop iteration */
};

static _Atomic uint64_t keys_max = 1000000;
static struct {
    _Atomic uint64_t clients, keys, items, prefixes;
} totals; /* summed over all event loops */

uint64_t redis_tracking_keys_max(void)
{
    return atomic_load(&keys_max);
}

void redis_tracking_set_keys_max(uint64_t keys)
{
    atomic_store(&keys_max, keys);
}

struct tracking *tracking_state(struct redis *d)
{
    if (!d->tracking) {
        d->tracking = xcalloc(1, sizeof *d->tracking);
        key_table_init(&d->tracking->table, d->seed);
        STAILQ_INIT(&d->tracking->news);
        d->tracking->shared.feed.wait_id = rng_next(&d->rng);
    }
    return d->tracking;
}

struct tracking *tracking_want(struct redis *d)
{
    struct tracking *x = tracking_state(d);

    x->wanted_until = instant_add(node_now(), MS(LINGER_MS));
    if (!x->wanted) {
        x->wanted = true;
        shared_feed_demand(d);
    }
    return x;
}

/* ---- the feed ---- */

uint64_t tracking_keyspace(const struct redis *d, unsigned database)
{
    char name[REDIS_KEYSPACE_SIZE];

    return authorize_keyspace(d->l, redis_keyspace(database, name));
}

bool tracking_cover(struct redis *d, uint32_t database, struct slice prefix)
{
    struct tracking *x = d->tracking;
    const size_t before = x->filter.size;

    if (key_filter_matches(slice_of(x->filter.data, x->covered), database,
                           prefix))
        return true;
    key_filter_add(&x->filter, database, prefix);
    if (!x->filtered)
        x->covered = x->filter.size;
    else if (x->filter.size != before)
        shared_feed_demand(d);
    return !x->filtered;
}

static void drop_first_news(struct tracking *x)
{
    struct feed_news *news = STAILQ_FIRST(&x->news);

    STAILQ_REMOVE_HEAD(&x->news, next);
    x->news_bytes -= news->post.bytes;
    free(news);
}

void tracking_on_news(struct loop *to, struct post *p)
{
    struct feed_news *news = CONTAINER_OF(p, struct feed_news, post);
    struct tracking *x = redis_of(to)->tracking;

    if (news->run != x->run) {
        free(news);
        return;
    }
    /* A loop that cannot keep up must not delay the others. */
    if (x->news_bytes > budget(BUDGET_REDIS_TRACKING) / 4) {
        while (!STAILQ_EMPTY(&x->news))
            drop_first_news(x);
        news->flush = true;
    }
    STAILQ_INSERT_TAIL(&x->news, news, next);
    x->news_bytes += p->bytes;
    redis_hurry(redis_of(to));
}

static void leave_feed(struct redis *d)
{
    struct tracking *x = d->tracking;

    while (!STAILQ_EMPTY(&x->news))
        drop_first_news(x);
    buf_release(&x->filter);
    x->wanted = x->ready = x->filtered = false;
    x->covered = x->unmatched = 0;
    x->run++;
    shared_feed_demand(d);
}

/* ---- invalidations ---- */

static void invalidate_for(struct key_reader *reader,
                           const struct invalidation *x)
{
    if (reader)
        tracker_invalidate(CONTAINER_OF(reader, struct tracker, reader), x);
}

/* Invalidates one changed key. Returns the work done, in steps. */
static int64_t process_change(struct tracking *x, const uint64_t *keyspaces,
                              const struct key_event_row *row)
{
    /* An expiry has the version of the write that triggered it. Clear the
     * version, so that NOLOOP does not take it for the writer's own change. */
    bool expired = row->key_event == KEY_EVENT_EXPIRED ||
                   row->key_event == KEY_EVENT_HEXPIRED;
    struct invalidation change = {INVALIDATE_CHANGED, 0, row->key,
                                  expired ? 0 : row->version};
    struct key_interest *i, *next;
    struct tracked_key *key;
    struct tracker *t;
    int64_t steps = 1;

    while (change.database < REDIS_DATABASES &&
           keyspaces[change.database] != (uint64_t)row->keyspace + 1)
        change.database++;
    if (x->unmatched < TRACKING_UNMATCHED_MAX)
        x->unmatched += !key_filter_matches(buf_slice(&x->filter),
                                            change.database, row->key);
    if (change.database == REDIS_DATABASES)
        return steps;
    x->changed[key_table_hash(&x->table, change.database, row->key) %
               TRACKING_BUCKETS] = ++x->changes;
    key = key_table_find(&x->table, change.database, row->key);
    for (i = key ? LIST_FIRST(&key->interests) : NULL; i; i = next, steps++) {
        next = LIST_NEXT(i, in_key);
        invalidate_for(i->set->reader, &change);
    }
    LIST_FOREACH(t, &x->by_prefix, in_mode) {
        tracker_invalidate(t, &change);
        steps++;
    }
    return steps;
}

static bool is_stale(const struct tracking *x, instant now)
{
    return x->ready && instant_since(now, x->complete).ms >= FEED_STALE_MS;
}

static void flush_all(struct tracking *x, instant now)
{
    static const struct invalidation all = {.cause = INVALIDATE_ALL};
    struct tracker *t;

    x->flushed = now;
    if (x->clients)
        log_info("tracking_flushed", "clients=%" PRIu64 " why=\"%s\"",
                 x->clients,
                 is_stale(x, now) ? "a group is unreachable, or this node lags"
                                  : "changes may have been missed");
    LIST_FOREACH(t, &x->by_key, in_mode)
        tracker_invalidate(t, &all);
    LIST_FOREACH(t, &x->by_prefix, in_mode)
        tracker_invalidate(t, &all);
}

/* Invalidates and forgets the least recently read keys while the tracking table
 * is too large. The byte limit is enforced immediately, and the key limit over
 * several loop iterations. */
static void evict(struct redis *d)
{
    struct key_table *table = &d->tracking->table;
    uint64_t most = redis_tracking_keys_max();
    struct buf name = {0};

    for (unsigned steps = 0; table->bytes > budget(BUDGET_REDIS_TRACKING) ||
                             (most && table->keys.count > most); steps++) {
        const struct tracked_key *key = TAILQ_FIRST(&table->order);
        struct key_interest *i = LIST_FIRST(&key->interests);
        struct key_reader *reader = i->set->reader;
        struct invalidation x = {INVALIDATE_UNTRACKED, key->database, {0}, 0};
        if (steps >= TURN_STEPS &&
            table->bytes <= budget(BUDGET_REDIS_TRACKING)) {
            redis_hurry(d);
            break;
        }
        buf_clear(&name);
        buf_append(&name, key->name, key->size);
        x.key = buf_slice(&name);
        key_table_remove(table, i);
        invalidate_for(reader, &x);
    }
    buf_release(&name);
}

/* ---- INFO ---- */

static void update_totals(struct tracking *x)
{
    const struct tracking_counts now = {x->clients, x->table.keys.count,
                                        x->table.interests.count, x->prefixes};

    if (!memcmp(&now, &x->counted, sizeof now))
        return;
    atomic_fetch_add(&totals.clients, now.clients - x->counted.clients);
    atomic_fetch_add(&totals.keys, now.keys - x->counted.keys);
    atomic_fetch_add(&totals.items, now.items - x->counted.items);
    atomic_fetch_add(&totals.prefixes, now.prefixes - x->counted.prefixes);
    x->counted = now;
}

static void info_line(struct buf *out, const char *name, uint64_t value)
{
    char text[64];
    int n = snprintf(text, sizeof text, "tracking_%s:%" PRIu64 "\r\n", name,
                     value);

    buf_append(out, text, (size_t)n);
}

void redis_tracking_info(struct redis *d, bool stats, struct buf *out)
{
    if (d->tracking)
        update_totals(d->tracking);
    if (!stats) {
        info_line(out, "clients", atomic_load(&totals.clients));
        return;
    }
    info_line(out, "total_keys", atomic_load(&totals.keys));
    info_line(out, "total_items", atomic_load(&totals.items));
    info_line(out, "total_prefixes", atomic_load(&totals.prefixes));
}

/* ---- each loop iteration ---- */

static void resume_paused(struct redis *d)
{
    d->tracking->pauses = false;
    for (uint32_t i = 0; i < d->n_clients; i++)
        if (d->clients[i]->tracker && d->clients[i]->tracker->paused)
            conn_resume(d->clients[i]->conn);
}

static void adopt_state(struct redis *d, const struct feed_news *news,
                        instant now)
{
    struct tracking *x = d->tracking;
    const bool widens = news->covered > x->covered;
    const bool starts = news->ready && !x->ready;

    x->ready = news->ready;
    x->complete = news->complete;
    if (widens) {
        x->covered = news->covered;
        x->widened = ++x->changes;
    }
    if (news->flush)
        flush_all(x, now);
    if (x->pauses && (starts || widens))
        resume_paused(d);
}

/* Turns a limited number of key changes into invalidations. Pauses while
 * another event loop lags, because REDIRECT messages would pile up there. */
static void process_news(struct redis *d, instant now)
{
    struct tracking *x = d->tracking;
    int64_t steps = TURN_STEPS;
    struct key_event_row row;
    struct feed_news *news;

    while ((news = STAILQ_FIRST(&x->news)) && !post_behind(d->l->node)) {
        while (steps > 0 && key_events_next(&news->rest, &row))
            steps -= process_change(x, news->keyspaces, &row);
        if (steps <= 0) {
            redis_hurry(d);
            return;
        }
        adopt_state(d, news, now);
        drop_first_news(x);
    }
}

void redis_tracking_turn(struct redis *d)
{
    struct tracking *x = d->tracking;
    instant now;

    if (!x || !(x->wanted || x->shared.n_demands) || !d->l->shard)
        return;
    now = node_now();
    if (x->shared.n_demands)
        shared_feed_turn(d, now);
    if (!x->wanted)
        return;
    key_table_sweep(&x->table);
    if (x->clients || x->pauses || x->table.dropped)
        x->wanted_until = instant_add(now, MS(LINGER_MS));
    if (instant_reached(now, x->wanted_until)) {
        leave_feed(d);
        update_totals(x);
        return;
    }
    process_news(d, now);
    /* The feed's own flushes do not arrive if this or loop 0 lags. */
    if (is_stale(x, now) && instant_since(now, x->flushed).ms >= FEED_FLUSH_MS)
        flush_all(x, now);
    if (!x->filtered && x->unmatched == TRACKING_UNMATCHED_MAX) {
        x->filtered = true;
        shared_feed_demand(d);
    }
    evict(d);
    for (struct tracker *t = LIST_FIRST(&x->pending), *next; t; t = next) {
        next = LIST_NEXT(t, in_pending);
        tracker_send(t);
    }
    if (x->table.dropped)
        redis_hurry(d);
    update_totals(x);
}
