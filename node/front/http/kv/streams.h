/* streams.h - bounds the total memory of a loop's scans and watches.
 *
 * Each stream buffers little, but a page or an event holds at least one value,
 * of up to 16 MiB. A scan that does not fit ends with BUSY, and its client can
 * resume it. A watch frees its buffers, and waits for its turn. */
#ifndef NODE_FRONT_HTTP_KV_STREAMS_H
#define NODE_FRONT_HTTP_KV_STREAMS_H

#include <sys/queue.h>

#include "node/front/http/exchange.h"

#define KV_STREAMS_FULL "unread scans and watches use too much memory"

struct kv_stream {
    /* Returns the bytes buffered in the client library. */
    size_t (*buffered)(struct kv_stream *s);
    /* Called when memory is short. Must free the buffers, and either remove
     * the stream or call kv_streams_wait(). */
    void (*shed)(struct kv_stream *s);
    /* Called when that wait is over. May remove the stream. */
    void (*resume)(struct kv_stream *s);
    /* The bytes that it waits for, or has been granted. Its owner clears this
     * when it uses them. */
    size_t claim;
    bool waits;
    struct exchange *x;
    struct kv_streams *all;
    TAILQ_ENTRY(kv_stream) link;
};

void kv_streams_add(struct exchange *x, struct kv_stream *s);
void kv_streams_remove(struct kv_stream *s);
/* Waits until the stream's client has read its output, and the loop has room
 * for `bytes`. */
void kv_streams_wait(struct kv_stream *s, size_t bytes);
/* Returns true if the loop's output budget has room for a value of this
 * size. */
bool kv_streams_can_send(struct exchange *x, size_t value_size);

#endif
