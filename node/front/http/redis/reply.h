/* reply.h - converts RESP2 replies to a response body in Upstash's REST format.
 * Pure and incremental: not even a single value has to be in memory at once. */
#ifndef NODE_FRONT_HTTP_REDIS_REPLY_H
#define NODE_FRONT_HTTP_REDIS_REPLY_H

#include "proto/base/bytes.h"

#define UPSTASH_LOST                                                           \
    "UNKNOWN the reply was lost: the command may or may not have been "        \
    "executed, and may still be"

enum upstash_kind {
    UPSTASH_COMMAND,     /* {"result":...} */
    UPSTASH_PIPELINE,    /* an array with one result per command */
    UPSTASH_TRANSACTION, /* an array of the results in EXEC's reply */
    UPSTASH_EVENTS,      /* an endless stream of server-sent events */
};

struct upstash_format {
    enum upstash_kind kind;
    uint32_t commands; /* at least 1; without MULTI and EXEC */
    uint32_t guards;   /* markers that come first in the transaction */
    bool wrapped;      /* a command or pipeline that runs as a transaction */
    bool base64;
    bool resp; /* the replies are passed on unchanged */
};

/* The converter's state. The caller sets `format` and zeroes the rest. */
struct upstash_reply {
    struct upstash_format format;
    bool done;
    bool malformed;   /* the input is not RESP2 */
    /* Once `done`, the error that failed the whole request, if any. */
    struct buf error;

    uint64_t results;  /* number of completed results */
    uint32_t preamble; /* lines consumed before a transaction's first result */
    bool in_result, in_string;
    uint64_t string_left;
    struct buf arrays; /* stack of u64: elements left in each open array */
};

/* Converts the front of `resp`, appends to `out`, and returns the number of
 * bytes used. Pass the rest again when more has arrived. */
size_t upstash_reply_feed(struct upstash_reply *r, struct slice resp,
                          struct buf *out);
/* Completes the body after the input ended early, with UPSTASH_LOST for each
 * missing reply. Returns false if a partly written reply prevents this. */
bool upstash_reply_lost(struct upstash_reply *r, struct buf *out);
/* Returns the HTTP status code. `read_only` is true for GET and HEAD. */
unsigned upstash_reply_code(const struct upstash_reply *r, bool read_only);
void upstash_reply_release(struct upstash_reply *r);

#endif
