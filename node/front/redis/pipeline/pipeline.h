/* pipeline.h - lets one connection's commands share commits, and keeps the
 * order of an ordered connection. See docs/internals/frontends.md.
 *
 * Commands that would wait for each other (rule.h) go as one request, a BATCH.
 * They stay in the connection's input meanwhile. When the batch has ended, they
 * are REPLAYED: each runs as usual, but takes its result from the batch's
 * reply. If the batch was not executed, they simply run without it.
 *
 * An ORDERED connection has one request in flight at a time.
 *
 * redis.h includes this header, because a client embeds its struct. */
#ifndef NODE_FRONT_REDIS_PIPELINE_PIPELINE_H
#define NODE_FRONT_REDIS_PIPELINE_PIPELINE_H

#include "node/front/redis/commands/command.h"
#include "proto/base/time.h"
#include "proto/op/operation.h"

struct redis;
struct redis_batch;

/* A client's batching state. Offsets count input bytes, like `c->taken`. */
struct redis_pipeline {
    struct redis_batch *batch; /* in flight or being replayed; or NULL */
    struct slice input;        /* the input, starting at the running command */
    bool ordered;
    bool waited;               /* a command stalled since the last lookahead */
    uint32_t script_group;     /* group with scripts possibly in flight, or 0 */
    uint32_t commands_max;     /* limit for the next batch; 0 is the default */
    uint64_t single_until;     /* no batch starts before this offset */
    instant single_before;     /* no cross-group batch before this time */
    /* Until then, batching assumes that scripts publish. */
    instant publishes_until;
    struct buf unsettled;      /* writes with an unknown outcome: order.c */
    instant held_since;        /* start of the wait for `unsettled`, or 0 */
    uint64_t refuse_until;     /* writes before this offset are refused */
};

/* ---- batch.c ---- */

/* Call before a command runs outside a transaction; this may start a batch.
 * Returns false if the client is stalled, and the command must be dispatched
 * again later. */
bool redis_batch_first(struct redis_client *c, const struct redis_command *what,
                       const struct redis_args *a);
/* While the client has a batch, call these before and after each command. The
 * first returns false if the command must not run now. */
bool redis_batch_before(struct redis_client *c);
void redis_batch_after(struct redis_client *c);
/* Returns true if the batch holds the result of the current command or its
 * transaction. Such a command must no longer be refused. */
bool redis_batch_covers(const struct redis_client *c);
/* Starts a command that was already executed in the batch, to write its
 * reply. */
void redis_batch_replay(struct redis_cmd *cmd, const struct redis_args *a);
/* Finishes a command with its result from the batch. `cmd->op` and
 * `cmd->answer` must be set. */
void redis_batch_answer(struct redis_cmd *cmd);
/* Returns true if the client's batch must run in its group rather than through
 * the transaction coordinator, to keep its pub/sub messages in order. */
bool redis_batch_is_pinned(const struct redis_client *c);
/* Close the connection once all commands in progress are answered. Those of a
 * batch are still in the input, which redis_farewell() would drop. */
void redis_pipeline_close(struct redis_client *c);
/* Frees the batching state of a disconnected client. */
void redis_pipeline_release(struct redis_client *c);

/* ---- order.c ---- */

/* Records that an ordered connection has abandoned the write `o`. */
void redis_order_gave_up(struct redis_cmd *cmd, const struct operation *o);

/* Call when the command `what` fails. If an outage has stopped a write of an
 * ordered connection, the writes that have arrived so far will be refused. */
void redis_order_failed(struct redis_client *c,
                        const struct redis_command *what, enum status why);
/* Call when writes are being refused and all input that was read is taken. */
void redis_order_drained(struct redis_client *c);

enum redis_order { REDIS_ORDER_GO, REDIS_ORDER_WAIT, REDIS_ORDER_REFUSE };
/* Decides whether the client's abandoned writes allow a command to start. On
 * REDIS_ORDER_WAIT, the client has been stalled. */
enum redis_order redis_order_settle(struct redis_client *c);
void redis_order_tick(struct redis *d);

#endif
