/* test_walfiles.c - segment files are made whole, and replace nothing. */
#include "tests/unit/node/shell/bare.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

enum { BYTES = 3 * 1024 * 1024 + 4096 };

static const char *segment_of(const char *dir, uint64_t segment)
{
    char name[64];

    snprintf(name, sizeof name, "%016lx.seg", (unsigned long)segment);
    return path_of(dir, name);
}

static void must_be_zeros(const char *path, long size)
{
    struct buf b;

    assert_int_equal(file_size(path), size);
    file_get(path, &b);
    for (size_t i = 0; i < b.size; i++)
        assert_int_equal(b.data[i], 0);
    buf_release(&b);
}

static ino_t inode_of(const char *path)
{
    struct stat st;

    assert_int_equal(stat(path, &st), 0);
    return st.st_ino;
}

/* ---- making and removing ---- */

static enum status create(const char *dir, uint64_t segment,
                          uint64_t recycle_from, uint32_t bytes)
{
    return walfiles_create(dir, segment, recycle_from,
                           (struct segment_size){bytes}, NULL, NULL, NULL);
}

#define FIXTURE_TEST(f) TEST_WITH(f, scratch_setup, scratch_teardown)

/* Would break: a segment that is not zeros to its end could hold old batches
 * of another file; a sparse one could meet a full disk in the middle. */
FIXTURE_TEST(new_segments_are_zeros_to_their_end)
{
    const char *path = segment_of(*state, 0x1f);
    struct stat st;

    /* what an interrupted try left, larger than what is wanted */
    file_put(path_of(*state, "000000000000001f.seg.new"), slice_str("old"));
    assert_int_equal(create(*state, 0x1f, 0, BYTES), STATUS_OK);
    must_be_zeros(path, BYTES);
    assert_int_equal(stat(path, &st), 0);
    assert_true((long)st.st_blocks * 512 >= BYTES);
    assert_int_equal(dir_count(*state, ""), 1);
}

struct pacing {
    uint32_t piece, left;
    unsigned asked;
};

static uint32_t pace(void *arg, uint32_t left)
{
    struct pacing *p = arg;

    assert_int_equal(left, p->left);
    p->left -= MIN_OF(left, p->piece);
    p->asked++;
    return p->piece;
}

/* Would break: whoever has time fills 4 MiB at once all the same, and whoever
 * has none stops for each of many pieces. */
FIXTURE_TEST(a_segment_is_made_in_pieces_as_large_as_asked_for)
{
    struct pacing small = {.piece = 512 * 1024, .left = BYTES};
    struct pacing large = {.piece = UINT32_MAX, .left = BYTES};
    struct segment_size size = {BYTES};

    assert_int_equal(walfiles_create(*state, 1, 0, size, pace, &small, NULL),
                     STATUS_OK);
    must_be_zeros(segment_of(*state, 1), BYTES);
    assert_int_equal(small.asked, 7);
    assert_int_equal(walfiles_create(*state, 2, 0, size, pace, &large, NULL),
                     STATUS_OK);
    must_be_zeros(segment_of(*state, 2), BYTES);
    assert_int_equal(large.asked, 1);
}

/* Would break: the part that is not filled is missing, or has no space on the
 * disk; or a fill above the segment's size makes the file longer. */
FIXTURE_TEST(a_partly_filled_segment_has_all_its_space)
{
    struct pacing one = {.piece = UINT32_MAX, .left = 1 << 20};
    struct segment_size part = {BYTES, 1 << 20}, more = {BYTES, 2 * BYTES};
    struct stat st;

    assert_int_equal(walfiles_create(*state, 1, 0, part, pace, &one, NULL),
                     STATUS_OK);
    assert_int_equal(one.asked, 1);
    must_be_zeros(segment_of(*state, 1), BYTES);
    assert_int_equal(stat(segment_of(*state, 1), &st), 0);
    assert_true((long)st.st_blocks * 512 >= BYTES);
    assert_int_equal(walfiles_create(*state, 2, 0, more, NULL, NULL, NULL),
                     STATUS_OK);
    must_be_zeros(segment_of(*state, 2), BYTES);
}

