/* plaintext_check.h - no node is open to a network by accident.
 *
 * A node is EXPOSED if it takes plain connections at an address beyond
 * loopback. That is refused, unless its settings say `insecure`, or its data
 * directory is INHERITED: a release that knew no TLS has made it, and it has
 * never required TLS since. All other directories have the file `guarded`
 * (docs/decisions/0050). Names are looked up, and the disk is waited for. */
#ifndef NODE_SHELL_SECURITY_PLAINTEXT_CHECK_H
#define NODE_SHELL_SECURITY_PLAINTEXT_CHECK_H

#include <stdbool.h>

#include "proto/base/macros.h"

struct node_options;

/* To be asked before the directory is opened. */
bool plaintext_check_is_inherited(const char *data);

/* May it start? If not, a line in error[CERTIFICATES_ERROR_SIZE]. Changes
 * nothing. */
MUST_CHECK bool plaintext_check_check(const struct node_options *o,
                                      char *error);

/* It starts, and its directory is open: mark that, and warn. True if it is
 * exposed. */
bool plaintext_check_start(const struct node_options *o, bool inherited);

#endif
