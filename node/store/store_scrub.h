/* store_scrub.h - reading every block of a checkpoint, before it is sent.
 *
 * A snapshot is files, so a damaged block would be copied as it is. This reads
 * them past all caches of ours and checks each block's sum: also where records
 * are deleted or overwritten, as a compaction will need those. That includes
 * the partitions of indexes and filters. An unpartitioned filter or a filter's
 * directory is not checked: RocksDB does without one that is damaged.
 *
 * Everything here MAY WAIT for the disk: on worker threads, one at a time. */
#ifndef NODE_STORE_STORE_SCRUB_H
#define NODE_STORE_STORE_SCRUB_H

#include <stddef.h>

#include "proto/base/macros.h"
#include "proto/base/status.h"

struct store_env;
struct store_scrub;

/* Of the closed store or checkpoint in `dir`, which is not changed; nothing is
 * read yet. `env` and `dir` are borrowed until it is freed (NULL is legal). */
struct store_scrub *store_scrub_new(struct store_env *env, const char *dir);
void store_scrub_free(struct store_scrub *s);

/* Read on, about `bytes` of records. Only after INCOMPLETE may it be called
 * again.
 *
 * STATUS_OK          all is read, and sound
 * STATUS_INCOMPLETE  there is more
 * STATUS_CORRUPT     a sum is wrong, or the disk does not give a block
 * else               nothing is known of the files: the machine is short of
 *                    something, or rights are missing */
MUST_CHECK enum status store_scrub_go(struct store_scrub *s, size_t bytes);

#endif
