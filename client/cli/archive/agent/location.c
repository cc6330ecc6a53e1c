/* location.c - see location.h. */
#include "client/cli/archive/agent/location.h"

#include <stdlib.h>

#include "client/cli/archive/agent/trouble.h"

static enum storage_result missing(struct location *l, const char *name,
                                   const char *why)
{
    snprintf(l->error.text, sizeof l->error.text, "%s %s", name, why);
    l->error.unreadable = false;
    return STORAGE_MISSING;
}

static enum storage_result get_header(struct location *l, const char *name,
                                      struct buf *out)
{
    return storage_get_range(l->storage, name, 0, ARCHIVE_HEADER_BYTES, out,
                             &l->error);
}

static enum storage_result decoded(struct location *l, const char *name,
                                   enum status status)
{
    if (status == STATUS_WRONG_VERSION) {
        missing(l, name, "is from a newer release: upgrade coatcheck");
        return STORAGE_FAILED;
    }
    return status == STATUS_OK ? STORAGE_OK : missing(l, name, "is damaged");
}

enum storage_result location_read_cut(struct location *l, const char *timeline,
                                      uint64_t sequence,
                                      struct archive_point *out)
{
    struct archive_name name = archive_log_name(timeline, sequence);
    struct archive_log log = {0};
    struct buf file = {0};
    enum storage_result rv = get_header(l, name.text, &file);

    if (!rv)
        rv = decoded(l, name.text,
                     archive_log_decode_header(buf_slice(&file), &log));
    if (!rv && log.sequence != sequence)
        rv = missing(l, name.text, "belongs to another cut");
    *out = (struct archive_point){log.sequence, log.id, log.time_ms};
    buf_release(&file);
    return rv;
}

enum storage_result location_read_timeline(struct location *l,
                                           const char *timeline,
                                           struct archive_timeline *out)
{
    struct archive_name name = archive_name_in(timeline, "timeline");
    struct buf file = {0};
    enum storage_result rv = get_header(l, name.text, &file);

    if (!rv)
        rv = decoded(l, name.text,
                     archive_timeline_decode(buf_slice(&file), out));
    if (rv)
        *out = (struct archive_timeline){0};
    buf_release(&file);
    return rv;
}

/* ---- the lineage ---- */

enum storage_result location_read_markers(struct location *l,
                                          struct archive_lineage *lineage)
{
    struct storage_list list;
    enum storage_result rv =
        storage_list(l->storage, ARCHIVE_MARKER_FOLDER, &list, &l->error);

    for (size_t i = 0; i < list.count; i++)
        lineage_add_marker(lineage, list.entries[i].name);
    storage_list_release(&list);
    return rv;
}

enum storage_result location_read_lineage(struct location *l,
                                          struct archive_lineage *lineage)
{
    struct storage_list top;
    enum storage_result rv = storage_list(l->storage, "", &top, &l->error);
    uint32_t generation;

    for (unsigned i = lineage->count; !rv && i--;)
        if (!storage_list_has(&top, lineage->timelines[i].name.text))
            lineage->timelines[i] = lineage->timelines[--lineage->count];
    for (size_t i = 0; rv != STORAGE_FAILED && i < top.count; i++) {
        const char *name = top.entries[i].name;
        struct archive_timeline file;

        if (!archive_parse_timeline(name, &generation) ||
            lineage_find(lineage, name))
            continue;
        rv = location_read_timeline(l, name, &file);
        if (!rv)
            lineage_add_timeline(lineage, name, &file);
    }
    storage_list_release(&top);
    return rv == STORAGE_FAILED ? rv : location_read_markers(l, lineage);
}

enum storage_result location_put_marker(struct location *l,
                                        const struct archive_marker *marker)
{
    return storage_put(l->storage, archive_marker_name(marker).text,
                       slice_str(LOCATION_MARKER_TEXT), &l->error);
}

/* ---- bases ---- */

enum storage_result location_read_base(struct location *l, const char *record,
                                       struct archive_base *out,
                                       struct buf *catalog)
{
    struct buf file = {0};
    enum storage_result rv = storage_get(
        l->storage, record, ARCHIVE_FILE_BYTES_MAX, &file, &l->error);

    if (!rv)
        rv = decoded(l, record,
                     archive_base_decode(buf_slice(&file), out, catalog));
    buf_release(&file);
    return rv;
}

enum storage_result location_newest_base(struct location *l,
                                         const char *timeline,
                                         struct archive_name *folder,
                                         struct archive_base *out,
                                         struct buf *catalog)
{
    struct archive_name record;
    struct storage_list list;
    bool found = false;
    uint64_t first;
    uint32_t tag;

