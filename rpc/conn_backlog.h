/* conn_backlog.h - lets connections with deep pipelines take turns.
 *
 * One read can hold a thousand commands. If each connection handled all of its
 * read, a single request would wait for a thousand commands of every other. So
 * a connection delivers only a quantum of messages at a time, which shrinks as
 * more connections wait. It keeps the rest, and is not read meanwhile. A
 * quantum also has a time slice, which ends it early if messages are costly.
 *
 * A connection that has had its first quantum and still holds input is
 * backlogged. Such connections take turns in a queue with its own time budget,
 * so they hold up neither new input nor the callbacks of other connections.
 *
 * All this applies only to a set with `reading_ms`. */
#ifndef RPC_CONN_BACKLOG_H
#define RPC_CONN_BACKLOG_H

#include "rpc/conn.h"

enum { CONN_ROUND_MESSAGES = 8192 };

/* Returns how many messages `c` may deliver before others have their turn. */
unsigned conn_quantum(const struct conn *c);
/* Divides CONN_ROUND_MESSAGES among the connections that have input waiting,
 * paused ones included. */
unsigned conn_set_share(const struct conn_set *set);
/* Closes `c` and returns true if its peer has reset it, which a peer that has
 * closed does at the next output. Asks the kernel. */
bool conn_close_if_reset(struct conn *c);

/* `recent_us` returns when the owner last read its clock, without reading it.
 * The owner should read it after each message that may be costly. The set then
 * notices such a message at once; otherwise it takes up to 16 messages. */
void conn_set_follow_clock(struct conn_set *set, uint32_t (*recent_us)(void));

/* For an on_bytes that handles many messages at once. Returns how many that may
 * be before `c` must take its turn among the backlogs. */
unsigned conn_batch_max(const struct conn *c);
/* Inside on_bytes: the input that is left becomes a backlog. */
void conn_give_way(struct conn *c);

#endif
