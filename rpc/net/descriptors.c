/* descriptors.c - see descriptors.h. */
#include "rpc/net/descriptors.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

enum { LOOP_DESCRIPTORS = 6 }; /* two signal pipes, epoll and an eventfd */

/* Returns a descriptor above 2, or -1. The lower ones stay open. */
static int open_placeholder(void)
{
    int fd;

    do
        fd = open("/", O_PATH | O_CLOEXEC);
    while (fd >= 0 && fd <= STDERR_FILENO);
    return fd;
}

void descriptors_guard(void)
{
    int fd = open_placeholder();

    if (fd >= 0)
        close(fd);
}

/* ---- libuv's global signal pipe ---- */

static struct {
    int fds[2]; /* the numbers that libuv will close; 0: unknown */
    struct stat file;
} signal_pipe;

/* The application's files that have those numbers. */
static struct {
    int copy, flags; /* `copy` 0: none */
} aside[2];

static bool is_signal_pipe(int fd)
{
    struct stat st;

    return !fstat(fd, &st) && st.st_dev == signal_pipe.file.st_dev &&
           st.st_ino == signal_pipe.file.st_ino;
}

/* libuv uses the pipe as a lock, so it holds one byte. It was created just
 * before the pipe of the first loop. */
static void find_signal_pipe(const uv_loop_t *first)
{
    int found = 0, bytes;

    for (int fd = first->signal_pipefd[0]; fd > STDERR_FILENO && found < 2;
         fd--)
        if (found ? is_signal_pipe(fd)
                  : !fstat(fd, &signal_pipe.file) &&
                        S_ISFIFO(signal_pipe.file.st_mode) &&
                        !ioctl(fd, FIONREAD, &bytes) && bytes == 1)
            signal_pipe.fds[found++] = fd;
}

/* Returns true if the application has reused a number. */
static bool set_aside(void)
{
    const int above = MAX_OF(signal_pipe.fds[0], signal_pipe.fds[1]) + 1;

    for (unsigned i = 0; i < 2; i++) {
        int fd = signal_pipe.fds[i];
        aside[i].flags = fd ? fcntl(fd, F_GETFD) : -1;
        aside[i].copy = aside[i].flags < 0 || is_signal_pipe(fd)
                            ? 0
                            : fcntl(fd, F_DUPFD_CLOEXEC, above);
    }
    return aside[0].copy > 0 || aside[1].copy > 0;
}

static void put_back(void)
{
    for (unsigned i = 0; i < 2; i++)
        if (aside[i].copy > 0) {
            dup3(aside[i].copy, signal_pipe.fds[i],
                 aside[i].flags & FD_CLOEXEC ? O_CLOEXEC : 0);
            close(aside[i].copy);
        }
}

/* In a forked child, libuv's handler runs between the next two. It replaces the
 * pipe with one at the lowest free numbers, which must not be 0 to 2. If
 * put_back() overwrites that, libuv is without a pipe, as in the parent; only
 * uv_signal_t needs one. */
static int next_fds[2];
static bool was_closed[STDERR_FILENO + 1];

static void before_libuv(void)
{
    if (!signal_pipe.fds[1])
        return;
    for (int fd = 0; fd <= STDERR_FILENO; fd++)
        was_closed[fd] = fcntl(fd, F_GETFD) < 0;
    descriptors_guard();
    (void)set_aside();
    for (int fd = STDERR_FILENO + 1, n = 0; n < 2; fd++)
        if (fd == signal_pipe.fds[0] || fd == signal_pipe.fds[1] ||
            fcntl(fd, F_GETFD) < 0)
            next_fds[n++] = fd;
}

static void after_libuv(void)
{
    if (!signal_pipe.fds[1])
        return;
    (void)fstat(next_fds[0], &signal_pipe.file);
    put_back();
    memcpy(signal_pipe.fds, next_fds, sizeof next_fds);
    for (int fd = 0; fd <= STDERR_FILENO; fd++)
        if (was_closed[fd])
            close(fd);
}

/* Runs before libuv's destructor, which then has nothing left to close. The C
 * library flushes its streams only after both. */
__attribute__((destructor)) static void before_exit(void)
{
    if (!set_aside())
        return;
    uv_library_shutdown();
    put_back();
}

/* libuv creates the pipe and registers its handler with the process's first
 * loop. If that was the application's, so is the pipe, and our handlers have no
 * effect. */
static void guard_signal_pipe(void)
{
    uv_loop_t first;
    int rv;

    pthread_atfork(NULL, NULL, before_libuv);
    rv = uv_loop_init(&first);
    pthread_atfork(NULL, NULL, after_libuv);
    if (rv)
        return;
    find_signal_pipe(&first);
    uv_loop_close(&first);
}

/* ---- loops ---- */

int descriptors_loop_init(uv_loop_t *loop)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    int fds[LOOP_DESCRIPTORS], n = 0, error;

    while (n < LOOP_DESCRIPTORS && (fds[n] = open_placeholder()) >= 0)
        n++;
    error = n < LOOP_DESCRIPTORS ? errno : 0;
    while (n)
        close(fds[--n]);
    if (error == EMFILE || error == ENFILE)
        return uv_translate_sys_error(error);
    pthread_once(&once, guard_signal_pipe);
    return uv_loop_init(loop);
}
