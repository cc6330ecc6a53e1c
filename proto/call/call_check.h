/* call_check.h - validates and classifies the operations that carry Redis
 * commands: CALL (may write), LOOK (read-only) and EXEC (a transaction).
 *
 * Pure; any thread. */
#ifndef PROTO_CALL_CALL_CHECK_H
#define PROTO_CALL_CALL_CHECK_H

#include "proto/op/operation.h"

/* Validates an operation that carries Redis commands, for operation_check().
 * The command must be known, its arguments complete and of valid arity, all
 * keys valid, and o->key the first key. Fails with WRONG_VERSION, BAD_MESSAGE,
 * INVALID, KEY_EMPTY, KEY_TOO_LARGE or TOO_LARGE. */
enum status call_check(const struct operation *o, const char **why);

/* Returns true if a Redis command may be slow even on little data. Such a
 * command should run off the event loop if possible. */
bool call_may_be_long(const struct operation *o);

/* Returns true if `o`, of any kind, may add data. Such operations are refused
 * while the disk is nearly full. */
bool operation_adds(const struct operation *o);

/* Returns true for a TRANSACT whose lists have Redis commands. Only a
 * coordinator runs one, so it must have OPERATION_ANY_GROUP. */
bool transaction_has_calls(const struct operation *o);

/* Returns true if the Redis command consumes or trims a stream. A request whose
 * writes are all of this kind may exceed its keyspace's byte limit by
 * KEYSPACE_OVERDRAFT_BYTES. */
bool call_drains(unsigned number);

/* Like call_check(), but also accepts the internal commands that transactions
 * across groups use. */
enum status call_check_logged(const struct operation *o, const char **why);

#endif
