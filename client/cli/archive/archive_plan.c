/* archive_plan.c - see archive_plan.h.
 *
 * A ticket has, from its highest bit down: the cut's sequence number, a hash of
 * what is restored, a hash of the time as it was typed, and a zero. */
#include "client/cli/archive/archive_plan.h"

#include <stdlib.h>

#include "client/cli/admin/meta_request.h"
#include "client/cli/archive/agent/calls.h"
#include "client/cli/archive/archive_reader.h"
#include "client/cli/archive/time_gap.h"
#include "client/cli/backup/backup_restore.h"
#include "client/cli/progress.h"
#include "proto/base/crc.h"

enum {
    TICKET_SEQUENCE_SHIFT = 30,
    TICKET_SOURCE_MASK = 0x3ffff000,
    TICKET_TEXT_MASK = 0xffe,
    STATUS_MS = 5000,
    UPLOAD_WAIT_MS = 10000,
    UPLOAD_POLL_MS = 200,
    USUAL_LAG_MS = 5000, /* on top of two intervals */
};

void archive_plan_release(struct archive_plan *p)
{
    backup_chain_close(&p->chain);
    backup_manifest_release(&p->catalog);
    buf_release(&p->catalog_bytes);
    buf_release(&p->large);
}

/* Prints the index's last error. */
static int report(const struct archive_plan *p)
{
    return cli_error(p->cli, EXIT_REFUSED, "restore: %s", p->index->error.text);
}

/* ---- changes that are not archived yet ---- */

#define START_AGENT                                                            \
    "start or repair its agent (`coatcheck archive run`), wait until "         \
    "`coatcheck status` shows a later restore point, and repeat this command"

/* Returns false unless the cluster that wrote `t` answers. */
static bool ask_source(const struct archive_plan *p,
                       const struct indexed_timeline *t,
                       struct archive_status *out)
{
    struct agent_calls calls;
    bool answered;

    if (!p->options->live ||
        agent_calls_open(&calls, p->options->live, STATUS_MS))
        return false;
    answered = agent_call_status(&calls, out) == STATUS_OK &&
               !memcmp(agent_calls_map(&calls)->cluster,
                       t->file.primary.cluster, ID_BYTES);
    agent_calls_close(&calls);
    return answered;
}

/* Advises on a moment after the end of `t`. */
static const char *advice_after(const struct archive_plan *p,
                                const struct indexed_timeline *t)
{
    struct archive_status s;

    if (p->options->timeline && t != archive_index_newest(p->index))
        return "use an earlier time or another timeline";
    if (!ask_source(p, t, &s))
        return "if the archived cluster still runs, it may hold the later "
               "changes: " START_AGENT "; if it is lost, use an earlier time "
               "or `--at latest`";
    if (p->moment.ms > s.now_ms + USUAL_LAG_MS)
        return "it is in the future: check the date and the time zone";
    if (!s.interval_ms || (!s.agent && s.first > t->last + 1))
        return "archiving was stopped or has a gap, so use an earlier time or "
               "`--at latest`";
    return s.agent ? "the cluster holds later changes, and an agent has "
                     "reported recently: repeat this command shortly, and "
                     "check that the agent runs and can write"
                   : "the cluster holds later changes: " START_AGENT;
}

static void warn_of_lag(const struct archive_plan *p)
{
    const struct indexed_timeline *t = p->timeline;
    struct archive_status s;

    if (t != archive_index_newest(p->index) || !ask_source(p, t, &s) ||
        (s.agent &&
         s.now_ms <= t->newest_ms + 2 * s.interval_ms + USUAL_LAG_MS))
        return;
    fprintf(p->cli->err, "coatcheck: restore: warning: the archive lags the "
            "cluster, and lacks all changes after %s: %s\n",
            moment_format(t->newest_ms).text,
            s.interval_ms ? "to get them, " START_AGENT : "archiving is off");
}

/* ---- choosing ---- */

static bool is_allowed(const struct archive_plan *p,
                       const struct indexed_timeline *t)
{
    return !p->options->timeline ||
           archive_timeline_matches(t, p->options->timeline);
}

