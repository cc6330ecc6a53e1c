/* flushdb.h - the operation that empties a keyspace.
 *
 * It is a DELETE without a key, and never a request by itself. As a step of a
 * MULTI (proto/call/eval.h) it is FLUSHDB or FLUSHALL. In a COMMIT (round.h) it
 * has a chunk of its own, which the participant's leader replaces with pages or
 * a range. See "Flushes" in docs/internals/transactions.md. Pure. */
#ifndef PROTO_OP_FLUSHDB_H
#define PROTO_OP_FLUSHDB_H

#include "proto/op/operation.h"

enum flushdb_kind {
    FLUSHDB_NONE,
    /* Steps. A successful transaction's reply has the highest that it ran as
     * its `expire_at`, and with THIS its keyspace in the upper half. After ALL,
     * the sender empties the other databases. */
    FLUSHDB_THIS,
    FLUSHDB_ALL,
    /* Only in a participant's log: */
    FLUSHDB_PAGE,      /* DELs follow, and the chunk stays due */
    FLUSHDB_LAST_PAGE, /* the last DELs follow */
    FLUSHDB_RANGE,     /* delete all keys at once */
    /* What FLUSHALL sends to each database, as the only step of a MULTI without
     * EVAL_FIRST. Only a PART is a write. See node/core/txn/flushall.c. */
    FLUSHDB_HOLD,    /* lock all slots, and reply */
    FLUSHDB_PART,    /* flush, under the locks of the sender's HOLD if any */
    FLUSHDB_RELEASE, /* end the sender's HOLD, or the wait after its ALL */
};

enum { FLUSHDB_HOLD_MS = 1000 }; /* after that, a HOLD ends by itself */

static inline struct operation flushdb_operation(enum flushdb_kind kind)
{
    /* The lower half stays 0, which is no call's number. */
    return (struct operation){.op = OP_DELETE,
                              .argument = (uint64_t)kind << 32};
}

static inline enum flushdb_kind flushdb_kind_of(const struct operation *o)
{
    if (o->op != OP_DELETE || o->flags || o->key.size || o->value.size ||
        (uint32_t)o->argument || o->argument >> 32 > FLUSHDB_RELEASE)
        return FLUSHDB_NONE;
    return (enum flushdb_kind)(o->argument >> 32);
}

static inline bool flushdb_is_step(const struct operation *o)
{
    enum flushdb_kind kind = flushdb_kind_of(o);

    return kind == FLUSHDB_THIS || kind == FLUSHDB_ALL || kind >= FLUSHDB_HOLD;
}

/* Returns the kind of the first of a COMMIT's encoded operations. */
static inline enum flushdb_kind flushdb_kind_in(struct slice operations)
{
    struct reader r = reader_of(operations);
    struct operation o;

    return operation_decode(&r, &o) == STATUS_OK ? flushdb_kind_of(&o)
                                                 : FLUSHDB_NONE;
}

#endif
