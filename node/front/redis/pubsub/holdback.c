/* holdback.c - see holdback.h. */
#include "node/front/redis/pubsub/holdback.h"

#include <stdlib.h>

#include "proto/base/planted.h"

enum { IDLE_TICKS = 2 * MESSAGE_MARK_LIFE_MS / 100 };

struct holdback_source {
    struct holdback_source *next;
    struct message_mark delivered;
    uint64_t used; /* tick of the last arrival */
    STAILQ_HEAD(, holdback_item) held;
};

static struct holdback_source *find(const struct holdback *h,
                                    struct message_mark mark)
{
    struct holdback_source *s = h->sources;

    while (s && !message_mark_same_source(s->delivered, mark))
        s = s->next;
    return s;
}

void holdback_add(struct holdback *h, struct holdback_item *x)
{
    struct holdback_source *s = find(h, x->mark);

    if (!s) {
        s = xmalloc(sizeof *s);
        *s = (struct holdback_source){h->sources,
                                      {x->mark.node, x->mark.shard}};
        STAILQ_INIT(&s->held);
        h->sources = s;
    }
    x->arrived = s->used = h->ticks;
    STAILQ_INSERT_TAIL(&s->held, x, next);
}

static struct holdback_item *take(struct holdback_source *s)
{
    struct holdback_item *x = STAILQ_FIRST(&s->held);

    STAILQ_REMOVE_HEAD(&s->held, next);
    s->delivered = x->mark;
    return x;
}

struct holdback_item *holdback_next(struct holdback *h)
{
    struct holdback_source *overdue = NULL;

    for (struct holdback_source *s = h->sources; s; s = s->next) {
        const struct holdback_item *x = STAILQ_FIRST(&s->held);
        const struct holdback_source *other = x ? find(h, x->after) : NULL;
        if (!x)
            continue;
        if (x->after.number <= (other ? other->delivered.number : 0) ||
            PLANTED(MESSAGES_NOT_HELD))
            return take(s);
        /* Give up on the oldest missing message first. That may release the
         * other batches in order. */
        if (h->ticks - x->arrived >= HOLDBACK_TICKS &&
            (!overdue ||
             x->after.number < STAILQ_FIRST(&overdue->held)->after.number))
            overdue = s;
    }
    return overdue ? take(overdue) : NULL;
}

void holdback_tick(struct holdback *h)
{
    struct holdback_source **at = &h->sources, *s;

    h->ticks++;
    while ((s = *at)) {
        if (h->ticks - s->used < IDLE_TICKS || !STAILQ_EMPTY(&s->held)) {
            at = &s->next;
            continue;
        }
        *at = s->next;
        free(s);
    }
}
