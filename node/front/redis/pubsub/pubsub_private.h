/* pubsub_private.h - shared by the files that implement PUBLISH, SUBSCRIBE and
 * keyspace notifications.
 *
 *   pubsub.c      subscriptions; PUBSUB
 *   publish.c     batches the messages of one loop iteration into one query
 *   broadcast.c   sends a query (broadcast_message.h) to all loops of all nodes
 *   deliveries.c  processes queries in order, a limited amount per iteration
 *   push.c        delivers a message to this loop's subscribers
 *   reporter.c    reports subscription counts to the other nodes
 *   notify.c      turns the groups' key events into messages
 *   notify_set.c  CONFIG SET notify-keyspace-events
 *
 * Messages are not stored. They skip nodes that certainly have no subscriber,
 * so SUBSCRIBE is acknowledged only when no publisher skips it (interest.h).
 *
 * RIGHTS. Receiving a message requires the right to read the key with the
 * channel's name, in the database that the publisher has selected. A
 * notification requires the right to read its key. This is checked on every
 * delivery (docs/decisions/0064). */
#ifndef NODE_FRONT_REDIS_PUBSUB_PUBSUB_PRIVATE_H
#define NODE_FRONT_REDIS_PUBSUB_PUBSUB_PRIVATE_H

#include "node/core/order/message_window.h"
#include "node/front/redis/pubsub/broadcast_message.h"
#include "node/front/redis/redis.h"
#include "proto/op/await.h"

/* ---- pubsub.c ---- */

redis_now redis_subscribe, redis_psubscribe, redis_ssubscribe,
    redis_unsubscribe, redis_punsubscribe, redis_sunsubscribe;
redis_start redis_pubsub;

/* Returns an error, possibly in `text`, if a subscribed RESP2 client may not
 * run the command, else NULL. */
const char *redis_listener_refusal(const struct redis_command *what, char *text,
                                   size_t size);
/* Call before a command with REDIS_PUBSUB. Returns false if the client is
 * paused, and the command must be dispatched again later. */
bool redis_pubsub_first(struct redis_client *c,
                        const struct redis_command *what,
                        const struct redis_args *a);
/* Removes all of the client's subscriptions, without sending confirmations. */
void redis_pubsub_forget(struct redis_client *c);
/* Fails `cmd` and returns true if the cluster does not support pub/sub yet. */
bool redis_fail_without_messages(struct redis_cmd *cmd);

/* ---- publish.c ---- */

struct publishing *redis_publishing_new(void);
redis_start redis_publish_command, redis_spublish_command;
/* Publishes a copy of an already authorized message from a script, without
 * counting receivers. A message that PUBLISH would refuse, or that exceeds the
 * budget, is dropped and logged as messages_lost. */
void redis_publish(struct redis *d, unsigned database, bool sharded,
                   struct slice channel, struct slice message);
/* Lets the shard see the backlog of its messages. May be repeated. */
void redis_publish_lend_window(struct redis *d);
/* Call these before and after publishing the messages of an EFFECT_PUBLISH. */
void redis_publish_begin(struct redis *d, const struct effect *e);
void redis_publish_end(struct redis *d, const struct effect *e);
void redis_publish_turn(struct redis *d);
/* Returns the window that paces this loop's PUBLISH and EXEC commands. */
struct message_window *redis_publish_window(const struct redis *d);
/* Returns the share of that window that a PUBLISH takes. */
struct message_claim redis_publish_claim(const struct redis_args *a);
/* Records that `bytes` of key events went to a reader with this backlog. */
void redis_publish_note_lag(struct redis *d, size_t backlog, size_t bytes);
/* Returns true while other nodes may still lack a message of this loop. */
bool redis_publish_is_pending(const struct redis *d);

/* ---- reporter.c ---- */

/* A named keyspace's messages stay inside it; others can reach anybody. */
static inline uint32_t redis_message_scope(unsigned database)
{
    return database >= REDIS_DATABASES ? database : 0;
}

struct reporter *redis_reporter_new(struct channels *channels, uint64_t seed);
/* Returns the node's state for routing messages. Call on loop 0. */
struct interest *redis_reporter_interest(struct redis *d);
/* Call right before a client subscribes. Holds back its output until all
 * publishers know of that. Returns false if the client is stalled. */
bool redis_reporter_hold(struct redis_client *c);
/* Returns true while the client's output is held back. */
bool redis_reporter_holds(const struct redis_client *c);
/* Sends what is due. Do not call this while a reply is being written. */
void redis_reporter_turn(struct redis *d);
void redis_reporter_tick(struct redis *d);

