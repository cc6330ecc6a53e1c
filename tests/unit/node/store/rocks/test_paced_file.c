/* test_paced_file.c - writing a file to disk in pieces. */
#include "tests/unit/node/store/fixture.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/store/rocks/paced_file.h"

enum { SIZE = 100000, PIECE = 30000 };

struct place {
    char dir[64], path[80];
};

static void place_make(struct place *at)
{
    snprintf(at->dir, sizeof at->dir, "/var/tmp/coat-piecewise-XXXXXX");
    assert_non_null(mkdtemp(at->dir));
    snprintf(at->path, sizeof at->path, "%s/file", at->dir);
}

static void place_remove(const struct place *at)
{
    unlink(at->path);
    assert_int_equal(rmdir(at->dir), 0);
}

static off_t size_of(const char *path)
{
    struct stat st;

    assert_int_equal(stat(path, &st), 0);
    return st.st_size;
}

/* Breaks if a flushed file is incomplete, or a large value is written in one
 * burst. */
TEST(what_is_written_comes_in_pieces_and_whole)
{
    static uint8_t wrote[2 * SIZE], got[2 * SIZE];
    struct paced_file p;
    struct place at;
    bool more;
    int fd;

    for (size_t i = 0; i < sizeof wrote; i++)
        wrote[i] = (uint8_t)(i * 7 + i / 251);
    place_make(&at);
    assert_true(paced_file_open(&p, at.path));
    fd = open(p.name, O_WRONLY | O_CREAT | O_TRUNC, 0644);
    assert_true(fd >= 0);
    assert_int_equal(write(fd, wrote, SIZE), SIZE);
    for (off_t n = PIECE; n < SIZE; n += PIECE) {
        assert_true(paced_file_send(&p, PIECE, &more));
        assert_true(more);
        assert_int_equal(size_of(at.path), n);
    }
    assert_true(paced_file_send(&p, PIECE, &more));
    assert_false(more);
    assert_true(paced_file_send(&p, PIECE, &more)); /* nothing left to send */
    assert_int_equal(size_of(at.path), SIZE);
    assert_int_equal(write(fd, wrote + SIZE, SIZE), SIZE);
    assert_true(paced_file_send(&p, sizeof wrote, &more));
    assert_false(more);
    assert_true(paced_file_sync(&p));
    close(fd);
    paced_file_close(&p);
    paced_file_close(&p);
    fd = open(at.path, O_RDONLY);
    assert_int_equal(read(fd, got, sizeof got), sizeof got);
    assert_memory_equal(got, wrote, sizeof got);
    close(fd);
    place_remove(&at);
}

/* Would break: memory grows by a whole table for each flush. */
TEST(what_has_been_sent_leaves_memory)
{
    static const uint8_t bytes[1 << 20] = {1};
    struct paced_file p;
    struct place at;
    struct stat st;
    bool more;
    int fd;

    place_make(&at);
    assert_true(paced_file_open(&p, at.path));
    fd = open(p.name, O_WRONLY);
    assert_int_equal(write(fd, bytes, sizeof bytes), sizeof bytes);
    assert_int_equal(fstat(fd, &st), 0);
    assert_true(st.st_blocks > 0);
    assert_true(paced_file_send(&p, sizeof bytes, &more));
    assert_int_equal(fstat(fd, &st), 0);
    assert_int_equal(st.st_blocks, 0);
    close(fd);
    paced_file_close(&p);
    place_remove(&at);
}

TEST(a_file_that_cannot_be_made_is_told_by_its_error)
{
    struct paced_file p;

    assert_false(paced_file_open(&p, "/var/tmp/coat-there-is-none/file"));
    assert_int_equal(errno, ENOENT);
    paced_file_close(&p);
}

/* Breaks if a flush on a full disk treats its file as complete. */
TEST(a_full_disk_is_told_by_its_error)
{
    struct paced_file p;
    struct place at;
    bool more;
    int fd;

    place_make(&at);
    assert_true(paced_file_open(&p, at.path));
    /* Swap the descriptor instead of passing /dev/full as the path, which would
     * be unlinked. */
    fd = open("/dev/full", O_WRONLY);
    assert_int_equal(dup2(fd, p.file), p.file);
    close(fd);
    fd = open(p.name, O_WRONLY);
    assert_int_equal(write(fd, "value", 5), 5);
    assert_false(paced_file_send(&p, SIZE, &more));
    assert_int_equal(errno, ENOSPC);
    close(fd);
    paced_file_close(&p);
    place_remove(&at);
}
