/* inline_reads.h - lets an event loop read its stores' files directly while
 * they are in the kernel's page cache.
 *
 * Reading a cached block takes a third of the time of a round trip to a worker.
 * The loop cannot know in advance whether a block is cached, so it tries. Once
 * blocking has cost more than the recent reads saved, workers do the reading
 * for INLINE_READS_AFTER_MS. A loop iteration spends at most
 * INLINE_READS_TURN_US on such reads, and large values always go to the
 * workers. See docs/decisions/0043 and 0128.
 *
 * Each loop has one, used on its thread. A zeroed struct is ready. */
#ifndef NODE_SHELL_STORE_READ_INLINE_READS_H
#define NODE_SHELL_STORE_READ_INLINE_READS_H

#include "node/store/store.h"

enum {
    INLINE_READS_TURN_US = 10000,
    INLINE_READS_AFTER_MS = 1000,
    INLINE_READS_SLOW_US = 50, /* a faster read cannot have hit the disk */
    INLINE_READS_SAVED_US = 5, /* loop time that one cached read saves */
    INLINE_READS_CREDIT_MAX_US = 2000,
};

struct inline_reads {
    uint64_t spent_us;      /* time spent reading in this loop iteration */
    uint64_t credit_us;     /* time saved by reads, minus time spent blocked */
    uint64_t cold_until_us;  /* workers read until this node_now_us() time */
    long sleeps;            /* this thread's voluntary context switches */
    uint64_t counted_us;    /* when `sleeps` was sampled */
    /* Disk read count at the last inline_reads_follow(). */
    uint64_t device_reads;
};

/* Resets the time budget. Call at the end of each loop iteration. */
static inline void inline_reads_turn(struct inline_reads *n)
{
    n->spent_us = 0;
}

/* Returns true if a read has recently blocked on the disk. */
static inline bool inline_reads_is_cold(const struct inline_reads *n,
                                        uint64_t now_us)
{
    return now_us < n->cold_until_us;
}

/* Returns true if the loop may read a file now. */
bool inline_reads_allowed(const struct inline_reads *n, uint64_t now_us);
/* Accounts for a read from `began_us` to `now_us`. `slept` is true if the
 * thread blocked during it. */
void inline_reads_record(struct inline_reads *n, uint64_t began_us,
                         uint64_t now_us, bool slept);

/* Enclose a read, on any one thread. Pass the result of the first call to the
 * second, which calls inline_reads_record() and returns inline_reads_is_cold().
 */
uint64_t inline_reads_begin(struct inline_reads *n);
bool inline_reads_end(struct inline_reads *n, uint64_t began_us);

/* Extends the period in which workers do the reading, for as long as
 * `device_reads`, from read_pool_device_reads(), keeps growing. */
void inline_reads_follow(struct inline_reads *n, uint64_t device_reads,
                         uint64_t now_us);

/* Like store_get_some() without a view. Returns STATUS_INCOMPLETE if a worker
 * must do the read. */
enum status inline_reads_get(struct inline_reads *n, struct store *s,
                             struct slice key, size_t want,
                             struct store_value *out);

#endif
