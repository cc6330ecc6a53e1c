/* user_list.h - users, tokens and roles as tables, or as JSON. No secret and no
 * hash is shown. Each gives an exit code. */
#ifndef CLIENT_CLI_AUTH_USER_LIST_H
#define CLIENT_CLI_AUTH_USER_LIST_H

#include "client/cli/auth/users.h"

int user_list(struct cli *cli);
/* `user` NULL: of all. */
int user_list_tokens(struct cli *cli, const char *user);
int user_list_roles(struct cli *cli);

#endif
