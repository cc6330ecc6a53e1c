/* throttle.h - rate-limits logins after repeated failures.
 *
 * Each key is a leaky bucket that forgets one failure every 12 s. A key with
 * five failures is SUSPECT, and gets one attempt per second. So five failures a
 * minute cause no delay, and no client is ever locked out. The table has
 * THROTTLE_ROWS rows, and evicts keys with the fewest failures first.
 *
 * Pure. A `key` must be a hash that clients cannot predict. */
#ifndef NODE_FRONT_THROTTLE_H
#define NODE_FRONT_THROTTLE_H

#include <stdint.h>

#include "proto/base/time.h"

enum {
    THROTTLE_ROWS = 4096,
    THROTTLE_FREE_FAILURES = 5,
    THROTTLE_FORGET_MS = 12000,
    THROTTLE_WAIT_MS = 1000,
};

/* A zeroed throttle is empty. */
struct throttle {
    struct throttle_row {
        uint64_t key;
        instant clear; /* when all failures of the key will be forgotten */
        instant turn;  /* time of the key's latest scheduled attempt */
    } rows[THROTTLE_ROWS];
    instant clear;     /* no row's `clear` is later than this */
};

/* Returns true if no failures are recorded, so the caller need not compute a
 * key. */
static inline bool throttle_is_clear(const struct throttle *t, instant now)
{
    return instant_reached(now, t->clear);
}

void throttle_add_failure(struct throttle *t, uint64_t key, instant now);
/* Takes back one failure that was counted for an attempt that then
 * succeeded. */
void throttle_undo_failure(struct throttle *t, uint64_t key);
bool throttle_suspects(struct throttle *t, uint64_t key, instant now);
/* Schedules the next attempt of a throttled key, and returns its time. */
instant throttle_schedule(struct throttle *t, uint64_t key, instant now);

/* Extracts the part of "host:port" that is throttled: an IPv4 address, or the
 * first 64 bits of an IPv6 address. Returns the bytes written to `out`. */
unsigned throttle_address(const char *from, uint8_t out[16]);

#endif
