/* inspect_verify.c - `archive verify`: see inspect.h.
 *
 * Each timeline's log is read once. A window opens at the first exact cut of an
 * intact base, and closes before the next bad file. It continues in a child
 * timeline that starts within it. */
#include <inttypes.h>
#include <stdlib.h>

#include "client/cli/archive/archive_reader.h"
#include "client/cli/archive/inspect.h"
#include "client/cli/backup/backup_chain.h"
#include "client/cli/progress.h"
#include "client/cli/words.h"

/* Cold storage may hold millions of log files, and each costs four requests. */
enum { UNREADABLE_IN_A_ROW_MAX = 10 };

struct verification {
    struct cli *cli;
    struct archive_index *index;
    struct progress progress;
    bool failed; /* the storage did; see the index's error */
    uint64_t bases, cuts, n_problems, latest_ms;
    json_t *problems, *windows;
    bool *reached; /* per timeline: its parent cut can be restored */

    /* The current timeline. */
    const struct indexed_timeline *timeline;
    bool *usable;            /* per base: it and its log so far are intact */
    unsigned base;           /* the one that is being read */
    uint64_t chunks;         /* of that base */
    uint64_t from_ms, to_ms; /* the open window, or 0 */
    unsigned unreadable;     /* log files in a row */
};

/* ---- problems ---- */

static void add_problem(struct verification *v, const char *text)
{
    v->n_problems++;
    if (v->cli->output == OUTPUT_JSON) {
        json_t *j = json_object();
        json_set_bytes(j, "text", slice_str(text));
        json_array_append_new(v->problems, j);
        return;
    }
    progress_clear(&v->progress);
    text_escape_controls(slice_str(text), v->cli->out);
    fputc('\n', v->cli->out);
}

/* Reports the index's last error, unless loading the index has found it too. */
static void note_result(struct verification *v, enum archive_read got)
{
    const struct archive_index *x = v->index;

    v->failed |= got == ARCHIVE_READ_FAILED;
    if (v->failed || got == ARCHIVE_READ_OK)
        return;
    for (unsigned i = 0; i < x->n_damage; i++)
        if (!strcmp(x->damage[i].text, x->error.text))
            return;
    add_problem(v, x->error.text);
}

/* Returns true if the agent has deleted a base since the index was loaded. */
static bool is_pruned(const struct verification *v, unsigned base)
{
    struct storage_error ignored;
    struct buf start = {0};
    enum storage_result got = storage_get_range(
        v->index->storage, v->timeline->bases[base].record_name.text, 0, 1,
        &start, &ignored);

    buf_release(&start);
    return got == STORAGE_MISSING;
}

/* Returns the timeline's first own cut that a remaining base needs. */
static uint64_t first_needed(const struct verification *v)
{
    const struct indexed_timeline *t = v->timeline;

    for (unsigned i = 0; i < t->n_bases; i++)
        if (!is_pruned(v, i))
            return i < t->n_inherited ? t->file.start.sequence + 1
                                      : t->bases[i].record.first;
    return UINT64_MAX;
}

/* ---- bases ---- */

static void reject_base(struct verification *v, const char *why)
{
    v->usable[v->base] = false;
    if (!is_pruned(v, v->base))
        add_problem(v, why);
}

static void on_chunk(uint64_t chunks, const char *damage, void *user)
{
    struct verification *v = user;

    if (damage)
        reject_base(v, damage);
    progress_at(&v->progress, chunks, chunks, v->chunks);
}

static void verify_base(struct verification *v)
{
    const struct indexed_base *b = &v->timeline->bases[v->base];
    struct archive_index *x = v->index;
    char *path = storage_path(x->storage, b->name.text);
    struct backup_chain chain;

    v->usable[v->base] = true;
    v->bases++;
    progress_begin(&v->progress, v->cli->err, v->cli->err_is_terminal,
                   "chunks read");
    if (!backup_chain_open(&chain, path)) {
        reject_base(v, chain.why);
    } else if (memcmp(chain.dirs[0].m.id, b->record.backup_id, ID_BYTES) != 0) {
        archive_index_result(x, b->name.text, STORAGE_OK, STATUS_NOT_MET);
        reject_base(v, x->error.text);
    } else {
        v->chunks = backup_chain_chunks(&chain);
        backup_chain_check(&chain, on_chunk, v);
    }
    v->failed = chain.remote_failed;
    if (v->failed)
        snprintf(x->error.text, sizeof x->error.text, "cannot read %s", path);
    progress_clear(&v->progress);
    backup_chain_close(&chain);
    free(path);
}

/* ---- the log ---- */

