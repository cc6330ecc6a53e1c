/* primary.c - the agent of a primary: checks who owns the archive, waits for
 * the lease and chooses the timeline; see agent.h. */
#include <inttypes.h>

#include "client/cli/archive/agent/agent.h"
#include "proto/base/log.h"

enum {
    COMPARE_MS = 5000,
    COMPARE_REMOTE_MS = 600000,
    PAUSE_MS = 3000,
};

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

static bool is_remote(const struct agent *a)
{
    return a->location.storage && storage_is_remote(a->location.storage);
}

/* Before looking at the location again. Each request to a remote is billed. */
static bool slow_down(struct agent *a)
{
    if (is_remote(a))
        agent_sleep(a, MS(PAUSE_MS));
    return false;
}

static bool is_misplaced(const struct agent *a)
{
    return a->site == SITE_MISSING || a->site == SITE_STALE;
}

static bool lease_is_free(const struct agent *a)
{
    return a->status.interval_ms &&
           (!a->status.agent || a->status.agent == a->id);
}

/* Forgets what only the holder of the lease can know. */
static void step_back(struct agent *a)
{
    marker_watch_allow_renewals(a->watch, false);
    rivals_release(&a->rivals);
    a->shared->base_ms = 0;
    a->shared->conditions = 0;
    agent_set_condition(a, AGENT_MISPLACED, is_misplaced(a));
}

static bool stand_by(struct agent *a)
{
    step_back(a);
    a->shared->lease_end_ms = 0;
    if (!a->status.interval_ms)
        return waits(a, "archiving_off", "run `coatcheck archive start`");
    a->own_end_id = 0;
    if (is_misplaced(a))
        return waits(a, "other_location", "another agent has the lease, and "
                     "its files do not arrive here; a cluster has one archive, "
                     "so give all agents the same location");
    return waits(a, "standing_by", "another agent has the lease");
}

static bool wait_for_archive(struct agent *a)
{
    const bool stale = a->site == SITE_STALE;
    char why[400];

    step_back(a);
    agent_resign(a);
    snprintf(why, sizeof why, "the location %s, so changes wait in the "
             "cluster; mount its disk or correct it; to go on here with a gap, "
             "%srun the agent once with --new-archive",
             stale ? "lacks the latest files of this cluster's archive"
                   : "does not have this cluster's archive",
             a->status.fence_ms && !stale
                 ? "run `coatcheck archive start --fence off`, and "
                 : "");
    waits(a, stale ? "archive_stale" : "archive_missing", why);
    return slow_down(a);
}

