/* flush_views.h - tells watches the keys that a range deletion has removed.
 *
 * The history has one event for such a flush, without a key. If a watch is
 * open, the leader pins a view of its store before it logs the deletion. The
 * flush's locks keep the keyspace unchanged in between. A watch that reaches
 * the event becomes STORED (stream_reads.h), and gets a DELETE for each of its
 * keys in the view. They all have the flush's version and come in key order, so
 * a client resumes among them as it does within any transaction.
 *
 * A view holds memory and disk space, so it ends with its leader, with the
 * history that follows it, or at a limit on time or number. Watches that still
 * need it are COMPACTED. */
#ifndef NODE_CORE_WATCH_FLUSH_VIEWS_H
#define NODE_CORE_WATCH_FLUSH_VIEWS_H

#include "node/core/watch/watches.h"

/* Returns true if a watch of the keyspace is open. */
bool flush_views_wanted(const struct replica *r, uint32_t keyspace);
/* Pins a view for the range deletion at `r->watched->flush_index`. All earlier
 * changes of the keyspace must have been applied. */
void flush_views_pin(struct shard *s, struct replica *r, struct effects *fx);
/* Reports a flush, which has ended the step that was just applied. */
void flush_views_applied(struct shard *s, const struct replica *r,
                         uint64_t version);
/* Makes the next turn release the replica's views. */
void flush_views_forget(struct shard *s, const struct replica *r);

/* Makes `w` STORED. Returns false if no view has the keys of that flush. */
bool flush_views_enter(struct shard *s, struct watch *w, uint64_t version);
/* Requests the next page for `read->watch`. Returns false if its view has
 * ended. */
bool flush_views_read(struct shard *s, struct stream_read *read,
                      uint32_t bytes_max, struct effects *fx);
/* Adds a page's keys to the watch's next part. Returns false if the page is
 * malformed. */
bool flush_views_deliver(struct shard *s, struct watch *w, struct slice bytes);

/* Returns the time at which flush_views_turn() will release a view. */
instant flush_views_wake_at(const struct shard *s);
void flush_views_turn(struct shard *s, struct effects *fx);
void flush_views_free(struct shard *s);

#endif
