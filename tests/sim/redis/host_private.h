/* host_private.h - what the files that implement host.h share. */
#ifndef TESTS_SIM_REDIS_HOST_PRIVATE_H
#define TESTS_SIM_REDIS_HOST_PRIVATE_H

#include "node/shell/node.h"
#include "tests/sim/redis/host.h"

enum { HOST_HANDLES_MAX = 256 };

struct host {
    struct loop *loop; /* these two are NULL in a program */
    struct sim_loop *sim;
    uv_loop_t *uv;
    unsigned frontend; /* the one that serves clients */
    struct listener *listeners[PORT_CLUSTER_REPLICA - PORT_NATIVE + 1];
    struct host_handle {
        uv_handle_t *uv;
        uv_timer_cb on_timer; /* one of these four is set while it is active */
        uv_idle_cb on_idle;
        uv_prepare_cb on_prepare;
        uv_close_cb on_close;
        instant due;
        uint64_t repeat_ms;
    } handles[HOST_HANDLES_MAX];
    unsigned n_handles;
};

static inline struct host *host_of(const struct loop *l)
{
    return l->uv->data;
}

/* Makes node_now() read the clock of `h`. Returns its loop. */
struct loop *host_enter(struct host *h);

/* Runs the timers that are due, and the idle handles. */
void host_uv_run(struct host *h);
void host_uv_prepare(struct host *h);

#endif
