/* detector.h - the failure detector for peers.
 *
 * A peer is SUSPECTED while its control connection is closed, or once it has
 * been silent for three fifths of the election timeout. Any frame ends the
 * silence. Time in which this loop was stalled does not count.
 *
 * Peers that share groups send node heartbeats (quiesce.h). Any other peer is
 * probed just as often while it is WATCHED; otherwise it only gossips, and is
 * suspected half a second later. A probe is an empty ReadIndex round, which
 * every release answers.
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
    /* How long a node counts as erratic, which doubles its silence threshold,
     * after it was wrongly suspected. */
    DETECTOR_ERRATIC_MS = 10 * 60 * 1000,
    /* How long a node's silence threshold stays doubled after it was nearly
     * suspected. */
    DETECTOR_NEAR_MISS_MS = 60 * 1000,
    DETECTOR_STALLS_MS = 5000,
    DETECTOR_JITTER_MAX_MS = 60 * 1000,
};

/* The detector's state for one peer. */
struct liveness {
    instant heard;  /* time of its last frame, plus our own stalls */
    duration grace; /* time after `heard` in which no frame is expected */
    instant watched_until, next_probe, erratic_until;
    bool silent;    /* silent for longer than the threshold */
    bool node_silent; /* all shards of its node are silent */
};

/* The detector's state for the local shard. */
struct detector {
    instant checked, due;
    instant next_walk; /* until then, peers are checked only if that is due */
    instant stalls_until;
    /* Measures recent jitter: each short delay of this loop or its disk moves
     * this time DETECTOR_STALLS_MS later. */
    instant jitter_until;
    bool changed;
};

/* ---- queries ---- */

/* Returns true if the shard `p` is suspected. NULL (a node that never
 * connected) always is, and a shard of this node never is. */
bool detector_suspects(const struct peer *p);
/* Returns true if the whole node is suspected, not just one stalled loop. A
 * node that never connected always is, and this node never is. */
bool detector_suspects_node(const struct shard *s, uint32_t node);
/* Returns how long `p` has been silent while frames were expected, as of the
 * last detector_turn(). For a healthy peer that is up to one heartbeat. */
duration detector_silence(const struct shard *s, const struct peer *p);
bool detector_is_erratic(const struct shard *s, const struct peer *p);
bool detector_expects_stalls(const struct shard *s);

/* Probes `p` for the next DETECTOR_WATCH_MS. Forwarding a request calls
 * this. */
void detector_watch(struct shard *s, struct peer *p);

/* ---- events ---- */

/* Records that a frame has arrived from `p`. */
void detector_heard(struct shard *s, struct peer *p);
/* Records how late this shard is in sending its node heartbeats. */
void detector_on_own_pulse(struct shard *s, duration late);
/* Records the age of the oldest log write in flight. */
void detector_on_disk(struct shard *s, duration write_age);
/* Called when the control connection to `node` opens or closes. */
void detector_on_link(struct shard *s, uint32_t node);
/* Call at the start of each loop iteration, and no later than s->detector.due.
 * Returns true if a suspicion began or ended, or a suspect was heard, since the
 * last call. */
bool detector_turn(struct shard *s);

#endif
