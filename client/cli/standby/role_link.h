/* role_link.h - reads and changes the role of one cluster. Blocking. */
#ifndef CLIENT_CLI_STANDBY_ROLE_LINK_H
#define CLIENT_CLI_STANDBY_ROLE_LINK_H

#include "client/cli/cli.h"
#include "proto/standby/standby.h"

struct role_link {
    struct coat_session *session; /* NULL: the cluster is never asked */
    char name[ADDRESS_MAX + 1];   /* the first endpoint */
    unsigned timeout_ms;
    struct standby_status status; /* the last one that was read */
    enum status result;           /* of the last request */
    char why[512];
};

/* Uses the endpoints, TLS files and login of `cli`. `option` names the
 * endpoints in errors. Returns an exit code; close the link in either case. */
MUST_CHECK int role_link_open(struct role_link *l, struct cli *cli,
                              const char *option);
void role_link_close(struct role_link *l);

/* Returns `&l->status`, or NULL on failure. */
const struct standby_status *role_link_read(struct role_link *l);
void role_link_send(struct role_link *l, const struct standby_request *request);

#endif
