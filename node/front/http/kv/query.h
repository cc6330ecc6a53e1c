/* query.h - parses the parameters and conditions of a request. Pure. */
#ifndef NODE_FRONT_HTTP_KV_QUERY_H
#define NODE_FRONT_HTTP_KV_QUERY_H

#include "rpc/text/http.h"

enum { KV_TIMEOUT_DEFAULT_MS = 10000 };

enum kv_parameter {
    KV_KEYSPACE, KV_TIMEOUT_MS, KV_KEY, KV_TTL_MS, KV_KEEP_TTL, KV_INCR,
    KV_PREFIX, KV_BEGIN, KV_END, KV_MATCH, KV_LIMIT, KV_REVERSE, KV_KEYS_ONLY,
    KV_CURSOR, KV_DELIMITER, KV_TYPE, KV_BUDGET_MS, KV_SNAPSHOT, KV_OLDEST,
    KV_PATH, KV_INDENT, KV_POSITION, KV_DOCUMENTS, KV_PREVIOUS,
    KV_TRANSACTIONS, KV_FENCE, KV_WAIT_MS, KV_OWNER, KV_TOKEN, KV_STALE,
    KV_ALL, KV_DRY_RUN, KV_PARAMETERS,
};

enum kv_operation {
    KV_GET = 1, KV_PUT = 2, KV_DELETE = 4, KV_POST = 8, KV_SCAN = 16,
    KV_WATCH = 32, KV_PATCH = 64,
    KV_LOCK = 128, KV_RENEW = 256, KV_UNLOCK = 512, KV_DELETE_RANGE = 1024,
    KV_TXN = 2048,
};

struct kv_query {
    /* The decoded, NUL-terminated values. `data` is NULL for an absent
     * parameter. The keyspace and the numeric timeout have defaults. */
    struct slice text[KV_PARAMETERS];
    int64_t number[KV_PARAMETERS]; /* values of integers and booleans */
    bool document;                 /* the route is /v1/json */
    struct buf storage;
    char error[240];
};

/* Parses the query, and also takes KV_KEY from the path and KV_CURSOR from
 * Last-Event-ID. On failure, returns false and sets q->error. The caller must
 * release q->storage in either case. */
MUST_CHECK bool kv_query_parse(const struct http_request *r,
                               enum kv_operation operation, struct kv_query *q);

static inline const char *kv_query_string(const struct kv_query *q,
                                          enum kv_parameter p)
{
    return (const char *)q->text[p].data;
}

enum { KV_TAGS_MAX = 8 };
#define KV_NO_VERSION UINT64_MAX /* represents an ETag that never matches */

/* An If-Match or If-None-Match header; all zero if there is none. */
struct kv_tags {
    bool any; /* the header is "*" */
    unsigned count;
    uint64_t versions[KV_TAGS_MAX];
};

/* Parses the ETags in the header `name`. Proxies that compress turn "1" into
 * W/"1" or "1-gzip", so these name the same version. Returns false if the
 * header is malformed or has too many tags. */
MUST_CHECK bool kv_tags_parse(const struct http_request *r, const char *name,
                              struct kv_tags *out);
bool kv_tags_match(const struct kv_tags *tags, uint64_t version);

#endif
