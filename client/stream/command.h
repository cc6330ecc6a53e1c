/* command.h - runs a Redis command by the plan that a node supplies
 * (proto/call/call_plan.h): one that blocks, or that our table lacks.
 *
 * A blocking command alternates between ATTEMPTS, which are ordinary calls that
 * do not block, and WAITS, one long poll for each key (proto/op/await.h). Only
 * an attempt takes an element, and its session makes it execute once. A wait
 * changes nothing, so it can be lost or repeated.
 *
 * Invariants: a command never ends while an attempt is outstanding. It answers
 * null only after a recent attempt has found nothing (AWAIT_FRESH_MS). */
#ifndef CLIENT_STREAM_COMMAND_H
#define CLIENT_STREAM_COMMAND_H

#include "client/operate.h"

enum { COMMAND_ANSWER_MAX = 1 << 30 }; /* documented in coatcheck_run.h */

struct command_request {
    const struct slice *words; /* copied */
    uint32_t n;
    uint64_t fence; /* 0: none */
};

/* Makes a call present `fence`, unless that is 0 or the call only reads. */
static inline void command_fence(struct operation *o, uint64_t fence)
{
    if (fence && o->op == OP_CALL) {
        o->flags |= OPERATION_IF_FENCE;
        o->fence = fence;
    }
}

/* Checks a caller's command, and gives an array that borrows its words, or
 * NULL. May set `*why`. Defined in run.c. */
enum status command_words(const struct coat_bytes *words, size_t n,
                          struct slice **out, const char **why);

/* Submits the command, like coat_run(). */
enum coat_status command_submit(struct coat_client *c,
                                const struct command_request *q,
                                const struct coat_call *how,
                                coat_on_reply *on_reply, void *user);

#endif
