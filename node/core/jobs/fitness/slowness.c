/* slowness.c - see slowness.h. */
#include "node/core/jobs/fitness/slowness.h"

#include <assert.h>
#include <stdlib.h>

#include "proto/base/macros.h"
#include "proto/limits.h"

/* The latency that a node reports to its peers rises this many samples before a
 * node could be judged slow, and falls as many later. So no node is singled out
 * when a cluster-wide slowdown starts or ends. */
enum { MARGIN_SAMPLES = 2 };

static const struct {
    unsigned samples;   /* bad samples in the window that make a node slow */
    uint32_t excess_us; /* smallest difference worth a leader transfer */
} rules[SLOW_SIGNALS] = {
    [SLOW_PAUSES] = {3, 100000},
    [SLOW_SYNCS] = {5, 5000},
    [SLOW_WORST_SYNC] = {5, 100000},
    [SLOW_NETWORK] = {5, 15000},
};

static int descending(const void *x, const void *y)
{
    uint32_t a = *(const uint32_t *)x, b = *(const uint32_t *)y;

    return a > b ? -1 : a < b;
}

uint32_t slowness_rank(uint32_t *values, unsigned n, unsigned rank)
{
    assert(rank >= 1 && rank <= n);
    qsort(values, n, sizeof *values, descending);
    return values[rank - 1];
}

static uint32_t ranked(const struct slow_figures *v, unsigned n,
                       enum slow_signal signal, unsigned rank)
{
    uint32_t values[NODE_COUNT_MAX];

    assert(n <= NODE_COUNT_MAX);
    for (unsigned i = 0; i < n; i++)
        values[i] = v[i].us[signal];
    return slowness_rank(values, n, rank);
}

void slowness_add(struct slowness *w, const struct slow_figures *low,
                  const struct slow_figures *high)
{
    w->low[w->samples % SLOWNESS_WINDOW] = *low;
    w->high[w->samples % SLOWNESS_WINDOW] = *high;
    w->samples++;
}

void slowness_add_outage(struct slowness *w, enum slow_signal cause,
                         uint32_t us)
{
    if (!w->outage.us)
        w->outage = (struct slow_outage){cause, us, w->samples};
}

bool slowness_reference(const struct slowness *w, struct slow_figures *out)
{
    for (unsigned i = 0; i < SLOW_SIGNALS; i++)
        out->us[i] = ranked(w->high, SLOWNESS_WINDOW, i,
                            rules[i].samples - MARGIN_SAMPLES);
    return w->samples > SLOWNESS_WINDOW / 2;
}

static duration next_delay(const struct slowness *w, instant now)
{
    if (!instant_reached(now, w->until))
        return w->delay;
    if (!w->delay.ms || instant_since(now, w->until).ms >= SLOWNESS_FORGET_MS)
        return MS(SLOWNESS_DELAY_MIN_MS);
    return MS(MIN_OF(2 * w->delay.ms, (uint64_t)SLOWNESS_DELAY_MAX_MS));
}

static void mark_slow(struct slowness *w, instant now, enum slow_signal cause,
                      uint32_t own_us, uint32_t peers_us)
{
    w->cause = cause;
    w->own_us = own_us;
    w->peers_us = peers_us;
    w->recovered = false;
    w->delay = next_delay(w, now);
    w->until = instant_add(now, w->delay);
}

static void judge_outage(struct slowness *w, instant now,
                         const struct slow_figures *peers, unsigned n)
{
    const struct slow_outage o = w->outage;
    instant last = {MAX_OF(w->last_outage.ms, w->until.ms)};
    uint32_t others;

    /* Wait for the peers' figures, as they may have had the same outage. */
    if (!o.us || w->samples < o.sample + MARGIN_SAMPLES)
        return;
    w->outage.us = 0;
    others = n ? ranked(peers, n, SLOW_PAUSES, (n + 1) / 2) : UINT32_MAX;
    if (o.us / SLOWNESS_RATIO < others)
        return;
    if (instant_reached(now, instant_add(last, MS(SLOWNESS_OUTAGES_APART_MS))))
        w->outages = 0;
    w->last_outage = now;
    if (++w->outages >= SLOWNESS_OUTAGES)
        mark_slow(w, now, o.cause, o.us, others);
}

void slowness_judge(struct slowness *w, instant now,
                    const struct slow_figures *peers, unsigned n)
{
    w->recovered = true;
    judge_outage(w, now, peers, n);
    for (unsigned i = 0; n && i < SLOW_SIGNALS; i++) {
        uint32_t own = ranked(w->low, SLOWNESS_WINDOW, i, rules[i].samples);
        uint32_t others = ranked(peers, n, i, (n + 1) / 2);
        if (own / SLOWNESS_RATIO < others || own - others < rules[i].excess_us)
            continue;
        mark_slow(w, now, i, own, others);
        return;
    }
}
