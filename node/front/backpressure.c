/* backpressure.c - see backpressure.h. */
#include "node/front/backpressure.h"

enum { STUCK_TICKS = 300, SMALL_VALUE_BYTES = 1024 };

bool room_is_short(size_t all, size_t pending)
{
    return all > ROOM_ALL_MAX || (all > ROOM_MANY && pending);
}

bool room_is_exhausted(size_t all, size_t size)
{
    return size > SMALL_VALUE_BYTES && all > ROOM_ALL_MAX &&
           budgets_are_reduced();
}

bool room_is_stuck(struct room_taking *t, unsigned tick, uint64_t sent,
                   size_t pending, size_t all)
{
    if (!pending || sent != t->sent) {
        t->sent = sent;
        t->moved = tick;
        return false;
    }
    return tick - t->moved > STUCK_TICKS && all > ROOM_MANY;
}

bool room_is_abandoned(struct room_ending *e, uint64_t sent, unsigned *silent)
{
    if (!e->looks++)
        e->sent = sent;
    return e->looks > ROOM_ENDING_LOOKS && sent == e->sent &&
           ++*silent > ROOM_ENDING_KEPT;
}
