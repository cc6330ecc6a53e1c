/* test_rocks_error.c - RocksDB's texts become the right statuses. */
#include "tests/unit/node/store/fixture.h"

#include <dirent.h>
#include <errno.h>
#include <rocksdb/c.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/store/rocks/rocks_error.h"
#include "proto/base/log.h"

static unsigned lines;

static void count_line(enum log_level level, const char *line)
{
    assert_int_equal(level, LOG_LEVEL_ERROR);
    assert_non_null(strstr(line, "store=5"));
    lines++;
}

/* A stall taken for a failure would take a healthy replica out; a failure
 * taken for a stall would be repeated for ever. */
TEST(texts_become_statuses)
{
    static const struct {
        const char *text;
        enum status status;
    } cases[] = {
        {NULL, STATUS_OK},
        {"NotFound: ", STATUS_NOT_FOUND},
        {"Result incomplete: no blocking io", STATUS_INCOMPLETE},
        {"Result incomplete: Write stall", STATUS_STALLED},
        {"Corruption: block checksum mismatch", STATUS_CORRUPT},
        {"IO error: No space left on device: While appending to file: "
         "/x/000009.sst: No space left on device", STATUS_DISK_FULL},
        {"IO error: While fsync: /x/9.sst: Input/output error",
         STATUS_IO_ERROR},
        {"IO error: While lock file: /x/LOCK: Resource temporarily "
         "unavailable", STATUS_BUSY},
        {"IO error: lock hold by current process, acquire time 1 acquiring "
         "thread 2: /x/LOCK: No locks available", STATUS_BUSY},
        {"Invalid argument: /x: exists (error_if_exists is true)",
         STATUS_EXISTS},
        {"Invalid argument: /x: does not exist (create_if_missing is false)",
         STATUS_NOT_FOUND},
        {"Invalid argument: something", STATUS_INTERNAL},
        {"Not implemented: Not supported operation in read only mode.",
         STATUS_INTERNAL},
        {"Shutdown in progress: ", STATUS_CLOSED},
        {"A text of a later RocksDB", STATUS_IO_ERROR},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_int_equal(rocks_status(cases[i].text), cases[i].status);
}

/* Broken: a whole store is given up as damaged because of the machine's limits,
 * or a damaged one keeps its node from starting. */
TEST(what_keeps_a_store_shut_need_not_be_damage)
{
    static const struct {
        const char *text;
        enum status status;
    } cases[] = {
        {"IO error: While open a file for appending: d/MANIFEST-000007: Too "
         "many open files in system", STATUS_BUSY},
        {"Corruption: IO error: While open a file for random read: d/9.sst: "
         "Too many open files", STATUS_BUSY},
        {"IO error: While open a file for lock: d/LOCK: Permission denied",
         STATUS_DENIED},
        {"IO error: While pread: d/9.sst: Input/output error", STATUS_IO_ERROR},
        {"Corruption: Can't access /9.sst: IO error: while stat a file for "
         "size: d/9.sst: Input/output error", STATUS_IO_ERROR},
        {"IO error: No such file or directory: While opening a file for "
         "sequentially reading: d/MANIFEST-000007", STATUS_CORRUPT},
        {"Invalid argument: Direct I/O is not supported by the specified DB.",
         STATUS_IO_ERROR},
        {"Corruption: bad record length", STATUS_CORRUPT},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_int_equal(rocks_open_status(cases[i].text), cases[i].status);
}

/* A failing store is asked thousands of times a second: one line, until the
 * kind of failure changes. */
TEST(a_repeated_error_is_logged_once)
{
    atomic_int last = STATUS_OK;
    struct rocks_place place = {"/x", 5, &last};
    char text[64] = "";

    lines = 0;
    log_set(count_line, LOG_LEVEL_INFO);
    for (int i = 0; i < 3; i++)
        assert_int_equal(rocks_error(place, "apply", strdup("IO error: bad"),
                                     text, sizeof text), STATUS_IO_ERROR);
    assert_string_equal(text, "IO error: bad");
    assert_int_equal(lines, 1);
    assert_int_equal(rocks_error(place, "get", strdup("Corruption: x"), NULL,
                                 0), STATUS_CORRUPT);
    assert_int_equal(lines, 2);
    assert_int_equal(rocks_error(place, "get",
                                 strdup("Result incomplete: no blocking io"),
                                 NULL, 0), STATUS_INCOMPLETE);
    assert_int_equal(lines, 2);
    assert_int_equal(rocks_error(place, "get", NULL, text, sizeof text),
                     STATUS_OK);
    log_set(NULL, LOG_LEVEL_INFO);
}

/* Broken: what any system call leaves in errno quarantines a replica, or an
 * error that RocksDB has dropped goes unseen. */
TEST(errno_tells_of_a_read_that_failed)
{
    const struct rocks_place place = {"d", 1, NULL};

    assert_int_equal(rocks_read_errno(place, "get", EAGAIN), STATUS_OK);
    assert_int_equal(rocks_read_errno(place, "get", EINTR), STATUS_OK);
    assert_int_equal(rocks_read_errno(place, "get", ENFILE), STATUS_STALLED);
    assert_int_equal(rocks_read_errno(place, "get", EIO), STATUS_IO_ERROR);
}

/* ---- what the RocksDB that is linked really says ---- */

static rocksdb_options_t *options_new(void)
{
    rocksdb_options_t *o = rocksdb_options_create();
    rocksdb_block_based_table_options_t *t =
        rocksdb_block_based_options_create();

    rocksdb_options_set_create_if_missing(o, 1);
    rocksdb_block_based_options_set_format_version(t, 5); /* as our stores */
    rocksdb_options_set_block_based_table_factory(o, t);
    rocksdb_block_based_options_destroy(t);
    return o;
}

/* A database of one table. */
static void make(const rocksdb_options_t *o, const char *dir)
{
    char *error = NULL;
    rocksdb_t *db = rocksdb_open(o, dir, &error);
    rocksdb_writeoptions_t *w = rocksdb_writeoptions_create();
    rocksdb_flushoptions_t *f = rocksdb_flushoptions_create();

    assert_non_null(db);
    rocksdb_put(db, w, "k", 1, "v", 1, &error);
    assert_null(error);
    rocksdb_flush(db, f, &error);
    assert_null(error);
    rocksdb_flushoptions_destroy(f);
    rocksdb_writeoptions_destroy(w);
    rocksdb_close(db);
}

/* Let the tables in `dir` be of a format that nobody knows yet. */
static void make_newer(const char *dir)
{
    enum { BEHIND_VERSION = 12 }; /* it and the magic number end the file */
    static const uint8_t version[] = {99, 0, 0, 0};
    DIR *d = opendir(dir);
    struct dirent *e;
    unsigned tables = 0;

    assert_non_null(d);
    while ((e = readdir(d))) {
        char path[600];
        FILE *f;
        if (!strstr(e->d_name, ".sst"))
            continue;
        snprintf(path, sizeof path, "%s/%s", dir, e->d_name);
        f = fopen(path, "r+");
        assert_non_null(f);
        assert_int_equal(fseek(f, -BEHIND_VERSION, SEEK_END), 0);
        assert_int_equal(fwrite(version, sizeof version, 1, f), 1);
        fclose(f);
        tables++;
    }
    closedir(d);
    assert_int_equal(tables, 1);
}

/* Broken: a table that cannot be read would be taken for something else than
 * damage, and its replica would go on. */
TEST(a_table_of_a_newer_format_is_corruption)
{
    rocksdb_options_t *o = options_new();
    char root[256], dir[300], *error = NULL;

    temp_root(root, sizeof root);
    snprintf(dir, sizeof dir, "%s/db", root);
    make(o, dir);
    make_newer(dir);
    assert_null(rocksdb_open(o, dir, &error));
    assert_non_null(strstr(error, "format_version"));
    assert_int_equal(rocks_status(error), STATUS_CORRUPT);
    rocksdb_free(error);
    rocksdb_options_destroy(o);
    remove_tree(root);
}

/* Broken: a mistake of ours would be told as files of another version. */
TEST(what_rocksdb_cannot_do_is_our_mistake)
{
    rocksdb_options_t *o = options_new();
    rocksdb_writeoptions_t *w = rocksdb_writeoptions_create();
    char root[256], dir[300], *error = NULL;
    rocksdb_t *db;

    temp_root(root, sizeof root);
    snprintf(dir, sizeof dir, "%s/db", root);
    make(o, dir);
    db = rocksdb_open_for_read_only(o, dir, 0, &error);
    assert_non_null(db);
    rocksdb_put(db, w, "k", 1, "w", 1, &error);
    assert_non_null(error);
    assert_int_equal(strncmp(error, "Not implemented", 15), 0);
    assert_int_equal(rocks_status(error), STATUS_INTERNAL);
    rocksdb_free(error);
    rocksdb_close(db);
    rocksdb_writeoptions_destroy(w);
    rocksdb_options_destroy(o);
    remove_tree(root);
}
