/* watch.c - see watch.h. */
#include "client/stream/watch.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "client/engine/retry.h"
#include "client/stream/cursor.h"
#include "proto/base/headroom.h"
#include "proto/base/planted.h"
#include "proto/call/key_event.h"
#include "proto/codec/codec.h"

enum {
    QUEUE_BYTES_MAX = 16 << 20, /* then strands wait until it is empty */
    PAUSED_BYTES_MAX = 256 << 10,
    TICK_MS = 10,
    QUIET_TICKS = 1000 / TICK_MS, /* besides three progress marks */
    BEATS = 3,          /* signs of life per progress interval */
    BEAT_SLACK_MS = 30, /* if one is this late, the node is probed */
    REFUSED_MS = 30000, /* of a watch that has stood before */
    LOST_MS = 30000,    /* much longer than any election */
    EMBEDDED_LOST_MS = 10000, /* its caller can turn to another node */
    LOGINS_MAX = 3,     /* a node that lags may not know the user yet */
    LOGIN_PAUSE_MS = 500,
    LONE_LOGINS_MAX = 12, /* if one node alone refuses: some 30 s */
    LONE_PAUSE_MS = 3000,
};

/* ---- options ---- */

static struct slice slice_from(struct coat_bytes b)
{
    return slice_of(b.data, b.size);
}

/* What is wrong with them, or NULL. */
static const char *check(const struct coat_watch_options *o)
{
    unsigned kinds = !!o->key.size + !!o->prefix.size +
                     (o->begin.size || o->end.size);

    if (kinds > 1)
        return "a watch takes only one of a key, a prefix and a range";
    if (o->flags & ~(unsigned)(COAT_WATCH_PREVIOUS | COAT_WATCH_PROGRESS |
                               COAT_WATCH_KEYS_ONLY | COAT_WATCH_MAY_OMIT |
                               COAT_WATCH_OLDEST | COAT_WATCH_DOCUMENTS |
                               COAT_WATCH_TRANSACTIONS))
        return "a flag does not apply to a watch";
    if (o->flags & COAT_WATCH_PREVIOUS && o->flags & COAT_WATCH_KEYS_ONLY)
        return "a watch of keys only cannot have previous values";
    if (o->flags & COAT_WATCH_DOCUMENTS && o->flags & COAT_WATCH_KEYS_ONLY)
        return "a watch of keys only cannot have documents";
    if (o->flags & COAT_WATCH_OLDEST && (o->tag.size || o->after))
        return "a watch from the oldest change cannot have a tag, or a version "
               "to start after";
    if (o->progress && (o->progress < WATCH_PROGRESS_MIN_MS ||
                        o->progress > WATCH_PROGRESS_MAX_MS))
        return "the progress interval must be 100 to 60000 ms";
    if (o->tag.size > KEY_BYTES_MAX)
        return "a tag is longer than a key";
    if (o->after && (o->cursor || !(o->key.size || o->tag.size)))
        return "starting after a version requires a key or tag, and no cursor";
    if (o->keyspace && keyspace_check(slice_str(o->keyspace)))
        return "a keyspace name must be at most 64 characters from A-Z a-z 0-9 "
               ". _ -";
    return NULL;
}

static bool is_too_large(const struct coat_watch_options *o)
{
    return o->key.size > KEY_BYTES_MAX || o->prefix.size > KEY_BYTES_MAX ||
           o->begin.size > KEY_BYTES_MAX + 1u ||
           o->end.size > KEY_BYTES_MAX + 1u;
}

static void set_identity(struct coat_watch *w, const char *keyspace)
{
    w->identity = cursor_watch_identity(keyspace, w->kind, buf_slice(&w->begin),
                                        buf_slice(&w->end), buf_slice(&w->tag));
}

