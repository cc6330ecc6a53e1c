/* adaptive_rate.h - how much may be moved beside what others write, so that
 * they wait little longer than before.
 *
 * It hears how long writes took. While nothing is moved it learns what 99 of
 * 100 do not exceed. Meanwhile it takes as much of the disk, the network and
 * the processors as leaves one of 100 above half as much again: less after each
 * slow one, more with each that was not, and all there is when nobody writes.
 *
 * Pure; one for each thread that decides writes. */
#ifndef NODE_SHELL_SNAPSHOT_ADAPTIVE_RATE_H
#define NODE_SHELL_SNAPSHOT_ADAPTIVE_RATE_H

#include <stdbool.h>

struct adaptive_rate {
    double usual_ms; /* one of 100 writes waits longer */
    double share;    /* of the most that may be moved: ADAPTIVE_RATE_SHARE_MIN
                        to 1 */
};

#define ADAPTIVE_RATE_SHARE_MIN (1.0 / 32)

void adaptive_rate_init(struct adaptive_rate *h);
/* Ten times a second: so many writes took so many ms, by_ms[n - 1] of them that
 * long or longer. `moves`: is something being moved? */
void adaptive_rate_hear(struct adaptive_rate *h, const unsigned *by_ms,
                        unsigned n, bool moves);

#endif
