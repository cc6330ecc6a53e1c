/* script_queue.c - queues scripts and selects those of the next batch. See
 * script_queue.h. */
#include "node/core/request/script/script_queue.h"

#include <stdlib.h>
#include <xxhash.h>

#include "node/core/budget.h"
#include "node/core/jobs/tenancy.h"
#include "node/core/order/final_refusal.h"
#include "node/core/request/replies.h"
#include "node/core/request/script/script_private.h"
#include "node/core/txn/progress.h"

enum {
    SCRIPT_REQUESTS_MAX = 32768, /* per shard */
    HOLD_MS = 100,
    SWEEP_MS = 50,
    RUNNING_MAX = 4, /* so many old scripts may just be long ones */
};

struct script_queue *script_queue_new(void)
{
    struct script_queue *e = xcalloc(1, sizeof *e);

    e->next = e->next_sweep = INSTANT_NEVER;
    return e;
}

static void batches_free(struct script_batch *batch)
{
    while (batch) {
        struct script_batch *next = batch->next;
        script_run_release(&batch->script_run);
        free(batch->script_run.tasks);
        free(batch);
        batch = next;
    }
}

void script_queue_free(struct script_queue *e)
{
    while (e->queues) {
        struct group_queue *g = e->queues;
        struct script_request *x, *next;
        e->queues = g->next;
        for (x = TAILQ_FIRST(&g->all); x; x = next) {
            next = TAILQ_NEXT(x, in_queue);
            deferred_free(x->held);
            free(x);
        }
        batches_free(g->batches);
        fair_queue_free(g->turns);
        free(g);
    }
    batches_free(e->spent);
    free(e);
}

void script_queue_set_window(struct shard *s, struct message_window *w)
{
    s->evaluations->window = w;
}

struct message_window *script_queue_window(const struct shard *s)
{
    return s->evaluations->window;
}

static struct group_queue *queue_of(const struct shard *s, uint32_t group)
{
    struct group_queue *g = s->evaluations->queues;

    while (g && g->group != group)
        g = g->next;
    return g;
}

/* ---- senders ---- */

static struct script_request *request_of(struct fair_item *turn)
{
    return turn ? CONTAINER_OF(turn, struct script_request, turn) : NULL;
}

/* Returns the next script of the same sender, or NULL. */
static struct script_request *later(const struct script_request *x)
{
    return request_of(TAILQ_NEXT(&x->turn, link));
}

static bool is_senders_first(struct script_request *x)
{
    return !TAILQ_PREV(&x->turn, fair_items, link);
}

void script_queue_forget(struct shard *s, uint64_t conn, uint32_t sender)
{
    for (struct group_queue *g = s->evaluations->queues; g; g = g->next)
        for (struct script_request *x =
                 request_of(fair_queue_find(g->turns, conn, sender));
             x; x = later(x))
            if (x->source && !x->batch) {
                x->job.cancelled = true;
                s->evaluations->next_sweep = s->now;
            }
}

/* ---- slow scripts ---- */

static uint32_t source_of(const struct operation *o)
{
    struct reader words;
    struct slice source;
    struct eval e;

    if (!(o->argument & EVAL_READ_ONLY) || eval_decode(o, &e) != STATUS_OK ||
        e.kind != EVAL_SCRIPT)
        return 0;
    words = reader_of(e.words);
    source = eval_word(&words);
    return (uint32_t)XXH3_64bits(source.data, source.size) | 1u << 31;
}

static void on_admitted(struct shard *s, struct read_job *j)
{
    CONTAINER_OF(j, struct script_request, job)->queue->may_start = true;
    if (j->cancelled)
        s->evaluations->next_sweep = s->now;
    wake(s, 0);
}

void script_request_end_job(struct shard *s, struct script_request *x,
                            uint64_t ms)
{
    if (x->job.state != JOB_IDLE && x->source && !x->held->q.expires) {
        x->held->q.deadline = instant_add(s->now, x->time_left);
        shard_wake_by(&s->evaluations->next_sweep, x->held->q.deadline);
    }
    read_queue_finish(s, &x->job, ms * 1000);
}

/* Returns true if `x` is slow, or probably so, and has to wait for a thread. */
static bool waits_for_thread(struct shard *s, struct script_request *x)
{
    if (x->tries ||
        !(x->slow || (x->source && *slow_source_at(x) == x->source))) {
        script_request_end_job(s, x, 0);
        return false;
    }
    if (!is_senders_first(x))
        return true;
    if (x->job.state == JOB_IDLE) {
        x->job = (struct read_job){x->held->q.from, !x->source, on_admitted};
        x->time_left = instant_since(x->held->q.deadline, s->now);
        if (x->source && !x->held->q.expires)
            x->held->q.deadline = INSTANT_NEVER;
        read_queue_submit(s, &x->job, NULL);
    }
    x->slow |= x->job.state != JOB_WAITING;
    return x->job.state == JOB_WAITING;
}

