/* background.h - runs non-urgent jobs on worker threads, a few at a time.
 *
 * Jobs that transfer whole stores use this queue, so that they never occupy all
 * of libuv's workers. Each event loop runs at most BACKGROUND_RUNNING_MAX jobs.
 * The others wait in FIFO order, subject to a rate limit that all loops share.
 * Call only on the loop's thread. */
#ifndef NODE_SHELL_BACKGROUND_H
#define NODE_SHELL_BACKGROUND_H

#include <uv.h>

#include "node/shell/snapshot/rate_limit.h"

enum { BACKGROUND_RUNNING_MAX = 2, BACKGROUND_WAITING_MAX = 1024 };

/* A job; embed it in the job's state. `run` is called on a worker, then `done`
 * on the loop. `done` may free the job. */
struct background_job {
    uv_work_t work;
    struct background *of;
    struct background_job *next;
    size_t bytes; /* charged to the rate limit */
    void (*run)(struct background_job *e);
    void (*done)(struct background_job *e);
};

struct background {
    uv_loop_t *uv;
    struct rate_limit *pace;
    uv_timer_t timer; /* fires when the rate limit admits the next job */
    unsigned running, waiting;
    struct background_job *first, **last;
};

/* Borrows `pace`. Both `b` and `pace` must live as long as the loop. */
void background_init(struct background *b, uv_loop_t *uv,
                     struct rate_limit *pace);
/* Returns true if the queue is so long that callers should add no more jobs. */
bool background_full(const struct background *b);
/* Queues the job `e`, whose `run` and `done` must be set. */
void background_add(struct background *b, struct background_job *e);

#endif
