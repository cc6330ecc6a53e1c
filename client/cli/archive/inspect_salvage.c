/* inspect_salvage.c - `archive salvage`: see inspect.h.
 *
 * The keys of a timeline's abandoned cuts are collected in memory. The logs of
 * the later primaries are then searched for them. */
#include <inttypes.h>
#include <stdlib.h>
#include <xxhash.h>

#include "client/cli/archive/agent/presence.h"
#include "client/cli/archive/archive_reader.h"
#include "client/cli/archive/inspect.h"
#include "client/cli/progress.h"
#include "client/cli/words.h"
#include "proto/backup/copy_item.h"
#include "proto/base/hash_table.h"

/* A store key is its kind, its keyspace and the user's key. */
enum { KEYSPACE_AT = 1, USER_KEY_AT = 5 };

/* The last abandoned change of a key, or flush of a keyspace. */
struct change {
    struct hash_table_item item;
    uint64_t time_ms;
    bool deleted, conflict;
    size_t size;
    uint8_t key[];
};

struct salvage {
    struct cli *cli;
    struct archive_index *index;
    const struct indexed_timeline *timeline;
    struct hash_table table;
    struct change **changes; /* table.count of them */
    size_t capacity;
    bool catalog_changed;
    int code;
};

static void note_error(struct salvage *s)
{
    s->code = cli_error(s->cli, EXIT_REFUSED, "archive salvage: the list is "
                        "incomplete: %s", s->index->error.text);
}

/* ---- reading ---- */

static struct change *find(struct salvage *s, struct slice key, bool create)
{
    uint64_t hash = XXH64(key.data, key.size, 0);
    struct change *c;

    for (struct hash_table_item *i = hash_table_first(&s->table, hash); i;
         i = hash_table_next(i)) {
        c = CONTAINER_OF(i, struct change, item);
        if (slice_equal(slice_of(c->key, c->size), key))
            return c;
    }
    if (!create)
        return NULL;
    if (s->table.count == s->capacity) {
        s->capacity = 2 * s->capacity + 64;
        s->changes =
            xrealloc(s->changes, s->capacity * sizeof(struct change *));
    }
    c = s->changes[s->table.count] = xcalloc(1, sizeof *c + key.size);
    c->size = key.size;
    memcpy(c->key, key.data, key.size);
    hash_table_add(&s->table, &c->item, hash);
    return c;
}

static bool is_flush(const struct change *c)
{
    return c->size == COPY_FLUSH_KEY_BYTES;
}

/* A flush deletes the keyspace's keys, or conflicts with their changes. */
static void note_flush(struct salvage *s, struct slice key, uint64_t time_ms,
                       bool abandoned)
{
    for (size_t i = 0; i < s->table.count; i++) {
        struct change *c = s->changes[i];
        if (get_be32(c->key + KEYSPACE_AT) != get_be32(key.data + KEYSPACE_AT))
            continue;
        if (!abandoned) {
            c->conflict = true;
        } else if (!c->deleted) {
            c->deleted = true;
            c->time_ms = time_ms;
        }
    }
}

/* A later change of any key conflicts with its keyspace's abandoned flush. */
static void mark_flush(struct salvage *s, struct slice key)
{
    uint8_t flush[COPY_FLUSH_KEY_BYTES] = {'u'};
    struct change *c;

    put_be32(flush + KEYSPACE_AT, get_be32(key.data + KEYSPACE_AT));
    c = find(s, slice_of(flush, sizeof flush), false);
    if (c)
        c->conflict = true;
}

static void note_items(struct salvage *s, const struct archive_reader *r,
                       bool abandoned)
{
    struct reader in = reader_of(r->items);
    struct copy_item item;

    s->catalog_changed |= abandoned && r->catalog.size;
    while (reader_left(&in) && copy_item_read(&in, &item) == STATUS_OK) {
        struct change *c;

        if (item.kind == COPY_FLUSH)
            note_flush(s, item.key, r->log.time_ms, abandoned);
        else if (item.key.size <= USER_KEY_AT || !copy_item_is_data(&item))
            continue;
        else if (!abandoned)
            mark_flush(s, item.key);
        c = find(s, item.key, abandoned);
        if (c && abandoned) {
            c->time_ms = r->log.time_ms;
            c->deleted = item.kind == COPY_GONE;
        } else if (c) {
            c->conflict = true;
        }
    }
}

