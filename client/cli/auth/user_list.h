/* user_list.h - prints users, tokens and roles as tables or JSON, without
 * secrets or hashes. The functions return an exit code. */
#ifndef CLIENT_CLI_AUTH_USER_LIST_H
#define CLIENT_CLI_AUTH_USER_LIST_H

#include "client/cli/auth/users.h"

/* Lists all users, or only `user` if it is not NULL. */
int user_list(struct cli *cli, const char *user);
/* Lists the tokens of `user`, or of all users if it is NULL. */
int user_list_tokens(struct cli *cli, const char *user);
int user_list_roles(struct cli *cli);

#endif
