/* script_queue.c - queues scripts and selects those of the next round. See
 * script_queue.h. */
#include "node/core/request/script_queue.h"

#include <stdlib.h>

#include "node/core/budget.h"
#include "node/core/jobs/tenancy.h"
#include "node/core/request/replies.h"
#include "node/core/request/script_private.h"

enum {
    EVALUATIONS_MAX = 32768, /* of a shard */
    HOLD_MS = 100,
    SWEEP_MS = 50,
};

struct script_queue *script_queue_new(void)
{
    struct script_queue *e = xcalloc(1, sizeof *e);

    for (unsigned i = 0; i < BUCKETS; i++)
        TAILQ_INIT(&e->buckets[i]);
    e->next = e->next_sweep = INSTANT_NEVER;
    return e;
}

static void rounds_free(struct round *round)
{
    while (round) {
        struct round *next = round->next;
        script_run_release(&round->script_run);
        free(round->script_run.takes);
        free(round);
        round = next;
    }
}

void script_queue_free(struct script_queue *e)
{
    while (e->stages) {
        struct stage *g = e->stages;
        struct evaluation *x, *next;
        e->stages = g->next;
        for (x = TAILQ_FIRST(&g->all); x; x = next) {
            next = TAILQ_NEXT(x, in_stage);
            deferred_free(x->held);
            free(x);
        }
        rounds_free(g->rounds);
        free(g);
    }
    rounds_free(e->spent);
    free(e);
}

static struct stage *stage_of(const struct shard *s, uint32_t group)
{
    struct stage *g = s->evaluations->stages;

    while (g && g->group != group)
        g = g->next;
    return g;
}

/* ---- senders ---- */

static struct evaluation_list *bucket_of(struct shard *s,
                                         const struct evaluation *x)
{
    uint64_t h = x->held->q.from.conn * 31 + eval_sender(&x->held->operation);

    return &s->evaluations->buckets[(h * 0x9e3779b97f4a7c15u >> 32) % BUCKETS];
}

static bool same_sender(const struct evaluation *a, const struct evaluation *b)
{
    return a->stage == b->stage &&
           a->held->q.from.conn == b->held->q.from.conn &&
           eval_sender(&a->held->operation) == eval_sender(&b->held->operation);
}

/* Is all that its sender sent before over, or in `round`? */
static bool is_next(struct evaluation *x, const struct round *round)
{
    struct evaluation *y = x;

    do
        y = TAILQ_PREV(y, evaluation_list, in_bucket);
    while (y && !same_sender(x, y));
    return !y || (round && y->round == round);
}

/* ---- answers ---- */

void evaluation_forget(struct shard *s, struct evaluation *x)
{
    TAILQ_REMOVE(&x->stage->all, x, in_stage);
    TAILQ_REMOVE(bucket_of(s, x), x, in_bucket);
    s->evaluations->n--;
    s->evaluations->bytes -= x->held->bytes;
    x->stage->look = true;
    deferred_free(x->held);
    free(x);
}

/* One without a round is gone on return. */
static void refuse_one(struct shard *s, struct evaluation *x, enum status why,
                       struct effects *fx)
{
    const struct routed *q = &x->held->q;

    if (why == STATUS_NO_KEYSPACE)
        why = replies_no_keyspace(s, q->from.conn, q->keyspace);
    replies_refuse(s, q->from, OP_EVAL, q->group, why, fx);
    x->answered = true;
    if (!x->round)
        evaluation_forget(s, x);
    else if (!is_proposed(x))
        x->round->spoiled = true;
    wake(s, 0);
}

void evaluation_dooms(struct shard *s, const struct evaluation *x)
{
    for (struct evaluation *y = TAILQ_NEXT(x, in_bucket); y;
         y = TAILQ_NEXT(y, in_bucket))
        y->doomed |= same_sender(x, y);
    shard_wake_by(&s->evaluations->next_sweep, s->now);
}

void evaluation_refuse(struct shard *s, struct evaluation *x, enum status why,
                       struct effects *fx)
{
    if (status_retry(why) != RETRY_NO || why == STATUS_CROSS_GROUP)
        evaluation_dooms(s, x);
    refuse_one(s, x, why, fx);
}

void script_queue_write_refused(struct shard *s, uint32_t group, uint64_t conn)
{
    struct stage *g = stage_of(s, group);
    struct evaluation *x;

    if (!g)
        return;
    TAILQ_FOREACH(x, &g->all, in_stage)
        x->doomed |= x->held->q.from.conn == conn &&
                     (!x->round || x->round->state == DRAINING);
    shard_wake_by(&s->evaluations->next_sweep, s->now);
}

