/* switchover.c - see switchover.h. Functions that return bool return true if
 * they have set the step. */
#include "client/agent/switchover.h"

#include <inttypes.h>
#include <stdio.h>

#include "proto/base/planted.h"
#include "proto/standby/diagnosis.h"

enum {
    LAG_MAX_MS = 5000,            /* for stopping writes */
    PROBE_INTERVAL_MAX_MS = 5000, /* longer ones are not waited for */
    AHEAD_MAX_MS = 5000,          /* of the standby's clock */
};

static const char rerun[] = "run this command again";
static const char swap[] = "swap the addresses: -e names the new primary, and "
                           "--from the old one";
static const char find_primary[] =
    "find the primary with `coatcheck standby status`, and give it as --from";
static const char start_agent[] =
    "start `coatcheck archive run` there, then run this command again";
static const char repair[] =
    "see `coatcheck status` there, then run this command again";

struct view {
    struct switchover *run;
    const struct standby_status *from, *to;
    const char *from_name, *to_name;
    struct role_step *step;
};

static bool same_id(const uint8_t *a, const uint8_t *b)
{
    return !memcmp(a, b, ID_BYTES);
}

static bool has_role(const struct standby_status *s, enum cluster_role role)
{
    return s && s->role.kind == role;
}

static bool is_successor(const struct standby_status *old,
                         const struct standby_status *next)
{
    return same_id(old->state.successor.cluster, next->cluster);
}

/* A standby remembers its last yield, even long after that switch. */
static bool awaits_promotion(const struct standby_status *old,
                             const struct standby_status *next)
{
    uint64_t generation = old->state.successor.generation;

    return has_role(old, CLUSTER_STANDBY) && is_successor(old, next) &&
           !old->state.draining && generation >= old->state.known_generation &&
           generation > next->role.generation;
}

static struct standby_request promote_request(const struct view *v,
                                              uint64_t generation)
{
    struct standby_request r = {.kind = STANDBY_PROMOTE,
                                .epoch = v->to->role.epoch,
                                .generation = generation,
                                .position = v->to->state.position};

    r.position.cut = v->from->state.final_cut;
    return r;
}

static bool wait_for_groups(const struct view *v,
                            const struct standby_status *s, const char *name)
{
    return role_step_set(v->step, ROLE_WAIT, repair, "%s: %s", name,
                         standby_diagnose(s).text);
}

/* ---- checks ---- */

static bool check_pair(const struct view *v)
{
    static const uint8_t none[ID_BYTES];

    if (same_id(v->from->cluster, v->to->cluster))
        return role_step_set(v->step, ROLE_REFUSED,
                             "give the standby as -e and the primary as --from",
                             "-e and --from name the same cluster");
    if (!same_id(v->from->role.lineage, v->to->role.lineage) &&
        !same_id(v->from->role.lineage, none) &&
        !same_id(v->to->role.lineage, none))
        return role_step_set(v->step, ROLE_REFUSED, "check -e and --from",
                             "%s and %s are unrelated: neither follows the "
                             "other's archive", v->to_name, v->from_name);
    return false;
}

static bool check_successor(const struct view *v)
{
    return has_role(v->from, CLUSTER_DEMOTING) &&
           !is_successor(v->from, v->to) &&
           role_step_set(v->step, ROLE_REFUSED,
                         "let that switch finish, or run `coatcheck standby "
                         "switch --cancel` on the old primary",
                         "%s is switching to another standby", v->from_name);
}

