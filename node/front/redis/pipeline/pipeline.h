/* pipeline.h - lets one connection's commands share commits, and keeps the
 * order of an ordered connection. See docs/internals/batching.md.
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

/* Of a client. Offsets count its input, as `taken` does. */
struct redis_pipeline {
    struct redis_batch *batch; /* in flight or being replayed; or NULL */
    struct slice input;        /* from the current command on, while it runs */
    bool ordered;
    bool waited;               /* a command has, since the last look ahead */
    uint32_t script_group;     /* scripts may be in flight there; 0: none */
    uint32_t commands_max;     /* of the next batch; 0: the default */
    uint64_t single_until;     /* no batch starts before this offset, */
    instant single_before;     /* ... nor one across groups before this time */
    instant publishes_until;   /* its scripts are assumed to publish */
    struct buf unsettled;      /* writes with an unknown outcome: order.c */
    instant held_since;        /* a command waits for those; 0: none does */
};

/* ---- batch.c ---- */

/* Call before a command runs outside a transaction; it may start a batch.
 * False: the client is stalled, and the command comes again. */
bool redis_batch_first(struct redis_client *c, const struct redis_command *what,
                       const struct redis_args *a);
/* While there is a batch: before each command, with the same result; and after
 * each that has run. */
bool redis_batch_before(struct redis_client *c);
void redis_batch_after(struct redis_client *c);
/* Does the batch hold the result of the current command, or of its transaction?
 * Then nothing may refuse that command any more. */
bool redis_batch_covers(const struct redis_client *c);
/* Start a command that the batch covers. */
void redis_batch_replay(struct redis_cmd *cmd, const struct redis_args *a);
/* End such a command, whose `op` and `answer` are set. */
void redis_batch_answer(struct redis_cmd *cmd);
/* Must the client's batch run in its group, and not at the coordinator? */
bool redis_batch_is_pinned(const struct redis_client *c);
/* Close the connection once all commands in progress are answered. Those of a
 * batch are still in the input, which redis_farewell() would drop. */
void redis_pipeline_close(struct redis_client *c);
/* The client has gone. */
void redis_pipeline_release(struct redis_client *c);

/* ---- order.c ---- */

/* An ordered connection has given up this write. */
void redis_order_gave_up(struct redis_cmd *cmd, const struct operation *o);

enum redis_order { REDIS_ORDER_GO, REDIS_ORDER_WAIT, REDIS_ORDER_REFUSE };
/* May a command start, as far as such writes go? WAIT: the client is
 * stalled. */
enum redis_order redis_order_settle(struct redis_client *c);
void redis_order_tick(struct redis *d);

#endif
