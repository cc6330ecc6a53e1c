/* detector.h - failure detector: which peers seem to be down?
 *
 * A peer is SUSPECTED while its control connection is closed, or once it has
 * been silent for three fifths of the election timeout. Any frame ends the
 * silence. Time in which this loop was stalled does not count.
 *
 * Peers that share groups send pulses (quiesce.h). Any other peer is probed
 * just as often while it is WATCHED; otherwise it only gossips, and is
 * suspected half a second later. A probe is an empty read round, which every
 * release answers.
 *
 * A node that resumes after a short silence is ERRATIC for a while, and its
 * threshold is doubled.
 *
 * Work that stalls one loop tends to stall all replicas in turn. So STALLS ARE
 * EXPECTED for a few seconds after a large write, and after any stall. They are
 * also expected while short delays keep recurring: on a machine that is short
 * of CPU or disk time, a long one follows sooner or later.
 *
 * Suspicion is a hint and may be wrong. Safety must never depend on it. */
#ifndef NODE_CORE_PEER_DETECTOR_H
#define NODE_CORE_PEER_DETECTOR_H

#include "node/core/event.h"

struct peer;
struct shard;

enum {
    DETECTOR_WATCH_MS = 3000,
    DETECTOR_ERRATIC_MS = 10 * 60 * 1000, /* after a false suspicion */
    DETECTOR_NEAR_MISS_MS = 60 * 1000,    /* after almost suspecting it */
    DETECTOR_STALLS_MS = 5000,
    DETECTOR_JITTER_MAX_MS = 60 * 1000,
    DETECTOR_LARGE_BYTES = 200 << 10, /* below one part of a large command */
};

/* Of one peer. */
struct liveness {
    instant heard;  /* its last frame, moved forward by our own stalls */
    duration grace; /* after that, in which no frame was expected */
    instant watched_until, next_probe, erratic_until;
    bool silent;    /* beyond the threshold */
    bool node_silent; /* ... and so are all other shards of its node */
};

/* Of a shard. */
struct detector {
    instant checked, due;
    instant stalls_until;
    instant jitter_until; /* each short delay adds DETECTOR_STALLS_MS */
    bool changed;
};

/* ---- questions ---- */

/* Is this shard of another node suspected? True for NULL (a node never met),
 * false for a sibling. */
bool detector_suspects(const struct peer *p);
/* Is the whole node suspected, rather than one stalled loop of it? True for a
 * node never met, false for this one. */
bool detector_suspects_node(const struct shard *s, uint32_t node);
/* How long `p` has been silent while frames were expected, as of the last turn.
 * For a healthy peer that is up to one heartbeat. */
duration detector_silence(const struct shard *s, const struct peer *p);
bool detector_is_erratic(const struct shard *s, const struct peer *p);
bool detector_expects_stalls(const struct shard *s);

/* Watch `p` for DETECTOR_WATCH_MS. Forwarding a request to it does that. */
void detector_watch(struct shard *s, struct peer *p);

/* ---- events ---- */

/* A frame has come from `p`. */
void detector_heard(struct shard *s, struct peer *p);
/* Entries or requests of this size have arrived or are being sent. */
void detector_on_work(struct shard *s, size_t bytes);
/* This shard's pulses are leaving, so long after they were due. */
void detector_on_own_pulse(struct shard *s, duration late);
/* The oldest log write in flight has taken this long. */
void detector_on_disk(struct shard *s, duration write_age);
/* The control connection with `node` has ended, or is a new one. */
void detector_on_link(struct shard *s, uint32_t node);
/* Call when a turn begins; one is needed at s->detector.due. True if a
 * suspicion has begun or ended since the last call, or a suspect was heard. */
bool detector_turn(struct shard *s);

#endif
