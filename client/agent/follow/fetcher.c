/* fetcher.c - see fetcher.h. A step returns true if the next can follow at
 * once. */
#include "client/agent/follow/fetcher.h"

#include <inttypes.h>

#include "proto/base/planted.h"

enum {
    /* A run is closed when it reaches any of these. */
    RUN_FILES = 1024,
    RUN_BYTES = 16 << 20,
    RUN_MS = 2000,
    POLLS_PER_CUT = 5,
    POLL_MAX_MS = 1000, /* a switch's final cut may come at any time */
    OVERVIEW_MIN_POLLS = 4,
    OVERVIEW_MAX_MS = 15000,
    /* On some storage, a file is missing for a moment while it is replaced. */
    GAP_MISSES = 2,
};

void fetcher_release(struct fetcher *f)
{
    transfer_drop(&f->marker_file);
    overview_release(&f->overview);
    log_run_release(&f->run);
}

void fetcher_start(struct fetcher *f, instant now)
{
    const struct standby_state *s = &f->status->state;

    if (strcmp(s->position.timeline, f->run.from.timeline) != 0)
        f->overview.head = f->overview_at.ms = 0;
    if (s->draining != f->draining) {
        f->overview_at.ms = 0;
        f->marked = false;
    }
    f->draining = s->draining;
    transfer_drop(&f->marker_file);
    overview_cancel(&f->overview);
    log_run_start(&f->run, s->position);
    f->target = s->file;
    f->last = s->file.cut.sequence;
    f->run.resuming = s->file.cut.id;
    if (!f->run.resuming)
        f->run.spool->clear(f->run.spool->user);
    f->state = f->run.resuming ? FETCHER_GATHER : FETCHER_CHOOSE;
    f->wake_at = f->progress_at = now;
    f->misses = 0;
    f->exhausted = false;
}

bool fetcher_is_current(const struct fetcher *f)
{
    const struct standby_state *s = &f->status->state;

    if (!standby_same_cut(s->position.cut, f->run.from.cut))
        return false;
    if (f->state == FETCHER_READY)
        return !s->file.cut.id || standby_same_cut(s->file.cut, f->run.to.cut);
    return s->file.cut.id ? f->run.resuming : s->draining == f->draining;
}

/* ---- pacing ---- */

static duration backoff(const struct fetcher *f, instant now)
{
    uint64_t ms = instant_since(now, f->progress_at).ms / 4;

    ms = MAX_OF(ms, OVERVIEW_MIN_POLLS * f->poll.ms);
    return MS(MIN_OF(ms, (uint64_t)OVERVIEW_MAX_MS));
}

static bool retry_later(struct fetcher *f, instant now)
{
    f->wake_at = instant_add(now, backoff(f, now));
    f->state = f->run.resuming ? FETCHER_GATHER : FETCHER_OVERVIEW;
    return false;
}

static bool poll_later(struct fetcher *f, instant now)
{
    uint64_t ms = MAX_OF(f->status->state.interval_ms,
                         instant_since(now, f->progress_at).ms);

    ms = MIN_OF(f->idle ? ms : ms / POLLS_PER_CUT, (uint64_t)POLL_MAX_MS);
    f->wake_at = instant_add(now, MS(MAX_OF(ms, f->poll.ms)));
    f->state = FETCHER_CHOOSE;
    return false;
}

static bool enter(struct fetcher *f, enum fetcher_state state)
{
    f->state = state;
    if (state >= FETCHER_READY)
        f->trouble.kind = STANDBY_TROUBLE_NONE;
    return true;
}

/* ---- the lineage ---- */

static bool last_marker_is_ours(const struct fetcher *f)
{
    return !memcmp(f->overview.lineage.last.cluster, f->status->cluster,
                   ID_BYTES);
}

/* A promotion that has the last marker has deposed all rivals. It must not stop
 * at a timeline that one of them began meanwhile, or no primary is left. */
static struct lineage_step next_step(const struct fetcher *f)
{
    const struct archive_lineage *all = &f->overview.lineage;
    const struct standby_position *at = &f->run.from;
    struct archive_lineage rest = {.last = all->last};
    struct lineage_step step =
        lineage_next(all, f->status->cluster, at->timeline, at->cut);

    if (step.action != LINEAGE_FORK || !f->draining ||
        !last_marker_is_ours(f) || !step.timeline->file.parent[0])
        return step;
    for (unsigned i = 0; i < all->count; i++)
        if (&all->timelines[i] != step.timeline)
            lineage_add_timeline(&rest, all->timelines[i].name.text,
                                 &all->timelines[i].file);
    step = lineage_next(&rest, f->status->cluster, at->timeline, at->cut);
    if (step.timeline)
        step.timeline = lineage_find(all, step.timeline->name.text);
    lineage_release(&rest);
    return step;
}

