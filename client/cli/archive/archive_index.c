/* archive_index.c - see archive_index.h. */
#include "client/cli/archive/archive_index.h"

#include <stdlib.h>

#include "client/cli/parse.h"

/* ---- ancestors ---- */

const struct indexed_timeline *
archive_timeline_at(const struct indexed_timeline *t, uint64_t sequence)
{
    while (t->parent && sequence <= t->file.start.sequence)
        t = t->parent;
    return t;
}

uint64_t archive_timeline_log_id(const struct indexed_timeline *t, uint64_t id)
{
    for (; t->parent && id == t->file.start.id; t = t->parent)
        id = t->file.parent_cut.id;
    return id;
}

/* Generations decide, because a clock may have been wrong. Only rival agents
 * start two timelines of one generation. */
bool archive_timeline_is_newer(const struct indexed_timeline *a,
                               const struct indexed_timeline *b)
{
    int order = 0;

    if (a->file.start.id && b->file.start.id)
        order = archive_marker_compare(&a->file.primary, &b->file.primary);
    if (!order)
        order = strncmp(a->name.text, b->name.text, strcspn(a->name.text, "-"));
    return order ? order > 0 : a->newest_ms > b->newest_ms;
}

const struct indexed_timeline *
archive_index_newest(const struct archive_index *x)
{
    const struct indexed_timeline *newest = NULL;

    for (unsigned i = 0; i < x->n_timelines; i++) {
        const struct indexed_timeline *t = &x->timelines[i];
        if (t->n_bases && (!newest || archive_timeline_is_newer(t, newest)))
            newest = t;
    }
    return newest;
}

bool archive_timelines_compete(const struct indexed_timeline *a,
                               const struct indexed_timeline *b)
{
    const struct indexed_timeline *newer =
        archive_timeline_is_newer(a, b) ? a : b;
    const struct indexed_timeline *older = newer == a ? b : a;
    bool promoted =
        a->file.start.id && b->file.start.id
            ? a->file.primary.generation != b->file.primary.generation
            : strcmp(older->name.text, newer->file.parent) <= 0;

    return a != b && !promoted && newer->began_ms &&
           older->ended_ms > newer->began_ms;
}

/* ---- single files ---- */

enum archive_read archive_index_result(struct archive_index *x,
                                       const char *name,
                                       enum storage_result fetched,
                                       enum status decoded)
{
    const char *problem = "is damaged";
    char *path;

    if (fetched == STORAGE_FAILED)
        return x->error.unreadable ? ARCHIVE_READ_DAMAGED : ARCHIVE_READ_FAILED;
    /* Its timeline must not be passed over for an older one. */
    x->error.unreadable =
        fetched == STORAGE_OK && decoded == STATUS_WRONG_VERSION;
    if (fetched == STORAGE_MISSING)
        problem = "is missing";
    else if (decoded == STATUS_OK)
        return ARCHIVE_READ_OK;
    else if (decoded == STATUS_WRONG_VERSION)
        problem = "was written by a newer release";
    else if (decoded == STATUS_NOT_MET)
        problem = "does not belong at this place in the archive";
    path = storage_path(x->storage, name);
    snprintf(x->error.text, sizeof x->error.text, "%s %s", path, problem);
    free(path);
    return fetched == STORAGE_MISSING ? ARCHIVE_READ_MISSING
                                      : ARCHIVE_READ_DAMAGED;
}

enum archive_read archive_index_header(struct archive_index *x,
                                       const struct indexed_timeline *t,
                                       uint64_t sequence,
                                       struct archive_log *out)
{
    const struct archive_name name =
        archive_log_name(archive_timeline_at(t, sequence)->name.text, sequence);
    struct buf file = {0};
    enum storage_result fetched = storage_get_range(
        x->storage, name.text, 0, ARCHIVE_HEADER_BYTES, &file, &x->error);
    enum status decoded = archive_log_decode_header(buf_slice(&file), out);

    buf_release(&file);
    if (decoded == STATUS_OK && out->sequence != sequence)
        decoded = STATUS_NOT_MET;
    return archive_index_result(x, name.text, fetched, decoded);
}

