/* headroom.h - lets the client library fail a request, instead of aborting its
 * host, when users' data does not fit in the process's memory.
 *
 * Call these just before an allocation for users' data. Each success leaves a
 * margin for the small allocations that cannot fail, including libuv's. Our own
 * programs have memory budgets instead, so for them both return true. */
#ifndef PROTO_BASE_HEADROOM_H
#define PROTO_BASE_HEADROOM_H

#include "proto/base/bytes.h"

/* Returns true if `bytes` can be allocated now. */
bool headroom_for(size_t bytes);

/* Returns true if `more` bytes can be appended to `b`. */
static inline bool headroom_for_append(const struct buf *b, size_t more)
{
    return b->cap - b->size >= more || headroom_for(2 * (b->size + more));
}

#endif
