/* collector.h - decides when to sample the cluster, and caches the documents.
 *
 * A node has one collector, on loop 0. It samples at most once a second,
 * regardless of the number of requests. Callers must check the rights. */
#ifndef NODE_FRONT_HTTP_CONSOLE_COLLECTOR_H
#define NODE_FRONT_HTTP_CONSOLE_COLLECTOR_H

#include <jansson.h>
#include <sys/queue.h>

#include "proto/base/blob.h"

enum document {
    DOCUMENT_STATUS,
    DOCUMENT_CLUSTER,
    DOCUMENT_SLOW,
    DOCUMENT_TOP,
    DOCUMENT_DOCTOR,
    DOCUMENT_DOCTOR_NO_USERS, /* for viewers who may not read the users */
    DOCUMENT_SERIES,
    DOCUMENT_MINUTES,
    DOCUMENTS
};

struct login_context;
struct loop;

struct collector_request {
    enum document document;
    uint64_t after_ms; /* history documents contain only later points */
    uint64_t node;     /* whose history; 0 for the whole cluster */
    const struct login_context *viewer; /* decides which keys and users are
                                           named */
    /* Receives the borrowed document, or NULL if the node is stopping. May be
     * called synchronously. */
    void (*done)(struct collector_request *q, const struct blob *text);
    LIST_ENTRY(collector_request) in_waiting;
};

struct collector *collector_new(struct loop *main);
void collector_submit(struct collector *c, struct collector_request *q);
/* Cancels a request whose `done` has not been called yet. */
void collector_cancel(struct collector_request *q);
void collector_tick(struct collector *c); /* every 100 ms */
/* Must be called only after the loop has stopped. */
void collector_free(struct collector *c);

/* Serializes a document, and releases it. */
struct blob *document_text(json_t *j);

#endif