enum archive_read archive_index_base(struct archive_index *x, const char *name,
                                     struct archive_base *out,
                                     struct buf *catalog)
{
    struct buf file = {0};
    enum storage_result fetched =
        storage_get(x->storage, name, ARCHIVE_FILE_BYTES_MAX, &file, &x->error);
    enum status decoded = archive_base_decode(buf_slice(&file), out, catalog);

    buf_release(&file);
    if (decoded == STATUS_OK && !out->first)
        decoded = STATUS_CORRUPT;
    return archive_index_result(x, name, fetched, decoded);
}

/* ---- loading; these functions fail only if the storage does ---- */

static void note_damage(struct archive_index *x)
{
    for (unsigned i = 0; i < x->n_damage; i++)
        if (!strcmp(x->damage[i].text, x->error.text))
            return; /* a child has met it in its parent */
    x->damage = xrealloc(x->damage, (x->n_damage + 1) * sizeof *x->damage);
    x->damage[x->n_damage++] = x->error;
}

static bool list(struct archive_index *x, const char *folder,
                 struct storage_list *out)
{
    return storage_list(x->storage, folder, out, &x->error) == STORAGE_OK;
}

/* Records that the log has reached this cut. */
static void extend(struct indexed_timeline *t, uint64_t sequence, uint64_t ms)
{
    t->last = MAX_OF(t->last, sequence);
    t->newest_ms = MAX_OF(t->newest_ms, ms);
}

/* `archive verify` reports a missing or damaged file. */
static bool load_parent(struct archive_index *x, struct indexed_timeline *t)
{
    struct buf file = {0};
    enum storage_result fetched = storage_get_range(
        x->storage, archive_name_in(t->name.text, "timeline").text, 0,
        ARCHIVE_HEADER_BYTES, &file, &x->error);

    if (archive_timeline_decode(buf_slice(&file), &t->file) != STATUS_OK)
        t->file = (struct archive_timeline){0};
    buf_release(&file);
    for (struct indexed_timeline *p = x->timelines; p < t; p++) {
        if (strcmp(p->name.text, t->file.parent) != 0)
            continue;
        t->parent = p;
        if (p->n_bases) /* proves that the log has reached this cut */
            extend(p, t->file.parent_cut.sequence, t->file.parent_cut.time_ms);
    }
    t->unreadable = fetched == STORAGE_FAILED && x->error.unreadable;
    if (t->unreadable)
        note_damage(x);
    return fetched != STORAGE_FAILED || t->unreadable;
}

static bool load_bases(struct archive_index *x, struct indexed_timeline *t)
{
    struct storage_list files;
    bool ok = list(x, t->name.text, &files);
    unsigned offered = t->parent ? t->parent->n_bases : 0;

    t->bases = xcalloc(offered + files.count + 1, sizeof *t->bases);
    for (unsigned i = 0; i < offered; i++)
        if (t->parent->bases[i].record.exact <= t->file.start.sequence)
            t->bases[t->n_bases++] = t->parent->bases[i];
    t->n_inherited = t->n_bases;
    for (size_t i = 0; ok && i < files.count; i++) {
        struct indexed_base *b = &t->bases[t->n_bases];
        enum archive_read got;
        uint64_t first;
        uint32_t tag;
        if (!archive_parse_base_record(files.entries[i].name, &first, &tag))
            continue;
        b->name = archive_base_name(t->name.text, first, tag);
        b->record_name = archive_base_record_name(t->name.text, first, tag);
        /* A record that is missing now has just been pruned. */
        got = archive_index_base(x, b->record_name.text, &b->record, NULL);
        if (got == ARCHIVE_READ_DAMAGED)
            note_damage(x);
        t->unreadable |= got == ARCHIVE_READ_DAMAGED && x->error.unreadable;
        t->n_bases += got == ARCHIVE_READ_OK;
        ok = got != ARCHIVE_READ_FAILED;
    }
    storage_list_release(&files);
    return ok;
}

