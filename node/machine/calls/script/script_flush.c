/* script_flush.c - see script_flush.h. */
#include "node/machine/calls/script/script_flush.h"

#include "node/machine/calls/script/script_scan.h"
#include "proto/call/call_keys.h"

bool script_flush_is_allowed(const struct script_context *c)
{
    return eval_may(c->eval, USE_READ | USE_WRITE, slice_str(""));
}

void script_flush(struct script_context *c, const struct slice *words,
                  uint32_t n, struct buf *answer)
{
    bool all = call_word_is(words[0], "FLUSHALL");

    if (n > 2 || (n == 2 && !call_word_is(words[1], "ASYNC") &&
                  !call_word_is(words[1], "SYNC")))
        answer_text(answer, ANSWER_ERROR, slice_str("ERR syntax error"));
    else
        script_flush_step(c, all ? FLUSHDB_ALL : FLUSHDB_THIS, answer);
}

void script_flush_step(struct script_context *c, enum flushdb_kind kind,
                       struct buf *answer)
{
    if (!script_flush_is_allowed(c)) {
        c->denied |= USE_WRITE;
        answer_text(answer, ANSWER_ERROR, slice_str(script_context_no_right));
    } else if (c->read_only) {
        script_context_stop(c, STATUS_READONLY, NULL);
    } else if (c->guarded.token) {
        script_context_stop(c, STATUS_INVALID,
                            "ERR A flush cannot have a fencing token: nothing "
                            "was written");
    } else if (kind != FLUSHDB_THIS && !(c->eval->flags & EVAL_MAY_FLUSH_ALL)) {
        script_context_stop(c, STATUS_INVALID,
                            "ERR This client cannot run FLUSHALL in a script "
                            "or transaction. Use FLUSHDB: nothing was written");
    } else if (c->eval->flags & EVAL_BATCH || !(c->flush || c->may_cross)) {
        /* The sender of a batch then runs its steps one by one. */
        script_context_stop(c, STATUS_INVALID,
                            "ERR FLUSHDB requires a client that supports "
                            "transactions across groups: nothing was written");
    } else if (!c->flush) {
        script_context_stop(c, STATUS_CROSS_GROUP, NULL);
    } else {
        c->tried_write = c->guards.forgotten = true;
        c->n_calls++;
        c->flushed = MAX_OF(c->flushed, (unsigned)kind);
        if (kind == FLUSHDB_ALL) /* its sender holds the reply for a while */
            c->long_answer_max = 0;
        script_scan_end(c);
        c->flush(c);
        answer_ok(answer);
    }
}
