/* digest.h - a checksum of a key range of a store, for comparing replicas.
 *
 * Add a view's records in key order, from the start of the range, until the
 * digest is full:
 *
 *     digest_begin(&d, bytes_max);
 *     for (...; digest_add(&d, key, value); ...)
 *         ;
 *
 * Equal contents yield equal digests and end at the same key on every replica,
 * whatever their history or layout on disk. Different contents collide with a
 * probability of 2^-64. The hash does not resist deliberate collisions.
 *
 * Pure; no errors. */
#ifndef NODE_MACHINE_DIGEST_H
#define NODE_MACHINE_DIGEST_H

#include <stdint.h>

#include "proto/base/bytes.h"

struct digest {
    size_t bytes_max; /* the range ends once `bytes` reaches this */
    size_t bytes;     /* record bytes, plus an overhead per record */
    uint64_t records;
    uint64_t sum;
    struct buf next;  /* first key after the range; empty if none */
};

void digest_begin(struct digest *d, size_t bytes_max);
/* Adds the next record. Returns false if the range ended before it. */
bool digest_add(struct digest *d, struct slice key, struct slice value);
void digest_release(struct digest *d);

#endif