static bool load_head(struct archive_index *x, struct indexed_timeline *t)
{
    const struct archive_name name = archive_name_in(t->name.text, "head");
    struct archive_point head;
    struct buf file = {0};
    enum storage_result fetched = storage_get(
        x->storage, name.text, ARCHIVE_FILE_BYTES_MAX, &file, &x->error);
    enum archive_read got = archive_index_result(
        x, name.text, fetched, archive_point_decode(buf_slice(&file), &head));

    buf_release(&file);
    if (got == ARCHIVE_READ_OK)
        extend(t, head.sequence, head.time_ms);
    else if (got == ARCHIVE_READ_DAMAGED)
        note_damage(x);
    return got != ARCHIVE_READ_FAILED;
}

static bool find_highest(struct archive_index *x, struct indexed_timeline *t)
{
    struct storage_list folders, files;
    bool ok = list(x, archive_name_in(t->name.text, "log").text, &folders);
    uint64_t sequence;

    for (size_t i = folders.count; ok && !t->highest && i--;) {
        if (!archive_parse_folder(folders.entries[i].name, &sequence))
            continue;
        ok = list(x, archive_folder_name(t->name.text, sequence).text, &files);
        for (size_t k = 0; k < files.count; k++)
            if (archive_parse_log(files.entries[k].name, &sequence))
                t->highest = MAX_OF(t->highest, sequence);
        storage_list_release(&files);
    }
    storage_list_release(&folders);
    return ok;
}

bool archive_index_find_end(struct archive_index *x, struct indexed_timeline *t)
{
    if (t->highest > ARCHIVE_UPLOADS_MAX)
        extend(t, t->highest - ARCHIVE_UPLOADS_MAX, 0);
    for (uint64_t at = t->last; at <= MAX_OF(t->highest, t->last); at++) {
        struct archive_log log;
        enum archive_read got = archive_index_header(x, t, at, &log);
        if (got == ARCHIVE_READ_FAILED)
            return false;
        if (got == ARCHIVE_READ_MISSING && at > t->last)
            break;
        if (got != ARCHIVE_READ_OK)
            note_damage(x);
        extend(t, at, got == ARCHIVE_READ_OK ? log.time_ms : 0);
    }
    return true;
}

/* Leaves `*ms` unchanged if the log file is bad. */
static bool read_time(struct archive_index *x, const struct indexed_timeline *t,
                      uint64_t sequence, uint64_t *ms)
{
    struct archive_log log;
    enum archive_read got = archive_index_header(x, t, sequence, &log);

    if (got == ARCHIVE_READ_OK)
        *ms = log.time_ms;
    return got != ARCHIVE_READ_FAILED;
}

/* After a rollback, a timeline may start at a cut from the disk snapshot, and
 * the next may have been under way then. The one after that is new. */
static bool find_activity(struct archive_index *x, struct indexed_timeline *t)
{
    t->began_ms = t->oldest_ms;
    t->ended_ms = t->newest_ms;
    return t == x->timelines || !t->file.start.id ||
           read_time(x, t, t->file.start.sequence + 2, &t->began_ms);
}

static bool find_end_without_base(struct archive_index *x,
                                  struct indexed_timeline *t)
{
    struct indexed_timeline log = *t;
    bool ok = load_head(x, &log) && find_highest(x, &log) &&
              read_time(x, t, log.highest, &log.newest_ms);

    t->ended_ms = log.newest_ms;
    return ok;
}

static bool load_timeline(struct archive_index *x, struct indexed_timeline *t)
{
    if (!load_parent(x, t) || !load_bases(x, t))
        return false;
    if (!t->n_bases)
        return !t->unreadable || find_end_without_base(x, t);
    t->oldest_ms = UINT64_MAX;
    if (t->n_inherited) {
        t->oldest_ms = t->file.parent_cut.time_ms;
        extend(t, t->file.start.sequence, t->file.start.time_ms);
    }
    for (unsigned i = t->n_inherited; i < t->n_bases; i++) {
        const struct archive_base *b = &t->bases[i].record;
        t->oldest_ms = MIN_OF(t->oldest_ms, b->exact_ms);
        extend(t, b->exact, b->exact_ms);
    }
    return load_head(x, t) && find_highest(x, t) &&
           archive_index_find_end(x, t) && find_activity(x, t);
}

