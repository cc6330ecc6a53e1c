/* commands.h - converts commands from JSON arrays to RESP. Pure.
 *
 * Jansson is not used: a number has to keep its exact text, and a document
 * tree would take many times the memory of the body. */
#ifndef NODE_FRONT_HTTP_REDIS_COMMANDS_H
#define NODE_FRONT_HTTP_REDIS_COMMANDS_H

#include "proto/base/bytes.h"

enum {
    UPSTASH_COMMANDS_MAX = 65536,
    UPSTASH_ARGUMENTS_MAX = 1 << 20, /* of all commands together */
};

struct upstash_commands {
    uint32_t count;
    const char *error; /* static; NULL: success */
    size_t offset;     /* of the error */
};

/* `json` is one command, or with `many` an array of them. Appends to `out`,
 * which is useless after an error. */
struct upstash_commands upstash_commands_parse(struct slice json, bool many,
                                               struct buf *out);

#endif