static bool has_moment(const struct indexed_timeline *t, uint64_t ms)
{
    return t->n_bases && (ms == MOMENT_LATEST ||
                          (t->oldest_ms <= ms && ms <= t->newest_ms));
}

/* Of two timelines with the moment, prefers that of the cluster that was the
 * primary then. Returns 0 if both are from the same one. */
static int compare_at(const struct indexed_timeline *a,
                      const struct indexed_timeline *b, uint64_t ms)
{
    int started = (a->file.start.time_ms <= ms) - (b->file.start.time_ms <= ms);

    if (ms == MOMENT_LATEST)
        return archive_timeline_is_newer(a, b) ? 1 : -1;
    if (!a->file.start.id) /* its primary is unknown; `b` sorts before it */
        return 0;
    if (archive_timelines_compete(a, b) && !started)
        return 0;
    return started ? started
                   : archive_marker_compare(&a->file.primary, &b->file.primary);
}

static void print_windows(const struct archive_plan *p)
{
    for (unsigned i = 0; i < p->index->n_timelines; i++) {
        const struct indexed_timeline *t = &p->index->timelines[i];
        if (t->n_bases)
            fprintf(p->cli->err, "  timeline %s: from %s to %s\n", t->name.text,
                    moment_format(t->oldest_ms).text,
                    moment_format(t->newest_ms).text);
    }
}

/* Explains why `found` timelines, instead of one, have the moment. */
static int refuse_moment(const struct archive_plan *p, unsigned found)
{
    const char *name = p->options->timeline;
    const struct moment_text when = moment_format(p->moment.ms);
    const struct indexed_timeline *last = NULL;
    bool exists = !name;
    int code;

    for (unsigned i = 0; i < p->index->n_timelines; i++) {
        const struct indexed_timeline *t = &p->index->timelines[i];
        if (!is_allowed(p, t))
            continue;
        exists = true;
        if (t->n_bases && (!last || t->newest_ms >= last->newest_ms))
            last = t;
    }
    if (!exists)
        code = cli_error(p->cli, EXIT_REFUSED, "restore: the archive has no "
                         "timeline '%s'", name);
    else if (found)
        code = cli_error(p->cli, EXIT_REFUSED, "restore: %u timelines contain "
                         "%s: choose one with --timeline", found, when.text);
    else if (!last)
        code = cli_error(p->cli, EXIT_REFUSED, "restore: the %s has no "
                         "complete base backup%s, so it has no restore point",
                         name ? "timeline" : "archive",
                         p->index->n_damage ? " that can be read" : "");
    else if (p->moment.ms > last->newest_ms)
        code = cli_error(p->cli, EXIT_REFUSED, "restore: %s is after the last "
                         "restore point: %s", when.text, advice_after(p, last));
    else
        code = cli_error(p->cli, EXIT_REFUSED, "restore: the %s does not cover "
                         "%s", name ? "timeline" : "archive", when.text);
    print_windows(p);
    return code;
}

/* Refuses `latest` if it would lack the files after a missing one. An agent
 * uploads several at once, so that one may still arrive. */
static int check_end(const struct archive_plan *p)
{
    struct indexed_timeline *t =
        &p->index->timelines[p->timeline - p->index->timelines];
    const uint64_t end =
        meta_request_now() + MIN_OF(p->cli->timeout, (unsigned)UPLOAD_WAIT_MS);

    while (t->highest > t->last && meta_request_now() < end) {
        meta_request_pause(UPLOAD_POLL_MS);
        if (!archive_index_find_end(p->index, t))
            return report(p);
    }
    if (t->highest > t->last)
        return cli_error(p->cli, EXIT_REFUSED, "restore: nothing was restored: "
                         "%s is missing or not uploaded yet: repeat this "
                         "command once it exists, or give up the later changes "
                         "with --at '%s' --timeline %s",
                         archive_log_name(t->name.text, t->last + 1).text,
                         moment_format(t->newest_ms).text, t->name.text);
    warn_of_lag(p);
    return 0;
}

