/* load_meter.c - see load_meter.h. */
#include "node/core/control/leaders/load_meter.h"

#include <string.h>

enum { SAMPLE_MS = 2000, WINDOW_SAMPLES = 3, CPU_WINDOW_MS = 10000 };

struct group_load load_meter_read(struct load_meter *m, uint64_t term,
                                  uint64_t now_ms)
{
    struct group_load load = {.known = true, .low = UINT32_MAX};
    struct load_sample *v = m->samples;

    if (m->term != term)
        *m = (struct load_meter){.term = term};
    if (!m->n || now_ms >= v->at_ms + SAMPLE_MS) {
        m->n += m->n < LOAD_SAMPLES;
        memmove(v + 1, v, (m->n - 1) * sizeof *v);
        *v = (struct load_sample){now_ms, m->requests};
    }
    if (m->n < LOAD_SAMPLES || now_ms < m->pinned_until_ms)
        return (struct group_load){0};
    for (unsigned i = WINDOW_SAMPLES; i < LOAD_SAMPLES; i++) {
        const struct load_sample *end = &v[i - WINDOW_SAMPLES];
        uint64_t exact =
            (end->requests - v[i].requests) * 1000 / (end->at_ms - v[i].at_ms);
        uint32_t rate = (uint32_t)MIN_OF(exact, (uint64_t)UINT32_MAX);
        load.low = MIN_OF(load.low, rate);
        load.high = MAX_OF(load.high, rate);
    }
    return load;
}

void cpu_meter_add(struct cpu_meter *m, uint64_t used_ms, uint64_t now_ms)
{
    const uint64_t ms = now_ms - MIN_OF(now_ms, m->began_ms);

    m->used_ms += used_ms;
    if (ms >= CPU_WINDOW_MS)
        *m = (struct cpu_meter){
            .began_ms = now_ms,
            .percent = (unsigned)(100 * MIN_OF(m->used_ms, ms) / ms)};
}