static void close_window(struct verification *v)
{
    json_t *j;

    if (!v->from_ms)
        return;
    j = json_pack("{s:s}", "timeline", v->timeline->name.text);
    inspect_set_time(j, "oldest", v->from_ms);
    inspect_set_time(j, "newest", v->to_ms);
    json_array_append_new(v->windows, j);
    if (!v->latest_ms || v->timeline <= archive_index_newest(v->index))
        v->latest_ms = v->to_ms;
    v->from_ms = 0;
}

static void accept_cut(struct verification *v, const struct archive_log *cut)
{
    const struct indexed_timeline *t = v->timeline;
    const uint64_t first = t->bases[0].record.first;

    for (unsigned i = 0; !v->from_ms && i < t->n_bases; i++)
        if (v->usable[i] && t->bases[i].record.exact == cut->sequence)
            v->from_ms = cut->time_ms;
    for (unsigned i = 0; v->from_ms && i < v->index->n_timelines; i++) {
        const struct indexed_timeline *c = &v->index->timelines[i];
        v->reached[i] |= c->parent &&
            archive_timeline_log_id(c, c->file.start.id) == cut->id;
    }
    v->to_ms = cut->time_ms;
    v->cuts++;
    v->unreadable = 0;
    progress_at(&v->progress, v->cuts, cut->sequence - first, t->last - first);
}

/* The reader stops at a cut's first bad part; this reads the later ones. */
static void verify_parts(struct verification *v, const struct archive_log *cut,
                         uint64_t part)
{
    struct archive_index *x = v->index;

    for (; part < cut->parts && !v->failed; part++) {
        const struct archive_name name =
            archive_part_name(v->timeline->name.text, cut->sequence, part);
        struct buf file = {0}, items = {0};
        enum storage_result fetched = storage_get(
            x->storage, name.text, ARCHIVE_FILE_BYTES_MAX, &file, &x->error);
        enum status decoded =
            archive_part_decode(buf_slice(&file), cut, part, &items);
        note_result(v, archive_index_result(x, name.text, fetched, decoded));
        buf_release(&file);
        buf_release(&items);
    }
}

/* Returns the id of the cut before `sequence` if it is recorded, or 0. */
static uint64_t previous_id(const struct indexed_timeline *t, uint64_t sequence)
{
    for (unsigned i = 0; i < t->n_bases; i++)
        if (t->bases[i].record.first == sequence)
            return t->bases[i].record.previous_id;
    return sequence == t->file.start.sequence + 1 ? t->file.start.id : 0;
}

/* Returns the first cut after `bad` that an intact base needs. */
static uint64_t skip_unreadable(struct verification *v, uint64_t bad)
{
    const struct indexed_timeline *t = v->timeline;
    uint64_t next = t->last + 1;
    char text[256];

    for (unsigned i = 0; i < t->n_bases; i++)
        if (v->usable[i] && t->bases[i].record.first > bad)
            next = MIN_OF(next, t->bases[i].record.first);
    snprintf(text, sizeof text, "timeline %s: the log files %" PRIu64 " to %"
             PRIu64 " were not checked, because those before them cannot be "
             "read", t->name.text, bad + 1, next - 1);
    if (next > bad + 1)
        add_problem(v, text);
    v->unreadable = 0;
    return next;
}

/* Reads from the cut `first` to the next bad one. Returns where to continue. */
static uint64_t verify_run(struct verification *v, uint64_t first)
{
    const struct indexed_timeline *t = v->timeline;
    struct archive_reader *r =
        archive_reader_new(v->index, t, first, t->last, previous_id(t, first));
    uint64_t bad, needed;

    while (archive_reader_next(r))
        if (r->part == r->log.parts)
            accept_cut(v, &r->log);
    bad = r->complete + 1;
    needed = r->result == ARCHIVE_READ_MISSING ? first_needed(v) : 0;
    if (bad < needed) {
        v->from_ms = 0;
    } else {
        note_result(v, r->result);
        if (r->result == ARCHIVE_READ_DAMAGED && v->index->error.unreadable &&
            ++v->unreadable == UNREADABLE_IN_A_ROW_MAX)
            needed = skip_unreadable(v, bad);
        if (r->bad_part)
            verify_parts(v, &r->log, r->part + 1);
    }
    close_window(v);
    for (unsigned i = 0; i < t->n_bases; i++)
        v->usable[i] &= t->bases[i].record.first > bad;
    archive_reader_free(r);
    return MAX_OF(bad + 1, needed);
}

/* ---- the archive ---- */

