/* rdb_module.h - the values of Redis modules: JSON documents and Bloom filters
 * are read and written, and all others are skipped.
 *
 * A value is an ID, which holds the name of its type and an encoding version,
 * and then fields that each state their kind. Pure; any thread. */
#ifndef PROTO_RDB_RDB_MODULE_H
#define PROTO_RDB_RDB_MODULE_H

#include "proto/rdb/bloom.h"
#include "proto/rdb/rdb_value.h"

/* Returns RDB_JSON, RDB_BLOOM or RDB_OTHER. */
enum rdb_type rdb_module_type(uint64_t id);
/* Reads the value whose ID is p->module. */
void rdb_module_read(struct rdb_parser *p, enum rdb_type type);
/* Skips a module's data that belongs to no key. Sets p->unsupported unless it
 * is only zeros, as an unused module writes. */
void rdb_module_read_aux(struct rdb_parser *p);
/* Skips fields up to the end mark. Returns true if all were the integer 0. */
bool rdb_module_skip(struct rdb_parser *p);

/* These append a value with its code. `header` must be valid (bloom.h), and
 * `bits` must be the bytes of all layers. */
void rdb_module_write_document(struct slice text, struct buf *out);
void rdb_module_write_filter(struct slice header, struct slice bits,
                             struct buf *out);
/* For a filter of any size: appends what precedes the bytes of a layer, after
 * the code. For `n_layers`, appends the end. */
void rdb_module_write_filter_fields(const struct bloom *b, uint64_t layer,
                                    struct buf *out);

#endif
