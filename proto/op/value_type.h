/* value_type.h - the types of values. The columns are:
 *
 *   constant, and number in stores and on the wire
 *   the name that TYPE reports
 *   shape: the type whose representation stores the value
 *   the feature level that introduced it
 *   what OBJECT ENCODING reports for a large value
 *
 * A new type also needs its commands, and a form in RDB files and dumps.
 * Pure. */
#ifndef PROTO_OP_VALUE_TYPE_H
#define PROTO_OP_VALUE_TYPE_H

#include "proto/base/bytes.h"

#define VALUE_TYPE_TABLE(X)                                                    \
    X(BYTES, 0, "string", BYTES, 1, "raw")                                     \
    X(HASH, 1, "hash", HASH, 5, "hashtable")                                   \
    X(SET, 2, "set", SET, 5, "hashtable")                                      \
    X(ZSET, 3, "zset", ZSET, 5, "skiplist")                                    \
    X(LIST, 4, "list", LIST, 5, "quicklist")                                   \
    X(STREAM, 5, "stream", STREAM, 5, "stream")                                \
    X(JSON, 6, "ReJSON-RL", LIST, 8, "raw")                                    \
    X(BLOOM, 7, "MBbloom--", STREAM, 8, "raw")

enum layout_type {
#define X(constant, number, ...) LAYOUT_TYPE_##constant = (number),
    VALUE_TYPE_TABLE(X)
#undef X
    LAYOUT_TYPES,
    LAYOUT_TYPE_LAST = LAYOUT_TYPES - 1,
};

/* What a change has besides its key and the new value of a string. */
enum change_content {
    CONTENT_PREVIOUS = 1,
    CONTENT_DOCUMENTS = 2,
    CONTENT_ALL = 3,
};

/* Scans and changes omit the text of a larger document. */
enum { LISTED_DOCUMENT_BYTES_MAX = 1 << 20 };

struct value_type {
    const char *name, *encoding;
    uint8_t number, shape, level;
};

extern const struct value_type value_types[LAYOUT_TYPES];

/* Returns "unknown" for a type of a later release. */
const char *value_type_name(unsigned type);
/* Returns the type with this name, in any case, or LAYOUT_TYPES. */
enum layout_type value_type_named(struct slice name);

#endif
