/* ignored_config.h - Redis settings that CONFIG SET accepts without effect.
 *
 * They tune Redis' own encodings, files, sockets and watchdogs. Programs set
 * them at startup, and that must not fail. If a value could mislead a program,
 * CONFIG GET reports what really holds, or nothing. Otherwise a node reports
 * the last value that was set, until it stops. A value that asks for behavior
 * that a node lacks is refused. Names ignore case. Any thread. */
#ifndef NODE_FRONT_REDIS_ADMIN_IGNORED_CONFIG_H
#define NODE_FRONT_REDIS_ADMIN_IGNORED_CONFIG_H

#include "proto/base/bytes.h"

/* Visits the names and values for CONFIG GET. */
void redis_ignored_config_list(void (*visit)(void *arg, const char *name,
                                             const char *value),
                               void *arg);
bool redis_ignored_config_has(struct slice name);

/* These need a name that redis_ignored_config_has(). The first returns a static
 * error if `value` is invalid, else NULL; the second needs a valid one. */
const char *redis_ignored_config_refusal(struct slice name, struct slice value);
void redis_ignored_config_set(struct slice name, struct slice value);

#endif
