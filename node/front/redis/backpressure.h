/* backpressure.h - commands wait until their client has room for the replies.
 *
 * A client has at most about REDIS_HOLD_BYTES to take: what waits in its output
 * and what is done before its turn. A read beyond that waits, but not the one
 * whose turn it is: all behind it wait for it. How much is asked for at once
 * follows from the size of the values that the client was sent lately, for a
 * new client as if they were large. What is passed on to other nodes cannot be
 * held back any more when it comes: far over the limit it is answered BUSY in
 * the value's place. Only a client that takes nothing at all while memory is
 * short is cut off. What is answered at once waits while so much is done before
 * its turn; with nothing under way, when its connection stops reading.
 *
 * The reply to a write is never dropped. So writes that tell what was there
 * (pops, GETDEL, EXEC, EVAL ...) are counted like reads, by the size of their
 * latest replies, and neither begin nor are asked again without room. Where
 * that guess is too low the groups set the bound: each refuses a session's
 * writes while it has 16 MiB of results that have not arrived here
 * (node/machine/state/sessions.h). */
#ifndef NODE_FRONT_REDIS_BACKPRESSURE_H
#define NODE_FRONT_REDIS_BACKPRESSURE_H

#include "node/front/redis/redis.h"

enum { REDIS_HOLD_BYTES = 4 << 20 };

/* Does so much wait for the client that it should not ask for more? */
bool redis_is_full(const struct redis_client *c);
/* Should one that is stalled for room stay so? */
bool redis_stays_full(const struct redis_client *c);
/* A reply with a value of this size has come; false: there is no room at all
 * for it, and it has to be read again. */
bool redis_takes(struct redis_cmd *cmd, size_t size);
/* cmd->op is a write that is about to be sent for the first time. */
void redis_count_write(struct redis_cmd *cmd);
/* May this write be sent, as far as room for its reply goes? One that has a
 * session always may: its result has to be fetched. */
bool redis_has_room_to_tell(const struct redis_cmd *cmd);
/* The reply to a write has come; it is always taken. */
void redis_takes_written(struct redis_cmd *cmd,
                         const struct operation_reply *r);
/* The first of the commands to be asked again whose reply the client has no
 * room for; NULL: none. */
struct redis_cmd *redis_first_without_room(const struct redis_client *c);
void redis_room_init(struct redis_client *c);
/* The client has gone. */
void redis_forget_held(struct redis_client *c);

#endif
