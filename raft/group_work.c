/* group_work.c - see group_work.h. */
#include "raft/group_work.h"

#include "proto/base/planted.h"
#include "raft/group_impl.h"

/* The cost of the next entries is estimated from this many recent ones. */
enum { SAMPLE_ENTRIES = 16 };

void group_worked(struct group *g, duration work)
{
    g->work.next.ms += work.ms;
}

void group_limit_replay(struct group *g, duration work)
{
    g->work.max = work;
}

void group_work_applied(struct group *g, uint64_t index)
{
    const uint64_t n = index - g->applied;
    const uint64_t sampled = MIN_OF(n, (uint64_t)SAMPLE_ENTRIES);

    if (!g->work.total && !g->work.next.ms)
        return;
    for (uint64_t i = MAX_OF(g->applied + 1, g->tail.first); i <= index; i++)
        *tail_work(&g->tail, i) =
            g->work.total + (i == index ? (uint32_t)g->work.next.ms : 0);
    g->work.total += (uint32_t)g->work.next.ms;
    g->work.recent.ms =
        g->work.recent.ms * (SAMPLE_ENTRIES - sampled) / SAMPLE_ENTRIES +
        g->work.next.ms * sampled / n;
    g->work.next = MS(0);
}

duration group_work(const struct group *g, uint64_t from, uint64_t to)
{
    from = MAX_OF(from, g->tail.first);
    to = MIN_OF(to, g->applied);
    if (from >= to)
        return MS(0);
    return MS(*tail_work(&g->tail, to) - *tail_work(&g->tail, from));
}

bool group_is_costly(const struct group *g, uint64_t from, uint64_t to,
                     duration slack)
{
    return g->work.max.ms && !PLANTED(COSTLY_LOG_KEPT) &&
           group_work(g, from, to).ms > g->work.max.ms + slack.ms;
}

duration group_work_ahead(const struct group *g)
{
    return MS(g->work.recent.ms * (g->commit - g->applied) / SAMPLE_ENTRIES);
}
