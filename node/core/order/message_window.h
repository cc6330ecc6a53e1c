/* message_window.h - limits the pub/sub messages that are not yet delivered.
 *
 * A committed message must be accepted, so its producer waits before the
 * commit, without locks. It waits while the window is full, unless its channel
 * has little in flight. Channels are hashed into buckets for that. One producer
 * passes each second in any case, so that none starves.
 *
 * Pure. A zeroed window is empty. */
#ifndef NODE_CORE_ORDER_MESSAGE_WINDOW_H
#define NODE_CORE_ORDER_MESSAGE_WINDOW_H

#include "proto/base/bytes.h"
#include "proto/base/time.h"

enum {
    MESSAGE_WINDOW_BYTES = 1 << 20,
    MESSAGE_WINDOW_BUCKETS = 64,
    MESSAGE_WINDOW_RESERVED_MS = 100,
    MESSAGE_WINDOW_PASS_MS = 1000,
};

/* The size of a producer's messages, and the bucket of one of them. */
struct message_claim {
    uint32_t bytes, bucket;
};

struct message_bytes {
    size_t total, buckets[MESSAGE_WINDOW_BUCKETS];
};

struct message_window {
    struct message_bytes sent;
    /* Admitted, but not yet sent. This expires, as a commit may fail. */
    struct message_bytes reserved;
    instant reserved_until, next_pass;
};

struct message_claim message_claim_of(struct slice channel, size_t bytes);
/* For messages in the form of exec_message_append(). */
struct message_claim message_claim_of_script(struct slice messages);

/* Returns true if `x` may pass a full window. */
bool message_window_is_light(const struct message_window *w,
                             struct message_claim x, instant now);
bool message_window_is_full(const struct message_window *w, instant now);
/* Returns true if the producer must wait. In these two, `w` may be NULL. */
bool message_window_blocks(const struct message_window *w,
                           struct message_claim x, instant now);
void message_window_admit(struct message_window *w, struct message_claim x,
                          instant now);
void message_window_send(struct message_window *w, struct message_claim x);
void message_window_delivered(struct message_window *w, struct message_claim x);

#endif
