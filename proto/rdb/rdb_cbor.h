/* rdb_cbor.h - converts the CBOR in which Redis 8.8 saves a JSON document.
 *
 * Pure; any thread.
 * Source: RFC 8949, and the little-endian typed arrays of RFC 8746. */
#ifndef PROTO_RDB_RDB_CBOR_H
#define PROTO_RDB_RDB_CBOR_H

#include "proto/rdb/rdb_value.h"

/* Returns JSON text in p->value, or sets p->unsupported. Names and strings are
 * not validated. Adds to p->work. */
struct slice rdb_cbor_text(struct rdb_parser *p, struct slice cbor);

#endif
