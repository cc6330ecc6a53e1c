/* ignored_config.h - Redis settings that only control Redis's memory layout.
 *
 * Programs set them at startup, and that must not fail. They have no effect
 * here. A node reports the last value that was set, until it stops. Any
 * thread. */
#ifndef NODE_FRONT_REDIS_ADMIN_IGNORED_CONFIG_H
#define NODE_FRONT_REDIS_ADMIN_IGNORED_CONFIG_H

#include "proto/base/bytes.h"

/* They are numbered from 0; some have two names. NULL: there are no more. */
const char *redis_ignored_config_name(unsigned i);
/* Its case does not count. False: it is none of them. */
bool redis_ignored_config_find(struct slice name, unsigned *i);
int64_t redis_ignored_config_get(unsigned i);
void redis_ignored_config_set(unsigned i, int64_t value);
/* An integer, maybe with one of Redis' units of bytes behind it. */
bool redis_ignored_config_parse(struct slice text, int64_t *out);

#endif
