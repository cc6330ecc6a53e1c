/* hash_table.h - things found by their hashes.
 *
 * Items are parts of their owner's structs, who also makes the hashes and
 * compares what has the same one. The table grows and shrinks with their
 * number, and holds no memory while it is empty. Zero-initialised is empty. */
#ifndef PROTO_BASE_HASH_TABLE_H
#define PROTO_BASE_HASH_TABLE_H

#include <stddef.h>
#include <stdint.h>

struct hashed_item {
    struct hashed_item *next;
    uint64_t hash;
};

struct hashed {
    struct hashed_item **buckets;
    size_t n_buckets; /* a power of two */
    size_t count;
};

/* Borrows `item` until it is removed. */
void hashed_add(struct hashed *h, struct hashed_item *item, uint64_t hash);
/* It is in the table. */
void hashed_remove(struct hashed *h, struct hashed_item *item);

/* The items of this hash, in no order; NULL behind the last. */
struct hashed_item *hashed_first(const struct hashed *h, uint64_t hash);
struct hashed_item *hashed_next(const struct hashed_item *item);

#endif
