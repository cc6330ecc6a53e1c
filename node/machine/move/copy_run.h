/* copy_run.h - builds one page of a slot move from a view of the source.
 *
 * A worker on any replica of the source can build it, if the view's move record
 * ('v') has the requested move and pass.
 *
 * Pass 1 scans in key order. It copies the data and fences of the moving slots,
 * the records of purged and counted keyspaces, and the unacknowledged cached
 * replies of all slots. It then copies the slots' live trees, page by page as
 * stored. The pass may span many views, because records that change meanwhile
 * are marked, and later passes copy the marked records. No tree enters or
 * leaves the slots while they move (machine_may_rename()).
 *
 * If a cached reply has been deleted before it is read, the page reports what
 * its client has acknowledged in the same view. Each page also carries its
 * view's clock. The target thus recognizes every write that may be repeated.
 *
 * Partly received large values do not move; they are sent to the target again
 * from the start.
 *
 * A backup's page (copy_request.owned) may come from any view, and covers all
 * slots that the group owns there, as if they were frozen.
 *
 * Pure. */
#ifndef NODE_MACHINE_MOVE_COPY_RUN_H
#define NODE_MACHINE_MOVE_COPY_RUN_H

#include "node/machine/move/copy_page.h"
#include "node/machine/move/move.h"

enum {
    /* Keys examined per page of the initial full copy. */
    COPY_KEYS_MAX = 100000,
    /* Changed keys per page in the catch-up passes that follow the full copy.
     * The target must read them all. */
    COPY_MARKS_MAX = 2000,
};

/* An iterator over a view, in key order. An error looks like the end, so the
 * caller must check for one afterwards and discard the result. */
struct copy_source {
    void *of;
    /* `seek` moves to the first record >= `key`, `seek_back` to the last <=
     * `key`. */
    void (*seek)(void *of, struct slice key);
    void (*seek_back)(void *of, struct slice key);
    void (*next)(void *of);
    /* Gets the current key, valid until the iterator moves. Returns false at
     * the end. */
    bool (*key)(void *of, struct slice *key);
    struct slice (*value)(void *of);
    size_t (*size)(void *of); /* the value's size, without reading it */
    /* Looks up `key` without moving the iterator. `*value` is valid until the
     * next value is read; pass NULL to get only the size. Prefer this to a seek
     * for keys that may be absent: a seek steps over all following tombstones,
     * and most marked records have been deleted. */
    bool (*get)(void *of, struct slice key, struct slice *value, size_t *size);
    /* Returns true if the time budget is used up. NULL means no limit. */
    bool (*enough)(void *of);
    /* Returns at least the first COPY_VALUE_HEADER_BYTES of the value, without
     * reading all of a large one. If NULL, `value` is used. */
    struct slice (*head)(void *of);
};

/* Appends the requested page to `out`, or nothing on failure. Returns NOT_MET
 * if the view is before or past this move and pass, and CORRUPT or
 * WRONG_VERSION for unreadable records. */
enum status copy_run(const struct copy_source *from,
                     const struct copy_request *ask, struct buf *out);

#endif
