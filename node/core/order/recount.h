/* recount.h - asks all groups for their usage before a limit refuses a write.
 *
 * The regular reports (jobs/quota.h) are too old for a refusal: another group
 * may just have acknowledged a delete. So a write beyond its group's share gets
 * BUSY, which makes the keyspace TIGHT at that leader for a second. While it is
 * tight, writes wait until a RECOUNT has ended that began after they arrived.
 * The leader then logs the room that it found ahead of them (jobs/tenancy.c),
 * and only that room can refuse a write that alone is within the limit.
 *
 * A recount is a linearizable read of each group's usage. It makes the keyspace
 * tight there too, so that no group fills a share that is no longer free. Like
 * a ReadIndex round, it serves all writes that wait, and a shard runs one at a
 * time for a keyspace. After one has failed, writes do not wait, and those
 * beyond the share get BUSY until one succeeds. They also get BUSY while the
 * reports of a slot move's two groups count its keys twice.
 *
 * The request is an OP_LOCK for the group `argument`, with a value of one byte:
 * 1 to make the keyspace tight. It locks nothing. The reply's value is a USE
 * item. Needs LEVEL_OF_SHARED_LIMITS. */
#ifndef NODE_CORE_ORDER_RECOUNT_H
#define NODE_CORE_ORDER_RECOUNT_H

#include "node/core/request/requests.h"

struct script_run;

/* Returns true if `q`, which reached this shard at `arrived`, must wait for a
 * recount. Call just before it would go on, at the leader of its group. */
bool recount_blocks(struct shard *s, const struct routed *q, instant arrived);
/* Call when a write has met a limit of the keyspace. */
void recount_lacked_room(struct shard *s, uint32_t keyspace);
/* Call when a round of transactions that may have written ends. */
void recount_round_ended(struct shard *s, uint32_t keyspace);
/* Gives a pass of the coordinator `r` the keyspace's limits and its room. The
 * last of its transactions came at `arrived`. */
void recount_limit_pass(struct shard *s, const struct replica *r,
                        struct script_run *run, instant arrived);

static inline bool recount_is_request(const struct operation *o)
{
    return o->op == OP_LOCK && o->value.size == 1;
}

/* Answers another leader's request. Returns true. */
bool recount_serve(struct shard *s, struct replica *r, const struct routed *q,
                   struct effects *fx);
receivers_fn recount_on_reply;
void recount_turn(struct shard *s, struct effects *fx);

#endif
