/* blocked.c - see blocked.h. */
#include "node/core/request/blocked.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/queue.h>
#include <xxhash.h>

#include "node/core/budget.h"
#include "node/core/request/readpath.h"
#include "node/core/request/replies.h"
#include "node/core/request/requests.h"
#include "node/core/shard_state.h"
#include "node/core/watch/key_events.h"
#include "node/core/watch/watches.h"
#include "proto/base/hash_table.h"
#include "proto/base/planted.h"
#include "proto/op/await.h"

enum {
    SWEEP_MS = 100,   /* between two looks at all deadlines */
    AGAIN_MS = 10,    /* there was no room for a read */
    TOLD_TURN_BYTES = 4 << 20, /* of key events; the rest wait a turn */
};

/* The waits of one consumer group in a queue. */
struct consumers {
    struct hash_table_item by_name;
    const struct queue *queue;
    unsigned waits, woken;
    unsigned served;   /* in a row; as many may be woken at once */
    uint64_t empty_at; /* the group had nothing to read at this version */
};

struct wait {
    struct hash_table_item by_id;
    TAILQ_ENTRY(wait) in_queue;
    LIST_ENTRY(wait) in_all;
    struct queue *queue;
    struct consumers *consumers; /* of GROUP */
    struct origin from;
    struct await asked; /* without its key */
    bool woken;
    instant until;
};

/* Of a key; without a key: of those who wait for the group's key events. */
struct queue {
    struct hash_table_item by_key;
    TAILQ_HEAD(waits, wait) waits;
    TAILQ_ENTRY(queue) in_dirty;
    bool dirty;
    uint64_t claimed; /* by those who are woken */
    uint64_t news;    /* later changes give consumer groups nothing */
    unsigned consumer_groups;
    uint32_t group, keyspace;
    uint16_t slot, size;
    uint8_t key[];
};

struct blocked {
    struct hash_table queues, ids, consumers;
    LIST_HEAD(, wait) all;
    TAILQ_HEAD(, queue) dirty;
    size_t bytes;
    bool reowned;     /* the step at hand has changed a group's slots */
    instant next_look, next_sweep;
    struct buf *told; /* of this turn; replies borrow from them */
    unsigned n_told, cap_told;
    size_t told_bytes;
};

/* ---- queues ---- */

static struct slice key_of(const struct queue *q)
{
    return slice_of(q->key, q->size);
}

static uint64_t hash_of(const struct shard *s, uint32_t group,
                        uint32_t keyspace, struct slice key)
{
    return XXH3_64bits_withSeed(key.data, key.size,
                                s->o.seed + ((uint64_t)group << 32 | keyspace));
}

static struct queue *queue_find(const struct shard *s, uint32_t group,
                                uint32_t keyspace, struct slice key)
{
    struct hash_table_item *x =
        hash_table_first(&s->blocked->queues, hash_of(s, group, keyspace, key));

    for (; x; x = hash_table_next(x)) {
        struct queue *q = CONTAINER_OF(x, struct queue, by_key);
        if (q->group == group && q->keyspace == keyspace &&
            slice_equal(key_of(q), key))
            return q;
    }
    return NULL;
}

static struct queue *queue_for(struct shard *s, const struct routed *r)
{
    struct slice key = r->operation->key;
    uint32_t keyspace = key.size ? r->keyspace : 0;
    struct queue *q = queue_find(s, r->group, keyspace, key);

    if (q)
        return q;
    q = xcalloc(1, sizeof *q + key.size);
    TAILQ_INIT(&q->waits);
    q->news = UINT64_MAX;
    q->group = r->group;
    q->keyspace = keyspace;
    q->slot = r->slot;
    q->size = (uint16_t)key.size;
    if (key.size)
        memcpy(q->key, key.data, key.size);
    hash_table_add(&s->blocked->queues, &q->by_key,
                   hash_of(s, r->group, keyspace, key));
    s->blocked->bytes += key.size;
    return q;
}

static void mark(struct blocked *b, struct queue *q)
{
    if (!q || q->dirty)
        return;
    q->dirty = true;
    TAILQ_INSERT_TAIL(&b->dirty, q, in_dirty);
    b->next_look = (instant){0};
}

static void unmark(struct blocked *b, struct queue *q)
{
    if (q->dirty)
        TAILQ_REMOVE(&b->dirty, q, in_dirty);
    q->dirty = false;
}

/* ---- consumer groups ---- */

