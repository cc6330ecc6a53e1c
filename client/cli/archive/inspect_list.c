/* inspect_list.c - `archive list`: see inspect.h. */
#include <inttypes.h>
#include <stdlib.h>

#include "client/cli/archive/delete_burst.h"
#include "client/cli/archive/growth.h"
#include "client/cli/archive/inspect.h"
#include "client/cli/archive/time_gap.h"
#include "client/cli/progress.h"

void inspect_set_time(json_t *object, const char *name, uint64_t ms)
{
    char field[32];

    snprintf(field, sizeof field, "%s_ms", name);
    json_object_set_new(object, name, json_string(moment_format(ms).text));
    json_object_set_new(object, field, json_u64(ms));
}

static void warn(struct cli *cli, const struct storage_error *e)
{
    fprintf(cli->err, "coatcheck: archive list: warning: %s\n", e->text);
}

/* `archive verify` reports an unreadable label. */
static void warn_of_pending_retention(struct cli *cli, struct archive_index *x)
{
    const struct archive_label *label = &x->label;
    char old[32] = "unknown", keep[32];
    struct storage_error note;

    if (!label->pending_ms)
        return;
    if (label->keep_ms)
        duration_format(label->keep_ms, old);
    duration_format(label->pending_ms, keep);
    snprintf(note.text, sizeof note.text, "the retention falls from %s to %s "
             "at %s; to cancel, run the agent with the old --keep", old, keep,
             moment_format(label->due_ms).text);
    warn(cli, &note);
}

/* ---- timelines ---- */

static json_t *timeline_json(const struct indexed_timeline *t)
{
    json_t *bases = json_array();
    json_t *j = json_pack("{s:s}", "timeline", t->name.text);

    if (t->n_bases) {
        inspect_set_time(j, "oldest", t->oldest_ms);
        inspect_set_time(j, "newest", t->newest_ms);
    }
    if (t->file.parent[0]) {
        json_object_set_new(j, "parent", json_string(t->file.parent));
        inspect_set_time(j, "promoted", t->file.start.time_ms);
    }
    if (t->last > t->kept)
        json_object_set_new(j, "abandoned_points", json_u64(t->last - t->kept));
    for (unsigned i = t->n_inherited; i < t->n_bases; i++) {
        const struct indexed_base *b = &t->bases[i];
        json_t *base = json_pack("{s:s, s:o, s:o}", "name", b->name.text,
                                 "keys", json_u64(b->record.keys), "bytes",
                                 json_u64(b->record.bytes));
        inspect_set_time(base, "time", b->record.exact_ms);
        json_array_append_new(bases, base);
    }
    json_object_set_new(j, "bases", bases);
    return j;
}

static void print_window(const struct indexed_timeline *t, FILE *out)
{
    if (t->n_bases)
        fprintf(out, "timeline %s: from %s to %s\n", t->name.text,
                moment_format(t->oldest_ms).text,
                moment_format(t->newest_ms).text);
    else
        fprintf(out, "timeline %s: no complete base, so no restore point\n",
                t->name.text);
}

static void print_timeline(const struct indexed_timeline *t, FILE *out)
{
    print_window(t, out);
    if (t->file.parent[0])
        fprintf(out, "  continues timeline %s; promoted at %s\n",
                t->file.parent, moment_format(t->file.start.time_ms).text);
    if (t->last > t->kept)
        fprintf(out, "  restore points left behind by a forced promotion: %"
                PRIu64 "; see `coatcheck archive salvage`\n",
                t->last - t->kept);
    for (unsigned i = t->n_inherited; i < t->n_bases; i++) {
        const struct indexed_base *b = &t->bases[i];
        char size[16];
        size_format(b->record.bytes, size);
        fprintf(out, "  %s  %s  %" PRIu64 " keys, %s\n", basename(b->name.text),
                moment_format(b->record.exact_ms).text, b->record.keys, size);
    }
}

void inspect_warn_of_rivals(struct cli *cli, const struct archive_index *x,
                            const char *verb)
{
    const struct indexed_timeline *newest = archive_index_newest(x);

    for (unsigned i = 0; newest && i < x->n_timelines; i++)
        if (archive_timelines_compete(&x->timelines[i], newest))
            fprintf(cli->err, "coatcheck: archive %s: warning: timelines %s "
                    "and %s both grew after their fork, so `restore` needs "
                    "--timeline; a copy of a cluster starts the later one\n",
                    verb, x->timelines[i].name.text, newest->name.text);
}

static void print_rivals(const struct archive_index *x,
                         const struct indexed_timeline *t, FILE *out)
{
    for (unsigned i = 0; i < x->n_timelines; i++) {
        const struct indexed_timeline *other = &x->timelines[i];
        bool forked = archive_timeline_is_newer(t, other);
        uint64_t fork_ms = (forked ? t : other)->began_ms;
        char span[32];

        if (!archive_timelines_compete(t, other))
            continue;
        time_format(t->ended_ms - MIN_OF(t->ended_ms, fork_ms), span);
        fprintf(out, "  %s timeline %s at %s, and grew for %s after that; to "
                "choose this one: --timeline %s\n",
                forked ? "forked from" : "was forked by", other->name.text,
                moment_format(fork_ms).text, span, t->name.text);
    }
}

