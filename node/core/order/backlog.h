/* backlog.h - after a write is refused with BUSY or UNAVAILABLE, refuses its
 * client's later writes to that key too, until the first is sent again.
 *
 * A pipelining client has sent those writes before it sees the refusal. If a
 * smaller one were accepted, the refused write could no longer be retried
 * (SAFETY, Order), and a momentary overload would become an error.
 *
 * Writes are identified by their session; a write without one is never retried.
 * A refusal is forgotten when the write arrives again, when its client
 * acknowledges it, or after BACKLOG_MS. This only avoids errors, as the sender
 * enforces the order. So refusals beyond BACKLOG_MAX are not remembered.
 *
 * Chained sessions need none of this. It serves libraries before 0.4.0, and
 * clusters below level 9. */
#ifndef NODE_CORE_ORDER_BACKLOG_H
#define NODE_CORE_ORDER_BACKLOG_H

#include <sys/queue.h>

#include "node/core/event.h"
#include "proto/base/hash_table.h"

enum { BACKLOG_MS = 1000, BACKLOG_MAX = 65536 };

struct routed;
struct shard;

/* The remembered refusals. A zeroed struct is empty. */
struct backlog {
    struct hash_table by_key;
    TAILQ_HEAD(, refusal) by_age;
    /* The write being routed, from backlog_begin() to backlog_end(). */
    const struct routed *routing;
};

/* Checks a request from a client or peer. On OK, the caller routes it and then
 * calls backlog_end(). Otherwise it refuses `q` with the returned status. */
enum status backlog_begin(struct shard *s, const struct routed *q);
/* The same for a request that leaves a queue. */
enum status backlog_resume(struct shard *s, const struct routed *q);
void backlog_end(struct shard *s);
/* Called when `to` gets a reply. Remembers a refusal of the current write. */
void backlog_answered(struct shard *s, struct origin to, enum status status);
/* Forgets the refusals that are older than BACKLOG_MS at `now`. */
void backlog_expire(struct backlog *b, instant now);

#endif
