/* database.h - the numbers of databases, and the keyspaces behind them.
 *
 * An HTTP request can also name a keyspace that SELECT cannot reach. Its number
 * is REDIS_DATABASES plus its id. Such a database is never created on demand,
 * and has no messages or tracking. */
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

/* The name of a database's keyspace; empty: the default one. The first is only
 * for numbers below REDIS_DATABASES. */
struct slice redis_keyspace(unsigned database, char *text);
struct slice redis_keyspace_in(const struct loop *l, unsigned database,
                               char *text);
/* The reverse. False: there is no such keyspace. */
bool redis_database_named(const struct loop *l, struct slice name,
                          unsigned *database);

/* A key's slot in a database, as far as this node's map tells. */
uint16_t redis_slot(const struct loop *l, unsigned database, struct slice key);
/* The group that has all keys of the database; 0: they are spread, or it has
 * none yet. */
uint32_t redis_home(const struct loop *l, unsigned database);
/* May its keys be in several groups? Are MSET, DEL and MGET atomic in it? */
bool redis_is_spread(const struct loop *l, unsigned database);
bool redis_is_atomic(const struct loop *l, unsigned database);
/* Its maxmemory-policy; `*bytes`: its maxmemory. */
const char *redis_maxmemory(const struct redis_client *c, uint64_t *bytes);
/* The slot by which an operation is routed. */
uint16_t redis_route(const struct loop *l, unsigned database,
                     const struct operation *o);
/* Are keys of the database in this group; if `told`, such as this client is
 * told of? (redis_tells(): only database 0 is a cluster's.) */
bool redis_has(const struct redis_client *c, unsigned database,
               const struct map_group *g, bool told);
/* May something be written there? UNAVAILABLE: soon, it is being made;
 * WRONG_VERSION: not before all nodes are upgraded. */
enum status redis_database_ready(struct redis_client *c, unsigned database);
/* The same for a write of who has logged in; DENIED: he may not make it. */
enum status redis_database_for(struct redis_cmd *cmd,
                               const struct operation *o);
void redis_database_made(struct redis *d, uint64_t database,
                         const struct operation_reply *r);

#endif