/* Would break: on a full disk nothing could be made of what is there. */
FIXTURE_TEST(recycled_segments_are_renamed_not_copied)
{
    const char *old = segment_of(*state, 1), *path = segment_of(*state, 9);
    ino_t inode;

    assert_int_equal(create(*state, 1, 0, BYTES), STATUS_OK);
    file_flip(old, 5000);
    inode = inode_of(old);
    assert_int_equal(create(*state, 9, 1, BYTES), STATUS_OK);
    assert_false(file_exists(old));
    assert_int_equal(inode_of(path), inode);
    assert_int_equal(file_size(path), BYTES);
}

/* Would break: a changed --segment-mib would leave segments that end before
 * the log thinks they do. */
FIXTURE_TEST(segments_of_another_size_are_made_anew)
{
    const char *old = segment_of(*state, 1);

    assert_int_equal(create(*state, 1, 0, BYTES - 4096), STATUS_OK);
    file_flip(old, 5000);
    assert_int_equal(create(*state, 2, 1, BYTES), STATUS_OK);
    assert_false(file_exists(old));
    must_be_zeros(segment_of(*state, 2), BYTES);
    /* and what should be recycled may be gone altogether */
    assert_int_equal(create(*state, 3, 1, BYTES), STATUS_OK);
    must_be_zeros(segment_of(*state, 3), BYTES);
    assert_int_equal(dir_count(*state, ""), 2);
}

/* Would break: a segment that could only be made in part would count as one,
 * or its rest would fill the disk for ever. */
FIXTURE_TEST(failed_creation_leaves_nothing)
{
    struct rlimit l = {100000, 100000};
    pid_t pid;
    int how;

    assert_int_equal(create(path_of(*state, "no"), 1, 0, BYTES),
                     STATUS_IO_ERROR);
    pid = fork();
    assert_true(pid >= 0);
    if (!pid) {
        signal(SIGXFSZ, SIG_IGN);
        setrlimit(RLIMIT_FSIZE, &l);
        _exit(create(*state, 1, 0, BYTES));
    }
    assert_int_equal(waitpid(pid, &how, 0), pid);
    assert_true(WIFEXITED(how));
    assert_int_equal(WEXITSTATUS(how), STATUS_IO_ERROR);
    assert_int_equal(dir_count(*state, ""), 0);
}

/* Broken: the folder could not be opened to be synced, and the node ended. */
FIXTURE_TEST(without_files_nothing_is_recycled)
{
    enum status st;

    assert_int_equal(create(*state, 1, 0, 65536), STATUS_OK);
    no_files(true);
    st = create(*state, 2, 1, 65536);
    no_files(false);
    assert_int_equal(st, STATUS_IO_ERROR);
    assert_true(file_exists(segment_of(*state, 1)));
    assert_int_equal(create(*state, 2, 1, 65536), STATUS_OK);
}

static bool folder_fails;

int fsync(int fd)
{
    struct stat st;

    if (!folder_fails || fstat(fd, &st) || !S_ISDIR(st.st_mode))
        return (int)syscall(SYS_fsync, fd);
    errno = EIO;
    return -1;
}

int unlink(const char *path)
{
    if (!folder_fails)
        return unlinkat(AT_FDCWD, path, 0);
    errno = EIO;
    return -1;
}

/* Broken: no later try got the name, and the node said for ever that its disk
 * was full. */
FIXTURE_TEST(a_name_that_neither_lasts_nor_goes_ends_the_node)
{
    pid_t pid = fork();
    int how;

    assert_true(pid >= 0);
    if (!pid) {
        folder_fails = true;
        (void)create(*state, 1, 0, 65536);
        _exit(0);
    }
    assert_int_equal(waitpid(pid, &how, 0), pid);
    assert_true(WIFEXITED(how));
    assert_int_equal(WEXITSTATUS(how), 1);
}

/* Would break: a segment that recovery was not told of, with all that was
 * acknowledged in it, would be gone. */
FIXTURE_TEST(a_segment_that_exists_is_never_replaced)
{
    const char *path = segment_of(*state, 5);

    assert_int_equal(create(*state, 1, 0, 65536), STATUS_OK);
    file_put(path, slice_str("acknowledged"));
    assert_int_equal(create(*state, 5, 0, 65536), STATUS_IO_ERROR);
    assert_int_equal(create(*state, 5, 1, 65536), STATUS_IO_ERROR);
    assert_int_equal(file_size(path), 12);
    assert_int_equal(file_size(segment_of(*state, 1)), 65536);
    assert_int_equal(dir_count(*state, ""), 2);
}

