/* table_memory.h - where a table's nodes, keys and values lie; for table.c.
 *
 * Chunks that are filled from the front and freed together, with the table; and
 * memory of others that values stay in. Zero-initialised is empty. One thread
 * at a time. */
#ifndef NODE_STORE_MEMORY_TABLE_MEMORY_H
#define NODE_STORE_MEMORY_TABLE_MEMORY_H

#include <stdint.h>

#include "proto/base/blob.h"

struct table_chunk;
struct table_foreign;

struct table_memory {
    uint64_t bytes;             /* taken, and of others' memory used */
    struct table_chunk *chunks;
    uint8_t *at, *end;          /* what is free of the newest chunk */
    struct table_foreign *foreign; /* the newest first */
    struct table_foreign *kept;
};

void table_memory_release(struct table_memory *m);

/* `size` bytes, not initialised; `align` is a power of two up to 64. */
void *table_memory_take(struct table_memory *m, size_t size, size_t align);

/* Have `blob` stay as long as this: takes a reference of its own. `used` bytes
 * of it count from now on; values may share some, so never more than it has. */
void table_memory_hold(struct table_memory *m, struct blob *blob, size_t used);
/* The same of one among very many, which is not counted. */
void table_memory_keep(struct table_memory *m, struct blob *blob);

#endif
