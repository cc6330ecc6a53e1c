/* event_order.c - see event_order.h. */
#include "node/front/redis/feed/event_order.h"

#include <stdlib.h>

#include "proto/base/sorted.h"
#include "proto/merge/txn_merge.h"
#include "proto/slot.h"

/* A row whose key is u32 former group | u64 until. */
#define MARK ((enum key_event)(KEY_EVENTS_STEP - 1))

struct order_queue {
    uint32_t group;
    struct buf rows;
    size_t taken;     /* offset of the next row */
    uint64_t version; /* of the last step or mark reached */
    uint64_t decided; /* a quick round that was decided before that */
    bool at_mark;     /* any rows before the mark were moved there */
};

struct order_space {
    uint32_t keyspace;
    struct txn_merge merge;
    struct order_queue *v; /* sorted by group */
    unsigned n;
};

static void space_release(struct event_order *o, struct order_space *s)
{
    for (unsigned i = 0; i < s->n; i++) {
        o->bytes -= s->v[i].rows.size - s->v[i].taken;
        buf_release(&s->v[i].rows);
    }
    free(s->v);
    txn_merge_release(&s->merge);
}

void event_order_release(struct event_order *o)
{
    for (unsigned i = 0; i < o->n; i++)
        space_release(o, &o->v[i]);
    free(o->v);
    *o = (struct event_order){0};
}

/* Returns the group's queue if rows up to `version` may be waiting in it. */
static struct order_queue *holding(const struct order_space *s, uint32_t group,
                                   uint64_t version)
{
    struct order_queue *q = SORTED_FIND(s->v, s->n, group, group);

    return q && q->taken < q->rows.size && q->version <= version ? q : NULL;
}

static struct key_events rest_of(const struct order_queue *q)
{
    return (struct key_events){.rows = reader_of(slice_of(
        q->rows.data + q->taken, q->rows.size - q->taken))};
}

/* Moves the rows from `begin` to `end` to the front of `q`. A round's first
 * transactions may have no step, so earlier rows in its `slots` go along. */
static void move_ahead(struct order_queue *q, const uint8_t *begin,
                       const uint8_t *end, const bool *slots)
{
    uint8_t *const front = q->rows.data + q->taken;
    struct key_events rest = rest_of(q);
    struct key_event_row row;
    struct buf part = {0};

    for (const uint8_t *at = front; at < begin && key_events_next(&rest, &row);
         at = rest.rows.at)
        if (row.key_event < MARK && slots[slot_in(row.keyspace, row.key)])
            begin = at;
    buf_append(&part, begin, (size_t)(end - begin));
    memmove(front + part.size, front, (size_t)(begin - front));
    memcpy(front, part.data, part.size);
    buf_release(&part);
}

/* Lets the part of a decided round pass the mark at which `q` waits. Returns
 * true if it did. Sets `*is_large` if that part spans several log entries. */
static bool hoist(struct order_queue *q, bool *is_large)
{
    struct key_events rest = rest_of(q);
    struct key_event_row row;
    bool slots[SLOT_COUNT] = {0};
    const uint8_t *begin = NULL;
    uint64_t entry = 0;

    for (const uint8_t *at = rest.rows.at; key_events_next(&rest, &row);
         at = rest.rows.at) {
        if (begin && row.key_event < MARK)
            slots[slot_in(row.keyspace, row.key)] = true;
        if (row.key_event != KEY_EVENTS_STEP ||
            get_u64(row.key.data) & ROUND_SLOW_LANE)
            continue;
        if (get_u64(row.key.data) > q->decided)
            break;
        if (begin && entry != (row.version | WATCH_ENTRY_MASK)) {
            *is_large = true;
            break;
        }
        begin = begin ? begin : at;
        entry = row.version | WATCH_ENTRY_MASK;
        if (get_u64(row.key.data + 8) == WATCH_STEP_END) {
            move_ahead(q, begin, rest.rows.at, slots);
            return true;
        }
    }
    return false;
}

/* Lets `q` wait at a mark for `former`, or not if that is NULL. Returns true if
 * this has changed what other queues may do. */
