/* store_files.h - whole stores as files: checkpoints and manifests.
 *
 * For snapshots that travel to another node.
 * Everything here MAY WAIT for the disk: on worker threads only. */
#ifndef NODE_STORE_STORE_FILES_H
#define NODE_STORE_STORE_FILES_H

#include "node/store/store_view.h"

/* Has a compaction met an error that is neither damage nor a full disk? Then
 * flushes and checkpoints fail until the store is opened again. */
bool store_is_halted(struct store *s);
/* Returns true if a compaction has reached damage, now or before the store was
 * reopened. It can then flush only if it is opened with `no_compaction`. */
bool store_cannot_compact(struct store *s);

/* Flush and link all live files into the new directory `dir` (same file
 * system; must not exist; its parent must). The copy is synced and holds the
 * state of one store_apply at or after the call. Applying may go on meanwhile.
 *
 * STATUS_EXISTS     `dir` exists
 * STATUS_DISK_FULL, STATUS_IO_ERROR */
enum status store_checkpoint(struct store *s, const char *dir, char *error,
                             size_t error_size);

/* Read the group record of a closed store or checkpoint without changing it.
 * `bytes` is cleared and filled; out->members borrows from it.
 *
 * STATUS_NOT_FOUND  no store, or one without a group record
 * STATUS_CORRUPT, STATUS_WRONG_VERSION, STATUS_IO_ERROR */
enum status store_read_record(struct store_env *env, const char *dir,
                              struct buf *bytes, struct group_record *out,
                              char *error, size_t error_size);

/* One file of a checkpoint. */
struct store_file {
    char name[64];
    uint64_t size;
};

/* The files that make up the closed store or checkpoint in `dir`, sorted by
 * name; logs and locks are left out. Gives `*files` (free it) and their count.
 * STATUS_NOT_FOUND, STATUS_CORRUPT (a name of 64 bytes or more, or a
 * directory inside), STATUS_IO_ERROR */
enum status store_file_list(const char *dir, struct store_file **files,
                            size_t *count);

/* What tells a table file from every other one, whoever made it, in 16 bytes: a
 * hash of its end. There RocksDB puts, for just that purpose, the ids of the
 * database and of the session that made it, and the file's first number. Table
 * files never change, so equal identities and sizes are equal files.
 *
 * STATUS_NOT_FOUND  it is not there, or no table file by its name: those may
 *                   change, and have no identity
 * STATUS_IO_ERROR */
enum { STORE_IDENTITY_BYTES = 16 };
enum status store_file_identity(const char *path, uint8_t *out);

/* Is this the name of a file that store_file_list could list? For names that
 * come from a peer: no slash, no dots-only, only what RocksDB makes. */
bool store_file_name_valid(const char *name);

#endif
