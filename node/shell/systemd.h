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

#include <stdbool.h>
#include <stdio.h>

#include "proto/base/macros.h"
#include "proto/base/time.h"

struct uv_loop_s;

#define SYSTEMD_PATIENCE MS(10000)

/* The start begins. Until it is over a thread says, at once and then `every` so
 * often, how long it has taken, and asks for six times as long again: no long
 * replay of the log is taken for a hang. */
void systemd_starting(duration every);
/* The start, or a reload, is over. */
void systemd_ready(void);
void systemd_reloading(void);
void systemd_stopping(void);

/* From now on SIGHUP is answered by "reloading" and "ready". Other handles of
 * `loop` may wait for that signal, too. Once a process. */
void systemd_answer_hangups(struct uv_loop_s *loop);

/* Is this a service for which the data directory `path`, or the place where it
 * would be made, is read-only? Then the drop-in that the unit needs has been
 * written to `to`, and a last line that names the cause. */
MUST_CHECK bool systemd_lacks_directory(const char *path, FILE *to);

/* That drop-in, for an absolute `path`. */
void systemd_write_drop_in(const char *path, FILE *to);

#endif
