/* upkeep.c - see upkeep.h. */
#include "client/cli/archive/agent/upkeep.h"

#include <assert.h>
#include <stdlib.h>
#include <time.h>

#include "client/agent/retention.h"
#include "client/cli/archive/moment.h"
#include "client/cli/backup/cmd_backup.h"
#include "client/cli/report.h"
#include "proto/base/log.h"

enum {
    VERIFY_RETRY_MS = 3600000,
    /* A storage may take this long to offer the space that was freed. */
    ROOM_MS = 5000,
    ROOM_REMOTE_MS = 60000,
};

static uint64_t wall_ms(void)
{
    return (uint64_t)time(NULL) * 1000;
}

static void find_rivals(struct upkeep *u)
{
    struct agent *a = u->agent;
    const char *rival = "";
    char why[256];

    u->surveyed = agent_survey(a) == STORAGE_OK;
    if (!u->surveyed)
        trouble_report(&u->prune_trouble, "prune_failed",
                       a->location.error.text);
    u->rivalry = rivals_judge(&a->rivals, a->timeline.text, &rival);
    if (!u->surveyed && u->rivalry == RIVALRY_NONE)
        u->rivalry = RIVALRY_POSSIBLE;
    agent_set_condition(a, AGENT_CONTESTED, u->rivalry == RIVALRY_CERTAIN);
    snprintf(why, sizeof why, "a copy of this cluster has written timeline %s, "
             "and this cluster writes %s; see docs/reference/alarms.md", rival,
             a->timeline.text);
    if (u->rivalry == RIVALRY_CERTAIN)
        trouble_report(&u->rival_trouble, "archive_contested", why);
    else
        trouble_clear(&u->rival_trouble);
}

/* ---- the label ---- */

static void warn_of_pending(struct upkeep *u)
{
    char from[32] = "unknown", to[32], why[320];

    if (u->label.keep_ms)
        duration_format(u->label.keep_ms, from);
    duration_format(u->label.pending_ms, to);
    snprintf(why, sizeof why, "the retention falls from %s to %s%s at %s, "
             "which deletes older restore points; to cancel, run with the old "
             "--keep; to apply it now, add --keep-now", from, to,
             strchr(to, 'm') ? " (m is minutes)" : "",
             moment_format(u->label.due_ms).text);
    trouble_report(&u->keep_trouble, "keep_pending", why);
}

static void save_label(struct upkeep *u)
{
    struct location *l = &u->agent->location;
    const uint64_t old_ms = l->label.keep_ms;
    char from[32] = "unknown", to[32];

    if (!agent_owns_archive(u->agent)) {
        u->unsettled = true;
    } else if (location_put_label(l, &u->label)) {
        u->unsettled = true;
        trouble_report(&u->label_trouble, "storage_failed", l->error.text);
    } else {
        trouble_clear(&u->label_trouble);
    }
    if (old_ms == l->label.keep_ms)
        return;
    if (old_ms)
        duration_format(old_ms, from);
    duration_format(l->label.keep_ms, to);
    log_warn("keep_changed", "from=%s to=%s", from, to);
}

static void update_retention(struct upkeep *u)
{
    struct agent *a = u->agent;
    const struct retention_request request = {
        .keep_ms = a->options.keep_ms, .now = a->options.keep_now,
        .cluster_ms = a->status.now_ms, .agent_ms = wall_ms(),
        .rivalry = u->rivalry};

    u->label = retention_next(a->location.label, &request);
    /* A full remote would keep the write, and so the pruning, waiting. */
    if (memcmp(&u->label, &a->location.label, sizeof u->label) != 0 &&
        !u->is_full)
        save_label(u);
    agent_set_condition(a, AGENT_KEEP_PENDING, u->label.pending_ms);
    if (u->label.pending_ms && !request.now)
        warn_of_pending(u);
    else if (!u->label.keep_ms && !request.keep_ms)
        trouble_report(&u->keep_trouble, "keep_unknown", "the archive lost its "
                       "label; nothing expires until you run with --keep");
    else
        trouble_clear(&u->keep_trouble);
}

