/* collector.h - decides when to sample the cluster, and caches the documents.
 *
 * A node has one, on its main loop. It samples at most once a second, however
 * many ask. It checks no rights: its callers do. */
#ifndef NODE_FRONT_HTTP_CONSOLE_COLLECTOR_H
#define NODE_FRONT_HTTP_CONSOLE_COLLECTOR_H

#include <jansson.h>

#include "node/shell/post.h"
#include "proto/base/blob.h"
#include "proto/base/status.h"

enum document {
    DOCUMENT_STATUS,
    DOCUMENT_CLUSTER,
    DOCUMENT_SLOW,
    DOCUMENT_SERIES,
    DOCUMENTS
};

struct collector_request {
    struct post post; /* is posted to `from` with the answer, exactly once */
    struct loop *from;
    enum document document;
    uint64_t after_ms; /* of DOCUMENT_SERIES */
    /* The answer: */
    enum status status; /* OK, BUSY, or UNAVAILABLE if the node is stopping */
    struct blob *text;  /* if OK; the receiver releases it */
};

struct collector *collector_new(struct loop *main);
void collector_ask(struct collector *c, struct collector_request *q);
void collector_tick(struct collector *c); /* every 100 ms */
/* After the loop has ended. */
void collector_free(struct collector *c);

/* Serializes a document, and releases it. Any thread. */
struct blob *document_text(json_t *j);

#endif
