/* descriptors.h - keeps libuv from misusing file descriptors.
 *
 * libuv aborts if it gets one of the descriptors 0 to 2, which are free in a
 * process that has closed its standard streams. It also aborts if it cannot
 * create the signal pipe of the process's first loop.
 *
 * That pipe outlives all loops, and libuv closes its two descriptors in every
 * forked child and at exit. A daemon may have closed them and reused their
 * numbers by then, so its files are set aside meanwhile. Any thread. */
#ifndef RPC_NET_DESCRIPTORS_H
#define RPC_NET_DESCRIPTORS_H

#include <uv.h>

#include "proto/base/macros.h"

/* Occupies the free descriptors among 0 to 2. Reading and writing them still
 * fails with EBADF, and exec closes them. Call before creating a descriptor. */
void descriptors_guard(void);

/* Like uv_loop_init(), but safe from all of this. */
MUST_CHECK int descriptors_loop_init(uv_loop_t *loop);

#endif
