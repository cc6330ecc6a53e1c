/* page_position.h - completes the position of a scan's page (proto/op/scan.h).
 *
 * The position's version comes from the view that the page was read from. Its
 * anchor needs the replica's leader ids, and is added here. */
#ifndef NODE_CORE_REQUEST_READ_PAGE_POSITION_H
#define NODE_CORE_REQUEST_READ_PAGE_POSITION_H

#include "node/core/event.h"

struct read;
struct replica;
struct routed;
struct shard;

/* A watch from the position of a scan of documents needs those that change
 * after it. So the leader starts to record them, and returns true if it has
 * told the scan `q` to retry until then. */
bool page_position_defers(struct shard *s, struct replica *r,
                          const struct routed *q, struct effects *fx);

/* Call with the page that the store has read for `x`. If it has a position,
 * this changes the page in place, or sets the reply's status to an error.
 * Returns true, and takes `x`, if the page must be dropped. */
bool page_position_finish(struct shard *s, struct read *x, struct reply *reply,
                          struct effects *fx);

#endif
