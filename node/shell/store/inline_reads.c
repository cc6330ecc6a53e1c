/* inline_reads.c - see inline_reads.h. */
#include "node/shell/store/inline_reads.h"

#include <sys/resource.h>

#include "node/shell/loop.h"

bool near_may(const struct near *n, uint64_t now_us)
{
    return n->spent_us < NEAR_TURN_US && !near_is_far(n, now_us);
}

void near_did(struct near *n, uint64_t began_us, uint64_t now_us, bool slept)
{
    n->spent_us += now_us - began_us;
    if (slept)
        n->far_until_us = now_us + NEAR_AFTER_MS * UINT64_C(1000);
}

/* How often this thread has waited; not how often others were let run. */
static long sleeps(void)
{
    struct rusage u = {0};

    getrusage(RUSAGE_THREAD, &u);
    return u.ru_nvcsw;
}

enum status near_get(struct near *n, struct store *s, struct slice key,
                     size_t want, struct store_value *out)
{
    enum status st = store_get_some(s, NULL, key, want, STORE_OWN, out);
    uint64_t began, now;
    long before;

    if (st != STATUS_INCOMPLETE)
        return st;
    began = node_now_us().us;
    if (!near_may(n, began))
        return store_get_some(s, NULL, key, want, STORE_CACHE_ONLY, out);
    before = sleeps();
    st = store_get_some(s, NULL, key, want, STORE_SMALL, out);
    now = node_now_us().us;
    near_did(n, began, now, now - began > NEAR_SLOW_US && sleeps() != before);
    return st;
}
