/* block.h - blocking commands: BLPOP and similar, XREAD and XREADGROUP.
 *
 * A call itself never blocks. If it finds nothing, the frontend asks each key's
 * leader to report when there is data (proto/op/await.h), and then repeats the
 * call for that key.
 *
 *   ENDS ----> TRYING ----> WAITING <----> TAKING
 *   resolve    the call,    only waits     the call for
 *   the ID     or one for   are in         a woken key
 *   "$"        each key     flight
 *
 * Each attempt is an ordinary write, executed once under its session. A timeout
 * or a disconnect therefore takes effect only in WAITING. Refusals never end
 * the wait before its timeout, however long a group has no leader.
 *
 * Invariant: a timeout replies null only after a recent attempt has found all
 * keys empty (AWAIT_FRESH_MS). Otherwise the command returns to TRYING.
 *
 * A blocking command runs alone: it waits for its client's earlier commands,
 * and later ones wait for it. blocking/state.h explains how it handles
 * thousands of keys. */
#ifndef NODE_FRONT_REDIS_COMMANDS_BLOCK_H
#define NODE_FRONT_REDIS_COMMANDS_BLOCK_H

#include "node/front/redis/redis.h"

enum { REDIS_BLOCK_KEYS_MAX = 16384 };

/* The handler for table rows with REDIS_BLOCKING. */
redis_start redis_block;
/* Returns true if the command will wait when it finds no data. */
bool redis_would_block(struct redis *d, const struct redis_command *what,
                       const struct redis_args *a);

/* A command with REDIS_ALONE that waits for something else than a call's keys.
 * Its owner may reply at any time while `cmd` is set. */
struct redis_waiter {
    struct redis_cmd *cmd; /* NULL once the command has ended */
    /* Called once the node has a shard and, for a write, the database exists.
     * Called again for each redis_waiter_wake(). */
    void (*step)(struct redis_waiter *w);
    /* Writes the reply after a timeout. If NULL, that reply is null. */
    void (*time_out)(struct redis_waiter *w, struct buf *out);
    /* Called when the command has ended in any way, maybe before any step. */
    void (*ended)(struct redis_waiter *w);
};
/* Keeps the arguments. May call the waiter's functions before it returns. */
void redis_waiter_start(struct redis_waiter *w, struct redis_cmd *cmd,
                        const struct redis_args *a);
/* From now on the client counts as blocked. The command ends if it leaves or
 * loses a right, on CLIENT UNBLOCK, if the node stops, and `timeout` after its
 * start, unless that is 0. */
void redis_waiter_block(struct redis_waiter *w, duration timeout);
/* Takes a step in the loop's next turn, or after `delay`. */
void redis_waiter_wake(struct redis_waiter *w, duration delay);

/* Returns true if the client's command has found no data and is waiting. */
bool redis_is_blocked(const struct redis_client *c);
/* Returns true if the client has a blocking command and has disconnected, and
 * marks it as `ending`. This queries the kernel, because the socket is not read
 * while a later command is stalled. */
bool redis_block_client_left(struct redis_client *c);
/* Ends the wait of an `ending` client, so that nothing is popped for it. */
void redis_block_leave(struct redis_client *c);
/* Unblocks the client with a timeout or an error. Returns false if it is not
 * blocked. */
bool redis_block_end(struct redis_client *c, bool error);
/* Ends the wait with an error if the client could not start the command now. */
void redis_block_recheck(struct redis_client *c);

/* Handles a leader's reply to the request to report data in a blocked command's
 * keys (OP_AWAIT). */
void redis_block_answered(struct redis *d, const struct effect *e);
/* Resends, in the next loop iteration, the refused requests with which blocked
 * commands wait for data. */
void redis_block_retry(struct redis *d);
void redis_block_turn(struct redis *d);
void redis_block_tick(struct redis *d);

#endif
