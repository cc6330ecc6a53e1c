/* function.h - FCALL and FUNCTION as evaluations (eval.h).
 *
 * FCALL is a script that has a function's name in place of its source.
 * FUNCTION is a request to the library store, with the arguments as typed.
 *
 * Pure; any thread. */
#ifndef PROTO_CALL_FUNCTION_H
#define PROTO_CALL_FUNCTION_H

#include "proto/call/eval.h"

/* The subcommands that go to the library store. */
enum function_subcommand {
    FUNCTION_UNKNOWN,
    FUNCTION_LIST,
    FUNCTION_STATS,
    FUNCTION_DUMP,
    /* The following subcommands modify the store. */
    FUNCTION_LOAD,
    FUNCTION_RESTORE,
    FUNCTION_DELETE,
    FUNCTION_FLUSH,
};

/* Returns the subcommand of a decoded FUNCTION request. Returns UNKNOWN if
 * there is none, its arity is wrong, or it contradicts e->kind (read or
 * change), on which the required rights depend. */
enum function_subcommand function_subcommand_of(const struct eval *e);
/* Returns a static lowercase name. */
const char *function_subcommand_name(enum function_subcommand sub);

/* These two take the arguments after the command's name, and otherwise work
 * like eval_encode(). They return NULL, or a static error. */

/* FCALL and FCALL_RO; `n` is at least 2. */
MUST_CHECK const char *function_encode_call(const struct slice *words,
                                            uint32_t n, bool read_only,
                                            struct buf *value,
                                            struct operation *out);
/* FUNCTION; `n` is at least 1. */
MUST_CHECK const char *function_encode(const struct slice *words, uint32_t n,
                                       struct buf *value,
                                       struct operation *out);

/* Returns true if `o` is an FCALL, or a MULTI that contains an FCALL. */
bool function_is_called(const struct operation *o);

#endif
