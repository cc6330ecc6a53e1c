/* watch_filter.h - selects what one watch receives of an event. Pure. */
#ifndef NODE_CORE_WATCH_WATCH_FILTER_H
#define NODE_CORE_WATCH_WATCH_FILTER_H

#include "node/core/watch/watches.h"

/* Returns `e` as the watch receives it. The result borrows from `e`. */
struct watch_event watch_filter_of(const struct watch *w,
                                   const struct watch_event *e);

/* Returns true if `e` lacks a document that the watch needs. */
bool watch_filter_lacks_document(const struct watch *w,
                                 const struct watch_event *e);

/* Returns true if `e` lacks any value that the watch needs. */
bool watch_filter_is_unlisted(const struct watch *w,
                              const struct watch_event *e);

/* Returns true if the history event `e` is relevant to the watch. */
bool watch_filter_concerns(const struct watch *w, uint32_t keyspace,
                           const struct watch_event *e);

/* Returns why the history event `e` cannot be sent to the watch, or NULL. */
const char *watch_filter_error(const struct watch *w, enum recent_read kind,
                               const struct watch_event *e);

/* The same for an event from a change stream. */
const char *watch_filter_stored_error(const struct watch *w,
                                      const struct watch_event *e);

#endif
