/* inline_reads.c - see inline_reads.h. */
#include "node/shell/store/read/inline_reads.h"

#include <sys/resource.h>

#include "node/shell/loop.h"

bool inline_reads_allowed(const struct inline_reads *n, uint64_t now_us)
{
    return n->spent_us < INLINE_READS_TURN_US &&
           !inline_reads_is_cold(n, now_us);
}

void inline_reads_record(struct inline_reads *n, uint64_t began_us,
                         uint64_t now_us, bool slept)
{
    uint64_t took_us = now_us - began_us;

    n->spent_us += took_us;
    if (!slept) {
        n->credit_us = MIN_OF(n->credit_us + INLINE_READS_SAVED_US,
                              (uint64_t)INLINE_READS_CREDIT_MAX_US);
    } else if (took_us < n->credit_us) {
        n->credit_us -= took_us;
    } else {
        n->credit_us = 0;
        n->cold_until_us = now_us + INLINE_READS_AFTER_MS * UINT64_C(1000);
    }
}

/* Returns how often this thread has blocked. Preemptions do not count. */
static long sleeps(void)
{
    struct rusage u = {0};

    getrusage(RUSAGE_THREAD, &u);
    return u.ru_nvcsw;
}

static void count_sleeps(struct inline_reads *n, uint64_t now_us)
{
    /* Sampling the context switch count costs a system call, so reuse a very
     * recent sample. */
    if (now_us - n->counted_us > INLINE_READS_SLOW_US) {
        n->sleeps = sleeps();
        n->counted_us = now_us;
    }
}

uint64_t inline_reads_begin(struct inline_reads *n)
{
    uint64_t now = node_now_us().us;

    count_sleeps(n, now);
    return now;
}

bool inline_reads_end(struct inline_reads *n, uint64_t began_us)
{
    uint64_t now = node_now_us().us;
    bool slept = now - began_us > INLINE_READS_SLOW_US && sleeps() != n->sleeps;

    inline_reads_record(n, began_us, now, slept);
    return inline_reads_is_cold(n, now);
}

void inline_reads_follow(struct inline_reads *n, uint64_t device_reads,
                         uint64_t now_us)
{
    if (device_reads != n->device_reads && inline_reads_is_cold(n, now_us))
        inline_reads_record(n, now_us, now_us, true);
    n->device_reads = device_reads;
}

enum status inline_reads_get(struct inline_reads *n, struct store *s,
                             struct slice key, size_t want,
                             struct store_value *out)
{
    enum status st = store_get_some(s, NULL, key, want, STORE_OWN, out);
    uint64_t began;

    if (st != STATUS_INCOMPLETE)
        return st;
    began = node_now_us().us;
    if (!inline_reads_allowed(n, began))
        return store_get_some(s, NULL, key, want, STORE_CACHE_ONLY, out);
    count_sleeps(n, began);
    st = store_get_some(s, NULL, key, want, STORE_SMALL, out);
    inline_reads_end(n, began);
    return st;
}