/* ---- replies ---- */

void script_request_free(struct shard *s, struct script_request *x)
{
    read_queue_finish(s, &x->job, 0);
    TAILQ_REMOVE(&x->queue->all, x, in_queue);
    fair_queue_remove(x->queue->turns, &x->turn);
    s->evaluations->n--;
    s->evaluations->ended++;
    s->evaluations->waited_ms += instant_since(s->now, x->arrived).ms;
    s->evaluations->bytes -= x->held->bytes;
    x->queue->may_start = true;
    deferred_free(x->held);
    free(x);
}

/* Refuses only `x`, and frees it unless it is in a batch. */
static void refuse_one(struct shard *s, struct script_request *x,
                       enum status why, struct effects *fx)
{
    const struct routed *q = &x->held->q;

    if (why == STATUS_NO_KEYSPACE)
        why = replies_no_keyspace(s, q->from.conn, q->keyspace);
    replies_refuse(s, q->from, OP_EVAL, q->group, why, fx);
    x->answered = true;
    if (!x->batch)
        script_request_free(s, x);
    else if (!is_proposed(x))
        x->batch->spoiled = true;
    wake(s, 0);
}

void script_request_fail_later(struct shard *s, const struct script_request *x)
{
    for (struct script_request *y = later(x); y; y = later(y))
        y->must_refuse = true;
    shard_wake_by(&s->evaluations->next_sweep, s->now);
}

void script_request_reject(struct shard *s, struct script_request *x,
                           enum status why, struct effects *fx)
{
    if (why == STATUS_TIMEOUT)
        fair_queue_keep_place(&x->turn, s->now);
    if ((status_retry(why) != RETRY_NO || why == STATUS_CROSS_GROUP) &&
        !refusal_is_final(s->map, why))
        script_request_fail_later(s, x);
    refuse_one(s, x, why, fx);
}

void script_queue_write_refused(struct shard *s, uint32_t group, uint64_t conn)
{
    struct group_queue *g = queue_of(s, group);
    struct script_request *x;

    if (!g)
        return;
    TAILQ_FOREACH(x, &g->all, in_queue)
        x->must_refuse |= x->held->q.from.conn == conn &&
                          !x->held->session.chained &&
                          (!x->batch || x->batch->state == DRAINING);
    shard_wake_by(&s->evaluations->next_sweep, s->now);
}

/* ---- incoming requests ---- */

static enum status admit(struct shard *s, struct replica *r,
                         const struct routed *q, struct effects *fx)
{
    const struct script_queue *e = s->evaluations;

    if (eval_is_for_store(q->operation) != (q->keyspace == EVAL_STORE_KEYSPACE))
        return STATUS_INVALID;
    if (e->n == SCRIPT_REQUESTS_MAX || e->bytes > s->o.pending_bytes_max)
        return STATUS_BUSY;
    return q->keyspace == EVAL_STORE_KEYSPACE
               ? STATUS_OK
               : tenancy_admit(s, r, q->keyspace, fx);
}

void script_queue_submit(struct shard *s, struct replica *r,
                         const struct routed *q, struct effects *fx)
{
    struct script_queue *e = s->evaluations;
    size_t waiting = r->proposals.waiting;
    enum status st = admit(s, r, q, fx);
    struct group_queue *g = queue_of(s, r->group);
    struct script_request *x;

    if (st != STATUS_OK) {
        if (st == STATUS_NO_KEYSPACE)
            st = replies_no_keyspace(s, q->from.conn, q->keyspace);
        replies_refuse(s, q->from, OP_EVAL, q->group, st, fx);
        return;
    }
    if (!g) {
        g = xcalloc(1, sizeof *g);
        *g = (struct group_queue){.next = e->queues, .group = r->group};
        TAILQ_INIT(&g->all);
        g->turns = fair_queue_new();
        e->queues = g;
    }
    x = xcalloc(1, sizeof *x);
    x->queue = g;
    x->held = deferred_new(q);
    x->source = source_of(q->operation);
    x->index = r->committed;
    x->produced = e->produced;
    x->arrived = s->now;
    /* The script runs after its connection's earlier writes, and after the
     * keyspace's settings if admit() has just proposed them. */
    x->after = r->proposals.waiting > waiting
                   ? r->proposals.open.seq
                   : proposed_writes_last(s, q->from.conn, r);
    TAILQ_INSERT_TAIL(&g->all, x, in_queue);
    fair_queue_add(g->turns, &x->turn, q->from.conn,
                   q->from.conn & ORIGIN_PEER ? eval_sender(q->operation) : 0,
                   q->operation);
    e->n++;
    e->bytes += x->held->bytes;
    g->may_start = true;
    shard_wake_by(&e->next_sweep, q->deadline);
    wake(s, 0);
}

