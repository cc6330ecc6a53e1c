/* call_plan.h - a client asks a node how to run a Redis command that blocks, or
 * that its own table lacks.
 *
 * The request is an OP_LOOK with the call number 0, which any node answers by
 * itself. Its value has the command's name and arguments, each as u32 size |
 * bytes, and cut to one byte more than a key may have. The reply is INVALID, or
 * has this value, to which later releases may append:
 *
 *   u8 op | u32 call | u32 key | u8 wait | u8 type | u32 first | u32 n |
 *   u32 takes | u64 consumer group | u64 timeout
 *
 * Nothing is executed. The client then sends an ordinary call (calls.h), so
 * routing, rights, levels and sessions work as for any other.
 *
 * Pure; any thread. */
#ifndef PROTO_CALL_CALL_PLAN_H
#define PROTO_CALL_CALL_PLAN_H

#include "proto/op/await.h"

/* Indexes count the command's name as 0. */
struct call_plan {
    enum op op;    /* OP_CALL or OP_LOOK */
    uint32_t call; /* the operation's `argument`, without a seed */
    uint32_t key;  /* index of the routing key */
    /* After a null answer, the command waits like this for the `n` keys from
     * index `first`. 0: it does not block. With AWAIT_CHANGE, `n` stream IDs
     * follow the keys. */
    enum await_kind wait;
    uint8_t type;
    uint32_t first, n, takes;
    uint64_t consumer_group;
    uint64_t timeout_ms; /* 0: none */
};

static inline bool call_plan_is_request(const struct operation *o)
{
    return o->op == OP_LOOK && !o->argument && !o->flags;
}

/* Returns the request, which borrows from `value`. */
struct operation call_plan_request(const struct slice *words, uint32_t n,
                                   struct buf *value);

void call_plan_encode(const struct call_plan *p, struct buf *out);
/* Decodes the plan of a command with `n_words` arguments, including its name.
 * Fails with BAD_MESSAGE, also if an index is out of range. */
enum status call_plan_decode(struct slice value, uint32_t n_words,
                             struct call_plan *out);

#endif