/* A restore needs no label, so even a failure of the storage is ignored. */
static void load_label(struct archive_index *x)
{
    struct archive_label label;
    struct buf file = {0};

    x->is_archive = true;
    if (!storage_get_range(x->storage, ARCHIVE_LABEL_NAME, 0,
                           ARCHIVE_HEADER_BYTES, &file, &x->error) &&
        !archive_label_decode(buf_slice(&file), &label))
        x->label = label;
    buf_release(&file);
}

static void find_abandoned(struct archive_index *x)
{
    const struct indexed_timeline *newest = archive_index_newest(x);
    struct lineage_walk walk = {0};

    for (unsigned i = x->n_timelines; i--;) {
        struct indexed_timeline *t = &x->timelines[i];
        if (!newest || t <= newest)
            t->kept = lineage_walk_back(&walk, t->name.text, &t->file);
        else if (archive_timeline_is_newer(t, newest))
            t->kept = UINT64_MAX;
        t->kept = MAX_OF(t->kept, t->file.start.sequence);
    }
}

bool archive_index_load(struct archive_index *x, struct storage *storage)
{
    struct storage_list top;
    bool ok;

    *x = (struct archive_index){.storage = storage};
    ok = list(x, "", &top);
    x->timelines = xcalloc(top.count + 1, sizeof *x->timelines);
    /* It comes first, since the storage can only blame a file for an unknown
     * error once it has read another. */
    for (size_t i = 0; i < top.count; i++)
        if (!top.entries[i].is_folder &&
            !strcmp(top.entries[i].name, ARCHIVE_LABEL_NAME))
            load_label(x);
    for (size_t i = 0; ok && i < top.count; i++) {
        const struct storage_entry *e = &top.entries[i];
        struct indexed_timeline *t = &x->timelines[x->n_timelines];
        uint32_t generation;
        if (!e->is_folder || !archive_parse_timeline(e->name, &generation))
            continue;
        x->is_archive = true;
        x->n_timelines++;
        snprintf(t->name.text, sizeof t->name.text, "%s", e->name);
        ok = load_timeline(x, t);
    }
    storage_list_release(&top);
    find_abandoned(x);
    return ok;
}

void archive_index_release(struct archive_index *x)
{
    for (unsigned i = 0; i < x->n_timelines; i++)
        free(x->timelines[i].bases);
    free(x->timelines);
    free(x->damage);
}

/* ---- searching ---- */

bool archive_timeline_matches(const struct indexed_timeline *t,
                              const char *text)
{
    uint32_t generation;
    uint64_t number;

    return !strcmp(t->name.text, text) ||
           (parse_u64(text, &number) &&
            archive_parse_timeline(t->name.text, &generation) &&
            number == generation);
}

bool archive_index_find(struct archive_index *x,
                        const struct indexed_timeline *t, uint64_t ms,
                        uint64_t *sequence)
{
    /* Cut `low` is at or before `ms`. Cut `high` is after it, or unreadable,
     * which rules out all later cuts up to the next base. */
    uint64_t low = 0, low_ms = 0, high = t->last + 1;
    bool unreadable = false;

    *sequence = t->last;
    if (ms > t->newest_ms)
        return true;
    for (unsigned i = 0; i < t->n_bases; i++) {
        const struct archive_base *b = &t->bases[i].record;
        if (b->exact_ms > ms) {
            high = MIN_OF(high, b->exact);
        } else if (b->exact > low) {
            low = b->exact;
            low_ms = b->exact_ms;
        }
    }
    while (low + 1 < high) {
        uint64_t middle = low + (high - low) / 2;
        struct archive_log log;
        enum archive_read got = archive_index_header(x, t, middle, &log);
        if (got == ARCHIVE_READ_FAILED)
            return false;
        if (got == ARCHIVE_READ_OK && log.time_ms <= ms) {
            low = middle;
            low_ms = log.time_ms;
        } else {
            high = middle;
            unreadable = got != ARCHIVE_READ_OK;
        }
    }
    *sequence = unreadable && low_ms < ms ? high : low;
    return true;
}
