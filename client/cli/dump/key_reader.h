/* key_reader.h - reads one key of a dump through a session. Blocking. */
#ifndef CLIENT_CLI_DUMP_KEY_READER_H
#define CLIENT_CLI_DUMP_KEY_READER_H

#include "client/cli/dump/collection_rows.h"
#include "client/cli/kv/keys.h"

/* Calls collection_rows_write() with the callbacks for `k`. Prints any error,
 * and returns an exit code. */
MUST_CHECK int key_reader_read(struct keys *k, struct collection_dump c,
                               FILE *out);

#endif
