/* sample_archive.h - test fixture: an archive, written without a cluster.
 *
 * Cut N is taken N seconds after SAMPLE_MS. It sets "cut" to N, adds the key
 * "kN" and deletes "gone". A base has "base" and "gone". */
#ifndef TESTS_UNIT_CLIENT_CLI_ARCHIVE_SAMPLE_ARCHIVE_H
#define TESTS_UNIT_CLIENT_CLI_ARCHIVE_SAMPLE_ARCHIVE_H

#include <sys/stat.h>
#include <unistd.h>

#include "client/cli/archive/archive_index.h"
#include "tests/unit/client/cli/backup_made.h"

#define SAMPLE_MS UINT64_C(1700000000000) /* 2023-11-14 22:13:20 UTC */
#define SAMPLE_TIME(cut) (SAMPLE_MS + (uint64_t)(cut) * 1000 + sample.late_ms)
#define SAMPLE_VERSION (UINT64_C(1) << 62)

static struct {
    char path[SCRATCH_PATH];
    struct storage *storage;
    struct archive_index index;
    struct archive_name timeline; /* the one being written */
    uint64_t ids;                 /* its cut N has the ID ids + N */
    unsigned parts, padding;      /* per cut; padding is in KiB */
    uint64_t late_ms;             /* added to the times written from now on */
    uint64_t interval_ms;         /* in the catalog of a base */
} sample;

static inline const char *sample_path(struct archive_name name)
{
    return path_of(sample.path, name.text);
}

static inline const char *sample_log_path(uint64_t cut)
{
    return sample_path(archive_log_name(sample.timeline.text, cut));
}

static inline void sample_put(struct archive_name name, struct buf *file)
{
    file_put(sample_path(name), buf_slice(file));
    buf_release(file);
}

static inline void sample_timeline(uint32_t generation)
{
    sample.timeline = archive_timeline_name(generation, 0);
    sample.ids = (uint64_t)generation << 20;
    mkdir(sample_path(sample.timeline), 0700);
    mkdir(sample_path(archive_name_in(sample.timeline.text, "log")), 0700);
}

/* Starts a child of the current timeline, half a second after its `cut`. */
static inline void sample_child(uint32_t generation, uint64_t cut)
{
    struct archive_timeline child = {
        .primary.generation = generation,
        .parent_cut = {cut, sample.ids + cut, SAMPLE_TIME(cut)}};
    struct buf file = {0};

    memcpy(child.parent, sample.timeline.text, sizeof child.parent);
    sample_timeline(generation);
    child.start =
        (struct archive_point){cut, sample.ids + cut, SAMPLE_TIME(cut) + 500};
    archive_timeline_encode(&child, &file);
    sample_put(archive_name_in(sample.timeline.text, "timeline"), &file);
}

/* Says that the current timeline starts at `cut`, and has no parent. */
static inline void sample_start(uint64_t cut)
{
    const struct archive_timeline own = {
        .start = {cut, sample.ids + cut, SAMPLE_TIME(cut)}};
    struct buf file = {0};

    archive_timeline_encode(&own, &file);
    sample_put(archive_name_in(sample.timeline.text, "timeline"), &file);
}

/* Replaces a file by a link to itself, which even root cannot read. */
static inline void sample_unreadable(struct archive_name name)
{
    unlink(sample_path(name));
    assert_int_equal(symlink(basename(name.text), sample_path(name)), 0);
}

static inline void sample_item(struct buf *out, const char *key, uint64_t cut,
                               const char *value)
{
    struct buf made = {0};
    struct copy_item item;
    struct reader r;

    made_item(&made, key, cut, value);
    r = reader_of(buf_slice(&made));
    assert_int_equal(copy_item_read(&r, &item), STATUS_OK);
    item.mark = slot_of(slice_str(key));
    if (!value) {
        item.kind = COPY_GONE;
        item.value.size = 0;
    }
    copy_item_append(&item, out);
    buf_release(&made);
}

