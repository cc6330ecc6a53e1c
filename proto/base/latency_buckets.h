/* latency_buckets.h - how many things took how long: a histogram by powers of
 * two.
 *
 * Pure. Small, and adding is a few instructions: it is kept for every request.
 * The upper ends of the buckets are 2^16 ns (65 us) to 2^34 ns (17 s); they are
 * the `le` of metrics, which rules and recorded data depend on. Zeroed is
 * empty. */
#ifndef PROTO_BASE_LATENCY_BUCKETS_H
#define PROTO_BASE_LATENCY_BUCKETS_H

#include <stdint.h>

enum { DURATIONS_FIRST_BITS = 16, DURATIONS_ENDS = 19 };

struct durations {
    uint64_t sum_us;
    uint64_t buckets[DURATIONS_ENDS + 1]; /* the last one has no end */
};

/* The upper end of a bucket below DURATIONS_ENDS. */
static inline uint64_t durations_end_ns(unsigned bucket)
{
    return UINT64_C(1) << (DURATIONS_FIRST_BITS + bucket);
}

static inline void durations_add(struct durations *d, uint32_t us)
{
    uint64_t units = (uint64_t)us * 1000 >> DURATIONS_FIRST_BITS;
    unsigned bucket = units ? 64 - (unsigned)__builtin_clzll(units) : 0;

    d->sum_us += us;
    d->buckets[bucket < DURATIONS_ENDS ? bucket : DURATIONS_ENDS]++;
}

static inline void durations_merge(struct durations *to,
                                   const struct durations *from)
{
    to->sum_us += from->sum_us;
    for (unsigned i = 0; i <= DURATIONS_ENDS; i++)
        to->buckets[i] += from->buckets[i];
}

#endif
