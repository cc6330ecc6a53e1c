/* background.h - jobs for workers that have time: few of them at once.
 *
 * libuv's workers also read what clients wait for. What moves whole stores goes
 * through here, so that it never takes all of them: BACKGROUND_AT_ONCE jobs of
 * a loop run, the others wait in their order, and for their turn in a pace that
 * the loops share. Of the loop's thread. */
#ifndef NODE_SHELL_BACKGROUND_H
#define NODE_SHELL_BACKGROUND_H

#include <stdbool.h>
#include <uv.h>

#include "node/shell/snapshot/rate_limit.h"

enum { BACKGROUND_AT_ONCE = 2, BACKGROUND_WAITING_MAX = 1024 };

/* Embed it in what the job needs. `run` is called on a worker, then `done` on
 * the loop; that one may free it. */
struct oneshot {
    uv_work_t work;
    struct background *of;
    struct oneshot *next;
    size_t bytes; /* that it moves */
    void (*run)(struct oneshot *e);
    void (*done)(struct oneshot *e);
};

struct background {
    uv_loop_t *uv;
    struct rate_limit *pace;
    uv_timer_t timer; /* until the first one that waits may go */
    unsigned running, waiting;
    struct oneshot *first, **last;
};

/* `pace` is borrowed. Both live as long as the loop. */
void background_init(struct background *b, uv_loop_t *uv,
                     struct rate_limit *pace);
/* Has it more to do than anybody should ask for? */
bool background_full(const struct background *b);
/* Takes `e`, whose `run` and `done` are set. */
void background_add(struct background *b, struct oneshot *e);

#endif
