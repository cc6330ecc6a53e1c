/* archive_plan.h - chooses the cut and the base for a restore from an archive,
 * and verifies every file that it needs.
 *
 * The new cluster's map remembers the choice as a ticket, so that a repeated
 * command resumes at the same cut even if its time is relative. The functions
 * block, print errors and warnings, and return an exit code. */
#ifndef CLIENT_CLI_ARCHIVE_ARCHIVE_PLAN_H
#define CLIENT_CLI_ARCHIVE_ARCHIVE_PLAN_H

#include "client/cli/archive/archive_index.h"
#include "client/cli/archive/moment.h"
#include "client/cli/backup/backup_chain.h"
#include "client/cli/backup/restore_run.h"

struct archive_plan {
    /* Set by the caller, and borrowed. */
    struct cli *cli;
    struct archive_index *index;
    const struct restore_options *options; /* `at` is not NULL */
    struct moment moment;                  /* `at`, parsed */

    /* Set by archive_plan_choose() or archive_plan_recall(). */
    const struct indexed_timeline *timeline;
    uint64_t sequence;
    /* Set by archive_plan_verify() or archive_plan_recall(). */
    const struct indexed_base *base;
    struct archive_log cut;
    uint64_t ticket; /* even, unlike the number of a backup */
    /* Set by archive_plan_verify(). */
    struct backup_chain chain;      /* the base */
    struct backup_manifest catalog; /* in force at the cut */
    struct buf catalog_bytes;       /* the same, as it is stored */
    uint64_t changes;               /* puts and deletes since the base */
    unsigned level;                 /* that base, log and catalog need */
    struct buf large;               /* in the log: see backup_note_large() */
};
void archive_plan_release(struct archive_plan *p);

/* Chooses the last cut at or before the moment. Refuses one in a gap, and
 * `latest` if the archive has later changes that cannot be reached. */
MUST_CHECK int archive_plan_choose(struct archive_plan *p);

/* Finds the cut and base of an earlier run. Fails if the options ask for
 * something else. */
MUST_CHECK int archive_plan_recall(struct archive_plan *p, uint64_t ticket);

/* Reads the log and the recalled base, or else the newest intact one. If the
 * cut cannot be restored, names the files at fault and the latest earlier
 * moment that can. */
MUST_CHECK int archive_plan_verify(struct archive_plan *p);

#endif
