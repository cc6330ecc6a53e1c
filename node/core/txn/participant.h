/* participant.h - a leader's part in transaction rounds that use its group's
 * keys (proto/op/round.h), and the effect of slot locks on other clients.
 *
 * A LOCK proposes a PREPARE for the slots that its round does not hold yet, and
 * reads its records once that is applied. It needs no ReadIndex round, because
 * locked records cannot change. A peek (a fetch without locks) needs neither.
 *
 * Once a PREPARE is proposed, writes to its slots wait (order/wait_slot.h), as
 * the state machine would refuse them. Once it is applied, linearizable reads
 * wait too, on the replica. Both resume when the COMMIT is applied.
 *
 * A read passes a slow round's locks if no LOCK of that round has named its
 * keys or listed any. Only the leader under which the locks began knows that
 * (lane_locks.h). No read passes a waiting one of its connection and slot.
 *
 * The next round's PREPARE may be proposed right after that COMMIT. If any
 * request is waiting for the locks, the LOCK yields instead: its PREPARE is
 * proposed only after those requests have resumed, so they cannot starve.
 *
 * A LOCK of the slow lane also waits for the quick round that holds its slots.
 * A quick LOCK never waits for the slow lane: it does not get those slots.
 *
 * Locks held for RESOLVE_AFTER_MS may have lost their coordinator. The leader
 * then keeps asking the current coordinator to finish their round. It asks
 * almost immediately if the coordinator's group has just changed leaders. */
#ifndef NODE_CORE_TXN_PARTICIPANT_H
#define NODE_CORE_TXN_PARTICIPANT_H

#include "node/core/request/routes.h"

struct participant;
struct read;
struct read_call;
struct reply;

enum { RESOLVE_AFTER_MS = 500 };

void participant_release(struct participant *p);

/* ---- rounds ---- */

route_serve participant_lock, participant_commit;

/* Sets `out->locked` to the locked slots, for a read-only Redis command or a
 * coordinator's fetch. They are valid until the next call or change of `r`. If
 * the result is not OK, reply with it. */
enum status participant_check_read(struct replica *r, struct read *x,
                                   struct read_call *out);

/* Adds the group's clock and remaining quota to the reply to the lock request
 * `x`, after its records have been read. */
void participant_grant(const struct shard *s, const struct read *x,
                       struct reply *reply);

/* ---- other clients ---- */

/* Returns true if the group has applied or proposed locks in any keyspace. */
bool participant_is_locked(const struct replica *r);

/* Returns true if the state machine has released locks of the keyspace, but the
 * transactions' writes are not readable in the store yet. */
bool participant_is_releasing(const struct replica *r, uint32_t keyspace);

/* Returns true if the write `q` must wait for a slot lock. */
bool participant_blocks(const struct replica *r, const struct routed *q);

/* Returns true, and queues `x`, if this confirmed read must wait for a lock. */
bool participant_defers_read(struct replica *r, struct read *x);
/* Repeats that check when a GET reaches the store. Returns false if it might
 * find a part of a transaction now, or a key expired that one keeps. */
bool participant_allows_get(const struct replica *r, const struct read *x);

/* ---- for the shard ---- */

/* Call the first after `r` has applied entries, the second after a role
 * change. */
void participant_applied(struct shard *s, struct replica *r,
                         struct effects *fx);
void participant_role(struct shard *s, struct replica *r);
/* Called when any group has a new leader, as a coordinator may have changed. */
void participant_leaders_changed(struct shard *s);

void participant_turn(struct shard *s, struct effects *fx);
/* Part of txn_check() (states.h). To be cheap, it skips idle replicas. */
void participant_check(const struct shard *s);

#endif
