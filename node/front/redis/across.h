/* across.h - commands that run on their keyspace's coordinator
 * (proto/op/round.h), because their keys are in several groups or they are too
 * large for one log entry. Such a command has `crosses` set.
 *
 * The arguments usually reveal this. Otherwise the group replies CROSS_GROUP,
 * and the command is resent under a new session.
 *
 * The coordinator and each group keep a client's commands in order, but there
 * is no order between the two routes. Commands of both kinds are therefore
 * never in flight together (pipeline/launch.c, retry_order.h). After a command
 * changes its route, no new command starts until all in flight have
 * finished. */
#ifndef NODE_FRONT_REDIS_ACROSS_H
#define NODE_FRONT_REDIS_ACROSS_H

#include "node/front/redis/redis.h"

/* Records whether a set of keys spans several groups, or a slot move is about
 * to separate them. Zeroed, the set is empty. */
struct redis_spread {
    uint32_t group;
    uint64_t move; /* the ID of the keys' slot move, or 0 */
    bool several;
};

void redis_spread_add(const struct redis_client *c, struct redis_spread *s,
                      struct slice key);
/* Adds a command's keys to `s`. The command's arity must be valid. */
void redis_spread_add_all(const struct redis_client *c, struct redis_spread *s,
                          const struct redis_command *what,
                          const struct redis_args *a);

/* Returns true if a new command needs the transaction coordinator, because it
 * spans groups or is too large for one. */
bool redis_crosses(const struct redis_client *c,
                   const struct redis_command *what,
                   const struct redis_args *a);

/* Sets the routing flags of `o`, which is an operation of `cmd`. */
void redis_mark_route(const struct redis_cmd *cmd, struct operation *o);

/* Returns true if the transaction coordinator could run operation `part` of
 * `cmd`, which its group has refused with status `why`. */
bool redis_may_escalate(struct redis_cmd *cmd, uint32_t part, enum status why);
/* Reroutes `cmd` to the transaction coordinator. Its operation `part` must not
 * have been executed, and must be unable to execute under its old session. */
void redis_escalate(struct redis_cmd *cmd, uint32_t part);

/* Reroutes the refused scripts that follow a cross-group command, because they
 * probably span groups too. Otherwise a pipeline would be refused once per
 * script. */
void redis_escalate_followers(struct redis_client *c);

#endif