/* Reads the cuts after `after`, up to `last`. Goes on after a bad file. */
static void read_log(struct salvage *s, const struct indexed_timeline *t,
                     uint64_t after, uint64_t last)
{
    struct progress progress;
    uint64_t next = after + 1;

    progress_begin(&progress, s->cli->err, s->cli->err_is_terminal,
                   "log files read");
    while (next <= last) {
        struct archive_reader *r =
            archive_reader_new(s->index, t, next, last, 0);

        while (archive_reader_next(r)) {
            note_items(s, r, t == s->timeline);
            progress_at(&progress, r->complete - after, r->complete - after,
                        last - after);
        }
        progress_clear(&progress);
        if (r->result != ARCHIVE_READ_OK)
            note_error(s);
        next = r->result == ARCHIVE_READ_FAILED ? last + 1 : r->complete + 2;
        archive_reader_free(r);
    }
}

/* Reads the cuts that were kept since the histories forked. If a deposed
 * primary was promoted again, they include the end of its earlier timeline. */
static void mark_conflicts(struct salvage *s)
{
    const struct indexed_timeline *ancestor = s->timeline;
    uint64_t fork = ancestor->last;

    while (ancestor->parent &&
           ancestor->kept <= ancestor->file.start.sequence) {
        fork = ancestor->file.parent_cut.sequence;
        ancestor = ancestor->parent;
    }
    for (unsigned i = 0; i < s->index->n_timelines; i++) {
        const struct indexed_timeline *t = &s->index->timelines[i];
        if (t < ancestor &&
            archive_marker_compare(&t->file.primary,
                                   &s->timeline->file.primary) <= 0)
            continue;
        if (t != ancestor && !t->parent && t->kept > t->file.start.sequence)
            fprintf(s->cli->err, "the log has a gap before timeline %s, so "
                    "conflicts from that time are not marked\n", t->name.text);
        read_log(s, t, t == ancestor ? fork : t->file.start.sequence,
                 MIN_OF(t->last, t->kept));
    }
}

/* Reads the catalog that is in force at the timeline's end. */
static bool read_catalog(struct salvage *s, struct backup_manifest *out)
{
    const struct indexed_timeline *t = s->timeline;
    const struct indexed_base *b = &t->bases[t->n_bases - 1];
    struct archive_base base;
    struct buf catalog = {0};
    bool ok = archive_index_base(s->index, b->record_name.text, &base,
                                 &catalog) == ARCHIVE_READ_OK;

    for (uint64_t at = t->last; ok && at >= base.first;) {
        struct archive_reader *r = archive_reader_new(s->index, t, at, at, 0);

        at--; /* an earlier catalog may do if this file is bad */
        if (archive_reader_next(r))
            at = MIN_OF(at, r->log.catalog_sequence);
        if (r->catalog.size) {
            buf_clear(&catalog);
            buf_append(&catalog, r->catalog.data, r->catalog.size);
            at = 0;
        }
        ok = r->result != ARCHIVE_READ_FAILED;
        archive_reader_free(r);
    }
    ok = ok && !archive_index_result(
                   s->index, b->record_name.text, STORAGE_OK,
                   archive_catalog_decode(buf_slice(&catalog), out));
    buf_release(&catalog);
    return ok;
}

/* ---- printing ---- */

static int compare(const void *left, const void *right)
{
    const struct change *a = *(struct change *const *)left;
    const struct change *b = *(struct change *const *)right;

    return slice_compare(slice_of(a->key, a->size), slice_of(b->key, b->size));
}

