/* replies.h - delivers replies to the origins of requests.
 *
 * An origin is a local frontend connection, a shard that forwarded the request,
 * or this shard itself. Each request gets exactly one reply. */
#ifndef NODE_CORE_REQUEST_REPLIES_H
#define NODE_CORE_REQUEST_REPLIES_H

#include "node/core/event.h"
#include "node/machine/result.h"

struct read;
struct replica;
struct shard;
struct waiter;

/* Sends `r` as the reply to `op`. Its value is borrowed until the effects have
 * run. A reply to a disconnected shard is dropped. If the link has no room for
 * the value, BUSY (for a read) or UNKNOWN (for a write) is sent instead. The
 * `argument` of that BUSY is the size of the value. */
void replies_send(struct shard *s, struct origin to, enum op op,
                  const struct reply *r, struct effects *fx);
/* Like replies_send(), for a request that `group` has executed. Sends UNKNOWN
 * instead if startup_wait_refuses() it by now. */
void replies_send_result(struct shard *s, struct origin to, enum op op,
                         uint32_t group, bool across, const struct reply *r,
                         struct effects *fx);

/* Replies with only a status, plus a leader hint if the request was misrouted.
 * `group` is the request's group, or 0 if it has none. */
void replies_refuse(struct shard *s, struct origin to, enum op op,
                    uint32_t group, enum status why, struct effects *fx);

/* Returns the status to send when a group reports that the keyspace is gone. A
 * local client gets UNAVAILABLE while our map still has it, because a new
 * keyspace of that name may exist. Otherwise the status is NO_KEYSPACE. */
enum status replies_no_keyspace(struct shard *s, uint64_t conn,
                                uint32_t keyspace);

/* The callback for a write's result. `arg` is a struct answering
 * (replica.h). */
void replies_on_result(void *arg, const struct waiter *w,
                       struct result result);
/* The callback for a read that ends without reaching the store (reads.h). */
void replies_on_read_ended(void *arg, struct read *x, enum status why);

#endif
