/* watch_private.h - what the files that implement watches.h share. */
#ifndef NODE_CORE_WATCH_WATCH_PRIVATE_H
#define NODE_CORE_WATCH_WATCH_PRIVATE_H

#include "node/core/watch/watches.h"

/* Makes watches_turn() look at `w`, in its turn. */
void watch_wake(struct shard *s, struct watch *w);
/* Makes changes find `w`, unless they already do. */
void watch_enlist(struct watch *w);

/* These end `w` and tell its client why. It is freed in a later turn. */
void watch_end(struct shard *s, struct watch *w, enum status why,
               struct effects *fx);
void watch_compacted(struct shard *s, struct watch *w, struct effects *fx);
void watch_discard(struct shard *s, struct watch *w);

/* Records that a watch's buffer has changed its capacity. */
static inline void watch_account(struct watches *x, size_t before, size_t now)
{
    x->bytes = x->bytes - before + now;
}
/* Empties a watch's buffer, and frees it if it is large. */
void watch_clear(struct shard *s, struct buf *b);

/* Returns true if the shard's memory budget allows appending `e`. */
bool watch_has_room(const struct shard *s, const struct watch *w,
                    const struct watch_event *e);
/* Copies `e` to the watch's next part. */
void watch_append(struct shard *s, struct watch *w,
                  const struct watch_event *e);

/* Copies `e`, which the history has at `place` without all of its content. */
void watch_keep_large(struct shard *s, uint32_t group,
                      struct recent_place place, const struct watch_event *e);
/* Frees the oldest of those, until at most `bytes` are left. */
void watch_trim_large(struct watches *x, size_t bytes);

#endif
