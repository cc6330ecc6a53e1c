/* lane_locks.h - what a replica knows about a lane's locks beyond the state
 * machine (node/machine/state/locks.h).
 *
 * There is one record for each keyspace and lane. It exists while the lane has
 * proposed locks, and from when a round's locks are stored until their release
 * is. Whatever is not known counts against the reader: without a filter, no
 * read passes. Pure. */
#ifndef NODE_CORE_TXN_LANE_LOCKS_H
#define NODE_CORE_TXN_LANE_LOCKS_H

#include "node/core/replica/replica.h"

void lane_locks_release(struct participant *p);

/* Call when entries are stored, and after a role change. Returns true if a slow
 * round has got its filter, so that waiting reads may pass it. */
bool lane_locks_follow(struct replica *r);

/* Asserts the rules above. */
void lane_locks_check(const struct replica *r);

/* ---- locks that are proposed, but not applied ---- */

/* Call after adding a PREPARE to the open write batch. */
void lane_locks_propose(struct replica *r, uint32_t keyspace,
                        enum txn_lane lane, const struct slot_set *slots);
/* Returns NULL if there are none. */
const struct slot_set *lane_locks_proposed(const struct replica *r,
                                           uint32_t keyspace,
                                           enum txn_lane lane);
bool lane_locks_any_proposed(const struct replica *r);

/* ---- what a round has read ---- */

/* Call before reading the `items` of a LOCK of the round that holds `k`. */
void lane_locks_grant(struct replica *r, const struct lock *k,
                      struct slice items);

/* Returns the keys that the slow round with the locks `k` may write. Returns
 * NULL if they are unknown, because another leader may have served its LOCKs.
 */
const struct hashed_keys *lane_locks_filter(const struct replica *r,
                                            const struct lock *k);

/* Returns the group clock at which the quick round first read `slot`, or else
 * the applied one. The round may extend a key that expires after that time. */
uint64_t lane_locks_clock(const struct replica *r, uint32_t keyspace,
                          unsigned slot);
/* Returns true if `slots` (NULL: none) has all that the quick round has read,
 * or the clock has not moved since. For assertions. */
bool lane_locks_are_within(const struct replica *r, uint32_t keyspace,
                           const struct slot_set *slots);

/* Returns true if the round that holds `k` may have read a key that has expired
 * since then, and so may bring it back. */
bool lane_locks_may_renew(const struct replica *r, const struct lock *k);

#endif
