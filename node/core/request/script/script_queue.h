/* script_queue.h - runs scripts (proto/call/eval.h) at their group's leader.
 *
 * Scripts take turns (fair_queue.h) and run in batches. The scripts of a batch
 * run one after another on a view of the store, on another thread
 * (node/machine/calls/script/script_run.h). Their results become one entry.
 *
 *   DRAINING  until their senders' earlier writes are applied
 *      |
 *   RUNNING   EFFECT_EVALUATE
 *      |------------------.
 *   READY -> PROPOSED   CONFIRMING   none wrote: ReadIndex is enough
 *
 * A group runs one batch at a time, so that its scripts do not conflict. A slow
 * script is interrupted and runs again in a separate, concurrent batch. Only
 * later requests from its own sender wait for it. It takes its turn for a
 * thread in read_queue.h, and is cancelled there if it is read-only.
 *
 * The checks in its EXEC make a script atomic. A script that has listed keys
 * must also follow its view with only cuts and trims in between. If either
 * condition fails, the script runs again. For the next second, each batch then
 * HOLDS the group's open batch of writes, from before its view is taken until
 * its own entry has been submitted. A script that lists keys and is overtaken
 * despite that goes to the coordinator, or is rejected if it cannot.
 *
 * A script that meets a lock (txn/participant.h) waits for its release. Its
 * next batch holds back writes too, and with them the next PREPARE. That fails
 * if other scripts run first. So at its third lock a script that may cross
 * groups ends with CROSS_GROUP, and the coordinator runs it.
 *
 * A script whose messages find no room (order/message_window.h) is discarded
 * too, and runs again when they fit.
 *
 * Of a session, only `after` is checked here. A duplicate of an executed script
 * runs again, and its EXEC finds the cached reply when it is applied.
 *
 * Scripts from one sender are executed in order. If one is rejected or its
 * outcome is unknown, those that wait after it are rejected. wait_script.h
 * orders scripts with the sender's other requests.
 *
 * The queue is bounded in count and bytes; beyond that, the reply is BUSY. */
#ifndef NODE_CORE_REQUEST_SCRIPT_SCRIPT_QUEUE_H
#define NODE_CORE_REQUEST_SCRIPT_SCRIPT_QUEUE_H

#include "node/core/event.h"
#include "node/core/vitals.h"

struct message_window;
struct script_queue;
struct replica;
struct routed;
struct shard;

struct script_queue *script_queue_new(void);
void script_queue_free(struct script_queue *e);

/* Lends the shard the window of its commits' messages. The frontend on the same
 * thread, which sends them, keeps it current. Until then, there is none. */
void script_queue_set_window(struct shard *s, struct message_window *w);
struct message_window *script_queue_window(const struct shard *s);

/* Called when a write from `conn` is refused while applying, and may be resent.
 * Refuses its scripts that have not started, as they may use the same key
 * without declaring it. Chained sessions need no such guess. */
void script_queue_write_refused(struct shard *s, uint32_t group, uint64_t conn);
/* Clears `session->after` if it names a script that was answered without a log
 * entry, and which the state machine therefore does not know. */
void script_queue_resolve_after(struct shard *s, struct session *session);

/* Cancels the waiting read-only scripts of a client that has left. */
void script_queue_forget(struct shard *s, uint64_t conn, uint32_t sender);

/* Queues a copy of an OP_EVAL on the group's leader, or refuses it. */
void script_queue_submit(struct shard *s, struct replica *r,
                         const struct routed *q, struct effects *fx);
void script_queue_on_evaluated(struct shard *s, const struct event *e,
                               struct effects *fx);
/* Handles the result of a script batch's own request: a proposed write, or the
 * confirmation of its reads. */
void script_queue_on_reply(struct shard *s, struct origin to,
                           const struct reply *r, struct effects *fx);

/* Returns true if the open batch of writes must wait for a script. `urgent`
 * means that the batch is more than half full or must be submitted early. */
bool script_queue_hold(const struct shard *s, const struct replica *r,
                       bool urgent);
/* Returns true if a script of this group and keyspace waits for a slot lock. */
bool script_queue_waits_for_lock(const struct shard *s, uint32_t group,
                                 uint32_t keyspace);
/* Wakes the script batches that wait for `r` to apply entries. */
void script_queue_applied(struct shard *s, const struct replica *r);
/* Refuses the scripts that are not proposed yet, after a loss of leadership. */
void script_queue_deposed(struct shard *s, struct replica *r,
                          struct effects *fx);

/* Counts each script from its arrival to its reply. The longest wait leaves out
 * a group's oldest few, and those that wait for a lock or for their commit. */
struct queue_waits script_queue_waits(const struct shard *s);

/* Frees what replies have borrowed. Call when no effect is pending. */
void script_queue_bury(struct shard *s);
void script_queue_turn(struct shard *s, struct effects *fx);
instant script_queue_wake_at(const struct shard *s);

#endif
