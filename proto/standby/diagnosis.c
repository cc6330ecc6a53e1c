/* diagnosis.c - see diagnosis.h. */
#include "proto/standby/diagnosis.h"

#include <stdio.h>

#include "proto/archive/lineage.h"

enum { LATE_MS = 30000, LATE_INTERVALS = 2 };
enum { LOCKOUT_MS = 3000 }; /* until every node enforces new users */

#define RECREATE "recreate it with `coatcheck cluster init --standby`"

static const char no_agent[] = "no agent is active";
static const char start_agent[] =
    "start `coatcheck archive run LOCATION` for this cluster";
static const char see_status[] = "if this lasts, see `coatcheck status`";

#define FORCE_TORN \
    "`coatcheck standby promote --force --without-archive --accept-torn`"
/* The standby may have the only copy of the data. */
#define IF_LOST                                                               \
    "if the primary is lost, run `coatcheck standby promote --force "        \
    "--without-archive`; only if it works, empty the standby and " RECREATE

static const struct {
    const char *text, *advice;
} troubles[STANDBY_TROUBLE_LAST + 1] = {
    [STANDBY_TROUBLE_WAITING] = {"the agent is waiting for the primary",
                                 "if this lasts, check the primary's agent"},
    [STANDBY_TROUBLE_UNREACHABLE] = {"the archive is unreachable",
                                     "check the agent's log and its storage"},
    [STANDBY_TROUBLE_REFUSED] = {"a group does not accept changes", see_status},
    [STANDBY_TROUBLE_FORK] = {"the primary's history has forked", IF_LOST},
    [STANDBY_TROUBLE_GAP] = {"the archive has a gap",
                             "put the missing files back; " IF_LOST},
    [STANDBY_TROUBLE_DAMAGE] = {"the archive is damaged",
                                "run `coatcheck archive verify`, and replace "
                                "the damaged files"},
    [STANDBY_TROUBLE_FOREIGN] = {"the archive belongs to another cluster",
                                 "give the agent the primary's archive"},
    [STANDBY_TROUBLE_LEVEL] = {"the archive needs a newer release",
                               "upgrade the standby and its agent"},
};

bool standby_takes_writes(const struct standby_status *s)
{
    return s->role.kind == CLUSTER_PRIMARY && !s->loading;
}

bool standby_awaits_successor(const struct standby_status *s)
{
    return s->role.kind == CLUSTER_STANDBY && s->state.final_cut.id &&
           standby_same_cut(s->state.position.cut, s->state.final_cut);
}

bool standby_outranks(const struct standby_status *a,
                      const struct standby_status *b)
{
    struct archive_marker x = {.generation = a->role.generation};
    struct archive_marker y = {.generation = b->role.generation};

    memcpy(x.cluster, a->cluster, ID_BYTES);
    memcpy(y.cluster, b->cluster, ID_BYTES);
    return archive_marker_compare(&x, &y) > 0;
}

uint64_t standby_seconds_to_resume(const struct standby_status *s)
{
    uint64_t now_ms = MIN_OF(s->archive.now_ms, s->state.deadline_ms);

    return (s->state.deadline_ms - now_ms + 999) / 1000;
}

static uint64_t age_ms(const struct standby_status *s, uint64_t time_ms)
{
    return s->archive.now_ms - MIN_OF(s->archive.now_ms, time_ms);
}

const char *standby_fence_caveat(const struct standby_status *s)
{
    const struct archive_status *a = &s->archive;
    const uint64_t shipped_ms = MAX_OF(a->archived_ms, s->state.changed_ms);
    const uint64_t idle_ms = s->idle ? ARCHIVE_IDLE_MAX_MS : 0;

    return standby_takes_writes(s) && a->fence_ms &&
                   (!a->agent || age_ms(s, shipped_ms) > a->fence_ms + idle_ms)
               ? ", unless `coatcheck status` shows writes_fenced"
               : "";
}

static void describe(struct standby_diagnosis *d, const char *text,
                     const char *detail, const char *advice)
{
    snprintf(d->text, sizeof d->text, "%s%s%s", text, detail[0] ? ": " : "",
             detail);
    d->advice = advice;
}

static enum standby_condition condition_of(const struct standby_status *s,
                                           uint64_t lag_ms)
{
    const struct standby_state *state = &s->state;
    const uint64_t fence_end_ms =
        s->role.kind == CLUSTER_PROMOTING ? state->deadline_ms : 0;
    const bool stuck =
        age_ms(s, MAX_OF(state->changed_ms, fence_end_ms)) > LATE_MS;
    const bool follows = s->archive.agent && !state->trouble;

    if (s->role.kind == CLUSTER_PRIMARY)
        return STANDBY_HEALTHY;
    if (s->role.kind == CLUSTER_DEPOSED)
        return STANDBY_DEPOSED;
    if (state->trouble >= STANDBY_TROUBLE_FORK || state->abandoned)
        return STANDBY_STOPPED;
    if (s->role.kind != CLUSTER_STANDBY || state->draining ||
        standby_awaits_successor(s))
        return stuck ? STANDBY_NO_PRIMARY : STANDBY_HEALTHY;
    if (s->loading ? !follows
                   : lag_ms > LATE_MS + LATE_INTERVALS * state->interval_ms)
        return STANDBY_BEHIND;
    return STANDBY_HEALTHY;
}

/* An agent whose login is rejected cannot report that. */
static bool seems_locked_out(const struct standby_status *s)
{
    return !s->archive.agent && s->state.users_ms &&
           s->archive.reported_ms >= s->state.users_ms &&
           s->archive.reported_ms <= s->state.users_ms + LOCKOUT_MS;
}

static void describe_standby(const struct standby_status *s,
                             struct standby_diagnosis *d)
{
    const struct standby_state *state = &s->state;

