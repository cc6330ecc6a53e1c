/* script_queue.h - scripts (proto/call/eval.h) at the leader of their group.
 *
 * They wait in the order of their coming and leave in ROUNDS. Those of a round
 * run one behind the other on a view of the store, on another thread
 * (node/machine/calls/script_run.h); what comes of them is one entry.
 *
 *   DRAINING  until what their senders wrote before is applied
 *      |
 *   RUNNING   EFFECT_EVALUATE
 *      |------------------.
 *   READY -> PROPOSED   CONFIRMING   none wrote: a read round will do
 *
 * A group has one round at a time, so that scripts do not disturb each other.
 * One that takes long is broken off, and runs again in a round of its own,
 * beside that; only what its own sender sent later waits for it.
 *
 * The checks of its EXEC make a script atomic; one that has listed keys has to
 * be the very next entry behind its view, too. Else it runs again. From then
 * on, for a second, rounds HOLD the group's open batch from before their view
 * until their own entry has gone ahead of it. One that lists for longer than a
 * hold lasts is refused instead.
 *
 * Sessions are not looked at here. A copy of a script that was executed runs
 * again, and its EXEC finds the first result in the log.
 *
 * Evaluations of one sender are executed in their order; behind one that is
 * refused, or whose outcome is unknown, those that wait are refused. The order
 * with its other requests is wait_script.h's.
 *
 * Bounded in number and bytes; beyond that the answer is BUSY. */
#ifndef NODE_CORE_REQUEST_SCRIPT_QUEUE_H
#define NODE_CORE_REQUEST_SCRIPT_QUEUE_H

#include "node/core/event.h"

struct script_queue;
struct replica;
struct routed;
struct shard;

/* Who asks, when a round proposes or reads. */
enum { SCRIPT_QUEUE_TAG = 0x6576616c };

struct script_queue *script_queue_new(void);
void script_queue_free(struct script_queue *e);

/* A write of this connection was refused when it was applied, and may come
 * again. Its scripts that have not begun are refused too: they may use its key
 * without naming it. */
void script_queue_write_refused(struct shard *s, uint32_t group, uint64_t conn);

/* An OP_EVAL for a group that is led here: copied, or refused. */
void script_queue_take(struct shard *s, struct replica *r,
                      const struct routed *q, struct effects *fx);
void script_queue_on_evaluated(struct shard *s, const struct event *e,
                              struct effects *fx);
/* The answer to the shard's own origin with SCRIPT_QUEUE_TAG. */
void script_queue_told(struct shard *s, struct origin to, const struct reply *r,
                      struct effects *fx);

/* Shall the open batch wait? `urgent`: it has no room left. */
bool script_queue_hold(const struct shard *s, const struct replica *r,
                      bool urgent);
/* Something was applied: rounds may have waited for that. */
void script_queue_applied(struct shard *s, const struct replica *r);
/* Leadership was lost: what is not proposed is refused. */
void script_queue_deposed(struct shard *s, struct replica *r,
                         struct effects *fx);

void script_queue_turn(struct shard *s, struct effects *fx);
instant script_queue_wake_at(const struct shard *s);

#endif