/* Would break: removing again, after a stop that came in between. */
FIXTURE_TEST(removing_is_repeatable)
{
    char error[DATADIR_ERROR_SIZE];

    assert_int_equal(create(*state, 7, 0, 65536), STATUS_OK);
    assert_int_equal(create(*state, 8, 0, 65536), STATUS_OK);
    assert_int_equal(walfiles_remove(*state, 7, NULL), STATUS_OK);
    assert_int_equal(walfiles_remove(*state, 7, NULL), STATUS_OK);
    assert_false(file_exists(segment_of(*state, 7)));
    assert_true(file_exists(segment_of(*state, 8)));
    assert_int_equal(mkdir(segment_of(*state, 9), 0700), 0);
    assert_int_equal(walfiles_remove(*state, 9, error), STATUS_IO_ERROR);
    must_say(error, "cannot remove");
    must_say(error, "0000000000000009.seg: Is a directory");
}

/* Would break: a reader that could write, a writer that could not. */
FIXTURE_TEST(descriptors_are_for_what_was_asked)
{
    int fd;

    assert_int_equal(walfiles_descriptor(*state, 1, true), -1);
    assert_int_equal(create(*state, 1, 0, 65536), STATUS_OK);
    fd = walfiles_descriptor(*state, 1, false);
    assert_true(fd >= 0);
    assert_int_equal(pwrite(fd, "x", 1, 0), -1);
    assert_int_equal(fcntl(fd, F_GETFD), FD_CLOEXEC);
    close(fd);
    fd = walfiles_descriptor(*state, 1, true);
    assert_int_equal(pwrite(fd, "x", 1, 0), 1);
    close(fd);
}

/* ---- past the cache ---- */

/* Would break: a follower is sent the zeros that the cache had before. */
FIXTURE_TEST(what_is_written_directly_is_read_through_the_cache)
{
    static _Alignas(WAL_BLOCK) uint8_t block[WAL_BLOCK], back[2 * WAL_BLOCK];
    int fd, cached, flags;

    assert_int_equal(create(*state, 1, 0, BYTES), STATUS_OK);
    fd = walfiles_descriptor(*state, 1, true);
    cached = walfiles_descriptor(*state, 1, false);
    walfiles_direct(fd);
    flags = fcntl(fd, F_GETFL);
    for (int fill = 1; fill < 4; fill++) {
        memset(block, fill, sizeof block);
        assert_int_equal(
            walfiles_write(fd, block, WAL_BLOCK, BYTES - WAL_BLOCK), WAL_BLOCK);
        assert_int_equal(pread(cached, back, WAL_BLOCK, BYTES - WAL_BLOCK),
                         WAL_BLOCK);
        assert_memory_equal(back, block, WAL_BLOCK);
    }
    memset(back, 0, sizeof back);
    assert_int_equal(walfiles_read(fd, back, sizeof back, BYTES - WAL_BLOCK),
                     WAL_BLOCK);
    assert_memory_equal(back, block, WAL_BLOCK);
    assert_int_equal(walfiles_read(fd, back, sizeof back, BYTES), 0);
    assert_int_equal(fcntl(fd, F_GETFL), flags);
    close(cached);
    close(fd);
}

/* Would break: a node dies of a disk whose blocks are larger than the log's. */
FIXTURE_TEST(what_cannot_be_direct_goes_through_the_cache)
{
    char back[3];
    int fd;

    assert_int_equal(create(*state, 1, 0, BYTES), STATUS_OK);
    fd = walfiles_descriptor(*state, 1, true);
    walfiles_direct(fd);
    assert_int_equal(walfiles_write(fd, "odd", 3, 5), 3);
    walfiles_direct(fd);
    assert_int_equal(walfiles_read(fd, back, 3, 5), 3);
    assert_memory_equal(back, "odd", 3);
    close(fd);
}

/* Would break: an error that the cache does not cure is tried for ever. */
FIXTURE_TEST(errors_of_reads_and_writes_are_told)
{
    char back[1];
    int fd;

    assert_int_equal(create(*state, 1, 0, BYTES), STATUS_OK);
    fd = walfiles_descriptor(*state, 1, false);
    walfiles_direct(fd);
    assert_int_equal(walfiles_write(fd, "x", 1, 0), -1);
    assert_int_equal(errno, EBADF);
    assert_int_equal(walfiles_read(fd, back, 1, UINT64_MAX), -1);
    assert_int_equal(errno, EINVAL);
    close(fd);
}
