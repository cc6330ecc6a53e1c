/* rdb_load.h - `load` for the RDB files of Redis and Valkey.
 *
 * A string is written with SET, and a collection with RESTORE. A large
 * collection takes several commands; all but the first have APPEND. Each
 * carries the key's deadline. */
#ifndef CLIENT_CLI_DUMP_RDB_RDB_LOAD_H
#define CLIENT_CLI_DUMP_RDB_RDB_LOAD_H

#include "client/cli/dump/loader/loader.h"

/* Loads the input of `out`, of which nothing may have been consumed. The caller
 * closes the loader and the input. Returns the exit code. */
int rdb_load(struct loader *out);

/* Returns true for an RDB file that is truncated within its header. An empty or
 * nearly empty file is recognized by its name. */
bool rdb_is_cut_short(const char *path, const struct text_in *text);

#endif
