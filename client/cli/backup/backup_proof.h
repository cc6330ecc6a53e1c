/* backup_proof.h - does the cluster's history continue that of a backup?
 *
 * An incremental backup leaves out values whose version its base has. That is
 * wrong once a group has gone back, to a disk snapshot or by losing writes, and
 * gives those versions again. Terms can repeat as well. So every backup leaves
 * a mark with its random id in each group, behind the view that it reads; a
 * history that has the mark has all of that view. Both functions block. */
#ifndef CLIENT_CLI_BACKUP_BACKUP_PROOF_H
#define CLIENT_CLI_BACKUP_BACKUP_PROOF_H

#include "client/coatcheck.h"
#include "proto/backup/backup_file.h"

/* Call after the view of `row` was taken and before it is read. A failure only
 * makes the next incremental backup larger. */
void backup_proof_leave(struct coat_session *session,
                        const struct backup_manifest *m,
                        const struct backup_group *row);

/* Is the mark of this row of `base` there? Call after the new views were taken.
 * False also if the cluster cannot tell. */
bool backup_proof_find(struct coat_session *session,
                       const struct backup_manifest *base,
                       const struct backup_group *row);

#endif
