/* blocked_queues.c - see blocked_queues.h. */
#include "node/core/request/blocked_queues.h"

#include <stdlib.h>
#include <xxhash.h>

#include "node/core/shard_state.h"
#include "proto/slot.h"

/* ---- queues ---- */

static uint64_t hash_of(const struct shard *s, uint32_t group,
                        uint32_t keyspace, struct slice key)
{
    return XXH3_64bits_withSeed(key.data, key.size,
                                s->o.seed + ((uint64_t)group << 32 | keyspace));
}

struct queue *queue_find(const struct shard *s, uint32_t group,
                         uint32_t keyspace, struct slice key)
{
    struct hash_table_item *x =
        hash_table_first(&s->blocked->queues, hash_of(s, group, keyspace, key));

    for (; x; x = hash_table_next(x)) {
        struct queue *q = CONTAINER_OF(x, struct queue, by_key);
        if (q->group == group && q->keyspace == keyspace &&
            slice_equal(queue_key(q), key))
            return q;
    }
    return NULL;
}

struct queue *queue_for(struct shard *s, const struct routed *r,
                        struct slice key)
{
    uint32_t keyspace = key.size ? r->keyspace : 0;
    struct queue *q = queue_find(s, r->group, keyspace, key);

    if (q)
        return q;
    q = xcalloc(1, sizeof *q + key.size);
    TAILQ_INIT(&q->waits);
    q->news = UINT64_MAX;
    q->group = r->group;
    q->keyspace = keyspace;
    q->slot = key.size ? slot_in(keyspace, key) : 0;
    q->size = (uint16_t)key.size;
    if (key.size)
        memcpy(q->key, key.data, key.size);
    hash_table_add(&s->blocked->queues, &q->by_key,
                   hash_of(s, r->group, keyspace, key));
    s->blocked->bytes += key.size;
    return q;
}

void queue_mark(struct blocked *b, struct queue *q)
{
    if (!q || q->dirty)
        return;
    q->dirty = true;
    TAILQ_INSERT_TAIL(&b->dirty, q, in_dirty);
    b->next_check = (instant){0};
}

void queue_unmark(struct blocked *b, struct queue *q)
{
    if (q->dirty)
        TAILQ_REMOVE(&b->dirty, q, in_dirty);
    q->dirty = false;
}

/* ---- consumer groups ---- */

/* Adds a wait to its consumer group. Returns NULL for other kinds of wait. */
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

/* ---- waits ---- */

void wait_unclaim(struct blocked *b, struct wait *w)
{
    if (!w->woken)
        return;
    w->woken = false;
    w->queue->claimed -= w->asked.takes;
    if (w->consumers) {
        w->consumers->woken--;
        w->consumers->served++;
    }
    queue_mark(b, w->queue);
}

static void leave_batch(struct blocked *b, struct wait *w)
{
    LIST_REMOVE(w, in_batch);
    b->batch_bytes -= sizeof *w;
    if (!LIST_EMPTY(&w->batch->waits))
        return;
    hash_table_remove(&b->batches, &w->batch->by_id);
    free(w->batch);
}

void wait_drop(struct blocked *b, struct wait *w)
{
    struct queue *q = w->queue;

    wait_unclaim(b, w);
    leave(b, w);
    if (w->asked.kind == AWAIT_LOCK && --q->lock_waits)
        queue_mark(b, q);
    TAILQ_REMOVE(&q->waits, w, in_queue);
    LIST_REMOVE(w, in_all);
    b->count--;
    if (w->batch)
        leave_batch(b, w);
    else
        hash_table_remove(&b->ids, &w->by_id);
    blob_unref(w->filter);
    free(w);
    if (!TAILQ_EMPTY(&q->waits))
        return;
    queue_unmark(b, q);
    hash_table_remove(&b->queues, &q->by_key);
    b->bytes -= q->size;
    free(q);
}

struct wait *wait_find(const struct blocked *b, uint64_t id)
{
    struct hash_table_item *x = hash_table_first(&b->ids, id);

    return x ? CONTAINER_OF(x, struct wait, by_id) : NULL;
}

struct wait *wait_new(struct blocked *b, struct queue *q, const struct await *a,
                      struct wait_batch *batch)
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
    b->count++;
    if (batch) {
        LIST_INSERT_HEAD(&batch->waits, w, in_batch);
        b->batch_bytes += sizeof *w;
    } else {
        hash_table_add(&b->ids, &w->by_id, a->id);
    }
    w->batch = batch;
    w->queue = q;
    return w;
}

void wait_set(struct blocked *b, struct wait *w, const struct await *a)
{
    struct consumers *consumers = join(b, w->queue, a);

    leave(b, w);
    w->consumers = consumers;
    w->queue->lock_waits -= w->asked.kind == AWAIT_LOCK;
    w->queue->lock_waits += a->kind == AWAIT_LOCK;
    w->asked.kind = a->kind;
    w->asked.type = a->type;
    w->asked.takes = a->takes;
    if (a->kind != AWAIT_LOCK || !a->after || !w->asked.since)
        w->asked.since = a->since; /* else it may have inherited its place */
    w->asked.after = a->after;
    blob_unref(w->filter);
    w->filter = await_is_filtered(a) ? blob_copy(a->filter) : NULL;
    w->quiet = w->overdue = w->vacant = false;
}

/* ---- vacant places ---- */

/* The id of a vacant place. The queue's seed keeps clients from guessing it. */
static uint64_t place_of(const struct wait *w)
{
    return w->asked.after ^ w->queue->by_key.hash;
}

static void succeed(struct blocked *b, struct wait *heir, struct wait *w)
{
    TAILQ_REMOVE(&w->queue->waits, heir, in_queue);
    TAILQ_INSERT_BEFORE(w, heir, in_queue);
    heir->asked.since = w->asked.since;
    wait_drop(b, w);
}

void wait_vacate(struct blocked *b, struct wait *w)
{
    struct wait *heir = TAILQ_NEXT(w, in_queue);

    /* The waiter may have returned before it was missed. */
    while (heir && (heir->asked.kind != AWAIT_LOCK || heir->vacant ||
                    heir->asked.after != w->asked.after))
        heir = TAILQ_NEXT(heir, in_queue);
    if (heir) {
        succeed(b, heir, w);
        return;
    }
    w->woken = w->vacant = true;
    hash_table_remove(&b->ids, &w->by_id);
    hash_table_add(&b->ids, &w->by_id, place_of(w));
    queue_mark(b, w->queue);
}

void wait_inherit(struct blocked *b, struct wait *w)
{
    struct wait *place = wait_find(b, place_of(w));

    if (place && place->vacant && place->queue == w->queue &&
        place->asked.since <= w->asked.since)
        succeed(b, w, place);
}

/* ---- batches ---- */

struct wait_batch *wait_batch_find(const struct blocked *b, uint64_t id)
{
    struct hash_table_item *x = hash_table_first(&b->batches, id);

    return x ? CONTAINER_OF(x, struct wait_batch, by_id) : NULL;
}

struct wait_batch *wait_batch_new(struct blocked *b, uint64_t id)
{
    struct wait_batch *batch = xcalloc(1, sizeof *batch);

    hash_table_add(&b->batches, &batch->by_id, id);
    return batch;
}
