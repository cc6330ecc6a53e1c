/* request.h - converts a request in Upstash's REST format to RESP. Pure. */
#ifndef NODE_FRONT_HTTP_REDIS_REQUEST_H
#define NODE_FRONT_HTTP_REDIS_REQUEST_H

#include "node/front/http/redis/reply.h"
#include "proto/limits.h"
#include "rpc/text/http.h"

struct upstash_request {
    struct upstash_format format;
    struct buf resp;                      /* including any MULTI and EXEC */
    char keyspace[KEYSPACE_NAME_MAX + 1]; /* "" for the default keyspace */
    int64_t fence;                        /* 0: none */
    bool read_only;                       /* the method is GET or HEAD */

    unsigned code; /* HTTP status on failure */
    char error[200];
};

/* A path of the form /redis/keyspace/NAME... or /redis/db/N... */
struct upstash_selector {
    bool by_number;
    struct slice value; /* NAME or N, not decoded */
    struct slice rest;  /* empty, or begins with '/' */
};

/* Returns false if `path` does not select a keyspace. */
bool upstash_selector_parse(struct slice path, struct upstash_selector *out);

/* Parses a request whose path is "/redis" or below it. On success the caller
 * owns `out->resp`. Otherwise `code` and `error` are set. */
MUST_CHECK bool upstash_request_parse(const struct http_request *r,
                                      struct upstash_request *out);
/* Wraps the commands in MULTI and EXEC, without changing the response
 * format. */
void upstash_request_wrap(struct upstash_request *q);
/* Guards the commands with `id`, unless it is empty, and with the request's
 * token. A pipeline becomes a transaction. */
void upstash_request_guard(struct upstash_request *q, struct slice id);

#endif