    if (storage_list(l->storage, timeline, &list, &l->error))
        return STORAGE_FAILED;
    for (size_t i = list.count; !found && i--;)
        found = archive_parse_base_record(list.entries[i].name, &first, &tag);
    storage_list_release(&list);
    if (!found)
        return missing(l, "the timeline", "has no base");
    *folder = archive_base_name(timeline, first, tag);
    record = archive_base_record_name(timeline, first, tag);
    return location_read_base(l, record.text, out, catalog);
}

/* ---- the owner ---- */

static enum location_claim compare_owner(struct location *l,
                                         const uint8_t *owner,
                                         const uint8_t *cluster)
{
    if (!memcmp(owner, cluster, ID_BYTES))
        return LOCATION_OURS;
    missing(l, "it", "holds the archive of another cluster (a restored "
                     "cluster cannot continue its source's archive)");
    return LOCATION_FOREIGN;
}

/* A timeline without a base cannot be restored, so anyone may have it. */
static enum location_claim check_timeline(struct location *l,
                                          const char *timeline,
                                          const uint8_t *cluster)
{
    enum location_claim claim = LOCATION_OURS;
    struct backup_manifest manifest;
    struct archive_name folder;
    struct archive_base base;
    struct buf catalog = {0};
    struct archive_timeline file;
    enum storage_result rv = location_read_timeline(l, timeline, &file);

    if (file.primary.generation)
        return compare_owner(l, file.lineage, cluster);
    if (rv != STORAGE_FAILED)
        rv = location_newest_base(l, timeline, &folder, &base, &catalog);
    if (!rv && !archive_catalog_decode(buf_slice(&catalog), &manifest)) {
        claim = compare_owner(l, manifest.cluster, cluster);
        backup_manifest_release(&manifest);
    }
    buf_release(&catalog);
    return rv == STORAGE_FAILED ? LOCATION_FAILED : claim;
}

enum storage_result location_put_label(struct location *l,
                                       const struct archive_label *label)
{
    struct buf file = {0};
    enum storage_result rv;

    archive_label_encode(label, &file);
    rv = storage_put(l->storage, ARCHIVE_LABEL_NAME, buf_slice(&file),
                     &l->error);
    buf_release(&file);
    if (!rv)
        l->label = *label;
    return rv;
}

/* Prepares the label of a location that is empty or has our timelines. */
static enum location_claim draft_label(struct location *l,
                                       const struct storage_list *top,
                                       const uint8_t *cluster)
{
    enum location_claim claim = LOCATION_OURS;
    const char *other = NULL;
    bool has_timeline = false;
    uint64_t keep_ms = l->keep_ms ? l->keep_ms : LOCATION_KEEP_DEFAULT_MS;
    uint32_t generation;

    for (size_t i = 0; claim == LOCATION_OURS && i < top->count; i++) {
        const char *name = top->entries[i].name;
        if (archive_parse_timeline(name, &generation)) {
            has_timeline = true;
            claim = check_timeline(l, name, cluster);
        } else if (name[0] != '.' && strcmp(name, "lost+found") != 0) {
            other = name;
        }
    }
    if (other && !has_timeline) {
        snprintf(l->error.text, sizeof l->error.text,
                 "it is not an archive, and contains '%.100s'", other);
        return LOCATION_FOREIGN;
    }
    /* A lost label may have had any retention. */
    l->label = (struct archive_label){.keep_ms = has_timeline ? 0 : keep_ms};
    memcpy(l->label.cluster, cluster, ID_BYTES);
    return claim == LOCATION_OURS ? LOCATION_UNLABELED : claim;
}

static enum storage_result read_label(struct location *l,
                                      const struct storage_list *top,
                                      struct archive_label *out)
{
    enum storage_result rv;
    struct buf file = {0};

    for (size_t i = 0; i < top->count; i++)
        if (top->entries[i].is_folder &&
            !strcmp(top->entries[i].name, ARCHIVE_LABEL_NAME))
            return STORAGE_MISSING;
    rv = get_header(l, ARCHIVE_LABEL_NAME, &file);
    if (!rv)
        rv = decoded(l, "the archive",
                     archive_label_decode(buf_slice(&file), out));
    buf_release(&file);
    return rv;
}

bool location_has_label(struct location *l, const uint8_t cluster[ID_BYTES])
{
    struct archive_label label;

    return !read_label(l, &(struct storage_list){0}, &label) &&
           compare_owner(l, label.cluster, cluster) == LOCATION_OURS;
}

