/* workspace.h - the private directory of one `restore --only`.
 *
 * It is in temp_file_folder(), and its name follows from the command, so that a
 * repeated command finds it. It is locked while in use. */
#ifndef CLIENT_CLI_RESCUE_WORKSPACE_H
#define CLIENT_CLI_RESCUE_WORKSPACE_H

#include <limits.h>

#include "client/cli/cli.h"

struct workspace {
    char path[PATH_MAX - NAME_MAX];
    int fd;
};

struct workspace_path {
    char text[PATH_MAX];
};

/* Opens or creates the directory for `command`. First deletes this user's
 * workspaces that have been unused for a day. Returns 0, or prints an error and
 * returns an exit code; then there is nothing to close. */
MUST_CHECK int workspace_open(struct workspace *w, struct cli *cli,
                              struct slice command);
/* Deletes the directory, unless `keep` is set. */
void workspace_close(struct workspace *w, bool keep);

struct workspace_path workspace_path(const struct workspace *w,
                                     const char *name);
/* Deletes a file or folder, if it exists. */
void workspace_delete(const struct workspace *w, const char *name);

/* Reports a failed write, with errno. Returns an exit code. */
int workspace_report_unwritten(struct cli *cli);

/* Replaces the saved state atomically. Sets errno on failure. */
MUST_CHECK bool workspace_save(const struct workspace *w, const void *state,
                               size_t size);
/* Zeroes `state` unless one of this size was saved. */
void workspace_load(const struct workspace *w, void *state, size_t size);

#endif
