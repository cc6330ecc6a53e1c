/* collection_types.h - what collection_rows_dump.c and collection_rows_load.c
 * share: the types of collections, and their commands. */
#ifndef CLIENT_CLI_DUMP_COLLECTION_TYPES_H
#define CLIENT_CLI_DUMP_COLLECTION_TYPES_H

#include "client/coatcheck.h"
#include "proto/base/bytes.h"

enum { PLACE_BYTES = 48 }; /* of a cursor, a stream's id, a number */

enum { HASH, SET, ZSET, LIST, STREAM, TYPES }; /* coat_look() tells one more */
static const struct {
    const char *name, *reads, *adds;
    unsigned texts; /* of an element; 0: it is an array of them */
} types[TYPES] = {
    [HASH] = {"hash", "HSCAN", "HSET", 0},
    [SET] = {"set", "SSCAN", "SADD", 1},
    [ZSET] = {"zset", "ZSCAN", "ZADD", 2},
    [LIST] = {"list", "LRANGE", "RPUSH", 1},
    [STREAM] = {"stream", "XRANGE", "XADD", 0},
};

/* TYPES: none. */
static inline unsigned type_of(struct slice name)
{
    unsigned t = 0;

    while (t < TYPES && !slice_equal(name, slice_str(types[t].name)))
        t++;
    return t;
}

static inline struct coat_bytes word(const char *text)
{
    return (struct coat_bytes){text, strlen(text)};
}

#endif
