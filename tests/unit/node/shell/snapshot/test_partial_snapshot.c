/* test_partial_snapshot.c - reusing files from an interrupted snapshot. */
#include "tests/unit/node/shell/scratch.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <utime.h>

#include "node/shell/snapshot/partial_snapshot.h"
#include "node/store/store_files.h"

enum { FILES = 3, PATH = SCRATCH_PATH + 64 };

/* Writes `file` into the snapshot directory `dir`, and marks it as completely
 * received. */
static void come(const char *dir, const char *file, const char *text)
{
    char path[PATH];

    assert_true(!mkdir(dir, 0700) || file_exists(dir));
    partial_snapshot_path(dir, 1, path, sizeof path);
    file_put(path, slice_str(text));
    assert_false(file_exists(path_of(dir, file)));
    assert_int_equal(partial_snapshot_seal(dir, 1, file), STATUS_OK);
    assert_false(file_exists(path));
}

static struct snapshot_file file_of(const char *dir, const char *name)
{
    struct snapshot_file f = {.size = (uint64_t)file_size(path_of(dir, name))};

    snprintf(f.name, sizeof f.name, "%s", name);
    if (store_file_identity(path_of(dir, name), f.identity) != STATUS_OK)
        memset(f.identity, 0, sizeof f.identity);
    return f;
}

static void age(const char *dir, long minutes)
{
    struct stat st;
    struct utimbuf t;

    assert_int_equal(stat(dir, &st), 0);
    t.actime = t.modtime = st.st_mtime - minutes * 60;
    assert_int_equal(utime(dir, &t), 0);
}

#define FIXTURE_TEST(f) TEST_WITH(f, scratch_setup, scratch_teardown)

/* Breaks if a partial file, or a different file with the same name, is reused,
 * or if no file is reused. */
FIXTURE_TEST(files_are_taken_over_if_they_are_the_same)
{
    const char *group = *state;
    struct snapshot_file files[FILES];
    bool here[FILES] = {false};
    char old[PATH], into[PATH], half[PATH];

    snprintf(old, sizeof old, "%s/half-1", group);
    snprintf(into, sizeof into, "%s/half-2", group);
    come(old, "000001.sst", "one");
    come(old, "000002.sst", "two");
    come(old, "CURRENT", "MANIFEST-000005");
    partial_snapshot_path(old, 7, half, sizeof half);
    file_put(half, slice_str("hal"));
    files[0] = file_of(old, "000001.sst");
    files[1] = file_of(old, "000002.sst");
    files[1].identity[3] ^= 1; /* a different file with the same name */
    files[2] = file_of(old, "CURRENT");
    assert_int_equal(mkdir(into, 0700), 0);
    assert_int_equal(partial_snapshot_take(group, into, files, FILES, here), 1);
    assert_true(here[0]);
    assert_false(here[1] || here[2]);
    assert_int_equal(file_size(path_of(into, "000001.sst")), 3);
    assert_int_equal(dir_count(into, "0"), 1);
    assert_false(file_exists(old)); /* including its partial file */
}

/* Breaks if a returning sender must start over, or every past sender leaves a
 * partial snapshot on disk. */
FIXTURE_TEST(what_another_sender_sent_stays_once)
{
    const char *group = *state;
    struct snapshot_file wanted;
    char older[PATH], younger[PATH], into[PATH];
    bool here = false;

    snprintf(older, sizeof older, "%s/half-1", group);
    snprintf(younger, sizeof younger, "%s/half-2", group);
    snprintf(into, sizeof into, "%s/half-3", group);
    come(older, "000001.sst", "one");
    come(younger, "000001.sst", "two");
    come(into, "000009.sst", "new");
    wanted = file_of(into, "000009.sst");
    age(older, 2);
    age(younger, 1);
    assert_int_equal(partial_snapshot_take(group, into, &wanted, 1, &here), 0);
    assert_false(file_exists(older));
    assert_true(file_exists(younger));
    assert_true(file_exists(path_of(into, "000009.sst")));
}

/* Breaks if unused partial snapshots are never deleted, or a restart of a few
 * minutes loses the received files. */
FIXTURE_TEST(what_nobody_uses_goes_in_time)
{
    const char *groups = *state;
    char group[PATH], old[PATH + 8], young[PATH + 8], store[PATH + 8];

    snprintf(group, sizeof group, "%s/1", groups);
    snprintf(old, sizeof old, "%s/half-1", group);
    snprintf(young, sizeof young, "%s/half-2", group);
    snprintf(store, sizeof store, "%s/store-1", group);
    assert_int_equal(mkdir(group, 0700), 0);
    assert_int_equal(mkdir(store, 0700), 0);
    come(old, "000001.sst", "one");
    come(young, "000001.sst", "two");
    age(store, 1000);
    age(old, PARTIAL_SNAPSHOT_KEEP_MINUTES + 1);
    age(young, PARTIAL_SNAPSHOT_KEEP_MINUTES - 1);
    partial_snapshot_remove_all(groups, PARTIAL_SNAPSHOT_KEEP_MINUTES);
    assert_false(file_exists(old));
    assert_true(file_exists(young));
    partial_snapshot_remove(group, 0);
    assert_false(file_exists(young));
    assert_true(file_exists(store));
    /* A missing directory is harmless. */
    partial_snapshot_remove_all(path_of(groups, "none"), 0);
}

/* Breaks if a running install recreates a file in a directory being deleted,
 * and the next install treats that partial file as complete. */
FIXTURE_TEST(removal_stops_further_writes)
{
    const char *group = *state;
    char half[PATH];

    snprintf(half, sizeof half, "%s/half-1", group);
    come(half, "000001.sst", "one");
    /* This file makes rmdir() fail, as a piece that arrives meanwhile would. */
    file_put(path_of(half, "foreign"), slice_str("x"));
    partial_snapshot_remove(group, 0);
    assert_false(file_exists(half));
}

/* Breaks if a file that was never received counts as complete. */
FIXTURE_TEST(what_is_missing_cannot_be_sealed)
{
    assert_int_equal(partial_snapshot_seal(*state, 3, "000003.sst"),
                     STATUS_IO_ERROR);
}
