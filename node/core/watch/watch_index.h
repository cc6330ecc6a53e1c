/* watch_index.h - who watches this key?
 *
 * A watched key, prefix or range is a range of (keyspace, key). They form a
 * search tree by their begin, in which each part knows its largest end: so all
 * ranges around a key are found in O(log n) for each of them, whether thousands
 * are disjoint or nested, and one comes or goes in O(log n). The tree is a
 * treap: balanced by numbers that look random and are the same in each run.
 * The nodes are the ranges themselves. Pure. */
#ifndef NODE_CORE_WATCH_WATCH_INDEX_H
#define NODE_CORE_WATCH_WATCH_INDEX_H

#include <stdint.h>

#include "proto/base/bytes.h"

/* In whoever watches; it and the bytes stay where they are while it is in an
 * index. */
struct watch_range {
    uint32_t keyspace;
    struct slice begin;  /* inclusive */
    struct slice end;    /* exclusive; no_end: all behind begin */
    bool no_end;
    /* Private. */
    struct watch_range *left, *right;
    struct watch_range *largest; /* of this part of the tree, by its end */
    uint64_t number;     /* in order of coming: tells equal ones apart */
    uint64_t priority;   /* nobody below has a higher one */
};

/* Zero-initialised is empty. */
struct watch_index {
    struct watch_range *root;
    uint64_t number;
};

void watch_index_add(struct watch_index *x, struct watch_range *r);
void watch_index_remove(struct watch_index *x, struct watch_range *r);

/* Call `found` for each range that holds the key, in the order of their begins;
 * it may neither add nor remove. */
typedef void watch_found(void *arg, struct watch_range *r);
void watch_index_find(const struct watch_index *x, uint32_t keyspace,
                      struct slice key, watch_found *found, void *arg);

static inline bool watch_range_has(const struct watch_range *r,
                                   uint32_t keyspace, struct slice key)
{
    return r->keyspace == keyspace && slice_compare(key, r->begin) >= 0 &&
           (r->no_end || slice_compare(key, r->end) < 0);
}

#endif