/* Returns true if unreadable files may hide that `t` is the right choice. */
static bool may_hide_moment(const struct archive_plan *p,
                            const struct indexed_timeline *t)
{
    const uint64_t ms = p->moment.ms;
    /* A child may have only the bases of its ancestors. */
    const bool unreadable = t->unreadable || (t->parent && !t->n_inherited &&
                                              t->parent->unreadable);

    if (!unreadable || has_moment(t, ms))
        return false;
    if (ms == MOMENT_LATEST)
        return archive_timeline_is_newer(t, p->timeline);
    return t->file.start.time_ms <= ms && (!t->ended_ms || ms <= t->ended_ms) &&
           (archive_timeline_is_newer(t, p->timeline) ||
            archive_timelines_compete(t, p->timeline));
}

/* Refuses if another timeline than the chosen one may be meant. */
static int check_choice(const struct archive_plan *p)
{
    const struct indexed_timeline *chosen = p->timeline;
    int code = 0;

    for (unsigned i = 0; !code && i < p->index->n_timelines; i++) {
        const struct indexed_timeline *t = &p->index->timelines[i];
        if (!is_allowed(p, t))
            continue;
        if (p->moment.ms == MOMENT_LATEST &&
            archive_timelines_compete(t, chosen))
            code = cli_error(p->cli, EXIT_REFUSED, "restore: timelines %s and "
                             "%s both grew after their fork, so one may be "
                             "from a copy of the cluster: see `coatcheck "
                             "archive list`, and choose one with --timeline",
                             t->name.text, chosen->name.text);
        else if (may_hide_moment(p, t))
            code = cli_error(p->cli, EXIT_REFUSED, "restore: timeline %s may "
                             "contain this moment, but some of its files "
                             "cannot be read: make them readable, or choose "
                             "another with --timeline", t->name.text);
        else if (p->moment.ms == MOMENT_LATEST && !t->n_bases &&
                 archive_timeline_is_newer(t, chosen))
            code = cli_error(p->cli, EXIT_REFUSED, "restore: nothing was "
                             "restored: the newer timeline %s has no complete "
                             "base backup: wait until its agent logs "
                             "base_finished, or give up its changes with "
                             "--timeline %s", t->name.text, chosen->name.text);
    }
    if (code)
        print_windows(p);
    return code;
}

static int check_gap(const struct archive_plan *p)
{
    struct time_gap gap;

    if (!time_gap_find(p->index, p->timeline, p->moment.ms, &gap))
        return report(p);
    if (gap.kind == TIME_GAP_AROUND)
        return cli_error(p->cli, EXIT_REFUSED, "restore: %s. Give --at the "
                         "exact time of a restore point; `coatcheck archive "
                         "list --around TIME` shows them", gap.text);
    if (gap.kind == TIME_GAP_AHEAD)
        fprintf(p->cli->err, "coatcheck: restore: warning: %s\n", gap.text);
    return 0;
}

int archive_plan_choose(struct archive_plan *p)
{
    struct archive_index *x = p->index;
    bool latest = p->moment.ms == MOMENT_LATEST;
    unsigned found = 0;

    for (unsigned i = 0; i < x->n_damage; i++)
        fprintf(p->cli->err, "coatcheck: restore: warning: %s\n",
                x->damage[i].text);
    for (unsigned i = 0; i < x->n_timelines; i++) {
        const struct indexed_timeline *t = &x->timelines[i];
        int order;
        if (!is_allowed(p, t) || !has_moment(t, p->moment.ms))
            continue;
        order = found ? compare_at(t, p->timeline, p->moment.ms) : 1;
        found = order > 0 ? 1 : found + !order;
        if (order > 0)
            p->timeline = t;
    }
    if (found != 1)
        return refuse_moment(p, found);
    if (check_choice(p) || check_gap(p) || (latest && check_end(p)))
        return EXIT_REFUSED;
    if (!archive_index_find(x, p->timeline, p->moment.ms, &p->sequence))
        return report(p);
    if (!p->options->timeline && p->sequence > p->timeline->kept)
        fputs("coatcheck: restore: warning: this moment has changes that a "
              "forced promotion left behind\n", p->cli->err);
    return 0;
}

/* ---- tickets ---- */

