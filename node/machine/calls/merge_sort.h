/* merge_sort.h - sorts arrays whose length users control. */
#ifndef NODE_MACHINE_CALLS_MERGE_SORT_H
#define NODE_MACHINE_CALLS_MERGE_SORT_H

#include <stddef.h>

/* Like qsort(), but stable. glibc's qsort() allocates a copy of the array that
 * cannot spill (spill.h); this needs half as much, and it can. */
void merge_sort(void *items, size_t n, size_t size,
                int (*compare)(const void *, const void *));

#endif
