/* script.h - EVAL, EVALSHA, FCALL and SCRIPT.
 *
 * A script is sent to its group as one OP_EVAL (proto/call/eval.h), which
 * always includes the source or the function's name. Sessions and retries work
 * as for any write.
 *
 * Each node caches the sources that it has seen. SCRIPT LOAD also saves the
 * source in the cluster's script store, which a node checks before it replies
 * NOSCRIPT. A cached source can be superfluous but never wrong, so SCRIPT FLUSH
 * need not reach every node. */
#ifndef NODE_FRONT_REDIS_COMMANDS_SCRIPT_H
#define NODE_FRONT_REDIS_COMMANDS_SCRIPT_H

#include "node/front/redis/pubsub/broadcast_message.h"
#include "node/front/redis/redis.h"

/* The handlers for the commands that run a script (flag REDIS_SCRIPT), for
 * SCRIPT, and for SCRIPT KILL and FUNCTION KILL. */
redis_start redis_eval, redis_script, redis_script_kill;
redis_start redis_script_load, redis_script_exists, redis_script_show,
    redis_script_flush;

/* Call before a script is run or queued. Returns false if the client is stalled
 * while the source is fetched; the command is then dispatched again. */
bool redis_eval_first(struct redis_client *c, const struct redis_command *what,
                      const struct redis_args *a);
/* Returns true if the script can be sent without fetching its source. */
bool redis_eval_has_source(struct redis *d, const struct redis_command *what,
                           const struct redis_args *a);
/* Returns true if this SCRIPT command gives the same reply even when a later
 * EVAL runs first: LOAD, or EXISTS for scripts that are already cached. */
bool redis_script_may_run_late(struct redis *d,
                               const struct redis_command *what,
                               const struct redis_args *a);
redis_answer redis_answer_script;
/* Returns true if the script must be its client's only command in flight. */
bool redis_eval_is_alone(const struct redis_client *c,
                         const struct redis_args *a);
/* Builds the operation for a script inside MULTI. `o` borrows as in
 * redis_call_operation(). Returns false after writing an error. */
bool redis_eval_step(struct redis_client *c, const struct redis_command *what,
                     const struct redis_args *a, struct operation *o,
                     struct buf *out);

/* Call when MULTI queues a command. Caches the source of a SCRIPT LOAD, which
 * an EVALSHA later in the transaction needs. */
void redis_script_queued(struct redis *d, const struct redis_command *what,
                         const struct redis_args *a);

/* Inspects the reply to a script operation. Returns true if it started a
 * further step, which may already have freed `cmd`: broadcasting a SCRIPT
 * FLUSH, or resending a keyless script to the right group. */
bool redis_eval_continues(struct redis_cmd *cmd,
                          const struct operation_reply *r);

/* Publishes the messages of a script or transaction. A callback of `struct
 * frontend`. */
void redis_eval_publish(struct loop *l, const struct effect *e);
uint32_t redis_eval_message_scope(struct loop *l, uint32_t keyspace);
/* Implements frontend.cursors. */
void redis_eval_cursors(struct loop *l, uint32_t keyspace,
                        struct script_cursors *out);
/* Handles a broadcast SCRIPT KILL or SCRIPT FLUSH on this loop. Returns the
 * number of scripts killed. */
uint32_t redis_script_asked(struct redis *d, enum broadcast_message_kind kind);

#endif
