/* walfiles.c - the log's segment files: made, renamed, removed.
 *
 * Segments are named by their number in 16 hexadecimal digits and ".seg". A
 * file being made has ".new" behind that. What has a segment's name is never
 * replaced. */
#include "node/shell/wal/walfiles.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/shell/datadir/datadir.h"
#include "node/shell/failpoint.h"
#include "node/shell/loop.h"

enum { PATH_SIZE = 4300, ZERO_BYTES = 4 << 20 };

static void segment_path(const char *dir, uint64_t segment, char *path)
{
    snprintf(path, PATH_SIZE, "%s/%016" PRIx64 ".seg", dir, segment);
}

int walfiles_descriptor(const char *dir, uint64_t segment, bool write)
{
    char path[PATH_SIZE];

    segment_path(dir, segment, path);
    return open(path, (write ? O_RDWR : O_RDONLY) | O_CLOEXEC);
}

void walfiles_direct(int fd)
{
    int flags = fcntl(fd, F_GETFL);

    if (flags >= 0)
        (void)fcntl(fd, F_SETFL, flags | O_DIRECT); /* or it stays as it is */
}

/* A read or write has failed. Is it worth another try? */
static bool again(int fd)
{
    int error = errno, flags;
    bool cached;

    if (error != EINVAL)
        return error == EINTR;
    flags = fcntl(fd, F_GETFL);
    cached = flags >= 0 && flags & O_DIRECT &&
             !fcntl(fd, F_SETFL, flags & ~O_DIRECT);
    errno = error;
    return cached;
}

ssize_t walfiles_write(int fd, const void *data, size_t size, uint64_t at)
{
    ssize_t n;

    do
        n = pwrite(fd, data, size, (off_t)at);
    while (n < 0 && again(fd));
    return n;
}

ssize_t walfiles_read(int fd, void *data, size_t size, uint64_t at)
{
    ssize_t n;

    do
        n = pread(fd, data, size, (off_t)at);
    while (n < 0 && again(fd));
    return n;
}

/* Says why in `error`, which may be NULL. */
static enum status failed(const char *what, const char *path, char *error)
{
    int e = errno;

    if (error)
        snprintf(error, DATADIR_ERROR_SIZE, "cannot %s %.400s: %s", what, path,
                 strerror(e));
    return e == ENOSPC || e == EDQUOT ? STATUS_DISK_FULL : STATUS_IO_ERROR;
}

static enum status sync_folder(const char *dir, char *error)
{
    return dir_sync(dir) == STATUS_OK ? STATUS_OK
                                      : failed("sync", dir, error);
}

/* In small synced pieces: one sync of the whole file would hold up the syncs of
 * the log itself, which share the file system's journal, for half a second; and
 * they feel each of 4 MiB. */
