/* follow.h - the agent of a standby. It loads a base (loading.c), and then
 * carries out what a follower decides (following.c). */
#ifndef CLIENT_CLI_ARCHIVE_FOLLOW_FOLLOW_H
#define CLIENT_CLI_ARCHIVE_FOLLOW_FOLLOW_H

#include "client/cli/archive/agent/agent.h"

/* Both take the lease. They return when their work is done, the agent stops or
 * loses the lease, or the cluster rejects its login. */
void agent_load_standby(struct agent *a, const struct standby_status *status);
void agent_follow(struct agent *a, const struct standby_status *status,
                  bool keeps_rights); /* as in struct follower_options */

/* For both, on each turn: logs the agent's trouble. If that lasts, frees the
 * lease for a few seconds, because a spare may do better. */
void agent_note_trouble(struct agent *a, enum standby_trouble kind,
                        const char *text);

#endif
