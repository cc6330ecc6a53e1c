/* users.h - reads and changes the cluster's users and roles
 * (proto/auth/access_change.h). The functions block, print any error and return
 * an exit code. `what` is the prefix of messages: "user add anna". */
#ifndef CLIENT_CLI_AUTH_USERS_H
#define CLIENT_CLI_AUTH_USERS_H

#include "client/cli/admin/survey.h"
#include "proto/auth/access_change.h"
#include "proto/codec/join.h"

struct users {
    struct survey survey; /* includes the cluster map */
    struct buf bytes;
    struct access access; /* points into `bytes` */
};

/* Reads the current users from the meta group; the map may be older
 * (current_map.h). Call users_release() even after a failure. */
MUST_CHECK int users_read(struct cli *cli, const char *what, struct users *u);
void users_release(struct users *u);

struct users_change {
    const char *what;
    /* Appends the change's body, based on `u`; called again if the users change
     * concurrently. A nonzero result ends users_change(), which returns it. */
    int (*plan)(struct cli *cli, const struct users *u, struct users_change *c,
                struct buf *body);
    enum access_change_kind kind; /* `plan` may set it */
    void *user;
    bool names_keyspaces; /* `plan` needs an up-to-date map */
    bool only_admits;     /* so a lagging node is no failure */
    uint64_t epoch; /* result: new version of the user list */
};

/* Makes the change, and waits until every reachable node has applied it. Fails
 * with EXIT_UNKNOWN if one has not by the timeout. Names the other nodes. */
MUST_CHECK int users_change(struct cli *cli, struct users_change *c);
/* Prints "ok" in the selected output format. */
int users_done(struct cli *cli, const struct users_change *c);

/* Creates a ticket that lets an uninitialized node join for a few minutes. A
 * cluster that never had users needs none. */
MUST_CHECK int users_ticket(struct cli *cli, const char *what,
                            const struct survey *s, struct join_ticket *out);

/* Returns the cluster's time, or else the local time, in ms since 1970. */
uint64_t users_clock(const struct survey *s);

#endif
