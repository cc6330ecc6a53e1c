/* role_change.h - carries out the steps of `standby switch` and `standby
 * promote`, which proto/standby/ decides. Both return an exit code. */
#ifndef CLIENT_CLI_STANDBY_ROLE_CHANGE_H
#define CLIENT_CLI_STANDBY_ROLE_CHANGE_H

#include "client/cli/standby/role_link.h"

/* A lost standby must not delay a cancellation for long. */
enum { ROLE_CANCEL_READ_MS = 1000 };

struct role_options {
    uint64_t wait_ms; /* for the checks, and for the end of a promotion */
    uint64_t pause_ms;
    bool dry_run, cancel, ignore_clocks;
    bool yes, even_if_alive, without_archive, accept_torn;
};

int role_change_switch(struct cli *cli, const struct role_options *options,
                       struct role_link *from, struct role_link *to);
int role_change_promote(struct cli *cli, const struct role_options *options,
                        struct role_link *to);

#endif
