/* database.h - maps Redis database numbers to keyspaces.
 *
 * An HTTP request can also name a keyspace that SELECT cannot reach. Its number
 * is REDIS_DATABASES plus its ID. Such a database is never created on demand,
 * and supports neither keyspace notifications nor tracking. */
#ifndef NODE_FRONT_REDIS_DATABASE_H
#define NODE_FRONT_REDIS_DATABASE_H

#include "proto/limits.h"
#include "proto/op/operation.h"

struct loop;
struct map_group;
struct redis;
struct redis_client;
struct redis_cmd;

enum { REDIS_KEYSPACE_SIZE = KEYSPACE_NAME_MAX + 1 };

/* These return the name of a database's keyspace, which is empty for the
 * default keyspace. redis_keyspace() accepts only numbers below
 * REDIS_DATABASES. */
struct slice redis_keyspace(unsigned database, char *text);
struct slice redis_keyspace_in(const struct loop *l, unsigned database,
                               char *text);
/* Finds the database number for a keyspace name. Returns false if there is no
 * such keyspace. */
bool redis_database_named(const struct loop *l, struct slice name,
                          unsigned *database);

/* Returns a key's slot in a database, according to this node's map. */
uint16_t redis_slot(const struct loop *l, unsigned database, struct slice key);
/* Returns the group that holds all keys of the database, or 0 if they are
 * spread over groups or the database does not exist yet. */
uint32_t redis_home(const struct loop *l, unsigned database);
/* A database is spread if its keys may be in several groups, and atomic if
 * MSET, DEL and MGET are atomic in it. */
bool redis_is_spread(const struct loop *l, unsigned database);
bool redis_is_atomic(const struct loop *l, unsigned database);
/* Returns the maxmemory-policy of the client's database, and sets `*bytes` to
 * its maxmemory. */
const char *redis_maxmemory(const struct redis_client *c, uint64_t *bytes);
/* The slot by which an operation is routed. */
uint16_t redis_route(const struct loop *l, unsigned database,
                     const struct operation *o);
/* Returns true if the database refuses writes above a limit. */
bool redis_has_quota(const struct loop *l, unsigned database);
/* Returns true if `g` may hold keys of the database. With `visible`, the group
 * must also be visible to the client (redis_sees_group()). */
bool redis_has(const struct redis_client *c, unsigned database,
               const struct map_group *g, bool visible);
/* Returns OK if the database exists. Otherwise starts to create it and returns
 * UNAVAILABLE, or READONLY if the cluster is no primary. */
enum status redis_database_ready(struct redis_client *c, unsigned database);
/* Like redis_database_ready(), but returns DENIED if the user's rights for the
 * write `o` do not allow creating the database. */
enum status redis_database_for(struct redis_cmd *cmd,
                               const struct operation *o);
void redis_database_created(struct redis *d, uint64_t database,
                            const struct operation_reply *r);

#endif
