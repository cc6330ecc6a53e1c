/* promotion.c - see promotion.h. Functions that return bool return true if they
 * have set the step. */
#include "proto/standby/promotion.h"

#include <inttypes.h>

#include "proto/standby/diagnosis.h"

/* The standby is quiet after one interval between cuts and this margin. */
enum { QUIET_MARGIN_MS = 2000, QUIET_MAX_MS = 10000 };
enum { REPORT_LATE_MS = ARCHIVE_LEASE_MS / 3 };
enum { SKEW_MS = 500 }; /* between the two clusters' clocks */

#define OR_WITHOUT_ARCHIVE \
    "or add --without-archive to give up what the standby has not applied"

static const char rerun[] = "run this command again";
static const char need_agent[] = "let `coatcheck archive run` reach this "
                                 "cluster and the archive, " OR_WITHOUT_ARCHIVE;
static const char use_switch[] =
    "use `coatcheck standby switch --from PRIMARY`, which loses nothing, or "
    "add --even-if-alive to depose that cluster and lose its last writes";

static bool check_archive(struct promotion *p, const struct standby_status *s,
                          struct role_step *step)
{
    const struct standby_diagnosis d = standby_diagnose(s);

    if (d.condition == STANDBY_STOPPED)
        return role_step_set(step, ROLE_REFUSED,
                             "see whether `coatcheck archive list` has later "
                             "data to restore, " OR_WITHOUT_ARCHIVE,
                             "%s", d.text);
    if (!s->archive.agent || s->state.trouble == STANDBY_TROUBLE_UNREACHABLE) {
        p->blocked_ms = s->archive.now_ms;
        return role_step_set(step, ROLE_WAIT, need_agent, "%s", d.text);
    }
    /* A dead agent keeps its lease for a while, and hides a live primary. */
    if (s->archive.now_ms > s->archive.reported_ms + REPORT_LATE_MS)
        p->blocked_ms = s->archive.now_ms;
    else if (p->even_if_alive || s->archive.reported_ms >= p->started_ms)
        return false;
    return role_step_set(step, ROLE_WAIT, need_agent,
                         "the agent has yet to report");
}

/* A cut that was applied late says nothing about when the next is due. */
static bool next_cut_is_overdue(const struct standby_status *s)
{
    const uint64_t last_ms = MIN_OF(
        s->state.advanced_ms, s->state.position.cut.time_ms + QUIET_MAX_MS);

    return s->archive.now_ms >=
           last_ms + s->state.interval_ms + QUIET_MARGIN_MS;
}

static bool check_primary(const struct promotion *p,
                          const struct standby_status *s,
                          struct role_step *step)
{
    const struct standby_state *state = &s->state;
    const uint64_t quiet_ms =
        MIN_OF(state->interval_ms + QUIET_MARGIN_MS, (uint64_t)QUIET_MAX_MS);
    const uint64_t changed_ms = MAX_OF(state->advanced_ms, state->changed_ms);
    const struct archive_point last =
        state->file.cut.id ? state->file.cut : state->position.cut;

    if (last.sequence > p->sequence && last.time_ms > p->started_ms + SKEW_MS)
        return role_step_set(step, ROLE_REFUSED, use_switch,
                             "the primary is alive: it has archived since this "
                             "command began");
    if (state->trouble == STANDBY_TROUBLE_WAITING)
        return role_step_set(step, ROLE_REFUSED, use_switch,
                             "another cluster has been promoted");
    if (s->archive.now_ms < MAX_OF(changed_ms, p->blocked_ms) + quiet_ms)
        return role_step_set(step, ROLE_WAIT, use_switch,
                             "the primary may still be archiving");
    if (!p->without_archive && (state->file.cut.id || state->trouble))
        return role_step_set(step, ROLE_WAIT, "see `coatcheck standby status`",
                             "the standby cannot tell whether the primary is "
                             "alive until it has applied a log file%s%s",
                             state->trouble ? ": " : "", state->text);
    if (!next_cut_is_overdue(s))
        return role_step_set(step, ROLE_WAIT, use_switch,
                             "the primary may be alive: its cuts are %" PRIu64
                             " s apart, and the next is not overdue yet "
                             "(--even-if-alive skips this check)",
                             state->interval_ms / 1000);
    return false;
}

