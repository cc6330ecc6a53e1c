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

#include <stdbool.h>
#include <stddef.h>

#include "node/core/event.h"

enum { PARTIAL_SNAPSHOT_STAY_MINUTES = 15 }; /* without progress */

/* Where bytes of the install's file number `file` are written until it is
 * whole. */
void partial_snapshot_path(const char *dir, unsigned file, char *out,
                           size_t size);
/* It is: make it lasting under its own name.
 * STATUS_DISK_FULL, STATUS_IO_ERROR */
MUST_CHECK enum status partial_snapshot_seal(const char *dir, unsigned file,
                                  const char *name);
/* Have files that earlier installs left in the folder `group` in its directory
 * `into` as well; here[k]: files[k] is there. What is of no more use goes; but
 * the youngest directory that has nothing in common with `files` stays: it is
 * of another sender, who may come back. Gives how many files it took. */
unsigned partial_snapshot_take(const char *group, const char *into,
                    const struct snapshot_file *files, unsigned n,
                    bool *here);
/* Remove what is left in the folder `group` and has not changed for so long. */
void partial_snapshot_remove(const char *group, unsigned minutes);
/* The same for all groups' folders in `groups`. */
void partial_snapshot_remove_all(const char *groups, unsigned minutes);

#endif
