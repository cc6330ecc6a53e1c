/* stream_reads.c - see stream_reads.h. */
#include "node/core/watch/stream_reads.h"

#include "node/core/shard_state.h"
#include "node/core/watch/flush_views.h"
#include "node/core/watch/watch_filter.h"
#include "node/core/watch/watch_private.h"
#include "proto/base/log.h"
#include "proto/base/planted.h"

/* Leaves room in a part for its header and trailer. */
enum { READ_BYTES = WATCH_PART_BYTES_MAX - 1024 };

void stream_reads_init(struct stream_reads *x)
{
    TAILQ_INIT(&x->queue);
}

void stream_reads_release(struct stream_reads *x)
{
    for (unsigned i = 0; i < STREAM_READS_MAX; i++)
        buf_release(&x->active[i].query);
}

bool stream_reads_enter(struct watch *w)
{
    /* A transaction may be partly sent: read it again, and skip that part. */
    const bool partial = w->last_version > w->after;
    const uint64_t after = partial ? w->last_version - 1 : w->after;

    if (w->key_events || !event_logs_cover(&w->replica->machine.events,
                                           w->range.keyspace, after))
        return false;
    w->state = WATCH_STORED;
    w->after = after;
    w->stored.at = (struct event_position){0};
    w->stored.skip = partial ? w->last_count : 0;
    w->untold = NULL;
    return true;
}

void stream_reads_request(struct stream_reads *x, struct watch *w)
{
    if (w->stored.pending)
        return;
    w->stored.pending = true;
    TAILQ_INSERT_TAIL(&x->queue, w, stored.link);
}

void stream_reads_cancel(struct stream_reads *x, struct watch *w)
{
    if (!w->stored.pending)
        return;
    w->stored.pending = false;
    for (unsigned i = 0; i < STREAM_READS_MAX; i++)
        if (x->active[i].watch == w) {
            x->active[i].watch = NULL;
            return;
        }
    TAILQ_REMOVE(&x->queue, w, stored.link);
}

/* Token 0 finds an unused read. */
static struct stream_read *find(const struct shard *s, uint64_t token)
{
    for (unsigned i = 0; i < STREAM_READS_MAX; i++)
        if (s->watches->reads.active[i].token == token)
            return &s->watches->reads.active[i];
    return NULL;
}

bool stream_reads_want_turn(const struct shard *s)
{
    return !TAILQ_EMPTY(&s->watches->reads.queue) && find(s, 0) &&
           s->watches->bytes < WATCH_FULL_BYTES;
}

/* Ends a read, and returns its watch unless that has ended. */
static struct watch *finish(struct shard *s, struct stream_read *read)
{
    struct watch *w = read->watch;

    read->watch = NULL;
    read->token = 0;
    if (w) {
        w->stored.pending = false;
        watch_wake(s, w);
    }
    return w;
}

static void start(struct shard *s, struct stream_read *read, struct watch *w,
                  struct effects *fx)
{
    /* Read single rows well before the shard would refuse new watches. */
    const bool tight = s->watches->bytes > WATCH_SHARD_BYTES / 4;
    const struct event_query q = {
        .keyspace = w->range.keyspace,
        .begin = w->range.begin,
        .end = w->range.end,
        .after = w->after,
        .until = w->replica->watched->recent.through,
        .at = w->stored.at,
        .bytes_max = tight ? EVENT_ROW_BYTES : READ_BYTES,
    };
    struct effect *e;

    read->watch = w;
    read->token = ++s->next_token;
    buf_clear(&read->query);
    if (w->stored.flush) {
        /* An event is larger than a record of a scan. */
        if (!flush_views_read(s, read, (uint32_t)q.bytes_max / 2, fx))
            finish(s, read)->untold = "the keys of a flush are no longer kept";
        return;
    }
    event_query_encode(&q, &read->query);
    e = effects_add(fx, EFFECT_COPY, w->replica->group);
    e->copy.token = read->token;
    e->copy.events = true;
    e->copy.at = buf_slice(&read->query);
}

void stream_reads_turn(struct shard *s, struct effects *fx)
{
    while (stream_reads_want_turn(s)) {
        struct watch *w = TAILQ_FIRST(&s->watches->reads.queue);

        TAILQ_REMOVE(&s->watches->reads.queue, w, stored.link);
        start(s, find(s, 0), w, fx);
    }
}

/* Adds `events` to the watch's next part. Returns false if it stopped before
 * one that the watch cannot receive. */
static bool deliver(struct shard *s, struct watch *w, struct slice events)
{
    struct watch_part part = {.rows = reader_of(events)};
    struct watch_event e;

    while (watch_part_event(&part, &e)) {
        if (!watch_filter_concerns(w, w->range.keyspace, &e))
            continue;
        if (w->stored.skip) {
            w->stored.skip--;
            continue;
        }
        w->untold = watch_filter_stored_error(w, &e);
        if (w->untold) {
            w->after = e.version - 1;
            return false;
        }
        e = watch_filter_of(w, &e);
        watch_append(s, w, &e);
    }
    return true;
}

static void advance(struct watch *w, struct slice progress, uint64_t until)
{
    const struct recent *recent = &w->replica->watched->recent;
    struct event_progress p;

    memcpy(&p, progress.data, sizeof p);
    w->after = p.through;
    w->stored.at = p.next;
    if (p.through < until)
        return;
    if (PLANTED(STREAM_SEAM_SKIPS))
        w->after = recent->through;
    if (recent_find(recent, w->after, &w->at))
        w->state = WATCH_BEHIND;
}

static void fail(struct shard *s, struct watch *w, enum status why,
                 struct effects *fx)
{
    log_warn("stream_read_failed", "group=%u status=%s", w->replica->group,
             status_name(why));
    watch_end(s, w, STATUS_UNAVAILABLE, fx); /* the client resumes it */
}

bool stream_reads_on_scanned(struct shard *s, const struct event *e,
                             struct effects *fx)
{
    struct stream_read *read =
        e->scanned.token ? find(s, e->scanned.token) : NULL;
    struct watch *w = read ? finish(s, read) : NULL;

    if (w && e->scanned.status != STATUS_OK)
        fail(s, w, e->scanned.status, fx);
    else if (w && !flush_views_deliver(s, w, e->scanned.page))
        fail(s, w, STATUS_CORRUPT, fx);
    return read;
}

bool stream_reads_on_copied(struct shard *s, const struct event *e,
                            struct effects *fx)
{
    struct stream_read *read =
        e->copied.token ? find(s, e->copied.token) : NULL;
    struct watch *w = read ? finish(s, read) : NULL;

    if (!w)
        return read;
    if (e->copied.status == STATUS_COMPACTED) {
        w->untold = "the keyspace's stream no longer has these changes";
    } else if (e->copied.status != STATUS_OK) {
        fail(s, w, e->copied.status, fx);
    } else if (deliver(s, w, e->copied.bytes)) {
        advance(w, e->copied.next,
                event_query_decode(buf_slice(&read->query)).until);
    }
    return true;
}