/* Reads the label or a timeline's start. */
static void verify_marker(struct verification *v, const char *name)
{
    struct archive_index *x = v->index;
    struct archive_label label;
    struct archive_point start;
    struct buf file = {0};
    enum storage_result fetched =
        storage_get(x->storage, name, ARCHIVE_FILE_BYTES_MAX, &file, &x->error);
    enum status decoded = !strcmp(name, ARCHIVE_LABEL_NAME)
                              ? archive_label_decode(buf_slice(&file), &label)
                              : archive_point_decode(buf_slice(&file), &start);

    note_result(v, archive_index_result(x, name, fetched, decoded));
    buf_release(&file);
}

static void verify_timeline(struct verification *v,
                            const struct indexed_timeline *t)
{
    uint64_t next;

    v->timeline = t;
    next = first_needed(v);
    if (next == UINT64_MAX) {
        fprintf(v->cli->err, "coatcheck: archive verify: warning: timeline %s "
                "has no complete base (no base-*.ok file)\n", t->name.text);
        return;
    }
    verify_marker(v, archive_name_in(t->name.text, "timeline").text);
    v->usable = xcalloc(t->n_bases, sizeof *v->usable);
    v->base = t->n_inherited;
    for (; v->base < t->n_bases && !v->failed; v->base++)
        verify_base(v);
    if (v->reached[t - v->index->timelines] &&
        next == t->file.start.sequence + 1) {
        v->from_ms = t->oldest_ms;
        v->to_ms = t->file.start.time_ms;
    }
    progress_begin(&v->progress, v->cli->err, v->cli->err_is_terminal,
                   "log files read");
    while (next <= t->last && !v->failed)
        next = verify_run(v, next);
    close_window(v);
    progress_clear(&v->progress);
    free(v->usable);
    if (t->highest > t->last)
        fprintf(v->cli->err, "coatcheck: archive verify: warning: %s is "
                "missing or not uploaded yet, so the log ends before it\n",
                archive_log_name(t->name.text, t->last + 1).text);
}

static void print_json(const struct verification *v)
{
    json_t *j = json_pack("{s:b, s:o, s:o, s:O, s:O}", "ok",
                          !v->n_problems && v->latest_ms, "bases",
                          json_u64(v->bases), "log_files", json_u64(v->cuts),
                          "problems", v->problems, "windows", v->windows);

    if (v->latest_ms)
        inspect_set_time(j, "latest", v->latest_ms);
    json_print(j, v->cli->out);
}

static void print_text(const struct verification *v)
{
    FILE *out = v->cli->out;

    for (size_t i = 0; i < json_array_size(v->windows); i++) {
        const json_t *w = json_array_get(v->windows, i);
        fprintf(out, "timeline %s: restorable from %s to %s\n",
                json_string_value(json_object_get(w, "timeline")),
                json_string_value(json_object_get(w, "oldest")),
                json_string_value(json_object_get(w, "newest")));
    }
    if (!v->n_problems && v->latest_ms)
        fprintf(out, "the archive is intact: %" PRIu64 " base%s and %" PRIu64
                " log files\n", v->bases, v->bases == 1 ? "" : "s", v->cuts);
}

static int conclude(const struct verification *v)
{
    if (v->failed)
        return cli_error(v->cli, EXIT_UNAVAILABLE, "archive verify: not "
                         "finished: %s", v->index->error.text);
    if (v->cli->output == OUTPUT_JSON)
        print_json(v);
    else
        print_text(v);
    fflush(v->cli->out);
    if (!v->latest_ms)
        return cli_error(v->cli, EXIT_REFUSED, "archive verify: no moment can "
                         "be restored");
    if (!v->n_problems)
        return 0;
    return cli_error(v->cli, EXIT_REFUSED, "archive verify: found %" PRIu64
                     " problem%s; the latest moment that can be reached is "
                     "--at '%s'", v->n_problems, v->n_problems == 1 ? "" : "s",
                     moment_format(v->latest_ms).text);
}

int inspect_verify(struct cli *cli, struct archive_index *x)
{
    struct verification v = {.cli = cli, .index = x, .problems = json_array(),
                             .windows = json_array()};
    int code;

    for (unsigned i = 0; i < x->n_damage; i++)
        add_problem(&v, x->damage[i].text);
    verify_marker(&v, ARCHIVE_LABEL_NAME);
    v.reached = xcalloc(x->n_timelines + 1, sizeof *v.reached);
    for (unsigned i = 0; i < x->n_timelines && !v.failed; i++)
        verify_timeline(&v, &x->timelines[i]);
    inspect_warn_of_rivals(cli, x, "verify");
    code = conclude(&v);
    free(v.reached);
    json_decref(v.problems);
    json_decref(v.windows);
    return code;
}
