/* page_position.h - completes the position of a scan's page (proto/op/scan.h).
 *
 * The position's version comes from the view that the page was read from. Its
 * anchor needs the replica's leader ids, and is added here. */
#ifndef NODE_CORE_REQUEST_PAGE_POSITION_H
#define NODE_CORE_REQUEST_PAGE_POSITION_H

#include "node/core/event.h"

struct read;
struct shard;

/* Call with the page that the store has read for `x`. If it has a position,
 * this changes the page in place, or sets the reply's status to an error.
 * Returns true, and takes `x`, if the page must be dropped. */
bool page_position_finish(struct shard *s, struct read *x, struct reply *reply,
                          struct effects *fx);

#endif
