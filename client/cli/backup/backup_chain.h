/* backup_chain.h - reads an incremental backup and its bases (--base) as one
 * full backup.
 *
 * The newest backup defines the set of keys. A value that it omits is looked up
 * in its base, and so on. All backups store a group's keys in the same order,
 * so each is read once, a chunk at a time, in bounded memory. */
#ifndef CLIENT_CLI_BACKUP_BACKUP_CHAIN_H
#define CLIENT_CLI_BACKUP_BACKUP_CHAIN_H

#include "client/cli/backup/backup_dir.h"
#include "proto/backup/copy_item.h"

enum { BACKUP_CHAIN_MAX = 64 };

struct backup_chain {
    struct backup_dir *dirs; /* the newest first */
    unsigned n;
    /* Set by backup_chain_check(): the newest backup's records and keys in
     * keyspaces that its manifest does not list. */
    uint64_t unlisted_records, unlisted_keys;
    /* The feature level that that backup needs. backup_chain_fits() adds the
     * values that it takes from its bases. */
    unsigned level;
    /* Likewise: its records that need a higher value limit, and the size of
     * all records and of those in each slot. */
    struct buf large; /* see backup_note_large() */
    uint64_t bytes, *slot_bytes;
    uint64_t sampled, compressed; /* a sample of the chunks, and its deflate */
    /* That check stopped at a file that a remote did not deliver. */
    bool remote_failed;
    char why[1024];          /* error message */
};

/* Opens `path` and its bases, which must be next to it or at their original
 * paths. On failure, sets `why`. Call backup_chain_close() in either case. */
MUST_CHECK bool backup_chain_open(struct backup_chain *c, const char *path);
void backup_chain_close(struct backup_chain *c);

/* Progress callback. `chunks` counts the chunks read; `damage` is an error
 * message or NULL. */
typedef void backup_on_progress(uint64_t chunks, const char *damage,
                                void *user);
/* Reads every chunk of the chain. Returns the number of damaged or missing
 * ones. */
unsigned backup_chain_check(struct backup_chain *c,
                            backup_on_progress *on_progress, void *user);
uint64_t backup_chain_chunks(const struct backup_chain *c);
/* Returns true if the base backups contain every value that the newest backup
 * omits. Otherwise sets `why`. The chain must be undamaged. */
MUST_CHECK bool backup_chain_fits(struct backup_chain *c);

/* After backup_chain_check(): returns false and sets `why` if any record is in
 * an unlisted keyspace. */
MUST_CHECK bool backup_chain_lists_all(struct backup_chain *c);

/* ---- iteration ---- */

/* A stable position in the iteration, which visits chunk 0 of each group's
 * file, then chunk 1 of each, and so on. */
struct backup_position {
    uint32_t chunk, group, item; /* `group` indexes the newest manifest */
};

struct backup_walk;
struct backup_walk *backup_walk_new(struct backup_chain *c);
void backup_walk_free(struct backup_walk *w);
/* Reads the next item and its position; a value that the newest backup omits is
 * filled in from a base. The item is valid until the next call. Returns false
 * at the end, or on an error, which sets the chain's `why`. */
bool backup_walk_next(struct backup_walk *w, struct copy_item *item,
                      struct backup_position *place);

/* Appends u32 keyspace | u8 steps (value_limit.h) if the item needs more than
 * the default value limit. */
void backup_note_large(struct buf *large, const struct copy_item *i);

#endif
