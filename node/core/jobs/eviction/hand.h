/* hand.h - decides which keys UNUSED and VOLATILE_LRU pass.
 *
 * As in CLOCK and SIEVE, a hand circles through the eviction index from old
 * rows to new ones. It passes the keys that were used again (recent_uses.h),
 * and evicts the others. Survivors stay in place, so nothing is written for
 * them, and popular keys gather at the beginning of the index.
 *
 * The groups of a keyspace run their laps together, as if they had one hand. A
 * group whose keys are all in use thus waits while the others evict.
 *
 * Only a leader has this state, and applying an entry never reads it. Pure. */
#ifndef NODE_CORE_JOBS_EVICTION_HAND_H
#define NODE_CORE_JOBS_EVICTION_HAND_H

#include "node/core/jobs/eviction/recent_uses.h"
#include "proto/base/time.h"
#include "proto/op/operation.h"

enum {
    /* A hand that must make progress passes at most this many rows per key that
     * it evicts. It must after a lap without a victim. */
    HAND_RUN_MAX = 7,
    /* An urgent hand must too, once it has passed this many rows beyond that
     * rate. Otherwise each burst of writes would cost popular keys. */
    HAND_DEBT_MAX = 16384,
    /* A hand that has waited this long for others need not make progress. */
    HAND_REST_MS = 100,
};

struct hand {
    struct recent_uses uses;
    /* Set by the caller: */
    uint64_t keys; /* in the group */
    bool sparse;   /* only keys with a deadline have a row */
    bool urgent;   /* writes will soon have to wait */
    uint64_t cold; /* uses to note until a new table knows the popular keys */

    uint64_t lap;
    instant wrapped; /* when the hand began to wait for other groups */
    uint64_t skip;   /* rows to pass regardless of their use */
    uint64_t barren; /* rows passed since the last unused key */
    /* The length of a sparse index is unknown, so the hand measures it. */
    uint64_t passed;      /* rows passed in this lap */
    unsigned barren_laps; /* laps ended since the last unused key */
    unsigned run, debt;
};

/* Notes a use of each key that `o` names. */
void hand_note(struct hand *h, const struct operation *o);

/* Called when the hand returns to the beginning of the index. While the table
 * is cold, the hand then passes the older half. */
void hand_wrap(struct hand *h);
/* Compares the hand's lap with the lowest and highest of all groups. */
void hand_follow(struct hand *h, uint64_t lowest, uint64_t highest,
                 instant now);

/* Returns true if the hand passes the row of `key`. Otherwise nothing changes
 * until hand_evict(). */
bool hand_pass(struct hand *h, struct slice key);
void hand_evict(struct hand *h);

#endif
