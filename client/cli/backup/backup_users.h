/* backup_users.h - the users and roles of a backup. Blocking; each gives an
 * exit code, and has said what is wrong. */
#ifndef CLIENT_CLI_BACKUP_BACKUP_USERS_H
#define CLIENT_CLI_BACKUP_BACKUP_USERS_H

#include "client/cli/auth/users.h"
#include "proto/backup/backup_file.h"

/* Put those of the cluster into `m`. */
MUST_CHECK int backup_users_take(struct cli *cli, struct backup_manifest *m);

/* All keys are back: give the cluster the users of `m`, which has some, and
 * have it serve. Users and roles that it has already stay as they are, also
 * where the backup has one of the same name: so whoever restores keeps his
 * login. */
MUST_CHECK int backup_users_give(struct cli *cli,
                                 const struct backup_manifest *m);

#endif
