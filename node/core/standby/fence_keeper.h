/* fence_keeper.h - a data group's leader logs its write fence
 * (node/machine/standby/write_fence.h).
 *
 * It applies the map's setting and the agent's renewals by itself, so no group
 * depends on another one, or on the meta group. */
#ifndef NODE_CORE_STANDBY_FENCE_KEEPER_H
#define NODE_CORE_STANDBY_FENCE_KEEPER_H

struct effects;
struct replica;
struct routed;
struct shard;

/* Sets, shortens or removes deadlines. Call it several times a second. */
void fence_keeper_check(struct shard *s, struct effects *fx);

/* Call before logging a role. A promoted group's deadline counts from the
 * parent cut, or a promotion that finishes late would bring a fresh period.
 * Returns false if the role has to wait. */
bool fence_keeper_before_role(struct shard *s, struct replica *r,
                              struct effects *fx);

/* Serves an OP_ARCHIVE. Returns false if it is not an ARCHIVE_RENEW. */
bool fence_keeper_renew(struct shard *s, struct replica *r,
                        const struct routed *q, struct effects *fx);

/* Returns false for a group whose fence affects no client. */
bool fence_keeper_has_slots(const struct replica *r);
/* Returns true if the group should have a deadline in the future, but has not.
 * No slots may begin to move to it then. */
bool fence_keeper_awaits_agent(const struct shard *s, const struct replica *r);
/* Returns true if the fence is refusing clients' writes, or the agent has
 * closed the group. */
bool fence_keeper_refuses(const struct shard *s, const struct replica *r);

#endif
