/* event_order.c - see event_order.h. */
#include "node/front/redis/feed/event_order.h"

#include <stdlib.h>

#include "proto/base/sorted.h"
#include "proto/merge/txn_merge.h"

enum { PLAIN = TXN_LANES, LISTS };

/* A transaction's part in one group, or a run of rows outside transactions. */
struct piece {
    struct piece *next;
    uint64_t arrival, version; /* of its beginning */
    struct buf rows;           /* with a part's steps, except the first */
    size_t taken;              /* offset of the next row */
    struct watch_step txn;     /* its round, and place from 1; 0: has no step */
    struct buf groups;
    uint64_t locked, step; /* the arrival of its locks; the step at `taken` */
    bool is_open;
    uint32_t former; /* a run waits for this group's rows up to `until` */
    uint64_t until;
};

struct order_queue {
    uint32_t group;
    struct piece *first[LISTS], *last[LISTS]; /* by lane, or PLAIN */
    struct piece *current;                    /* gets the next row, if set */
    struct watch_step at[TXN_LANES];          /* the last `txn`, or END */
    uint64_t locked[TXN_LANES];
};

struct order_space {
    uint32_t keyspace;
    struct order_queue *v; /* sorted by group */
    unsigned n;
};

static struct piece *push(struct event_order *o, struct order_queue *q,
                          unsigned list, uint64_t version)
{
    struct piece *p = xmalloc(sizeof *p);

    *p = (struct piece){.arrival = o->arrivals++, .version = version};
    *(q->last[list] ? &q->last[list]->next : &q->first[list]) = p;
    o->bytes += sizeof *p;
    return q->current = q->last[list] = p;
}

static void pop(struct event_order *o, struct order_queue *q, unsigned list)
{
    struct piece *p = q->first[list];

    q->first[list] = p->next;
    q->last[list] = p->next ? q->last[list] : NULL;
    q->current = q->current == p ? NULL : q->current;
    o->bytes -= sizeof *p + p->rows.size - p->taken;
    buf_release(&p->rows);
    buf_release(&p->groups);
    free(p);
}

static void space_release(struct event_order *o, struct order_space *s)
{
    for (struct order_queue *q = s->v; q < s->v + s->n; q++)
        for (unsigned list = 0; list < LISTS; list++)
            while (q->first[list])
                pop(o, q, list);
    free(s->v);
}

void event_order_release(struct event_order *o)
{
    for (unsigned i = 0; i < o->n; i++)
        space_release(o, &o->v[i]);
    free(o->v);
    *o = (struct event_order){0};
}

/* Returns the queue's oldest piece, or NULL. */
static struct piece *head_of(const struct order_queue *q)
{
    struct piece *head = NULL;

    for (unsigned list = 0; q && list < LISTS; list++)
        if (q->first[list] &&
            (!head || q->first[list]->arrival < head->arrival))
            head = q->first[list];
    return head;
}

/* Opens the first transaction of `lane` in `own`, if all its parts have begun,
 * and nothing must precede them. Returns true if it did. */
static bool try_open(struct order_space *s, const struct order_queue *own,
                     enum txn_lane lane)
{
    const struct piece *p = own->first[lane];

    for (unsigned opens = 0; p && opens < 2; opens++)
        for (struct reader r = reader_of(buf_slice(&p->groups));
             reader_left(&r);) {
            const struct order_queue *q =
                SORTED_FIND(s->v, s->n, group, reader_u32(&r));
            struct piece *x = q->first[lane];

            if (step_is_before(x ? x->txn : q->at[lane], p->txn))
                return false;
            if (!x || step_is_before(p->txn, x->txn))
                continue; /* that part preceded the feed */
            if (head_of(q)->arrival < x->locked)
                return false;
            x->is_open = opens;
        }
    return p;
}

/* Releases the rows of `p` up to its next step. Returns false if none came. */
static bool take(struct event_order *o, struct piece *p, struct buf *out)
{
    struct key_events rest = {.rows = reader_of(buf_slice(&p->rows))};
    struct key_event_row row = {0};

    reader_bytes(&rest.rows, p->taken);
    while (key_events_next(&rest, &row) && row.key_event != KEY_EVENTS_STEP)
        key_events_append(out, &row);
    o->bytes -= p->rows.size - p->taken - reader_left(&rest.rows);
    p->taken = p->rows.size - reader_left(&rest.rows);
    if (row.key_event == KEY_EVENTS_STEP)
        p->step = get_u64(row.key.data + 8);
    else
        p->rows.size = p->taken = 0;
    return row.key_event == KEY_EVENTS_STEP;
}