/* Their agents may never meet in one archive. */
static bool depose_replaced(const struct view *v)
{
    const bool to_wins = standby_outranks(v->to, v->from);
    const struct standby_status *winner = to_wins ? v->to : v->from;
    const struct standby_status *loser = to_wins ? v->from : v->to;
    struct standby_request r = {.kind = STANDBY_DEPOSE,
                                .epoch = loser->role.epoch,
                                .generation = winner->role.generation +
                                              winner->state.unmarked,
                                .position = winner->state.parent};

    memcpy(r.cluster, winner->cluster, ID_BYTES);
    /* The loser must have a way back. A tie goes only the operator's way. */
    if (v->run->dry_run || v->run->cancel || standby_refusal(loser, &r) ||
        (!to_wins && winner->role.generation == loser->role.generation))
        return false;
    v->step->request = r;
    return role_step_set(v->step, to_wins ? ROLE_SEND_FROM : ROLE_SEND_TO,
                         rerun, "deposing %s, which a forced promotion has "
                         "replaced", to_wins ? v->from_name : v->to_name);
}

/* `from` considers itself the primary. */
static bool check_rival(const struct view *v)
{
    const struct standby_status *to = v->to;

    if (!to->state.draining &&
        to->state.known_generation <= v->from->role.generation &&
        (has_role(to, CLUSTER_STANDBY) || has_role(to, CLUSTER_DEPOSED)))
        return false;
    return depose_replaced(v) || role_step_set(
        v->step, ROLE_REFUSED,
        "keep applications away from it, and let `coatcheck archive run` reach "
        "the archive in each cluster, which stops the replaced one",
        "a forced promotion has replaced %s, which has not noticed yet",
        has_role(to, CLUSTER_STANDBY) || standby_outranks(to, v->from)
            ? v->from_name
            : v->to_name);
}

static bool check_agents(const struct view *v)
{
    const struct standby_diagnosis d = standby_diagnose(v->to);

    if (!v->from->archive.agent || !v->to->archive.agent)
        return role_step_set(v->step, ROLE_WAIT, start_agent,
                             "%s has no active agent",
                             v->to->archive.agent ? v->from_name : v->to_name);
    return v->to->state.trouble && role_step_set(v->step, ROLE_WAIT, d.advice,
                                                 "%s: %s", v->to_name, d.text);
}

/* An agent's lease outlasts its process. Only a new cut that reaches the
 * standby shows that both agents, the archive and all groups work. */
static bool check_lag(const struct view *v)
{
    const struct archive_status *a = &v->from->archive;
    const struct archive_point at = v->to->state.position.cut;
    char blocker[128];

    if (!v->run->probe)
        v->run->probe = a->last + (a->interval_ms <= PROBE_INTERVAL_MAX_MS);
    if (at.sequence >= v->run->probe && a->last_ms <= at.time_ms + LAG_MAX_MS)
        return false;
    archive_blocker_text(a, blocker, sizeof blocker);
    if (blocker[0] && a->last < v->run->probe)
        return role_step_set(v->step, ROLE_WAIT, repair, "%s: %s", v->from_name,
                             blocker);
    return role_step_set(v->step, ROLE_WAIT,
                         "see `coatcheck standby status` and both agents' "
                         "logs, then run this command again",
                         "%s has yet to catch up", v->to_name);
}

/* `to` was read first, so a delay only makes it seem less ahead. */
static bool check_clocks(const struct view *v)
{
    const uint64_t from_ms = v->from->archive.now_ms;
    const uint64_t to_ms = v->to->archive.now_ms;

    return to_ms > from_ms + AHEAD_MAX_MS && !v->run->ignore_clocks &&
           role_step_set(v->step, ROLE_REFUSED,
                         "correct the machines' clocks, or add "
                         "--ignore-clocks; a cluster's clock never goes back, "
                         "but runs at half speed until it is right, so it may "
                         "be quicker to create the standby again",
                         "the clock of %s is %" PRIu64 " s ahead of that of "
                         "%s, so sessions and locks would expire that much too "
                         "early", v->to_name, (to_ms - from_ms + 500) / 1000,
                         v->from_name);
}

