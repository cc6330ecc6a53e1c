/* versions.h - the versions of Redis and Valkey that clients and scripts see.
 *
 * Programs choose their commands by them. Valkey reports Redis 7.2.4 beside its
 * own version. Until all nodes can serve what these imply, every node reports
 * what the previous release did. */
#ifndef NODE_SCRIPT_VERSIONS_H
#define NODE_SCRIPT_VERSIONS_H

#include "proto/op/operation.h"

#define VALKEY_VERSION "9.0.0"
enum { VALKEY_VERSION_NUM = 0x090000 };

struct redis_version {
    const char *text;
    int number;
    bool is_valkey; /* INFO reports VALKEY_VERSION too */
};

/* Returns the version for a feature level, where 0 means the latest. */
static inline struct redis_version redis_version_at(unsigned level)
{
    return level && level < SINCE_9
               ? (struct redis_version){"7.0.15", 0x07000f, false}
               : (struct redis_version){"7.2.4", 0x070204, true};
}

#endif
