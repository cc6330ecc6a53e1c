/* group_commit.c - see group_commit.h. */
#include "node/shell/wal/group_commit.h"

#include "proto/base/macros.h"

bool gather_try(struct gather *g, uint64_t now_us)
{
    if (g->skip) {
        g->skip--;
        return false;
    }
    if (!g->times)
        g->since_us = now_us;
    if (now_us >= g->again_us && g->times < GATHER_TIMES &&
        now_us - g->since_us < GATHER_US)
        return true;
    g->times = 0;
    return false;
}

bool gather_tried(struct gather *g, uint64_t began_us, uint64_t now_us,
                  bool came)
{
    if (now_us - began_us >= GATHER_LONG_US)
        g->again_us = now_us + (now_us - began_us) * GATHER_LONG_TIMES;
    if (came) {
        g->times++;
        g->skips = 0;
        return true;
    }
    if (!g->times) {
        g->skip = g->skips / 4; /* the first few prove nothing */
        g->skips = MIN_OF(2 * g->skips + 1, 4u * GATHER_SKIPS_MAX);
    }
    g->times = 0;
    return false;
}