static bool check_readiness(const struct view *v)
{
    const struct standby_diagnosis d = standby_diagnose(v->to);

    if (!v->from->archive.interval_ms)
        return role_step_set(v->step, ROLE_REFUSED,
                             "run `coatcheck archive start` there, and create "
                             "the standby again",
                             "archiving is off in %s", v->from_name);
    if (v->to->level < v->from->level)
        return role_step_set(v->step, ROLE_REFUSED, "upgrade the standby first",
                             "%s has feature level %u, and %s has %u",
                             v->to_name, v->to->level, v->from_name,
                             v->from->level);
    if (v->to->loading || d.condition == STANDBY_STOPPED)
        return role_step_set(v->step, ROLE_REFUSED, d.advice, "%s: %s",
                             v->to_name, d.text);
    if (v->from->needs_hold && !v->run->dry_run) {
        v->step->request = (struct standby_request){
            .kind = STANDBY_HOLD_MOVES, .epoch = v->from->role.epoch};
        return role_step_set(v->step, ROLE_SEND_FROM, rerun,
                             "suspending the slot moves in %s", v->from_name);
    }
    if (v->from->moving && !v->from->needs_hold) {
        v->run->probe = 0;
        return role_step_set(v->step, ROLE_WAIT,
                             "see `coatcheck plan` there, and run this command "
                             "again when the moves have ended",
                             "slots are moving in %s", v->from_name);
    }
    if (check_clocks(v) || check_agents(v) || check_lag(v))
        return true;
    return !v->to->state.can_write &&
           role_step_set(v->step, ROLE_WAIT, "give it write access",
                         "the agent of %s cannot write to the archive",
                         v->to_name);
}

/* ---- the steps ---- */

static bool demote(const struct view *v)
{
    struct standby_request *r = &v->step->request;

    *r = (struct standby_request){.kind = STANDBY_DEMOTE,
                                  .epoch = v->from->role.epoch,
                                  .timeout_ms = v->run->pause_ms};
    memcpy(r->cluster, v->to->cluster, ID_BYTES);
    v->run->sent_demote = true;
    v->run->phase = ROLE_PAUSED;
    return role_step_set(v->step, ROLE_SEND_FROM, rerun,
                         "stopping writes in %s", v->from_name);
}

static bool hand_over(const struct view *v)
{
    const struct standby_status *from = v->from;
    struct standby_request r = promote_request(
        v, MAX_OF(from->role.generation, from->state.known_generation) + 1);

    if (!v->run->sent_demote) /* an earlier run's deadline may be near */
        return demote(v);
    if (!from->state.final_cut.id)
        return wait_for_groups(v, from, v->from_name);
    /* Commit only to a standby that would accept the promotion. */
    if (standby_refusal(v->to, &r))
        return check_agents(v) ||
               role_step_set(v->step, ROLE_WAIT, rerun,
                             "%s does not have the last writes yet",
                             v->to_name);
    if (PLANTED(YIELD_SKIPPED)) {
        v->step->request = r;
        return role_step_set(v->step, ROLE_SEND_TO, rerun, "promoting");
    }
    r.kind = STANDBY_YIELD;
    r.epoch = from->role.epoch;
    memcpy(r.cluster, v->to->cluster, ID_BYTES);
    v->step->request = r;
    return role_step_set(v->step, ROLE_SEND_FROM, rerun,
                         "%s has all writes; making %s a standby", v->to_name,
                         v->from_name);
}

static bool promote(const struct view *v)
{
    const char *why;

    v->run->phase = ROLE_COMMITTED;
    if (v->to->state.draining)
        return wait_for_groups(v, v->to, v->to_name);
    v->step->request = promote_request(v, v->from->state.successor.generation);
    why = standby_refusal(v->to, &v->step->request);
    /* `to` may have been read before another run committed the switch. */
    if (why)
        return role_step_set(v->step, ROLE_WAIT, find_primary,
                             "%s cannot be promoted: %s", v->to_name, why);
    return role_step_set(v->step, ROLE_SEND_TO, rerun, "promoting %s",
                         v->to_name);
}

