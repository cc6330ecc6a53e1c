/* backlog.h - after a write is refused with BUSY or UNAVAILABLE, its client's
 * later writes to that key are refused too, until it is sent again.
 *
 * A pipelining client has them on the way before it sees the refusal. If a
 * smaller one found room, the refused write could not be repeated any more
 * (SAFETY, Order), and a momentary overload would become an error.
 *
 * Writes are known by their session; one without a session is never repeated.
 * A refusal is forgotten when the write returns, when its client acknowledges
 * it, or after BACKLOG_MS. This only saves errors: the sender keeps the order,
 * so beyond BACKLOG_MAX refusals nothing more is remembered. */
#ifndef NODE_CORE_ORDER_BACKLOG_H
#define NODE_CORE_ORDER_BACKLOG_H

#include <sys/queue.h>

#include "node/core/event.h"
#include "proto/base/hash_table.h"

enum { BACKLOG_MS = 1000, BACKLOG_MAX = 65536 };

struct routed;
struct shard;

/* Zero-initialised is empty. */
struct backlog {
    struct hash_table by_key;
    TAILQ_HEAD(, refusal) by_age;
    const struct routed *routing; /* between backlog_begin() and _end() */
};

/* `q` has arrived from a client or a peer. OK: route it, then call
 * backlog_end(). Else it has to be refused with this status. */
MUST_CHECK enum status backlog_begin(struct shard *s, const struct routed *q);
void backlog_end(struct shard *s);
/* `to` is being answered with this status. */
void backlog_answered(struct shard *s, struct origin to, enum status status);
/* Forget what is older than BACKLOG_MS at `now`. */
void backlog_expire(struct backlog *b, instant now);

#endif
