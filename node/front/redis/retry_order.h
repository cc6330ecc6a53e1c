/* retry_order.h - when a pipelined Redis command may be retried. Pure.
 *
 * Invariant: a write is retried only when no later write of its connection to
 * one of its keys has been executed, and no copy of one still can be.
 *
 * A command is LOST if an attempt went unanswered, so that it may have been
 * executed. A VOID is a no-op under a write's session (proto/given_up.h): it
 * returns the write's cached reply, or ensures that the write never executes.
 * The client library follows the same rule (client/engine/order.h).
 *
 * A resent write can wait for admission longer than a session lasts, and so can
 * all that its connection sends after it. A connection that is DELAYED by load
 * therefore resolves all its lost writes with voids before it resends any. */
#ifndef NODE_FRONT_REDIS_RETRY_ORDER_H
#define NODE_FRONT_REDIS_RETRY_ORDER_H

#include <stdint.h>

enum redis_verdict {
    REDIS_RETRY_NOW,
    REDIS_RETRY_WAIT,
    REDIS_RETRY_NEVER, /* a later command has already executed */
    REDIS_RETRY_VOID,  /* send a no-op that cancels the write */
};

/* One pipelined command. The functions below take a connection's commands,
 * oldest first. */
struct retry_entry {
    void *command;
    uint64_t buckets; /* key hash bits; no common bit means no common key */
    bool is_read;
    bool all_keys;    /* may touch any key */
    bool executed;    /* an answered operation took effect, or may have */
    bool in_flight;   /* an operation awaits its reply */
    bool retrying;    /* an operation is to be sent again */
    bool lost;
    bool voided;      /* a no-op was sent to cancel an operation */
    bool crosses;     /* routed to the coordinator (across.h) */
    bool delayed;     /* unfinished, and has waited for a busy group */
    /* Has an unknown outcome, and shares a key with an earlier retrying write,
     * or its connection is delayed. */
    bool in_the_way;
    enum redis_verdict verdict; /* set only if `retrying` */
};

/* Selects among a command's parts: the separate operations in which a command
 * such as MSET is sent. */
enum retry_parts {
    PARTS_ANSWERED,
    PARTS_SENT,       /* sent, but without a final reply */
    PARTS_UNFINISHED, /* without a final reply, whether sent or not */
};

/* Call `visit` with the hash (never 0) of each key of these parts, until it
 * returns false. */
typedef bool retry_visit(void *arg, uint64_t hash);
typedef void retry_keys(void *command, enum retry_parts which,
                        retry_visit *visit, void *arg);

/* Decides whether each retrying command may be resent, and stores that in its
 * `verdict`. The cost is linear in the number of keys. */
void retry_order_judge(struct retry_entry *v, unsigned n, retry_keys *keys);

/* Writes the indexes of the entries to act on now into `order`, in sending
 * order, and returns their number. The caller must stop at an entry that is
 * refused immediately. */
unsigned retry_order_schedule(const struct retry_entry *v, unsigned n,
                              unsigned *order);

#endif