static enum status fill_zeros(int fd, struct segment_size size,
                              const char *path, walfiles_pace *pace, void *arg,
                              char *error)
{
    /* Never written: the kernel has one page of zeros for all of it. */
    void *zeros =
        mmap(NULL, ZERO_BYTES, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    uint32_t bytes = size.bytes;
    enum status st = STATUS_OK;

    if (zeros == MAP_FAILED)
        return failed("fill", path, error);
    walfiles_direct(fd);
    if (fallocate(fd, 0, 0, bytes)) { /* unsupported: only zeros allocate */
        if (errno == ENOSPC)
            st = failed("allocate", path, error);
    } else if (size.fill) {
        bytes = MIN_OF(bytes, size.fill);
    }
    for (uint32_t done = 0; done < bytes && st == STATUS_OK;) {
        uint32_t most = pace ? pace(arg, bytes - done) : ZERO_BYTES;
        uint32_t part = MIN_OF(bytes - done, MIN_OF(most, ZERO_BYTES));
        ssize_t n = walfiles_write(fd, zeros, part, done);
        if (n <= 0 || fdatasync(fd))
            st = failed("fill", path, error);
        else
            done += (uint32_t)n;
        if (done > bytes / 2 && done <= bytes / 2 + part &&
            FAILPOINT(SEGMENT_FILL_HALF))
            st = failed("fill", path, error);
    }
    munmap(zeros, ZERO_BYTES);
    return st;
}

/* Rename, unless something has that name: then EEXIST. */
static int rename_fresh(const char *from, const char *to)
{
    struct stat st;

    if (!renameat2(AT_FDCWD, from, AT_FDCWD, to, RENAME_NOREPLACE))
        return 0;
    if (errno != EINVAL && errno != ENOSYS)
        return -1;
    /* The file system cannot do it at once. Nobody else makes files here. */
    if (!lstat(to, &st))
        errno = EEXIST;
    return errno == ENOENT ? rename(from, to) : -1;
}

static enum status make_new(const char *dir, const char *path,
                            struct segment_size size, walfiles_pace *pace,
                            void *arg, char *error)
{
    char temp[PATH_SIZE + 8];
    enum status st;
    int fd;

    snprintf(temp, sizeof temp, "%s.new", path);
    if (FAILPOINT(SEGMENT_CREATE_BEFORE))
        return failed("create", temp, error);
    fd = open(temp, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0)
        return failed("create", temp, error);
    st = fill_zeros(fd, size, temp, pace, arg, error);
    if (st == STATUS_OK && (FAILPOINT(SEGMENT_FILLED) || fsync(fd)))
        st = failed("fsync", temp, error);
    close(fd);
    if (st == STATUS_OK &&
        (FAILPOINT(SEGMENT_SYNCED) || rename_fresh(temp, path)))
        st = failed("rename", temp, error);
    if (st != STATUS_OK) {
        unlink(temp);
        return st;
    }
    if (FAILPOINT(SEGMENT_RENAMED))
        st = failed("sync", dir, error);
    else
        st = sync_folder(dir, error);
    /* The next try needs the name. */
    if (st != STATUS_OK && unlink(path) && errno != ENOENT)
        node_die("log_directory_not_synced", dir);
    FAILPOINT_PASS(SEGMENT_CREATED);
    return st;
}

/* The folder is opened first: behind the new name nothing may fail. */
static enum status recycle(const char *dir, const char *from, const char *path,
                           char *error)
{
    int folder = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    enum status st = STATUS_OK;

    if (folder < 0)
        return failed("open", dir, error);
    if (FAILPOINT(SEGMENT_RECYCLE_BEFORE) || rename_fresh(from, path)) {
        st = failed("recycle", from, error);
    } else {
        FAILPOINT_PASS(SEGMENT_RECYCLE_RENAMED);
        if (fsync(folder))
            node_die("log_directory_not_synced", dir);
        FAILPOINT_PASS(SEGMENT_RECYCLED);
    }
    close(folder);
    return st;
}

enum status walfiles_create(const char *dir, uint64_t segment,
                            uint64_t recycle_from, struct segment_size size,
                            walfiles_pace *pace, void *arg, char *error)
{
    char path[PATH_SIZE], from[PATH_SIZE];
    struct stat st;

    segment_path(dir, segment, path);
    if (!recycle_from)
        return make_new(dir, path, size, pace, arg, error);
    segment_path(dir, recycle_from, from);
    if (!stat(from, &st) && st.st_size == (off_t)size.bytes)
        return recycle(dir, from, path, error);
    if (unlink(from) && errno != ENOENT)
        return failed("remove", from, error);
    return make_new(dir, path, size, pace, arg, error);
}

enum status walfiles_remove(const char *dir, uint64_t segment, char *error)
{
    char path[PATH_SIZE];

    segment_path(dir, segment, path);
    if (FAILPOINT(SEGMENT_REMOVE_BEFORE) ||
        (unlink(path) && errno != ENOENT))
        return failed("remove", path, error);
    if (FAILPOINT(SEGMENT_REMOVED))
        return failed("sync", dir, error);
    return sync_folder(dir, error);
}
