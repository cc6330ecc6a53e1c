/* backup_pace.c - see backup_pace.h. */
#include "node/core/backup_pace.h"

#include "node/core/shard_state.h"

enum {
    CLIENTS_MS = 100,
    CPU_FACTOR = 3,     /* the workers get a third of a core */
    BYTES_PER_US = 100, /* large values cost more elsewhere than on a worker */
};

bool backup_pace_applies(const struct shard *s, instant asked_at)
{
    return s->used_at.ms && s->used_at.ms + CLIENTS_MS > asked_at.ms;
}

uint64_t backup_pace_period_us(uint64_t cpu_us, size_t bytes)
{
    return MAX_OF(CPU_FACTOR * cpu_us, bytes / BYTES_PER_US);
}
