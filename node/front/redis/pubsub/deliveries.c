/* deliveries.c - see deliveries.h. */
#include "node/front/redis/pubsub/deliveries.h"

#include "node/front/redis/pubsub/pubsub_private.h"

enum { TURN_STEPS = 2 << 20 }; /* a few milliseconds of work */

void redis_deliveries_init(struct deliveries *all)
{
    *all = (struct deliveries){.steps = TURN_STEPS};
    STAILQ_INIT(&all->line);
}

static void work(struct redis *d, bool in_turn)
{
    struct deliveries *all = &d->deliveries;
    struct delivery *x;

    if (all->working)
        return; /* reentered from a `done` callback */
    all->working = true;
    while ((x = STAILQ_FIRST(&all->line)) && x->work(d, x)) {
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
    if (first) /* start now, unless an earlier delivery is waiting */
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