static enum status set_options(struct coat_watch *w, struct coat_client *c,
                               const struct coat_watch_options *o)
{
    struct slice begin = slice_from(o->prefix);

    c->why = check(o);
    if (c->why)
        return STATUS_INVALID;
    if (is_too_large(o))
        return STATUS_KEY_TOO_LARGE;
    snprintf(w->keyspace, sizeof w->keyspace, "%s",
             o->keyspace ? o->keyspace : c->settings.keyspace);
    w->kind = WATCH_PREFIX; /* an empty one is everything */
    if (o->key.size) {
        w->kind = WATCH_KEY;
        begin = slice_from(o->key);
    } else if (o->begin.size || o->end.size) {
        w->kind = WATCH_RANGE;
        begin = slice_from(o->begin);
    }
    w->flags = o->flags & COAT_WATCH_PREVIOUS ? WATCH_PREVIOUS : 0;
    w->flags |= o->flags & COAT_WATCH_MAY_OMIT ? WATCH_MAY_OMIT : 0;
    w->flags |= o->flags & COAT_WATCH_DOCUMENTS ? WATCH_DOCUMENTS : 0;
    w->flags |= o->flags & COAT_WATCH_TRANSACTIONS ? WATCH_ENDS : 0;
    w->keys_only = o->flags & COAT_WATCH_KEYS_ONLY;
    w->tells_progress = o->flags & COAT_WATCH_PROGRESS;
    w->progress = o->progress ? o->progress : WATCH_PROGRESS_DEFAULT_MS;
    buf_append(&w->begin, begin.data, begin.size);
    buf_append(&w->end, o->end.data, o->end.size);
    buf_append(&w->tag, o->tag.data, o->tag.size);
    w->after = MIN_OF(o->after, WATCH_AFTER_OLDEST - 1);
    w->oldest = o->flags & COAT_WATCH_OLDEST;
    set_identity(w, w->keyspace);
    if (!o->cursor ||
        cursor_read(o->cursor, w->identity, &w->cursor) == STATUS_OK)
        return STATUS_OK;
    set_identity(w, cursor_keyspace_alias(w->keyspace));
    return cursor_read(o->cursor, w->identity, &w->cursor);
}

/* ---- asking ---- */

void watch_fail(struct coat_watch *w, enum status why, const char *detail)
{
    if (w->failed)
        return;
    w->failed = why;
    if (w->flow.client)
        sleep_end(w->flow.client);
    snprintf(w->detail, sizeof w->detail, "%s", detail);
}

/* Can asking again help? */
static bool passes(enum status status)
{
    switch (status) {
    case STATUS_COMPACTED:
    case STATUS_NO_KEYSPACE:
    case STATUS_INVALID:
    case STATUS_KEY_EMPTY:
    case STATUS_KEY_TOO_LARGE:
    case STATUS_DENIED:
    case STATUS_READONLY:
    case STATUS_UNAUTHENTICATED:
    case STATUS_BAD_MESSAGE:
    case STATUS_WRONG_VERSION:
    case STATUS_WRONG_CLUSTER:
        return false;
    default:
        return true;
    }
}

/* Does it end because nobody leads the group, or can be reached? That passes by
 * itself; what else a node refuses for may be a limit. */
static bool is_absence(enum status status)
{
    switch (status) {
    case STATUS_NOT_LEADER:
    case STATUS_MOVED:
    case STATUS_UNAVAILABLE:
    case STATUS_QUARANTINED:
    case STATUS_CONNECTION:
    case STATUS_CLOSED:
    case STATUS_CANCELLED:
    case STATUS_TIMEOUT:
    case STATUS_UNKNOWN:
    case STATUS_NOT_INITIALISED:
        return true;
    default:
        return false;
    }
}

/* Has the node refused for so long that it is full, not only busy? Somebody who
 * waits for a watch to begin would wait for ever, and not know why. */
static bool is_full(struct strand *x, enum status status)
{
    const struct coat_client *c = x->watch->flow.client;
    uint64_t patience = x->heard ? REFUSED_MS : c->settings.timeout.ms / 2;
    instant now = engine_now(c);

    if (is_absence(status)) {
        x->refused_since.ms = 0;
        return false;
    }
    if (!x->refused_since.ms)
        x->refused_since = now;
    return instant_since(now, x->refused_since).ms > patience;
}

void strand_later(struct strand *x)
{
    struct coat_client *c = x->watch->flow.client;

    x->failures++;
    x->ask_at = instant_add(engine_now(c), retry_pause(x->failures, &c->rng));
}

/* A group says so whose the key is not, in a keyspace whose keys live together:
 * our map is older than that. Or a node does whose map has no such group. */
