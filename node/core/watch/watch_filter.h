/* watch_filter.h - selects what one watch receives of an event. Pure. */
#ifndef NODE_CORE_WATCH_WATCH_FILTER_H
#define NODE_CORE_WATCH_WATCH_FILTER_H

#include "node/core/watch/watches.h"

/* What this watch is told of it. Borrows from `e`. */
struct watch_event watch_filter_of(const struct watch *w,
                                   const struct watch_event *e);

/* Does it miss in this event what it asked for? */
bool watch_filter_is_unlisted(const struct watch *w,
                              const struct watch_event *e);

/* Is this event of the history the watch's affair? */
bool watch_filter_concerns(const struct watch *w, uint32_t keyspace,
                           const struct watch_event *e);

/* Why this event of the history cannot be told, or NULL. */
const char *watch_filter_untold(const struct watch *w, enum recent_read kind,
                                const struct watch_event *e);

#endif
