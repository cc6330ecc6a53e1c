/* store_scrub.h - verifies every block of a checkpoint before it is sent.
 *
 * A snapshot consists of files, so a damaged block would be copied unnoticed. A
 * scrub bypasses our caches and verifies each block's checksum. That includes
 * deleted and overwritten records, which compactions still read, and the
 * partitions of indexes and filters. An unpartitioned filter or a filter's
 * directory is not checked, because RocksDB ignores a damaged one.
 *
 * All functions may block on the disk. Call them on one worker at a time. */
#ifndef NODE_STORE_STORE_SCRUB_H
#define NODE_STORE_STORE_SCRUB_H

#include <stddef.h>

#include "proto/base/macros.h"
#include "proto/base/status.h"

struct store_env;
struct store_scrub;

/* Prepares a read-only scrub of the closed store or checkpoint in `dir`.
 * Borrows `env` and `dir` until store_scrub_free(), which accepts NULL. */
struct store_scrub *store_scrub_new(struct store_env *env, const char *dir);
void store_scrub_free(struct store_scrub *s);

/* Verifies about `bytes` more of records. Call again only after INCOMPLETE.
 *
 * STATUS_OK          all blocks are intact
 * STATUS_INCOMPLETE  more blocks remain
 * STATUS_CORRUPT     a checksum is wrong, or a file is missing
 * others             no result: a disk error, or a lack of resources or
 *                    permissions */
enum status store_scrub_step(struct store_scrub *s, size_t bytes);

#endif
