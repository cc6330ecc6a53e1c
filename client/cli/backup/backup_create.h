/* backup_create.h - copies the records of all groups into a backup's folder.
 *
 * Each group's leader pins a view of its state (proto/backup/backup.h). Once
 * the views together own every slot exactly once, they are read page by page, a
 * few groups at a time, so memory is bounded for any amount of data. A group
 * that loses its leader starts again. All groups start again if a slot has
 * moved meanwhile, or if on_views() asks for it.
 *
 * A consistent backup pins its views under a barrier
 * (node/core/backup_barrier.h). If it loses a view, all groups start again,
 * unless it may fall back to a backup that is not consistent. Blocking. */
#ifndef CLIENT_CLI_BACKUP_BACKUP_CREATE_H
#define CLIENT_CLI_BACKUP_BACKUP_CREATE_H

#include "client/cli/backup/backup_dir.h"
#include "client/cli/cli.h"

enum { BACKUP_CREATE_AGAIN = -1 };

struct backup_create {
    struct cli *cli;
    struct backup_dir *dir;  /* made; the manifest's groups become what was
                                taken; its id is set */
    const struct backup_manifest *base; /* NULL: values of all keys */
    bool consistent;         /* cleared if it falls back */
    bool may_fall_back;
    duration barrier_timeout; /* from the first failed try of a barrier */
    uint64_t rate;           /* bytes a second; 0: as fast as may be */
    /* All groups have a view: called when that is so, and whenever one got
     * another, before these are read. `partly`: others may have kept theirs
     * since the last call. 0; BACKUP_CREATE_AGAIN: all groups begin again; or
     * the exit code with which all ends. May be NULL. */
    int (*on_views)(struct backup_create *t, bool partly);
    /* what came of it */
    uint64_t keys, bytes;    /* users' keys; of files */
    unsigned again;          /* times that a group, or all, began again */
    uint32_t last_keyspace, last_together; /* the highest id of either kind that
                                              records had, or 0 */
    const char *fallback;    /* why it fell back, or NULL; static text */
    bool unproven; /* it has values that its base may have, too */
};

/* 0, or the exit code: it was said why. */
MUST_CHECK int backup_create(struct backup_create *t);

#endif
