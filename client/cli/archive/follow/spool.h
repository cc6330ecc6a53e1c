/* spool.h - a follower's spool: a private folder under $TMPDIR.
 *
 * The folder is named after the cluster, so that a restarted agent finds it. It
 * exists only while it has files. Later releases must find them too, so keep
 * their names. */
#ifndef CLIENT_CLI_ARCHIVE_FOLLOW_SPOOL_H
#define CLIENT_CLI_ARCHIVE_FOLLOW_SPOOL_H

#include <limits.h>

#include "client/agent/follower.h"

struct spool {
    char path[PATH_MAX];
    char why[STANDBY_TEXT_BYTES];
};

/* The result borrows `s`, which needs no release. Logs a warning if $TMPDIR is
 * in memory. */
struct follower_spool spool_init(struct spool *s,
                                 const uint8_t cluster[ID_BYTES]);

#endif