/* NULL: it is another kind of wait. */
static struct consumers *join(struct blocked *b, struct queue *q,
                              const struct await *a)
{
    uint64_t hash = q->by_key.hash ^ a->consumer_group;
    struct hash_table_item *x;
    struct consumers *c;

    if (a->kind != AWAIT_GROUP)
        return NULL;
    x = hash_table_first(&b->consumers, hash);
    while (x && CONTAINER_OF(x, struct consumers, by_name)->queue != q)
        x = hash_table_next(x);
    c = x ? CONTAINER_OF(x, struct consumers, by_name) : xcalloc(1, sizeof *c);
    if (!x) {
        c->queue = q;
        hash_table_add(&b->consumers, &c->by_name, hash);
        q->consumer_groups++;
    }
    c->waits++;
    c->served = 0;
    c->empty_at = MAX_OF(c->empty_at, a->after);
    return c;
}

static void leave(struct blocked *b, const struct wait *w)
{
    if (!w->consumers || --w->consumers->waits)
        return;
    hash_table_remove(&b->consumers, &w->consumers->by_name);
    w->queue->consumer_groups--;
    free(w->consumers);
}

static bool has_turn(const struct consumers *c, uint64_t version)
{
    return MIN_OF(version, c->queue->news) > c->empty_at &&
           c->woken < MAX_OF(c->served, 1u);
}

/* ---- waits ---- */

static void ends_at(struct blocked *b, struct wait *w, instant until)
{
    w->until = until;
    shard_wake_by(&b->next_sweep, until);
}

/* What it had claimed is for the next one. */
static void unclaim(struct blocked *b, struct wait *w)
{
    if (!w->woken)
        return;
    w->woken = false;
    w->queue->claimed -= w->asked.takes;
    if (w->consumers) {
        w->consumers->woken--;
        w->consumers->served++;
    }
    mark(b, w->queue);
}

/* Its queue goes with the last one. */
static void drop(struct blocked *b, struct wait *w)
{
    struct queue *q = w->queue;

    unclaim(b, w);
    leave(b, w);
    TAILQ_REMOVE(&q->waits, w, in_queue);
    LIST_REMOVE(w, in_all);
    hash_table_remove(&b->ids, &w->by_id);
    free(w);
    if (!TAILQ_EMPTY(&q->waits))
        return;
    unmark(b, q);
    hash_table_remove(&b->queues, &q->by_key);
    b->bytes -= q->size;
    free(q);
}

static void refuse(struct shard *s, const struct wait *w, enum status why,
                   struct effects *fx)
{
    if (!w->woken)
        replies_refuse(s, w->from, OP_AWAIT, w->queue->group, why, fx);
}

static void end(struct shard *s, struct wait *w, enum status why,
                struct effects *fx)
{
    refuse(s, w, why, fx);
    drop(s->blocked, w);
}

static struct wait *wait_find(const struct blocked *b, uint64_t id)
{
    struct hash_table_item *x = hash_table_first(&b->ids, id);

    return x ? CONTAINER_OF(x, struct wait, by_id) : NULL;
}

/* Behind all who have waited as long. */
static struct wait *wait_new(struct blocked *b, struct queue *q,
                             const struct await *a)
{
    struct wait *w = xcalloc(1, sizeof *w);
    struct wait *before = TAILQ_LAST(&q->waits, waits);

    while (before && before->asked.since > a->since)
        before = TAILQ_PREV(before, waits, in_queue);
    if (before)
        TAILQ_INSERT_AFTER(&q->waits, before, w, in_queue);
    else
        TAILQ_INSERT_HEAD(&q->waits, w, in_queue);
    LIST_INSERT_HEAD(&b->all, w, in_all);
    hash_table_add(&b->ids, &w->by_id, a->id);
    w->queue = q;
    return w;
}

struct blocked *blocked_new(void)
{
    struct blocked *b = xcalloc(1, sizeof *b);

    TAILQ_INIT(&b->dirty);
    b->next_look = b->next_sweep = INSTANT_NEVER;
    return b;
}

static void forget_told(struct blocked *b)
{
    while (b->n_told)
        buf_release(&b->told[--b->n_told]);
    b->told_bytes = 0;
}

void blocked_free(struct blocked *b)
{
    for (struct wait *w = LIST_FIRST(&b->all), *next; w; w = next) {
        next = LIST_NEXT(w, in_all);
        drop(b, w);
    }
    forget_told(b);
    free(b->told);
    free(b);
}

unsigned blocked_count(const struct blocked *b)
{
    return (unsigned)b->ids.count;
}

/* ---- who comes ---- */