/* ---- starting batches ---- */

static void join(struct script_batch *batch, struct script_request *x)
{
    batch->members[batch->n++] = x;
    batch->after = MAX_OF(batch->after, x->after);
    batch->index = MAX_OF(batch->index, x->index);
    x->batch = batch;
}

static struct script_batch *batch_begin(struct shard *s,
                                        struct script_request *x)
{
    struct script_batch *batch = xcalloc(1, sizeof *batch);

    batch->queue = x->queue;
    batch->number = ++s->evaluations->batches;
    batch->next = x->queue->batches;
    x->queue->batches = batch;
    join(batch, x);
    return batch;
}

static void hold(struct shard *s, struct group_queue *g,
                 const struct replica *r)
{
    unsigned tries = 0;

    for (unsigned i = 0; i < g->front->n; i++)
        tries = MAX_OF(tries, g->front->members[i]->tries);
    if (!tries && instant_reached(s->now, g->contended))
        return;
    g->hold.firm = tries >= TRIES_FIRM;
    g->hold.last = r->proposals.open.seq - proposals_open_empty(&r->proposals);
    g->hold.until =
        instant_add(s->now, MS(g->hold.firm ? HOLD_FIRM_MS : HOLD_MS));
    g->front->after = MAX_OF(g->front->after, g->hold.last);
}

/* Forms the next batches. A slow script runs in a batch of its own, which
 * blocks the others only on a retry. */
static void choose(struct shard *s, struct group_queue *g,
                   const struct replica *r)
{
    struct script_request *x = TAILQ_FIRST(&g->all);

    g->may_start = false;
    fair_queue_begin(g->turns, instant_since(s->now, x ? x->arrived : s->now));
    while ((x = request_of(fair_queue_next(g->turns)))) {
        const struct script_request *first =
            g->front ? g->front->members[0] : NULL;
        x->locked &= x->releases == r->participant.releases;
        if (!x->batch && !x->must_refuse &&
            (x->job.cancelled || deferred_is_disconnected(s, x->held))) {
            x->must_refuse = !x->job.cancelled;
            s->evaluations->next_sweep = s->now;
            wake(s, 0);
        }
        if (x->batch || x->must_refuse || x->locked || x->job.cancelled)
            continue;
        if (message_window_blocks(script_queue_window(s), x->messages,
                                  s->now)) {
            script_request_end_job(s, x, 0); /* others may use its thread */
            progress_report_entry(s, (instant){0});
            g->may_start = true;
            wake(s, AGAIN_MS);
            continue;
        }
        if (waits_for_thread(s, x) || (x->slow && !is_senders_first(x)))
            continue;
        if (x->slow && !x->tries)
            batch_begin(s, x);
        else if (!first)
            g->front = batch_begin(s, x);
        else if (!x->slow && x->held->q.keyspace == first->held->q.keyspace)
            join(g->front, x);
        else
            fair_queue_promote(g->turns, &x->turn);
        if (g->front && x->batch == g->front &&
            (fair_queue_take(g->turns, &x->turn) || x->slow ||
             g->front->n == SCRIPT_BATCH_MAX))
            break;
    }
    if (g->front)
        hold(s, g, r);
}

/* ---- per-iteration work ---- */

bool script_queue_hold(const struct shard *s, const struct replica *r,
                       bool urgent)
{
    const struct group_queue *g = queue_of(s, r->group);

    return g && !instant_reached(s->now, g->hold.until) &&
           r->proposals.open.seq > g->hold.last && (g->hold.firm || !urgent);
}

bool script_queue_waits_for_lock(const struct shard *s, uint32_t group,
                                 uint32_t keyspace)
{
    const struct group_queue *g = queue_of(s, group);
    const struct script_request *x = g ? TAILQ_FIRST(&g->all) : NULL;

    while (x && !(x->locked && x->held->q.keyspace == keyspace))
        x = TAILQ_NEXT(x, in_queue);
    return x;
}

void script_queue_applied(struct shard *s, const struct replica *r)
{
    struct group_queue *g = queue_of(s, r->group);

    if (!g)
        return;
    g->may_start |= g->releases != r->participant.releases;
    g->releases = r->participant.releases;
    wake(s, 0);
}

/* Returns true if the scripts ahead of `x` produced more reply bytes than a
 * loop can buffer. `x` is then refused, and waits at its client's node, where
 * it cannot time out. A retry that may have been executed is never refused, as
 * its sender needs the result. */
static bool is_in_burst(const struct shard *s, const struct script_request *x)
{
    return !x->batch && x->job.state == JOB_IDLE &&
           x->held->operation.argument & EVAL_FIRST &&
           s->evaluations->produced - x->produced >
               budget(BUDGET_CLIENT_OUTPUT) / 2;
}