/* ---- what comes ---- */

static enum status admit(struct shard *s, struct replica *r,
                         const struct routed *q, struct effects *fx)
{
    const struct script_queue *e = s->evaluations;

    if (eval_is_of_shelf(q->operation) != (q->keyspace == EVAL_SHELF_KEYSPACE))
        return STATUS_INVALID;
    if (e->n == EVALUATIONS_MAX || e->bytes > s->o.pending_bytes_max)
        return STATUS_BUSY;
    return q->keyspace == EVAL_SHELF_KEYSPACE
               ? STATUS_OK
               : tenancy_admit(s, r, q->keyspace, fx);
}

void script_queue_take(struct shard *s, struct replica *r,
                       const struct routed *q, struct effects *fx)
{
    struct script_queue *e = s->evaluations;
    size_t waiting = r->proposals.waiting;
    enum status st = admit(s, r, q, fx);
    struct stage *g = stage_of(s, r->group);
    struct evaluation *x;

    if (st != STATUS_OK) {
        if (st == STATUS_NO_KEYSPACE)
            st = replies_no_keyspace(s, q->from.conn, q->keyspace);
        replies_refuse(s, q->from, OP_EVAL, q->group, st, fx);
        return;
    }
    if (!g) {
        g = xcalloc(1, sizeof *g);
        *g = (struct stage){.next = e->stages, .group = r->group};
        TAILQ_INIT(&g->all);
        e->stages = g;
    }
    x = xcalloc(1, sizeof *x);
    x->stage = g;
    x->held = deferred_new(q);
    x->index = r->committed;
    x->produced = e->produced;
    /* Its keyspace's settings may have joined the open batch. */
    x->after = r->proposals.waiting > waiting
                   ? r->proposals.open.seq
                   : proposed_writes_last(s, q->from.conn, r);
    TAILQ_INSERT_TAIL(&g->all, x, in_stage);
    TAILQ_INSERT_TAIL(bucket_of(s, x), x, in_bucket);
    e->n++;
    e->bytes += x->held->bytes;
    g->look = true;
    shard_wake_by(&e->next_sweep, q->deadline);
    wake(s, 0);
}

/* ---- rounds begin ---- */

static void join(struct round *round, struct evaluation *x)
{
    round->members[round->n++] = x;
    round->after = MAX_OF(round->after, x->after);
    round->index = MAX_OF(round->index, x->index);
    x->round = round;
}

static struct round *round_begin(struct shard *s, struct evaluation *x)
{
    struct round *round = xcalloc(1, sizeof *round);

    round->stage = x->stage;
    round->number = ++s->evaluations->rounds;
    round->next = x->stage->rounds;
    x->stage->rounds = round;
    join(round, x);
    return round;
}

static void hold(struct shard *s, struct stage *g, const struct replica *r)
{
    const struct evaluation *first = g->front->members[0];

    if (!first->tries && instant_reached(s->now, g->contended))
        return;
    g->hold.firm = first->tries >= TRIES_FIRM;
    g->hold.last = r->proposals.open.seq - proposals_open_empty(&r->proposals);
    g->hold.until =
        instant_add(s->now, MS(g->hold.firm ? HOLD_FIRM_MS : HOLD_MS));
    g->front->after = MAX_OF(g->front->after, g->hold.last);
}

/* A slow one that has to run again comes to the front, by itself. */
static void choose(struct shard *s, struct stage *g, const struct replica *r)
{
    struct evaluation *x;

    g->look = false;
    TAILQ_FOREACH(x, &g->all, in_stage) {
        const struct evaluation *first = g->front ? g->front->members[0] : NULL;
        x->locked &= x->releases == r->participant.releases;
        if (!x->round && !x->doomed && deferred_is_disconnected(s, x->held)) {
            x->doomed = true;
            s->evaluations->next_sweep = s->now;
            wake(s, 0);
        }
        if (x->round || x->doomed || x->locked)
            continue;
        if (!is_next(x, x->slow ? NULL : g->front))
            continue;
        if (x->slow && !x->tries)
            round_begin(s, x);
        else if (!first)
            g->front = round_begin(s, x);
        else if (!x->slow && x->held->q.keyspace == first->held->q.keyspace)
            join(g->front, x);
        if (g->front &&
            (g->front->n == ROUND_MAX || g->front->members[0]->slow))
            break;
    }
    if (g->front)
        hold(s, g, r);
}

/* ---- the turn ---- */

bool script_queue_hold(const struct shard *s, const struct replica *r,
                       bool urgent)
{
    const struct stage *g = stage_of(s, r->group);

    return g && !instant_reached(s->now, g->hold.until) &&
           r->proposals.open.seq > g->hold.last && (g->hold.firm || !urgent);
}

