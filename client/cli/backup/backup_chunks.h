/* backup_chunks.h - a backup's chunks as files of their own.
 *
 * A remote cannot append to a file or continue an upload, so a backup there has
 * one file per chunk, `group-N.ID.NUMBER`, instead of `group-N`. The start of
 * the backup's ID keeps two writers apart, since remotes have no locks.
 *
 * A few chunks are transferred at a time. For use by one thread. */
#ifndef CLIENT_CLI_BACKUP_BACKUP_CHUNKS_H
#define CLIENT_CLI_BACKUP_BACKUP_CHUNKS_H

#include "client/cli/storage/storage.h"
#include "proto/backup/backup_file.h"

struct backup_chunk_name {
    char text[48];
};
struct backup_chunk_name backup_chunk_name(const struct backup_manifest *m,
                                           uint32_t group, uint32_t number);
/* Returns true if `suffix` has the form ".ID.NUMBER". */
bool backup_chunk_is_suffix(const char *suffix);

/* Borrows `storage` until backup_chunks_free(), which waits for transfers. */
struct backup_chunks *backup_chunks_new(struct storage *storage);
void backup_chunks_free(struct backup_chunks *c);

/* Returns false while the writer should wait for uploads to finish. */
bool backup_chunks_have_room(const struct backup_chunks *c);
/* Starts an upload, and takes `bytes`. Fails if an earlier upload has. */
MUST_CHECK bool backup_chunks_put(struct backup_chunks *c, const char *name,
                                  struct buf *bytes,
                                  struct storage_error *error);
/* Waits for all uploads. */
MUST_CHECK bool backup_chunks_flush(struct backup_chunks *c,
                                    struct storage_error *error);

/* Starts to download a chunk that will be needed, if there is room. */
void backup_chunks_prefetch(struct backup_chunks *c, const char *name);
/* Replaces the contents of `out` with the chunk. */
MUST_CHECK enum storage_result backup_chunks_get(struct backup_chunks *c,
                                                 const char *name,
                                                 struct buf *out,
                                                 struct storage_error *error);

#endif
