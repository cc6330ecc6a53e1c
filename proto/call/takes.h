/* takes.h - writes that take something: their reply has data that they remove,
 * replace or reserve, so giving up on it loses that data.
 *
 * Pure; any thread. */
#ifndef PROTO_CALL_TAKES_H
#define PROTO_CALL_TAKES_H

#include "proto/op/operation.h"

/* How long such a write is awaited once it may have been executed. That is as
 * long as a session can make its group keep the reply (proto/identity.h). */
enum { TAKE_WAIT_MS = SESSION_AHEAD_MAX_MS - 60000 };

/* Returns true for a pop, move or claim, a write that returns the value that it
 * replaces or deletes, and a transaction with one of these. A call of a newer
 * release counts too, and with `scripts` a script that may write. */
bool operation_takes(const struct operation *o, bool scripts);

#endif
