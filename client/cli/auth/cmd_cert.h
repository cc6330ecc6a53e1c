/* cmd_cert.h - what the files of the command cert share. */
#ifndef CLIENT_CLI_AUTH_CMD_CERT_H
#define CLIENT_CLI_AUTH_CMD_CERT_H

#include "client/cli/cli.h"

/* Print what the certificates in these files say; gives the exit code. */
int cert_show(struct cli *cli, const char *const *paths, unsigned n);

#endif
