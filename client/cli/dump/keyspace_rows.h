/* keyspace_rows.h - the rows that describe keyspaces in a dump of all
 * keyspaces. Each holds the settings of one keyspace and precedes its keys.
 *
 *   {"keyspace":"carts","keys_max":"1000","multi_key":"atomic"}
 *
 * A missing field means that the setting is unset. The rows of the keys have
 * the same "keyspace" field, except in "default", where they have none.
 * Pure. */
#ifndef CLIENT_CLI_DUMP_KEYSPACE_ROWS_H
#define CLIENT_CLI_DUMP_KEYSPACE_ROWS_H

#include <stdio.h>

#include "client/cli/file/fields.h"
#include "client/coatcheck.h"
#include "proto/limits.h"

/* Writes one row and a newline. `k` comes from coat_keyspaces_wait(). */
void keyspace_row_write(FILE *f, const char *name,
                        const struct coat_keyspace *k, uint64_t stream_ms);

/* Returns true if the row has a keyspace but no key. */
bool keyspace_row_is(const struct fields *f);
/* Parses the row into arguments for coat_keyspace_create() and
 * coat_keyspace_set_stream(). Returns NULL, or a static error message. */
const char *keyspace_row_read(const struct fields *f,
                              char name[KEYSPACE_NAME_MAX + 1],
                              struct coat_keyspace *k, uint64_t *stream_ms);

/* Create the row's keyspace with these settings, or alter it, and wait. */
typedef enum coat_status keyspace_row_send(void *user, bool alter,
                                           const struct coat_keyspace *k);
/* Creates the keyspace of a parsed row through `send`, and returns the status
 * of the last request. COAT_EXISTS means that it exists with other settings.
 * Sets `*note` to NULL or to a static message for the user. */
enum coat_status keyspace_row_apply(const char *name, struct coat_keyspace k,
                                    keyspace_row_send *send, void *user,
                                    const char **note);

#endif
