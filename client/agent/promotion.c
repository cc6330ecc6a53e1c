/* promotion.c - see promotion.h. Functions that return bool return true if they
 * have set the step. */
#include "client/agent/promotion.h"

#include <inttypes.h>

#include "proto/standby/diagnosis.h"
#include "proto/standby/role_table.h"

enum { QUIET_MAX_MS = 10000 };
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

static bool is_deposed(const struct standby_status *s)
{
    return s->role.kind == CLUSTER_DEPOSED;
}

static const char *alive_advice(const struct standby_status *s)
{
    return is_deposed(s) ? "send applications to that cluster, or add "
                           "--even-if-alive to depose it and lose its writes"
                         : use_switch;
}

/* A deposed cluster knows of its rival only what its agent observes. */
static bool check_observer(struct promotion *p, const struct standby_status *s,
                           struct role_step *step)
{
    static const char advice[] =
        "let `coatcheck archive run` reach this cluster and the archive, or "
        "add --without-archive and --even-if-alive";
    const bool failed = s->state.trouble > STANDBY_TROUBLE_WAITING;

    if (failed)
        p->blocked_ms = s->archive.now_ms;
    else if (s->state.observed_ms >= p->started_ms)
        return false;
    return role_step_set(step, ROLE_WAIT, advice,
                         "the agent has yet to read the archive%s%s",
                         failed ? ": " : "", failed ? s->state.text : "");
}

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

/* Silence counts only up to this time. */
static uint64_t looked_ms(const struct standby_status *s)
{
    return is_deposed(s) ? s->state.observed_ms : s->archive.now_ms;
}

/* A cut that was noticed late says nothing about when the next is due. */
static bool next_cut_is_overdue(const struct standby_status *s)
{
    const struct standby_state *state = &s->state;
    const uint64_t last_ms =
        is_deposed(s) ? MIN_OF(state->heard_ms, state->alive_ms + QUIET_MAX_MS)
                      : MIN_OF(state->advanced_ms,
                               state->position.cut.time_ms + QUIET_MAX_MS);

    return looked_ms(s) >=
           last_ms + state->interval_ms + STANDBY_QUIET_MARGIN_MS;
}

static bool check_primary(const struct promotion *p,
                          const struct standby_status *s,
                          struct role_step *step)
{
    const struct standby_state *state = &s->state;
    const uint64_t gap_ms = archive_idle_interval(state->interval_ms);
    const uint64_t quiet_ms =
        MIN_OF(gap_ms + STANDBY_QUIET_MARGIN_MS, (uint64_t)QUIET_MAX_MS);
    const uint64_t heard_ms = MAX_OF(state->advanced_ms, state->heard_ms);
    const uint64_t changed_ms = MAX_OF(p->blocked_ms, state->changed_ms);
    const struct archive_point last =
        state->file.cut.id ? state->file.cut : state->position.cut;
    const bool observed = state->alive_ms != p->alive_ms &&
                          state->alive_ms > p->started_ms + SKEW_MS;

    if (is_deposed(s) ? observed
                      : last.sequence > p->sequence &&
                            last.time_ms > p->started_ms + SKEW_MS)
        return role_step_set(step, ROLE_REFUSED, alive_advice(s),
                             "the primary is alive: it has archived since this "
                             "command began");
    if (observed)
        return role_step_set(step, ROLE_REFUSED,
                             "see `coatcheck status` there, and repair or "
                             "`recover` it; or add --even-if-alive to depose "
                             "it and lose those writes",
                             "the primary is alive, and takes writes that it "
                             "cannot archive");
    if (state->trouble == STANDBY_TROUBLE_WAITING)
        return role_step_set(step, ROLE_REFUSED, alive_advice(s),
                             "another cluster has been promoted%s",
                             is_deposed(s) ? ", and this archive does not show "
                                             "whether it is alive" : "");
    if (looked_ms(s) < MAX_OF(heard_ms, changed_ms) + quiet_ms)
        return role_step_set(step, ROLE_WAIT, alive_advice(s),
                             "the primary may still be archiving");
    if (!p->without_archive && (state->file.cut.id || state->trouble))
        return role_step_set(step, ROLE_WAIT, "see `coatcheck standby status`",
                             "the standby cannot tell whether the primary is "
                             "alive until it has applied a log file%s%s",
                             state->trouble ? ": " : "", state->text);
    if (!next_cut_is_overdue(s))
        return role_step_set(step, ROLE_WAIT, alive_advice(s),
                             "the primary may be alive: its cuts are %" PRIu64
                             " s apart, and the next is not overdue yet "
                             "(--even-if-alive skips this check)",
                             state->interval_ms / 1000);
    return false;
}

static bool submit(const struct promotion *p, const struct standby_status *s,
                   enum standby_kind kind, struct role_step *step)
{
    step->request = (struct standby_request){
        .kind = kind, .epoch = s->role.epoch, .timeout_ms = p->prepare_ms,
        .cancels = p->cancels};
    return role_step_set(
        step, kind == STANDBY_FORCE_TORN ? ROLE_REPAIR : ROLE_SEND_TO, rerun,
        "%s %s",
        kind == STANDBY_CANCEL ? "cancelling the promotion of" : "promoting",
        p->name);
}

