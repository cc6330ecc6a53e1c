/* failing_disk.c - makes a process's syncs, reads, writes and opens fail, but
 * changes no byte. Loaded with LD_PRELOAD by failures/test_disk_errors.py.
 *
 * FAILING_PATH   only paths that contain this are affected
 * FAILING_CALLS  some of the words sync, read, write and open
 * FAILING_FLAG   calls fail while this file exists
 * FAILING_NTH    in addition, only the call with this number fails; from 1 */
/* NOLINTNEXTLINE(clang-diagnostic-reserved-*): it would rename pread() */
#undef _FILE_OFFSET_BITS
/* NOLINTNEXTLINE(clang-diagnostic-reserved-*): it would define open() */
#undef _FORTIFY_SOURCE

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#define EXPORT __attribute__((visibility("default")))
#define ALSO(name) __attribute__((alias(#name)))

static bool has(const char *text, const char *part)
{
    return text && part && strstr(text, part);
}

static bool fails_at(const char *call, const char *path)
{
    static atomic_long calls;
    const char *flag = getenv("FAILING_FLAG"), *nth = getenv("FAILING_NTH");
    int before = errno;

    /* Debian's RocksDB aborts if it cannot write its own diagnostics. */
    if (!has(getenv("FAILING_CALLS"), call) || has(path, "/LOG") ||
        !has(path, getenv("FAILING_PATH")) || !flag || access(flag, F_OK) ||
        (nth && ++calls != strtol(nth, NULL, 10))) {
        errno = before;
        return false;
    }
    dprintf(STDERR_FILENO, "failing_disk: %s %s\n", call, path);
    errno = EIO;
    return true;
}

static bool fails(const char *call, int fd)
{
    char link[40], path[PATH_MAX] = "";

    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    return readlink(link, path, sizeof path - 1) > 0 && fails_at(call, path);
}

EXPORT int fsync(int fd)
{
    return fails("sync", fd) ? -1 : (int)syscall(SYS_fsync, fd);
}

EXPORT int fdatasync(int fd)
{
    return fails("sync", fd) ? -1 : (int)syscall(SYS_fdatasync, fd);
}

EXPORT ssize_t read(int fd, void *to, size_t n)
{
    return fails("read", fd) ? -1 : syscall(SYS_read, fd, to, n);
}

EXPORT ssize_t pread(int fd, void *to, size_t n, off_t at)
{
    return fails("read", fd) ? -1 : syscall(SYS_pread64, fd, to, n, at);
}
EXPORT ssize_t pread64(int fd, void *to, size_t n, off_t at) ALSO(pread);

/* RocksDB reads its manifest with this. The C library's own read cannot be
 * replaced, but fails on a directory. */
#undef fread_unlocked
EXPORT size_t fread_unlocked(void *to, size_t size, size_t n, FILE *f)
{
    if (fails("read", fileno(f))) {
        int dir = open("/", O_RDONLY | O_CLOEXEC);
        dup2(dir, fileno(f));
        close(dir);
    }
    return fread(to, size, n, f);
}

EXPORT ssize_t write(int fd, const void *from, size_t n)
{
    return fails("write", fd) ? -1 : syscall(SYS_write, fd, from, n);
}

EXPORT ssize_t pwrite(int fd, const void *from, size_t n, off_t at)
{
    return fails("write", fd) ? -1 : syscall(SYS_pwrite64, fd, from, n, at);
}
EXPORT ssize_t pwrite64(int fd, const void *from, size_t n, off_t at)
    ALSO(pwrite);

EXPORT int open(const char *path, int flags, ...)
{
    unsigned mode = 0;
    va_list more;

    va_start(more, flags);
    if (flags & O_CREAT || (flags & O_TMPFILE) == O_TMPFILE)
        mode = va_arg(more, unsigned);
    va_end(more);
    return fails_at("open", path)
               ? -1
               : (int)syscall(SYS_openat, AT_FDCWD, path, flags, mode);
}
EXPORT int open64(const char *path, int flags, ...) ALSO(open);
