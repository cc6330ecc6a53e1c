/* flush_views.c - see flush_views.h. */
#include "node/core/watch/flush_views.h"

#include <stdlib.h>

#include "node/core/shard_state.h"
#include "node/core/watch/watch_private.h"
#include "node/machine/scan_run.h"

enum {
    VIEWS_MAX = 16,       /* per group; FLUSHALL may need one per database */
    IDLE_MS = 60000,      /* a client may pause its watch, and resume it */
    LIFETIME_MS = 600000,
    PAGE_KEYS = 2048,
};

struct flush_view {
    struct flush_view *next;       /* an older one */
    const struct replica *replica; /* NULL: it is to be released */
    uint64_t id;
    uint64_t index, version; /* of the deletion; `version` is 0 until applied */
    instant pinned, used;
};

bool flush_views_wanted(const struct replica *r, uint32_t keyspace)
{
    for (const struct watch *w = LIST_FIRST(&r->watched->all); w;
         w = LIST_NEXT(w, link))
        if (w->range.keyspace == keyspace)
            return true;
    return false;
}

void flush_views_pin(struct shard *s, struct replica *r, struct effects *fx)
{
    struct flush_view *v = xmalloc(sizeof *v);
    unsigned n = 0;

    *v = (struct flush_view){.next = s->watches->views, .replica = r,
                             .id = ++s->next_token,
                             .index = r->watched->flush_index,
                             .pinned = s->now, .used = s->now};
    s->watches->views = v;
    effects_add(fx, EFFECT_VIEW_PIN, r->group)->scan.view = v->id;
    for (; v; v = v->next)
        if (v->replica == r && ++n > VIEWS_MAX)
            v->replica = NULL;
}

void flush_views_applied(struct shard *s, const struct replica *r,
                         uint64_t version)
{
    for (struct flush_view *v = s->watches->views; v; v = v->next)
        if (v->replica == r && v->index == r->applied)
            v->version = version;
}

void flush_views_forget(struct shard *s, const struct replica *r)
{
    for (struct flush_view *v = s->watches->views; v; v = v->next)
        if (v->replica == r)
            v->replica = NULL;
}

/* A view is useless if its entry has deleted nothing, or if no watch could
 * continue after it. The latter also limits the writes that it outlasts. */
static instant end_of(const struct shard *s, const struct flush_view *v)
{
    const struct replica *r = v->replica;

    if (!r || (v->index <= r->applied &&
               (!v->version || v->version < r->watched->recent.begin)))
        return s->now;
    return instant_min(instant_add(v->used, MS(IDLE_MS)),
                       instant_add(v->pinned, MS(LIFETIME_MS)));
}

instant flush_views_wake_at(const struct shard *s)
{
    instant at = INSTANT_NEVER;

    for (const struct flush_view *v = s->watches->views; v; v = v->next)
        at = instant_min(at, end_of(s, v));
    return at;
}

void flush_views_turn(struct shard *s, struct effects *fx)
{
    for (struct flush_view **at = &s->watches->views, *v; (v = *at);) {
        if (!instant_reached(s->now, end_of(s, v))) {
            at = &v->next;
            continue;
        }
        effects_add(fx, EFFECT_VIEW_UNPIN, 0)->scan.view = v->id;
        *at = v->next;
        free(v);
    }
}

void flush_views_free(struct shard *s)
{
    for (struct flush_view *v; (v = s->watches->views); free(v))
        s->watches->views = v->next;
}

/* ---- listing the keys of a view ---- */

static struct flush_view *find(const struct shard *s, const struct watch *w,
                               uint64_t version)
{
    struct flush_view *v = s->watches->views;

    while (v && (v->replica != w->replica || v->version != version))
        v = v->next;
    return v;
}

static void set_next_key(struct shard *s, struct watch *w, struct slice key)
{
    const size_t before = w->stored.key.cap;

    buf_release(&w->stored.key);
    buf_append(&w->stored.key, key.data, key.size);
    watch_account(s->watches, before, w->stored.key.cap);
}

bool flush_views_enter(struct shard *s, struct watch *w, uint64_t version)
{
    if (!find(s, w, version))
        return false;
    w->state = WATCH_STORED;
    w->after = version - 1;
    w->untold = NULL;
    w->stored.flush = version;
    set_next_key(s, w, w->range.begin);
    return true;
}

bool flush_views_read(struct shard *s, struct stream_read *read,
                      uint32_t bytes_max, struct effects *fx)
{
    const struct watch *w = read->watch;
    struct flush_view *v = find(s, w, w->stored.flush);
    struct effect *e;

    if (!v)
        return false;
    v->used = s->now;
    scan_encode(&(struct scan){.group = w->replica->group,
                               .flags = w->previous ? 0 : SCAN_KEYS_ONLY,
                               .documents = w->previous && w->documents,
                               .keys_max = PAGE_KEYS, .bytes_max = bytes_max,
                               .begin = buf_slice(&w->stored.key),
                               .end = w->range.end},
                &read->query);
    e = effects_add(fx, EFFECT_VIEW_SCAN, w->replica->group);
    e->scan.token = read->token;
    e->scan.view = v->id;
    e->scan.keyspace = w->range.keyspace;
    e->scan.request = buf_slice(&read->query);
    /* A watch has not yet been told of the keys that are overdue. */
    e->scan.gone_ms = SCAN_RUN_WITH_EXPIRED;
    e->scan.due_ms = 0;
    return true;
}

static struct watch_event deletion_of(const struct watch *w,
                                      const struct scan_record *record)
{
    struct watch_event e = {.kind = CHANGE_DELETE, .key = record->key,
                            .version = w->stored.flush,
                            .key_event = KEY_EVENT_DEL,
                            .notes = w->ends ? w->stored.notes : 0};

    e.notes &= WATCH_CONTINUED;
    if (!w->previous)
        return e;
    if (w->documents && record->type == LAYOUT_TYPE_JSON)
        e.notes |= WATCH_HAD_DOCUMENT;
    if ((record->type && !record->value.size) ||
        record->value_size > WATCH_PREVIOUS_BYTES_MAX) {
        e.flags = WATCH_HAD_LARGE;
    } else {
        e.flags = WATCH_HAD_PREVIOUS;
        e.previous = record->value;
    }
    return e;
}

bool flush_views_deliver(struct shard *s, struct watch *w, struct slice bytes)
{
    struct scan_record record;
    struct scan_page page;

    if (scan_page_decode(bytes, &page) != STATUS_OK)
        return false;
    while (scan_page_record(&page, &record)) {
        const struct watch_event e = deletion_of(w, &record);
        watch_append(s, w, &e);
    }
    set_next_key(s, w, page.next);
    if (!(page.flags & SCAN_PAGE_MORE)) {
        w->after = w->stored.flush;
        w->stored.flush = 0;
        w->state = WATCH_BEHIND;
        /* Otherwise `at` has left the history too. */
        (void)recent_find(&w->replica->watched->recent, w->after, &w->at);
    }
    return !page.rows.failed;
}