static void set_rivals(json_t *j, const struct archive_index *x,
                       const struct indexed_timeline *t)
{
    json_t *names = json_array();

    for (unsigned i = 0; i < x->n_timelines; i++)
        if (archive_timelines_compete(t, &x->timelines[i]))
            json_array_append_new(names,
                                  json_string(x->timelines[i].name.text));
    if (json_array_size(names))
        json_object_set(j, "competes_with", names);
    json_decref(names);
}

static void print_growth(const struct archive_growth *g, uint64_t keep_ms,
                         FILE *out)
{
    char total[16], log[16], bases[16], keep[32];

    size_format(g->log_bytes + g->base_bytes, total);
    size_format(g->log_bytes, log);
    size_format(g->base_bytes, bases);
    fprintf(out, "growth: about %s per day (%s in %" PRIu64 " log files, %s in "
            "bases)\n", total, log, g->log_files, bases);
    size_format(g->full_bytes, total);
    duration_format(keep_ms, keep);
    if (keep_ms)
        fprintf(out, "size at full retention (%s): about %s\n", keep, total);
    else
        fputs("size at full retention: unknown, like the retention\n", out);
}

static void set_growth(json_t *j, const struct archive_growth *g,
                       uint64_t keep_ms)
{
    json_object_set_new(j, "growth_bytes_per_day",
                        json_u64(g->log_bytes + g->base_bytes));
    json_object_set_new(j, "log_bytes_per_day", json_u64(g->log_bytes));
    json_object_set_new(j, "log_files_per_day", json_u64(g->log_files));
    if (!keep_ms)
        return;
    json_object_set_new(j, "keep_ms", json_u64(keep_ms));
    json_object_set_new(j, "full_retention_bytes", json_u64(g->full_bytes));
}

/* Returns the newest timeline, or a rival that has outlived it, or NULL. */
static const struct indexed_timeline *
last_to_grow(const struct archive_index *x)
{
    const struct indexed_timeline *last = archive_index_newest(x);

    for (unsigned i = 0; last && i < x->n_timelines; i++) {
        const struct indexed_timeline *t = &x->timelines[i];
        if (t->newest_ms > last->newest_ms &&
            archive_timelines_compete(t, last))
            last = t;
    }
    return last;
}

int inspect_timelines(struct cli *cli, struct archive_index *x)
{
    const struct indexed_timeline *newest = last_to_grow(x);
    struct archive_growth growth = {0};

    for (unsigned i = 0; i < x->n_damage; i++)
        warn(cli, &x->damage[i]);
    if (newest && !archive_growth_estimate(x, newest, &growth))
        warn(cli, &x->error);
    inspect_warn_of_rivals(cli, x, "list");
    warn_of_pending_retention(cli, x);
    if (cli->output == OUTPUT_JSON) {
        json_t *all = json_array();
        for (unsigned i = 0; i < x->n_timelines; i++) {
            json_t *j = timeline_json(&x->timelines[i]);
            set_rivals(j, x, &x->timelines[i]);
            if (growth.known && &x->timelines[i] == newest)
                set_growth(j, &growth, x->label.keep_ms);
            json_array_append_new(all, j);
        }
        json_print(all, cli->out);
        return 0;
    }
    if (!x->n_timelines)
        fputs("the archive has no timeline yet\n", cli->out);
    for (unsigned i = 0; i < x->n_timelines; i++) {
        print_timeline(&x->timelines[i], cli->out);
        print_rivals(x, &x->timelines[i], cli->out);
    }
    if (growth.known)
        print_growth(&growth, x->label.keep_ms, cli->out);
    return 0;
}

/* ---- cuts ---- */

struct listing {
    const struct indexed_timeline *timeline;
    struct archive_log *cuts;
    size_t count;
    struct delete_burst burst;
};

/* Includes the cuts that enclose the period. Fails only if the storage does. */
static bool read_cuts(struct cli *cli, struct archive_index *x,
                      struct listing *l, uint64_t from_ms, uint64_t to_ms)
{
    const struct indexed_timeline *t = l->timeline;
    struct progress progress;
    uint64_t at, ms = 0;
    bool ok = archive_index_find(x, t, MAX_OF(from_ms, t->oldest_ms), &at);

    progress_begin(&progress, cli->err, cli->err_is_terminal, "files read");
    for (; ok && at <= t->last && ms < to_ms; at++) {
        struct archive_log cut;
        enum archive_read got = archive_index_header(x, t, at, &cut);
        ok = got != ARCHIVE_READ_FAILED;
        if (got == ARCHIVE_READ_OK) {
            ms = cut.time_ms;
            if (ms <= from_ms) /* the search stopped at an unreadable file */
                l->count = 0;
            l->cuts = xrealloc(l->cuts, (l->count + 1) * sizeof cut);
            l->cuts[l->count++] = cut;
            progress_at(&progress, l->count, 0, 0);
        } else if (ok) {
            progress_clear(&progress);
            warn(cli, &x->error);
        }
    }
    progress_clear(&progress);
    l->burst = delete_burst_find(l->cuts, l->count);
    return ok;
}

