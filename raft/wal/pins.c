/* pins.c - who keeps the oldest segment, and what can be done about it. */
#include "raft/wal/log.h"

/* The number of segments before the oldest one that is in use. */
static uint32_t free_count(const struct wal_segments *s)
{
    uint32_t n = 0;

    while (n + 1 < s->count && !s->array[n].live)
        n++;
    return n;
}

uint64_t wal_used_bytes(const struct wal *w)
{
    uint64_t bytes = wal_bytes(w);

    for (uint32_t i = free_count(&w->segments); i--;)
        bytes -= MIN_OF(bytes, w->segments.array[i].size);
    return bytes;
}

/* The first entry of `g` in the oldest segment, or 0. */
static uint64_t pins_oldest(const struct wal_group *g, uint64_t oldest)
{
    uint32_t n = g->sorted ? MIN_OF(g->log.count, 1u) : g->log.count;

    for (uint32_t i = 0; i < n; i++)
        if (wal_index_at(&g->log, g->log.first + i)->segment == oldest)
            return g->log.first + i;
    return 0;
}

bool wal_pinning_next(const struct wal *w, uint32_t *at, uint32_t *group,
                      uint64_t *index)
{
    uint64_t id = w->segments.first + free_count(&w->segments);
    const struct wal_segment *oldest = wal_segments_at(&w->segments, id);
    const struct wal_group *g;

    if (!oldest || !oldest->live || id == w->current)
        return false;
    while ((g = wal_groups_next(&w->groups, at))) {
        *index = pins_oldest(g, id);
        *group = g->id;
        if (*index)
            return true;
    }
    return false;
}

bool wal_pinning(const struct wal *w, uint32_t *group, uint64_t *index)
{
    uint32_t at = 0;

    return wal_pinning_next(w, &at, group, index);
}

bool wal_may_rewrite(const struct wal *w, uint32_t group, uint64_t index)
{
    const struct wal_group *g = wal_groups_find(&w->groups, group);

    return g && !g->quarantined && wal_index_has(&g->log, index) &&
           wal_group_last(g) - index < w->options.rewrite_max;
}
