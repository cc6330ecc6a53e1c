/* removal.h - removes a large range from a collection in steps.
 *
 * A call holds every page that it reads. So a call that ends by removing many
 * elements only records their places, and its host removes them step by step
 * before it runs another call. Decision 0121.
 *
 * The sizes below shape the pages: they change only with a feature level. */
#ifndef NODE_MACHINE_COLLECTION_REMOVAL_H
#define NODE_MACHINE_COLLECTION_REMOVAL_H

#include "node/machine/collection/collection.h"

enum {
    REMOVAL_AT_ONCE_MAX = 10000, /* elements that a call removes itself */
    REMOVAL_STEP = 1000,
};

/* The elements left to remove: `n` from position `from`, and the last
 * `tail`. */
struct removal {
    uint32_t key; /* the key's index in the call's arguments */
    enum layout_type type;
    uint64_t from, n, tail;
};

static inline bool removal_is_pending(const struct removal *r)
{
    return r->n || r->tail;
}

/* Tries to defer removing the elements `r` of `k`. If it returns true, they are
 * removed in steps after the command. Until then they still count, and the
 * command must call collection_end() without moving them. If it returns false,
 * the command must remove them itself. */
MUST_CHECK bool removal_defer(struct call *c, struct collection *k,
                              struct removal r);

/* Removes the next batch of the elements that the command `w` has deferred.
 * Reports errors like call_run(). `r` advances only on OK. */
enum status removal_step(const struct call_host *host, void *on,
                         const struct call_words *w, uint64_t clock_ms,
                         struct removal *r);

#endif