/* Why nobody can wait here for a key of this slot, or OK. */
static enum status absence(const struct shard *s, const struct replica *r,
                           uint32_t keyspace, uint16_t slot)
{
    const struct map_keyspace *k = map_keyspace_find(s->map, keyspace);

    if (k ? k->state != KEYSPACE_ACTIVE : map_keyspace_given(s->map, keyspace))
        return STATUS_NO_KEYSPACE;
    return slots_own(r->slots, slot) ? STATUS_OK : STATUS_MOVED;
}

static bool is_for(const struct wait *w, const struct routed *q)
{
    struct slice key = q->operation->key;

    return w->queue->group == q->group && slice_equal(key_of(w->queue), key) &&
           (!key.size || w->queue->keyspace == q->keyspace);
}

/* Does it need no place? Then `*now` is its answer. */
static bool is_answered(const struct shard *s, const struct replica *r,
                        const struct routed *q, const struct await *a,
                        struct reply *now)
{
    if (a->kind == AWAIT_DEEDS)
        now->version = r->watched->recent.through;
    else if (a->kind != AWAIT_OVER)
        now->status = absence(s, r, q->keyspace, q->slot);
    return now->status != STATUS_OK || a->kind == AWAIT_OVER ||
           (a->kind == AWAIT_DEEDS && a->after > now->version);
}

void blocked_take(struct shard *s, struct replica *r, const struct routed *q,
                  struct effects *fx)
{
    struct blocked *b = s->blocked;
    struct reply now = {0};
    struct consumers *consumers;
    struct await a;
    struct wait *w;
    bool answered;

    if (await_decode(q->operation, &a) != STATUS_OK)
        assert(!"it was decoded to find its group");
    answered = is_answered(s, r, q, &a, &now);
    w = wait_find(b, a.id);
    if (w && (answered || !is_for(w, q))) {
        end(s, w, STATUS_CANCELLED, fx);
        w = NULL;
    }
    if (!answered && !w &&
        (b->ids.count >= BLOCKED_MAX || b->bytes >= budget(BUDGET_BLOCKED)))
        now.status = STATUS_BUSY;
    if (now.status != STATUS_OK) {
        replies_refuse(s, q->from, OP_AWAIT, r->group, now.status, fx);
        return;
    }
    if (answered && a.kind == AWAIT_DEEDS && !PLANTED(EVENTS_FROM_OLD_STATE)) {
        /* A new or a deposed leader has not applied all that is committed. */
        const struct request read = {.from = q->from, .deadline = q->deadline,
                                     .operation = *q->operation};
        (void)readpath_take(s, r, &read, 0, 0, 0, false, fx);
        return;
    }
    if (answered) {
        replies_send(s, q->from, OP_AWAIT, &now, fx);
        return;
    }
    if (w) { /* it keeps its place */
        refuse(s, w, STATUS_CANCELLED, fx);
        unclaim(b, w);
    } else {
        w = wait_new(b, queue_for(s, q), &a);
    }
    consumers = join(b, w->queue, &a);
    leave(b, w);
    w->consumers = consumers;
    w->from = q->from;
    w->asked = a;
    w->asked.key = slice_of(NULL, 0);
    ends_at(b, w, q->deadline);
    mark(b, w->queue);
}

void blocked_confirmed(struct shard *s, const struct replica *r,
                       const struct read *x, struct effects *fx)
{
    static const uint8_t whole[DEEDS_HEADER_BYTES] = {0},
                         missing[DEEDS_HEADER_BYTES] = {1};
    const struct operation o = {.op = OP_AWAIT,
                                .value = slice_of(x->key, x->key_size)};
    struct reply reply = {.version = r->watched->recent.through};
    struct await a;

    if (await_decode(&o, &a) != STATUS_OK)
        assert(!"it was decoded when it came");
    if (a.after != AWAIT_FROM_NOW) {
        /* Still beyond the end: the group's history has gone back. */
        reply.has_value = true;
        reply.value = slice_of(a.after > reply.version ? missing : whole,
                               DEEDS_HEADER_BYTES);
        reply.version = MIN_OF(reply.version, a.after);
    }
    replies_send(s, x->from, OP_AWAIT, &reply, fx);
}

/* ---- who is woken ---- */

static void note_change(struct blocked *b, struct queue *q,
                        const struct change *c)
{
    if (!q)
        return;
    if (c->key_event != KEY_EVENT_NONE || c->type != LAYOUT_TYPE_STREAM)
        q->news = c->version;
    else if (q->news == UINT64_MAX)
        q->news = c->version - 1;
    if (c->kind == CHANGE_PUT || q->consumer_groups)
        mark(b, q);
}

