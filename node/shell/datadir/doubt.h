/* doubt.h - readmits an outdated data directory, and tracks its catch-up. */
#ifndef NODE_SHELL_DATADIR_DOUBT_H
#define NODE_SHELL_DATADIR_DOUBT_H

#include "proto/base/macros.h"

struct node;

/* Readmits a data directory that the cluster refused as an outdated copy, if
 * the `refused_data` option allows it. Returns false, with a message in
 * `error`, if the decision cannot be saved. */
MUST_CHECK bool doubt_decide(struct node *n, char *error);
void doubt_tick(struct node *n);

#endif
