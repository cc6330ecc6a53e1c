/* delete_burst.c - see delete_burst.h. */
#include "client/cli/archive/delete_burst.h"

#include <stdlib.h>

enum {
    PEAK_FACTOR = 5,  /* times the median: a cut stands out */
    BURST_FACTOR = 2, /* times the median: a cut continues a burst */
    PAUSE_MS = 1500,  /* a burst may pause this long */
    LARGE_DELETES = 100,
    LARGE_PAUSE_MS = 10000, /* once it is large, as for a failover */
};

/* A flush does not count its keys, so it outweighs any other deletes. */
static uint64_t deletes_of(const struct archive_log *cut)
{
    return cut->flushes ? UINT32_MAX : cut->deletes;
}

static int compare(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

    return (x > y) - (x < y);
}

static uint64_t median_deletes(const struct archive_log *cuts, size_t n)
{
    uint64_t *sorted = xcalloc(n, sizeof *sorted), median;

    for (size_t i = 0; i < n; i++)
        sorted[i] = deletes_of(&cuts[i]);
    qsort(sorted, n, sizeof *sorted, compare);
    median = sorted[(n - 1) / 2];
    free(sorted);
    return median;
}

struct delete_burst delete_burst_find(const struct archive_log *cuts, size_t n)
{
    uint64_t usual = n ? median_deletes(cuts, n) : 0, peak = 0, excess = 0;
    struct delete_burst run = {0}, best = {0};

    for (size_t i = 0; i < n; i++) {
        uint64_t pause = excess < LARGE_DELETES ? PAUSE_MS : LARGE_PAUSE_MS;
        if (deletes_of(&cuts[i]) <= BURST_FACTOR * usual)
            continue;
        if (!run.end ||
            cuts[i - 1].time_ms > cuts[run.end - 1].time_ms + pause) {
            run.first = i;
            excess = 0;
        }
        excess += deletes_of(&cuts[i]) - BURST_FACTOR * usual;
        run.end = i + 1;
        if (deletes_of(&cuts[i]) > peak || best.first == run.first)
            best = run;
        peak = MAX_OF(peak, deletes_of(&cuts[i]));
    }
    if (peak <= PEAK_FACTOR * usual)
        return (struct delete_burst){0};
    /* Its first deletes may hide among the usual ones of the cut before, but
     * a flush is within one cut. */
    if (best.first && deletes_of(&cuts[best.first - 1]) &&
        !cuts[best.first].flushes)
        best.first--;
    return best;
}