/* A marker deposes the primary, so a standby that cannot drain writes none. */
static bool may_mark(const struct fetcher *f)
{
    const struct archive_lineage *l = &f->overview.lineage;

    return last_marker_is_ours(f) ||
           lineage_next(l, l->last.cluster, f->run.from.timeline,
                        f->run.from.cut).action != LINEAGE_FORK;
}

static bool check_archive(struct fetcher *f)
{
    const struct overview *o = &f->overview;

    if (o->has_label &&
        memcmp(o->label.cluster, f->status->role.lineage, ID_BYTES) != 0)
        return follow_foreign_archive(&f->trouble);
    if (next_step(f).action != LINEAGE_UNKNOWN)
        return true;
    if (o->damage.kind) {
        f->trouble = o->damage;
        return false;
    }
    if (o->has_label)
        return follow_missing_file(
            &f->trouble,
            archive_name_in(f->run.from.timeline, "timeline").text);
    return follow_fail(&f->trouble, STANDBY_TROUBLE_FOREIGN, "the agent's "
                       "location has no archive: give it the primary's");
}

static bool read_overview(struct fetcher *f, instant now)
{
    enum overview_result rv = overview_read(&f->overview, f->run.transfers,
                                            f->run.from.timeline, &f->trouble);

    if (rv == OVERVIEW_PENDING)
        return false;
    if (rv == OVERVIEW_FAILED || !check_archive(f)) {
        overview_release(&f->overview); /* its markers may be foreign */
        f->overview_at.ms = 0;
        return retry_later(f, now);
    }
    if (!last_marker_is_ours(f))
        f->generation = f->overview.lineage.last.generation;
    f->overview_at = instant_add(now, backoff(f, now));
    /* A file counts as missing only if it was sought after this. */
    log_run_cancel(&f->run);
    return enter(f, FETCHER_CHOOSE);
}

static bool choose_marker(struct fetcher *f)
{
    const struct standby_status *s = f->status;

    f->marker = lineage_next_marker(&f->overview.lineage, s->cluster,
                                    s->state.known_generation);
    return enter(f, FETCHER_MARK);
}

static bool write_marker(struct fetcher *f, instant now)
{
    if (!transfers_poll(f->run.transfers, &f->marker_file, FOLLOWER_CREATE,
                        archive_marker_name(&f->marker).text))
        return false;
    f->marked = transfer_check(f->marker_file, &f->trouble);
    transfer_drop(&f->marker_file);
    return f->marked ? enter(f, FETCHER_OVERVIEW) : retry_later(f, now);
}

static bool stop(struct fetcher *f, struct lineage_step step, instant now)
{
    if (f->overview.damage.kind)
        f->trouble = f->overview.damage;
    else if (step.action == LINEAGE_FORK)
        follow_fail(&f->trouble, STANDBY_TROUBLE_FORK, "the primary's timeline "
                    "%s does not continue from cut %" PRIu64 " of timeline %s",
                    step.timeline->name.text,
                    f->run.from.cut.sequence, f->run.from.timeline);
    else
        follow_fail(&f->trouble, STANDBY_TROUBLE_WAITING, "another cluster was "
                    "promoted, and has not started its timeline yet");
    return retry_later(f, now);
}

static bool choose(struct fetcher *f, instant now)
{
    struct lineage_step step;

    if (instant_reached(now, f->overview_at))
        return enter(f, FETCHER_OVERVIEW);
    if (f->draining && !f->marked && may_mark(f))
        return choose_marker(f);
    if (f->marked && lineage_deposes(&f->overview.lineage, &f->marker))
        return enter(f, FETCHER_OUTBID);
    if (PLANTED(DRAIN_SKIPPED) && f->draining)
        return enter(f, FETCHER_DRAINED);
    step = next_step(f);
    if (step.action == LINEAGE_JUMP) {
        f->target = f->run.from;
        f->target.cut = step.timeline->file.start;
        snprintf(f->target.timeline, sizeof f->target.timeline, "%.*s",
                 STANDBY_TIMELINE_BYTES - 1, step.timeline->name.text);
        return enter(f, FETCHER_JUMP);
    }
    if (step.last <= f->run.from.cut.sequence)
        return stop(f, step, now);
    f->last = step.last;
    return enter(f, FETCHER_GATHER);
}

/* ---- the log ---- */

static bool next_file_must_exist(const struct fetcher *f)
{
    struct lineage_step step = next_step(f);

    return f->run.resuming || f->run.to.cut.sequence < f->overview.head ||
           (step.action == LINEAGE_APPLY && step.last != UINT64_MAX);
}