/* Returns true if `x` outlives its deadline. Refusing it would leave its
 * outcome unknown, or discard work that a client still waits for. */
static bool may_be_late(const struct shard *s, const struct script_request *x)
{
    return (is_proposed(x) || (x->batch && x->batch->state != DRAINING &&
                               !(x->slow && x->held->q.expires))) &&
           progress_in_group(s, x->queue->group);
}

/* Refuses the scripts that cannot wait any longer. */
static void sweep(struct shard *s, struct group_queue *g, bool leads,
                  struct effects *fx)
{
    struct script_request *x, *next;

    fair_queue_expire(g->turns, s->now);
    for (x = TAILQ_FIRST(&g->all); x; x = next) {
        instant deadline = x->held->q.deadline;
        instant soon = instant_add(s->now, MS(SWEEP_MS));
        next = TAILQ_NEXT(x, in_queue);
        if (x->answered)
            continue;
        if ((x->must_refuse || !leads) && !is_proposed(x))
            refuse_one(s, x, STATUS_NOT_LEADER, fx);
        else if (x->job.cancelled && !is_proposed(x))
            script_request_reject(s, x,
                                  read_queue_cancel_status(x->held->q.from),
                                  fx);
        else if (is_in_burst(s, x))
            script_request_reject(s, x, STATUS_BUSY, fx);
        else if (instant_reached(s->now, deadline) && !may_be_late(s, x))
            script_request_reject(
                s, x, is_proposed(x) ? STATUS_UNKNOWN : STATUS_TIMEOUT, fx);
        else
            shard_wake_by(&s->evaluations->next_sweep,
                          deadline.ms > soon.ms ? deadline : soon);
    }
}

void script_queue_deposed(struct shard *s, struct replica *r,
                          struct effects *fx)
{
    struct group_queue *g = queue_of(s, r->group);

    if (!g)
        return;
    g->hold.until = (instant){0};
    sweep(s, g, false, fx);
}

static void advance(struct shard *s, struct group_queue *g, struct effects *fx)
{
    struct replica *r = leader_of(s, g);
    struct script_batch *batch, *next;

    if (g->hold.until.ms && instant_reached(s->now, g->hold.until)) {
        release_hold(s, g);
        if (g->front->members[0]->slow) {
            /* The slow script keeps running, but no longer blocks the next
             * batch. */
            g->front = NULL;
            g->may_start = true;
        }
    }
    if (r && g->may_start && !g->front)
        choose(s, g, r);
    for (batch = g->batches; batch; batch = next) {
        next = batch->next;
        if (batch->state != DRAINING && batch->state != READY)
            continue;
        r = leader_of(s, g);
        if (!r || script_batch_is_spoiled(batch)) {
            script_batch_end(s, batch);
        } else if (batch->state == DRAINING) {
            script_batch_run(s, r, batch, fx);
        } else {
            script_batch_propose(s, r, batch, fx);
            if (next)
                wake(s, batch->state == READY ? AGAIN_MS : 0);
            break; /* `next` may have ended during the proposal */
        }
    }
    /* A second run has no job, which would report its progress. */
    for (batch = g->batches; batch; batch = batch->next)
        if (batch->state == RUNNING && batch->script_run.slow &&
            instant_since(s->now, batch->began).ms < SCRIPT_CONTEXT_SLOW_MS) {
            progress_report_entry(s, batch->began);
            wake(s, SWEEP_MS);
        }
    if (g->hold.until.ms)
        shard_wake_by(&s->evaluations->next, g->hold.until);
}

void script_queue_bury(struct shard *s)
{
    batches_free(s->evaluations->spent);
    s->evaluations->spent = NULL;
}

void script_queue_turn(struct shard *s, struct effects *fx)
{
    struct script_queue *e = s->evaluations;
    bool sweeps = instant_reached(s->now, e->next_sweep);
    struct group_queue **at = &e->queues, *g;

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
        fair_queue_free(g->turns);
        free(g);
    }
}

struct queue_waits script_queue_waits(const struct shard *s)
{
    const struct script_queue *e = s->evaluations;
    struct queue_waits w = {e->n, e->ended, e->waited_ms};

    for (const struct group_queue *g = e->queues; g; g = g->next) {
        const struct script_request *x = TAILQ_FIRST(&g->all);
        unsigned passed = 0;
        while (x && (x->locked || is_proposed(x) || passed++ < RUNNING_MAX))
            x = TAILQ_NEXT(x, in_queue);
        if (x)
            vitals_note_wait(s, &w, x->held->q.from.conn, x->arrived);
    }
    return w;
}

instant script_queue_wake_at(const struct shard *s)
{
    return instant_min(s->evaluations->next, s->evaluations->next_sweep);
}
