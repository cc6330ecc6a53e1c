/* large_write.h - sends a client's large write to its group in parts. */
#ifndef NODE_CORE_REQUEST_LARGE_WRITE_H
#define NODE_CORE_REQUEST_LARGE_WRITE_H

#include <stdint.h>

#include "node/core/event.h"

struct effects;
struct large_writes;
struct operation;
struct replica;
struct reply;
struct routed;
struct shard;

struct large_writes *large_write_new(void);
void large_write_free(struct large_writes *l);

/* Returns true if the client request `q` must be sent in parts or wait for such
 * a write. It has then been copied or refused. */
bool large_write_intercept(struct shard *s, const struct routed *q,
                           struct effects *fx);
/* On the leader, copies the OP_IMPORT `q`, which is too large for a log entry,
 * to propose it in parts. Returns false if there is no room for it now. */
bool large_write_begin_page(struct shard *s, const struct replica *r,
                            const struct routed *q);
/* Returns true while such a page is on its way into the group's log. No
 * later page may be proposed until then. */
bool large_write_has_page(const struct shard *s, uint32_t group);
/* Handles the reply to a part of the large write `id`. */
void large_write_on_reply(struct shard *s, uint64_t id, const struct reply *r);
/* Returns true if `r` answers the final request of a large write, and that
 * failed because of a slot move or lack of room. The write then restarts, and
 * the reply must not reach the client. */
bool large_write_restarts(struct shard *s, struct origin to,
                          const struct reply *r);
/* Call before proposing a part of a large write. If the parts of abandoned
 * writes leave no room for it, proposes dropping them first. */
void large_write_make_room(struct shard *s, struct replica *r,
                           const struct operation *part, struct effects *fx);
/* Records how long the last small disk sync took. Call ten times a second. */
void large_write_on_disk(struct shard *s, uint32_t sync_us);
/* Frees what replies have borrowed. Call when no effect is pending. */
void large_write_bury(struct shard *s);
void large_write_turn(struct shard *s, struct effects *fx);
/* Returns when large_write_turn() must be called next. */
instant large_write_wake_at(const struct shard *s);
/* Returns the number of large writes in progress. */
unsigned large_write_count(const struct shard *s);

/* Returns true if a leader may propose `part`. Under a memory limit, a new
 * value waits while the applied parts in all of the shard's replicas fill
 * BUDGET_PARTS. */
bool large_write_admits(const struct shard *s, const struct operation *part);

#endif