enum location_claim location_inspect(struct location *l,
                                     const uint8_t cluster[ID_BYTES])
{
    enum location_claim claim = LOCATION_FAILED;
    struct archive_label label;
    struct storage_list top;
    enum storage_result rv;

    if (storage_list(l->storage, "", &top, &l->error))
        return LOCATION_FAILED;
    rv = read_label(l, &top, &label);
    if (rv == STORAGE_OK) {
        claim = compare_owner(l, label.cluster, cluster);
        l->label = label;
    } else if (rv == STORAGE_MISSING) {
        claim = draft_label(l, &top, cluster);
    }
    storage_list_release(&top);
    return claim;
}

enum location_claim location_claim(struct location *l,
                                   const uint8_t cluster[ID_BYTES])
{
    enum location_claim claim = location_inspect(l, cluster);

    if (claim != LOCATION_UNLABELED)
        return claim;
    return location_put_label(l, &l->label) ? LOCATION_FAILED : LOCATION_OURS;
}

/* ---- the log ---- */

/* Advances `*next` to the first missing log file, or to `last` + 1. */
static enum storage_result walk_log(struct location *l, const char *timeline,
                                    uint64_t *next, uint64_t last,
                                    struct log_size *size)
{
    while (*next <= last) {
        struct archive_name folder = archive_folder_name(timeline, *next);
        uint64_t from = *next, sequence, part;
        struct storage_list list;

        if (storage_list(l->storage, folder.text, &list, &l->error))
            return STORAGE_FAILED;
        for (size_t i = 0; i < list.count; i++) {
            const char *name = list.entries[i].name;
            bool is_log = archive_parse_log(name, &sequence);
            if ((!is_log && !archive_parse_part(name, &sequence, &part)) ||
                sequence < from || sequence > last)
                continue;
            if (list.entries[i].size > ARCHIVE_HEADER_BYTES) {
                size->files++;
                size->bytes += list.entries[i].size;
            }
            *next += is_log && sequence == *next;
        }
        storage_list_release(&list);
        if (*next == from || *next % ARCHIVE_FOLDER_CUTS)
            break;
    }
    return STORAGE_OK;
}

enum storage_result location_measure_log(struct location *l,
                                         const char *timeline, uint64_t first,
                                         uint64_t last, struct log_size *size)
{
    struct log_size sum = *size;

    if (walk_log(l, timeline, &first, last, &sum))
        return STORAGE_FAILED;
    if (first <= last)
        return missing(l, archive_log_name(timeline, first).text, "is missing");
    *size = sum;
    return STORAGE_OK;
}

/* Sets `*last` to the highest log file, or to 0. */
static enum storage_result find_last(struct location *l, const char *timeline,
                                     uint64_t *last)
{
    struct storage_list folders, files;
    uint64_t sequence;
    enum storage_result rv = storage_list(
        l->storage, archive_name_in(timeline, "log").text, &folders, &l->error);

    *last = 0;
    for (size_t i = folders.count; !rv && !*last && i--;) {
        if (!archive_parse_folder(folders.entries[i].name, &sequence))
            continue;
        rv = storage_list(l->storage,
                          archive_folder_name(timeline, sequence).text, &files,
                          &l->error);
        for (size_t k = 0; k < files.count; k++)
            if (archive_parse_log(files.entries[k].name, &sequence))
                *last = sequence;
        storage_list_release(&files);
    }
    storage_list_release(&folders);
    return rv;
}

/* A cluster that was rolled back may have forgotten its last promotion. */
static bool is_own(const struct archive_marker *m,
                   const struct archive_marker *own)
{
    return !archive_marker_compare(m, own) ||
           (m->generation > own->generation &&
            !memcmp(m->cluster, own->cluster, ID_BYTES));
}

static enum storage_result find_timeline(struct location *l,
                                         const struct archive_timeline *own,
                                         struct location_tail *out)
{
    enum storage_result rv = missing(l, "the archive", "is empty");
    struct storage_list list;
    uint32_t generation;

    if (storage_list(l->storage, "", &list, &l->error))
        return STORAGE_FAILED;
    for (size_t i = list.count; i--;) {
        const char *name = list.entries[i].name;

        if (!archive_parse_timeline(name, &generation))
            continue;
        out->generation = MAX_OF(out->generation, generation);
        if (strcmp(name, own->parent) > 0) {
            snprintf(out->timeline.text, sizeof out->timeline.text, "%s", name);
            rv = location_read_timeline(l, name, &out->file);
            if (rv || is_own(&out->file.primary, &own->primary))
                break;
        }
        out->file = (struct archive_timeline){0};
        rv = missing(l, "the archive", "has no timeline of this cluster");
    }
    storage_list_release(&list);
    return rv;
}