static bool wait_at_mark(struct order_space *s, struct order_queue *q,
                         const struct order_queue *former)
{
    struct txn_source *own = txn_merge_source(&s->merge, q->group);
    const bool was_held = own->held;
    bool changed = former && former->decided > q->decided;
    bool is_large = txn_source_owes(own, TXN_LANE_QUICK) ||
                    txn_source_owes(own, TXN_LANE_SLOW);

    q->at_mark = former;
    q->decided = changed ? former->decided : q->decided;
    if (former && !is_large && hoist(q, &is_large)) {
        changed = true;
        former = NULL;
    }
    for (unsigned i = 0; i < s->merge.n; i++)
        is_large |= s->merge.v[i].groups.size &&
                    s->merge.v[i].lane == TXN_LANE_SLOW;
    own->held = former && is_large;
    txn_merge_update(&s->merge);
    return changed || own->held != was_held;
}

/* Releases a queue's rows until it must wait. Returns true if it advanced. */
static bool take(struct event_order *o, struct order_space *s,
                 struct order_queue *q, struct buf *out)
{
    struct key_events rest = rest_of(q);
    struct key_event_row row;
    bool more = false;

    while (txn_merge_may_read(&s->merge, q->group) &&
           key_events_next(&rest, &row)) {
        if (row.key_event == MARK) {
            q->version = row.version;
            more |= wait_at_mark(s, q, holding(s, get_u32(row.key.data),
                                               get_u64(row.key.data + 4)));
            if (q->at_mark)
                break;
        } else if (row.key_event != KEY_EVENTS_STEP) {
            key_events_append(out, &row);
        } else if (txn_merge_step(&s->merge, q->group, row.key) &&
                   !q->at_mark && row.version) {
            q->version = row.version;
            if (!(get_u64(row.key.data) & ROUND_SLOW_LANE))
                q->decided = MAX_OF(q->decided, get_u64(row.key.data));
        }
        o->bytes -= q->rows.size - q->taken - reader_left(&rest.rows);
        q->taken = q->rows.size - reader_left(&rest.rows);
        more = true;
    }
    if (q->taken > q->rows.size / 2) {
        buf_consume(&q->rows, q->taken);
        q->taken = 0;
    }
    return more;
}

static void drain(struct event_order *o, struct order_space *s, struct buf *out)
{
    for (bool more = s; more;) {
        more = false;
        for (unsigned i = 0; i < s->n; i++)
            more |= take(o, s, &s->v[i], out);
    }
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
        const size_t size = (size_t)(rest.rows.at - at);

        if (!s || s->keyspace != row.keyspace) {
            drain(o, s, out);
            s = SORTED_FIND(o->v, o->n, keyspace, row.keyspace);
        }
        if (!s && row.key_event == KEY_EVENTS_STEP)
            s = add_space(o, row.keyspace);
        buf_append(s ? &queue_of(s, group)->rows : out, at, size);
        o->bytes += s ? size : 0;
    }
    drain(o, s, out);
}

void event_order_mark(struct event_order *o, uint32_t group, uint64_t version,
                      uint32_t former, uint64_t until)
{
    uint8_t key[12];

    put_u32(key, former);
    put_u64(key + 4, until);
    for (struct order_space *s = o->v; s < o->v + o->n; s++) {
        struct buf *rows = &queue_of(s, group)->rows;

        o->bytes -= rows->size;
        if (holding(s, former, until))
            key_events_append(rows, &(struct key_event_row){
                s->keyspace, MARK, slice_of(key, sizeof key), version});
        o->bytes += rows->size;
    }
}

void event_order_prune(struct event_order *o, const struct cluster_map *map,
                       struct buf *out)
{
    unsigned kept = 0;

    for (struct order_space *s = o->v; s < o->v + o->n; s++) {
        for (struct txn_source *x = s->merge.v; x < s->merge.v + s->merge.n;
             x++)
            if (x->group < map->next_group && !map_group_find(map, x->group) &&
                !holding(s, x->group, UINT64_MAX)) {
                memcpy(x->doubted, x->named, sizeof x->named);
                txn_source_pass(x);
            }
        txn_merge_update(&s->merge);
        drain(o, s, out);
        if (s->keyspace && map_keyspace_given(map, s->keyspace) &&
            !map_keyspace_find(map, s->keyspace))
            space_release(o, s);
        else
            o->v[kept++] = *s;
    }
    o->n = kept;
}
