/* dial_queue.c - see dial_queue.h. */
#include "rpc/dial_queue.h"

#include <assert.h>
#include <stddef.h>

void dial_line_init(struct dial_line *l)
{
    *l = (struct dial_line){.places = DIAL_PLACES_MIN};
    TAILQ_INIT(&l->waiting);
}

bool dial_line_enter(struct dial_line *l, struct dial_ticket *t)
{
    if (t->stage != DIAL_OUTSIDE)
        return t->stage == DIAL_PLACED;
    if (l->placed < l->places && TAILQ_EMPTY(&l->waiting)) {
        t->stage = DIAL_PLACED;
        l->placed++;
        return true;
    }
    t->stage = DIAL_WAITS;
    TAILQ_INSERT_TAIL(&l->waiting, t, link);
    return false;
}

void dial_line_leave(struct dial_line *l, struct dial_ticket *t)
{
    if (t->stage == DIAL_WAITS) {
        TAILQ_REMOVE(&l->waiting, t, link);
    } else if (t->stage == DIAL_PLACED) {
        assert(l->placed > 0);
        l->placed--;
    }
    t->stage = DIAL_OUTSIDE;
}

struct dial_ticket *dial_line_next(struct dial_line *l)
{
    struct dial_ticket *t = TAILQ_FIRST(&l->waiting);

    if (!t || l->placed >= l->places)
        return NULL;
    TAILQ_REMOVE(&l->waiting, t, link);
    t->stage = DIAL_PLACED;
    l->placed++;
    return t;
}

/* One more for each doubles them with each round, and perhaps the time of the
 * next: so that ends well below the limit. Places that nobody has asked for are
 * not known to work. */
void dial_line_succeeded(struct dial_line *l, duration took, duration limit)
{
    if (took.ms > limit.ms / 2)
        dial_line_failed(l);
    else if (took.ms <= limit.ms / 4 && l->places < DIAL_PLACES_MAX &&
             !TAILQ_EMPTY(&l->waiting))
        l->places++;
}

void dial_line_failed(struct dial_line *l)
{
    if (l->places > DIAL_PLACES_MIN)
        l->places--;
}
