/* memory_wait.h - makes clients wait, in order, for memory that a loop's
 * clients share. A waiting command stays in its connection's input, and keeps
 * its reservation there, so the wait reaches the senders through TCP.
 *
 * A transaction's size is unknown until EXEC, and transactions that wait for
 * each other's memory would deadlock. So one at a time may exceed the budget.
 * Its client is disconnected if it stalls while others wait. */
#ifndef NODE_FRONT_REDIS_PIPELINE_MEMORY_WAIT_H
#define NODE_FRONT_REDIS_PIPELINE_MEMORY_WAIT_H

#include <stddef.h>
#include <sys/queue.h>

#include "proto/base/time.h"

struct redis;
struct redis_client;

/* A command or transaction of this size does not wait for larger ones. */
enum { REDIS_SMALL_BYTES = 16 << 10 };

enum redis_memory_kind {
    REDIS_MEMORY_ARGUMENTS, /* of commands in progress */
    REDIS_MEMORY_MULTI,     /* commands queued by MULTI */
    REDIS_MEMORY_MESSAGES,  /* published, but not yet delivered */
    REDIS_MEMORY_KINDS
};

TAILQ_HEAD(redis_memory_queue, redis_client);

struct redis_memory_waiter {
    TAILQ_ENTRY(redis_client) link;
    struct redis_memory_queue *queue;  /* where it waits, or NULL */
    struct redis_memory_queue *called; /* where it is its turn, or NULL */
};

struct redis_memory {
    struct redis_memory_queue queues[REDIS_MEMORY_KINDS];
    unsigned waiting;
    /* The client called last. Its pipeline may continue while there is room. */
    const struct redis_client *last;
    struct redis_client *overdrawn; /* its transaction may exceed the budget */
    instant pinned_since; /* see redis_memory_is_pinned(); 0 if it is not */
};

void redis_memory_init(struct redis_memory *m);
/* Returns true if the client's command may take memory now. Otherwise stalls
 * the client until its turn. */
bool redis_memory_admits(struct redis_client *c, enum redis_memory_kind kind);
/* Returns true if clients that block or do not read have held the memory for
 * arguments for REDIS_GIVE_UP_MS. They may hold it forever. */
bool redis_memory_is_pinned(const struct redis *d);
/* Call when the client's transaction has ended. */
void redis_memory_end_multi(struct redis_client *c);
/* Call when the client has disconnected. */
void redis_memory_forget(struct redis_client *c);

void redis_memory_turn(struct redis *d);
bool redis_memory_wants_turn(const struct redis *d);
void redis_memory_tick(struct redis *d);

#endif
