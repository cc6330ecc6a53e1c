/* links.h - connections to peers: two bidirectional channels for each.
 * Functions run on the main loop unless stated otherwise. */
#ifndef NODE_SHELL_PEER_LINKS_H
#define NODE_SHELL_PEER_LINKS_H

#include <stdint.h>

#include "node/core/event.h"

struct links;
struct loop;
struct node;

struct links *links_new(struct node *n);
/* Loads the record of each peer's latest starts, which exposes an outdated copy
 * of its data directory. Fails, with a message in error[DATADIR_ERROR_SIZE], if
 * the file may be intact but cannot be read: without it, such a copy would be
 * admitted. */
enum status links_load(struct node *n, char *error);
/* Call when the cluster map or this node's membership has changed. */
void links_follow_map(struct node *n);
MUST_CHECK bool links_listen(struct node *n, char *error);
/* Sends the encoded messages `items` to a shard on this or another node.
 * `number` selects a connection; with 0, the current one is used. Any loop. */
void links_send(struct loop *l, uint32_t node, unsigned shard,
                enum channel channel, uint64_t number, struct slice items);
/* Returns true if `node` is connected and supports links_send_message(). Call
 * this and the next four on loop 0. */
bool links_can_send_message(const struct node *n, uint32_t node);
/* Returns true if that holds for all other nodes of `map`, on connections that
 * are not about to be replaced, and no node connected with a newer map. */
bool links_reach_all(const struct node *n, const struct cluster_map *map);
/* Queues a message for the same frontend on `node`. Messages are sent in order,
 * at the end of the loop iteration. Returns false if sending is impossible, or
 * if more than `pending_max` bytes are already queued for the node. */
bool links_send_message(struct node *n, uint32_t node, unsigned frontend,
                        struct slice bytes, size_t pending_max);
/* Like links_send_message(), for a small message that the caller repeats
 * anyway. It bypasses bulk data, and is dropped if the node is not reading. */
void links_send_urgent(struct node *n, uint32_t node, unsigned frontend,
                       struct slice bytes);
/* Returns the bytes queued ahead of a new message; 0 if not connected. */
size_t links_message_backlog(const struct node *n, uint32_t node);
/* Notifies the shards when a peer's backlog has drained. Call once per loop
 * iteration. */
void links_turn(struct node *n);
/* Publishes the backlogs to loop 0, if that is another thread. */
void links_flushed(struct node *n);
/* Closes the connections of a peer that sent a malformed message. Any loop. */
void links_break(struct loop *l, const struct effect *e);
/* Append the reply to a LOCATE that arrived at the client port; any loop. */
void links_locate(const struct loop *l, struct slice request,
                  struct buf *reply);
/* Returns why this node's advertised addresses are not in the map, or "". */
const char *links_address_problem(const struct node *n);
void links_tick(struct node *n);
void links_stop(struct node *n);

#endif