static bool changes_catalog(const struct archive_log *cut)
{
    return cut->catalog_sequence == cut->sequence;
}

static bool is_idle(const struct archive_log *cut)
{
    return !cut->puts && !cut->deletes && !cut->flushes &&
           !changes_catalog(cut);
}

static json_t *listing_json(const struct listing *l)
{
    json_t *j = timeline_json(l->timeline), *points = json_array();

    for (size_t i = 0; i < l->count; i++) {
        const struct archive_log *c = &l->cuts[i];
        json_t *point = json_pack(
            "{s:o, s:o, s:o, s:o, s:b}", "sequence", json_u64(c->sequence),
            "puts", json_u64(c->puts), "deletes", json_u64(c->deletes),
            "flushes", json_u64(c->flushes),
            "catalog_changed", changes_catalog(c));
        inspect_set_time(point, "time", c->time_ms);
        json_array_append_new(points, point);
    }
    json_object_set_new(j, "points", points);
    if (l->burst.first)
        inspect_set_time(j, "before_deletes",
                         l->cuts[l->burst.first - 1].time_ms);
    return j;
}

static void add_row(struct report *r, const struct listing *l, size_t i)
{
    const struct archive_log *cut = &l->cuts[i];
    const struct moment_text time = moment_format(cut->time_ms);
    bool in_burst = (cut->deletes || cut->flushes) && l->burst.first <= i &&
                    i < l->burst.end;
    char puts[24], deletes[32], note[80];

    snprintf(puts, sizeof puts, "%" PRIu64, cut->puts);
    snprintf(deletes, sizeof deletes, "%" PRIu64 "%s", cut->deletes,
             cut->flushes ? "+flush" : "");
    snprintf(note, sizeof note, "%s%s%s", in_burst ? "<- burst of deletes" : "",
             in_burst && changes_catalog(cut) ? "; " : "",
             changes_catalog(cut) ? "keyspaces or users changed" : "");
    report_row(r, (const char *const[]){time.text, puts, deletes, note});
}

/* Of consecutive cuts without changes, prints only the last. */
static void print_listing(const struct listing *l, FILE *out)
{
    static const struct report_column columns[] = {
        {"RESTORE POINT"}, {"PUTS", true}, {"DELETES", true}, {"NOTE"}};
    struct report r;

    print_window(l->timeline, out);
    report_init(&r, columns, ARRAY_LEN(columns));
    for (size_t i = 0; i < l->count; i++)
        if (i + 1 == l->count || !is_idle(&l->cuts[i]) ||
            !is_idle(&l->cuts[i + 1]))
            add_row(&r, l, i);
    report_print(&r, out);
    report_release(&r);
    if (l->burst.first)
        fprintf(out, "to restore the state before the burst of deletes, use "
                "--at '%s'\n",
                moment_format(l->cuts[l->burst.first - 1].time_ms).text);
    else if (l->burst.end)
        fputs("the burst of deletes began before these restore points\n", out);
}

static int refuse_time(struct cli *cli, const struct archive_index *x,
                       uint64_t ms)
{
    int code = cli_error(cli, EXIT_NOT_FOUND, "archive list: there is no "
                         "restore point%s%s", ms ? " near " : "",
                         ms ? moment_format(ms).text : "");

    for (unsigned i = 0; cli->output != OUTPUT_JSON && i < x->n_timelines; i++)
        print_window(&x->timelines[i], cli->err);
    return code;
}

static uint64_t latest_ms(const struct archive_index *x)
{
    const struct indexed_timeline *newest = archive_index_newest(x);

    return newest ? newest->newest_ms : 0;
}

int inspect_cuts(struct cli *cli, struct archive_index *x, uint64_t ms,
                 uint64_t span_ms)
{
    json_t *all = json_array();
    bool ok = true, found = false;

    if (ms == MOMENT_LATEST)
        ms = latest_ms(x);
    for (unsigned i = 0; ok && i < x->n_timelines; i++) {
        const struct indexed_timeline *t = &x->timelines[i];
        struct listing l = {.timeline = t};
        struct time_gap gap;
        if (!t->n_bases || ms + span_ms < t->oldest_ms ||
            ms > t->newest_ms + span_ms)
            continue;
        found = true;
        ok = read_cuts(cli, x, &l, ms - MIN_OF(ms, span_ms), ms + span_ms) &&
             time_gap_find(x, t, ms, &gap);
        if (ok && gap.kind != TIME_GAP_NONE)
            fprintf(cli->err, "coatcheck: archive list: warning: %s\n",
                    gap.text);
        if (ok && cli->output == OUTPUT_JSON)
            json_array_append_new(all, listing_json(&l));
        else if (ok)
            print_listing(&l, cli->out);
        free(l.cuts);
    }
    if (ok && json_array_size(all))
        json_print(json_incref(all), cli->out);
    json_decref(all);
    if (!ok)
        return cli_error(cli, EXIT_REFUSED, "archive list: %s", x->error.text);
    return found ? 0 : refuse_time(cli, x, ms);
}
