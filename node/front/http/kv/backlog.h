/* backlog.h - FIFO queues of requests that wait for a pooled client.
 *
 * A waiting request is only a copy of its head and body: nothing of it has been
 * executed. When its turn comes, its handler is called again. All queues of a
 * loop share one memory budget. */
#ifndef NODE_FRONT_HTTP_KV_BACKLOG_H
#define NODE_FRONT_HTTP_KV_BACKLOG_H

#include <sys/queue.h>

#include "node/front/http/exchange.h"
#include "node/front/pool.h"

/* The state that a loop's queues share. Initially all zero. */
struct kv_backlog {
    size_t bytes;
    bool resuming;    /* kv_backlog_resume() is calling a handler */
    instant deadline; /* the deadline of that request */
};

/* Appends a copy of `r` to `queue`, or responds with BUSY if memory is short. A
 * resumed request keeps its first deadline. A request leaves the queue if its
 * client disconnects. */
void kv_backlog_add(struct kv_backlog *b, struct kv_queue *queue,
                    struct exchange *x, const struct http_request *r,
                    duration timeout, bool patient);
/* Removes the oldest request of a nonempty queue, and calls its handler. */
void kv_backlog_resume(struct kv_queue *queue);
/* Responds with BUSY and `why` to the requests whose deadline has passed.
 * That of a patient request is `until` at the earliest. */
void kv_backlog_expire(struct kv_queue *queue, instant now, instant until,
                       const char *why);

#endif