bool script_queue_waits_for_lock(const struct shard *s, uint32_t group,
                                 uint32_t keyspace)
{
    const struct stage *g = stage_of(s, group);
    const struct evaluation *x = g ? TAILQ_FIRST(&g->all) : NULL;

    while (x && !(x->locked && x->held->q.keyspace == keyspace))
        x = TAILQ_NEXT(x, in_stage);
    return x;
}

void script_queue_applied(struct shard *s, const struct replica *r)
{
    struct stage *g = stage_of(s, r->group);

    if (!g)
        return;
    g->look |= g->releases != r->participant.releases;
    g->releases = r->participant.releases;
    wake(s, 0);
}

/* Have the scripts ahead of it made more large replies than a loop can hold?
 * Then it waits at its client's node, where it cannot time out. A copy that may
 * have been executed stays, because its sender needs the outcome. */
static bool is_in_burst(const struct shard *s, const struct evaluation *x)
{
    return !x->round && x->held->operation.argument & EVAL_FIRST &&
           s->evaluations->produced - x->produced >
               budget(BUDGET_CLIENT_OUTPUT) / 2;
}

/* Refuse who may not, or need not, wait any longer. */
static void sweep(struct shard *s, struct stage *g, bool leads,
                  struct effects *fx)
{
    struct evaluation *x, *next;

    for (x = TAILQ_FIRST(&g->all); x; x = next) {
        instant deadline = x->held->q.deadline;
        instant soon = instant_add(s->now, MS(SWEEP_MS));
        next = TAILQ_NEXT(x, in_stage);
        if (x->answered)
            continue;
        if ((x->doomed || !leads) && !is_proposed(x))
            refuse_one(s, x, STATUS_NOT_LEADER, fx);
        else if (is_in_burst(s, x))
            evaluation_refuse(s, x, STATUS_BUSY, fx);
        else if (instant_reached(s->now, deadline))
            evaluation_refuse(
                s, x, is_proposed(x) ? STATUS_UNKNOWN : STATUS_TIMEOUT, fx);
        else
            shard_wake_by(&s->evaluations->next_sweep,
                          deadline.ms > soon.ms ? deadline : soon);
    }
}

void script_queue_deposed(struct shard *s, struct replica *r,
                          struct effects *fx)
{
    struct stage *g = stage_of(s, r->group);

    if (!g)
        return;
    g->hold.until = (instant){0};
    sweep(s, g, false, fx);
}

static void advance(struct shard *s, struct stage *g, struct effects *fx)
{
    struct replica *r = leader_of(s, g);
    struct round *round, *next;

    if (g->hold.until.ms && instant_reached(s->now, g->hold.until)) {
        let_go(s, g);
        if (g->front->members[0]->slow) {
            g->front = NULL; /* it goes on beside the others */
            g->look = true;
        }
    }
    if (r && g->look && !g->front)
        choose(s, g, r);
    for (round = g->rounds; round; round = next) {
        next = round->next;
        if (round->state != DRAINING && round->state != READY)
            continue;
        r = leader_of(s, g);
        if (!r || round_is_spoiled(round)) {
            round_end(s, round);
        } else if (round->state == DRAINING) {
            round_run(s, r, round, fx);
        } else {
            round_propose(s, r, round, fx);
            if (next)
                wake(s, round->state == READY ? AGAIN_MS : 0);
            break; /* by proposing others may have ended */
        }
    }
    if (g->hold.until.ms)
        shard_wake_by(&s->evaluations->next, g->hold.until);
}

void script_queue_turn(struct shard *s, struct effects *fx)
{
    struct script_queue *e = s->evaluations;
    bool sweeps = instant_reached(s->now, e->next_sweep);
    struct stage **at = &e->stages, *g;

    rounds_free(e->spent); /* of earlier turns */
    e->spent = NULL;
    if (!sweeps && !instant_reached(s->now, e->next))
        return;
    e->next = INSTANT_NEVER;
    if (sweeps)
        e->next_sweep = INSTANT_NEVER;
    while ((g = *at)) {
        if (sweeps)
            sweep(s, g, leader_of(s, g), fx);
        advance(s, g, fx);
        if (!TAILQ_EMPTY(&g->all) || !instant_reached(s->now, g->contended)) {
            at = &g->next;
            continue;
        }
        *at = g->next;
        free(g);
    }
}

instant script_queue_wake_at(const struct shard *s)
{
    return instant_min(s->evaluations->next, s->evaluations->next_sweep);
}
