/* rights.h - what a Redis command needs, before anything of it is done.
 *
 * The guard looks at each operation again; asking first keeps a command of many
 * keys from being done in part, and covers those that ask no shard. A command
 * that is not named in rights.c is for admins. */
#ifndef NODE_FRONT_REDIS_ADMIN_RIGHTS_H
#define NODE_FRONT_REDIS_ADMIN_RIGHTS_H

#include "node/front/redis/redis.h"

/* What `h` lacks for the command `a`, whose arity fits, in this keyspace
 * (proto/auth/rights.h). `*key`: the argument that it is about; 0: none. */
enum lack redis_lack(const struct holder *h, uint64_t keyspace,
                     const struct redis_command *what,
                     const struct redis_args *a, uint32_t *key);
/* Has somebody decided about it? For the test of the table. */
bool redis_has_rule(const struct redis_command *what);

#endif