/* Releases the open parts, lowest step first. Returns true if none is left. */
static bool finish(struct event_order *o, struct order_space *s,
                   enum txn_lane lane, struct buf *out)
{
    for (;;) {
        struct order_queue *turn = NULL;

        for (struct order_queue *q = s->v; q < s->v + s->n; q++)
            if (q->first[lane] && q->first[lane]->is_open &&
                (!turn || q->first[lane]->step < turn->first[lane]->step))
                turn = q;
        if (turn && take(o, turn->first[lane], out))
            continue;
        if (!turn || !step_is_before(turn->first[lane]->txn, turn->at[lane]))
            return !turn;
        pop(o, turn, lane);
    }
}

/* Releases a run, or else opens a transaction. Returns false if all wait. */
static bool advance(struct event_order *o, struct order_space *s,
                    struct buf *out)
{
    for (struct order_queue *q = s->v; q < s->v + s->n; q++) {
        struct piece *p = q->first[PLAIN], *awaited;

        if (!p || p != head_of(q))
            continue;
        awaited = head_of(SORTED_FIND(s->v, s->n, group, p->former));
        if (!awaited || awaited->version > p->until) {
            take(o, p, out);
            pop(o, q, PLAIN);
            return true;
        }
    }
    for (struct order_queue *q = s->v; q < s->v + s->n; q++)
        if (try_open(s, q, TXN_LANE_QUICK) || try_open(s, q, TXN_LANE_SLOW))
            return true;
    return false;
}

static void drain(struct event_order *o, struct order_space *s, struct buf *out)
{
    while (s && finish(o, s, TXN_LANE_QUICK, out) &&
           finish(o, s, TXN_LANE_SLOW, out) && advance(o, s, out))
        continue;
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

/* Chooses the piece for the next rows. Returns true if it needs this row. */
static bool add_step(struct event_order *o, struct order_space *s,
                     uint32_t group, const struct key_event_row *row)
{
    struct order_queue *q = queue_of(s, group);
    struct reader r = reader_of(row->key);
    const uint64_t round = reader_u64(&r);
    const uint64_t step = reader_left(&r) ? reader_u64(&r) : 0;
    const struct watch_step txn = {
        round, step && step != WATCH_STEP_END ? (step >> 32) + 1 : step};
    const enum txn_lane lane = round_lane((struct round_id){round});
    struct piece *p = q->last[lane];

    q->current = NULL;
    if (r.failed) /* the bound of a lock */
        q->locked[lane] = o->arrivals;
    if (r.failed || !round || reader_left(&r) % 4)
        return false;
    if (!step_is_before(q->at[lane], txn)) {
        q->current = p && !step_is_before(p->txn, q->at[lane]) ? p : NULL;
        return q->current && step;
    }
    q->at[lane] = txn;
    if (step == WATCH_STEP_END)
        return false;
    p = push(o, q, lane, row->version);
    p->txn = txn;
    p->step = step;
    p->locked = q->locked[lane];
    buf_append(&p->groups, r.at, reader_left(&r));
    buf_u32(&p->groups, group); /* a part without a step lists none */
    while (reader_left(&r))
        queue_of(s, reader_u32(&r));
    return false;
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
        struct order_queue *q;

        if (!s || s->keyspace != row.keyspace) {
            drain(o, s, out);
            s = SORTED_FIND(o->v, o->n, keyspace, row.keyspace);
        }
        if (!s && row.key_event == KEY_EVENTS_STEP)
            s = add_space(o, row.keyspace);
        if (row.key_event == KEY_EVENTS_STEP && !add_step(o, s, group, &row))
            continue;
        q = s ? queue_of(s, group) : NULL;
        if (q && !q->current)
            push(o, q, PLAIN, 0);
        buf_append(q ? &q->current->rows : out, at, size);
        o->bytes += q ? size : 0;
    }
    drain(o, s, out);
}

void event_order_mark(struct event_order *o, uint32_t group, uint64_t version,
                      uint32_t former, uint64_t until)
{
    for (struct order_space *s = o->v; s < o->v + o->n; s++) {
        struct piece *p = push(o, queue_of(s, group), PLAIN, version);

        p->former = former;
        p->until = until;
    }
}

void event_order_prune(struct event_order *o, const struct cluster_map *map,
                       struct buf *out)
{
    unsigned kept = 0;

    for (struct order_space *s = o->v; s < o->v + o->n; s++) {
        for (struct order_queue *q = s->v; q < s->v + s->n; q++)
            if (q->group < map->next_group && !map_group_find(map, q->group))
                memset(q->at, 0xff, sizeof q->at); /* no part will come */
        drain(o, s, out);
        if (s->keyspace && map_keyspace_given(map, s->keyspace) &&
            !map_keyspace_find(map, s->keyspace))
            space_release(o, s);
        else
            o->v[kept++] = *s;
    }
    o->n = kept;
}
