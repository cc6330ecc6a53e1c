/* read_depth.c - counts how many reads a process has in flight at once.
 *
 * Loaded with LD_PRELOAD. READ_DEPTH_FILE names a file with a struct counts,
 * which a test shares. While `wanted` is set, each pread() sleeps like one from
 * a disk, and waits a while for that many reads to be in flight. */
/* NOLINTBEGIN(clang-diagnostic-reserved-*) */
#undef _FORTIFY_SOURCE /* it would define its own pread() */
#undef _FILE_OFFSET_BITS
/* NOLINTEND(clang-diagnostic-reserved-*) */

#include <fcntl.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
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

__attribute__((visibility("default"))) ssize_t pread(int fd, void *to,
                                                     size_t size, off_t at)
{
    if (counts && counts->wanted) {
        unsigned n = ++counts->in_flight, peak = counts->peak, ms = 0;
        while (peak < n &&
               !atomic_compare_exchange_weak(&counts->peak, &peak, n))
            continue;
        do
            usleep(1000);
        while (++ms < WAIT_MS && counts->peak < counts->wanted);
        counts->in_flight--;
    }
    return syscall(SYS_pread64, fd, to, size, at);
}
