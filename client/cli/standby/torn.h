/* torn.h - makes a standby fit for promotion although it cannot finish its run
 * of log files. See proto/standby/replay_torn.h and decision 0157. Blocking. */
#ifndef CLIENT_CLI_STANDBY_TORN_H
#define CLIENT_CLI_STANDBY_TORN_H

#include <jansson.h>
#include <signal.h>

#include "client/cli/standby/role_link.h"

/* Ends the replay in all groups, and deletes the keys whose trees may be torn.
 * link->status must be fresh, and must show the run as abandoned unless this is
 * a dry run, which changes nothing. Gives up once `*stop` is set. May be
 * repeated after any interruption.
 *
 * Returns an exit code. Prints the report, or with -o json replaces `*report`,
 * which the caller owns. It then also names each key on stderr before deleting
 * it, because an interrupted command prints no JSON. */
MUST_CHECK int torn_repair(struct cli *cli, struct role_link *link,
                           bool dry_run, const volatile sig_atomic_t *stop,
                           json_t **report);

#endif
