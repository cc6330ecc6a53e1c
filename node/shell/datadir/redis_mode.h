/* redis_mode.h - remembers a node's Redis mode, for `redis-mode: keep`. */
#ifndef NODE_SHELL_DATADIR_REDIS_MODE_H
#define NODE_SHELL_DATADIR_REDIS_MODE_H

#include "node/shell/datadir/datadir.h"

/* Sets `*standalone` to the mode of the directory's previous start. A new
 * directory is standalone. Releases before 0.5.0 recorded no mode, so theirs is
 * the default of the Compose file that created the cluster.
 * On failure, one line in error[DATADIR_ERROR_SIZE]. */
enum status redis_mode_recall(const struct datadir *d, bool *standalone,
                              char *error);
/* Records the mode if it has changed. A failure is only logged. */
void redis_mode_record(const struct datadir *d, bool standalone);

#endif
