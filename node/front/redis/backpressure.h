/* backpressure.h - delays commands until their client has room for the replies.
 *
 * A client has at most about REDIS_HOLD_BYTES of pending replies, counting
 * unsent output and replies that finished out of order. Beyond that, reads
 * wait, except the oldest command, on which all others depend. The number of
 * concurrent reads is derived from the client's recent value sizes; a new
 * client is assumed to read large values. A value from another node cannot be
 * delayed, so far above the limit it is dropped and treated as BUSY. A client
 * is disconnected only if it reads nothing while memory is short. Commands with
 * immediate replies wait while too many out-of-order replies are pending or, if
 * nothing is in flight, while the connection has stopped reading.
 *
 * The reply to a write is never dropped. Writes that return data (pops, GETDEL,
 * EXEC, EVAL and others) are therefore estimated like reads, from their recent
 * replies, and are neither started nor retried without room. If the estimate is
 * too low, the groups enforce a bound: each refuses a session's writes while it
 * holds 16 MiB of unacknowledged replies (node/machine/state/sessions.h). */
#ifndef NODE_FRONT_REDIS_BACKPRESSURE_H
#define NODE_FRONT_REDIS_BACKPRESSURE_H

#include "node/front/redis/redis.h"

enum { REDIS_HOLD_BYTES = 4 << 20, REDIS_CMDS_MIN = 16 };

/* Returns how many commands a client may have in progress. While its loop has
 * many, that is an equal share. This bounds the replies that one iteration can
 * have to handle, and the commands that a new one finds ahead of it. A client
 * waits only for its own commands, so those of others cannot block it. */
unsigned redis_cmds_allowed(const struct redis *d);
/* Returns true if too many replies are pending to start another command. */
bool redis_is_full(const struct redis_client *c);
/* Returns true if a client that was paused for having too many pending replies
 * must remain paused. */
bool redis_stays_full(const struct redis_client *c);
/* Accounts for a value that has been read. Returns false if there is no room,
 * in which case the value must be dropped and read again. */
bool redis_accept_value(struct redis_cmd *cmd, size_t size);
/* Accounts for the write `cmd->op` before it is first sent. */
void redis_count_write(struct redis_cmd *cmd);
/* Returns true if there is room for this write's reply. Always true once the
 * write has been sent under a session: it may have executed, so its result must
 * be fetched. */
bool redis_write_reply_fits(const struct redis_cmd *cmd);
/* Accounts for the reply to a write, which is never dropped. */
void redis_accept_write_reply(struct redis_cmd *cmd,
                              const struct operation_reply *r);
/* Returns the client's first command that cannot be retried yet, because its
 * reply would not fit or it is queued for memory (admission.h); else NULL. */
struct redis_cmd *redis_first_without_room(const struct redis_client *c);
void redis_room_init(struct redis_client *c);
/* Cancels the delayed reads of a disconnected client. */
void redis_forget_held(struct redis_client *c);
/* The client has stopped sending, so a backlog may drop its waiting writes. */
void redis_forget_writes(const struct redis_client *c);

/* The seconds after which this process closes idle connections; 0 is never. Any
 * thread. */
#define REDIS_IDLE_TIMEOUT "timeout"
uint64_t redis_idle_timeout(void);
void redis_set_idle_timeout(uint64_t seconds);

#endif
