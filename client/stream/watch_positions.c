/* watch_positions.c - where the per-group streams of a watch (the strands of
 * watch.h) start, and how they move. */
#include <stdio.h>
#include <stdlib.h>

#include "client/stream/cursor.h"
#include "client/stream/position.h"
#include "client/stream/watch.h"
#include "proto/base/planted.h"
#include "proto/levels.h"
#include "proto/slot.h"

enum {
    RESTART_MS = 20,    /* restart delay; a moving slot briefly has no owner */
    /* After this long, a watch starts even if its groups do not cover all
     * slots. */
    WHOLE_MS = 1000,
    FOREIGN_FAILURES = 8, /* retries for a group that is newer than the map */
};

/* Returns true if the watch covers one key or one hash tag, and so one slot. */
static bool is_tagged(const struct coat_watch *w)
{
    return w->kind == WATCH_KEY || w->tag.size;
}

uint16_t watch_slot(const struct coat_watch *w)
{
    return routes_slot(&w->flow.client->routes, slice_str(w->keyspace),
                       buf_slice(w->kind == WATCH_KEY ? &w->begin : &w->tag));
}

/* ---- the map ---- */

static bool has_stream(const struct coat_watch *w)
{
    const struct map_keyspace *k =
        map_keyspace_named(w->flow.client->routes.map, slice_str(w->keyspace));

    return k && k->stream_ms;
}

/* Returns true if the watch must wait for one map fetch, because our map may be
 * outdated. That is so if its level would not let a watch settle, or if it
 * lacks the keyspace of a single-slot watch, which may be new.
 *
 * It is also so for a watch on a hash tag in a keyspace that is kept in one
 * group, as it may have been recreated in another. A watch on a key needs no
 * such fetch: the wrong group would reject it. */
static bool needs_newer(struct coat_watch *w)
{
    const struct coat_client *c = w->flow.client;
    const struct map_keyspace *k =
        map_keyspace_named(c->routes.map, slice_str(w->keyspace));

    if (is_tagged(w) ? k && !(w->tag.size && keyspace_is_together(k->id))
                     : !(w->flags & WATCH_ENDS) ||
                           c->routes.map->level >= LEVEL_OF_WHOLE_TRANSACTIONS)
        return false;
    if (!w->fetches)
        w->fetches = c->counters.map_fetches + 1;
    return c->counters.map_fetches < w->fetches;
}

bool watch_has_map(struct coat_watch *w)
{
    struct coat_client *c = w->flow.client;

    if (c->routes.map && !needs_newer(w))
        return true;
    if (map_fetch_is_denied(c, w->flow.born))
        watch_fail(w, c->denial.status, c->denial.text);
    else if (reach_is_hopeless(c, w->flow.born))
        watch_fail(w, STATUS_CONNECTION, c->trouble);
    else if (instant_reached(engine_now(c), w->deadline))
        watch_fail(w, STATUS_TIMEOUT, c->trouble);
    else
        map_fetch_want(c);
    return false;
}

/* Stops watching one group, and counts it as ready so that the watch does not
 * wait for it. */
static void strand_over(struct strand *x)
{
    struct coat_watch *w = x->watch;

    x->place.over = true;
    w->n_heard += !x->heard;
    w->n_ready += !x->ready;
    x->heard = x->ready = true;
}

/* Restarts the watch in all groups, with a newer map. Valid only before the
 * watch is ready. */
static void restart_strands(struct coat_watch *w)
{
    watch_close_strands(w);
    w->open_at = instant_add(engine_now(w->flow.client), MS(RESTART_MS));
    map_fetch_want(w->flow.client); /* there may be more groups */
}

bool strand_has_group(struct strand *x)
{
    static const char gone[] = "a watched group no longer exists";
    struct coat_watch *w = x->watch;
    struct coat_client *c = w->flow.client;

    if (w->one && !x->placed)
        return true; /* the group is looked up by slot later */
    if (map_group_find(c->routes.map, x->place.group)) {
        x->fetches = 0;
        return true;
    }
    /* Our map lacks the group, which was removed or is too new. If the watch is
     * still starting, start over with a newer map. */
    if (!w->whole) {
        restart_strands(w);
        return false;
    }
    if (x->place.empty) {
        /* Wait for a new map fetch; one already in flight may return too old a
         * map. */
        if (!x->fetches)
            x->fetches = c->counters.map_fetches + 1 + !!c->map_fetch.pending;
        if (c->counters.map_fetches >= x->fetches)
            strand_over(x);
        else
            map_fetch_want(c);
        return false;
    }
    map_fetch_want(c);
    /* IDs are never reused, so an assigned one is gone for good. For any other,
     * our map is old, or the cursor is from before a restore. */
    if (x->place.group >= c->routes.map->next_group
            ? x->failures < FOREIGN_FAILURES
            : PLANTED(REMOVED_GROUP_AWAITED))
        strand_later(x);
    else if (!strand_checks_key(x, gone))
        watch_fail(w, STATUS_COMPACTED, gone);
    return false;
}

/* ---- start positions ---- */