static bool on_missing(struct fetcher *f, instant now)
{
    uint64_t next = f->run.to.cut.sequence + 1;
    struct lineage_step step = next_step(f);

    if (next_file_must_exist(f)) {
        if (++f->misses >= GAP_MISSES)
            follow_missing_file(
                &f->trouble, archive_log_name(f->run.to.timeline, next).text);
        return retry_later(f, now);
    }
    if (step.action != LINEAGE_APPLY)
        return stop(f, step, now);
    if (f->marked)
        return enter(f, FETCHER_DRAINED);
    f->trouble.kind = STANDBY_TROUBLE_NONE;
    return poll_later(f, now);
}

static bool on_added(struct fetcher *f, instant now)
{
    const struct log_run *r = &f->run;
    bool at_end = r->to.cut.sequence == f->last;

    f->progress_at = now;
    f->misses = 0;
    if (r->resuming && at_end && r->to.cut.id != f->target.cut.id) {
        follow_bad_file(&f->trouble,
                        archive_log_name(r->to.timeline, f->last).text,
                        STATUS_CORRUPT);
        r->spool->clear(r->spool->user);
        log_run_start(&f->run, r->from);
        f->wake_at = instant_add(now, MS(OVERVIEW_MAX_MS));
        return false;
    }
    if (r->resuming && at_end) /* it has begun: finish it even if this fails */
        r->spool->sync(r->spool->user);
    if (r->resuming)
        return !at_end || enter(f, FETCHER_READY);
    if (log_run_files(r) == 1)
        f->close_at = instant_add(now, MS(RUN_MS));
    /* A file that was missing a moment ago is probably the last. */
    if (at_end || r->streak == 1 || r->bytes >= RUN_BYTES ||
        log_run_files(r) >= RUN_FILES)
        return enter(f, FETCHER_CONFIRM);
    return true;
}

static bool gather(struct fetcher *f, instant now)
{
    enum log_run_result rv = log_run_extend(&f->run, f->last, &f->trouble);

    f->exhausted = rv == LOG_RUN_MISSING && !next_file_must_exist(f) &&
                   next_step(f).action == LINEAGE_APPLY;
    if (rv == LOG_RUN_ADDED)
        return on_added(f, now);
    if (log_run_files(&f->run) && !f->run.resuming &&
        (rv != LOG_RUN_PENDING || instant_reached(now, f->close_at)))
        return enter(f, FETCHER_CONFIRM);
    if (rv == LOG_RUN_MISSING)
        return on_missing(f, now);
    return rv == LOG_RUN_FAILED && retry_later(f, now);
}

/* A failed sync may have dropped the data, so the files are saved again. */
static bool sync_run(struct fetcher *f, instant now)
{
    const char *why = f->run.spool->sync(f->run.spool->user);

    if (!why)
        return enter(f, FETCHER_READY);
    follow_fail(&f->trouble, STANDBY_TROUBLE_UNREACHABLE, "%s", why);
    fetcher_start(f, now);
    f->wake_at = instant_add(now, MS(RUN_MS));
    return false;
}

/* See lineage.h for why the markers are listed after the downloads. */
static bool confirm(struct fetcher *f, instant now)
{
    const struct archive_marker before = f->overview.lineage.last;
    const uint64_t interval_ms = f->status->state.interval_ms;
    const uint64_t overdue_ms =
        (f->run.bytes ? interval_ms : archive_idle_interval(interval_ms)) +
        interval_ms + OVERVIEW_MIN_POLLS * f->poll.ms;
    enum overview_result rv =
        overview_read_markers(&f->overview, f->run.transfers, &f->trouble);

    if (rv == OVERVIEW_FAILED)
        f->wake_at = instant_add(now, backoff(f, now));
    if (rv != OVERVIEW_DONE)
        return false;
    if (archive_marker_compare(&before, &f->overview.lineage.last) &&
        !PLANTED(FOLLOWER_IGNORES_MARKER)) {
        f->overview_at.ms = 0;
        fetcher_start(f, now);
        return true;
    }
    f->overview_at =
        instant_add(now, MS(MIN_OF(overdue_ms, (uint64_t)OVERVIEW_MAX_MS)));
    f->idle = !f->run.bytes && f->run.to.cut.time_ms >
                                   f->run.from.cut.time_ms + 2 * interval_ms;
    return sync_run(f, now);
}

void fetcher_advance(struct fetcher *f, instant now)
{
    static bool (*const steps[FETCHER_READY])(struct fetcher *, instant) = {
        [FETCHER_OVERVIEW] = read_overview, [FETCHER_CHOOSE] = choose,
        [FETCHER_MARK] = write_marker,      [FETCHER_GATHER] = gather,
        [FETCHER_CONFIRM] = confirm};
    bool more = instant_reached(now, f->wake_at);

    f->run.level = f->status->level;
    while (more && f->state < FETCHER_READY)
        more = steps[f->state](f, now);
}
