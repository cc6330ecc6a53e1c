/* rights.h - checks the rights for a Redis command before it starts.
 *
 * Each operation is authorized again when it is sent. The early check keeps a
 * multi-key command from being partly executed, and covers commands that send
 * no operation. A command's row names the right that it requires. */
#ifndef NODE_FRONT_REDIS_ADMIN_RIGHTS_H
#define NODE_FRONT_REDIS_ADMIN_RIGHTS_H

#include "node/front/redis/redis.h"

/* Returns the right that `h` lacks to run command `a` in this keyspace
 * (proto/auth/rights.h). The arity must be valid. Sets `*key` to the index of
 * the denied argument, or to 0. */
enum lack redis_lack(const struct holder *h, uint64_t keyspace,
                     const struct redis_command *what,
                     const struct redis_args *a, uint32_t *key);
/* Returns the static name of the command or subcommand if a command rule of `h`
 * denies it, else NULL. redis_lack() includes this check. */
const char *redis_denied(const struct holder *h,
                         const struct redis_command *what,
                         const struct redis_args *a);
/* Audits the denial of the command `name`, and returns its error in `text`. */
const char *redis_deny(struct redis_client *c, const char *name, char *text,
                       size_t size);
/* Checks the command rules again before an attempt of a command on keys, which
 * may have waited since they changed. The user must have denials. */
enum status redis_recheck(struct redis_cmd *cmd);
/* Checks the client's blocked command, subscriptions, MONITOR and tracking like
 * new commands, and ends those that are refused. May disconnect the client. */
void redis_recheck_client(struct redis_client *c);
/* Audits the command if it is FLUSHDB or FLUSHALL. */
void redis_audit_flush(const struct redis_client *c,
                       const struct redis_command *what, bool allowed);

#endif