static bool finish(const struct view *v)
{
    if (has_role(v->to, CLUSTER_PROMOTING) || !v->to->settled) {
        v->run->phase = ROLE_COMMITTED;
        return wait_for_groups(v, v->to, v->to_name);
    }
    if (v->run->phase == ROLE_CHECKING)
        return role_step_set(v->step, ROLE_DONE,
                             "to switch back, swap -e and --from",
                             "%s has already taken over from %s", v->to_name,
                             v->from_name);
    return role_step_set(v->step, ROLE_DONE,
                         "send applications to the new primary, and keep both "
                         "agents running", "switched from %s to %s",
                         v->from_name, v->to_name);
}

static bool resumed(const struct view *v)
{
    if (!v->from->settled)
        return wait_for_groups(v, v->from, v->from_name);
    return role_step_set(
        v->step, ROLE_CANCELLED, v->run->cancel ? NULL : rerun, "%s",
        !v->run->cancel ? "the switch exceeded --max-pause, or another command "
                          "cancelled or reversed it"
        : v->run->phase == ROLE_CHECKING ? "no switch is under way"
                                         : "the switch is cancelled");
}

static bool is_promoted(const struct standby_status *s)
{
    return has_role(s, CLUSTER_PRIMARY) || has_role(s, CLUSTER_PROMOTING);
}

static bool from_standby(const struct view *v)
{
    if (v->from->state.draining)
        return role_step_set(v->step, ROLE_REFUSED,
                             "wait until it is the primary",
                             "%s is being promoted by force", v->from_name);
    if (is_promoted(v->to) && is_successor(v->from, v->to))
        return finish(v);
    if (!has_role(v->to, CLUSTER_STANDBY))
        return role_step_set(v->step, ROLE_REFUSED, swap,
                             "--from names a standby");
    if (awaits_promotion(v->from, v->to))
        return promote(v);
    if (awaits_promotion(v->to, v->from))
        return role_step_set(v->step, ROLE_REFUSED,
                             "swap -e and --from to finish it",
                             "a switch in the other direction is unfinished");
    return role_step_set(v->step, ROLE_REFUSED, find_primary,
                         "both clusters are standbys");
}

static bool advance(const struct view *v)
{
    const bool to_deposed = has_role(v->to, CLUSTER_DEPOSED);

    if (to_deposed || has_role(v->from, CLUSTER_DEPOSED))
        return role_step_set(
            v->step, ROLE_REFUSED,
            standby_diagnose(to_deposed ? v->to : v->from).advice,
            "%s was deposed by a forced promotion",
            to_deposed ? v->to_name : v->from_name);
    if (has_role(v->from, CLUSTER_STANDBY))
        return from_standby(v);
    if (check_rival(v) || check_successor(v))
        return true;
    if (has_role(v->from, CLUSTER_PROMOTING))
        return role_step_set(v->step, ROLE_REFUSED,
                             "wait until it is the primary",
                             "%s is being promoted", v->from_name);
    if (has_role(v->from, CLUSTER_DEMOTING))
        return hand_over(v);
    return check_readiness(v) || demote(v);
}

static bool lost_contact(const struct view *v)
{
    const bool seen = v->from ? v->run->saw_to : v->run->saw_from;
    const char *advice = "check the address, then run this command again";

    if (!v->from && has_role(v->to, CLUSTER_STANDBY))
        advice = "run this command again; if that cluster is lost, run "
                 "`coatcheck standby promote --force` on the standby";
    else if (has_role(v->from, CLUSTER_DEMOTING))
        advice = "run this command again, or add --cancel to resume writes now";
    else if (v->from && standby_awaits_successor(v->from))
        advice = "run this command again; if that cluster is lost, run "
                 "`coatcheck standby promote --force` on the old primary";
    return role_step_set(v->step, seen ? ROLE_WAIT : ROLE_UNREACHABLE, advice,
                         "cannot read the role of %s",
                         v->from ? v->to_name : v->from_name);
}

