/* backup_chain.h - a backup with the earlier ones that it needs (--base), read
 * as if it were a full one.
 *
 * The newest one says which keys there are; a value that is not in it is looked
 * for in its base, then in that one's. All have a group's keys in one order, so
 * that each is read once, a chunk at a time: memory does not grow with the
 * backup. */
#ifndef CLIENT_CLI_BACKUP_BACKUP_CHAIN_H
#define CLIENT_CLI_BACKUP_BACKUP_CHAIN_H

#include "client/cli/backup/backup_dir.h"
#include "proto/backup/copy_item.h"

enum { BACKUP_CHAIN_MAX = 64 };

struct backup_chain {
    struct backup_dir *dirs; /* the newest first */
    unsigned n;
    /* backup_chain_check() counts what the newest one has of keyspaces that its
     * list lacks: backup_is_unlisted(). */
    uint64_t unlisted_records, unlisted_keys;
    char why[1024];          /* what went wrong */
};

/* Open `path` and its bases, which are where they were, or beside it. False:
 * `why`; backup_chain_close() in either case. */
MUST_CHECK bool backup_chain_open(struct backup_chain *c, const char *path);
void backup_chain_close(struct backup_chain *c);

/* Hears of progress: chunks that are read; NULL `damage`: nothing is wrong. */
typedef void backup_tell(uint64_t chunks, const char *damage, void *user);
/* Read every chunk of all. Gives how many are damaged or missing. */
unsigned backup_chain_check(struct backup_chain *c, backup_tell *tell,
                            void *user);
uint64_t backup_chain_chunks(const struct backup_chain *c);
/* Of whole ones: is every value there that the newest one needs of the others?
 * False: `why`. */
MUST_CHECK bool backup_chain_fits(struct backup_chain *c);

/* Of checked ones: false, with `why`, if there are unlisted records. */
MUST_CHECK bool backup_chain_lists_all(struct backup_chain *c);

/* ---- all that is in it ---- */

/* Chunk 0 of each group's file, then chunk 1 of each, ...; a place in this
 * order never changes. */
struct backup_place {
    uint32_t chunk, group, item; /* `group`: which of the newest manifest's */
};

struct backup_walk;
struct backup_walk *backup_walk_new(struct backup_chain *c);
void backup_walk_free(struct backup_walk *w);
/* The next item; never COPY_SAME. Borrowed until the next call. `*place` is
 * where it stands. False at the end, or if c->why is not empty. */
bool backup_walk_next(struct backup_walk *w, struct copy_item *item,
                      struct backup_place *place);

#endif
