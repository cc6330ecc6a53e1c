/* deliveries.c - see deliveries.h. */
#include "node/front/redis/pubsub/deliveries.h"

#include "node/front/redis/pubsub/pubsub_private.h"

enum { TURN_STEPS = 2 << 20 }; /* a few milliseconds of work */

void redis_deliveries_init(struct deliveries *all)
{
    *all = (struct deliveries){.steps = TURN_STEPS};
    STAILQ_INIT(&all->line);
}

/* Moves the first notifications to the front, if that delivery rests. They
 * would otherwise fall out of their group's history. */
static bool let_events_pass(struct deliveries *all)
{
    struct delivery *x = STAILQ_FIRST(&all->line);

    if (!x->rests)
        return false;
    while (x && !x->has_events)
        x = STAILQ_NEXT(x, next);
    if (x) {
        STAILQ_REMOVE(&all->line, x, delivery, next);
        STAILQ_INSERT_HEAD(&all->line, x, next);
    }
    return x;
}

static void work(struct redis *d, bool in_turn)
{
    struct deliveries *all = &d->deliveries;
    struct delivery *x;

    if (all->working)
        return; /* reentered from a `done` callback */
    all->working = true;
    while ((x = STAILQ_FIRST(&all->line))) {
        if (!x->work(d, x)) {
            if (let_events_pass(all))
                continue;
            break;
        }
        STAILQ_REMOVE_HEAD(&all->line, next);
        x->done(d, x);
        if (in_turn)
            redis_hurry(d); /* wake the loop to send the reply */
    }
    all->working = false;
}

void redis_deliver(struct redis *d, struct delivery *x)
{
    bool first = STAILQ_EMPTY(&d->deliveries.line);

    STAILQ_INSERT_TAIL(&d->deliveries.line, x, next);
    if (first || x->has_events) /* otherwise an earlier one is waiting */
        work(d, false);
}

void redis_deliveries_turn(struct redis *d)
{
    d->deliveries.steps = TURN_STEPS;
    work(d, true);
}

/* Returns true if the first queued delivery can make progress. A delivery that
 * waits for memory needs no timer of its own, because the loop iterates after
 * each tick and checks again. */
bool redis_deliveries_want_turn(const struct redis *d)
{
    const struct delivery *x = STAILQ_FIRST(&d->deliveries.line);

    if (x && x->reader && x->reader->conn && conn_pending(x->reader->conn))
        return false;
    return x && (!x->lacks || redis_push_has_room(d, x->lacks));
}
