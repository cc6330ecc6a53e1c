/* plaintext_check.h - keeps a node from accepting plaintext connections from
 * the network by accident.
 *
 * A node is EXPOSED if it accepts plaintext connections on a non-loopback
 * address. It then refuses to start, unless `insecure` is set or its data
 * directory is INHERITED: created by a release without TLS, and never used with
 * required TLS since. All other directories contain the file `guarded`
 * (docs/decisions/0050). These functions block on name lookups and on the
 * disk. */
#ifndef NODE_SHELL_SECURITY_PLAINTEXT_CHECK_H
#define NODE_SHELL_SECURITY_PLAINTEXT_CHECK_H

#include "proto/base/macros.h"

struct node_options;

/* Returns true if the directory was created by a release without TLS and has
 * never required it since. Call before the data directory is opened. */
bool plaintext_check_is_inherited(const char *data);

/* Returns true if the node may start. Otherwise writes a message to
 * error[CERTIFICATES_ERROR_SIZE]. Has no side effects. */
MUST_CHECK bool plaintext_check(const struct node_options *o,
                                      char *error);

/* Call once the data directory is open. Writes the `guarded` file, which
 * enforces plaintext_check(), unless the directory is `inherited` and TLS is
 * not required. If a non-loopback port accepts plaintext, logs a warning and
 * returns true. Also warns of the opposite accident: a listener whose host name
 * resolves only to loopback. */
bool plaintext_check_start(const struct node_options *o, bool inherited);

#endif
