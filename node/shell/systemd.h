/* systemd.h - reports the daemon's state to systemd.
 *
 * Nothing is sent if $NOTIFY_SOCKET is not set, or in a build without
 * COAT_SYSTEMD. The process has one state; call these functions from the main
 * thread. A call that the current state does not allow does nothing.
 *
 *     starting --> ready <--> reloading
 *         |          |            |
 *         +------> stopping <-----+
 *
 * Source: sd_notify(3). */
#ifndef NODE_SHELL_SYSTEMD_H
#define NODE_SHELL_SYSTEMD_H

#include <stdio.h>

#include "proto/base/macros.h"
#include "proto/base/time.h"

struct uv_loop_s;

#define SYSTEMD_PATIENCE MS(10000)

/* Reports that startup has begun. Until it ends, a thread reports the elapsed
 * time at the interval `every`, and extends systemd's timeout by six intervals.
 * So a long log replay is not mistaken for a hang. */
void systemd_starting(duration every);
/* Reports that startup or a reload has finished. */
void systemd_ready(void);
void systemd_reloading(void);
void systemd_stopping(void);

/* Makes each SIGHUP report "reloading" and then "ready". Other handles of
 * `loop` may also watch that signal. Call once per process. */
void systemd_answer_hangups(struct uv_loop_s *loop);

/* Returns true if this is a systemd service for which the data directory
 * `path`, or its nearest existing parent, is read-only. In that case, writes
 * the drop-in that the unit needs to `to`, followed by a line that names the
 * cause. */
MUST_CHECK bool systemd_lacks_directory(const char *path, FILE *to);

/* Writes a unit drop-in that makes the absolute `path` writable. */
void systemd_write_drop_in(const char *path, FILE *to);

#endif
