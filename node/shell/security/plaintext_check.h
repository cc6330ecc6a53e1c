/* plaintext_check.h - keeps a node from accepting plaintext connections from
 * the network by accident.
 *
 * A node is EXPOSED if it accepts plaintext connections on a non-loopback
 * address. It then refuses to start, unless `insecure` is set
 * (docs/decisions/0050). These functions block on name lookups. */
#ifndef NODE_SHELL_SECURITY_PLAINTEXT_CHECK_H
#define NODE_SHELL_SECURITY_PLAINTEXT_CHECK_H

#include "proto/base/macros.h"

struct node_options;

/* Returns true if the node may start. Otherwise writes a message to
 * error[CERTIFICATES_ERROR_SIZE]. Has no side effects. */
MUST_CHECK bool plaintext_check(const struct node_options *o, char *error);

/* If a non-loopback port accepts plaintext, logs a warning and returns true.
 * Also warns of the opposite accident: a listener whose host name resolves only
 * to loopback. */
bool plaintext_check_start(const struct node_options *o);

#endif