enum storage_result location_put_child(struct location *l,
                                       const struct archive_timeline *own,
                                       uint32_t generation)
{
    struct archive_name name;
    struct buf file = {0};
    enum storage_result rv;
    uint32_t parent;

    if (archive_parse_timeline(own->parent, &parent))
        generation = MAX_OF(generation, parent + 1);
    name = archive_timeline_name(generation, (uint32_t)own->start.id);
    archive_timeline_encode(own, &file);
    rv = storage_put(l->storage, archive_name_in(name.text, "timeline").text,
                     buf_slice(&file), &l->error);
    buf_release(&file);
    return rv;
}

enum storage_result location_find_tail(struct location *l,
                                       const struct archive_timeline *own,
                                       struct location_tail *out)
{
    enum storage_result rv;

    *out = (struct location_tail){0};
    rv = find_timeline(l, own, out);
    return rv ? rv : location_read_tail(l, out);
}

enum storage_result location_read_tail(struct location *l,
                                       struct location_tail *out)
{
    const char *timeline = out->timeline.text;
    struct log_size size = {0};
    struct archive_name folder;
    struct archive_base base;
    uint64_t last, next;
    enum storage_result rv = find_last(l, timeline, &last);

    out->last = out->file.start;
    out->has_base = false;
    out->start = out->complete = out->last.sequence;
    if (rv || last <= out->complete)
        return rv;

    /* Earlier holes are from damage or pruning, not from an interruption. */
    next = out->complete + 1;
    if (last - next >= ARCHIVE_UPLOADS_MAX)
        next = last - ARCHIVE_UPLOADS_MAX + 1;
    rv = location_newest_base(l, timeline, &folder, &base, NULL);
    out->has_base = !rv;
    if (!rv && base.first > next && base.first <= last)
        next = base.first;
    if (location_tolerate(l, rv) == STORAGE_FAILED ||
        walk_log(l, timeline, &next, last, &size))
        return STORAGE_FAILED;
    out->complete = next - 1;
    return location_read_cut(l, timeline, last, &out->last);
}

/* ---- all timelines ---- */

enum storage_result location_read_end(struct location *l,
                                      struct timeline_end *end)
{
    const char *name = end->name.text;
    enum storage_result rv = STORAGE_OK;
    uint64_t last;

    if (find_last(l, name, &last))
        return STORAGE_FAILED;
    if (!end->file.start.id)
        rv = location_read_timeline(l, name, &end->file);
    last = MAX_OF(last, end->file.start.sequence);
    if (!end->since.ms || last != end->last.sequence) {
        end->changes += end->since.ms && last > end->last.sequence;
        end->since = agent_now();
        end->last = (struct archive_point){0};
    }
    if (last == end->file.start.sequence)
        end->last = end->file.start;
    else if (!end->last.id && rv != STORAGE_FAILED)
        rv = location_tolerate(l, location_read_cut(l, name, last, &end->last));
    end->last.sequence = last;
    return rv == STORAGE_FAILED ? STORAGE_MISSING : STORAGE_OK;
}

enum storage_result location_survey(struct location *l,
                                    const struct archive_timeline *own,
                                    struct rivals *rivals)
{
    const instant began = agent_now();
    struct storage_list top;
    enum storage_result rv = storage_list(l->storage, "", &top, &l->error);
    struct timeline_end *ends = xcalloc(top.count + 1, sizeof *ends);
    unsigned count = 0;
    uint32_t generation;

    for (size_t i = 0; rv != STORAGE_FAILED && i < top.count; i++) {
        const char *name = top.entries[i].name;
        const struct timeline_end *known = rivals_find(rivals, name);
        struct timeline_end *e = &ends[count];
        enum storage_result got;

        if (!top.entries[i].is_folder ||
            !archive_parse_timeline(name, &generation))
            continue;
        if (known)
            *e = *known;
        snprintf(e->name.text, sizeof e->name.text, "%s", name);
        got = location_read_end(l, e);
        rv = got ? got : rv;
        e->own = strcmp(name, own->parent) > 0 &&
                 (!e->file.start.id || is_own(&e->file.primary, &own->primary));
        count++;
    }
    storage_list_release(&top);
    free(rv == STORAGE_FAILED ? ends : rivals->ends);
    if (rv != STORAGE_FAILED) {
        rivals->ends = ends;
        rivals->count = count;
        rivals->now = began;
    }
    return rv;
}
