/* key_events.h - a group's history (recent.h) without values, as the reply to
 * AWAIT_KEY_EVENTS (proto/op/await.h).
 *
 * All replicas keep the same history, and a reply never ends within a version.
 * A caller that continues after the last reply therefore gets each key event
 * once, from whichever leader it asks. Pure. */
#ifndef NODE_CORE_WATCH_KEY_EVENTS_H
#define NODE_CORE_WATCH_KEY_EVENTS_H

#include "node/core/watch/recent.h"
#include "node/machine/state/locks.h"

enum {
    /* Once a reply has this size, it ends with the events of the current
     * version. */
    KEY_EVENTS_BYTES = 256 << 10,
    KEY_EVENTS_BYTES_MAX = 8 << 20, /* events beyond this are dropped */
};

/* Appends the key events after version `after`, which is below h->through.
 * Returns the last version that they cover. `filter` (proto/op/key_filter.h)
 * may be NULL. */
uint64_t key_events_reply(const struct recent *h, uint64_t after,
                          bool every_change, const struct slice *filter,
                          struct buf *out);
/* Appends a reply that ends each lane's last round in the log up to `applied`.
 * A reader that begins there then waits for no earlier part. */
void key_events_finished(const struct locks *locks, uint64_t applied,
                         struct buf *out);

#endif
