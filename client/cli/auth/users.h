/* users.h - the cluster's users and roles: read, and changed
 * (proto/auth/access_change.h). Blocking. Functions give an exit code, and have
 * said what is wrong; `what` is what is being done, "user add anna". */
#ifndef CLIENT_CLI_AUTH_USERS_H
#define CLIENT_CLI_AUTH_USERS_H

#include "client/cli/admin/survey.h"
#include "proto/auth/access_change.h"
#include "proto/codec/join.h"

struct users {
    struct survey survey; /* has a map */
    struct buf bytes;
    struct access access; /* borrows from them */
};

/* As the meta group has them now; the map may be older (current_map.h).
 * users_release() in either case. */
MUST_CHECK int users_read(struct cli *cli, const char *what, struct users *u);
void users_release(struct users *u);

struct users_change {
    const char *what;
    /* Append the change's body, by what there is; again if that changes
     * meanwhile. Anything but 0 is the end, and what users_change() gives. */
    int (*plan)(struct cli *cli, const struct users *u, struct users_change *c,
                struct buf *body);
    enum access_change_kind kind; /* `plan` may set it */
    void *user;
    bool names_keyspaces; /* `plan` needs a map that is not old */
    uint64_t epoch; /* of the users afterwards */
};

/* Make it, and wait until every node that answers goes by it; the others are
 * named. */
MUST_CHECK int users_change(struct cli *cli, struct users_change *c);
/* "ok", as the output format has it. */
int users_done(struct cli *cli, const struct users_change *c);

/* What lets a blank node join this cluster for some minutes; none is needed
 * where there never were users. */
MUST_CHECK int users_ticket(struct cli *cli, const char *what,
                            const struct survey *s, struct join_ticket *out);

/* ms since 1970. */
uint64_t users_clock(const struct survey *s);

#endif
