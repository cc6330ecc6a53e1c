/* password.h - where the command line gets passwords: from a file, the
 * environment or the terminal. Never from an argument, which `ps` shows. */
#ifndef CLIENT_CLI_PASSWORD_H
#define CLIENT_CLI_PASSWORD_H

#include "client/cli/cli.h"

/* The options are read: fill in cli->login, and have all questions to nodes
 * (ask.h) go with it. False: error[COAT_ERROR_MAX] says why not. */
MUST_CHECK bool password_settle(struct cli *cli, char *error);

/* A new one for `user`: the first line of `path` ("-": standard input), or with
 * NULL typed twice. Fails as above. */
MUST_CHECK bool password_new(const struct cli *cli, const char *user,
                             const char *path,
                             char out[ACCESS_PASSWORD_MAX + 1], char *error);

#endif
