/* call_check.h - what all who pass a CALL, LOOK or EXEC on have to know of it.
 *
 * Pure; any thread. */
#ifndef PROTO_CALL_CALL_CHECK_H
#define PROTO_CALL_CALL_CHECK_H

#include "proto/op/operation.h"

/* The rules of these operations, for operation_check(): the call is known, its
 * words are whole and as many as it takes, each key is one, `key` is the first.
 * WRONG_VERSION, BAD_MESSAGE, INVALID, KEY_EMPTY, KEY_TOO_LARGE, TOO_LARGE */
MUST_CHECK enum status call_check(const struct operation *o, const char **why);

/* May a CALL or LOOK take long, however little it reads? Not for a loop, where
 * there is a choice. */
bool call_may_be_long(const struct operation *o);

/* May this operation, of any kind, add data? Such a one is refused while the
 * disk is nearly full. */
bool operation_adds(const struct operation *o);

/* Does this call drain a stream? A command that writes with no other calls may
 * exceed its keyspace's limit of bytes, up to KEYSPACE_OVERDRAFT_BYTES. */
bool call_drains(unsigned number);

/* As call_check(), of a call that a coordinator has made, which may be
 * internal. */
MUST_CHECK enum status call_check_logged(const struct operation *o,
                                         const char **why);

/* The feature level that a CALL, LOOK, EXEC or EVAL needs. The commands of a
 * script are checked when it runs. */
unsigned call_level(const struct operation *o);

#endif
