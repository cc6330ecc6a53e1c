/* blocked.h - blocked clients that wait at a group's leader for data: OP_AWAIT
 * (proto/op/await.h).
 *
 *                data is available            pop done, wait renewed,
 *   WAITS ------------------------------> WOKEN  or one second passed
 *     |      (ELEMENTS, GROUP and LOCK)     +------------------------> gone
 *     +-- deadline, OVER, the group or the slot is not led here ------> gone
 *
 * Each key has a queue, ordered by `since`. The key's header is read from the
 * store when a wait arrives, when a woken wait releases its claim, and when an
 * entry that changed the key is applied. Waits are then woken from the front
 * until all elements are claimed. So no client is woken for an uncommitted
 * write, and an idle key costs nothing.
 *
 * The header does not show what a consumer group has left to read, so its waits
 * (GROUP) take turns to find out. Changes without a key event, such as XACK and
 * XREADGROUP itself, wake none of them.
 *
 * Of a lock's waits, only the first is woken, and only its ticketed SET can
 * succeed. It is woken as soon as a DELETE of the key is proposed, and that
 * batch waits briefly, so that both writes share an entry. A wait that times
 * out stays as WOKEN, which keeps its place until the client renews it.
 * A named waiter that does not leaves a VACANT place, which holds up nobody.
 * Two live waiters with one name have a place each.
 *
 * This state is not replicated. A refused client retries at the next leader
 * with the same `since`, and so keeps its position.
 *
 * Invariant: a wait is answered once, when it leaves WAITS. A batch is answered
 * when the first of its waits does. */
#ifndef NODE_CORE_REQUEST_BLOCKED_H
#define NODE_CORE_REQUEST_BLOCKED_H

#include "node/core/event.h"

enum {
    /* Maximum number of single-key waits. Further ones get BUSY. */
    BLOCKED_MAX = 65536,
};

struct blocked;
struct change;
struct operation;
struct read;
struct replica;
struct routed;
struct session;
struct shard;

struct blocked *blocked_new(void);
/* Frees all waits without replying. */
void blocked_free(struct blocked *b);
/* Returns the number of waits, including woken ones. */
unsigned blocked_count(const struct blocked *b);

/* Registers a copy of `q` on the leader `r`, or replies MOVED, NO_KEYSPACE or
 * BUSY. `q` must pass await_decode(). */
void blocked_submit(struct shard *s, struct replica *r, const struct routed *q,
                    struct effects *fx);
/* Answers a request for key events that starts at the current version, or at
 * one that was not applied when the request arrived. Call once a ReadIndex
 * round has confirmed the leader `r`. */
void blocked_confirmed(struct shard *s, const struct replica *r,
                       const struct read *x, struct effects *fx);

/* Turns the ticketed SET `q` into a plain one, which fails unless it is its
 * turn. `q` then refers to `o` and `session`. */
void blocked_check_ticket(struct shard *s, struct routed *q,
                          struct operation *o, struct session *session);
/* Called after the DELETE `q` was proposed. */
void blocked_deleting(struct shard *s, const struct replica *r,
                      const struct routed *q, struct effects *fx);
/* Returns true if the open batch should wait for a lock's next holder. */
bool blocked_holds(const struct shard *s, const struct replica *r);

/* Called when the changes of an apply step are in the store. */
void blocked_changed(struct shard *s, const struct replica *r,
                     const struct change *changes, unsigned n);
/* Handles the key header that `x` has read, and frees `x`. */
void blocked_on_read(struct shard *s, struct read *x, const struct event *e,
                     struct effects *fx);

/* Replies NOT_LEADER to all waits on the group. */
void blocked_deposed(struct shard *s, const struct replica *r,
                     struct effects *fx);
/* These refuse the waits whose slot or keyspace is gone. Call the first after
 * an apply step, and the second after a map change. */
void blocked_applied(struct shard *s, struct effects *fx);
void blocked_review(struct shard *s, struct effects *fx);
/* Releases the elements reserved for woken clients whose node is now suspected
 * to be down. */
void blocked_peers_changed(struct shard *s);

/* Frees what replies have borrowed. Call when no effect is pending. */
void blocked_bury(struct shard *s);
/* Checks changed keys and times out waits. Call once per loop iteration. */
void blocked_turn(struct shard *s, struct effects *fx);
instant blocked_wake_at(const struct shard *s);

#endif