static void print_change(const struct salvage *s, const struct change *c,
                         const char *keyspace)
{
    struct slice key = slice_of(c->key + USER_KEY_AT, c->size - USER_KEY_AT);
    const char *kind = is_flush(c) ? "flush" : c->deleted ? "delete" : "put";
    FILE *out = s->cli->out;
    json_t *j;

    if (s->cli->output != OUTPUT_JSON) {
        fprintf(out, "%s\t%s\t%s\t", kind, c->conflict ? "conflict" : "-",
                keyspace);
        text_escape(key, out);
        fputc('\n', out);
        return;
    }
    j = json_pack("{s:s, s:s, s:b, s:s}", "timeline", s->timeline->name.text,
                  "change", kind, "conflict", c->conflict, "keyspace",
                  keyspace);
    json_set_bytes(j, "key", key);
    inspect_set_time(j, "time", c->time_ms);
    json_print_line(j, out);
}

/* Omits the keys of dropped and internal keyspaces. */
static void print_changes(struct salvage *s, const struct backup_manifest *m)
{
    const struct indexed_timeline *t = s->timeline;
    size_t keys = 0, conflicts = 0;
    FILE *err = s->cli->err;

    if (s->changes)
        qsort(s->changes, s->table.count, sizeof(struct change *), compare);
    for (size_t i = 0; i < s->table.count; i++) {
        const struct change *c = s->changes[i];
        for (unsigned k = 0; k < m->n_keyspaces; k++) {
            if (m->keyspaces[k].id != get_be32(c->key + KEYSPACE_AT))
                continue;
            print_change(s, c, m->keyspaces[k].name);
            keys++;
            conflicts += c->conflict;
        }
    }
    fflush(s->cli->out);
    fprintf(err, "timeline %s, up to %s: %zu key%s left behind, %zu of them "
            "also changed by a later primary\n", t->name.text,
            moment_format(t->newest_ms).text, keys, keys == 1 ? "" : "s",
            conflicts);
    if (s->catalog_changed)
        fputs("its keyspaces, users or groups changed too\n", err);
    if (keys)
        fprintf(err, "to get the values: coatcheck restore LOCATION --timeline "
                "%s --at latest --only KEYSPACE --into salvaged\n",
                t->name.text);
}

/* ---- the command ---- */

static int salvage_timeline(struct cli *cli, struct archive_index *x,
                            const struct indexed_timeline *t)
{
    struct salvage s = {.cli = cli, .index = x, .timeline = t};
    uint64_t after = MAX_OF(t->kept, t->bases[0].record.first - 1);
    struct backup_manifest catalog;

    if (!read_catalog(&s, &catalog)) {
        note_error(&s);
        return s.code;
    }
    if (t->kept < t->bases[0].record.first)
        s.code = cli_error(cli, EXIT_REFUSED, "archive salvage: the list is "
                           "incomplete: the log has a gap before timeline %s; "
                           "restore it and compare the data", t->name.text);
    read_log(&s, t, after, t->last);
    if (s.table.count)
        mark_conflicts(&s);
    print_changes(&s, &catalog);
    backup_manifest_release(&catalog);
    for (size_t i = 0; i < s.table.count; i++)
        free(s.changes[i]);
    free(s.changes);
    hash_table_release(&s.table);
    return s.code;
}

/* A successor that has another archive leaves only its marker in this one. */
static int find_absent_successor(struct cli *cli, struct archive_index *x,
                                 const struct archive_marker *last)
{
    struct lineage_walk walk = {0};
    struct buf file = {0};
    bool found = false;

    if (!last->generation)
        return 0;
    for (unsigned i = 0; i < x->n_timelines; i++)
        if (archive_marker_compare(&x->timelines[i].file.primary, last) >= 0)
            return 0;
    if (!storage_get_range(x->storage, archive_marker_name(last).text, 0,
                           ARCHIVE_HEADER_BYTES, &file, &x->error) &&
        !archive_timeline_decode(buf_slice(&file), &walk.later))
        for (unsigned i = 0; i < x->n_timelines; i++)
            found |= !strcmp(x->timelines[i].name.text, walk.later.parent);
    buf_release(&file);
    if (!found)
        return cli_error(cli, EXIT_REFUSED, "archive salvage: the list is "
                         "incomplete: the last promoted cluster has no "
                         "timeline here; if it uses another archive, compare a "
                         "`coatcheck dump --all-keyspaces` of both clusters");
    for (unsigned i = x->n_timelines; i--;) {
        struct indexed_timeline *t = &x->timelines[i];
        const uint64_t kept = lineage_walk_back(&walk, t->name.text, &t->file);

        t->kept = MAX_OF(kept, t->file.start.sequence);
    }
    fputs("the new primary has no timeline in this archive, so conflicts are "
          "not marked\n", cli->err);
    return 0;
}

