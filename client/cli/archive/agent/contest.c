/* contest.c - finds the timeline that a cluster continues, and decides whether
 * it may start another; see agent.h and client/agent/rivals.h. */
#include "client/cli/archive/agent/agent.h"

enum storage_result agent_survey(struct agent *a)
{
    a->rivals.now_ms = a->status.now_ms;
    a->rivals.interval_ms = a->status.interval_ms;
    return location_survey(&a->location, &a->origin, &a->rivals);
}

/* Fails with COMPACTED if the cluster does not list this cut. */
static enum status find_cut(struct agent *a, struct archive_point point)
{
    struct archive_cut cut;
    enum status rv = point.id ? agent_call_cut(&a->calls, point.sequence, &cut)
                              : STATUS_COMPACTED;

    return rv == STATUS_OK && cut.id != point.id ? STATUS_COMPACTED : rv;
}

bool agent_find_own_tail(struct agent *a, struct location_tail *tail,
                         enum storage_result *found)
{
    enum status rv = find_cut(a, tail->last);

    if (rv == STATUS_COMPACTED && agent_survey(a) == STORAGE_FAILED) {
        *found = STORAGE_FAILED;
        return true;
    }
    for (unsigned i = a->rivals.count; rv == STATUS_COMPACTED && i--;) {
        const struct timeline_end *e = &a->rivals.ends[i];

        if (e->own && e->last.sequence >= a->status.archived)
            rv = find_cut(a, e->last);
        if (rv == STATUS_OK && e->file.start.id) {
            tail->timeline = e->name;
            tail->file = e->file;
            *found = location_read_tail(&a->location, tail);
        }
        if (rv == STATUS_OK && !a->overtaken)
            a->own_end_id = e->last.id;
    }
    return rv == STATUS_OK || rv == STATUS_COMPACTED;
}

/* Returns true if a clone has continued this cluster's timeline. Sets
 * `copy_of` if this cluster is the clone. */
static bool was_displaced(struct agent *a, const struct location_tail *tail)
{
    uint64_t low = MAX_OF(a->status.archived, tail->start + 1);
    uint64_t high = MIN_OF(a->status.last, tail->complete);
    uint64_t common_ms = 0, ours_ms = 0, theirs_ms = 0;

    /* Begins with `low`, and ends between the last common cut and the next. */
    for (uint64_t at = low; low <= high; at = low + (high - low) / 2) {
        struct archive_point theirs;
        struct archive_cut ours;

        if (agent_call_cut(&a->calls, at, &ours) != STATUS_OK ||
            location_read_cut(&a->location, tail->timeline.text, at, &theirs))
            return false;
        if (ours.id == theirs.id) {
            common_ms = ours.time_ms;
            low = at + 1;
        } else {
            ours_ms = ours.time_ms;
            theirs_ms = theirs.time_ms;
            high = at - 1;
        }
    }
    if (rivals_is_copy(ours_ms, theirs_ms, tail->last.time_ms))
        a->copy_of = tail->file.start.id;
    return rivals_is_original(a->status.interval_ms, common_ms, ours_ms,
                              theirs_ms);
}

static bool is_copy(const struct agent *a, const struct location_tail *tail)
{
    return a->copy_of && a->copy_of == tail->file.start.id;
}

/* Returns true if the newest timeline of this primary ends with our cut. */
static bool ended_here(const struct agent *a, const struct location_tail *tail)
{
    bool found = tail->last.id == a->own_end_id;

    for (unsigned i = 0; i < a->rivals.count; i++)
        if (a->rivals.ends[i].own && a->rivals.ends[i].file.start.id &&
            strcmp(a->rivals.ends[i].name.text, tail->timeline.text) > 0)
            found = a->rivals.ends[i].last.id == a->own_end_id;
    return a->own_end_id && found;
}

bool agent_may_fork(struct agent *a, const struct location_tail *tail)
{
    const char *rival = "";
    enum rivalry rivalry;
    char why[400];

    if (ended_here(a, tail) || a->options.even_if_alive)
        return true;
    /* Otherwise agent_find_own_tail() has just looked. */
    if (a->overtaken && agent_survey(a) == STORAGE_FAILED) {
        trouble_report(&a->trouble, "storage_failed", a->location.error.text);
        return false;
    }
    rivalry = rivals_judge(&a->rivals, NULL, &rival);
    if (rivalry != RIVALRY_CERTAIN && !is_copy(a, tail) &&
        was_displaced(a, tail)) {
        snprintf(a->fork_reason, sizeof a->fork_reason, "a copy of this "
                 "cluster has continued timeline %s", tail->timeline.text);
        return true;
    }
    /* A forgotten clone must not become `latest` when its original is lost. */
    if (is_copy(a, tail)) {
        rivalry = RIVALRY_CERTAIN;
        rival = tail->timeline.text;
    }
    if (rivalry == RIVALRY_NONE)
        return true;
    agent_set_condition(a, AGENT_CONTESTED, rivalry == RIVALRY_CERTAIN);
    snprintf(why, sizeof why, "this cluster does not continue timeline %s, %s",
             rival,
             rivalry == RIVALRY_POSSIBLE
                 ? "and starts a new one unless that still grows"
                 : "which has grown beside it, so nothing is archived; if this "
                   "is a clone, stop this agent; otherwise stop the clone's, "
                   "and run this one once with --even-if-alive");
    trouble_report(&a->trouble,
                   rivalry == RIVALRY_POSSIBLE ? "fork_delayed"
                                               : "archive_contested", why);
    return false;
}
