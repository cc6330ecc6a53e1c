/* descriptors.c - see descriptors.h. */
#include "rpc/net/descriptors.h"

#include <errno.h>
#include <fcntl.h>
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

int descriptors_loop_init(uv_loop_t *loop)
{
    int fds[LOOP_DESCRIPTORS], n = 0, error;

    while (n < LOOP_DESCRIPTORS && (fds[n] = open_placeholder()) >= 0)
        n++;
    error = n < LOOP_DESCRIPTORS ? errno : 0;
    while (n)
        close(fds[--n]);
    return error == EMFILE || error == ENFILE ? uv_translate_sys_error(error)
                                              : uv_loop_init(loop);
}
