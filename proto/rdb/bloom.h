/* bloom.h - the description of a scalable Bloom filter, in Redis' layout.
 *
 * A filter cannot be rebuilt from its bits, so sizes and hashes are Redis'. It
 * is a series of layers, of which only the last takes new items. An *offset*
 * counts the bytes of all layers, oldest first.
 *
 * BF.SCANDUMP and BF.LOADCHUNK exchange chunks, each with an iterator. The
 * first chunk is the header:
 *
 *   u64 items | u32 layers | u32 options | u32 expansion, and for each layer:
 *   u64 bytes | u64 bits | u64 items | double error | double bits per item |
 *   u32 hashes | u64 capacity | u8 exponent
 *
 * Each other chunk is a range of one layer's bytes. Its iterator says where it
 * ends, so ranges of zeroes can be left out.
 *
 * Pure, and without libm: every machine computes the same bits.
 * Source: Almeida et al., "Scalable Bloom Filters" (2007). */
#ifndef PROTO_RDB_BLOOM_H
#define PROTO_RDB_BLOOM_H

#include "proto/base/bytes.h"

#define BLOOM_BYTES_MAX (UINT64_C(4) << 30) /* of all layers */

enum {
    /* Each layer halves the error rate, which ends growth before this. */
    BLOOM_LAYERS_MAX = 1075,
    BLOOM_FEW_LAYERS = 32, /* the most below feature level 9 */
    BLOOM_MANY_LAYERS = 128, /* a stored record's flag, if it has more */
    BLOOM_HASHES_MAX = 1075, /* enough for the smallest double */
    BLOOM_HEADER_ITERATOR = 1,
    /* Options: 64-bit hashes, and sizes that are not powers of two. */
    BLOOM_STANDARD = 5,
    BLOOM_NONSCALING = 8,
};

struct bloom_layer {
    uint64_t bytes, bits, items, capacity, hashes;
    uint64_t exponent; /* 0, except in a variant that we refuse */
    double error, bits_per_item;
};

/* The fields are as wide as an RDB file's, so bloom_check() sees every bit. */
struct bloom {
    uint64_t items, n_layers, options, expansion;
    struct bloom_layer layers[BLOOM_LAYERS_MAX];
};

static inline bool bloom_scales(const struct bloom *b)
{
    return !(b->options & BLOOM_NONSCALING) && b->expansion;
}

/* These four return NULL on success, or else the reason as a static phrase,
 * such as "a Bloom filter has at most 4 GiB". */

/* Describes an empty filter. Requires 0 < error < 1, and a capacity. */
MUST_CHECK const char *bloom_init(struct bloom *b, double error,
                                  uint64_t capacity, uint32_t expansion,
                                  bool scaling);
/* Adds a layer. Changes nothing on failure. */
MUST_CHECK const char *bloom_grow(struct bloom *b);
/* Validates a description from outside. `n_layers` may have any value. */
MUST_CHECK const char *bloom_check(const struct bloom *b);
/* Decodes and validates a header. Sets `n_layers` to 0 if its size is wrong. */
MUST_CHECK const char *bloom_decode(struct slice header, struct bloom *out);

/* Appends the header. */
void bloom_encode(const struct bloom *b, struct buf *out);

/* Returns the offset of a layer; for `n_layers`, the size of the filter. */
uint64_t bloom_offset(const struct bloom *b, uint64_t layer);
/* Returns the end of the layer that has this offset, or 0 if none has. */
uint64_t bloom_layer_end(const struct bloom *b, uint64_t offset);

/* Returns the iterator of the chunk of `size` bytes at `offset`. */
static inline int64_t bloom_iterator(uint64_t offset, size_t size)
{
    return (int64_t)(offset + size) + BLOOM_HEADER_ITERATOR;
}
/* The reverse. Returns false unless the chunk lies within one layer. */
MUST_CHECK bool bloom_chunk_offset(const struct bloom *b, int64_t iterator,
                                   size_t size, uint64_t *out);

#endif
