/* backup_session.c - see backup_session.h. */
#include "client/cli/backup/backup_session.h"

#include "client/session.h"
#include "client/stream/flow.h"

enum { ATTEMPT_MS = 10000 }; /* a page may take long on a busy disk */

struct coat_session *backup_session(struct cli *cli, const char *what,
                                    int *code)
{
    struct coat_options o = cli_options(cli);
    char error[COAT_ERROR_MAX];
    struct coat_session *s;

    o.keyspace = NULL;
    o.fail_fast = 1;
    o.attempt_timeout = ATTEMPT_MS;
    s = session_connect(&o, true, error, sizeof error);
    if (!s) {
        *code = cli_fail(cli, what, COAT_CONNECTION, error);
        return NULL;
    }
    session_client(s)->settings.fail_fast = false;
    session_client(s)->pacer.enabled = true;
    return s;
}
