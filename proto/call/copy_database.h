/* copy_database.h - COPY's DB option.
 *
 * A call does not know its database's number, and refuses any DB option. Its
 * sender therefore drops one that names the current database.
 *
 * Pure; any thread. */
#ifndef PROTO_CALL_COPY_DATABASE_H
#define PROTO_CALL_COPY_DATABASE_H

#include "proto/call/calls.h"

enum { COPY_DATABASES = 16, COPY_PLAIN_WORDS = 4 };

/* Returns the number of the Redis database that is the keyspace of this name
 * (empty: the default one), or COPY_DATABASES if there is none. */
unsigned copy_database_of(const char *keyspace);

/* If `w` is a valid COPY whose DB option names `database`, replaces it with the
 * same call without the option, whose arguments are in `room`. */
void copy_database_drop(struct call_words *w, unsigned database,
                        struct slice room[COPY_PLAIN_WORDS]);

#endif
