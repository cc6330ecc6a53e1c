/* inline_reads.c - see inline_reads.h. */
#include "node/shell/store/inline_reads.h"

#include <sys/resource.h>

#include "node/shell/loop.h"

bool inline_reads_may(const struct inline_reads *n, uint64_t now_us)
{
    return n->spent_us < INLINE_READS_TURN_US &&
           !inline_reads_is_far(n, now_us);
}

void inline_reads_did(struct inline_reads *n, uint64_t began_us,
                      uint64_t now_us, bool slept)
{
    n->spent_us += now_us - began_us;
    if (slept)
        n->far_until_us = now_us + INLINE_READS_AFTER_MS * UINT64_C(1000);
}

/* How often this thread has waited; not how often others were let run. */
static long sleeps(void)
{
    struct rusage u = {0};

    getrusage(RUSAGE_THREAD, &u);
    return u.ru_nvcsw;
}

enum status inline_reads_get(struct inline_reads *n, struct store *s,
                             struct slice key, size_t want,
                             struct store_value *out)
{
    enum status st = store_get_some(s, NULL, key, want, STORE_OWN, out);
    uint64_t began, now;
    bool slept;

    if (st != STATUS_INCOMPLETE)
        return st;
    began = node_now_us().us;
    if (!inline_reads_may(n, began))
        return store_get_some(s, NULL, key, want, STORE_CACHE_ONLY, out);
    /* Counting is a system call, so consecutive reads share one count. */
    if (began - n->counted_us > INLINE_READS_SLOW_US) {
        n->sleeps = sleeps();
        n->counted_us = began;
    }
    st = store_get_some(s, NULL, key, want, STORE_SMALL, out);
    now = node_now_us().us;
    slept = now - began > INLINE_READS_SLOW_US && sleeps() != n->sleeps;
    inline_reads_did(n, began, now, slept);
    return st;
}
