/* test_restore_run.c - restoring an archive into a real daemon. */
#include "client/cli/backup/restore_run.h"
#include "proto/backup/restore_split.h"
#include "tests/unit/client/cli/archive/sample_archive.h"
#include "tests/unit/client/cli/backup_rig.h"

static uint64_t failing_cut, lowest_cut;
static char printed[4096];

__typeof__(restore_split_log) real_split __asm__("__real_restore_split_log");
__typeof__(restore_split_log) faulty_split __asm__("__wrap_restore_split_log");

enum status faulty_split(struct restore_split *s, uint64_t cut, uint32_t part,
                         struct slice items)
{
    lowest_cut = MIN_OF(lowest_cut, cut);
    return cut == failing_cut ? STATUS_CORRUPT
                              : real_split(s, cut, part, items);
}

static int restore(struct daemon *d, const char *location, const char *only,
                   struct restore_result *out)
{
    const struct restore_options o = {
        .location = location, .only = only, .temporary = only,
        .no_consistent = true};
    char endpoint[32];
    struct cli cli = {.endpoints = endpoint, .timeout = 30000, .out = stdout,
                      .err = fmemopen(printed, sizeof printed - 1, "w")};
    int code;

    snprintf(endpoint, sizeof endpoint, "127.0.0.1:%u", d->port);
    lowest_cut = UINT64_MAX;
    code = restore_run(&cli, &o, out);
    fclose(cli.err);
    return code;
}

static uint64_t version_of_a_write(struct daemon *d)
{
    char text[RIG_TEXT];
    const char *field;

    assert_int_equal(
        daemon_cli(d, text, sizeof text, "-o", "json", "set", "n", "v", NULL),
        0);
    field = strstr(text, "version");
    return field ? strtoull(field + strcspn(field, "123456789"), NULL, 10) : 0;
}

#define FIXTURE_TEST(f) TEST_WITH(f, sample_begin, sample_end)

/* Breaks if a repeated restore starts over, skips changes, or moves on to a
 * cut that was archived in the meantime. */
FIXTURE_TEST(an_interrupted_replay_resumes)
{
    struct daemon *d = rig_waiting("2");
    struct restore_result result;

    sample.parts = 2;
    sample.padding = 100;
    sample_cuts(1, 60);
    sample_base(1);
    failing_cut = 50;
    assert_int_equal(restore(d, sample.path, NULL, &result), EXIT_REFUSED);
    assert_int_equal(lowest_cut, 1);
    must_say(printed, "the restore is incomplete");
    must_say(printed, "--keep");
    failing_cut = 0;
    sample_cuts(61, 62);
    SAYS(d, 4, "another moment", "restore", sample.path, "--at", "1700000061");
    SAYS(d, 4, "another backup", "restore", sample_base_path(1),
         "--no-consistent");
    assert_int_equal(restore(d, sample.path, NULL, &result), 0);
    assert_true(result.resumed);
    assert_int_equal(result.sequence, 60);
    assert_in_range(lowest_cut, 2, 49);
    SAYS(d, 0, "60", "get", "cut");
    SAYS(d, 0, "62", "count");
    SAYS(d, 0, "22:14:20.000 UTC has already been", "restore", sample.path);
    assert_true(version_of_a_write(d) > SAMPLE_VERSION);
    rig_end(d);
}

FIXTURE_TEST(a_refusal_leaves_the_cluster_unused)
{
    struct daemon *d = rig_waiting("1");

    sample_cuts(1, 9);
    sample_base(1);
    file_flip(sample_log_path(7), ARCHIVE_HEADER_BYTES + 1);
    SAYS(d, 2, "not a time", "restore", sample.path, "--at", "soon");
    SAYS(d, 4, "not an archive", "restore", sample_base_path(1), "--at=latest");
    SAYS(d, 4, "half a transaction", "restore", sample_base_path(1));
    SAYS(d, 4, "007 is damaged", "restore", sample.path);
    SAYS(d, 0, "the state of 2023-11-14 22:13:26.000 UTC was restored",
         "restore", sample.path, "--at", "2023-11-14T23:13:26.9+01:00");
    SAYS(d, 0, "6", "get", "cut");
    rig_end(d);
}

FIXTURE_TEST(one_keyspace_can_be_restored_alone)
{
    struct restore_result result;

    sample_cuts(1, 3);
    sample_base(1);
    for (unsigned i = 0; i < 2; i++) {
        struct daemon *d = rig_waiting("1");
        const char *location = i ? sample.path : sample_base_path(1);
        assert_int_equal(restore(d, location, "typo", &result), EXIT_REFUSED);
        assert_int_equal(restore(d, location, "other", &result), 0);
        assert_int_equal(restore(d, location, NULL, &result), EXIT_REFUSED);
        SAYS(d, 0, "other", "keyspace", "list");
        SAYS(d, 0, "0", "count");
        rig_end(d);
    }
}

/* Writes a backup that states no value limit. Its keyspace "default" has a
 * value of 17 MiB, and "other" is empty. */
static void make_large_backup(const char *path)
{
    const size_t size = 17 << 20;
    uint8_t *record = xcalloc(1, size);
    const struct copy_item item = {.kind = COPY_RECORD,
                                   .key = slice_of("d\0\0\0\0k", 6),
                                   .value = slice_of(record, size)};
    struct buf items = {0};
    struct backup_dir d;

    record[0] = 1;
    put_u64(record + COPY_VALUE_VERSION_AT, 1);
    copy_item_append(&item, &items);
    assert_true(backup_dir_make(&d, path));
    d.m.version = 1;
    made_keyspaces(&d);
    d.m.keyspaces = xrealloc(d.m.keyspaces, 2 * sizeof *d.m.keyspaces);
    d.m.keyspaces[d.m.n_keyspaces++] =
        (struct map_keyspace){.id = d.m.next_keyspace++, .name = "other"};
    made_groups(&d, &items, 1, false);
    assert_true(backup_dir_finish(&d));
    backup_dir_close(&d);
    buf_release(&items);
    free(record);
}

/* Breaks if `restore --only` needs the memory for a value that it skips. */
TEST_WITH(a_skipped_keyspace_needs_no_value_limit, scratch_setup,
          scratch_teardown)
{
    const char *path = path_of(*state, "b");
    struct daemon *d = rig_waiting("1");
    struct restore_result result;

    make_large_backup(path);
    assert_int_equal(restore(d, path, "other", &result), 0);
    SAYS(d, 0, "at most 16 MiB\n", "value-limit");
    rig_end(d);
}
