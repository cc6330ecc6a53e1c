/* backup_create.h - copies the records of all groups into a backup's folder.
 *
 * Each group's leader pins a view of its state (proto/backup/backup.h). Once
 * the views together own every slot exactly once, they are read page by page, a
 * few groups at a time, so memory is bounded for any amount of data. A group
 * that loses its leader starts again. All groups start again if a slot has
 * moved meanwhile, or if on_views() asks for it.
 *
 * A consistent backup pins its views under a barrier
 * (node/core/backup_barrier.h). If it loses a view, all groups start again.
 * It fails rather than give up consistency. Blocking. */
#ifndef CLIENT_CLI_BACKUP_BACKUP_CREATE_H
#define CLIENT_CLI_BACKUP_BACKUP_CREATE_H

#include "client/cli/backup/backup_dir.h"
#include "client/cli/cli.h"

enum { BACKUP_CREATE_AGAIN = -1 };

struct backup_create {
    struct cli *cli;
    /* An open folder with the manifest's ID set; receives the groups. */
    struct backup_dir *dir;
    const struct backup_manifest *base; /* NULL for a full backup */
    bool consistent;         /* one point in time */
    /* How long to retry pausing all groups together, from the first failure. */
    duration barrier_timeout;
    uint64_t rate;           /* bytes per second; 0: no limit */
    /* Optional. Called once all groups have pinned a view (a point-in-time
     * image of their store), and again whenever one was replaced, before the
     * new views are read. `partly` means that some views may be unchanged since
     * the last call. Returns 0, BACKUP_CREATE_AGAIN to restart all groups, or
     * an exit code to abort. */
    int (*on_views)(struct backup_create *t, bool partly);
    /* Results. */
    uint64_t keys, bytes;    /* user keys, and total file size */
    unsigned again;          /* restarts of one group or of all */
    /* Highest keyspace IDs seen in the records, without and with the bit
     * KEYSPACE_TOGETHER; 0 if none. */
    uint32_t last_keyspace, last_together;
    /* A group could not prove that it was not rolled back since the base backup
     * (backup_proof.h), so its values were copied in full. */
    bool unproven;
};

/* Returns 0, or prints the error and returns the exit code. */
MUST_CHECK int backup_create(struct backup_create *t);

#endif
