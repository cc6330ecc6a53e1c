/* recount.h - divides a keyspace's limits among its groups, by escrow.
 *
 * A group HOLDS its share or its usage, whichever is larger. The coordinator
 * holds a RESERVE for its rounds, in memory. Invariant: all holdings together
 * are within the limit, unless that was lowered. Source: O'Neil, "The escrow
 * transactional method", 1986.
 *
 * Only a RECOUNT raises holdings: a linearizable read of the reserve and then
 * of all groups, which must cover each slot once. A shard runs one at a time
 * for a keyspace, for the groups that it has led since the beginning. It does
 * so ahead of need. If a write lacks room that others hold, it counts again and
 * TIGHTENS: they give up what they do not use.
 *
 * Recounts exclude each other (Ricart and Agrawala, 1981). A shard defers
 * questions with a later ticket than its own. If it answers an earlier one, it
 * counts again. No answer is given while a new share is yet to be applied.
 *
 * A write beyond its share gets BUSY, which makes the keyspace TIGHT at that
 * leader for a second. Writes then wait for a recount that began after they
 * arrived, and only the usage that it found can cause QUOTA. After a failed
 * one, writes do not wait, and those beyond the share get BUSY.
 *
 * A COMMIT changes a group's share along with its usage, and the reserve pays.
 * A recount waits for the rounds that hold locks, but may see half of a later
 * one. So a round pays its GROSS growth, unless the coordinator is EXCLUSIVE:
 * it has answered no recount since the end of its own.
 *
 * The request is an OP_LOCK for the group `argument`, which locks nothing. Its
 * value is u8 flags | u64 ticket. The reply's is a struct holding, as five u64,
 * and a USE item. A keyspace that evicts has no shares, and its recounts only
 * fetch that item. Needs LEVEL_OF_SHARED_LIMITS. */
#ifndef NODE_CORE_ORDER_RECOUNT_H
#define NODE_CORE_ORDER_RECOUNT_H

#include "node/core/request/requests.h"

struct script_run;

enum { RECOUNT_REQUEST_BYTES = 9 };

/* Returns true if `q`, which reached this shard at `arrived`, must wait for a
 * recount. Call just before it would go on, at the leader of its group. */
bool recount_blocks(struct shard *s, const struct routed *q, instant arrived);
/* Call when a write has met a limit of the keyspace. */
void recount_lacked_room(struct shard *s, uint32_t keyspace);
/* Call when a round that may have written or lacked room ends. */
void recount_round_ended(struct shard *s, uint32_t keyspace,
                         const struct script_run *run);
/* Gives a pass of the coordinator `r` the keyspace's limits and its room. The
 * last of its transactions came at `arrived`. */
void recount_limit_pass(struct shard *s, const struct replica *r,
                        struct script_run *run, instant arrived);
/* Pays for a round's last pass. Returns false if the round must be discarded,
 * because the reserve has shrunk meanwhile. */
MUST_CHECK bool recount_charge(const struct replica *r,
                               const struct script_run *run);

static inline bool recount_is_request(const struct operation *o)
{
    return o->op == OP_LOCK && o->value.size == RECOUNT_REQUEST_BYTES;
}

/* Answers another leader's request. Returns true. */
bool recount_serve(struct shard *s, struct replica *r, const struct routed *q,
                   struct effects *fx);
receivers_fn recount_on_reply;
void recount_turn(struct shard *s, struct effects *fx);

#endif
