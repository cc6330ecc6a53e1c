/* row_cache.h - values that were read, kept for the next reader.
 *
 * One store's cache: a hash index over records that stand in segments, filled
 * one after the other. When there is no room, the oldest segment goes; records
 * of it that were read since they came are kept, up to half of it. No malloc
 * per record. It does not grow while half of it is what has been replaced.
 *
 * Exact, not approximate: whoever changes a key says so here, so what is found
 * is the truth; also that there is no such key.
 *
 * All caches of a node share a budget. A cache that gets no more sets a mark,
 * at which caches that have more than their share give a segment away when
 * they are used next.
 *
 * Pure. Used by one thread at a time, the store's owner; pins are given back
 * on any thread, the budget is shared by threads. */
#ifndef NODE_STORE_MEMORY_ROW_CACHE_H
#define NODE_STORE_MEMORY_ROW_CACHE_H

#include <stdatomic.h>
#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/macros.h"
#include "proto/base/memory.h"

enum {
    ROW_SEGMENT_BYTES = 256 * 1024,
    ROW_BYTES_MAX = 8 * 1024, /* of key and value: larger ones are not kept */
};

struct row_cache;
struct row_segment;

struct row_budget {
    atomic_uint_fast64_t bytes_max;
    atomic_uint_fast64_t bytes; /* of segments and indexes */
    atomic_uint caches;
    atomic_bool wanted; /* some cache has less than its share, and no room */
};

/* A cache that has `own` bytes takes more; without success others may have to
 * give. */
MUST_CHECK bool row_budget_take(struct row_budget *b, uint64_t bytes,
                                uint64_t own);
/* Does another cache need a segment of one that has `own` bytes? Cheap. */
bool row_budget_is_wanted(struct row_budget *b, uint64_t own);

/* An empty cache, which takes no memory to speak of. The seed keeps clients
 * from choosing keys that collide. */
struct row_cache *row_cache_new(struct row_budget *budget, uint64_t seed);
void row_cache_free(struct row_cache *c);

enum row_answer { ROW_UNKNOWN, ROW_FOUND, ROW_ABSENT };

/* Look a key up; on FOUND `value` borrows until `*pin` is given back with
 * row_segment_unref, even beyond row_cache_free. */
enum row_answer row_cache_get(struct row_cache *c, struct slice key,
                              struct slice *value, struct row_segment **pin);

/* These keys, at most EXPECT_MAX (memory.h), will be looked up next: have the
 * processor fetch what that needs, for all at once. Changes nothing. Gives a
 * bit for each key, in their order: it is probably here. */
unsigned row_cache_expect(const struct row_cache *c, const struct slice *keys,
                          unsigned n);
/* The same where each key has its cache. */
unsigned row_cache_expect_each(const struct row_cache *const *caches,
                               const struct slice *keys, unsigned n);
/* A key's value, or nothing; borrowed until the next change. It is no read. */
struct slice row_cache_glimpse(const struct row_cache *c, struct slice key);
/* Only the first step of expecting, for any key; waits for nothing. */
void row_cache_expect_slot(const struct row_cache *c, struct slice key);

void row_segment_unref(struct row_segment *s);

/* Keep a copy, instead of what there was; or not, if it is too large or there
 * is no room: what there was is forgotten all the same. */
void row_cache_put(struct row_cache *c, struct slice key, struct slice value);

/* The same for the knowledge that there is no such key. */
void row_cache_put_absent(struct row_cache *c, struct slice key);

/* The key has a new value. It is kept if the old one was, and has been read:
 * a counter stays, what is only written goes. */
void row_cache_write(struct row_cache *c, struct slice key, struct slice value);

/* The key is changed otherwise: forget it. */
void row_cache_remove(struct row_cache *c, struct slice key);

/* Forget everything and give the memory back. */
void row_cache_clear(struct row_cache *c);

/* Give a segment away if another cache needs it and this one has more than its
 * share. Cheap. */
void row_cache_share(struct row_cache *c);

/* Frees some memory if three quarters of it hold removed records. Loses no
 * record. Takes a few milliseconds at most; cheap if there is nothing to do. */
void row_cache_shrink(struct row_cache *c);

/* Is there room for a segment more at least, without anything having to go here
 * or in other caches? */
bool row_cache_has_room(const struct row_cache *c);

/* Records kept. */
uint64_t row_cache_count(const struct row_cache *c);

#endif