static bool is_misplaced(struct strand *x, enum status status)
{
    enum { TRIES = 8 };

    return (status == STATUS_WRONG_VERSION ? x->watch->one
                                           : status == STATUS_INVALID) &&
           x->misplaced++ < TRIES;
}

/* A node has refused the login. It may be blank, or lag with its users, so the
 * next one is asked. False: it is believed. */
static bool logs_in_again(struct strand *x)
{
    struct coat_client *c = x->watch->flow.client;

    if (!x->logins++)
        x->logins_since = c->failures - 1;
    if (x->logins >= (reach_is_shut_out(c, x->logins_since) ? LOGINS_MAX
                                                            : LONE_LOGINS_MAX))
        return false;
    x->failures++;
    x->ask_at = instant_add(engine_now(c), x->logins < LOGINS_MAX
                                               ? MS(LOGIN_PAUSE_MS)
                                               : MS(LONE_PAUSE_MS));
    (void)routes_set_leader(&c->routes, x->place.group, 0);
    map_fetch_want(c);
    return true;
}

static void on_end(const struct coat_reply *reply, void *user)
{
    struct strand *x = user;
    struct coat_watch *w = x->watch;
    enum status status = (enum status)reply->status;
    bool misplaced = is_misplaced(x, status);

    /* If a group has accepted the options, this one has been removed. */
    if (status == STATUS_INVALID && w->n_heard) {
        status = STATUS_MOVED;
        misplaced = true;
    }
    x->asked = 0;
    if (misplaced)
        map_fetch_want(w->flow.client);
    if (status == STATUS_UNAUTHENTICATED && logs_in_again(x))
        return;
    if (status == STATUS_COMPACTED && strand_checks_key(x, reply->detail))
        return;
    if (!passes(status) && !misplaced)
        watch_fail(w, status, reply->detail);
    else if (is_full(x, status))
        watch_fail(w, status,
                   reply->detail[0] ? reply->detail
                                    : "the node cannot accept more watches");
    else if (!w->flow.client->closing)
        strand_later(x);
    watch_pump(w);
}

/* A progress mark wakes the program once, and a probe twice. But one probe
 * covers all watches at a node, so only one request asks for extra marks. */
static bool wants_heartbeats(const struct coat_watch *w)
{
    const struct coat_client *c = w->flow.client;

    return w->one && !c->watches && !address_is_path(c->settings.endpoints) &&
           w->progress >= BEATS * WATCH_PROGRESS_MIN_MS;
}

static void ask(struct strand *x)
{
    struct coat_watch *w = x->watch;
    const bool oldest = w->oldest && !x->place.known;
    struct watch_request m = {
        .flags = w->flags | (x->place.known || w->oldest ? 0 : WATCH_FROM_NOW),
        .kind = w->kind,
        .begin = buf_slice(&w->begin),
        .end = buf_slice(&w->end),
        .after = oldest ? WATCH_AFTER_OLDEST : x->place.version,
        .slot = WATCH_ANY_SLOT,
    };
    struct buf body = {0}, payload = {0};
    uint32_t leader;
    struct stream_request r = {.keyspace = slice_str(w->keyspace)};
    enum status rv;

    if (w->one && !x->placed) {
        x->slot = watch_slot(w);
        x->place.group = routes_group(&w->flow.client->routes, x->slot);
    }
    m.group = x->place.group;
    leader = routes_leader(&w->flow.client->routes, m.group);
    x->leader = leader ? leader : x->leader;
    m.flags |= WATCH_FOLLOWS | (w->keys_only ? WATCH_KEYS_ONLY : 0);
    if (w->one) {
        m.flags |= x->placed ? 0 : WATCH_OWNER;
        m.slot = x->slot;
    }
    if (w->seeks_heads && !x->place.has_head) {
        m.flags |= x->place.known ? WATCH_SETTLED : 0;
        x->hurries = true;
    }
    x->beats = wants_heartbeats(w) ? BEATS : 1;
    x->beats_left = 0;
    m.progress_ms = x->hurries ? WATCH_PROGRESS_MIN_MS : w->progress / x->beats;
    m.flags |= w->flags & WATCH_ENDS ? watch_whole_flags(x) : 0;
    watch_anchors_ask(x, &m);
    watch_encode(&m, &body);
    r.body = buf_slice(&body);
    stream_request_encode(&r, &payload);
    x->skip_version = strand_rest(x, &x->skip);
    x->in_progress = 0;
    x->count = 0;
    x->heard_tick = w->flow.client->ticks;
    rv = flow_submit(w->flow.client, REQUEST_WATCH, m.group, x->slot,
                     CONSISTENCY_LINEARIZABLE, buf_slice(&payload), 0,
                     x->failures, on_end, x, &x->asked);
    if (rv == STATUS_BUSY)
        watch_fail(w, STATUS_TOO_MANY,
                   "a client can have at most 1048576 watches per group");
    else if (rv)
        watch_fail(w, rv, status_text(rv));
    buf_release(&body);
    buf_release(&payload);
}

