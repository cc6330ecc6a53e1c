/* driven_clock.c - lets a benchmark set all clocks of a process.
 *
 * Loaded with LD_PRELOAD. DRIVEN_CLOCK names a file that holds the time in
 * nanoseconds, as one uint64_t. */
#include <fcntl.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

#include "proto/base/macros.h"

enum { SECOND_NS = 1000000000 };

static _Atomic uint64_t *now_ns;

__attribute__((constructor)) static void map_clock(void)
{
    const char *path = secure_getenv("DRIVEN_CLOCK");
    int fd = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;

    now_ns = mmap(NULL, sizeof *now_ns, PROT_READ, MAP_SHARED, fd, 0);
    if (fd < 0 || now_ns == MAP_FAILED) {
        perror("DRIVEN_CLOCK");
        abort();
    }
    close(fd);
}

__attribute__((visibility("default"))) int
clock_gettime(clockid_t clock_id UNUSED, struct timespec *tp)
{
    uint64_t ns = now_ns ? *now_ns : 0; /* other constructors may run first */

    *tp = (struct timespec){(time_t)(ns / SECOND_NS), (long)(ns % SECOND_NS)};
    return 0;
}
