/* function.h - FUNCTION. FCALL is a script: script.h.
 *
 * The library store parses and executes the subcommands
 * (proto/call/function.h). A change waits for its connection's earlier
 * commands, and later commands wait for it. */
#ifndef NODE_FRONT_REDIS_COMMANDS_FUNCTION_H
#define NODE_FRONT_REDIS_COMMANDS_FUNCTION_H

#include "node/front/redis/redis.h"

/* Handles HELP and unknown subcommands. */
redis_start redis_function;
/* Handles the subcommands that the library store executes. Even those that read
 * have REDIS_WRITE, because they are sent like scripts, in a write session. */
redis_start redis_function_store;

bool redis_is_fcall(const struct redis_command *what);

/* Call before MULTI queues a command. Returns an error for an FCALL queued
 * after a library change, because EXEC would run the FCALL before that change;
 * else NULL. */
const char *redis_function_queue(struct redis_client *c,
                                 const struct redis_command *what);

#endif