static struct strand *strand_add(struct coat_watch *w, struct place at)
{
    struct strand *x = xcalloc(1, sizeof *x);

    if (w->n_strands == w->cap_strands) {
        w->cap_strands = w->cap_strands ? w->cap_strands * 2 : 8;
        w->strands = xrealloc(w->strands,
                              w->cap_strands * sizeof(struct strand *));
        w->places = xrealloc(w->places,
                             w->cap_strands * sizeof(struct place *));
    }
    x->watch = w;
    STAILQ_INIT(&x->parts);
    x->place = at;
    x->place.anew = false;
    w->strands[w->n_strands] = x;
    w->places[w->n_strands++] = &x->place;
    return x;
}

void watch_close_strands(struct coat_watch *w)
{
    for (unsigned i = 0; i < w->n_strands; i++) {
        if (w->flow.client) /* without a client, no request is pending */
            strand_stop(w->strands[i]);
        free(w->strands[i]);
    }
    free(w->strands);
    free(w->places);
    txn_merge_release(&w->merge);
    w->strands = NULL;
    w->places = NULL;
    w->n_strands = w->cap_strands = w->n_heard = w->n_ready = 0;
}

struct strand *strand_in(const struct coat_watch *w, uint32_t group)
{
    for (unsigned i = 0; i < w->n_strands; i++)
        if (w->strands[i]->place.group == group)
            return w->strands[i];
    return NULL;
}

/* Resumes the watch in each group that its cursor lists. Returns true if the
 * cursor covers every group that had slots then, so that none has to start at
 * the present. */
static bool open_from_cursor(struct coat_watch *w)
{
    bool whole = false;

    for (size_t i = 0; i < cursor_count(&w->cursor); i++) {
        const struct cursor_row row = cursor_row_at(&w->cursor, i);
        uint32_t group = row.group, count = row.count;
        struct strand *x;
        if (!group && count) {
            if (w->flags & WATCH_ENDS)
                watch_whole_resume(w, count, row.in_progress);
            continue;
        }
        if (!group) {
            whole = true;
            if (row.version) /* 0 in cursors of earlier releases */
                w->next_group = (uint32_t)row.version;
            continue;
        }
        if (count == WATCH_ROW_MADE) {
            x = strand_in(w, group);
            if (!x)
                continue;
            x->place.made = row.version;
            x->place.last = row.in_progress;
            continue;
        }
        x = strand_add(w, place_at(group, row.version));
        x->in_progress = row.in_progress;
        x->place.empty = count & WATCH_ROW_EMPTY;
        x->place.began = count & WATCH_ROW_BEGAN ? row.version : 0;
        x->count = count & ~(uint32_t)(WATCH_ROW_EMPTY | WATCH_ROW_BEGAN);
        x->placed = true;
        x->anchor.latest = row.anchor;
        x->anchor.arrival = row.arrival;
    }
    return whole;
}

void watch_open_strands(struct coat_watch *w)
{
    const struct coat_client *c = w->flow.client;
    const struct cluster_map *map = c->routes.map;
    bool all;

    w->next_group = map->next_group;
    all = open_from_cursor(w);
    w->oldest &= !w->n_strands;
    /* A key's oldest changes can be in any group. */
    w->one = is_tagged(w) && !w->oldest && !all;
    w->whole = w->one || w->n_strands;
    if (w->one && !w->n_strands) {
        struct place at = {.group = routes_group(&c->routes, watch_slot(w))};
        if (w->after)
            at = place_at(at.group, w->after);
        strand_add(w, at);
    }
    if (w->one) {
        w->strands[0]->slot = watch_slot(w);
        return;
    }
    for (unsigned i = 0; i < map->n_groups && !all; i++) {
        uint32_t group = map->groups[i].id;
        /* On a retry, include groups without slots: our map may be stale. */
        bool asked = flow_slot_of(c, group) >= 0 ||
                     (group && (w->whole_by.ms || w->oldest || has_stream(w)));
        if (asked && !strand_in(w, group))
            strand_add(w, (struct place){.group = group});
    }
    w->settles = w->flags & WATCH_ENDS && !w->whole && !w->oldest &&
                 w->n_strands > 1 && map->level >= LEVEL_OF_WHOLE_TRANSACTIONS;
}

void strand_begin(struct strand *x, const struct watch_part *first)
{
    x->place.known = true;
    x->place.version = x->place.last = first->through;
    x->place.began = x->watch->oldest ? 0 : first->through;
    x->owned = first->owned;
    x->place.empty = !x->watch->one && !x->owned;
}

static void on_key_checked(const struct coat_reply *page, void *strand)
{
    struct strand *x = strand;
    struct coat_watch *w = x->watch;
    struct cursor_row row;
    const struct coat_reply key = position_decode(page, &row, &(bool){0});

    x->asked = 0;
    if (row.group && key.version == w->after) {
        strand_stop(x);
        x->place = place_at(row.group, row.version);
        x->place.anew = false;
        x->anchor = (struct strand_anchor){.latest = row.anchor};
        x->placed = w->after_checked = true;
    } else if (status_retry((enum status)key.status) == RETRY_NO) {
        w->failed = w->failed ? w->failed : STATUS_COMPACTED;
    } else {
        strand_later(x);
    }
    sleep_end(w->flow.client);
    watch_pump(w);
}

