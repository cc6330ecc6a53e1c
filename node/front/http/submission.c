/* submission.c - see submission.h. */
#include "node/front/http/submission.h"

#include <stdlib.h>

#include "node/core/order/wait_slot.h"
#include "node/core/txn/progress.h"
#include "node/front/http/server.h"
#include "node/shell/post.h"
#include "node/shell/resources/memory/memory_limit.h"
#include "proto/call/eval.h"
#include "proto/identity.h"
#include "proto/op/round.h"
#include "proto/slot.h"

enum {
    /* Timeout of one attempt, as the leader may change. */
    ATTEMPT_MS = 3000,
    /* A busy shard keeps a logged write beyond its deadline. A fixed deadline
     * is therefore enforced here, this much later. */
    LATE_MS = 100,
    /* Larger writes are exempt from ATTEMPT_MS; the shard resends them. */
    LARGE_BYTES = 240 << 10,
    /* How often a write is tried while the group's session table is full. Each
     * attempt makes the group drop expired sessions. */
    REFUSALS_MAX = 5,
};

/* A table entry. Each attempt has a new generation, so the shard sees it as a
 * new connection and does not order it after earlier attempts. */
struct submission_place {
    struct submission *submission; /* NULL: free */
    uint32_t generation, next_free;
};

static uint64_t conn_of(const struct submissions *all, uint32_t place)
{
    return origin_conn(all->places[place].generation, place, FRONTEND_HTTP);
}

static void finish(struct submission *s, struct reply r)
{
    if (s->lost && !identity_is_decided(r.status, r.clock))
        r = (struct reply){.status = STATUS_UNKNOWN};
    s->waiting = true; /* no attempt is left to drop */
    submission_cancel(s);
    s->done(s, &r);
}

static void extend_deadline(struct submission *s)
{
    const struct shard *shard = exchange_loop(s->x)->shard;
    const struct request *q = &s->request;
    const struct map_keyspace *k =
        shard ? map_keyspace_named(shard_map(shard), q->keyspace) : NULL;
    uint16_t slot;
    instant end;

    if (!k || !s->patience.ms)
        return;
    slot = q->operation.flags & OPERATION_ANY_GROUP
               ? round_slot(k->id)
               : slot_in(q->internal_keyspace ? EVAL_STORE_KEYSPACE : k->id,
                         q->operation.key);
    end = instant_add(progress_reported_for(shard, q->keyspace, slot),
                      s->patience);
    if (end.ms > s->request.deadline.ms)
        s->request.deadline = end;
}

static void take_reply(struct submission *s, struct reply r)
{
    enum retry retry = status_retry(r.status);
    bool final = retry == RETRY_NO || r.status == STATUS_EXPIRED ||
                 r.status == STATUS_DISK_FULL || r.status == STATUS_READONLY;

    s->lost |= !final && retry == RETRY_UNSAFE;
    if (r.status == STATUS_BUSY && r.clock && ++s->refusals >= REFUSALS_MAX) {
        r.detail = "too many idempotency keys are in use: try again when older "
                   "ones have expired";
        final = true;
    }
    if (r.status != STATUS_UNAVAILABLE)
        extend_deadline(s);
    if (final || exchange_loop(s->x)->closing)
        finish(s, r);
    else
        s->waiting = true;
}

static void attempt(struct submission *s)
{
    struct submissions *all = &s->x->server->submissions;
    struct loop *l = exchange_loop(s->x);
    struct request q = s->request;
    struct reply refusal = {0};
    uint32_t place = s->place - 1;
    instant now = node_now();

    if (instant_reached(now, q.deadline)) {
        finish(s, (struct reply){.status = STATUS_TIMEOUT});
        return;
    }
    s->waiting = false;
    all->places[place].generation++;
    q.from = (struct origin){.conn = conn_of(all, place), .id = place};
    q.stationary = true;
    if (q.operation.value.size <= LARGE_BYTES)
        q.deadline = instant_min(q.deadline, instant_add(now, MS(ATTEMPT_MS)));
    turns_within(&l->turns, 0); /* wake the loop to propose the write */
    if (l->closing || !l->shard)
        refusal.status = STATUS_UNAVAILABLE;
    else if (post_behind(l->node) ||
             !memory_limit_admits(q.operation.value.size))
        refusal.status = STATUS_BUSY;
    else if (q.internal_keyspace)
        authorize_internal(l, &q, now);
    else
        refusal.status =
            authorize_request(exchange_login(s->x), &q, now, &refusal.detail);
    if (refusal.status != STATUS_OK)
        take_reply(s, refusal);
}

void submission_start(struct submission *s)
{
    struct submissions *all = &s->x->server->submissions;

    if (!all->free) {
        all->free = ++all->count;
        all->places = xrealloc(all->places, all->count * sizeof *all->places);
        all->places[all->free - 1] = (struct submission_place){0};
    }
    s->place = all->free;
    all->free = all->places[s->place - 1].next_free;
    all->places[s->place - 1].submission = s;
    extend_deadline(s);
    attempt(s);
}

void submission_cancel(struct submission *s)
{
    struct submissions *all;

    if (!s->place)
        return;
    all = &s->x->server->submissions;
    if (!s->waiting && exchange_loop(s->x)->shard)
        wait_slot_forget(exchange_loop(s->x)->shard, conn_of(all, s->place - 1),
                         0);
    all->places[s->place - 1].submission = NULL;
    all->places[s->place - 1].next_free = all->free;
    all->free = s->place;
    s->place = 0;
}

void submissions_reply(struct loop *l, const struct effect *e)
{
    const struct submissions *all = &server_of(l)->submissions;
    uint32_t place = (uint32_t)e->reply.to.id;
    struct submission *s = all->places[place].submission;

    if (s && e->reply.to.conn == conn_of(all, place))
        take_reply(s, e->reply.reply);
}

void submissions_tick(struct loop *l)
{
    const struct submissions *all = &server_of(l)->submissions;

    for (uint32_t i = 0; i < all->count; i++) {
        struct submission *s = all->places[i].submission;
        if (s && s->waiting)
            attempt(s);
        else if (s && !s->patience.ms &&
                 instant_since(node_now(), s->request.deadline).ms >= LATE_MS)
            finish(s, (struct reply){.status = STATUS_UNKNOWN});
    }
}

void submissions_release(struct loop *l)
{
    free(server_of(l)->submissions.places);
}
