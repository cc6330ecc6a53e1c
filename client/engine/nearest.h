/* nearest.h - chooses the replica for a stale read.
 *
 * While a client makes stale reads, it probes the nodes of their replicas once
 * a second. A node's distance is the shortest of its last three round trips,
 * because a late loop can only lengthen one. Replicas that are about as near as
 * the nearest take turns.
 *
 * A replica that says it is behind is avoided for a while. Probes cannot tell
 * when it has caught up, so a read tries it again. */
#ifndef CLIENT_ENGINE_NEAREST_H
#define CLIENT_ENGINE_NEAREST_H

#include "proto/base/time.h"

struct coat_client;
struct link;
struct peer;

enum { NEAREST_SAMPLES = 3, NEAREST_BUCKETS = 32 };
/* How long a replica is avoided if it is behind, or leaves a read unanswered
 * although its node answers probes. In ms. */
enum { AVOID_BEHIND = 1000, AVOID_STUCK = 5000 };

/* What is known about one peer. Groups are indexes into the map. */
struct proximity {
    uint64_t round_trips_us[NEAREST_SAMPLES];
    uint64_t samples;
    instant probe_due;
    instant avoided_until[NEAREST_BUCKETS]; /* by group, modulo the size */
};

/* Call these when a link sends an identity request, and for each reply. */
void nearest_probe_sent(struct link *l);
void nearest_probe_answered(struct link *l);

void nearest_avoid(const struct coat_client *c, struct peer *p, unsigned group,
                   duration time);
bool nearest_avoids(const struct coat_client *c, const struct peer *p,
                    unsigned group);

/* Moves the best of a group's `n` nodes to the front, and sends the probes that
 * are due. Distance does not count for a read that was `refused`. */
void nearest_first(struct coat_client *c, unsigned group, uint16_t *nodes,
                   unsigned n, bool refused);

#endif
