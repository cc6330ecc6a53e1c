/* merge_sort.c - see merge_sort.h. */
#include "node/machine/calls/merge_sort.h"

#include <stdlib.h>

#include "proto/base/bytes.h"

struct sorting {
    size_t size;
    int (*compare)(const void *, const void *);
    uint8_t *spare; /* room for half of the items */
};

static void sort(const struct sorting *x, uint8_t *at, size_t n)
{
    const size_t size = x->size, half = n / 2 * size;
    const uint8_t *left = x->spare, *const left_end = left + half;
    const uint8_t *right = at + half, *const right_end = at + n * size;

    if (n < 2)
        return;
    sort(x, at, n / 2);
    sort(x, at + half, n - n / 2);
    memcpy(x->spare, at, half);
    for (; left < left_end && right < right_end; at += size) {
        if (x->compare(left, right) <= 0) {
            memcpy(at, left, size);
            left += size;
        } else {
            memcpy(at, right, size);
            right += size;
        }
    }
    memcpy(at, left, (size_t)(left_end - left));
}

void merge_sort(void *items, size_t n, size_t size,
                int (*compare)(const void *, const void *))
{
    struct sorting x = {size, compare, NULL};

    if (n < 2)
        return;
    x.spare = xmalloc(n / 2 * size);
    sort(&x, items, n);
    free(x.spare);
}
