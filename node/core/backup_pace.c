/* backup_pace.c - see backup_pace.h. */
#include "node/core/backup_pace.h"

#include "node/core/shard_state.h"

enum {
    CLIENTS_MS = 100,
    CPU_FACTOR = 3,     /* the workers get at most a third of a core */
    LATE_FACTOR = 4,    /* and at least a quarter of that */
    BYTES_PER_US = 100, /* large values cost more elsewhere than on a worker */
};

bool backup_pace_applies(const struct shard *s, instant asked_at)
{
    return s->used_at.ms && s->used_at.ms + CLIENTS_MS > asked_at.ms;
}

uint64_t backup_pace_period_us(uint64_t cpu_us, uint64_t late_us, size_t bytes)
{
    const uint64_t cost_us = MIN_OF(cpu_us + late_us, LATE_FACTOR * cpu_us);

    return MAX_OF(CPU_FACTOR * cost_us, bytes / BYTES_PER_US);
}