static bool take_lease(struct agent *a)
{
    const struct archive_status before = a->status;
    enum status rv;

    if (!lease_is_free(a))
        return stand_by(a);
    if (is_misplaced(a))
        return wait_for_archive(a);
    if (a->site == SITE_LAST_RESORT && !agent_has_lease(a)) {
        agent_vacate_lease(a);
        agent_sleep(a, MS(PAUSE_MS));
    }
    if (agent_is_stopping())
        return false;
    rv = agent_report(a, (struct archive_point){0});
    if (rv == STATUS_NOT_MET)
        return stand_by(a);
    if (rv != STATUS_OK || agent_call_status(&a->calls, &a->status))
        return cluster_failed(a);
    /* Look again if the archive has gone on since the location was read, or if
     * a->origin may lack the first cut. */
    return a->status.archived == before.archived &&
           a->status.started_ms == before.started_ms &&
           !a->status.last_ms == !before.last_ms;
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
    if (rv == STATUS_OK && !a->overtaken)
        a->own_end_id = tail->last.id;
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

/* A promoted cluster says at once where it began: other standbys wait for that.
 * A deposed one must not take a higher number than its successor. */
static enum storage_result create_child(struct agent *a,
                                        struct location_tail *tail)
{
    enum storage_result rv = location_put_child(
        &a->location, &a->origin, a->deposed ? 0 : tail->generation + 1);

    if (!rv)
        rv = location_find_tail(&a->location, &a->origin, tail);
    if (!rv)
        log_info("timeline_created", "timeline=%s parent=%s",
                 tail->timeline.text, a->origin.parent);
    return rv;
}

static bool choose_timeline(struct agent *a, struct location_tail *tail,
                            enum storage_result found)
{
    enum status rv = STATUS_COMPACTED;
    char blocker[128];
    bool contested;

    if (a->status.first > a->status.last) {
        archive_blocker_text(&a->status, blocker, sizeof blocker);
        return blocker[0] && waits(a, "no_cut_yet", blocker);
    }
    if (a->origin.start.id && !tail->file.start.id &&
        a->status.archived <= a->origin.start.sequence)
        found = create_child(a, tail);
    if (found != STORAGE_FAILED && !agent_find_own_tail(a, tail, &found))
        return cluster_failed(a);
    if (found == STORAGE_FAILED)
        return storage_failed(a);
    if (found == STORAGE_OK)
        rv = resume(a, tail);
    if (rv == STATUS_COMPACTED && a->deposed)
        return waits(a, "salvage_incomplete", "this deposed cluster's timeline "
                     "cannot continue; copy its data with `coatcheck dump "
                     "--all-keyspaces`");
    contested = rv == STATUS_COMPACTED && !agent_may_fork(a, tail);
    marker_watch_mute(a->watch, contested);
    if (contested)
        return slow_down(a);
    a->timeline = tail->timeline;
    a->shared->timeline_exists = rv == STATUS_OK;
    a->shared->shipped = a->shared->oldest_ms = 0;
    if (rv == STATUS_OK && tail->has_base) /* until the child has looked */
        a->shared->oldest_ms = a->status.oldest_ms;
    if (rv == STATUS_COMPACTED) {
        uint32_t parent = 0;

        if (!tail->generation && a->status.newest_ms)
            log_warn("archive_replaced", "why=\"the cluster was archived "
                     "before, but this location is empty\"");
        archive_parse_timeline(a->origin.parent, &parent);
        a->timeline = archive_timeline_name(
            MAX_OF(tail->generation, parent) + 1, (uint32_t)agent_random());
        rv = start_at(a, a->status.last);
    }
    /* This also ends a backlog, during which the cluster takes no cuts. */
    if (rv == STATUS_OK)
        rv = agent_report(a, a->start);
    return rv == STATUS_OK || cluster_failed(a);
}

/* ---- the owner ---- */

static enum storage_result find_tail(struct agent *a,
                                     struct location_tail *tail)
{
    struct location *l = &a->location;
    /* The directory may have been deleted. */
    struct storage *fresh =
        storage_open(a->options.location, STORAGE_CREATE, &l->error);
    enum storage_result rv;

    if (!fresh) {
        agent_set_condition(a, AGENT_MISPLACED,
                            !is_remote(a) && a->status.archived);
        return STORAGE_FAILED;
    }
    storage_close(l->storage);
    l->storage = fresh;
    rv = location_find_tail(l, &a->origin, tail);
    if (rv == STORAGE_MISSING)
        snprintf(a->fork_reason, sizeof a->fork_reason, "%s", l->error.text);
    return rv;
}

/* With a fence, a fresh archive would hide the markers of the real one. */
static bool fence_forbids(const struct agent *a,
                          const struct location_tail *tail)
{
    return !tail->generation && a->status.fence_ms &&
           (a->status.newest_ms || a->origin.primary.generation);
}

/* Reads only as much as it takes. Returns false if the storage fails. */
static bool gather_facts(struct agent *a, const struct standby_status *s,
                         struct site_facts *f)
{
    struct timeline_end parent = {0};

    if (site_judge(s, f) != SITE_FITS && a->origin.parent[0]) {
        memcpy(parent.name.text, a->origin.parent, sizeof a->origin.parent);
        if (location_read_end(&a->location, &parent) == STORAGE_FAILED)
            return false;
        f->parent_last = parent.last.sequence;
    }
    if (site_judge(s, f) == SITE_FITS)
        return true;
    if (agent_survey(a) == STORAGE_FAILED)
        return false;
    for (unsigned i = 0; i < a->rivals.count; i++) {
        const struct timeline_end *e = &a->rivals.ends[i];

        f->last = MAX_OF(f->last, e->own ? e->last.sequence : 0);
        f->last_ms = MAX_OF(f->last_ms, e->own ? e->last.time_ms : 0);
    }
    return true;
}

/* Sets a->site, unless the location is foreign or fails. */
static enum location_claim inspect(struct agent *a,
                                   const struct standby_status *s,
                                   const struct location_tail *tail)
{
    const enum location_claim claim =
        fence_forbids(a, tail)
            ? LOCATION_UNLABELED
            : location_inspect(&a->location, a->origin.lineage);
    struct site_facts facts = {
        .is_archive = claim == LOCATION_OURS || tail->file.start.id,
        .has_timeline = tail->generation,
        .last = tail->last.sequence, .last_ms = tail->last.time_ms};

    if (claim == LOCATION_FOREIGN || claim == LOCATION_FAILED)
        return claim;
    if (fence_forbids(a, tail))
        a->site = SITE_MISSING;
    else if (a->options.new_archive)
        a->site = SITE_FITS;
    else if (gather_facts(a, s, &facts))
        a->site = site_judge(s, &facts);
    else
        return LOCATION_FAILED;
    agent_set_condition(a, AGENT_MISPLACED, is_misplaced(a));
    a->compare_at = instant_add(
        agent_now(), MS(is_remote(a) ? COMPARE_REMOTE_MS : COMPARE_MS));
    return claim;
}

/* The caller starts over, with the new generation. */
static bool claim_archive(struct agent *a, uint64_t epoch,
                          struct archive_marker marker)
{
    const struct standby_request request = {
        .kind = STANDBY_CLAIM, .epoch = epoch, .generation = marker.generation};

    if (location_put_marker(&a->location, &marker))
        return storage_failed(a);
    return agent_call_standby(&a->calls, &request) != STATUS_OK &&
           cluster_failed(a);
}

/* Must follow the listing of timelines. An old primary that has not seen the
 * marker then cannot number a timeline above its successor's. */
static bool check_markers(struct agent *a, const struct standby_status *s)
{
    struct archive_marker *own = &a->origin.primary;
    struct archive_lineage markers = {0};

    if (location_read_markers(&a->location, &markers))
        return storage_failed(a);
    a->deposed |= lineage_deposes(&markers, own);
    if (a->deposed)
        return true;
    if (s->state.unmarked)
        return agent_has_lease(a) &&
               claim_archive(a, s->role.epoch, lineage_claim(&markers, *own));
    if (archive_marker_compare(own, &markers.last) > 0)
        return !location_put_marker(&a->location, own) || storage_failed(a);
    own->generation = markers.last.generation; /* higher after a rollback */
    return true;
}

/* Returns false if the cluster's role has nothing to ship. */
static bool take_status(struct agent *a, const struct standby_status *s)
{
    struct archive_timeline *origin = &a->origin;

    a->status = s->archive;
    a->deposed = s->role.kind == CLUSTER_DEPOSED;
    *origin = (struct archive_timeline){
        .start = s->state.first_cut, .parent_cut = s->state.parent.cut,
        .primary.generation = s->role.generation};
    memcpy(a->cluster, s->cluster, ID_BYTES);
    memcpy(origin->primary.cluster, s->cluster, ID_BYTES);
    memcpy(origin->lineage, s->role.lineage, ID_BYTES);
    memcpy(origin->parent, s->state.parent.timeline, sizeof origin->parent);
    return s->role.kind != CLUSTER_STANDBY;
}

int agent_primary_attempt(struct agent *a, bool *checked)
{
    struct standby_status status;
    enum status rv = agent_call_role(&a->calls, &status);
    enum location_claim claimed = LOCATION_FAILED;
    struct location_tail tail = {0};
    enum storage_result found;
    bool leased = false;

    if (rv != STATUS_OK)
        cluster_failed(a);
    if (rv != STATUS_OK || !take_status(a, &status))
        return 0;
    if (!a->watch)
        a->watch = marker_watch_new(a->cli, a->options.location);
    if (!a->watch)
        return EXIT_USAGE;
    agent_send_notice(a);
    if (!lease_is_free(a) && *checked) {
        stand_by(a);
        if (!instant_reached(agent_now(), a->compare_at))
            return 0;
    }
    found = find_tail(a, &tail);
    if (found != STORAGE_FAILED)
        claimed = inspect(a, &status, &tail);
    *checked = claimed == LOCATION_OURS || claimed == LOCATION_UNLABELED;
    if (*checked)
        leased = take_lease(a);
    if (leased && claimed == LOCATION_UNLABELED)
        claimed = location_claim(&a->location, a->origin.lineage);
    if (claimed == LOCATION_FOREIGN)
        return cli_error(a->cli, EXIT_REFUSED, "archive run: %s: %s; choose an "
                         "empty location", a->options.location,
                         a->location.error.text);
    if (claimed == LOCATION_FAILED)
        storage_failed(a);
    if (claimed != LOCATION_OURS || is_misplaced(a) ||
        !check_markers(a, &status))
        return 0;
    marker_watch_allow_renewals(a->watch, leased);
    if (leased && choose_timeline(a, &tail, found))
        agent_ship(a);
    return 0;
}
