/* locks.h - the slots that transactions across groups have locked in a group.
 *
 * In each lane of a keyspace, at most one round (proto/op/round.h) holds locks.
 * From its PREPARE to its last COMMIT, no other command or round reads, writes
 * or expires a key of those slots in that keyspace. Each lane that ever had a
 * round here has one record 'l' (store/layout.h):
 *
 *   u8 format | 3 x 0 | u32 next chunk | u64 finished | round | slots
 *
 * Format 2 (level 7) has u64 first cut | u64 last cut before the slots.
 *
 * Pure. */
#ifndef NODE_MACHINE_STATE_LOCKS_H
#define NODE_MACHINE_STATE_LOCKS_H

#include "node/store/write_set.h"
#include "proto/base/planted.h"
#include "proto/base/sorted.h"
#include "proto/base/time.h"
#include "proto/op/round.h"

struct lock {
    uint32_t keyspace;
    enum txn_lane lane;
    uint32_t chunk;        /* next log entry of the lock holder's commit */
    uint64_t finished;     /* transaction rounds up to this cannot lock again */
    struct round_id round; /* the holder; number 0: none */
    /* The group's cut number at the holder's first and last PREPARE. From its
     * first COMMIT on, `last_cut` is the number for the round's images. */
    uint64_t first_cut, last_cut;
    /* Not stored. The log indexes at which the holder first locked, the lock
     * last changed, and the previous holder finished; 0 if that was before the
     * state was loaded. */
    uint64_t began, changed, released;
    instant seen; /* when this replica first saw the holder, or 0 */
    /* The write batch in which this replica has proposed the commit entry that
     * releases the locks; 0: none. */
    uint64_t release_seq;
    struct slot_set slots;
};

/* Zero-initialized is empty. */
struct locks {
    struct lock *v; /* sorted by keyspace and lane */
    unsigned n;
    /* `partial` counts applied commit entries that kept the locks because more
     * follow; `releases` counts lock releases. Neither is stored. */
    uint32_t partial, releases;
};

void locks_release(struct locks *l);

/* Returns the lane's lock state, or NULL if it never had a transaction round.
 * Valid until a lane is added or dropped. */
static inline struct lock *locks_find(const struct locks *l, uint32_t keyspace,
                                      enum txn_lane lane)
{
    for (unsigned at = SORTED_PLACE(l->v, l->n, keyspace, keyspace);
         at < l->n && l->v[at].keyspace == keyspace; at++)
        if (l->v[at].lane == lane)
            return &l->v[at];
    return NULL;
}

/* Like locks_find(), but returns NULL unless locks are currently held. */
static inline struct lock *locks_held(const struct locks *l, uint32_t keyspace,
                                      enum txn_lane lane)
{
    struct lock *k = locks_find(l, keyspace, lane);

    return k && k->round.number ? k : NULL;
}

/* Returns the lock that holds `slot`, or NULL. */
const struct lock *locks_holder(const struct locks *l, uint32_t keyspace,
                                unsigned slot);

/* Sets `out` to the slots that both lanes hold. Returns false, and leaves it
 * unchanged, if no round holds locks. */
bool locks_slots(const struct locks *l, uint32_t keyspace,
                 struct slot_set *out);

/* Returns true if any of `slots` (NULL: all) is locked in any keyspace. */
bool locks_overlap(const struct locks *l, const struct slot_set *slots);

/* Returns OK if the transaction round may lock slots, NOT_MET if another of its
 * lane holds locks, or STALE_REQUEST if it is committing or has finished. */
enum status locks_admit(const struct locks *l, uint32_t keyspace,
                        struct round_id round);

/* The next functions apply the entry at `index` and write the record to
 * `set`. */

/* Locks `slots`, except those of the other lane, for `round`, which must have
 * passed locks_admit(). `cut` is the group's cut number, or 0 if it records no
 * images. */
void locks_acquire(struct locks *l, uint32_t keyspace, struct round_id round,
                   const struct slot_set *slots, uint64_t cut, uint64_t index,
                   struct write_set *set);
/* Records that the lock holder has applied one of the log entries of its
 * commit, and that more will follow. */
void locks_advance(struct locks *l, struct lock *k, uint64_t index,
                   struct write_set *set);
/* Records that `round` has finished, and releases its locks, if any. */
void locks_finish(struct locks *l, uint32_t keyspace, struct round_id round,
                  uint64_t index, struct write_set *set);

/* Deletes the lock state of the purged keyspaces `first` to `last`. */
void locks_drop(struct locks *l, uint32_t first, uint32_t last,
                struct write_set *set);

/* Loads a stored lock record. Returns OK, CORRUPT or WRONG_VERSION. */
enum status locks_load(struct locks *l, struct slice key, struct slice value);

#endif
