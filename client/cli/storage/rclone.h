/* rclone.h - the `rclone rcd` child process that serves all remotes.
 *
 * It starts on first use, and again after it has died. The kernel kills it when
 * this process ends in any way. It listens on loopback, and gets its random
 * password through the environment. A forked process starts its own.
 * Thread-safe. */
#ifndef CLIENT_CLI_STORAGE_RCLONE_H
#define CLIENT_CLI_STORAGE_RCLONE_H

#include <sys/types.h>

#include "client/cli/storage/storage.h"

struct rclone_server {
    pid_t pid;
    uint16_t port;
    char credentials[64]; /* base64, for HTTP basic authentication */
};

/* Gets the running server. A new one gives up on a remote that is silent for
 * `idle_ms`. Returns STORAGE_MISSING if rclone is not installed. */
MUST_CHECK enum storage_result rclone_server(struct rclone_server *out,
                                             unsigned idle_ms,
                                             struct storage_error *error);

/* Returns true once after each change of the server's configuration files. */
bool rclone_configuration_changed(void);

/* Returns false once the server has ended. Its port is then free. */
bool rclone_is_running(const struct rclone_server *server);

/* Kills a server that hangs, unless it has already ended. */
void rclone_kill(const struct rclone_server *server);

/* Call after a lost connection. If the server has exited by itself, as it does
 * with an unreadable configuration, stores its last message in `error`. */
void rclone_exit_error(const struct rclone_server *server,
                       struct storage_error *error);

/* If rclone has recently logged a line about the file `path`, stores its
 * message in `error`. The cause of a failed download is only in the log. */
void rclone_logged_error(const char *path, struct storage_error *error);

#endif
