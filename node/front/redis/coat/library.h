/* library.h - commands that the client library executes.
 *
 * Such a command runs alone (REDIS_ALONE), and is a blocking command to the
 * rest of the frontend: see struct redis_waiter in commands/block.h. */
#ifndef NODE_FRONT_REDIS_COAT_LIBRARY_H
#define NODE_FRONT_REDIS_COAT_LIBRARY_H

#include "node/front/pool.h"
#include "node/front/redis/commands/block.h"

/* Returns a client with the login of `cmd`, which the caller must give to
 * pool_release(). Its keyspace is the command's database, but a client for
 * `streams` has none. Never fails: the connections bound the pool. */
struct kv_client *redis_library(struct redis_cmd *cmd, bool streams);
/* Replies with the error for a status of the library. */
void redis_library_fail(struct redis_cmd *cmd, enum coat_status st,
                        const char *detail);
void redis_library_tick(struct redis *d);

#endif
