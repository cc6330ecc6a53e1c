/* read_depth.c - counts how many reads a process has in flight at once.
 *
 * Loaded with LD_PRELOAD. READ_DEPTH_FILE names a file with a struct counts,
 * which a test shares. While `wanted` is set, each pread() sleeps like one from
 * a disk, and waits a while for that many reads to be in flight. */
/* NOLINTBEGIN(clang-diagnostic-reserved-*) */
#undef _FORTIFY_SOURCE /* it would define its own pread() */
#undef _FILE_OFFSET_BITS
/* NOLINTEND(clang-diagnostic-reserved-*) */

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/futex.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { WAIT_MS = 100 };

static struct counts {
    atomic_uint wanted, peak, in_flight;
} *counts;

__attribute__((constructor)) static void attach(void)
{
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread so far */
    const char *path = getenv("READ_DEPTH_FILE");
    int fd = path ? open(path, O_RDWR) : -1;

    if (fd < 0)
        abort();
    counts =
        mmap(NULL, sizeof *counts, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (counts == MAP_FAILED)
        abort();
    close(fd);
}

/* Sleeps until enough reads are in flight. It must not poll: a node runs fewer
 * reads at once when each costs much CPU time. */
static void await_depth(void)
{
    const struct timespec wait = {.tv_nsec = WAIT_MS * 1000000L};
    unsigned peak;

    while ((peak = counts->peak) < counts->wanted)
        if (syscall(SYS_futex, &counts->peak, FUTEX_WAIT, peak, &wait) < 0 &&
            errno == ETIMEDOUT)
            return;
    syscall(SYS_futex, &counts->peak, FUTEX_WAKE, INT_MAX);
}

__attribute__((visibility("default"))) ssize_t pread(int fd, void *to,
                                                     size_t size, off_t at)
{
    if (counts && counts->wanted) {
        unsigned n = ++counts->in_flight, peak = counts->peak;
        while (peak < n &&
               !atomic_compare_exchange_weak(&counts->peak, &peak, n))
            continue;
        usleep(1000);
        await_depth();
        counts->in_flight--;
    }
    return syscall(SYS_pread64, fd, to, size, at);
}
