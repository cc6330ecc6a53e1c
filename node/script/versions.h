/* versions.h - the versions of Redis and Valkey that clients and scripts see.
 *
 * Programs choose their commands by them. Valkey reports Redis 7.2.4 beside its
 * own version. */
#ifndef NODE_SCRIPT_VERSIONS_H
#define NODE_SCRIPT_VERSIONS_H

#define REDIS_VERSION "7.2.4"
#define VALKEY_VERSION "9.0.0"
enum { REDIS_VERSION_NUM = 0x070204, VALKEY_VERSION_NUM = 0x090000 };

#endif
