/* call.h - commands that are sent to their group unparsed (proto/call/calls.h).
 *
 * Each is one operation, with the usual sessions, ordering and retries
 * (redis.h). */
#ifndef NODE_FRONT_REDIS_CALL_H
#define NODE_FRONT_REDIS_CALL_H

#include "node/front/redis/redis.h"
#include "node/front/redis/reply/answer.h"
#include "proto/call/calls.h"

/* The generic handler for commands that the group parses and executes itself:
 * those whose table row has a `call`. */
redis_start redis_call;
/* Converts the value of `r` to the command's reply. */
redis_answer redis_answer_call;

/* Handles a TOO_LARGE reply. Returns true if `cmd` is a cross-group XREAD whose
 * COUNT has now been lowered. Without this, a backlog would stop the reader
 * forever. */
bool redis_call_shorten(struct redis_cmd *cmd);

/* Returns `a` as the arguments of a call. The array is stored in `room`. */
struct call_words redis_call_words(const struct call_kind *kind,
                                   const struct redis_args *a,
                                   struct buf *room);
/* Like redis_call_words(), but uses the frontend's scratch buffer. The result
 * is valid until the next command starts. */
static inline struct call_words redis_words(const struct redis_cmd *cmd,
                                            const struct redis_args *a)
{
    return redis_call_words(cmd->what->call, a, &cmd->client->door->words);
}

/* If `error` is set, fails the newly started `cmd` with it and returns true. */
static inline bool redis_fails(struct redis_cmd *cmd, const char *error)
{
    if (error)
        redis_fail(cmd, error);
    return error != NULL;
}

/* Builds the operation for `a`. `o` borrows from `a`, and from the frontend
 * until redis_call_made(). Returns false if the call has no keys, and therefore
 * needs no group. */
bool redis_call_operation(struct redis *d, const struct call_kind *kind,
                          const struct redis_args *a, struct operation *o);
/* Like redis_call_operation(), but drops COPY's DB option if it names the
 * client's current database. */
bool redis_call_operation_of(struct redis_client *c,
                             const struct redis_command *what,
                             const struct redis_args *a, struct operation *o);
void redis_call_made(struct redis *d);
/* Returns an error if the call is too large to send, else NULL. */
const char *redis_call_too_large(const struct redis_client *c,
                                 const struct operation *o);
/* Returns the cluster's value limit, or the default without a cluster. */
struct value_limit redis_value_limit(const struct loop *l);
/* Like redis_call_too_large(), but exempts commands whose keys span groups,
 * which go to the transaction coordinator. */
const char *redis_cmd_too_large(const struct redis_cmd *cmd);

/* Runs a command, or a transaction without watched keys, locally against an
 * empty database, and appends the reply to `answer`. */
enum status redis_call_on_empty(const struct operation *o, struct buf *answer);

/* Like call_keys(), for any command with a valid arity. */
bool redis_each_key(const struct redis_command *what,
                    const struct redis_args *a, struct buf *room,
                    call_key *visit, void *arg);
/* Returns true if `first`, `last` and `step` cannot locate all the keys. */
bool redis_keys_move(const struct redis_command *what);

#endif
