/* deliveries.c - see deliveries.h. */
#include "node/front/redis/deliveries.h"

#include "node/front/redis/redis.h"

enum { TURN_STEPS = 2 << 20 }; /* some milliseconds */

void redis_deliveries_init(struct deliveries *all)
{
    *all = (struct deliveries){.steps = TURN_STEPS};
    STAILQ_INIT(&all->line);
}

static void work(struct redis *d)
{
    struct deliveries *all = &d->deliveries;
    struct delivery *x;

    if (all->working)
        return; /* one that is done has added another */
    all->working = true;
    while ((x = STAILQ_FIRST(&all->line)) && x->go_on(d, x)) {
        STAILQ_REMOVE_HEAD(&all->line, next);
        x->done(d, x);
    }
    all->working = false;
}

void redis_deliver(struct redis *d, struct delivery *x)
{
    STAILQ_INSERT_TAIL(&d->deliveries.line, x, next);
    work(d);
}

void redis_deliveries_turn(struct redis *d)
{
    d->deliveries.steps = TURN_STEPS;
    if (STAILQ_EMPTY(&d->deliveries.line))
        return;
    work(d);
    redis_hurry(d); /* answers to other nodes leave with the next one */
}

bool redis_deliveries_want_turn(const struct redis *d)
{
    return !STAILQ_EMPTY(&d->deliveries.line);
}
