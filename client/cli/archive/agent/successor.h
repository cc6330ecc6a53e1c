/* successor.h - the marker watch of a deposed cluster.
 *
 * It reports what the archive shows of the cluster that has taken over, which a
 * forced promotion checks, and carries out client/agent/deposed.h. */
#ifndef CLIENT_CLI_ARCHIVE_AGENT_SUCCESSOR_H
#define CLIENT_CLI_ARCHIVE_AGENT_SUCCESSOR_H

#include "client/cli/archive/agent/calls.h"
#include "client/cli/archive/agent/location.h"

/* Starts zeroed. */
struct successor_watch {
    struct archive_lineage lineage;
    struct archive_name catalog; /* the log file that `settings` are from */
    struct archive_settings settings;
    bool can_write;
    instant probe_at;
};
void successor_watch_release(struct successor_watch *w);

/* Looks at the archive once. l->storage is NULL if it cannot be opened.
 * Blocking. Returns an error message or NULL. */
const char *successor_watch_poll(struct successor_watch *w, struct location *l,
                                 struct agent_calls *calls,
                                 const struct standby_status *s, bool stalled);

#endif