static bool cancel(const struct view *v)
{
    const struct standby_status *from = v->from;

    if (has_role(from, CLUSTER_PRIMARY))
        return (v->to && check_rival(v)) || resumed(v);
    if (has_role(from, CLUSTER_DEMOTING)) {
        if (v->to && (check_rival(v) || check_successor(v)))
            return true;
        v->run->phase = ROLE_PAUSED;
        v->step->request = (struct standby_request){.kind = STANDBY_RESUME,
                                                    .epoch = from->role.epoch};
        return role_step_set(v->step, ROLE_SEND_FROM, rerun,
                             "resuming writes in %s", v->from_name);
    }
    if (!has_role(v->to, CLUSTER_DEMOTING) && has_role(from, CLUSTER_STANDBY) &&
        (v->to ? is_successor(from, v->to) : standby_awaits_successor(from))) {
        v->run->phase = ROLE_COMMITTED;
        return role_step_set(v->step, ROLE_REFUSED,
                             "finish the switch without --cancel, then swap -e "
                             "and --from to switch back",
                             "too late to cancel: %s has handed over its role",
                             v->from_name);
    }
    return role_step_set(v->step, ROLE_REFUSED,
                         "give the old primary as --from",
                         "%s has no switch to cancel: its role is %s",
                         v->from_name, cluster_role_name(from->role.kind));
}

static bool decide(const struct view *v)
{
    const struct switchover *s = v->run;

    if (!v->from)
        return s->phase == ROLE_COMMITTED && is_promoted(v->to)
                   ? finish(v)
                   : lost_contact(v);
    if (v->to && check_pair(v))
        return true;
    /* Do not stop writes again after a cancellation. */
    if (s->cancel || (has_role(v->from, CLUSTER_PRIMARY) &&
                      v->from->role.epoch != s->from_epoch))
        return cancel(v);
    return v->to ? advance(v) : lost_contact(v);
}

struct role_step switchover_next(struct switchover *s,
                                 const struct standby_status *from,
                                 const struct standby_status *to)
{
    struct role_step step = {0};
    struct view v = {s, from, to, s->from_name, s->to_name, &step};

    if (from && !s->saw_from)
        s->from_epoch = from->role.epoch;
    s->saw_from |= from != NULL;
    s->saw_to |= to != NULL;
    if (s->cancel && from && to && same_id(from->cluster, to->cluster))
        v.to = NULL;
    if (s->phase == ROLE_PAUSED && has_role(from, CLUSTER_STANDBY))
        s->phase = ROLE_COMMITTED;
    decide(&v);
    step.phase = s->phase;
    return step;
}

void switchover_describe_writer(const struct switchover *s,
                                const struct standby_status *from,
                                const struct standby_status *to, char *text,
                                size_t size)
{
    const bool from_writes = from && standby_takes_writes(from);
    const bool to_writes = to && standby_takes_writes(to);
    const bool both = from && to && !same_id(from->cluster, to->cluster);
    const struct standby_status *paused =
        has_role(from, CLUSTER_DEMOTING) ? from : to;

    if (both && from_writes && to_writes)
        snprintf(text, size, "both clusters take writes%s",
                 standby_fence_caveat(standby_outranks(to, from) ? from : to));
    else if (from_writes || to_writes)
        snprintf(text, size, "%s takes writes%s",
                 to_writes ? s->to_name : s->from_name,
                 standby_fence_caveat(to_writes ? to : from));
    else if (has_role(paused, CLUSTER_DEMOTING))
        snprintf(text, size, "writes are paused, and resume in %s within %"
                 PRIu64 " s unless the switch finishes",
                 paused == from ? s->from_name : s->to_name,
                 standby_seconds_to_resume(paused));
    else if (both)
        snprintf(text, size, "neither cluster takes writes");
    else if (from || to)
        snprintf(text, size, "%s takes no writes",
                 to ? s->to_name : s->from_name);
    else
        snprintf(text, size, "it is unknown which cluster takes writes");
}