/* ---- broadcast.c ---- */

/* The link backlog above which a node is skipped. */
enum { REDIS_LINK_BYTES = 44 << 20 };

/* Called on the loop that sent the query, with the sum of all replies. The
 * reply, the query and the ids are borrowed. */
typedef void redis_broadcast_done(struct redis *d,
                                  const struct broadcast_message *asked,
                                  const struct broadcast_message *answer,
                                  struct slice ids);

struct broadcasts *redis_broadcast_new(uint64_t seed);
/* Queries all loops of this node and, unless `near`, those of the other nodes.
 * Queries from one loop arrive in order. Takes ownership of both buffers; `ids`
 * is only passed back to `on_done`, which may run before this returns. Do not
 * call this while a reply is being written. Nodes whose replies are overdue are
 * not waited for (slow_peers.h). */
void redis_broadcast_ask(struct redis *d, struct buf *question, struct buf *ids,
                         bool near, redis_broadcast_done *on_done);
/* Broadcasts a query of one row with this text. The callback's `ids` holds the
 * u64 redis_cmd_id() of `cmd`, which may be freed before this returns. */
void redis_broadcast_text(struct redis_cmd *cmd,
                          enum broadcast_message_kind kind, struct slice text,
                          bool near, redis_broadcast_done *on_done);
/* True if this loop has so many unanswered queries, including those of
 * disconnected clients, that no large one should follow. */
bool redis_broadcast_is_full(const struct redis *d);
/* Returns false while a node that has started or joined waits for its links. */
bool redis_broadcast_is_connected(struct redis *d);
/* Handles a query or reply from another node; a `struct frontend` callback. */
bool redis_on_peer_message(struct loop *l, uint32_t node, struct slice bytes);
void redis_broadcast_tick(struct redis *d);
/* Call every 100 ms, and at no other time. */
void redis_broadcast_steady_tick(struct redis *d);

/* ---- push.c ---- */

/* Unsent output above which a subscriber is disconnected. One for which writes
 * slow down may have twice as much. */
enum { REDIS_PUSHED_MAX = 32 << 20 };

/* Writes the header of a push message with `n` items. */
void redis_push_begin(struct buf *out, unsigned protocol, unsigned n);
/* Appends `m` in the form that a subscriber of the channel or pattern `by`
 * receives. */
void redis_push_write(struct buf *out, unsigned protocol,
                      const struct topic *by,
                      const struct broadcast_message_row *m);
/* Delivers a message to this loop's subscribers that may read the key `acl_key`
 * in the message's database, and adds their number to `*count`. Call from the
 * work() callback of `x`. Returns false if subscribers remain; then call again
 * with the same message. */
bool redis_push(struct redis *d, struct delivery *x,
                const struct broadcast_message_row *message,
                struct slice acl_key, uint32_t *count);
/* Sends an encoded message, in order with those of redis_push(). Disconnects a
 * client that is too slow. */
void redis_push_bytes(struct redis_client *c, struct slice message);
/* Call when `c` gets `size` bytes of notifications or invalidations. These
 * cannot wait, so writes slow down instead if it reads but lags. */
void redis_push_note_event(struct redis_client *c, size_t size);
/* Returns true if this loop can buffer `size` more bytes of output. */
bool redis_push_has_room(const struct redis *d, size_t size);
/* Sends the messages that were held back during an EXEC's reply. */
void redis_push_kept(struct redis_client *c);

/* ---- notify.c, notify_set.c ---- */

struct notifier *redis_notifier_new(uint64_t seed);
/* Returns notify-keyspace-events as bits (notify_flags.h). */
uint32_t redis_notify_setting(const struct loop *l);
/* Returns true if a new subscriber need not wait: notifications are off, or
 * this loop has started to follow the groups' changes. */
bool redis_notify_is_ready(const struct redis *d);
/* Call before a client subscribes to notifications. Returns false if the client
 * is paused until this loop follows the groups' changes. */
bool redis_notify_first(struct redis_client *c);
/* Returns true if the event of `key` that is being delivered is for `c`. */
bool redis_notify_is_for(const struct redis_client *c, struct slice key);
void redis_notify_answered(struct redis *d, const struct effect *e);
void redis_notify_turn(struct redis *d);
void redis_notify_tick(struct redis *d);

redis_start redis_notify_set;
void redis_notify_set_answered(struct redis *d, const struct effect *e);
void redis_notify_set_tick(struct redis *d);

#endif
