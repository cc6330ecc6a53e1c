/* bulk.h - adds many elements to a collection, a page at a time.
 *
 * The elements are queued and sorted in the order of each tree. Those that
 * belong between the same two cells then fill a leaf at once (tree_extend()),
 * so a new tree is built from its leaves up, with one descent per leaf.
 *
 * The contents, order, seed and representation are those that adding one
 * element after the other would give. Only the pages differ, so a script and
 * its replicas need not run at the same level. Below LEVEL_OF_BULK_BUILD,
 * nothing is queued.
 *
 * Between bulk_add() and bulk_end(), do not use the collection otherwise. */
#ifndef NODE_MACHINE_COLLECTION_BULK_H
#define NODE_MACHINE_COLLECTION_BULK_H

#include "node/machine/collection/collection.h"

enum {
    BULK_DIRECT = 16, /* elements that are added before any is queued */
    /* Bounds the memory, about 75 bytes per element. It is not taken with
     * call_alloc(), because a cross-group commit must not fail for it. */
    BULK_QUEUE_MAX = 1 << 21,
};

/* Lists take their elements at one end. */
enum bulk_place { BULK_BY_NAME, BULK_AT_HEAD, BULK_AT_TAIL };

struct bulk {
    struct collection *k;
    enum bulk_place place;
    /* Optional replacement for collection_put(). It gets the elements of each
     * name in their order, except that a new one may be added without it. */
    bool (*put)(void *arg, const struct element *e);
    void *arg;
    bool copies; /* the elements' bytes do not last until bulk_end() */

    /* Private; initially zero: */
    uint64_t seen, added;
    struct buf queue; /* struct element */
    struct arena copied;
};

/* Adds or updates an element, now or later. */
void bulk_add(struct bulk *b, const struct element *e);
/* Adds the queued elements and frees their memory, so it is required even if
 * the call has stopped. Returns how many of all elements were new. */
uint64_t bulk_end(struct bulk *b);

#endif
