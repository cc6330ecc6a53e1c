/* feed.c - see feed.h. */
#include "node/front/redis/feed/feed.h"

#include <stdlib.h>

#include "proto/base/sorted.h"

struct feed_group *feed_group_find(const struct feed *f, uint32_t id)
{
    return SORTED_FIND(f->groups, f->n, id, id);
}

void feed_stop(struct feed *f)
{
    for (unsigned i = 0; i < f->n; i++)
        buf_release(&f->groups[i].rows);
    free(f->groups);
    buf_release(&f->filter);
    event_order_release(&f->order);
    *f = (struct feed){.ordered = f->ordered, .wait_id = f->wait_id,
                       .run = f->run + 1};
}

void feed_set_filter(struct feed *f, bool filtered, struct slice filter)
{
    /* Replies in flight may omit too much, so repeat their requests. */
    if (f->filtered &&
        (!filtered || !slice_equal(buf_slice(&f->filter), filter))) {
        f->run++;
        for (unsigned i = 0; i < f->n; i++) {
            f->groups[i].asked[FEED_CHANGES] = f->groups[i].rows.size != 0;
            f->groups[i].asked[FEED_PROBE] = false;
        }
    }
    f->filtered = filtered;
    buf_clear(&f->filter);
    buf_append(&f->filter, filter.data, filter.size);
}

static void set_removed(struct feed *f, uint32_t id, uint64_t position)
{
    f->removed[id % GROUP_COUNT_MAX].id = id;
    f->removed[id % GROUP_COUNT_MAX].position = position;
}

void feed_follow(struct feed *f, const struct cluster_map *map, instant now)
{
    struct feed_group *groups = xcalloc(map->n_groups, sizeof *groups);
    unsigned n = 0;

    if (!f->ordered && f->groups && f->recovered != map->recovered) {
        feed_stop(f); /* start over: a recovered group may reuse versions */
        f->gap = true;
    }
    if (!f->groups)
        f->started = now;
    for (unsigned i = 0; i < map->n_groups; i++) {
        uint32_t id = map->groups[i].id;
        const struct feed_group *old = feed_group_find(f, id);
        bool is_new = f->groups || map->groups[i].state == GROUP_BORN;
        if (old)
            groups[n++] = *old;
        else if (id)
            groups[n++] = (struct feed_group){
                .id = id, .complete = now,
                .position = f->ordered && is_new ? 0 : AWAIT_FROM_NOW};
    }
    for (unsigned i = 0; i < f->n; i++)
        if (!map_group_find(map, f->groups[i].id)) {
            buf_release(&f->groups[i].rows);
            set_removed(f, f->groups[i].id, f->groups[i].position);
            f->gap = true;
        }
    free(f->groups);
    f->groups = groups;
    f->n = n;
    f->epoch = map->epoch;
    f->recovered = map->recovered;
    f->next_group = map->next_group;
}

bool feed_has_started(const struct feed *f, instant now)
{
    for (unsigned i = 0; i < f->n; i++)
        if (f->groups[i].position == AWAIT_FROM_NOW)
            return instant_since(now, f->started).ms >= FEED_STALE_MS;
    return f->groups;
}

/* ---- requests ---- */

/* Returns true if the feed may read on in `g`. Where `g` took over slots, it
 * must first read their former group up to the move, to keep each key's events
 * in order. Records a loss if that group was removed too early. */
static bool pass_mark(struct feed *f, struct feed_group *g)
{
    const unsigned at = g->former % GROUP_COUNT_MAX;
    const struct feed_group *former;

    if (!f->ordered || !g->former)
        return true;
    former = feed_group_find(f, g->former);
    if (former ? former->position < g->until : g->former >= f->next_group)
        return false;
    event_order_mark(&f->order, g->id, g->rows_end, g->former, g->until);
    if (!former && (f->removed[at].id != g->former ||
                    f->removed[at].position < g->until)) {
        f->lost = g->former;
        set_removed(f, g->former, UINT64_MAX);
    }
    g->former = 0;
    return true;
}

bool feed_ask(struct feed *f, struct feed_group *g, enum feed_request kind,
              instant now)
{
    bool known = g->position != AWAIT_FROM_NOW;

    if (g->asked[kind] || !instant_reached(now, g->ask_at[kind]))
        return false;
    if (kind == FEED_PROBE ? g->catching_up || (f->ordered && known)
                           : !known || !pass_mark(f, g))
        return false;
    g->asked[kind] = true;
    if (kind == FEED_PROBE)
        g->probed = now;
    return true;
}

void feed_failed(struct feed_group *g, enum feed_request kind, instant now)
{
    g->asked[kind] = false;
    g->ask_at[kind] = instant_add(now, MS(FEED_RETRY_MS));
}

bool feed_retry(struct feed *f)
{
    bool failed = false;

    for (unsigned i = 0; i < f->n; i++) {
        struct feed_group *g = &f->groups[i];
        enum feed_request kind =
            g->position == AWAIT_FROM_NOW ? FEED_PROBE : FEED_CHANGES;
        failed |= g->ask_at[kind].ms != 0;
        g->ask_at[kind] = (instant){0};
    }
    return failed;
}

static void check_target(struct feed_group *g)
{
    if (!g->catching_up || g->position < g->target)
        return;
    g->catching_up = false;
    g->complete = g->probed;
}

void feed_probed(struct feed *f, struct feed_group *g, uint64_t version)
{
    if (g->position == AWAIT_FROM_NOW) {
        g->position = version;
        f->gap = true;
    }
    g->asked[FEED_PROBE] = false;
    g->ask_at[FEED_PROBE] = instant_add(g->probed, MS(FEED_PROBE_MS));
    g->target = version;
    g->catching_up = true;
    check_target(g);
}

void feed_resume(struct feed_group *g)
{
    buf_release(&g->rows);
    g->position = g->rows_end;
    g->asked[FEED_CHANGES] = false;
    check_target(g);
}

void feed_changed(struct feed *f, struct feed_group *g, uint64_t version,
                  const struct key_events *changes)
{
    f->gap |= changes->missing ||
              (changes->former && !feed_group_find(f, changes->former));
    buf_clear(&g->rows);
    buf_append(&g->rows, changes->rows.at, reader_left(&changes->rows));
    g->rows_end = version;
    g->asked[FEED_CHANGES] = true;
    g->former = changes->former;
    g->until = changes->until;
    if (!g->rows.size)
        feed_resume(g);
}

/* ---- results ---- */

struct buf feed_take(struct feed *f, struct feed_group *g)
{
    struct buf rows = {0};

    event_order_add(&f->order, g->id, buf_slice(&g->rows), &rows);
    buf_release(&g->rows);
    g->position = g->rows_end;
    return rows;
}

bool feed_must_flush(struct feed *f, instant now)
{
    bool stale = false, flush;

    for (unsigned i = 0; i < f->n; i++)
        stale |= instant_since(now, f->groups[i].complete).ms >= FEED_STALE_MS;
    flush = f->gap || stale != f->stale ||
            (stale && instant_since(now, f->flushed).ms >= FEED_FLUSH_MS);
    if (flush)
        f->flushed = now;
    f->gap = false;
    f->stale = stale;
    f->ready = f->ready || feed_has_started(f, now);
    return flush;
}
