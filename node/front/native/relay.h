/* relay.h - requests for a node that the client cannot reach.
 *
 * Shards forward requests for keys. Watches and requests to one particular node
 * are relayed here instead, as messages between the frontends. The ENTRY node
 * has the client's connection and checks its rights (relay.c). The TARGET
 * serves the request on loop 0, under a connection number that
 * represents the entry node's loop (relay_target.c).
 *
 * Messages are lost when a peer connection breaks. A watch still has no gaps:
 * its next PART, a batch of events, is sent only after the previous one was
 * acknowledged, and the watch ends if that takes too long. The entry node
 * delays an acknowledgement while the client is slow to read. The target delays
 * parts while the peer connection is busy; they count against the shard's
 * budget for watch output.
 *
 * For node/front/native/ only. */
#ifndef NODE_FRONT_NATIVE_RELAY_H
#define NODE_FRONT_NATIVE_RELAY_H

#include "node/front/native/native.h"
#include "proto/codec/relay.h"

enum relay_kind {
    RELAY_REQUEST = 1, /* REQUEST, ACK and CANCEL go to the serving node */
    RELAY_ACK,
    RELAY_CANCEL,
    RELAY_PART, /* PART (watch events) and REPLY go to the client's node */
    RELAY_REPLY,
};

/* The `number` of a relayed ACTIVITY: the entry node hides the keys that its
 * client may not read. Without it, a node of 0.5.0 sends no keys. */
enum { RELAY_HIDES_KEYS = 1 };

/* Wire: u8 kind | u8 loop | u16 type | u64 ticket | u64 number | payload. */
struct relay_message {
    enum relay_kind kind;
    uint32_t node;   /* the other end; not on the wire */
    unsigned loop;   /* the client's event loop on its own node */
    uint16_t type;   /* the message type of a REQUEST or REPLY */
    uint64_t ticket; /* identifies the request */
    /* The ID of a batch of watch events; in a REQUEST, the `scope` that
     * authorize_watch() returned. */
    uint64_t number;
    struct slice payload;
};

/* ---- relay.c: on the client's loop ---- */

void relay_init(struct native *d);
/* Relays a request that the caller has authorized and counted in `c->asked`. If
 * this returns OK, exactly one reply follows. */
enum status relay_submit(struct client *c, uint64_t id, instant deadline,
                         const struct relay_request *q, const char **why);
/* Relays a watch that the caller has counted in `c->watches`. `scope` is from
 * authorize_watch(). */
enum status relay_watch(struct client *c, uint64_t id, uint32_t group,
                        uint64_t scope, struct slice payload, const char **why);
/* End the client's watch `id`, if it is relayed. */
void relay_cancel(struct client *c, uint64_t id);
/* Abandons all relayed requests of a client that has disconnected. */
void relay_forget(struct client *c);
void relay_tick(struct loop *l);
/* Handles a relay message from `node`. Returns false if it is malformed. */
bool relay_on_message(struct loop *l, uint32_t node, struct slice bytes);
/* Sends `m` to m->node. Returns false if that node is not connected, or has too
 * much output queued. Loop 0 only. */
bool relay_send(struct loop *l, const struct relay_message *m);

/* ---- relay_target.c: on loop 0 ---- */

/* Returns true if the connection number represents another node. May be called
 * on any loop. */
bool relay_is_remote(uint64_t conn);
void relay_target_receive(struct loop *l, const struct relay_message *m);
/* The equivalents of native_send() and native_part() for relayed requests. */
void relay_target_reply(struct loop *l, uint64_t conn, uint64_t id,
                        uint16_t type, struct slice payload);
void relay_target_part(struct loop *l, const struct taken *t, uint64_t id,
                       struct slice part);
/* Sends a relayed watch's final reply to the node that has the client. */
void relay_target_watch_ended(struct loop *l, const struct effect *e);
void relay_target_tick(struct loop *l);

#endif
