/* event_order.c - see event_order.h. */
#include "node/front/redis/feed/event_order.h"

#include <stdlib.h>

#include "proto/base/sorted.h"
#include "proto/merge/txn_merge.h"

struct order_queue {
    uint32_t group;
    struct buf rows;
    size_t taken, old; /* offsets: of the next row, and the last tick's end */
    uint64_t version;  /* of the last step taken */
};

struct order_space {
    uint32_t keyspace;
    struct txn_merge merge;
    struct order_queue *v; /* sorted by group */
    unsigned n;
    bool used;             /* since the last tick */
};

static void space_release(struct order_space *s)
{
    for (unsigned i = 0; i < s->n; i++)
        buf_release(&s->v[i].rows);
    free(s->v);
    txn_merge_release(&s->merge);
}

void event_order_release(struct event_order *o)
{
    for (unsigned i = 0; i < o->n; i++)
        space_release(&o->v[i]);
    free(o->v);
    *o = (struct event_order){0};
}

/* Releases a queue's rows until it must wait. Returns true if it did any. */
static bool take(struct event_order *o, struct order_space *s,
                 struct order_queue *q, bool all, struct buf *out)
{
    const size_t before = q->taken;
    struct key_events rest = {.rows = reader_of(buf_slice(&q->rows))};
    struct key_event_row row;

    reader_bytes(&rest.rows, q->taken);
    while ((all || txn_merge_may_read(&s->merge, q->group)) &&
           key_events_next(&rest, &row)) {
        if (row.key_event != KEY_EVENTS_STEP)
            key_events_append(out, &row);
        else if (txn_merge_step(&s->merge, q->group, row.key))
            q->version = row.version;
        q->taken = q->rows.size - reader_left(&rest.rows);
    }
    o->bytes -= q->taken - before;
    if (q->taken == before)
        return false;
    if (q->taken > q->rows.size / 2) {
        buf_consume(&q->rows, q->taken);
        q->old -= MIN_OF(q->old, q->taken);
        q->taken = 0;
    }
    return true;
}

static void drain(struct event_order *o, struct order_space *s, bool all,
                  struct buf *out)
{
    for (bool more = s; more;) {
        more = false;
        for (unsigned i = 0; i < s->n; i++)
            more |= take(o, s, &s->v[i], all, out);
    }
    if (all)
        txn_merge_give_up(&s->merge);
}

static struct order_queue *queue_of(struct order_space *s, uint32_t group)
{
    const unsigned at = SORTED_PLACE(s->v, s->n, group, group);

    if (at == s->n || s->v[at].group != group) {
        s->v = xrealloc(s->v, (s->n + 1) * sizeof *s->v);
        memmove(s->v + at + 1, s->v + at, (s->n++ - at) * sizeof *s->v);
        s->v[at] = (struct order_queue){.group = group};
    }
    return &s->v[at];
}

static struct order_space *add_space(struct event_order *o, uint32_t keyspace)
{
    const unsigned at = SORTED_PLACE(o->v, o->n, keyspace, keyspace);

    o->v = xrealloc(o->v, (o->n + 1) * sizeof *o->v);
    memmove(o->v + at + 1, o->v + at, (o->n++ - at) * sizeof *o->v);
    o->v[at] = (struct order_space){.keyspace = keyspace};
    return &o->v[at];
}

void event_order_add(struct event_order *o, uint32_t group, struct slice rows,
                     struct buf *out)
{
    struct key_events rest = {.rows = reader_of(rows)};
    struct order_space *s = NULL;
    struct key_event_row row;

    for (const uint8_t *at = rest.rows.at; key_events_next(&rest, &row);
         at = rest.rows.at) {
        const bool is_step = row.key_event == KEY_EVENTS_STEP;
        const size_t size = (size_t)(rest.rows.at - at);

        if (!s || s->keyspace != row.keyspace) {
            drain(o, s, false, out);
            s = SORTED_FIND(o->v, o->n, keyspace, row.keyspace);
        }
        if (!s && is_step)
            s = add_space(o, row.keyspace);
        buf_append(s ? &queue_of(s, group)->rows : out, at, size);
        if (s) {
            s->used |= is_step;
            o->bytes += size;
        }
    }
    drain(o, s, false, out);
    for (unsigned i = 0; i < o->n && o->bytes > EVENT_ORDER_BYTES_MAX; i++)
        drain(o, &o->v[i], true, out);
}

void event_order_tick(struct event_order *o, struct buf *out)
{
    unsigned kept = 0;

    for (struct order_space *s = o->v; s < o->v + o->n; s++) {
        bool overdue = !s->used;

        for (unsigned i = 0; i < s->n; i++) {
            overdue |= s->v[i].taken < s->v[i].old;
            s->v[i].old = s->v[i].rows.size;
        }
        if (overdue)
            drain(o, s, true, out);
        if (!s->used) {
            space_release(s);
            continue;
        }
        s->used = false;
        o->v[kept++] = *s;
    }
    o->n = kept;
}

bool event_order_holds(const struct event_order *o, uint32_t group,
                       uint64_t version)
{
    for (const struct order_space *s = o->v; s < o->v + o->n; s++) {
        const struct order_queue *q = SORTED_FIND(s->v, s->n, group, group);
        if (q && q->taken < q->rows.size && q->version <= version)
            return true;
    }
    return false;
}