static bool force(struct promotion *p, const struct standby_status *s,
                  struct role_step *step)
{
    if (!p->without_archive && check_archive(p, s, step))
        return true;
    if (!p->even_if_alive && !s->state.draining && check_primary(p, s, step))
        return true;
    if (p->without_archive && s->state.file.cut.id)
        return role_step_set(step, ROLE_WAIT,
                             "let `coatcheck archive run` finish that file, "
                             "then run this command again",
                             "a log file is only partly applied, so the data "
                             "may hold half a transaction");
    if (s->state.draining && !p->without_archive)
        return role_step_set(step, ROLE_WAIT,
                             "run this command again to keep waiting, "
                             OR_WITHOUT_ARCHIVE,
                             "%s", standby_diagnose(s).text);
    step->request = (struct standby_request){
        .kind = p->without_archive ? STANDBY_FORCE_NOW : STANDBY_FORCE,
        .epoch = s->role.epoch};
    return role_step_set(step, ROLE_SEND_TO, rerun, "promoting %s", p->name);
}

static bool decide(struct promotion *p, const struct standby_status *s,
                   struct role_step *step)
{
    const struct standby_diagnosis d = standby_diagnose(s);
    const enum cluster_role role = s->role.kind;
    const bool changed = s->role.epoch != p->epoch;

    if (s->loading || role == CLUSTER_DEMOTING || role == CLUSTER_DEPOSED)
        return role_step_set(step, ROLE_REFUSED, d.advice, "%s", d.text);
    if (role == CLUSTER_STANDBY && changed)
        return role_step_set(step, ROLE_REFUSED,
                             "see `coatcheck standby status`",
                             "another command has changed the role of %s",
                             p->name);
    /* The agent gives up a drain when it finds a rival's marker. */
    if (role == CLUSTER_STANDBY && !s->state.draining &&
        (p->phase == ROLE_COMMITTED || s->state.changed_ms != p->changed_ms))
        return role_step_set(step, ROLE_REFUSED,
                             "send applications to that cluster",
                             "another standby was promoted at the same time");
    if (s->state.draining || role == CLUSTER_PROMOTING || changed)
        p->phase = ROLE_COMMITTED;
    if (role == CLUSTER_STANDBY)
        return force(p, s, step);
    if (!s->role.generation)
        return role_step_set(step, ROLE_REFUSED, "give the standby as -e",
                             "%s has never been a standby", p->name);
    if (role == CLUSTER_PROMOTING || !s->settled)
        return role_step_set(step, ROLE_WAIT, d.advice, "%s", d.text);
    if (!changed)
        return role_step_set(step, ROLE_DONE, d.advice,
                             "%s is already a primary", p->name);
    return role_step_set(step, ROLE_DONE,
                         "send applications here, and keep them away from the "
                         "old primary: it takes writes until both agents have "
                         "reached the archive", "promoted %s", p->name);
}

struct role_step promotion_next(struct promotion *p,
                                const struct standby_status *status)
{
    struct role_step step = {0};

    if (status && !p->seen) {
        p->seen = true;
        p->epoch = status->role.epoch;
        p->started_ms = status->archive.now_ms;
        p->changed_ms = status->state.changed_ms;
        p->sequence = MAX_OF(status->state.position.cut.sequence,
                             status->state.file.cut.sequence);
    }
    if (status)
        decide(p, status, &step);
    else
        role_step_set(&step, p->seen ? ROLE_WAIT : ROLE_UNREACHABLE,
                      "check -e and `coatcheck status`, then run this command "
                      "again", "cannot read the role of %s", p->name);
    step.phase = p->phase;
    return step;
}
