/* recover_read.h - recover has the stores that are left read through, so that
 * it neither promises what is damaged nor gives up a sound replica for it.
 *
 * The nodes do it (node/core/replica/inspect.h) while they are asked again and
 * again. Blocking, for as long as it takes. */
#ifndef CLIENT_CLI_CLUSTER_RECOVER_READ_H
#define CLIENT_CLI_CLUSTER_RECOVER_READ_H

#include "client/cli/admin/survey.h"
#include "proto/map/recover.h"

/* How many of these `n` are INSPECTION_PENDING. */
unsigned recover_unread(const struct recover_store *stores, unsigned n);
/* Wait until none is; they are on nodes of `s`. Gives the exit code;
 * what is not 0 was said. */
MUST_CHECK int recover_read(struct cli *cli, const struct survey *s,
                            struct recover_store *stores, unsigned n);

#endif
