/* collection_types.h - what collection_rows_dump.c and collection_rows_load.c
 * share: the types of collections, and their commands. */
#ifndef CLIENT_CLI_DUMP_COLLECTION_TYPES_H
#define CLIENT_CLI_DUMP_COLLECTION_TYPES_H

#include <assert.h>

#include "client/coatcheck.h"
#include "proto/limits.h"
#include "proto/op/operation_table.h"
#include "proto/op/sparse_string.h"
#include "proto/op/value_type.h"
#include "proto/value_limit.h"

enum { PLACE_BYTES = 48 }; /* buffer size for a cursor, stream ID or number */

/* Short names for enum layout_type. */
enum {
#define X(constant, number, ...) constant = (number),
    VALUE_TYPE_TABLE(X)
#undef X
    BITMAP, /* a sparse string; only in dumps */
    TYPES,
};
static const struct {
    const char *reads, *adds;
    unsigned texts; /* reply items per element; 0: one nested array */
} types[] = {
    [HASH] = {"HSCAN", "HSET", 0},
    [SET] = {"SSCAN", "SADD", 1},
    [ZSET] = {"ZSCAN", "ZADD", 2},
    [LIST] = {"LRANGE", "RPUSH", 1},
    [STREAM] = {"XRANGE", "XADD", 0},
    [JSON] = {"JSON.GET", "JSON.SET", 1},
    [BLOOM] = {"BF.SCANDUMP", "BF.LOADCHUNK", 2},
    [BITMAP] = {"GETRANGE", "SETRANGE", 2},
};
static_assert(ARRAY_LEN(types) == TYPES, "each type needs a form in dumps");

/* Returns the type of collection with this name, or TYPES if there is none. */
static inline unsigned type_of(struct slice name)
{
    unsigned t = value_type_named(name);

    if (slice_equal(name, slice_str(SPARSE_LISTED_NAME)))
        return BITMAP;
    return t == BYTES || t == LAYOUT_TYPES ? TYPES : t;
}

/* Returns the lowest value limit, in steps, that can allow for this size. */
static inline uint8_t steps_of_size(size_t size)
{
    uint8_t steps = 0;

    while (size > VALUE_BYTES_MAX + value_limit_room(steps))
        steps++;
    return steps;
}

static inline struct coat_bytes word(const char *text)
{
    return (struct coat_bytes){text, strlen(text)};
}

#endif
