/* marker_watch.h - polls the archive's markers for a primary.
 *
 * If another cluster was promoted, it deposes this one. Otherwise it renews the
 * write fence of each group (node/machine/standby/write_fence.h), which
 * also ends the startup wait. It exchanges signs of life with standbys
 * (presence.h), and watches a deposed cluster's successor (successor.h).
 *
 * It has its own thread and session, and needs only the map. So neither slow
 * uploads nor a group without a leader delay the other groups' renewals. */
#ifndef CLIENT_CLI_ARCHIVE_AGENT_MARKER_WATCH_H
#define CLIENT_CLI_ARCHIVE_AGENT_MARKER_WATCH_H

#include "client/cli/cli.h"

struct marker_watch;

/* Starts the thread. Borrows `location`. Prints an error and returns NULL if
 * the options are wrong. */
struct marker_watch *marker_watch_new(struct cli *cli, const char *location);
/* Accepts NULL. */
void marker_watch_free(struct marker_watch *w);

/* Fences are renewed only while allowed: a spare may have a wrong location. */
void marker_watch_allow_renewals(struct marker_watch *w, bool allowed);

/* The heartbeats of a clone would hold up a promotion. */
void marker_watch_mute(struct marker_watch *w, bool muted);

/* End and restart the thread, which must not run during a fork. */
void marker_watch_pause(struct marker_watch *w);
void marker_watch_resume(struct marker_watch *w);

#endif
