/* backup_session.h - the session by which a backup is taken or given back. */
#ifndef CLIENT_CLI_BACKUP_BACKUP_SESSION_H
#define CLIENT_CLI_BACKUP_BACKUP_SESSION_H

#include "client/cli/cli.h"
#include "client/coatcheck.h"

/* Connect; from then on requests wait for leaders that have to be elected
 * first. NULL: it was told on stderr, as `what`'s error, and *code is the exit
 * code. To be closed by coat_disconnect(). */
struct coat_session *backup_session(struct cli *cli, const char *what,
                                    int *code);

#endif
