/* backup_dir.h - creates, writes and reads the folder of a backup. For the file
 * format, see proto/backup/backup_file.h. A path may name a remote (storage.h).
 *
 * The folder holds user data, so only its owner can read it. The functions
 * block. On failure they store a message, including the path, in `why`. */
#ifndef CLIENT_CLI_BACKUP_BACKUP_DIR_H
#define CLIENT_CLI_BACKUP_BACKUP_DIR_H

#include "client/cli/backup/backup_chunks.h"
#include "proto/backup/backup_file.h"
#include "proto/backup/copy_item.h"

struct backup_dir {
    char *path;
    struct storage *storage;  /* NULL if the folder could not be opened */
    int fd;                   /* the storage's directory, or -1 */
    struct backup_chunks *chunks;
    bool unfinished;          /* it had no manifest when it was opened */
    bool remote_failed;       /* a read failed, perhaps only for now */
    struct backup_manifest m;
    char why[512];
};

/* Creates the folder, or reuses one that is empty or holds an unfinished
 * backup. Fails if it holds a complete backup. */
MUST_CHECK bool backup_dir_make(struct backup_dir *d, const char *path);
/* Completes the backup by writing the manifest d->m. All group files must be
 * finished. */
MUST_CHECK bool backup_dir_finish(struct backup_dir *d);
/* Opens an existing backup, and reads its manifest into d->m. */
MUST_CHECK bool backup_dir_open(struct backup_dir *d, const char *path);
/* Returns true if the folder has no manifest. Also valid after
 * backup_dir_open() has failed. */
bool backup_dir_is_unfinished(const struct backup_dir *d);
/* Delete an opened backup, unless its folder has other files too. */
MUST_CHECK bool backup_dir_delete(struct backup_dir *d);
void backup_dir_close(struct backup_dir *d);

/* ---- writing a group's file ---- */

struct backup_writer {
    struct backup_dir *dir;
    int fd;              /* -1: not open */
    struct buf chunk;    /* starts with room for the header */
    /* The caller sets the group and view fields; the writer sets the rest. */
    struct backup_group row;
    uint64_t unsynced;
    uint64_t sent;       /* bytes whose writeback has started */
    unsigned level;      /* that its items need */
};
/* Creates or truncates the file. w->dir and w->row.group must be set. */
MUST_CHECK bool backup_writer_begin(struct backup_writer *w);
/* Appends encoded items, of which `keys` are user keys. */
MUST_CHECK bool backup_writer_add(struct backup_writer *w, struct slice items,
                                  unsigned keys);
/* Ends the current chunk. */
MUST_CHECK bool backup_writer_cut(struct backup_writer *w);
/* Writes the last chunk, and syncs and closes the file. Raises the manifest's
 * level to that of the items. */
MUST_CHECK bool backup_writer_end(struct backup_writer *w);
void backup_writer_release(struct backup_writer *w);

/* ---- reading a group's file ---- */

struct backup_reader {
    struct backup_dir *dir;
    const struct backup_group *group;
    bool split;       /* each chunk is a file (backup_chunks.h) */
    uint32_t next;    /* number of the next chunk */
    uint64_t at;      /* file offset of the next chunk */
    struct buf chunk; /* the last chunk read, with its header */
};
enum backup_read {
    BACKUP_READ_CHUNK,   /* see backup_reader_items() */
    BACKUP_READ_END,     /* no more chunks */
    BACKUP_READ_DAMAGED, /* see dir->why; the next chunk can be read */
    BACKUP_READ_LOST,    /* see dir->why; later chunks cannot be found */
};
void backup_reader_init(struct backup_reader *r, struct backup_dir *d,
                        const struct backup_group *g);
enum backup_read backup_reader_next(struct backup_reader *r);
struct slice backup_reader_items(const struct backup_reader *r);
/* Steps back, so that the last chunk is read again. */
void backup_reader_back(struct backup_reader *r);
/* Frees the buffer, but keeps the position. */
void backup_reader_suspend(struct backup_reader *r);

/* ---- records and the list of keyspaces ---- */

/* Returns the ID of the record's keyspace, or 0 if the record belongs to no
 * keyspace of the cluster map. */
uint32_t backup_keyspace_of(const struct copy_item *i);
/* Returns true if the ID was not yet assigned in the manifest's map. Such a
 * keyspace is missing from the list because it is newer, not because it was
 * dropped. */
bool backup_is_unlisted(const struct backup_manifest *m, uint32_t keyspace);

#endif
