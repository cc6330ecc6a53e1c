/* slowlog.h - SLOWLOG, COMMANDLOG, and the slow log's settings in CONFIG. */
#ifndef NODE_FRONT_REDIS_STATS_SLOWLOG_H
#define NODE_FRONT_REDIS_STATS_SLOWLOG_H

#include "node/front/redis/redis.h"

redis_now redis_slowlog, redis_commandlog;

/* Visit the settings' names and values. */
void redis_slowlog_settings(struct node *n,
                            void (*visit)(void *arg, const char *name,
                                          const char *value),
                            void *arg);
bool redis_slowlog_is_setting(struct slice name);
/* Returns a static error if `value` is invalid for this setting, else NULL. */
const char *redis_slowlog_refusal(struct slice name, struct slice value);
/* Applies a slow log setting, and ignores any other name. */
void redis_slowlog_set(struct node *n, struct slice name, struct slice value);

#endif
