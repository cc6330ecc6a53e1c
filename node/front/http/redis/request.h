/* request.h - converts a request in Upstash's REST format to RESP. Pure. */
#ifndef NODE_FRONT_HTTP_REDIS_REQUEST_H
#define NODE_FRONT_HTTP_REDIS_REQUEST_H

#include "node/front/http/redis/reply.h"
#include "proto/limits.h"
#include "rpc/text/http.h"

struct upstash_request {
    struct upstash_format format;
    struct buf resp;                      /* with MULTI and EXEC, if any */
    char keyspace[KEYSPACE_NAME_MAX + 1]; /* "": the default one */
    bool read_only;                       /* GET or HEAD */

    unsigned code; /* of a refusal */
    char error[200];
};

/* The path of `r` is "/redis" or below it. On success the caller owns
 * `out->resp`. Otherwise `code` and `error` are set. */
MUST_CHECK bool upstash_request_parse(const struct http_request *r,
                                      struct upstash_request *out);
/* Makes it run as a transaction, without changing the form of its response. */
void upstash_request_wrap(struct upstash_request *q);

#endif
