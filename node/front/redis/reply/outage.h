/* outage.h - the errors of an outage, as a particular client gets them.
 *
 * Clients of a single server get LOADING in place of CLUSTERDOWN and TRYAGAIN,
 * except with `redis-outage-error: clusterdown`. */
#ifndef NODE_FRONT_REDIS_REPLY_OUTAGE_H
#define NODE_FRONT_REDIS_REPLY_OUTAGE_H

#include "node/front/redis/redis.h"

/* Returns true if `why` becomes CLUSTERDOWN, TRYAGAIN or UNKNOWN. */
bool redis_is_outage(enum status why);
/* Returns true if the client gets LOADING in an outage. */
bool redis_outage_is_loading(const struct redis_client *c);
/* Like redis_status_error(), for the client's command `what`. */
void redis_outage_error(const struct redis_client *c,
                        const struct redis_command *what, struct buf *out,
                        enum status why);
/* Like redis_say_error(), with CLUSTERDOWN or LOADING before `reason`. */
bool redis_outage_refuse(struct redis_client *c, const char *reason);

#endif