/* ---- parts ---- */

void watch_on_no_memory(void *strand)
{
    struct coat_watch *w = ((struct strand *)strand)->watch;

    watch_fail(w, STATUS_NO_MEMORY, "no memory is left for a change");
    watch_pump(w);
}

/* Returns true if nobody takes the strand's parts. Those that wait for the rest
 * of a transaction must not keep that out. */
static bool is_backed_up(const struct strand *x)
{
    const struct coat_watch *w = x->watch;

    if (w->flags & WATCH_ENDS && !w->paused)
        return x->queued > QUEUE_BYTES_MAX / w->n_strands;
    return w->queued_bytes > (w->on_end ? PAUSED_BYTES_MAX : QUEUE_BYTES_MAX);
}

void watch_on_part(void *strand, struct slice payload)
{
    struct strand *x = strand;
    struct coat_watch *w = x->watch;
    struct watch_part part = {0};
    struct queued *q;

    x->heard_tick = w->flow.client->ticks;
    x->failures = x->logins = x->misplaced = 0;
    x->lost_ticks = 0;
    x->refused_since.ms = 0;
    w->n_heard += !x->heard;
    x->heard = x->placed = true;
    if (watch_part_decode(payload, &part))
        watch_fail(w, STATUS_BAD_MESSAGE, "unreadable part of a watch reply");
    w->has_steps |= part.owned == WATCH_OFFERS_STEPS;
    /* The first part is always taken: it says where the strand begins. */
    if (w->failed || (x->place.known && (part.owned == WATCH_OFFERS_STEPS ||
                                         is_backed_up(x)))) {
        /* Ask again when the queue is empty. */
        flow_end(w->flow.client, x->asked);
        x->asked = 0;
        sleep_end(w->flow.client);
        return;
    }
    if (!headroom_for(sizeof *q + payload.size)) {
        watch_on_no_memory(x);
        return;
    }
    if (!watch_anchors_on_part(x, &part)) {
        watch_pump(w);
        return;
    }
    if (!x->place.has_head)
        x->place.head = part.anchor.id ? part.anchor.version : 0;
    x->place.has_head |= part.owned != WATCH_UNSETTLED;
    q = xmalloc(sizeof *q + payload.size);
    *q = (struct queued){.strand = x, .serial = ++w->serial,
                         .size = payload.size};
    memcpy(q->bytes, payload.data, payload.size);
    (void)watch_part_decode(slice_of(q->bytes, q->size), &q->part);
    q->empty = !q->part.events;
    if (q->empty && x->beats_left && !w->merge.turn) {
        x->beats_left--;
        free(q);
        return;
    }
    x->beats_left = x->beats - 1;
    /* Parts can arrive just before a session polls: it must not block long. */
    if (w->session && (!q->empty || w->tells_progress ||
                       watch_whole_waits(w)))
        sleep_end(w->flow.client);
    if (q->empty && !x->place.known && !x->queued)
        strand_begin(x, &q->part);
    TAILQ_INSERT_TAIL(&w->queue, q, in_watch);
    STAILQ_INSERT_TAIL(&x->parts, q, in_strand);
    w->queued_bytes += q->size;
    x->queued += q->size;
    watch_look_whole(w);
    watch_pump(w);
}

/* Frees the strand's oldest part. */
static void drop(struct strand *x)
{
    struct queued *q = STAILQ_FIRST(&x->parts);

    STAILQ_REMOVE_HEAD(&x->parts, in_strand);
    TAILQ_REMOVE(&x->watch->queue, q, in_watch);
    x->watch->queued_bytes -= q->size;
    x->queued -= q->size;
    free(q);
}

