/* removals.h - remembers when keys were last removed, so that a leader can tell
 * that an absent key has stayed absent (proto/op/absence.h).
 *
 * One table of fixed size for a shard, made when the first token is asked for.
 * A bucket has its last removal, with a tag of that key, and the one before. An
 * absent key is therefore taken for changed only if two other keys of its
 * bucket were removed since.
 *
 * It is a leader's own knowledge. What follows from it is written into an entry
 * before that is submitted, so replicas do not need it. */
#ifndef NODE_CORE_TXN_REMOVALS_H
#define NODE_CORE_TXN_REMOVALS_H

#include "proto/base/blob.h"

struct change;
struct cluster_map;
struct replica;
struct shard;

/* Zero-initialized is empty. */
struct removals {
    struct removal_bucket *buckets;
    uint64_t token;     /* the current one */
    uint64_t forgotten; /* nothing is known from before this one */
};

void removals_release(struct removals *t);

/* The current token. */
uint64_t removals_now(struct shard *s);

/* A token that is not before the key's last removal. */
uint64_t removals_last(struct shard *s, const struct replica *r,
                       uint32_t keyspace, struct slice key);

void removals_changed(struct shard *s, const struct replica *r,
                      const struct change *changes, unsigned n);

/* It leads from now on, or has other slots: earlier tokens do not hold. */
void removals_forget(struct shard *s, struct replica *r);

/* Nor do they if the map has dropped a keyspace that `before` has. */
void removals_map(struct shard *s, const struct cluster_map *before);

/* This entry is about to follow all that `r` has submitted. Make each of its
 * checks with a token fail whose key was removed since, or may be before it. */
void removals_check(struct shard *s, const struct replica *r,
                    struct blob *entry);

#endif
