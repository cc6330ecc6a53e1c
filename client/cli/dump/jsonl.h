/* jsonl.h - the lines that dump writes and load reads: one JSON object per key.
 *
 *   {"key":"k","value":"v","deadline_ms":"1700000000000"}
 *
 * and "keyspace":"k" in front, if it is in another one than "default". Bytes
 * that are no UTF-8 stand base64 encoded under key_base64 and
 * value_base64. columns.h reads them back. */
#ifndef CLIENT_CLI_DUMP_JSONL_H
#define CLIENT_CLI_DUMP_JSONL_H

#include <stdint.h>
#include <stdio.h>

#include "proto/base/bytes.h"

/* Write one, with its end of line. `keyspace` NULL: not said; `deadline` 0:
 * none, which with `persist` is said, as "persist":true. */
void jsonl_write(FILE *f, const char *keyspace, struct slice key,
                 struct slice value, uint64_t deadline, bool persist);

#endif
