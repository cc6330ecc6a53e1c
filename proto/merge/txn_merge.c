/* txn_merge.c - see txn_merge.h. */
#include "proto/merge/txn_merge.h"

#include <stdlib.h>

#include "proto/base/sorted.h"

static void advance(struct watch_step *s, uint64_t round, uint64_t number)
{
    if (step_is_before(*s, (struct watch_step){round, number}))
        *s = (struct watch_step){round, number};
}

void txn_merge_release(struct txn_merge *m)
{
    for (unsigned i = 0; i < m->n; i++)
        buf_release(&m->v[i].groups);
    free(m->v);
    *m = (struct txn_merge){0};
}

struct txn_source *txn_merge_source(struct txn_merge *m, uint32_t group)
{
    const unsigned at = SORTED_PLACE(m->v, m->n, group, group);

    if (at == m->n || m->v[at].group != group) {
        m->v = xrealloc(m->v, (m->n + 1) * sizeof *m->v);
        memmove(m->v + at + 1, m->v + at, (m->n++ - at) * sizeof *m->v);
        m->v[at] = (struct txn_source){.group = group};
    }
    return &m->v[at];
}

bool txn_merge_may_read(const struct txn_merge *m, uint32_t group)
{
    const struct txn_source *s = SORTED_FIND(m->v, m->n, group, group);

    return m->turn && !m->is_held ? group == m->turn : !s || !s->groups.size;
}

/* ---- opening transactions ---- */

bool txn_source_owes(const struct txn_source *s, enum txn_lane lane)
{
    return step_is_before(s->at[lane], s->owed[lane]);
}

/* Returns the first lane in which `s` owes, or TXN_LANES. */
static enum txn_lane owed_lane(const struct txn_source *s)
{
    enum txn_lane lane = 0;

    while (lane < TXN_LANES && !txn_source_owes(s, lane))
        lane++;
    return lane;
}

static bool owes(const struct txn_source *s)
{
    return s->busy || owed_lane(s) < TXN_LANES;
}

static bool goes_first(const struct txn_source *a, const struct txn_source *b)
{
    const enum txn_lane lane = owed_lane(a);

    if (lane != owed_lane(b) || lane == TXN_LANES)
        return lane < owed_lane(b);
    return step_is_before(a->at[lane], b->at[lane]);
}

/* Returns a participant that has not reached the transaction of `s`. */
static struct txn_source *awaited_by(struct txn_merge *m, struct txn_source *s)
{
    struct watch_step begin = s->at[s->lane];

    begin.number &= ~(uint64_t)UINT32_MAX;
    for (; s->arrived < s->groups.size; s->arrived += 4) {
        struct txn_source *p =
            txn_merge_source(m, get_u32(s->groups.data + s->arrived));
        if (step_is_before(p->at[s->lane], begin))
            return p;
    }
    return NULL;
}

static bool may_be_released(const struct txn_merge *m)
{
    for (const struct txn_source *s = m->v; s < m->v + m->n; s++)
        if (s->behind && !s->held && !s->groups.size)
            return true;
    return false;
}

/* Follows the waits from `s` on. Returns a source whose transaction is ready,
 * or can never become ready, or NULL if reading on may help. */
static struct txn_source *next_to_open(struct txn_merge *m,
                                       struct txn_source *s)
{
    for (unsigned i = 0; i < m->n; i++) {
        struct txn_source *p = awaited_by(m, s);
        if (!p)
            return s;
        if (!p->groups.size)
            return p->held && !may_be_released(m) ? s : NULL;
        s = p;
    }
    return s; /* a cycle */
}

static void open_transaction(struct txn_merge *m, struct txn_source *s)
{
    const struct watch_step at = s->at[s->lane];

    for (size_t i = 0; i < s->groups.size; i += 4)
        advance(&txn_merge_source(m, get_u32(s->groups.data + i))
                     ->owed[s->lane],
                at.round, at.number | UINT32_MAX);
    buf_clear(&s->groups);
}

void txn_merge_update(struct txn_merge *m)
{
    struct txn_source *next;

    do {
        const struct txn_source *turn = NULL;

        m->is_held = false;
        for (const struct txn_source *s = m->v; s < m->v + m->n; s++) {
            if (!owes(s))
                continue;
            m->is_held |= s->held;
            turn = !turn || goes_first(s, turn) ? s : turn;
        }
        m->turn = turn ? turn->group : 0;
        m->ends += !turn;
        next = NULL;
        for (struct txn_source *s = m->v; s < m->v + m->n; s++) {
            if (s->groups.size && turn && (m->is_held || owes(s)))
                open_transaction(m, next = s);
            else if (s->groups.size && !turn && !next)
                next = next_to_open(m, s);
        }
        if (next && !turn)
            open_transaction(m, next);
    } while (next);
}

bool txn_merge_step(struct txn_merge *m, uint32_t group, struct slice value)
{
    struct reader r = reader_of(value);
    struct txn_source *s = txn_merge_source(m, group);
    struct watch_step step = {.round = reader_u64(&r)};
    const enum txn_lane lane = round_lane((struct round_id){step.round});

    step.number = reader_u64(&r);
    if (r.failed || reader_left(&r) % 4)
        return false;
    if (!step_is_before(s->at[lane], step))
        return true;
    s->at[lane] = step;
    s->lane = lane;
    s->arrived = 0;
    buf_clear(&s->groups);
    buf_append(&s->groups, r.at, reader_left(&r));
    while (reader_left(&r)) /* after this, no source moves */
        advance(&txn_merge_source(m, reader_u32(&r))->named[lane], step.round,
                step.number & ~(uint64_t)UINT32_MAX);
    txn_merge_update(m);
    return true;
}

/* ---- parts that do not come ---- */

bool txn_source_doubt(struct txn_source *s)
{
    if (s->is_doubted)
        return false;
    for (enum txn_lane lane = 0; lane < TXN_LANES; lane++) {
        s->is_doubted |= step_is_before(s->at[lane], s->doubted[lane]);
        s->doubted[lane] = s->named[lane];
    }
    return s->is_doubted;
}

void txn_source_pass(struct txn_source *s)
{
    for (enum txn_lane lane = 0; lane < TXN_LANES; lane++)
        advance(&s->at[lane], s->doubted[lane].round, WATCH_STEP_END);
    s->is_doubted = false;
}
