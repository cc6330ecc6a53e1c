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
 * Each loop has one, used on its thread. Zero-initialised is ready. */
#ifndef NODE_SHELL_STORE_INLINE_READS_H
#define NODE_SHELL_STORE_INLINE_READS_H

#include "node/store/store.h"

enum {
    INLINE_READS_TURN_US = 10000,
    INLINE_READS_AFTER_MS = 1000,
    INLINE_READS_SLOW_US = 50, /* no disk answers sooner */
    INLINE_READS_SAVED_US = 5, /* of the loop's time, by a cached read */
    INLINE_READS_CREDIT_MAX_US = 2000,
};

struct inline_reads {
    uint64_t spent_us;      /* in this turn */
    uint64_t credit_us;     /* saved, and not yet lost by blocking */
    uint64_t far_until_us;  /* on the clock of node_now_us() */
    long sleeps;            /* of this thread, */
    uint64_t counted_us;    /* ... at this time */
    uint64_t device_reads;  /* at the last inline_reads_follow() */
};

/* A loop iteration has ended. */
static inline void inline_reads_turn(struct inline_reads *n)
{
    n->spent_us = 0;
}

/* Has a read had to wait for the disk lately? */
static inline bool inline_reads_is_far(const struct inline_reads *n,
                                       uint64_t now_us)
{
    return now_us < n->far_until_us;
}

/* May the loop read a file now? */
bool inline_reads_may(const struct inline_reads *n, uint64_t now_us);
/* It has, from `began_us` on; `slept`: the thread has waited for something. */
void inline_reads_did(struct inline_reads *n, uint64_t began_us,
                      uint64_t now_us, bool slept);

/* Enclose a read, on any one thread. Pass the result of the first call to the
 * second, which calls inline_reads_did() and returns inline_reads_is_far(). */
uint64_t inline_reads_begin(struct inline_reads *n);
bool inline_reads_end(struct inline_reads *n, uint64_t began_us);

/* `device_reads`: read_pool_device_reads(). While that grows, a loop that has
 * left the reads to workers does not try again. */
void inline_reads_follow(struct inline_reads *n, uint64_t device_reads,
                         uint64_t now_us);

/* As store_get_some() without a view. STATUS_INCOMPLETE: a worker has to. */
MUST_CHECK enum status inline_reads_get(struct inline_reads *n, struct store *s,
                                        struct slice key, size_t want,
                                        struct store_value *out);

#endif
