/* absence.h - has a key that is absent been absent all the time?
 *
 * An absent key has no version, so two reads that find nothing do not show that
 * it was not set and removed between them. A leader therefore numbers the
 * removals that it applies (node/core/txn/removals.h). A TOKEN is such a number
 * together with a random name of the leader's event loop, and is never 0.
 *
 * If a GET with OPERATION_ABSENCE ends with NOT_FOUND, the reply's `argument`
 * is the current token, and `expire_at` is one that is not before the key's
 * last removal. In a check of an EXEC (exec.h), version 0 with a token as the
 * deadline means "absent ever since".
 *
 * The answer errs only towards "no": after a change of leader, or when very
 * many other keys were removed. Pure. */
#ifndef PROTO_OP_ABSENCE_H
#define PROTO_OP_ABSENCE_H

#include "proto/op/operation.h"

enum { ABSENCE_NUMBER_BITS = 40 };

/* Was the key's last removal no later than the token `since`? */
static inline bool absence_holds(uint64_t since, uint64_t removed)
{
    return since >> ABSENCE_NUMBER_BITS == removed >> ABSENCE_NUMBER_BITS &&
           removed <= since;
}

/* What a GET has found of a key, as a check has it. */
struct key_state {
    uint64_t version, deadline;
};

/* `r` is OK or NOT_FOUND. */
static inline struct key_state key_state_of(const struct operation_reply *r)
{
    return r->status == STATUS_OK
               ? (struct key_state){r->version, r->expire_at}
               : (struct key_state){0, r->argument};
}

/* Does the later reply `r` show that the key has not changed? */
static inline bool key_state_holds(struct key_state was,
                                   const struct operation_reply *r)
{
    if (r->status == STATUS_OK)
        return was.version == r->version && was.deadline == r->expire_at;
    return !was.version &&
           (!was.deadline || absence_holds(was.deadline, r->expire_at));
}

#endif