bool strand_checks_key(struct strand *x, const char *detail)
{
    struct coat_watch *w = x->watch;
    enum status rv;

    if (w->kind != WATCH_KEY || !w->after || w->after_checked || w->failed ||
        !strcmp(detail, WATCH_FORKED_TEXT))
        return false;
    snprintf(w->detail, sizeof w->detail, "%s", detail);
    rv = position_submit(w->flow.client, w->keyspace, buf_slice(&w->begin),
                         false, 0, on_key_checked, x, &x->asked);
    if (rv == STATUS_BUSY)
        strand_later(x);
    return rv != STATUS_CLOSED;
}

uint64_t strand_rest(const struct strand *x, uint32_t *count)
{
    bool passing = x->skip_version > x->place.version; /* what came before */

    if (x->in_progress > (passing ? x->skip_version : 0) ||
        (x->in_progress && x->in_progress == x->skip_version &&
         x->count > x->skip)) {
        *count = x->count;
        return x->in_progress;
    }
    *count = passing ? x->skip : 0;
    return passing ? x->skip_version : 0;
}

void watch_look_whole(struct coat_watch *w)
{
    instant now = engine_now(w->flow.client);
    uint32_t sum = 0;

    if (w->whole || w->n_heard < w->n_strands)
        return;
    if (!w->whole_by.ms)
        w->whole_by = instant_add(now, MS(WHOLE_MS));
    for (unsigned i = 0; i < w->n_strands; i++)
        sum ^= w->strands[i]->owned;
    w->whole = sum == watch_owned_all() || instant_reached(now, w->whole_by);
    if (!w->whole)
        restart_strands(w);
    for (unsigned i = 0; w->settles && i < w->n_strands; i++)
        strand_seek_head(w->strands[i]);
}

void strand_seek_head(struct strand *x)
{
    flow_end(x->watch->flow.client, x->asked);
    x->asked = 0;
    x->hurries = true;
    x->place.has_head = false;
}

/* ---- slot moves ---- */

/* Reads the change stream of a group that is newer than the watch from its
 * beginning. Otherwise the order in which the marks arrive would matter. An
 * older group may have changes from before the watch. */
static void open_new_group(struct coat_watch *w, uint32_t group)
{
    const struct cluster_map *map = w->flow.client->routes.map;

    if (!w->one && has_stream(w) && group >= w->next_group &&
        !strand_in(w, group) && map_group_find(map, group))
        strand_add(w, place_at(group, 0))->place.anew = true;
}

/* Returns true if the watch knows too little of a mark's other group. */
static bool is_early(const struct coat_watch *w, const struct watch_mark *m)
{
    const struct cluster_map *map = w->flow.client->routes.map;

    if (w->one || strand_in(w, m->other))
        return false;
    /* A map that lacks the group may also lack the keyspace's stream. */
    if (m->other >= map->next_group)
        return true;
    /* The group got these slots at a mark that another strand has yet to read.
     * Its changes must come first. */
    return m->kind == CHANGE_TAKEN && map_group_find(map, m->other);
}

static void read_again_later(struct strand *x, const struct watch_mark *m)
{
    x->place.version = MAX_OF(x->place.version, m->at - 1);
    strand_stop(x);
    strand_later(x);
    map_fetch_want(x->watch->flow.client);
}

/* Stops a held strand. The others ask again after their queued parts. */
static void ask_for_heads(struct strand *held)
{
    struct coat_watch *w = held->watch;

    strand_stop(held);
    for (unsigned i = 0; i < w->n_strands; i++)
        strand_seek_head(w->strands[i]);
    held->hurries = false;
}

void strand_on_mark(struct strand *x, const struct watch_event *e)
{
    struct coat_watch *w = x->watch;
    struct place opened;
    struct watch_mark m;
    enum status st = watch_mark_decode(e, &m);

    /* No version is partly received: all changes before the move are done. */
    x->in_progress = x->count = 0;
    if (st == STATUS_OK) {
        if (m.kind == CHANGE_TAKEN)
            x->place.taken = m.at;
        open_new_group(w, m.other);
        if (is_early(w, &m)) {
            read_again_later(x, &m);
            return;
        }
        if (!w->one &&
            watch_moves_hold(w->places, w->n_strands, &x->place, &m)) {
            ask_for_heads(x);
            return;
        }
        st = watch_moves_mark(w->places, w->n_strands, w->one, &x->place, &m,
                              &opened);
    }
    if (st != STATUS_OK) {
        watch_fail(w, st, "slots moved, and some of their changes were missed");
        strand_stop(x);
        return;
    }
    if (opened.group)
        strand_add(w, opened)->place.anew = true;
    watch_anchors_on_mark(x, strand_in(w, m.other), &m);
    for (unsigned i = 0; i < w->n_strands; i++) {
        struct strand *other = w->strands[i];
        if (!other->place.anew)
            continue;
        other->place.anew = false;
        other->placed = true;
        strand_stop(other);
    }
}
