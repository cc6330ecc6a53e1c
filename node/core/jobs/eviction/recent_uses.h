/* recent_uses.h - an approximate record of the keys that were used recently.
 *
 * A key hashes to a bucket of 16 cells, newest first. A cell is a fingerprint
 * and a count. A use marks a key as REUSED if it is in its bucket, but not
 * first. The first key needs four uses in a row, so a miss with its SET and
 * EXPIRE usually counts once. A cell outlives its key, which protects a key
 * that returns soon after its eviction. Pure. */
#ifndef NODE_CORE_JOBS_EVICTION_RECENT_USES_H
#define NODE_CORE_JOBS_EVICTION_RECENT_USES_H

#include "proto/base/bytes.h"

/* A zeroed table needs recent_uses_fit() before use. */
struct recent_uses {
    uint16_t *cells;
    size_t bytes;  /* a power of two */
    uint64_t seed; /* keeps clients from choosing keys that collide */
};

void recent_uses_release(struct recent_uses *u);

/* Resizes the table to between 40% and 100% of `bytes_max`, but at least one
 * bucket. Growing forgets nothing; shrinking keeps the newest cells. */
void recent_uses_fit(struct recent_uses *u, size_t bytes_max);

void recent_uses_note(struct recent_uses *u, struct slice key);

/* Returns true if the key is first in its bucket. Otherwise clears its REUSED
 * mark, and returns whether that was set. */
bool recent_uses_spare(struct recent_uses *u, struct slice key);
/* If the key is first in its bucket, puts an empty cell before it. */
void recent_uses_age(struct recent_uses *u, struct slice key);

#endif
