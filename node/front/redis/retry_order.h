/* retry_order.h - when a pipelined Redis command may be retried. Pure.
 *
 * Invariant: a write is retried only when no later write of its connection to
 * one of its keys has been executed, and no copy of one still can be.
 *
 * A command is LOST if an attempt went unanswered, so that it may have been
 * executed. A VOID is a no-op under a write's session (proto/given_up.h): it
 * returns the write's cached reply, or ensures that the write never executes.
 * The client library follows the same rule (client/engine/order.h). */
#ifndef NODE_FRONT_REDIS_RETRY_ORDER_H
#define NODE_FRONT_REDIS_RETRY_ORDER_H

#include <stdbool.h>
#include <stdint.h>

enum redis_verdict {
    REDIS_RETRY_NOW,
    REDIS_RETRY_WAIT,
    REDIS_RETRY_NEVER, /* a later command has overtaken it */
    REDIS_RETRY_VOID,  /* send only its void */
};

/* A command of one connection; they are passed oldest first. */
struct retry_entry {
    void *command;
    uint64_t buckets; /* commands without a common bit have no common key */
    bool is_read;
    bool all_keys;    /* it may touch any key */
    bool executed;    /* some answered part was, or may have been */
    bool in_flight;   /* some part awaits its answer */
    bool retrying;    /* some part is to be sent again */
    bool lost;
    bool voided;      /* a void has been sent for some part */
    bool crosses;     /* it goes to the coordinator: across.h */
    bool in_the_way;  /* private */
    enum redis_verdict verdict; /* of one that is retrying */
};

/* A command such as MSET is sent in parts. */
enum retry_parts {
    PARTS_ANSWERED,
    PARTS_SENT,       /* ... and not finally answered */
    PARTS_UNFINISHED, /* the same, and those not sent yet */
};

/* Call `visit` with the hash (never 0) of each key of these parts, until it
 * returns false. */
typedef bool retry_visit(void *arg, uint64_t hash);
typedef void retry_keys(void *command, enum retry_parts which,
                        retry_visit *visit, void *arg);

/* Set the verdicts. The cost is linear in the number of keys. */
void retry_order_judge(struct retry_entry *v, unsigned n, retry_keys *keys);

/* Write the indexes of the entries to act on now into order[n], in the order of
 * sending, and return their number. Stop at one that is refused at once. */
unsigned retry_order_schedule(const struct retry_entry *v, unsigned n,
                              unsigned *order);

#endif
