/* streams.h - bounds the memory of a loop's scans and watches together.
 *
 * Each of them buffers little, except that a page or an event holds at least
 * one value, of up to 16 MiB. A stream that does not fit ends with BUSY, and
 * its client can resume it. */
#ifndef NODE_FRONT_HTTP_KV_STREAMS_H
#define NODE_FRONT_HTTP_KV_STREAMS_H

#include <sys/queue.h>

#include "node/front/http/exchange.h"

#define KV_STREAMS_FULL "unread scans and watches use too much memory"

struct kv_stream {
    size_t (*buffered)(struct kv_stream *s); /* bytes, in the library */
    void (*shed)(struct kv_stream *s);       /* must end and remove it */
    LIST_ENTRY(kv_stream) link;
};

void kv_streams_add(struct exchange *x, struct kv_stream *s);
void kv_streams_remove(struct kv_stream *s);
/* Is there room for this value in the loop's unsent output? */
bool kv_streams_can_send(struct exchange *x, size_t value_size);

#endif
