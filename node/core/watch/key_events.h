/* key_events.h - what was done in a group, without values: its history
 * (recent.h) as the answer to AWAIT_DEEDS (proto/op/await.h).
 *
 * All replicas keep the same history, and an answer never ends inside of a
 * version. So who asks for what is behind the last answer, whichever leader,
 * is told each key event once. Pure. */
#ifndef NODE_CORE_WATCH_KEY_EVENTS_H
#define NODE_CORE_WATCH_KEY_EVENTS_H

#include "node/core/watch/recent.h"

enum {
    KEY_EVENTS_BYTES = 256 << 10,   /* an answer ends with the version here */
    KEY_EVENTS_BYTES_MAX = 8 << 20, /* what one version has beyond is missing */
};

/* Append the answer for `after`, which is below h->through. Gives the version
 * up to which it tells. */
uint64_t key_events_tell(const struct recent *h, uint64_t after,
                         struct buf *out);

#endif
