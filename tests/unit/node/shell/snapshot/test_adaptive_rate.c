/* test_adaptive_rate.c - background transfers slow down when they delay
 * writes. */
#include <string.h>

#include "tests/unit/test.h"

#include "node/shell/snapshot/adaptive_rate.h"
#include "proto/base/macros.h"

enum { MS = 64, SECOND = 10 };

/* Reports `ticks` ticks of ten writes each. Every 50th write takes `slow` ms,
 * the others 1 ms. `moves` says whether a transfer is running. */
static void hear(struct adaptive_rate *h, unsigned slow, unsigned ticks,
                 bool moves)
{
    for (unsigned i = 0; i < ticks; i++) {
        unsigned by_ms[MS] = {[1] = 10 - (i % 5 == 0)};
        by_ms[slow] += i % 5 == 0;
        adaptive_rate_update(h, by_ms, MS, moves);
    }
}

/* Would break: snapshots are transferred slowly even on an idle node. */
TEST(an_idle_node_reaches_the_full_rate)
{
    static const unsigned none[MS];
    struct adaptive_rate h;

    adaptive_rate_init(&h);
    for (unsigned i = 0; i < SECOND; i++)
        adaptive_rate_update(&h, none, MS, true);
    assert_true(h.share >= 1);
}

/* Breaks if a transfer starts slowly although there are no writes to
 * protect. */
TEST(an_idle_node_starts_at_the_full_rate)
{
    static const unsigned none[MS];
    struct adaptive_rate h;

    adaptive_rate_init(&h);
    hear(&h, 1, SECOND, false);
    assert_true(h.share < 0.2);
    for (unsigned i = 0; i < SECOND; i++)
        adaptive_rate_update(&h, none, MS, false);
    assert_true(h.share >= 1);
}

/* Breaks if writes stay slow throughout a snapshot transfer. */
TEST(it_takes_less_while_writes_are_slow)
{
    struct adaptive_rate h;

    adaptive_rate_init(&h);
    hear(&h, 8, 60 * SECOND, false);
    assert_in_range((unsigned)h.usual_ms, 7, 9);
    hear(&h, 8, 30 * SECOND, true); /* the usual latency */
    assert_true(h.share >= 1);
    hear(&h, 40, 30 * SECOND, true);
    assert_true(h.share < 2 * ADAPTIVE_RATE_SHARE_MIN);
    hear(&h, 8, 60 * SECOND, true);
    assert_true(h.share >= 1);
    /* The baseline does not change during a transfer. */
    assert_in_range((unsigned)h.usual_ms, 7, 9);
}

/* Breaks if a new transfer inherits the previous transfer's rate. */
TEST(each_time_it_begins_with_little)
{
    struct adaptive_rate h;

    adaptive_rate_init(&h);
    hear(&h, 1, 30 * SECOND, true);
    assert_true(h.share >= 1);
    hear(&h, 1, 1, false);
    assert_true(h.share < 0.2);
}
