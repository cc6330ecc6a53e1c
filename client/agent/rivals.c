/* rivals.c - see rivals.h. */
#include "client/agent/rivals.h"

#include <stdlib.h>

#include "proto/archive/lineage.h"

void rivals_release(struct rivals *r)
{
    free(r->ends);
    *r = (struct rivals){0};
}

const struct timeline_end *rivals_find(const struct rivals *r,
                                       const char *timeline)
{
    for (unsigned i = 0; i < r->count; i++)
        if (!strcmp(r->ends[i].name.text, timeline))
            return &r->ends[i];
    return NULL;
}

static uint64_t gap_ms(uint64_t interval_ms)
{
    return MAX_OF(interval_ms, (uint64_t)RIVALS_IDLE_GAP_MS);
}

static uint64_t watched_ms(const struct rivals *r, const struct timeline_end *e)
{
    return r->now.ms - MIN_OF(r->now.ms, e->since.ms);
}

static uint64_t silent_ms(const struct rivals *r, const struct timeline_end *e)
{
    uint64_t age_ms = r->now_ms - MIN_OF(r->now_ms, e->last.time_ms);

    return MAX_OF(watched_ms(r, e), e->changes ? 0 : age_ms);
}

static enum rivalry growth(const struct rivals *r, const struct timeline_end *e)
{
    const uint64_t quiet_ms = gap_ms(r->interval_ms) + RIVALS_SLACK_MS;

    /* One change may be the last upload of an agent that has ended. */
    if (e->changes > 1 && silent_ms(r, e) < quiet_ms + RIVALS_OUTAGE_MS)
        return RIVALRY_CERTAIN;
    if (watched_ms(r, e) < RIVALS_IDLE_GAP_MS + RIVALS_SLACK_MS ||
        silent_ms(r, e) < quiet_ms)
        return RIVALRY_POSSIBLE;
    return RIVALRY_NONE;
}

enum rivalry rivals_judge(const struct rivals *r, const char *current,
                          const char **rival)
{
    enum rivalry worst = RIVALRY_NONE;

    for (unsigned i = r->count; i--;) {
        const struct timeline_end *e = &r->ends[i];
        int order = current ? strcmp(e->name.text, current) : -1;
        enum rivalry found =
            order > 0 && e->file.start.id ? RIVALRY_CERTAIN : growth(r, e);

        if (e->own && order && found > worst) {
            worst = found;
            *rival = e->name.text;
        }
    }
    return worst;
}

static bool outlived_a_fork(const struct rivals *r,
                            const struct timeline_end *e)
{
    for (const struct timeline_end *t = e + 1; t < r->ends + r->count; t++)
        if (!archive_marker_compare(&t->file.primary, &e->file.primary) &&
            t->file.start.time_ms < e->last.time_ms)
            return true;
    return false;
}

bool rivals_protect(const struct rivals *r, const char *timeline,
                    uint64_t cutoff_ms, bool storage_is_full)
{
    const struct timeline_end *e = rivals_find(r, timeline);

    /* The bases of a fork do not replace what came after it. */
    if (!e || (e->last.time_ms > cutoff_ms && outlived_a_fork(r, e)))
        return true;
    return e->own &&
           (growth(r, e) != RIVALRY_NONE ||
            (!storage_is_full && silent_ms(r, e) < RIVALS_PRUNE_AFTER_MS));
}

bool rivals_is_original(uint64_t interval_ms, uint64_t common_ms,
                        uint64_t ours_ms, uint64_t theirs_ms)
{
    return ours_ms <= common_ms + 2 * gap_ms(interval_ms) &&
           theirs_ms > ours_ms + gap_ms(interval_ms);
}

bool rivals_is_copy(uint64_t ours_ms, uint64_t theirs_ms, uint64_t end_ms)
{
    return theirs_ms < ours_ms && ours_ms + RIVALS_IDLE_GAP_MS < end_ms;
}
