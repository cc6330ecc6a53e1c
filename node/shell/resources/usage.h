/* usage.h - how much of the disk a data directory takes, and how much it may.
 *
 * Counted now and then by a worker, all files in it, so that nothing that is
 * kept there for whatever reason is forgotten. On the main loop's thread. */
#ifndef NODE_SHELL_RESOURCES_USAGE_H
#define NODE_SHELL_RESOURCES_USAGE_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

struct usage {
    uint64_t bytes;    /* when it was counted last; 0: not yet */
    uint64_t quota;    /* 0: none */
    char dir[4000];
    bool busy;
    uint64_t ended_ms; /* of uv_now() */
    uv_work_t work;
    uint64_t counted, took_ms; /* the worker's */
};

/* Zero-initialised, and `dir` copied. */
void usage_init(struct usage *u, const char *dir, uint64_t quota);
/* Now and then: begin to count, if it is time to: each second, or in a `hurry`
 * as often as it costs little. Does nothing without a quota. The usage has to
 * stay where it is until the loop has ended. */
void usage_tick(struct usage *u, uv_loop_t *loop, bool hurry);

/* Of `free` bytes on its disk, those that it may still take. */
uint64_t usage_room(const struct usage *u, uint64_t free);

/* Bytes on the disk of all files below `dir`; WAITS for it. What goes meanwhile
 * does not count. */
uint64_t usage_of(const char *dir);

#endif