static void drop_all(struct coat_watch *w)
{
    for (unsigned i = 0; i < w->n_strands; i++)
        while (w->strands[i]->queued)
            drop(w->strands[i]);
}

void strand_stop(struct strand *x)
{
    struct coat_watch *w = x->watch;

    while (x->queued)
        drop(x);
    flow_end(w->flow.client, x->asked);
    x->asked = x->in_progress = x->skip_version = 0;
    x->count = x->skip = x->failures = x->misplaced = 0;
    x->ask_at = engine_now(w->flow.client);
}

/* ---- events ---- */

void watch_show(struct coat_watch *w, uint32_t group,
                const struct watch_event *e, struct coat_event *out)
{
    const bool omitted =
        e->type == COAT_PUT_OMITTED ||
        (e->type == LAYOUT_TYPE_JSON && w->flags & WATCH_DOCUMENTS &&
         !e->value.size);

    w->change_flags =
        (omitted ? COAT_CHANGE_OMITTED : 0) |
        (e->notes & WATCH_HAD_DOCUMENT ? COAT_CHANGE_HAD_DOCUMENT : 0);
    *out = (struct coat_event){
        .kind = (enum coat_event_kind)e->kind,
        .group = group,
        .version = e->version,
        .key = {e->key.data, e->key.size},
        .value = {e->value.data, w->keys_only ? 0 : e->value.size},
        .type = e->key_event == KEY_EVENT_EVICTED ? COAT_DELETE_EVICTED
                                                  : e->type,
        .previous = {e->previous.data, e->previous.size},
        .before = e->flags & WATCH_HAD_PREVIOUS  ? COAT_BEFORE_VALUE
                  : e->flags & WATCH_HAD_NOTHING ? COAT_BEFORE_NOTHING
                  : e->flags & WATCH_HAD_LARGE   ? COAT_BEFORE_LARGE
                                                 : COAT_BEFORE_UNKNOWN,
    };
}

bool strand_is_new(struct strand *x, uint64_t version)
{
    if (version != x->in_progress) {
        if (x->in_progress) /* a later one: that is complete */
            x->place.version = MAX_OF(x->place.version, x->in_progress);
        x->in_progress = version;
        x->count = 0;
    }
    x->watch->index = x->count++;
    x->place.empty = false;
    x->place.last = MAX_OF(x->place.last, version);
    /* A slot that left and came back leads to changes before `after`. */
    return version > x->watch->after &&
           (version != x->skip_version || x->count > x->skip);
}

/* The part is over: everything up to `through` was handed out. */
static bool finish_part(struct coat_watch *w, struct queued *q,
                        struct coat_event *out)
{
    struct strand *x = q->strand;
    bool empty = q->empty;

    if (x->in_progress <= q->part.through)
        x->in_progress = x->count = 0;
    x->place.version = MAX_OF(x->place.version, q->part.through);
    w->n_ready += !x->ready;
    x->ready = true;
    drop(x);
    *out = (struct coat_event){.kind = COAT_EVENT_PROGRESS,
                               .group = x->place.group,
                               .version = x->place.version};
    empty &= !w->held.event.size && !w->settles;
    if (w->flags & WATCH_ENDS)
        watch_whole_review(w);
    return empty;
}

bool watch_pull(struct coat_watch *w, struct coat_event *out)
{
    const bool ends = w->flags & WATCH_ENDS;
    struct watch_event e;

    for (;;) {
        struct queued *q = ends ? watch_whole_part(w) : TAILQ_FIRST(&w->queue);
        if (!w->told_ready && w->whole && !w->settles &&
            w->n_ready == w->n_strands) {
            w->told_ready = true;
            *out = (struct coat_event){.kind = COAT_EVENT_READY};
            return true;
        }
        if (watch_seeks_oldest(w))
            return false;
        if (ends && watch_whole_release(w, q, out))
            return true;
        if (!q)
            return false;
        if (watch_part_event(&q->part, &e)) {
            if (watch_is_mark(e.kind)) {
                sleep_end(w->flow.client);
                strand_on_mark(q->strand, &e);
            } else if (ends) {
                watch_whole_take(q->strand, &e);
            } else if (strand_is_new(q->strand, e.version)) {
                watch_show(w, q->strand->place.group, &e, out);
                return true;
            }
        } else if (q->part.rows.failed) {
            watch_fail(w, STATUS_BAD_MESSAGE,
                       "unreadable part of a watch reply");
            drop_all(w);
            return false;
        } else if (finish_part(w, q, out)) {
            return true;
        }
    }
}

