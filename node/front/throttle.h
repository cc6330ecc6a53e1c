/* throttle.h - who has guessed wrong too often, and when he may again.
 *
 * A miss is forgotten after 12 s, one after the other. Who has five that are
 * not is SUSPECT: his tries come one a second. So five a minute cost nothing,
 * and nobody is ever locked out. THROTTLE_KNOWN are known; who has least
 * against him makes room.
 *
 * Pure. A `key` is a hash that strangers cannot foresee. */
#ifndef NODE_FRONT_THROTTLE_H
#define NODE_FRONT_THROTTLE_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/time.h"

enum {
    THROTTLE_KNOWN = 4096,
    THROTTLE_FREE_MISSES = 5,
    THROTTLE_FORGET_MS = 12000,
    THROTTLE_WAIT_MS = 1000,
};

/* Zero-initialised is valid. */
struct throttle {
    struct throttle_row {
        uint64_t key;
        instant clear; /* all its misses are forgotten then */
        instant turn;  /* the last one that it was given */
    } rows[THROTTLE_KNOWN];
    instant clear;     /* the latest of them */
};

/* Has nobody anything against him? Then keys need not be made. */
static inline bool throttle_is_clear(const struct throttle *t, instant now)
{
    return instant_reached(now, t->clear);
}

void throttle_miss(struct throttle *t, uint64_t key, instant now);
/* One of them was none. */
void throttle_excuse(struct throttle *t, uint64_t key);
bool throttle_suspects(struct throttle *t, uint64_t key, instant now);
/* When a suspect's next try may be looked at; the one after comes later. */
instant throttle_turn(struct throttle *t, uint64_t key, instant now);

/* What counts as one address of "host:port": the host, of IPv6 its first 64
 * bits. Gives how many bytes of out[16]. */
unsigned throttle_address(const char *from, uint8_t out[16]);

#endif
