/* sample.h - writes the skeleton of an archive. Cut N has the time N. */
#ifndef TESTS_UNIT_CLIENT_CLI_ARCHIVE_AGENT_SAMPLE_H
#define TESTS_UNIT_CLIENT_CLI_ARCHIVE_AGENT_SAMPLE_H

#include "client/cli/archive/agent/location.h"
#include "tests/unit/node/shell/scratch.h"

#define OLD "000001-000000aa"
#define NEW "000002-000000bb"

static char root[SCRATCH_PATH];
static struct location location;

static inline int setup(void **state UNUSED)
{
    scratch_make(root);
    location.storage = storage_open(root, 0, &location.error);
    return !location.storage;
}

static inline int teardown(void **state UNUSED)
{
    storage_close(location.storage);
    scratch_remove(root);
    return 0;
}

static inline bool has(struct archive_name name)
{
    return file_exists(path_of(root, name.text));
}

/* Takes `bytes`. */
static inline void put(struct archive_name name, struct buf bytes)
{
    assert_false(storage_put(location.storage, name.text, buf_slice(&bytes),
                             &location.error));
    buf_release(&bytes);
}

static inline void put_log(const char *timeline, uint64_t first, uint64_t last)
{
    for (uint64_t n = first; n <= last; n++) {
        struct archive_log log = {.sequence = n, .id = 100 * n, .time_ms = n};
        struct buf file = {0};
        archive_log_encode(&log, slice_str(""), slice_str(""), &file);
        put(archive_log_name(timeline, n), file);
    }
}

/* Makes NEW a child of OLD. */
static inline void put_child(uint64_t cut)
{
    struct archive_timeline child = {.start = {cut, 1, cut}, .parent = OLD,
                                     .primary = {1, {2}},
                                     .parent_cut = {cut, 100 * cut, cut}};
    struct buf file = {0};

    archive_timeline_encode(&child, &file);
    put(archive_name_in(NEW, "timeline"), file);
}

static inline void put_unfinished_base(const char *timeline, uint64_t first)
{
    put(archive_name_in(archive_base_name(timeline, first, 1).text, "group-1"),
        (struct buf){0});
}

/* It is restorable from `first` + 10 on. */
static inline void put_base(const char *timeline, uint64_t first)
{
    struct archive_base base = {.first = first, .exact = first + 10,
                                .exact_ms = first + 10};
    struct buf file = {0};

    put_unfinished_base(timeline, first);
    put_log(timeline, first, first);
    archive_base_encode(&base, slice_str(""), &file);
    put(archive_base_record_name(timeline, first, 1), file);
}

#endif
