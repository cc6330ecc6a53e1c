/* copy_run.h - one page of what a move copies, from a view of the source.
 *
 * A worker of any replica of the source makes it from one view of its store,
 * whose own record 'v' has to say this move and this pass.
 *
 * Pass 1 walks over all data, fences, keyspaces and first results, in the order
 * of their keys, and takes those of the slots; of keyspaces what is purged and
 * what is counted; of first results those that are not acknowledged, whatever
 * slot they are of. Then come the living trees of the slots, page by page as
 * they are stored, and however many views that takes: what changes meanwhile
 * has marks. Later passes look these up. No tree comes into the slots, or
 * leaves them, while they move (machine_may_rename()).
 *
 * Of a first result that has gone by the time it is looked for the page tells
 * what its client has acknowledged since, from the same view; and each page has
 * its view's clock. So nothing is forgotten on the way that could come again.
 *
 * Parts of large values that are still being sent do not move: the target does
 * not find them, and they are sent again from the start.
 *
 * A backup's page (copy_ask.owned) has the records of all slots that the group
 * owns in the view, which is any: as if they had all been frozen.
 *
 * Pure. */
#ifndef NODE_MACHINE_MOVE_COPY_RUN_H
#define NODE_MACHINE_MOVE_COPY_RUN_H

#include "node/machine/move/copy_page.h"
#include "node/machine/move/move.h"

enum {
    COPY_KEYS_MAX = 100000, /* that a page of pass 1 looks at, */
    COPY_MARKS_MAX = 2000,  /* ... of a later one: the target reads them all */
};

/* A view in the order of its keys, as an iterator. An error looks like the end:
 * its owner looks behind the run, and drops the page. */
struct copy_source {
    void *of;
    /* To the first record not below `key`; to the last one not above it. */
    void (*seek)(void *of, struct slice key);
    void (*seek_back)(void *of, struct slice key);
    void (*next)(void *of);
    /* The key here; false: there is none. Borrowed until it moves. */
    bool (*key)(void *of, struct slice *key);
    struct slice (*value)(void *of);
    size_t (*size)(void *of); /* of the value, without reading a large one */
    /* The record of exactly this key; the walk stays where it is. `value` NULL:
     * its size is enough; else borrowed until the next value is asked for. What
     * may be missing is never sought: a seek passes over all that was deleted
     * behind it, and most marks are of records that have gone. */
    bool (*get)(void *of, struct slice key, struct slice *value, size_t *size);
    /* Has it taken long enough? NULL: never. */
    bool (*enough)(void *of);
    /* The value's first COPY_VALUE_HEADER_BYTES, or more, without reading a
     * large one. NULL: `value` will do. */
    struct slice (*head)(void *of);
};

/* Append the page to `out`.
 * NOT_MET    the view is not of this move and pass: it has not come so far, or
 *            is beyond; nothing was appended
 * CORRUPT, WRONG_VERSION  as for a scan; nothing was appended */
MUST_CHECK enum status copy_run(const struct copy_source *from,
                                const struct copy_ask *ask, struct buf *out);

#endif