void watch_pump(struct coat_watch *w)
{
    struct coat_event e;

    if (!w->on_end || w->pumping)
        return;
    w->pumping = true;
    while (!w->gone && !w->paused && watch_pull(w, &e))
        w->on_event(&e, w->user);
    if (!w->gone && w->failed && (!w->paused || w->flow.client->closing)) {
        w->on_end((enum coat_status)w->failed, w->detail, w->user);
        w->gone = true;
    }
    w->pumping = false;
    if (w->gone)
        watch_free(w);
}

/* ---- strands ---- */

static uint64_t patience_ticks(const struct coat_watch *w)
{
    return QUIET_TICKS + 3 * w->progress / TICK_MS;
}

/* A part takes its time on a narrow line, and so does what stands before it. */
static bool is_silent(const struct strand *x)
{
    uint64_t patience = patience_ticks(x->watch);
    uint64_t quiet = x->watch->flow.client->ticks - x->heard_tick;

    return quiet > patience &&
           !flow_is_held_up(x->watch->flow.client, x->asked,
                            MS(patience * TICK_MS),
                            MS((quiet - patience) * TICK_MS));
}

/* A pause for lack of a leader ends as soon as there is a new one. */
static void await_leader(struct strand *x)
{
    struct coat_client *c = x->watch->flow.client;
    uint32_t leader = routes_leader(&c->routes, x->place.group);

    if (x->logins || x->refused_since.ms ||
        x->failures >= FAILOVER_ATTEMPTS_MAX ||
        instant_reached(engine_now(c), x->ask_at))
        return;
    if (leader && leader != x->leader)
        x->ask_at = engine_now(c);
    else
        failover_search(c);
}

bool watch_is_in_doubt(const struct coat_watch *w)
{
    for (unsigned i = 0; i < w->n_strands; i++) {
        const struct strand *x = w->strands[i];
        if (!x->place.over && (x->failures || (x->asked && !x->heard)))
            return true;
    }
    return !w->strands;
}

/* Ends a watch that is connected, but finds no leader of one of its groups: it
 * may be missing changes. Time without any connection does not count, so that
 * it outlasts a restart of the cluster. */
static void look_lost(struct strand *x)
{
    struct coat_watch *w = x->watch;
    const struct coat_client *c = w->flow.client;
    const struct peer *p = c->peers;
    char detail[COAT_ERROR_MAX];

    if (!x->failures || x->logins || x->refused_since.ms || x->queued ||
        x->place.over || w->paused || PLANTED(STRANDED_WATCH_STAYS))
        return;
    while (p && !peer_up_link(p))
        p = p->next;
    x->lost_ticks += p ? 1 + c->sleep.skipped : 0;
    if (x->lost_ticks * TICK_MS < (c->open ? EMBEDDED_LOST_MS : LOST_MS))
        return;
    snprintf(detail, sizeof detail, "no leader of group %u can be reached: "
             "resume the watch from its cursor, if possible at another node",
             x->place.group);
    watch_fail(w, STATUS_UNAVAILABLE, detail);
}

static void strand_tick(struct strand *x)
{
    struct coat_watch *w = x->watch;
    struct coat_client *c = w->flow.client;

    if (x->hurries && place_is_at_head(&x->place)) {
        flow_end(c, x->asked);
        x->asked = 0;
        x->hurries = false;
    }
    if (x->asked && is_silent(x)) {
        flow_silent(c, x->asked);
        flow_end(c, x->asked);
        x->asked = 0;
        strand_later(x);
    }
    look_lost(x);
    if (!x->asked && x->failures)
        await_leader(x);
    if (!x->asked && !x->queued && !w->failed && !w->paused &&
        instant_reached(engine_now(c), x->ask_at) &&
        watch_moves_may_continue(w->places, w->n_strands, &x->place) &&
        strand_has_group(x))
        ask(x);
}

