/* archive_requests.h - serves OP_ARCHIVE (proto/archive/archive.h) at the meta
 * group's leader. */
#ifndef NODE_CORE_HISTORY_ARCHIVE_REQUESTS_H
#define NODE_CORE_HISTORY_ARCHIVE_REQUESTS_H

#include "node/core/event.h"
#include "proto/archive/notice.h"

struct read;
struct replica;
struct routed;
struct shard;

/* The memory that replies borrow, from this loop iteration and the last. */
struct archive_replies {
    struct archive_reply *current, *previous;
    size_t bytes; /* in `current` */
};

void archive_replies_release(struct archive_replies *replies);
/* Frees the replies that have been sent. Call once per loop iteration. */
void archive_replies_turn(struct archive_replies *replies);

/* Proposes a request that changes the meta group. Returns false for any other,
 * which takes the read path. */
bool archive_requests_write(struct shard *s, struct replica *r,
                            const struct routed *q, struct effects *fx);
/* Answers STATUS or CUTS after its ReadIndex round. */
void archive_requests_read(struct shard *s, const struct replica *r,
                           const struct read *x, struct effects *fx);

#endif