static uint64_t ticket_of(const struct archive_plan *p,
                          const struct indexed_base *b)
{
    const char *only = p->options->only, *at = p->options->at;
    uint32_t source =
        crc32c((uint32_t)p->cut.id, b->record.backup_id, ID_BYTES);

    if (only)
        source = crc32c(source, only, strlen(only));
    return p->sequence << TICKET_SEQUENCE_SHIFT |
           (source & TICKET_SOURCE_MASK) |
           (crc32c(0, at, strlen(at)) & TICKET_TEXT_MASK);
}

/* Sets p->timeline, p->base and p->cut if the ticket belongs to `t`. */
static int find_ticket(struct archive_plan *p, const struct indexed_timeline *t)
{
    struct archive_plan trial = *p;
    enum archive_read got;

    if (p->sequence > t->last || p->sequence < t->file.start.sequence)
        return 0;
    got = archive_index_header(p->index, t, p->sequence, &trial.cut);
    for (unsigned i = 0; got == ARCHIVE_READ_OK && i < t->n_bases; i++)
        if ((ticket_of(&trial, &t->bases[i]) | TICKET_TEXT_MASK) ==
            (p->ticket | TICKET_TEXT_MASK)) {
            p->timeline = t;
            p->base = &t->bases[i];
            p->cut = trial.cut;
        }
    return got == ARCHIVE_READ_FAILED ? report(p) : 0;
}

int archive_plan_recall(struct archive_plan *p, uint64_t ticket)
{
    p->ticket = ticket;
    p->sequence = ticket >> TICKET_SEQUENCE_SHIFT;
    /* The cut of a promotion belongs to the parent and to the child. */
    for (unsigned i = 0; i < p->index->n_timelines; i++) {
        const struct indexed_timeline *t = &p->index->timelines[i];
        int code = find_ticket(p, t);
        uint64_t wanted = 0;

        if (code)
            return code;
        if (!p->base || p->timeline != t || !is_allowed(p, t))
            continue;
        if (p->moment.relative && ticket_of(p, p->base) == ticket)
            return 0;
        if (has_moment(t, p->moment.ms) &&
            !archive_index_find(p->index, t, p->moment.ms, &wanted))
            return report(p);
        if (wanted == p->sequence)
            return 0;
    }
    if (!p->base)
        return cli_error(p->cli, EXIT_REFUSED, "restore: refused: this cluster "
                         "has data from another backup or archive, or from "
                         "files that are no longer in this one: create a new "
                         "cluster");
    return cli_error(p->cli, EXIT_REFUSED, "restore: refused: this cluster has "
                     "data from a restore with --at '%s' --timeline %s: create "
                     "a new cluster for another moment",
                     moment_format(p->cut.time_ms).text,
                     p->timeline->name.text);
}

/* ---- verifying ---- */

/* Reads the log from the base to cut `*reach`, and lowers that to before the
 * first bad file. Updates `catalog`. */
static int verify_log(struct archive_plan *p, const struct archive_base *b,
                      uint64_t *reach, struct buf *catalog)
{
    struct archive_reader *r = archive_reader_new(
        p->index, p->timeline, b->first, *reach, b->previous_id);
    struct progress progress;
    enum archive_read result;
    uint64_t files = 0;

    p->changes = p->level = 0;
    buf_clear(&p->large);
    progress_begin(&progress, p->cli->err, p->cli->err_is_terminal,
                   "log files verified");
    progress_log_as(&progress, "restore");
    while (archive_reader_next(r)) {
        struct reader items = reader_of(r->items);
        struct copy_item i;

        while (reader_left(&items) && copy_item_read(&items, &i) == STATUS_OK) {
            p->level = MAX_OF(p->level, copy_item_level(&i));
            backup_note_large(&p->large, &i);
        }
        if (r->part < r->log.parts)
            continue;
        p->cut = r->log;
        p->changes += r->log.puts + r->log.deletes;
        if (r->catalog.size) {
            buf_clear(catalog);
            buf_append(catalog, r->catalog.data, r->catalog.size);
        }
        files++;
        progress_at(&progress, files, files, *reach - b->first + 1);
    }
    progress_clear(&progress);
    *reach = r->complete;
    result = r->result;
    archive_reader_free(r);
    if (result != ARCHIVE_READ_OK)
        (void)report(p);
    return result == ARCHIVE_READ_FAILED ? EXIT_REFUSED : 0;
}