void blocked_changed(struct shard *s, const struct replica *r,
                     const struct change *changes, unsigned n)
{
    struct blocked *b = s->blocked;

    if (!b->ids.count || r->role != GROUP_LEADER)
        return;
    b->reowned = r->apply.steps[r->apply.step].reowned;
    mark(b, queue_find(s, r->group, 0, slice_of("", 0)));
    for (unsigned i = 0; i < n; i++)
        if (changes[i].kind <= CHANGE_EXPIRE)
            note_change(b, queue_find(s, r->group, changes[i].keyspace,
                                      changes[i].key), &changes[i]);
}

/* Will its door hear of it? If that is doubtful nothing is kept for it: each
 * of a dead node's clients would hold up the others for a second. */
static bool is_heard(struct shard *s, const struct wait *w)
{
    struct peer *p;

    if (!(w->from.conn & ORIGIN_PEER))
        return true;
    p = peers_of_origin(s, w->from.conn);
    if (detector_suspects(p) || !p->up[CHANNEL_BULK] ||
        w->from.conn != peers_origin(p))
        return false;
    if (p->node != s->o.node)
        detector_watch(s, p); /* for blocked_peers_changed() */
    return true;
}

/* Unlike other waits, those of consumer groups end if the stream is gone. */
static bool is_due(const struct wait *w, const struct layout_value *v)
{
    if (w->consumers)
        return v->type != LAYOUT_TYPE_STREAM ||
               has_turn(w->consumers, v->version);
    return v->version && w->asked.type == v->type &&
           (w->asked.kind == AWAIT_ELEMENTS || v->version > w->asked.after);
}

/* The key holds `v`, which has `count` elements; all zero if it is absent. */
static void wake(struct shard *s, struct queue *q, const struct layout_value *v,
                 uint64_t count, struct effects *fx)
{
    const struct reply reply = {.version = v->version};

    for (struct wait *w = TAILQ_FIRST(&q->waits), *next; w; w = next) {
        bool takes = w->asked.kind == AWAIT_ELEMENTS;
        next = TAILQ_NEXT(w, in_queue);
        if (w->woken || !is_due(w, v))
            continue;
        if (takes && q->claimed >= count && !PLANTED(WOKEN_TOO_EARLY)) {
            if (!q->consumer_groups)
                return;
            continue;
        }
        replies_send(s, w->from, OP_AWAIT, &reply, fx);
        if (!(takes || w->consumers) || !is_heard(s, w)) {
            drop(s->blocked, w);
            continue;
        }
        w->woken = true;
        q->claimed += w->asked.takes;
        if (w->consumers)
            w->consumers->woken++;
        ends_at(s->blocked, w, instant_add(s->now, MS(AWAIT_CLAIM_MS)));
    }
}

void blocked_on_read(struct shard *s, struct read *x, const struct event *e,
                     struct effects *fx)
{
    struct queue *q =
        queue_find(s, x->group, x->keyspace,
                   slice_of(x->key + LAYOUT_DATA_PREFIX_BYTES,
                            x->key_size - LAYOUT_DATA_PREFIX_BYTES));
    const uint64_t clock_ms = x->clock_ms;
    struct layout_collection c = {0};
    enum status st = e->read.status;
    struct layout_value v;

    read_free(&s->read_pool, x);
    if (!q)
        return;
    if (st == STATUS_OK)
        st = layout_value_parse(e->read.record, &v);
    if (st == STATUS_OK && v.type != LAYOUT_TYPE_BYTES)
        st = layout_collection_parse(v.flags, v.bytes, &c);
    if (st == STATUS_OK && !layout_value_expired(&v, clock_ms)) {
        wake(s, q, &v, c.count, fx);
        return;
    }
    if (st == STATUS_OK || st == STATUS_NOT_FOUND) {
        if (q->consumer_groups)
            wake(s, q, &(struct layout_value){0}, 0, fx);
        return;
    }
    /* Who reads it for himself meets the error, and deals with it. */
    for (struct wait *w = TAILQ_FIRST(&q->waits), *next; w; w = next) {
        next = TAILQ_NEXT(w, in_queue);
        end(s, w, STATUS_OK, fx);
    }
}

/* False: too many reads are under way. */
static bool look(struct shard *s, const struct replica *r,
                 const struct queue *q, struct effects *fx)
{
    struct read *x =
        read_new(&s->read_pool, LAYOUT_DATA_PREFIX_BYTES + (size_t)q->size);
    struct effect *e;

    if (!x)
        return false;
    layout_data_key(x->key, q->keyspace, key_of(q));
    x->op = OP_AWAIT;
    x->from = (struct origin){.conn = ORIGIN_SELF};
    x->group = q->group;
    x->keyspace = q->keyspace;
    x->clock_ms = r->applied_clock_ms;
    e = effects_add(fx, EFFECT_READ, q->group);
    e->read.token = (uint64_t)(uintptr_t)x;
    e->read.key = slice_of(x->key, x->key_size);
    e->read.from = x->from;
    e->read.want = LAYOUT_HEADS_BYTES;
    return true;
}

