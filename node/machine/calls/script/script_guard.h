/* script_guard.h - guards (proto/op/guard.h) in a script's context.
 *
 * Their records are read and written on the scratch host, so that later steps
 * and tasks see them. Each write also becomes an ITEM (proto/call/exec.h),
 * which the run logs with the task's calls.
 *
 * A token is checked before each writing call, and stops the context with
 * FENCED. If the guard's steps have written by then, the whole task is undone,
 * and starts again without them. Pure. */
#ifndef NODE_MACHINE_CALLS_SCRIPT_SCRIPT_GUARD_H
#define NODE_MACHINE_CALLS_SCRIPT_SCRIPT_GUARD_H

#include "node/machine/calls/script/script_context.h"
#include "proto/op/guard.h"

/* A longer reply counts as added data, which a nearly full disk refuses. */
enum { GUARD_FREE_BYTES = 256 };

/* Precedes each task. */
void script_guard_reset(struct script_context *c, const struct operation *task);
void script_guard_release(struct script_context *c);

/* Returns true if the write with the flags of `guard` is to run. Otherwise the
 * context has stopped, or `reply` is the kept one or REUSED. It borrows until
 * the scratch host's next call. */
bool script_guard_begin(struct script_context *c, const struct operation *guard,
                        struct operation_reply *reply);
/* Follows that write, and keeps its `reply`, whose value is `answer` from `at`
 * on. Turns a stop with FENCED into that reply. */
void script_guard_end(struct script_context *c, const struct operation *guard,
                      struct operation_reply *reply, struct buf *answer,
                      size_t at);

/* Presents the current token for the keys that a call may write. Returns false
 * if the context has stopped. */
bool script_guard_call(struct script_context *c, const struct call_words *w);

/* Returns true if the call that has just run has written. Under ONCE_IF_CHANGED
 * it undoes an empty XREADGROUP, whose note of the time would wake its
 * sender. */
static inline bool script_guard_wrote(struct script_context *c,
                                      const struct call_words *w,
                                      size_t answer_size)
{
    if (c->guarded.polls && w->kind->number == CALL_XREADGROUP &&
        answer_size == 1)
        scratch_host_rollback(c->scratch);
    return scratch_host_wrote(c->scratch);
}

/* Runs a guard step and the steps that it covers, which it reads from `steps`,
 * and appends their answers. */
void script_guard_step(struct script_context *c, const struct operation *guard,
                       struct reader *steps, struct buf *answer);
/* Follows a MULTI's steps. Returns true if it has undone them, and they must
 * run again. */
bool script_guard_restart(struct script_context *c);

/* Returns true if one guard covers the whole MULTI, and its ID has a record.
 * Its watched keys then do not matter: the first attempt may have changed
 * them. */
bool script_guard_is_known(struct script_context *c, const struct eval *multi);

#endif