/* Returns true if `child` took over at the end of `t` in a switch. The catalog
 * in its first log file then shows no forced promotion since t's primary. */
static bool is_switch(struct archive_index *x, const struct indexed_timeline *t,
                      const struct indexed_timeline *child)
{
    const uint64_t first = child->file.start.sequence + 1;
    struct backup_manifest m;
    struct archive_reader *r;
    bool is = false;

    if (child->parent != t || child->file.parent_cut.sequence != t->last)
        return false;
    r = archive_reader_new(x, child, first, first, child->file.start.id);
    if (archive_reader_next(r) &&
        !archive_catalog_decode(buf_slice(&r->catalog), &m)) {
        is = archive_catalog_settings(&m).forced <= t->file.primary.generation;
        backup_manifest_release(&m);
    }
    archive_reader_free(r);
    return is;
}

/* Fails if a replaced primary's heartbeat is later than its last timeline. One
 * that yielded in a switch took no writes after its final cut, but its agent
 * may have heard of that cut late. */
static int check_heartbeat(struct cli *cli, struct archive_index *x,
                           const struct indexed_timeline *t)
{
    struct location l = {.storage = x->storage};
    uint64_t alive_ms;

    for (const struct indexed_timeline *later = t + 1;
         later < x->timelines + x->n_timelines; later++)
        if (!archive_marker_compare(&later->file.primary, &t->file.primary) ||
            is_switch(x, t, later))
            return 0;
    if (presence_read_heartbeat(&l, t->file.primary.generation, &alive_ms) ==
        STORAGE_FAILED)
        return cli_error(cli, EXIT_REFUSED, "archive salvage: %s",
                         l.error.text);
    if (alive_ms <= t->newest_ms)
        return 0;
    return cli_error(cli, EXIT_REFUSED, "archive salvage: the list is "
                     "incomplete: timeline %s ends at %s, but its primary "
                     "could take writes until %s; start its nodes and agent; "
                     "if some nodes are lost, run `coatcheck recover` there, "
                     "and save its data with `coatcheck dump --all-keyspaces`",
                     t->name.text, moment_format(t->newest_ms).text,
                     moment_format(alive_ms).text);
}

int inspect_salvage(struct cli *cli, struct archive_index *x,
                    const char *timeline)
{
    bool exists = !timeline, found = false;
    struct location l = {.storage = x->storage};
    struct archive_lineage markers = {0};
    int code;

    if (location_read_markers(&l, &markers))
        return cli_error(cli, EXIT_REFUSED, "archive salvage: %s",
                         l.error.text);
    code = find_absent_successor(cli, x, &markers.last);
    for (unsigned i = 0; i < x->n_timelines; i++) {
        const struct indexed_timeline *t = &x->timelines[i];

        if (timeline && !archive_timeline_matches(t, timeline))
            continue;
        exists = true;
        if (t->n_bases && t->kept != UINT64_MAX && check_heartbeat(cli, x, t))
            code = EXIT_REFUSED;
        if (t->unreadable)
            code = cli_error(cli, EXIT_REFUSED, "archive salvage: the list may "
                             "be incomplete: timeline %s has unreadable files; "
                             "see `coatcheck archive list`", t->name.text);
        if (t->last <= t->kept)
            continue;
        found = true;
        if (salvage_timeline(cli, x, t))
            code = EXIT_REFUSED;
    }
    if (!exists)
        return cli_error(cli, EXIT_REFUSED, "archive salvage: the archive has "
                         "no timeline '%s'", timeline);
    if (!found && !code)
        return cli_error(cli, EXIT_NOT_FOUND, "archive salvage: no changes "
                         "were left behind, or the old primary's agent has not "
                         "archived them yet");
    return code;
}
