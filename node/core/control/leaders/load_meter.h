/* load_meter.h - the request rate of a group, as its leader measures it.
 *
 * The result is a range: the lowest and highest rate of any six seconds in the
 * last twenty. The planner assumes the less favourable end, so neither noise
 * nor a burst moves a leader. Pure. */
#ifndef NODE_CORE_CONTROL_LEADERS_LOAD_METER_H
#define NODE_CORE_CONTROL_LEADERS_LOAD_METER_H

#include "node/core/control/plan/planner.h"

enum {
    LOAD_SAMPLES = 11,
    /* A request counts once more for so many bytes, because a pipeline or a
     * round of transactions arrives as one large request. */
    LOAD_REQUEST_BYTES = 256,
};

/* Zero-initialised is empty. */
struct load_meter {
    uint64_t requests;
    uint64_t term;
    /* The load counts as unknown until then, which keeps the leader here. */
    uint64_t pinned_until_ms;
    unsigned n;
    struct load_sample {
        uint64_t at_ms, requests;
    } samples[LOAD_SAMPLES]; /* newest first */
};

static inline void load_meter_count(struct load_meter *m, size_t bytes)
{
    m->requests += 1 + bytes / LOAD_REQUEST_BYTES;
}

/* Call twice a second while leading. The load is unknown for the first twenty
 * seconds of a term. `now_ms` is on a monotonic clock. */
struct group_load load_meter_read(struct load_meter *m, uint64_t term,
                                  uint64_t now_ms);

/* The CPU use of an event loop. Zero-initialised is idle. */
struct cpu_meter {
    uint64_t began_ms, used_ms;
    unsigned percent; /* of the last complete ten seconds */
};
void cpu_meter_add(struct cpu_meter *m, uint64_t used_ms, uint64_t now_ms);

#endif
