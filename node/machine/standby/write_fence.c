/* write_fence.c - see write_fence.h. */
#include "node/machine/standby/write_fence.h"

struct operation write_fence_operation(uint8_t value[WRITE_FENCE_BYTES],
                                       enum write_fence_action action,
                                       uint64_t until_ms)
{
    put_u64(value, until_ms);
    return (struct operation){.op = OP_GATE, .argument = action,
                              .value = slice_of(value, WRITE_FENCE_BYTES)};
}

bool write_fence_known(const struct operation *o)
{
    return o->argument <= WRITE_FENCE_EXTEND &&
           o->value.size == WRITE_FENCE_BYTES;
}

void write_fence_apply(struct gate *g, const struct operation *o)
{
    const uint64_t before = g->writable_until_ms;
    const uint64_t until_ms = get_u64(o->value.data);

    if (o->argument == WRITE_FENCE_LIMIT)
        g->writable_until_ms = before ? MIN_OF(before, until_ms) : until_ms;
    else if (before)
        g->writable_until_ms = MAX_OF(before, until_ms);
}

uint64_t write_fence_limit(const struct gate *g, uint64_t fence_ms,
                           uint64_t clock_ms, bool has_slots)
{
    if (!fence_ms)
        return 0;
    if (g->writable_until_ms)
        return MIN_OF(g->writable_until_ms, clock_ms + fence_ms);
    if (g->mode == GATE_STANDBY) /* its promotion sets the deadline */
        return 0;
    return has_slots ? clock_ms + fence_ms : 1;
}
