/* retry_private.h - the helpers that make a retry (retry.c) safe for the
 * command's own keys and for later commands. */
#ifndef NODE_FRONT_REDIS_RETRY_PRIVATE_H
#define NODE_FRONT_REDIS_RETRY_PRIVATE_H

#include "node/front/redis/redis.h"

/* ---- retry.c ---- */

/* How long the outcome of a write is waited for. */
static inline duration redis_timeout(bool crosses)
{
    return MS(crosses ? REDIS_GIVE_UP_ACROSS_MS : REDIS_GIVE_UP_MS);
}

/* Returns true if giving up on operation `part` could lose what it has taken.
 * Not for a connection that is ending, nor over HTTP, which has a deadline. */
bool redis_is_awaited(struct redis_cmd *cmd, uint32_t part);

/* Schedules operation number `part` of the command for a retry. */
void redis_retry_later(struct redis_cmd *cmd, uint32_t part, enum status why);

/* ---- retry_queue.c: whether a command may be retried ---- */

/* For each of the client's commands that is to be retried, decide whether the
 * later commands allow it. The result is in its `verdict`. */
void redis_retry_judge(struct redis_client *c);
/* Returns true for a read whose reply may have missed an earlier write. */
bool redis_is_early(struct redis_cmd *cmd, uint32_t part);
/* Lists the commands to resend, cancel or fail now, as redis_retry_judge()
 * decided, and returns their number. `out` must hold REDIS_CMDS_MAX
 * elements. */
unsigned redis_retry_schedule(struct redis_client *c, struct redis_cmd **out);
/* Call these when a command enters and leaves the retry queue. */
void redis_mark_keys(struct redis_cmd *cmd);
void redis_retry_ends(struct redis_cmd *cmd);

/* ---- dedup.c: each write at most once ---- */

/* Returns true for the write of a request with an idempotency key
 * (admin/gateway.h). Other nodes may be sending it too, so it is never canceled
 * or rerouted. */
static inline bool redis_is_keyed(const struct redis_cmd *cmd)
{
    return cmd->client->over_http && cmd->client->gateway.session.sequence &&
           (cmd->what->call || cmd->crosses);
}

void redis_senders_release(struct redis_senders *s);
/* Fills in the session for a write to this group. Retries keep the same
 * identity. `clock_ms` is the best estimate of the cluster's time. */
void redis_write_session(struct redis_senders *s, struct redis_write *w,
                         uint32_t group, instant now, uint64_t clock_ms,
                         struct session *out);
/* Fills in the session for an attempt of operation `part`, and adds it to its
 * chain. Returns false if it must wait for writes in flight (chain.h). */
MUST_CHECK bool redis_write_begin(struct redis_cmd *cmd, uint32_t part,
                                  uint32_t group, instant now,
                                  struct session *out);
/* Records the group clock that a reply reported. */
void redis_write_clock(struct redis_write *w, instant now, uint64_t clock_ms);
/* Ends a write whose outcome is known or no longer awaited. */
void redis_write_end(struct redis_write *w);
/* Returns the storage for the session state of operation `part`. */
struct redis_write *redis_write_place(struct redis_cmd *cmd, uint32_t part);
/* Returns the session state of operation `part`, or NULL if it is not a
 * write. */
struct redis_write *redis_write_of(struct redis_cmd *cmd, uint32_t part);
void redis_writes_forget(struct redis_cmd *cmd);

/* ---- void.c: an abandoned write never executes after a later write ---- */

/* Abandons a write whose outcome is unknown, and which will not be retried. */
void redis_gave_up(struct redis_cmd *cmd, uint32_t part,
                   const struct redis_write *w);
/* Returns true if this write must wait until an abandoned write to one of its
 * keys is canceled, and starts that cancellation. */
bool redis_settle_first(struct redis_cmd *cmd, const struct operation *o);
/* Like redis_settle_first(), but without a command. Sets `*outrun` if the group
 * has answered a later write. */
bool redis_settle(struct redis_client *c, unsigned database,
                  const struct operation *o, bool *outrun);
void redis_void_answered(struct redis *d, uint64_t at,
                         const struct operation_reply *r);

/* The frontend's callback for a change of any group's leader. */
void redis_leaders_changed(struct loop *l);

#endif
