/* backpressure.h - memory for what clients do not take: rules of all doors.
 *
 * Pure. Sizes are bytes that wait to be sent: `all` of the loop's connections
 * together, `pending` of one. */
#ifndef NODE_FRONT_BACKPRESSURE_H
#define NODE_FRONT_BACKPRESSURE_H

#include <stddef.h>
#include <stdint.h>

#include "node/core/budget.h"

/* Above ROOM_MANY, values are read only for clients that have no unsent output.
 * Above ROOM_ALL_MAX, they are read for no client. */
#define ROOM_ALL_MAX budget(BUDGET_CLIENT_OUTPUT)
#define ROOM_MANY (ROOM_ALL_MAX / 2)

enum {
    ROOM_LOOK_TICKS = 10,     /* of 100 ms, between two looks at a client */
};

/* Is there no room for more to this client, whatever its own limit says? */
bool room_is_short(size_t all, size_t pending);

/* Must a value of `size` bytes that has already been read be dropped, even if
 * its client is within its own limit? Only under a memory limit, which the
 * allowances of many clients together would exceed. */
bool room_is_exhausted(size_t all, size_t size);

/* What a client has taken of its output, and when it did last. */
struct room_taking {
    uint64_t sent;
    unsigned moved; /* the tick of that */
};

/* Look at it: has it taken nothing for 30 s while memory is short? `sent` is
 * all that it was ever sent. */
bool room_is_stuck(struct room_taking *t, unsigned tick, uint64_t sent,
                   size_t pending, size_t all);

/* A client that has closed its sending side may be waiting, or may be gone.
 * Only output to it can tell. */
struct room_ending {
    uint64_t sent; /* all that it had been sent at the first look */
    unsigned looks;
};

enum { ROOM_ENDING_LOOKS = 2, ROOM_ENDING_KEPT = 4 };

/* Call every ROOM_LOOK_TICKS for each such client that is owed replies, with
 * one `silent` counter that starts at 0. Returns true if its reads should be
 * cancelled: it has been sent nothing for ROOM_ENDING_LOOKS, and so have
 * ROOM_ENDING_KEPT others. */
bool room_is_abandoned(struct room_ending *e, uint64_t sent, unsigned *silent);

#endif
