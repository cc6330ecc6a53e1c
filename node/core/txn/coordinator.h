/* coordinator.h - runs a keyspace's transactions across groups, at the leader
 * of the group that owns its round_slot() (proto/op/round.h).
 *
 * Transactions take turns (fair_queue.h) and run in ROUNDS of up to 511. Each
 * of two LANES has a coordinator that runs one round at a time. A large or long
 * transaction runs alone in the slow lane (lanes.c).
 *
 *   GATHERING <-> RUNNING   lock and fetch; run a pass (machine/txn/txn_run.h)
 *      |
 *   HELD                    only for FLUSHALL (flushall.c)
 *      |
 *   STAGING                 only if the writes are too large for one entry
 *      |
 *   DECIDING                one entry: each OUTCOME, then the DECIDE
 *      |
 *   COMMITTING              until the participants have applied their shares
 *
 * The DECIDE is the commit point. A round that ends before it is aborted.
 *
 * A coordinator lasts as long as its leader's term and the group's slots stay
 * the same. Its successor needs no recovery: a participant that still has locks
 * names their round, and the stored decision says whether to commit or abort.
 *
 * The next round's LOCK may follow a COMMIT of one chunk at once. Otherwise, or
 * if that COMMIT fails or is overdue, a participant is used only when it has
 * answered. Until then, transactions that need it are postponed, for a second
 * at most unless it makes progress (progress.h).
 *
 * Transactions of one sender run in order. If one is refused, or its outcome is
 * unknown, those that wait behind it are refused. The queues of a shard are
 * bounded in count and bytes; beyond that, the reply is BUSY. */
#ifndef NODE_CORE_TXN_COORDINATOR_H
#define NODE_CORE_TXN_COORDINATOR_H

#include "node/core/request/routes.h"
#include "proto/op/flushdb.h"

struct coordinators;
struct coordinator_vitals;
struct waiter;

struct coordinators *coordinators_new(void);
void coordinators_free(struct coordinators *all);

/* Handlers for a cross-group transaction, and for a participant's request to
 * resolve its leftover locks. They copy the request or reply to it before
 * returning. */
route_serve coordinator_submit, coordinator_resolve;
/* Serves a piece of a script's long reply. It replies before returning. */
route_serve coordinator_download;

/* Returns HOLD, PART or RELEASE for these requests of a FLUSHALL, else NONE. */
enum flushdb_kind coordinator_flushall_step(const struct operation *o);

/* Returns true if `r`, a result from `group`, lacks versions that COMMITs
 * assign. It then keeps a copy, and answers `w` by its deadline. */
bool coordinator_holds_reply(struct shard *s, const struct waiter *w,
                             uint32_t group, const struct reply *r,
                             struct effects *fx);

/* Handles a reply to RECEIVER_COORDINATOR. */
void coordinator_on_reply(struct shard *s, struct origin to,
                          const struct reply *r, struct effects *fx);

/* Called when a worker has finished one run over a batch of transactions. */
void coordinator_on_evaluated(struct shard *s, const struct event *e);

/* Keeps this group's coordinators from starting transaction rounds, briefly or
 * until they are resumed, because a consistent backup needs a moment without
 * slot locks. Repeated pauses take at most a third of a coordinator's time.
 * Returns false if a round is still running. */
bool coordinator_pause(struct shard *s, struct replica *r);
void coordinator_resume(struct shard *s, struct replica *r);

/* Called when the group has purged a dropped keyspace. Deletes the commit
 * decisions that the group still stores for any of its purged keyspaces. */
void coordinator_purged(struct shard *s, uint32_t group);

/* Wakes the coordinators after a replica's role has changed or slots moved. */
void coordinator_recheck(struct shard *s);
/* Some group has a new leader: resend failed COMMITs now. */
void coordinator_leaders_changed(struct shard *s);

/* Returns true if the shard has any coordinator, or holds a reply. */
bool coordinator_is_busy(const struct shard *s);

/* Replaces `busiest` if a coordinator of this shard is busier. */
void coordinator_add_vitals(const struct shard *s,
                            struct coordinator_vitals *busiest);

/* Frees what replies have borrowed. Call when no effect is pending. */
void coordinator_bury(struct shard *s);
void coordinator_turn(struct shard *s, struct effects *fx);
instant coordinator_wake_at(const struct shard *s);

#endif
