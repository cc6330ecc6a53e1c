/* collector.h - decides when to sample the cluster, and caches the documents.
 *
 * A node has one, on its main loop. It samples at most once a second, however
 * many ask. It checks no rights: its callers do. */
#ifndef NODE_FRONT_HTTP_CONSOLE_COLLECTOR_H
#define NODE_FRONT_HTTP_CONSOLE_COLLECTOR_H

#include <jansson.h>
#include <sys/queue.h>

#include "proto/base/blob.h"

enum document {
    DOCUMENT_STATUS,
    DOCUMENT_CLUSTER,
    DOCUMENT_SLOW,
    DOCUMENT_SERIES,
    DOCUMENT_MINUTES,
    DOCUMENTS
};

struct loop;

struct collector_request {
    enum document document;
    uint64_t after_ms; /* of DOCUMENT_SERIES and DOCUMENT_MINUTES */
    /* May be called at once. Borrows `text`; NULL: the node is stopping. */
    void (*done)(struct collector_request *q, const struct blob *text);
    LIST_ENTRY(collector_request) in_waiting;
};

struct collector *collector_new(struct loop *main);
void collector_ask(struct collector *c, struct collector_request *q);
/* Withdraw a request that is not done. */
void collector_cancel(struct collector_request *q);
void collector_tick(struct collector *c); /* every 100 ms */
/* After the loop has ended. */
void collector_free(struct collector *c);

/* Serializes a document, and releases it. */
struct blob *document_text(json_t *j);

#endif
