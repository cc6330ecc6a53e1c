/* slowness.h - decides whether this node is much slower than its peers.
 *
 * Each signal is sampled about once a second, as a range. The low end leaves
 * out whatever the node's own load or its distance can explain; the high end
 * leaves out nothing. A node compares its low ends with its peers' high ends,
 * so noise and load count in its favor.
 *
 * An OUTAGE is a pause or a partition that is long enough to cost an election.
 * Outages may be too far apart for the window, so they are also counted: a node
 * that keeps having them while its peers do not is slow too.
 *
 * A verdict outlasts its cause by a delay that doubles with each relapse. */
#ifndef NODE_CORE_JOBS_FITNESS_SLOWNESS_H
#define NODE_CORE_JOBS_FITNESS_SLOWNESS_H

#include <stdint.h>

#include "proto/base/time.h"

/* Causes of slowness, in the order in which they are blamed. Pauses come first,
 * because a pause also delays syncs and messages. */
enum slow_signal {
    SLOW_PAUSES,     /* time for which the main loop did not run */
    SLOW_SYNCS,      /* time of a typical small disk sync */
    SLOW_WORST_SYNC, /* time of the longest disk sync */
    SLOW_NETWORK,    /* the round trip to a majority of the nodes */
    SLOW_SIGNALS
};

enum {
    SLOWNESS_WINDOW = 8, /* samples */
    SLOWNESS_RATIO = 4,
    SLOWNESS_DELAY_MIN_MS = 10 * 1000,
    SLOWNESS_DELAY_MAX_MS = 600 * 1000,
    /* A node that is healthy for this long returns to the minimum delay. */
    SLOWNESS_FORGET_MS = 1800 * 1000,
    /* So many outages make a node slow, if each comes within the given time of
     * the previous one or of the end of a verdict. */
    SLOWNESS_OUTAGES = 3,
    SLOWNESS_OUTAGES_APART_MS = 300 * 1000,
};

struct slow_figures {
    uint32_t us[SLOW_SIGNALS];
};

/* Zero-initialized: no samples and no verdict. */
struct slowness {
    struct slow_figures low[SLOWNESS_WINDOW], high[SLOWNESS_WINDOW];
    uint64_t samples;
    struct slow_outage {
        enum slow_signal cause;
        uint32_t us; /* 0: there is none */
        uint64_t sample;
    } outage; /* not judged yet */
    unsigned outages;
    instant last_outage;
    /* The latest finding that this node is slow: */
    enum slow_signal cause;
    uint32_t own_us, peers_us;
    bool recovered; /* the cause is gone, but `until` still applies */
    duration delay;
    instant until;
};

void slowness_add(struct slowness *w, const struct slow_figures *low,
                  const struct slow_figures *high);
/* Records an outage that has just ended. Whatever its cause, it is compared
 * with the peers' SLOW_PAUSES, so the high end of those must include it. */
void slowness_add_outage(struct slowness *w, enum slow_signal cause,
                         uint32_t us);
/* Computes the figures that peers compare themselves with. Returns false if
 * there are too few samples. */
bool slowness_reference(const struct slowness *w, struct slow_figures *out);
/* Marks this node as slow, or extends that state, if more than half of the `n`
 * peers are SLOWNESS_RATIO times faster. `n` is at most NODE_COUNT_MAX. */
void slowness_judge(struct slowness *w, instant now,
                    const struct slow_figures *peers, unsigned n);

/* The `rank`-th largest of `n` values, counted from 1. Reorders them. */
uint32_t slowness_rank(uint32_t *values, unsigned n, unsigned rank);

#endif