/* ---- pruning ---- */

static bool has_lease(struct prune *p)
{
    struct upkeep *u = CONTAINER_OF(p, struct upkeep, prune);
    const bool owns = agent_owns_archive(u->agent);

    u->unsettled |= !owns;
    return owns;
}

static bool protects(struct prune *p, const char *timeline)
{
    const struct upkeep *u = CONTAINER_OF(p, struct upkeep, prune);

    return !u->surveyed || rivals_protect(&u->agent->rivals, timeline,
                                          p->cutoff_ms, u->is_full);
}

/* Remembers the result, because a failed pruning asks again and again. */
static bool verify(struct prune *p, const char *base)
{
    struct upkeep *u = CONTAINER_OF(p, struct upkeep, prune);

    if (strcmp(base, u->anchor.text) != 0 ||
        instant_reached(agent_now(), u->verify_at)) {
        char *path = storage_path(u->agent->location.storage, base);

        u->anchor_is_intact = !backup_verify(u->agent->cli, path);
        free(path);
        snprintf(u->anchor.text, sizeof u->anchor.text, "%s", base);
        u->verify_at = instant_add(agent_now(), MS(VERIFY_RETRY_MS));
        if (!u->anchor_is_intact)
            log_warn("base_unreadable", "base=%s note=\"older ones stay\"",
                     base);
        find_rivals(u); /* that may have taken hours */
    }
    u->is_blocked |= !u->anchor_is_intact;
    return u->anchor_is_intact;
}

static bool prune(struct upkeep *u)
{
    /* One clock that is ahead must not empty the archive. */
    const uint64_t now_ms = MIN_OF(u->agent->status.now_ms, wall_ms());
    const uint64_t limit_ms = retention_cutoff(u->label.pending_ms, now_ms);
    struct prune *p = &u->prune;

    p->cutoff_ms = retention_cutoff(u->label.keep_ms, now_ms);
    if (!prune_run(p))
        return false;
    if (!u->is_full || !limit_ms || u->rivalry != RIVALRY_NONE)
        return true;
    /* Deleting the remains of a failed base makes no room for the next. */
    if (p->expired || (p->deleted && !u->base_lacked_room))
        return true;
    assert(p->cutoff_ms <= limit_ms);
    if (!prune_oldest(p, limit_ms))
        return false;
    if (p->expired)
        log_warn("pruned_early", "before=\"%s\" why=\"the storage is full\"",
                 moment_format(p->cutoff_ms).text);
    return true;
}

void upkeep_init(struct upkeep *u, struct agent *a)
{
    *u = (struct upkeep){
        .label = a->location.label, .agent = a, .room_at = agent_now(),
        .prune = {.location = &a->location, .timeline = a->timeline.text,
                  .has_lease = has_lease, .verify = verify,
                  .protects = protects}};
}

bool upkeep_log_lacks_room(const struct upkeep *u)
{
    return u->agent->shared->full_at_ms > u->room_at.ms;
}

void upkeep_run(struct upkeep *u)
{
    struct agent *a = u->agent;
    const bool remote = storage_is_remote(a->location.storage);
    bool pruned;

    find_rivals(u);
    u->is_full = upkeep_log_lacks_room(u) ||
                 (u->base_lacked_room &&
                  instant_reached(agent_now(), u->room_at));
    u->unsettled = u->is_full || u->rivalry == RIVALRY_POSSIBLE;
    u->is_blocked = false;
    update_retention(u);
    pruned = prune(u);
    if (!pruned)
        trouble_report(&u->prune_trouble, "prune_failed",
                       a->location.error.text);
    else if (u->surveyed)
        trouble_clear(&u->prune_trouble);
    u->unsettled |= !pruned;
    u->base_lacked_room = false;
    if (u->is_full)
        u->room_at =
            instant_add(agent_now(), MS(remote ? ROOM_REMOTE_MS : ROOM_MS));
    agent_set_condition(a, AGENT_PRUNE_FAILING,
                        !pruned || !u->surveyed || u->is_blocked ||
                            (!u->label.keep_ms && !u->label.pending_ms));
}
