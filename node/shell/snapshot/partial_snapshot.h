/* partial_snapshot.h - keeps a partly received snapshot, so that the next
 * transfer can reuse its files.
 *
 * groups/N/half-XXXX is filled file by file. An incomplete file has a name that
 * RocksDB treats as temporary. It gets its real name once it is complete and
 * synced, so a file with its real name is complete even after a power failure.
 * A later installation reuses it if the new checkpoint contains the same file
 * (snapshot_file_same()). A complete directory becomes store-XXXX.
 *
 * All functions BLOCK on the disk: call them on workers. */
#ifndef NODE_SHELL_SNAPSHOT_PARTIAL_SNAPSHOT_H
#define NODE_SHELL_SNAPSHOT_PARTIAL_SNAPSHOT_H

#include <stddef.h>

#include "node/core/event.h"

/* A partial snapshot is deleted after this long without progress. */
enum { PARTIAL_SNAPSHOT_KEEP_MINUTES = 15 };

/* Writes the temporary path of the incomplete file number `file` to `out`. */
void partial_snapshot_path(const char *dir, unsigned file, char *out,
                           size_t size);
/* Syncs a complete file and renames it to `name`. Fails with STATUS_DISK_FULL
 * or STATUS_IO_ERROR. */
enum status partial_snapshot_seal(const char *dir, unsigned file,
                                  const char *name);
/* Hard-links reusable files from earlier installs in the directory `group` into
 * `into`, sets here[k] for each such files[k], and returns their number.
 * Removes the earlier directories, except the newest one without a matching
 * file: it came from another sender, which may resume. */
unsigned partial_snapshot_take(const char *group, const char *into,
                    const struct snapshot_file *files, unsigned n,
                    bool *here);
/* Removes the partial snapshots in the directory `group` that have not changed
 * for `minutes`. With 0, removes all of them. */
void partial_snapshot_remove(const char *group, unsigned minutes);
/* Calls partial_snapshot_remove() for each directory in `groups`. */
void partial_snapshot_remove_all(const char *groups, unsigned minutes);

#endif
