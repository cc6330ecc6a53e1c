/* usage.h - measures a data directory's disk usage against its quota.
 *
 * A worker periodically adds up all files in the directory, so that no kind of
 * file is overlooked. Call on the main loop. */
#ifndef NODE_SHELL_RESOURCES_USAGE_H
#define NODE_SHELL_RESOURCES_USAGE_H

#include <stdint.h>
#include <uv.h>

struct usage {
    uint64_t bytes;    /* result of the last count; 0 before the first */
    uint64_t quota;    /* in bytes; 0 for no quota */
    char dir[4000];
    bool busy;
    uint64_t ended_ms; /* uv_now() at the end of the last count */
    uv_work_t work;
    uint64_t counted, took_ms; /* written by the worker while `busy` */
};

/* `u` must be zeroed. Copies `dir`. */
void usage_init(struct usage *u, const char *dir, uint64_t quota);
/* Starts measuring the directory if that is due: about once a second, or with
 * `hurry` as often as is cheap. Does nothing without a quota. `u` must not move
 * or be freed until the loop has ended. */
void usage_tick(struct usage *u, uv_loop_t *loop, bool hurry);

/* Returns how many of the disk's `free` bytes the quota still allows. */
uint64_t usage_room(const struct usage *u, uint64_t free);

/* Returns the disk space used by all files under `dir`. Blocks on the disk.
 * Files that are deleted during the count are skipped. */
uint64_t usage_of(const char *dir);

#endif
