/* slow_disk.c - makes a process's files behave like a cloud volume.
 *
 * Loaded with LD_PRELOAD. A sync only sleeps, and O_DIRECT is dropped, so that
 * the real disk adds no noise. NOTHING IS DURABLE: use it for benchmarks only.
 *
 * SLOW_DISK_SYNC_US  the time of a sync
 * SLOW_DISK_IOPS     writes per second, of at most 256 KiB each; 0: no limit
 * SLOW_DISK_MB_S     megabytes written per second; 0: no limit
 *
 * The limits cover all files that the process opens with open(). */
/* NOLINTBEGIN(clang-diagnostic-reserved-*) */
#undef _FORTIFY_SOURCE /* it would define its own open() */
#undef _FILE_OFFSET_BITS
/* NOLINTEND(clang-diagnostic-reserved-*) */

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "proto/base/macros.h"

#define REPLACES __attribute__((visibility("default")))
#define SAME_AS(name) __attribute__((alias(#name)))

enum {
    FILES_MAX = 65536,
    OPERATION_BYTES = 256 << 10,
    BURST_US = 10000, /* maximum burst credit of an idle volume */
    SECOND_US = 1000000,
};

static uint64_t sync_us, iops, mb_s;
static _Atomic uint64_t busy_until_us;
static atomic_bool is_file[FILES_MAX];

static uint64_t setting(const char *name)
{
    const char *text = secure_getenv(name);

    return text ? strtoull(text, NULL, 10) : 0;
}

__attribute__((constructor)) static void read_settings(void)
{
    sync_us = setting("SLOW_DISK_SYNC_US");
    iops = setting("SLOW_DISK_IOPS");
    mb_s = setting("SLOW_DISK_MB_S");
}

/* Sleeps without timer slack, which is 1 s on threads that open a store. */
static void sleep_exactly(uint64_t us)
{
    struct timespec left = {(time_t)(us / SECOND_US),
                            (long)(us % SECOND_US) * 1000};
    long slack = prctl(PR_GET_TIMERSLACK);

    prctl(PR_SET_TIMERSLACK, 1L);
    while (nanosleep(&left, &left) && errno == EINTR)
        continue;
    prctl(PR_SET_TIMERSLACK, slack);
}

static void wait_for_volume(uint64_t bytes)
{
    uint64_t operations = (bytes + OPERATION_BYTES - 1) / OPERATION_BYTES;
    uint64_t us = MAX_OF(iops ? operations * SECOND_US / iops : 0,
                         mb_s ? bytes / mb_s : 0);
    uint64_t before = busy_until_us, now, end;
    struct timespec t;

    clock_gettime(CLOCK_MONOTONIC, &t);
    now = (uint64_t)t.tv_sec * SECOND_US + (uint64_t)t.tv_nsec / 1000;
    do
        end = MAX_OF(before, now - BURST_US) + us;
    while (!atomic_compare_exchange_weak(&busy_until_us, &before, end));
    if (end > now)
        sleep_exactly(end - now);
}

static ssize_t written(int fd, ssize_t bytes)
{
    if (bytes > 0 && fd < FILES_MAX && is_file[fd])
        wait_for_volume((uint64_t)bytes);
    return bytes;
}

static int mark(int fd, bool file)
{
    if (fd >= 0 && fd < FILES_MAX)
        is_file[fd] = file;
    return fd;
}

REPLACES int open(const char *path, int flags, ...)
{
    va_list more;
    long fd;

    va_start(more, flags);
    fd = syscall(SYS_openat, AT_FDCWD, path, flags & ~O_DIRECT,
                 va_arg(more, int));
    va_end(more);
    return mark((int)fd, (flags & O_ACCMODE) != O_RDONLY);
}

REPLACES int close(int fd)
{
    return (int)syscall(SYS_close, mark(fd, false));
}

REPLACES int fcntl(int fd, int command, ...)
{
    va_list more;
    long argument;

    va_start(more, command);
    argument = va_arg(more, long);
    va_end(more);
    return (int)syscall(SYS_fcntl, fd, command,
                        command == F_SETFL ? argument & ~O_DIRECT : argument);
}

REPLACES ssize_t write(int fd, const void *data, size_t size)
{
    return written(fd, syscall(SYS_write, fd, data, size));
}

REPLACES ssize_t pwrite(int fd, const void *data, size_t size, off_t at)
{
    return written(fd, syscall(SYS_pwrite64, fd, data, size, at));
}

REPLACES int fsync(int fd UNUSED)
{
    sleep_exactly(sync_us);
    return 0;
}

REPLACES int sync_file_range(int fd UNUSED, off64_t at UNUSED,
                             off64_t size UNUSED, unsigned flags UNUSED)
{
    return 0;
}

REPLACES int fdatasync(int) SAME_AS(fsync);
REPLACES int open64(const char *, int, ...) SAME_AS(open);
REPLACES int fcntl64(int, int, ...) SAME_AS(fcntl);
REPLACES ssize_t pwrite64(int, const void *, size_t, off64_t) SAME_AS(pwrite);
