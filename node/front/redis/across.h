/* across.h - commands that go to their keyspace's coordinator
 * (proto/op/round.h): their keys are in several groups, or they are too large
 * for one log entry. Such a command has `crosses` set.
 *
 * That is usually known from its arguments. Otherwise its group answers
 * CROSS_GROUP, and it is sent again under a new session.
 *
 * The coordinator keeps a client's commands in order, and so does each group.
 * Between the two there is no order. So commands of both kinds are never in
 * flight together: see pipeline/launch.c, and retry_order.h. When a command
 * changes its route, no other begins until all under way are done. */
#ifndef NODE_FRONT_REDIS_ACROSS_H
#define NODE_FRONT_REDIS_ACROSS_H

#include "node/front/redis/redis.h"

/* Do all nodes know coordinators, as far as this one's map tells? */
bool redis_has_rounds(const struct loop *l);

/* The groups of some keys of a client's database. Zeroed: no keys yet. */
struct redis_spread {
    uint32_t group;
    bool several;
};

void redis_spread_add(const struct redis_client *c, struct redis_spread *s,
                      struct slice key);
/* Add the keys of a command whose arity fits. */
void redis_spread_add_all(const struct redis_client *c, struct redis_spread *s,
                          const struct redis_command *what,
                          const struct redis_args *a);

/* Does this command, which is about to begin, need the coordinator? */
bool redis_crosses(const struct redis_client *c,
                   const struct redis_command *what,
                   const struct redis_args *a);

/* Give an operation of `cmd` the flags that say where it may run. */
void redis_mark_route(const struct redis_cmd *cmd, struct operation *o);

/* Could the coordinator run the part that its group has refused so? */
bool redis_may_escalate(struct redis_cmd *cmd, uint32_t part, enum status why);
/* It goes there from now on. It was not executed, and never will be under the
 * session that it had. */
void redis_escalate(struct redis_cmd *cmd, uint32_t part);

/* Scripts that were refused behind one that crosses probably cross, too. If
 * each found that out by itself, a pipeline would be refused once per
 * script. */
void redis_escalate_followers(struct redis_client *c);

#endif
