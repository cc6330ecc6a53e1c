/* call_keys.h - the keys that an operation made of calls names.
 *
 * For who keeps a sender's operations in order: a call comes out differently
 * by the keys that it only reads, too. Pure; any thread. */
#ifndef PROTO_CALL_CALL_KEYS_H
#define PROTO_CALL_CALL_KEYS_H

#include "proto/op/operation.h"

struct call_words;

static inline bool operation_has_calls(enum op op)
{
    return op == OP_CALL || op == OP_LOOK || op == OP_EXEC;
}

/* Visit those of a CALL, a LOOK or an EXEC (its checks, too) that
 * operation_check() likes; some may come twice. False: a visit was the last. */
bool operation_named_keys(const struct operation *o, operation_key *visit,
                          void *arg);
/* Is it, or does it contain, a call for which call_reads_any() holds? */
bool operation_reads_any(const struct operation *o);
/* Does it only read its keys, even if it is BITFIELD, SORT or GEORADIUS? */
bool call_only_reads(const struct call_words *w);

#endif