static bool force_now(const struct promotion *p, const struct standby_status *s,
                      struct role_step *step)
{
    const struct standby_state *state = &s->state;
    const enum standby_kind kind = role_table[role_state_of(s)].way_out;

    if (!state->file.cut.id || state->abandoned)
        return submit(p, s, kind, step);
    if (!p->accept_torn)
        return role_step_set(step, ROLE_WAIT,
                             "let `coatcheck archive run` finish that file, "
                             "then run this command again; if the archive and "
                             "the agent's copy are lost, add --accept-torn",
                             "a log file is only partly applied, so the data "
                             "may hold half a transaction");
    if (s->archive.agent && !state->trouble)
        return role_step_set(step, ROLE_WAIT,
                             "run this command again, or stop the agent",
                             "the agent may still finish its log file");
    return submit(p, s, kind, step);
}

static bool drain(struct promotion *p, const struct standby_status *s,
                  struct role_step *step)
{
    if (s->state.draining)
        return role_step_set(step, ROLE_WAIT,
                             "run this command again to keep waiting, "
                             OR_WITHOUT_ARCHIVE,
                             "%s", standby_diagnose(s).text);
    if (standby_is_prepared(s))
        return role_step_set(step, ROLE_WAIT, need_agent,
                             "the agent has yet to confirm the promotion");
    p->phase = ROLE_PREPARED;
    return submit(p, s, STANDBY_PREPARE, step);
}

/* A storage that refuses writes may also silence a live primary. */
static bool check_access(struct promotion *p, const struct standby_status *s,
                         struct role_step *step)
{
    if (p->without_archive || s->state.draining || s->state.can_write)
        return false;
    p->blocked_ms = s->archive.now_ms;
    return role_step_set(step, ROLE_WAIT,
                         "give the agent write access, " OR_WITHOUT_ARCHIVE,
                         "the agent cannot write to the archive");
}

static bool force(struct promotion *p, const struct standby_status *s,
                  struct role_step *step)
{
    bool unsure;

    if (s->state.abandoned && !p->accept_torn)
        return role_step_set(step, ROLE_REFUSED, standby_diagnose(s).advice,
                             "%s", standby_diagnose(s).text);
    if (is_deposed(s) ? !(p->without_archive && p->even_if_alive) &&
                            check_observer(p, s, step)
                      : !p->without_archive && check_archive(p, s, step))
        return true;
    unsure = !p->even_if_alive && p->phase != ROLE_COMMITTED &&
             check_primary(p, s, step);
    if (step->action == ROLE_REFUSED || check_access(p, s, step) || unsure)
        return true;
    return p->without_archive ? force_now(p, s, step) : drain(p, s, step);
}

static bool cancel(const struct promotion *p, const struct standby_status *s,
                   struct role_step *step)
{
    if (p->phase == ROLE_COMMITTED)
        return role_step_set(
            step, ROLE_REFUSED,
            "finish it with `coatcheck standby promote --force`; the same "
            "command can later bring the deposed primary back",
            "too late to cancel: %s",
            s->state.abandoned ? "a log file was abandoned"
                               : "the marker that deposes the old primary is "
                                 "in the archive, or can still arrive");
    if (s->role.kind == CLUSTER_PRIMARY)
        return role_step_set(step, ROLE_REFUSED, "give the standby as -e",
                             "%s is already a primary", p->name);
    /* A PREPARE may also be in flight. */
    if (s->state.cancels == p->cancels)
        return submit(p, s, STANDBY_CANCEL, step);
    return role_step_set(step, ROLE_CANCELLED, NULL, "%s",
                         p->phase == ROLE_PREPARED
                             ? "the promotion is cancelled"
                             : "no promotion is under way");
}

static bool decide(struct promotion *p, const struct standby_status *s,
                   struct role_step *step)
{
    const struct standby_diagnosis d = standby_diagnose(s);
    const enum cluster_role role = s->role.kind;
    const bool changed = s->role.epoch != p->epoch;
    const bool candidate = role == CLUSTER_STANDBY || is_deposed(s);
    const bool committed = s->state.draining || s->state.abandoned;

    if (s->loading || role == CLUSTER_DEMOTING || (is_deposed(s) && changed))
        return role_step_set(step, ROLE_REFUSED, d.advice, "%s", d.text);
    if (candidate && changed)
        return role_step_set(step, ROLE_REFUSED,
                             "see `coatcheck standby status`",
                             "another command has changed the role of %s",
                             p->name);
    /* The agent gives up a drain when it finds a rival's marker. */
    if (candidate && !committed &&
        (p->phase == ROLE_COMMITTED || s->state.changed_ms != p->changed_ms))
        return role_step_set(step, ROLE_REFUSED,
                             "send applications to that cluster",
                             "another standby was promoted at the same time");
    if (committed || role == CLUSTER_PROMOTING || changed)
        p->phase = ROLE_COMMITTED;
    else if (standby_is_prepared(s))
        p->phase = ROLE_PREPARED;
    if (p->cancel)
        return cancel(p, s, step);
    if (candidate && !committed && s->state.cancels != p->cancels)
        return role_step_set(step, ROLE_REFUSED, rerun,
                             "another command has cancelled the promotion");
    if (candidate)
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
                         "reached the same archive", "promoted %s", p->name);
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
        p->alive_ms = status->state.alive_ms;
        p->cancels = status->state.cancels;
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
