/* load_expiry.h - commands and their key's deadline, as one operation.
 *
 * HSET and similar commands take no deadline. If the load stopped before a
 * separate PEXPIREAT, the key would never expire. Both are therefore sent as
 * one EXEC (proto/call/exec.h).
 *
 * Pure. */
#ifndef CLIENT_CLI_DUMP_LOADER_LOAD_EXPIRY_H
#define CLIENT_CLI_DUMP_LOADER_LOAD_EXPIRY_H

#include "client/coatcheck.h"
#include "proto/op/operation.h"

/* Commands for one key, which is borrowed. Zero-initialize it. */
struct load_exec {
    struct coat_bytes key;
    struct buf calls;
    uint32_t n;
};
/* Appends a command for the key words[1]. Returns false if it is too large. */
bool load_exec_add(struct load_exec *x, const struct coat_bytes *words,
                   size_t n);
/* Adds `deadline` unless it is 0, and releases `x`. The result borrows from
 * `value`, which must be empty. */
struct operation load_exec_finish(struct load_exec *x, uint64_t deadline,
                                  struct buf *value);

/* Encodes a command that writes the key words[1], and `deadline` (ms since
 * 1970), as `out`. `value` must be empty; `out` borrows from it and from the
 * key. Returns false if the command alone is too large for an operation. */
MUST_CHECK bool load_expiry_encode(const struct coat_bytes *words, size_t n,
                                   uint64_t deadline, struct buf *value,
                                   struct operation *out);

/* Returns the error in a command's reply, the first error in an EXEC's reply,
 * or NULL. The text is borrowed from `a`. */
const char *load_expiry_error(const struct coat_answer *a);

#endif
