/* test_spill_file.c - blocks in the file, with the real jemalloc. */
#include "node/shell/resources/memory/spill_file.h"

#include <jemalloc/jemalloc.h>
#include <linux/magic.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/vfs.h>

#include "tests/unit/node/shell/scratch.h"

#define MIB ((size_t)1 << 20)

/* Returns the disk space of the process's spill file. */
static size_t disk_bytes(void)
{
    for (int fd = 3; fd < 64; fd++) {
        struct stat st;
        if (!fstat(fd, &st) && S_ISREG(st.st_mode) && !st.st_nlink)
            return (size_t)st.st_blocks * 512;
    }
    return 0;
}

static void purge(void)
{
    char name[64];

    snprintf(name, sizeof name, "arena.%d.purge", MALLCTL_ARENAS_ALL);
    assert_int_equal(mallctl(name, NULL, NULL, NULL, 0), 0);
}

static void use_file(const char *dir)
{
    uint8_t *block = memset(xmalloc(MIB), 7, MIB);

    block = spill_file_allocate(block, 16 * MIB);
    assert_non_null(block);
    assert_int_equal(block[0] & block[MIB - 1], 7);
    assert_false(file_exists(path_of(dir, "spill")));
    assert_in_range(disk_bytes(), 16 * MIB, 24 * MIB);
    assert_false(spill_file_has_arena(0));

    /* Without space, the old block stays valid. */
    assert_true(spill_file_start(dir, UINT64_MAX / 2));
    assert_null(spill_file_allocate(block, 64 * MIB));
    assert_int_equal(block[0], 7);
    assert_true(spill_file_start(dir, 0));
    block = spill_file_allocate(block, 64 * MIB);
    assert_non_null(block);
    assert_int_equal(block[MIB - 1], 7);

    free(block);
    purge();
    assert_true(disk_bytes() < 4 * MIB);
}

TEST(blocks_hold_disk_space_until_they_are_freed)
{
    char dir[SCRATCH_PATH];
    struct statfs fs;

    scratch_make(dir);
    assert_true(spill_file_start(path_of(dir, "absent"), 0));
    assert_null(spill_file_allocate(NULL, 100));
    assert_true(spill_file_start(dir, 0));
    assert_int_equal(statfs(dir, &fs), 0);
    if (fs.f_type == TMPFS_MAGIC)
        assert_null(spill_file_allocate(NULL, 100));
    else
        use_file(dir);
    scratch_remove(dir);
}
