/* test_cmd_backup.c - the command backup, against a real daemon. */
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/cli/backup/backup_chain.h"
#include "tests/unit/client/cli/backup_rig.h"

#define FIXTURE_TEST(f) TEST_WITH(f, scratch_setup, scratch_teardown)

/* Breaks if the output does not show whether a usable backup exists. */
FIXTURE_TEST(a_backup_is_made_and_verified)
{
    const char *path = path_of(*state, "b"), *more = path_of(*state, "more");

    SAYS(shared, 0, "300 keys from 2 groups", "backup", path);
    SAYS(shared, 4, "already contains a backup", "backup", path);
    SAYS(shared, 0, "is intact: 300 keys from 2 groups",
         "backup", "verify", path);
    SAYS(shared, 0, "\"whole\": true", "-o", "json", "backup", "verify", path);
    SAYS(shared, 0, "\"keys\": \"300\"", "-o", "json", "backup", more,
         "--base", path, "--consistent");
    SAYS(shared, 0, "its base backups are intact too",
         "backup", "verify", more);
    file_flip(path_of(path, "group-2"), (size_t)file_size(
                                            path_of(path, "group-2")) / 2);
    SAYS(shared, 4, "group-2: group 2, chunk 1 of 1 is damaged", "backup",
         "verify", path);
    SAYS(shared, 4, "is damaged", "backup", "verify", more);
}

/* Breaks if incremental backups succeed although they cannot be restored. */
FIXTURE_TEST(what_could_not_be_restored_is_not_made)
{
    char base[PATH_MAX], next[PATH_MAX];

    snprintf(next, sizeof next, "%s/1", (const char *)*state);
    SAYS(shared, 0, NULL, "backup", next);
    for (unsigned i = 2; i <= BACKUP_CHAIN_MAX + 1; i++) {
        memcpy(base, next, sizeof base);
        snprintf(next, sizeof next, "%s/%u", (const char *)*state, i);
        if (i <= BACKUP_CHAIN_MAX)
            SAYS(shared, 0, NULL, "backup", next, "--base", base);
    }
    SAYS(shared, 0, "is intact", "backup", "verify", base);
    SAYS(shared, 4, "at most 64 backups", "backup", next, "--base", base);
    assert_int_equal(rename(path_of(*state, "1"), path_of(*state, "gone")), 0);
    SAYS(shared, 2, "is missing: put both", "backup", next, "--base",
         path_of(*state, "2"));
}

/* Breaks if an archived backup and its base are rejected because newer backups
 * took their original paths. */
FIXTURE_TEST(a_base_is_found_beside_it)
{
    const char *full = path_of(*state, "full"), *more = path_of(*state, "more");
    const char *old = path_of(*state, "old");

    SAYS(shared, 0, NULL, "backup", full);
    SAYS(shared, 0, NULL, "backup", more, "--base", full);
    assert_int_equal(mkdir(old, 0700), 0);
    assert_int_equal(rename(full, path_of(old, "full")), 0);
    assert_int_equal(rename(more, path_of(old, "more")), 0);
    SAYS(shared, 0, NULL, "backup", full);
    SAYS(shared, 0, "is intact", "backup", "verify", path_of(old, "more"));
}

/* Breaks if a backup succeeds but can never be opened, because the absolute
 * path of its base cannot be resolved. Here the path is too long; an ancestor
 * without search permission has the same effect. */
FIXTURE_TEST(a_base_without_a_path_is_refused)
{
    const char *more = path_of(*state, "more");
    char deep[PATH_MAX], link[PATH_MAX], name[201] = "";

    memset(name, 'd', sizeof name - 1);
    snprintf(deep, sizeof deep, "%s", (const char *)*state);
    for (unsigned i = 0; i < 22; i++) {
        if (i == 11) {
            assert_int_equal(symlink(deep, path_of(*state, "link")), 0);
            snprintf(deep, sizeof deep, "%s/link", (const char *)*state);
        }
        snprintf(deep + strlen(deep), sizeof deep - strlen(deep), "/%s", name);
        assert_int_equal(mkdir(deep, 0700), 0);
        if (i == 11)
            memcpy(link, deep, sizeof link);
    }
    SAYS(shared, 0, NULL, "backup", deep);
    SAYS(shared, 2, "cannot resolve the full path", "backup", more, "--base",
         deep);
    assert_false(file_exists(more));
    /* Shorten the paths so that teardown can remove them. */
    assert_int_equal(rename(link, path_of(*state, "half")), 0);
}

/* Breaks if a mistyped command leaves files behind. */
FIXTURE_TEST(what_is_wrong_is_said)
{
    const char *path = path_of(*state, "b");

    SAYS(shared, 2, "missing backup directory", "backup");
    SAYS(shared, 2, "only one directory", "backup", path, path);
    SAYS(shared, 2, "verify takes only", "backup", "verify", path,
         "--consistent");
    SAYS(shared, 2, "--rate must be a size of at least",
         "backup", path, "--rate", "fast");
    SAYS(shared, 2, "all keyspaces", "-k", "carts", "backup", path);
    SAYS(shared, 4, "No such file", "backup", "verify", path);
    SAYS(shared, 4, "cannot make", "backup", path_of(path, "deeper"));
    SAYS(shared, 2, "No such file", "backup", path, "--base", "/no/such");
    assert_false(file_exists(path));
}

/* Breaks if a backup without options can hold half a transaction, or if an
 * incremental one takes its flag from its base. */
FIXTURE_TEST(a_backup_is_consistent_by_default)
{
    const char *base = path_of(*state, "b"), *more = path_of(*state, "more");

    SAYS(shared, 2, "either", "backup", base, "--consistent",
         "--no-consistent");
    SAYS(shared, 0, "\"consistent\": false", "-o", "json", "backup", base,
         "--no-consistent");
    SAYS(shared, 0, "not consistent", "backup", "verify", base);
    SAYS(shared, 0, "\"consistent\": true", "-o", "json", "backup", more,
         "--base", base);
    SAYS(shared, 0, "at one point in time", "backup", "verify", more);
}

TEST_GROUP(rig_start, stop_shared)
