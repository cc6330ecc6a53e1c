/* reply.h - converts RESP2 replies to a response body in Upstash's REST format.
 * Pure and incremental: not even a single value has to be in memory at once. */
#ifndef NODE_FRONT_HTTP_REDIS_REPLY_H
#define NODE_FRONT_HTTP_REDIS_REPLY_H

#include "proto/base/bytes.h"

#define UPSTASH_LOST                                                           \
    "UNKNOWN the reply was lost: the command may or may not have been executed"

enum upstash_kind {
    UPSTASH_COMMAND,     /* {"result":...} */
    UPSTASH_PIPELINE,    /* an array of those */
    UPSTASH_TRANSACTION, /* the same, from the reply to EXEC */
    UPSTASH_EVENTS,      /* server-sent events, without an end */
};

struct upstash_format {
    enum upstash_kind kind;
    uint32_t commands; /* at least 1; without MULTI and EXEC */
    bool wrapped;      /* a command or pipeline that runs as a transaction */
    bool base64;
    bool resp; /* the replies are passed on unchanged */
};

/* Set `format`, and zero the rest. */
struct upstash_reply {
    struct upstash_format format;
    bool done;
    bool malformed;   /* the input is not RESP2 */
    struct buf error; /* if done and not empty: the whole request has failed */

    uint64_t results;  /* that are complete */
    uint32_t preamble; /* replies to MULTI and queued commands, EXEC's length */
    bool in_result, in_string;
    uint64_t string_left;
    struct buf arrays; /* u64 for each open one: its missing elements */
};

/* Converts the front of `resp`, appends to `out`, and returns the number of
 * bytes used. Pass the rest again when more has arrived. */
size_t upstash_reply_feed(struct upstash_reply *r, struct slice resp,
                          struct buf *out);
/* The input has ended early. Completes the body, with UPSTASH_LOST for each
 * missing reply. False: that is impossible, as a reply is partly written. */
bool upstash_reply_lost(struct upstash_reply *r, struct buf *out);
/* The HTTP status code. `read_only`: of a GET or HEAD. */
unsigned upstash_reply_code(const struct upstash_reply *r, bool read_only);
void upstash_reply_release(struct upstash_reply *r);

#endif
