/* footprint.c - see footprint.h. */
#include "node/core/history/footprint.h"

#include "node/core/jobs/jobs.h"
#include "node/core/shard_state.h"
#include "node/machine/history/event_row.h"
#include "node/machine/history/image_row.h"

enum {
    /* A compaction may rewrite the store, up to about REWRITE_BYTES_MAX. It
     * must free at least a share of that. */
    REWRITE_BYTES_MAX = 512 << 20,
    GAIN_SHARE = 4,
    GAIN_SHARE_TIGHT = 16, /* see trimmer.tight */
    GAIN_BYTES_MIN = 1 << 20,
    /* Each compaction needs a flush, which writes more short-lived images. */
    PAUSE_MS = 30000,
    OTHER_RANGES = 5, /* besides one per stream */
};

_Static_assert((int)FOOTPRINT_KEY_BYTES == (int)EVENT_ROW_KEY_BYTES &&
                   (int)FOOTPRINT_KEY_BYTES >= (int)IMAGE_CUT_KEY_BYTES,
               "a bound has room for both kinds of keys");

static void add_cuts(struct footprint_query *q, enum layout_history kind,
                     uint64_t trimmed)
{
    struct footprint_range *old = &q->ranges[q->n++];
    struct footprint_range *live = &q->ranges[q->n++];

    old->trimmed = true;
    image_cut_key(old->begin, kind, 0);
    image_cut_key(old->end, kind, trimmed);
    image_cut_key(live->begin, kind, trimmed);
    image_cut_key(live->end, kind, UINT64_MAX);
}

/* Adds the gaps around the event logs, which include deleted logs. */
static void add_events(struct footprint_query *q, const struct event_logs *logs)
{
    const struct event_position last = {.version = UINT64_MAX};
    struct footprint_range *gap = &q->ranges[q->n];

    event_row_key(gap->begin, 0, (struct event_position){0});
    for (unsigned i = 0; i < logs->n; i++) {
        const struct event_log *log = &logs->v[i];

        gap->trimmed = true;
        event_row_key(gap->end, log->keyspace,
                      log->n ? (struct event_position){log->begin} : last);
        gap++;
        event_row_key(gap->begin, log->keyspace, last);
    }
    gap->trimmed = true;
    event_row_key(gap->end, UINT32_MAX, last);
    q->n += logs->n + 1;
}

static bool is_outdated(const struct replica *r)
{
    const struct footprint *f = &r->jobs->footprint;

    return f->store_bytes != r->store_bytes ||
           f->trimmed_bytes >= GAIN_BYTES_MIN ||
           (f->had_history && f->applied != r->applied);
}

void footprint_queries(struct shard *s, struct buf *out)
{
    for (unsigned i = 0; i < s->n_replicas; i++) {
        const struct replica *r = s->replicas[i];
        const struct machine *m = &r->machine;
        struct footprint *f = &r->jobs->footprint;
        struct footprint_query q = {.group = r->group, .cut = m->images.cut};
        const bool has_history = m->events.n || m->images.on;

        f->had_history |= has_history;
        if (!r->group || !r->raft || f->pending || !is_outdated(r))
            continue;
        f->pending = true;
        f->applied = r->applied;
        f->store_bytes = r->store_bytes;
        f->had_history = has_history;
        q.ranges = xcalloc(m->events.n + OTHER_RANGES, sizeof *q.ranges);
        add_events(&q, &m->events);
        add_cuts(&q, HISTORY_IMAGE, m->images.trimmed);
        add_cuts(&q, HISTORY_SEAL, m->images.trimmed);
        buf_append(out, &q, sizeof q);
    }
}

bool footprint_is_urgent(const struct shard *s)
{
    return s->jobs->trimmer.tight;
}

bool footprint_answer(struct shard *s, const struct footprint_query *q,
                      instant now)
{
    const struct replica *r = shard_find(s, q->group);
    const uint64_t cost = MIN_OF(q->store_bytes, (uint64_t)REWRITE_BYTES_MAX);
    const bool tight = footprint_is_urgent(s);
    const unsigned share = tight ? GAIN_SHARE_TIGHT : GAIN_SHARE;
    struct footprint *f = r ? &r->jobs->footprint : NULL;

    if (!f || !f->pending)
        return false;
    f->pending = false;
    f->cut = q->cut;
    f->image_bytes = f->trimmed_bytes = 0;
    for (unsigned i = 0; i < q->n; i++) {
        if (q->ranges[i].trimmed)
            f->trimmed_bytes += q->ranges[i].bytes;
        else
            f->image_bytes += q->ranges[i].bytes;
    }
    f->due = f->trimmed_bytes >= MAX_OF(cost / share, (uint64_t)GAIN_BYTES_MIN);
    if (!f->due || (!tight && instant_since(now, f->compacted).ms < PAUSE_MS))
        return false;
    f->compacted = now;
    return true;
}

uint64_t footprint_image_bytes(const struct replica *r)
{
    const struct footprint *f = &r->jobs->footprint;

    return r->machine.images.trimmed <= f->cut ? f->image_bytes : 0;
}
