/* test_usage.c - a directory's disk usage and remaining quota. */
#include "tests/unit/node/shell/scratch.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/shell/resources/usage.h"

#define MIB ((uint64_t)1 << 20)
#define SMALL ((uint64_t)64 << 10) /* allowance for directories */

static void fill(const char *path, size_t size)
{
    struct buf bytes = {0};

    memset(buf_reserve(&bytes, size), 1, size);
    bytes.size = size;
    file_put(path, buf_slice(&bytes));
    buf_release(&bytes);
}

#define FIXTURE_TEST(f) TEST_WITH(f, scratch_setup, scratch_teardown)

/* Breaks if nested or non-SST files are not counted, so that the disk fills
 * before the quota is reached. */
FIXTURE_TEST(all_files_count)
{
    const char *dir = *state;
    uint64_t bytes;

    assert_int_equal(mkdir(path_of(dir, "a"), 0700), 0);
    assert_int_equal(mkdir(path_of(dir, "a/b"), 0700), 0);
    fill(path_of(dir, "one"), MIB);
    fill(path_of(dir, "a/b/two"), 2 * MIB);
    sync();
    bytes = usage_of(dir);
    assert_in_range(bytes, 3 * MIB, 3 * MIB + SMALL);
    assert_int_equal(unlink(path_of(dir, "a/b/two")), 0);
    assert_in_range(usage_of(dir), MIB, MIB + SMALL);
    assert_int_equal(usage_of(path_of(dir, "none")), 0);
}

/* Breaks if the hard links of a snapshot being sent count twice, so that writes
 * are refused. */
FIXTURE_TEST(a_file_with_two_names_counts_once)
{
    const char *dir = *state;

    assert_int_equal(mkdir(path_of(dir, "a"), 0700), 0);
    fill(path_of(dir, "one"), 2 * MIB);
    assert_int_equal(link(path_of(dir, "one"), path_of(dir, "a/same")), 0);
    sync();
    assert_in_range(usage_of(dir), 2 * MIB, 2 * MIB + SMALL);
    assert_int_equal(unlink(path_of(dir, "one")), 0);
    assert_in_range(usage_of(dir), 2 * MIB, 2 * MIB + SMALL);
}

FIXTURE_TEST(the_quota_is_counted_by_a_worker)
{
    const char *dir = *state;
    struct usage u = {0};
    uv_loop_t loop;

    fill(path_of(dir, "one"), MIB);
    sync();
    uv_loop_init(&loop);
    usage_init(&u, dir, 4 * MIB);
    /* Usage has not been measured yet. */
    assert_int_equal(usage_room(&u, 100 * MIB), 4 * MIB);
    usage_tick(&u, &loop, false);
    usage_tick(&u, &loop, false); /* starts no second scan */
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_in_range(usage_room(&u, 100 * MIB), 3 * MIB - SMALL, 3 * MIB);
    assert_int_equal(usage_room(&u, 5), 5); /* the disk has less */
    u.quota = MIB / 2;
    assert_int_equal(usage_room(&u, 100 * MIB), 0);
    usage_tick(&u, &loop, false);
    assert_false(u.busy); /* the next scan is not due yet */
    u = (struct usage){0};
    usage_init(&u, dir, 0);
    usage_tick(&u, &loop, false);
    assert_false(u.busy);
    assert_int_equal(usage_room(&u, 100 * MIB), 100 * MIB);
    assert_int_equal(uv_loop_close(&loop), 0);
}