static inline void sample_cut(uint64_t cut)
{
    const char *timeline = sample.timeline.text;
    const struct archive_log log = {
        .sequence = cut, .number = cut, .id = sample.ids + cut,
        .previous_id = sample.ids + cut - 1, .time_ms = SAMPLE_TIME(cut),
        .version = SAMPLE_VERSION, .puts = 2, .deletes = 1,
        .parts = sample.parts};
    struct buf items = {0}, file = {0};
    char key[32], padding[1000] = "";

    mkdir(sample_path(archive_folder_name(timeline, cut)), 0700);
    for (unsigned i = 0; i < sample.parts; i++) {
        sample_item(&items, "cut", cut, "overwritten");
        archive_part_encode(&log, i, buf_slice(&items), &file);
        sample_put(archive_part_name(timeline, cut, i), &file);
        buf_clear(&items);
    }
    memset(padding, 'p', sizeof padding - 1);
    snprintf(key, sizeof key, "k%u", (unsigned)cut);
    for (unsigned i = 0; i <= sample.padding; i++)
        sample_item(&items, key, cut, padding);
    sample_item(&items, "cut", cut, key + 1);
    sample_item(&items, "gone", cut, NULL);
    archive_log_encode(&log, slice_str(""), buf_slice(&items), &file);
    sample_put(archive_log_name(timeline, cut), &file);
    buf_release(&items);
}

static inline void sample_cuts(uint64_t first, uint64_t last)
{
    while (first <= last)
        sample_cut(first++);
}

static inline void sample_head(uint64_t cut)
{
    const struct archive_point head = {cut, sample.ids + cut, SAMPLE_TIME(cut)};
    struct buf file = {0};

    archive_point_encode(&head, &file);
    sample_put(archive_name_in(sample.timeline.text, "head"), &file);
}

static inline const char *sample_base_path(uint64_t first)
{
    return sample_path(archive_base_name(sample.timeline.text, first, 0));
}

/* Writes a base that is exact two cuts after `first`. */
static inline void sample_base(uint64_t first)
{
    struct archive_base base = {
        .first = first, .previous_id = sample.ids + first - 1, .keys = 2,
        .exact = first + 2, .exact_ms = SAMPLE_TIME(first + 2)};
    struct buf items = {0}, catalog = {0}, file = {0};
    struct backup_dir d;

    made_item(&items, "base", 1, "v");
    made_item(&items, "gone", 1, "v");
    assert_true(backup_dir_make(&d, sample_base_path(first)));
    put_u64(base.backup_id + 8, sample.ids + first);
    memcpy(d.m.id, base.backup_id, ID_BYTES);
    made_keyspaces(&d);
    d.m.keyspaces = xrealloc(d.m.keyspaces, 2 * sizeof *d.m.keyspaces);
    d.m.keyspaces[d.m.n_keyspaces++] =
        (struct map_keyspace){.id = d.m.next_keyspace++, .name = "other"};
    made_groups(&d, &items, 1, false);
    assert_true(backup_dir_finish(&d));
    d.m.groups->keys = sample.interval_ms;
    backup_manifest_encode(&d.m, &catalog);
    backup_dir_close(&d);
    archive_base_encode(&base, buf_slice(&catalog), &file);
    sample_put(archive_base_record_name(sample.timeline.text, first, 0), &file);
    buf_release(&catalog);
    buf_release(&items);
}

/* Reloads the index, and returns the first timeline. */
static inline const struct indexed_timeline *sample_load(void)
{
    archive_index_release(&sample.index);
    assert_true(archive_index_load(&sample.index, sample.storage));
    return sample.index.timelines;
}

static inline int sample_begin(void **state UNUSED)
{
    memset(&sample, 0, sizeof sample);
    setenv("TZ", "UTC0", 1);
    scratch_make(sample.path);
    sample.storage = storage_open(sample.path, 0, &sample.index.error);
    sample_timeline(1);
    return !sample.storage;
}

static inline int sample_end(void **state UNUSED)
{
    archive_index_release(&sample.index);
    storage_close(sample.storage);
    scratch_remove(sample.path);
    return 0;
}

#endif
