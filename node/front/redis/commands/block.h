/* block.h - commands that block: BLPOP and its kin, XREAD, XREADGROUP.
 *
 * A call never blocks. The door sends it; if it finds nothing the door asks the
 * leader of each key to say when there is something (proto/op/await.h), and
 * then sends the call again, for that key.
 *
 *   ENDS ----> TRYING ----> WAITING <----> TAKING
 *   what "$"   the call,    nothing is     the call for a key
 *   stands     or one for   under way      that has woken it
 *   for        each key     but waits
 *
 * Each attempt is a write like any other: executed once, with its session. So
 * a wait ends only in WAITING: by its timeout, or because its client has gone.
 * No refusal ends it, however long a group has no leader.
 *
 * Such a command is its client's only one: it waits for those before it, and
 * nothing behind it is begun. blocking/state.h explains how it handles
 * thousands of keys. */
#ifndef NODE_FRONT_REDIS_COMMANDS_BLOCK_H
#define NODE_FRONT_REDIS_COMMANDS_BLOCK_H

#include "node/front/redis/redis.h"

enum { REDIS_BLOCK_KEYS_MAX = 16384 };

/* Of rows with REDIS_BLOCKING. */
redis_start redis_block;
/* Will this one wait if it finds nothing? */
bool redis_would_block(struct redis *d, const struct redis_command *what,
                       const struct redis_args *a);

/* Has it found nothing, and waits? */
bool redis_is_blocked(const struct redis_client *c);
/* Has it a command that may block, and has gone? Asks the kernel, as nothing is
 * read while a command waits behind that; the client is `ending` then. */
bool redis_block_is_forsaken(struct redis_client *c);
/* The client is `ending`: nothing more is taken for it. */
void redis_block_leave(struct redis_client *c);
/* As if its time were over, or with an error. False: it does not wait. */
bool redis_block_end(struct redis_client *c, bool error);

/* The reply to an OP_AWAIT. */
void redis_block_answered(struct redis *d, const struct effect *e);
/* Renew refused waits in the next turn. */
void redis_block_retry(struct redis *d);
void redis_block_turn(struct redis *d);
void redis_block_tick(struct redis *d);

#endif