/* Nodes that are away come back; those that all refuse us, or are other servers
 * now, need somebody to be told. A certificate may be renewed meanwhile, and
 * the loop may have stood still: each node is tried again at the end. */
static void look_refused(struct coat_watch *w)
{
    const struct coat_client *c = w->flow.client;
    uint64_t patience = w->n_heard ? REFUSED_MS : c->settings.timeout.ms / 2;
    instant now = engine_now(c);

    if (!reach_is_refused(c, 0))
        w->refused_since.ms = w->last_chance = 0;
    else if (!w->refused_since.ms)
        w->refused_since = now;
    else if (w->last_chance && reach_is_refused(c, w->last_chance))
        watch_fail(w, STATUS_CONNECTION, c->trouble);
    else if (!w->last_chance &&
             instant_since(now, w->refused_since).ms > patience)
        w->last_chance = c->failures;
}

static void on_tick(struct flow *flow)
{
    struct coat_watch *w = CONTAINER_OF(flow, struct coat_watch, flow);

    if (!w->strands && !w->failed &&
        instant_reached(engine_now(flow->client), w->open_at) &&
        watch_has_map(w))
        watch_open_strands(w);
    if (w->strands)
        look_refused(w);
    failover_watch(flow->client, w->progress / BEATS + BEAT_SLACK_MS);
    if (w->flags & WATCH_ENDS)
        watch_whole_tick(w);
    for (unsigned i = 0; i < w->n_strands; i++)
        strand_tick(w->strands[i]);
    watch_pump(w);
}

/* A strand is silent one tick after this, so input is read in between. */
static uint64_t next_tick(struct flow *flow)
{
    const struct coat_watch *w = CONTAINER_OF(flow, struct coat_watch, flow);
    bool undelivered = w->failed || watch_whole_waits(w) ||
                       (w->on_end && (w->queued_bytes || !w->told_ready));
    uint64_t next = UINT64_MAX;

    if (!w->paused && (undelivered || !w->whole))
        return 0;
    for (unsigned i = 0; i < w->n_strands; i++) {
        const struct strand *x = w->strands[i];
        if (x->asked ? !x->heard : !w->paused && !x->place.over)
            return 0;
        if (x->asked)
            next = MIN_OF(next, x->heard_tick + patience_ticks(w));
    }
    return w->strands || w->failed ? next : 0;
}

/* One that has heard nothing yet begins there, or is told so by the nodes. */
static void on_other_cluster(struct flow *flow)
{
    struct coat_watch *w = CONTAINER_OF(flow, struct coat_watch, flow);

    if (w->n_heard)
        watch_fail(w, STATUS_COMPACTED,
                   "the endpoints now belong to another cluster");
}

static void on_close(struct flow *flow)
{
    struct coat_watch *w = CONTAINER_OF(flow, struct coat_watch, flow);

    watch_fail(w, STATUS_CANCELLED, "the client was closed");
    if (w->on_end)
        watch_pump(w);
    else
        flow_detach(flow); /* a session's; its owner frees it */
}

enum status watch_new(struct coat_client *c,
                      const struct coat_watch_options *options,
                      struct coat_watch **out)
{
    struct coat_watch_options o = {0};
    struct coat_watch *w = xcalloc(1, sizeof *w);
    enum status rv;

    TAILQ_INIT(&w->queue);
    if (options)
        memcpy(&o, options, MIN_OF(options->size, sizeof o));
    rv = set_options(w, c, &o);
    if (rv == STATUS_OK)
        rv = flow_open(&w->flow, c);
    if (rv != STATUS_OK) {
        w->flow.client = NULL;
        watch_free(w);
        return rv;
    }
    w->flow.on_tick = on_tick;
    w->flow.next_tick = next_tick;
    w->flow.on_other_cluster = on_other_cluster;
    w->flow.on_close = on_close;
    w->deadline = instant_add(engine_now(c), c->settings.timeout);
    *out = w;
    return STATUS_OK;
}

void watch_free(struct coat_watch *w)
{
    drop_all(w);
    watch_close_strands(w);
    if (w->flow.client)
        flow_close(&w->flow);
    buf_release(&w->begin);
    buf_release(&w->end);
    buf_release(&w->tag);
    buf_release(&w->cursor);
    buf_release(&w->held.event);
    buf_release(&w->held.rows);
    free(w);
}
