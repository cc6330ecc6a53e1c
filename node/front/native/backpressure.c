/* backpressure.c - delays reads until their client has room for the values.
 *
 * While a client has NATIVE_HOLD_BYTES of unsent output, its reads are queued
 * in order. The reply to a forwarded read cannot be delayed, and is replaced by
 * BUSY if it does not fit. A slow client is disconnected only if it reads
 * nothing while memory is short. */
#include "node/front/native/native.h"

#include <stdlib.h>

#include "node/core/request/read/read_queue.h"
#include "rpc/conn_backlog.h"

enum {
    READING_MAX = 16, /* concurrent reads on worker threads, per client */
    SHARE_MIN = 16,
};

/* In a backlog, clients with requests in flight or in their input share the
 * limit. One that takes no progress reports would resend what is not read. */
static unsigned requests_allowed(const struct client *c)
{
    const struct native *d = c->native;

    if (d->running < NATIVE_REQUESTS_MAX || !c->takes_progress || c->exempt)
        return NATIVE_REQUESTS_MAX;
    return MAX_OF(MIN_OF(NATIVE_REQUESTS_MAX / d->active,
                         conn_quantum(c->conn) / 2),
                  (unsigned)SHARE_MIN);
}

void native_pace(struct client *c)
{
    const unsigned running = c->under_way - c->waits;

    c->paced_at = c->native->l->ticks;
    if (!c->paused && running >= requests_allowed(c)) {
        c->paused = true;
        c->limited |= running < NATIVE_REQUESTS_MAX;
        conn_pause(c->conn);
    } else if (c->paused && running < requests_allowed(c) / 2) {
        c->paused = false;
        c->resumed = c->takes_progress;
        if (!c->pass.attempt)
            conn_resume(c->conn);
    }
}

static bool has_room(const struct client *c)
{
    size_t all = conn_set_pending(c->native->l->conns);
    size_t pending = conn_pending(c->conn);

    if (room_is_short(all, pending))
        return false;
    return c->reading < READING_MAX &&
           pending + c->reading * c->usual < NATIVE_HOLD_BYTES;
}

bool native_hold_read(struct loop *l, const struct effect *e)
{
    struct client *c = native_client(native_of(l), e->read.from.conn);
    struct held *x;

    if (!c || conn_closing(c->conn))
        return false;
    if (STAILQ_EMPTY(&c->held)) {
        if (has_room(c))
            return false;
        TAILQ_INSERT_TAIL(&native_of(l)->holding, c, in_holding);
    }
    x = xmalloc(sizeof *x);
    x->effect = *e;
    STAILQ_INSERT_TAIL(&c->held, x, next);
    return true;
}

void native_reading(struct loop *l, struct origin from, bool begins)
{
    struct client *c = native_client(native_of(l), from.conn);

    if (c && (begins || c->reading))
        c->reading += begins ? 1 : -1u;
}

/* Executes the client's oldest delayed read. Returns false if the client has
 * disconnected. */
static bool release_one(struct native *d, struct client *c)
{
    struct held *x = STAILQ_FIRST(&c->held);
    struct effect e = x->effect;

    STAILQ_REMOVE_HEAD(&c->held, next);
    free(x);
    if (STAILQ_EMPTY(&c->held))
        TAILQ_REMOVE(&d->holding, c, in_holding);
    loop_read(d->l, &e);
    return c->conn && !conn_closing(c->conn);
}

void native_turn(struct loop *l)
{
    struct native *d = native_of(l);
    struct client *c = TAILQ_FIRST(&d->holding), *next;

    for (; c; c = next) {
        next = TAILQ_NEXT(c, in_holding);
        while (!STAILQ_EMPTY(&c->held) && has_room(c) && release_one(d, c) &&
               read_queue_may_release(l->shard))
            continue;
        if (read_queue_may_release(l->shard))
            continue;
        if (!STAILQ_EMPTY(&c->held)) { /* the others go first next time */
            TAILQ_REMOVE(&d->holding, c, in_holding);
            TAILQ_INSERT_TAIL(&d->holding, c, in_holding);
        }
        return;
    }
}

bool native_wants_turn(const struct loop *l)
{
    const struct client *c;

    TAILQ_FOREACH(c, &native_of(l)->holding, in_holding)
        if (has_room(c))
            return true;
    return false;
}

void native_forget_held(struct client *c)
{
    struct native *d = c->native;
    struct event e = {.type = EVENT_READ, .now = node_now()};
    struct held *x;

    if (STAILQ_EMPTY(&c->held))
        return;
    TAILQ_REMOVE(&d->holding, c, in_holding);
    e.read.status = STATUS_CANCELLED;
    while ((x = STAILQ_FIRST(&c->held))) {
        STAILQ_REMOVE_HEAD(&c->held, next);
        e.read.token = x->effect.read.token;
        free(x);
        loop_step(d->l, &e);
    }
}
