/* bloom_value.h - how a Bloom filter (proto/rdb/bloom.h) is stored.
 *
 * It is a collection ordered by name, like a stream. A name is a big-endian
 * u32. Element 0 is the header, and element n + 1 is block n of the filter's
 * bytes. An absent block and the rest of a short one are zeroes, so reserving
 * is cheap, and the order lets a dump skip absent blocks.
 *
 * The collection's note is
 *
 *   u64 items of the last layer | u64 identity
 *
 * The first overrides the header, so that adding an item writes only the key's
 * record and blocks. */
#ifndef NODE_MACHINE_TYPES_BLOOM_BLOOM_VALUE_H
#define NODE_MACHINE_TYPES_BLOOM_BLOOM_VALUE_H

#include "node/machine/collection/collection.h"
#include "proto/rdb/bloom.h"

/* Just large enough to get a page of its own. Setting a bit then rewrites only
 * that page, and the tree is small enough to stay cached. */
enum { BLOOM_BLOCK_BYTES = 1032 };

struct bloom_value {
    struct call *call;
    struct collection *k; /* after changes, the caller must end it */
    uint64_t size;        /* bytes of all layers */
    uint64_t identity;    /* random; tells a dump that the key was replaced */
    struct bloom b;
};

/* Returns NULL if the call may store a filter of so many layers, and otherwise
 * the reason that level 8 gives. */
const char *bloom_value_refusal(struct call *c, uint64_t layers);

/* Returns false if the key is absent, or if the call has failed or stopped. */
MUST_CHECK bool bloom_value_open(struct call *c, struct slice key,
                                 struct bloom_value *out);
/* Begins a filter of zeroes from a valid description. collection_end() makes it
 * the key's value, whatever that was. Returns false if the call has stopped. */
MUST_CHECK bool bloom_value_create(struct call *c, struct slice key,
                                   const struct bloom *b,
                                   struct bloom_value *out);

/* These copy a range, which must lie within the filter. */
void bloom_value_read(struct bloom_value *v, uint64_t offset, size_t size,
                      uint8_t *out);
void bloom_value_write(struct bloom_value *v, uint64_t offset,
                       struct slice bytes);
/* Finds the next range to dump: advances `*offset` past absent blocks, and
 * returns a size within one layer, or 0 at the end. */
size_t bloom_value_next(struct bloom_value *v, uint64_t *offset);

bool bloom_value_has(struct bloom_value *v, struct slice item);
/* Returns true if the item is new and was added. Sets `*full` to NULL, or to
 * the reason why a new item does not fit. */
bool bloom_value_add(struct bloom_value *v, struct slice item,
                     const char **full);

#endif