static struct buf *room_to_tell(struct blocked *b)
{
    if (b->n_told == b->cap_told) {
        b->cap_told = b->cap_told ? 2 * b->cap_told : 8;
        b->told = xrealloc(b->told, b->cap_told * sizeof *b->told);
    }
    b->told[b->n_told] = (struct buf){0};
    return &b->told[b->n_told++];
}

/* False: this turn has told enough; `q` is still there. */
static bool tell_key_events(struct shard *s, const struct replica *r,
                       struct queue *q, struct effects *fx)
{
    const struct recent *h = &r->watched->recent;
    struct blocked *b = s->blocked;

    for (struct wait *w = TAILQ_FIRST(&q->waits), *next; w; w = next) {
        struct reply reply = {.has_value = true};
        struct buf *out;
        next = TAILQ_NEXT(w, in_queue);
        if (w->asked.after >= h->through)
            continue;
        if (b->told_bytes >= TOLD_TURN_BYTES)
            return false;
        out = room_to_tell(b);
        reply.version = key_events_tell(
            h, w->asked.after, w->asked.type == AWAIT_EVERY_CHANGE, out);
        reply.value = buf_slice(out);
        b->told_bytes += out->size;
        replies_send(s, w->from, OP_AWAIT, &reply, fx);
        drop(b, w);
    }
    return true;
}

/* ---- who goes without ---- */

void blocked_deposed(struct shard *s, const struct replica *r,
                     struct effects *fx)
{
    for (struct wait *w = LIST_FIRST(&s->blocked->all), *next; w; w = next) {
        next = LIST_NEXT(w, in_all);
        if (w->queue->group != r->group)
            continue;
        if (!PLANTED(WAITER_FORGOTTEN))
            refuse(s, w, STATUS_NOT_LEADER, fx);
        drop(s->blocked, w);
    }
}

void blocked_peers_changed(struct shard *s)
{
    for (struct wait *w = LIST_FIRST(&s->blocked->all), *next; w; w = next) {
        next = LIST_NEXT(w, in_all);
        if (w->woken && !is_heard(s, w))
            drop(s->blocked, w);
    }
}

void blocked_review(struct shard *s, struct effects *fx)
{
    for (struct wait *w = LIST_FIRST(&s->blocked->all), *next; w; w = next) {
        const struct queue *q = w->queue;
        enum status why =
            q->size ? absence(s, shard_find(s, q->group), q->keyspace, q->slot)
                    : STATUS_OK;
        next = LIST_NEXT(w, in_all);
        if (why != STATUS_OK)
            end(s, w, why, fx);
    }
}

void blocked_applied(struct shard *s, struct effects *fx)
{
    struct blocked *b = s->blocked;

    if (!b->reowned)
        return;
    b->reowned = false;
    blocked_review(s, fx);
}

static void sweep(struct shard *s, struct effects *fx)
{
    struct blocked *b = s->blocked;
    instant earliest = INSTANT_NEVER;

    for (struct wait *w = LIST_FIRST(&b->all), *next; w; w = next) {
        next = LIST_NEXT(w, in_all);
        if (instant_reached(s->now, w->until))
            end(s, w, STATUS_TIMEOUT, fx);
        else
            earliest = instant_min(earliest, w->until);
    }
    b->next_sweep = (instant){MAX_OF(earliest.ms, s->now.ms + SWEEP_MS)};
}

/* ---- the turn ---- */

void blocked_turn(struct shard *s, struct effects *fx)
{
    struct blocked *b = s->blocked;
    struct queue *q;

    forget_told(b);
    if (instant_reached(s->now, b->next_sweep))
        sweep(s, fx);
    b->next_look = INSTANT_NEVER;
    while ((q = TAILQ_FIRST(&b->dirty))) {
        const struct replica *r = shard_find(s, q->group);
        bool of_key = q->size;
        assert(r && r->role == GROUP_LEADER);
        unmark(b, q);
        if (of_key ? look(s, r, q, fx) : tell_key_events(s, r, q, fx))
            continue;
        mark(b, q);
        b->next_look = instant_add(s->now, MS(of_key ? AGAIN_MS : 0));
        return;
    }
}

instant blocked_wake_at(const struct shard *s)
{
    return instant_min(s->blocked->next_look, s->blocked->next_sweep);
}
