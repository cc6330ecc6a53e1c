/* key_ranges.c - see key_ranges.h. */
#include "node/store/tombstones/key_ranges.h"

#include <stdlib.h>

static void assign(struct buf *to, struct slice key)
{
    buf_clear(to);
    buf_append(to, key.data, key.size);
}

void key_range_widen(struct key_range *r, struct slice low, struct slice high,
                     uint64_t weight)
{
    if (!r->weight || slice_compare(low, buf_slice(&r->low)) < 0)
        assign(&r->low, low);
    if (!r->weight || slice_compare(high, buf_slice(&r->high)) > 0)
        assign(&r->high, high);
    r->weight += weight;
}

void key_range_release(struct key_range *r)
{
    buf_release(&r->low);
    buf_release(&r->high);
    r->weight = 0;
}

static void drop(struct key_ranges *set, unsigned i)
{
    key_range_release(&set->v[i]);
    set->v[i] = set->v[--set->n];
}

bool key_ranges_add(struct key_ranges *set, struct slice low, struct slice high,
                    uint64_t weight)
{
    struct key_range merged = {0};
    unsigned lightest = 0;
    bool full;

    if (!set->v)
        set->v = xcalloc(KEY_RANGES_MAX, sizeof *set->v);
    key_range_widen(&merged, low, high, weight);
    for (unsigned i = set->n; i-- > 0;) {
        const struct key_range *r = &set->v[i];
        if (slice_compare(buf_slice(&r->low), high) <= 0 &&
            slice_compare(low, buf_slice(&r->high)) <= 0) {
            key_range_widen(&merged, buf_slice(&r->low), buf_slice(&r->high),
                            r->weight);
            drop(set, i);
        } else if (r->weight < set->v[lightest].weight) {
            lightest = i;
        }
    }
    full = set->n == KEY_RANGES_MAX;
    if (full)
        drop(set, lightest);
    set->v[set->n++] = merged;
    return !full;
}

void key_ranges_release(struct key_ranges *set)
{
    while (set->n)
        drop(set, set->n - 1);
    free(set->v);
    set->v = NULL;
}
