/* primary.c - the agent of a primary: checks who owns the archive, waits for
 * the lease and chooses the timeline; see agent.h. */
#include <inttypes.h>

#include "client/cli/archive/agent/agent.h"

enum { COMPARE_MS = 60000 };

static bool waits(struct agent *a, const char *event, const char *why)
{
    trouble_report(&a->trouble, event, why);
    return false;
}

static bool cluster_failed(struct agent *a)
{
    return waits(a, "cluster_failed", a->calls.why);
}

static bool storage_failed(struct agent *a)
{
    agent_resign(a); /* a spare may reach the storage */
    return waits(a, "storage_failed", a->location.error.text);
}

/* Warns if the other agent's files do not arrive in this location. */
static bool stand_by(struct agent *a)
{
    if (a->status.newest_ms && instant_reached(agent_now(), a->compare_at)) {
        struct location_tail tail;
        enum storage_result rv = location_find_tail(&a->location, &tail);

        a->is_elsewhere = rv == STORAGE_MISSING ||
                          (!rv && tail.last.time_ms < a->status.newest_ms);
        a->compare_at = instant_add(agent_now(), MS(COMPARE_MS));
    }
    if (a->is_elsewhere)
        return waits(a, "other_location", "another agent has the lease, and "
                     "its files do not arrive here; a cluster has one archive, "
                     "so give all agents the same location");
    return waits(a, "standing_by", "another agent has the lease");
}

static bool take_lease(struct agent *a)
{
    const struct archive_status *s = &a->status;
    enum status rv = STATUS_NOT_MET;
    char blocker[128];

    if (!s->interval_ms)
        return waits(a, "archiving_off", "run `coatcheck archive start`");
    if (s->first > s->last) {
        archive_blocker_text(s, blocker, sizeof blocker);
        return blocker[0] && waits(a, "no_cut_yet", blocker);
    }
    if (!s->agent || s->agent == a->id)
        rv = agent_report(a, (struct archive_point){0});
    if (rv == STATUS_NOT_MET)
        return stand_by(a);
    return rv == STATUS_OK || cluster_failed(a);
}

/* ---- timelines ---- */

static enum status start_at(struct agent *a, uint64_t sequence)
{
    struct archive_cut cut;
    enum status rv = agent_call_cut(&a->calls, sequence, &cut);

    if (rv == STATUS_OK)
        a->start = (struct archive_point){cut.sequence, cut.id, cut.time_ms};
    return rv;
}

/* Fails with COMPACTED if the timeline cannot continue. Cuts are chained, so if
 * the last file matches, no file of another history can be overwritten. */
static enum status resume(struct agent *a, const struct location_tail *tail)
{
    /* Unreported files are written again: they may not have been synced. */
    uint64_t reported = MAX_OF(a->status.archived, tail->start);
    enum status rv = start_at(a, tail->last.sequence);

    if (rv == STATUS_OK && a->start.id != tail->last.id)
        rv = STATUS_COMPACTED;
    if (rv == STATUS_OK)
        rv = start_at(a, MIN_OF(reported, tail->complete));
    if (rv == STATUS_OK && a->start.id == a->dead_end_id)
        return STATUS_COMPACTED;
    snprintf(a->fork_reason, sizeof a->fork_reason,
             "the cluster does not continue from cut %" PRIu64 ": archiving "
             "was stopped, the cluster was rolled back, or files are missing",
             tail->complete);
    return rv;
}

static bool choose_timeline(struct agent *a)
{
    struct location_tail tail;
    enum storage_result found = location_find_tail(&a->location, &tail);
    enum status rv = STATUS_COMPACTED;

    if (found == STORAGE_FAILED)
        return storage_failed(a);
    if (found == STORAGE_OK)
        rv = resume(a, &tail);
    else
        snprintf(a->fork_reason, sizeof a->fork_reason, "%s",
                 a->location.error.text);
    a->timeline = tail.timeline;
    a->shared->timeline_exists = rv == STATUS_OK;
    a->shared->shipped = a->shared->oldest_ms = 0;
    if (rv == STATUS_OK && tail.has_base) /* until the child has looked */
        a->shared->oldest_ms = a->status.oldest_ms;
    if (rv == STATUS_COMPACTED) {
        a->timeline = archive_timeline_name(tail.generation + 1,
                                            (uint32_t)agent_random());
        rv = start_at(a, a->status.last);
    }
    /* This also ends a backlog, during which the cluster takes no cuts. */
    if (rv == STATUS_OK)
        rv = agent_report(a, a->start);
    return rv == STATUS_OK || cluster_failed(a);
}

/* ---- the main loop ---- */

static enum location_claim claim(struct agent *a)
{
    struct location *l = &a->location;
    enum location_claim rv = LOCATION_FAILED;
    /* The directory may have been deleted. */
    struct storage *fresh =
        storage_open(a->options.location, STORAGE_CREATE, &l->error);

    if (fresh) {
        storage_close(l->storage);
        l->storage = fresh;
        rv = location_claim(l, a->cluster);
    }
    if (rv == LOCATION_FAILED)
        storage_failed(a);
    return rv;
}

int agent_primary_attempt(struct agent *a, bool *checked)
{
    enum status rv = agent_call_status(&a->calls, &a->status);
    enum location_claim claimed;
    bool leased;

    if (!*checked && (rv == STATUS_DENIED || rv == STATUS_UNAUTHENTICATED))
        return cli_error(a->cli, EXIT_REFUSED, "archive run: %s", a->calls.why);
    if (rv != STATUS_OK) {
        cluster_failed(a);
        return 0;
    }
    memcpy(a->cluster, agent_calls_map(&a->calls)->cluster, ID_BYTES);
    leased = take_lease(a);
    if (!leased && *checked)
        return 0;
    claimed = claim(a);
    if (claimed == LOCATION_FOREIGN)
        return cli_error(a->cli, EXIT_REFUSED, "archive run: %s: %s; choose an "
                         "empty location", a->options.location,
                         a->location.error.text);
    *checked |= claimed == LOCATION_OURS;
    if (leased && claimed == LOCATION_OURS && choose_timeline(a))
        agent_ship(a);
    return 0;
}