    if (state->abandoned)
        describe(d, "a promotion has abandoned a partly applied log file", "",
                 "finish it with " FORCE_TORN);
    else if (state->file.cut.id && (state->trouble == STANDBY_TROUBLE_GAP ||
                                    state->trouble == STANDBY_TROUBLE_DAMAGE))
        describe(d, "a partly applied log file cannot be finished", state->text,
                 "put it back, or run the agent with its earlier $TMPDIR; if "
                 "both are lost with the primary, run " FORCE_TORN);
    else if (seems_locked_out(s) && d->condition != STANDBY_STOPPED)
        describe(d, no_agent, "it fell silent when the primary's users "
                 "arrived, so its login was probably rejected",
                 "run `coatcheck archive run LOCATION` on the admin socket, or "
                 "as an administrator of the primary");
    else if (!s->archive.agent && d->condition != STANDBY_STOPPED)
        describe(d, no_agent, s->loading ? "the standby has no data yet" : "",
                 start_agent);
    else if (state->trouble)
        describe(d, troubles[state->trouble].text, state->text,
                 troubles[state->trouble].advice);
    else if (s->loading)
        describe(d, "the standby is still loading", "",
                 "wait; the agent's log shows its progress");
    else if (state->draining)
        describe(d, "a forced promotion is applying the rest of the archive",
                 "", "if this lasts, see the agent's log");
    else if (standby_is_prepared(s))
        describe(d, "a forced promotion awaits the agent's confirmation", "",
                 "wait, or run `coatcheck standby promote --cancel`");
    else if (state->heard_ms > state->advanced_ms &&
             state->alive_ms > state->position.cut.time_ms &&
             age_ms(s, state->heard_ms) < ARCHIVE_LEASE_MS)
        describe(d, "the primary takes writes that it cannot archive", "",
                 "see `coatcheck status` there, and its agent's log");
    else if (standby_awaits_successor(s))
        describe(d, "this cluster has handed over its role, and its successor "
                 "has archived nothing yet", "",
                 "if this lasts, run `coatcheck standby switch` again and "
                 "check the successor's agent; if the successor is lost, run "
                 "`coatcheck standby promote --force` here");
    else if (s->role.catching_up)
        describe(d, "the standby is catching up, and serves no reads yet", "",
                 "wait; if the lag grows, see the agent's log");
    else if (d->condition == STANDBY_HEALTHY && !state->can_write)
        describe(d, "following the archive", "the agent cannot write to it",
                 "give the agent write access, which a switch or a promotion "
                 "needs");
    else if (d->condition == STANDBY_HEALTHY)
        describe(d, "following the archive", "", NULL);
    else if (state->file.cut.id || age_ms(s, state->advanced_ms) < LATE_MS / 2)
        describe(d, "the standby is catching up", "",
                 "if the lag grows, see both agents' logs");
    else
        describe(d, "the archive has nothing newer", "",
                 "check the primary and its agent; if the primary is lost, run "
                 "`coatcheck standby promote --force`");
}

static void describe_primary(const struct standby_status *s,
                             const char *blocker, struct standby_diagnosis *d)
{
    if (s->loading)
        describe(d, "the cluster is waiting for a restore", "",
                 "run `coatcheck restore`");
    else if (!s->settled)
        describe(d, "not all groups have confirmed the role", blocker,
                 see_status);
    else if (!s->archive.interval_ms)
        describe(d, "archiving is off", "",
                 "run `coatcheck archive start` before you create a standby");
    else if (s->unchecked)
        describe(d, "writes may wait until the agent looks for a promotion",
                 "", "start the agent; if no standby was promoted, `coatcheck "
                 "archive start --startup-wait off` also ends the wait");
    else if (!s->archive.agent)
        describe(d, no_agent, "", start_agent);
    else
        describe(d, "archiving", blocker, NULL);
}

struct standby_diagnosis standby_diagnose(const struct standby_status *s)
{
    struct standby_diagnosis d = {.time_ms = s->state.position.cut.time_ms};
    char blocker[128];

    /* A primary whose clock is ahead must not hide that nothing arrives. */
    if (d.time_ms)
        d.lag_ms = age_ms(s, MIN_OF(d.time_ms, s->state.advanced_ms));
    d.condition = condition_of(s, d.lag_ms);
    archive_blocker_text(&s->archive, blocker, sizeof blocker);
    switch (s->role.kind) {
    case CLUSTER_PRIMARY:
        describe_primary(s, blocker, &d);
        break;
    case CLUSTER_DEMOTING:
        describe(&d, s->state.final_cut.id ? "a switch has paused writes"
                                           : "a switch is stopping writes",
                 blocker, "run `coatcheck standby switch` again to finish it, "
                 "or with --cancel to resume writes");
        break;
    case CLUSTER_STANDBY:
        describe_standby(s, &d);
        break;
    case CLUSTER_PROMOTING:
        if (s->archive.now_ms < s->state.deadline_ms)
            describe(&d, "a promotion is waiting for the old primary's fence",
                     "", "wait; this takes twice the time of --fence");
        else
            describe(&d, "a promotion is preparing the groups", blocker,
                     see_status);
        break;
    case CLUSTER_DEPOSED:
        if (s->state.draining)
            describe(&d, "a forced promotion is writing its marker", "",
                     "if this lasts, see the agent's log");
        else
            describe(&d, "another cluster was promoted in place of this one",
                     "", "if the new primary is lost, run `coatcheck standby "
                     "promote --force` on the deposed cluster; otherwise send "
                     "applications to the new primary, see `coatcheck archive "
                     "salvage` for the deposed cluster's last writes, then "
                     "empty it and " RECREATE);
        break;
    }
    return d;
}
