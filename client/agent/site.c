/* site.c - see site.h. */
#include "client/agent/site.h"

/* A fork reports its start before it has a file, so `archived` may be ahead of
 * the right location. The newest restore point never is. */
static bool has_progress(const struct standby_status *s,
                         const struct site_facts *f)
{
    const struct archive_status *a = &s->archive;

    if (!f->is_archive)
        return false;
    if (a->newest_ms)
        return f->last >= a->archived || f->last_ms >= a->newest_ms;
    return f->last || !s->state.first_cut.id;
}

enum site site_judge(const struct standby_status *s,
                     const struct site_facts *f)
{
    const uint64_t parent_cut = s->state.parent.cut.sequence;
    const enum site wrong =
        f->is_archive && f->has_timeline ? SITE_STALE : SITE_MISSING;

    /* It never forks, and its successor may have pruned its timeline. */
    if (s->role.kind == CLUSTER_DEPOSED)
        return f->is_archive && f->has_timeline ? SITE_FITS : wrong;
    if (s->archive.archived)
        return has_progress(s, f) ? SITE_FITS : wrong;
    if (f->last || (parent_cut && f->parent_last >= parent_cut))
        return SITE_FITS;
    /* After a switch, the old primary waits for a child of its timeline. */
    if (s->archive.first <= parent_cut && s->role.forced != s->role.generation)
        return wrong;
    return s->archive.first > 1 ? SITE_LAST_RESORT : SITE_FITS;
}
