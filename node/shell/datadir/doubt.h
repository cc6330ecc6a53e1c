/* doubt.h - a data directory that was let in again although it is old. */
#ifndef NODE_SHELL_DATADIR_DOUBT_H
#define NODE_SHELL_DATADIR_DOUBT_H

#include <stdbool.h>

#include "proto/base/macros.h"

struct node;

/* Let a refused data directory in again, if the options say so. */
MUST_CHECK bool doubt_decide(struct node *n, char *error);
void doubt_tick(struct node *n);

#endif