/* Opens the base as p->chain. Prints what is wrong with it, if anything. */
static bool verify_base(struct archive_plan *p, const struct indexed_base *b)
{
    char *path = storage_path(p->index->storage, b->name.text);
    bool ok = false;

    backup_chain_close(&p->chain);
    if (!backup_chain_open(&p->chain, path))
        (void)cli_error(p->cli, EXIT_REFUSED, "restore: %s", p->chain.why);
    else if (memcmp(p->chain.dirs[0].m.id, b->record.backup_id, ID_BYTES) != 0)
        (void)cli_error(p->cli, EXIT_REFUSED, "restore: %s was replaced by "
                        "another backup", path);
    else
        ok = !backup_restore_check(p->cli, "restore", &p->chain, true);
    free(path);
    return ok;
}

/* Sets p->base if cut `*reach` can be restored from `b`. A bad log file lowers
 * `*reach` for the older bases too, because they also need it. */
static int try_base(struct archive_plan *p, const struct indexed_base *b,
                    uint64_t *reach)
{
    struct archive_base record;
    struct buf *catalog = &p->catalog_bytes;
    int code = archive_index_base(p->index, b->record_name.text, &record,
                                  catalog) == ARCHIVE_READ_OK
                   ? verify_log(p, &record, reach, catalog)
                   : report(p);

    if (!code && record.exact <= *reach && verify_base(p, b)) {
        p->base = b;
        if (archive_catalog_decode(buf_slice(catalog), &p->catalog) !=
            STATUS_OK)
            code = cli_error(p->cli, EXIT_REFUSED, "restore: the archive's "
                             "list of keyspaces and users cannot be read");
        p->level = MAX_OF(p->level, MAX_OF(p->chain.level, p->catalog.level));
    }
    return p->chain.remote_failed ? EXIT_REFUSED : code;
}

/* Names the moments around the damage that remain. */
static int refuse_damage(const struct archive_plan *p, uint64_t reach)
{
    const struct indexed_timeline *t = p->timeline;
    int code =
        p->base ? cli_error(p->cli, EXIT_REFUSED, "restore: nothing was "
                            "restored; the latest moment that can be reached "
                            "before the damage is --at '%s'",
                            moment_format(p->cut.time_ms).text)
                : cli_error(p->cli, EXIT_REFUSED, "restore: nothing was "
                            "restored; no earlier moment of timeline %s can be "
                            "reached either", t->name.text);

    for (unsigned i = 0; i < t->n_bases; i++) {
        const struct archive_base *b = &t->bases[i].record;
        if (b->exact > p->sequence &&
            (reach == p->sequence || b->first > reach + 1)) {
            fprintf(p->cli->err, "  moments from %s on do not need these "
                    "files\n", moment_format(b->exact_ms).text);
            break;
        }
    }
    if (!p->base && p->index->n_timelines > 1)
        print_windows(p);
    return code;
}

int archive_plan_verify(struct archive_plan *p)
{
    const struct indexed_base *recalled = p->base;
    uint64_t reach = p->sequence;
    unsigned tried = 0;
    int code = 0;

    p->base = NULL;
    for (unsigned i = p->timeline->n_bases; !p->base && !code && i--;) {
        const struct indexed_base *b = &p->timeline->bases[i];
        if (b->record.exact > reach || (recalled && b != recalled))
            continue;
        code = try_base(p, b, &reach);
        tried++;
    }
    if (code)
        return code;
    if (!p->base || reach < p->sequence)
        return recalled ? cli_error(p->cli, EXIT_REFUSED, "restore: cannot "
                                    "resume: put these files back, or create a "
                                    "new cluster")
                        : refuse_damage(p, reach);
    if (tried > 1)
        fprintf(p->cli->err, "coatcheck: restore: warning: using the older "
                "base %s, which gives the same result\n", p->base->name.text);
    if (!recalled)
        p->ticket = ticket_of(p, p->base);
    return 0;
}
