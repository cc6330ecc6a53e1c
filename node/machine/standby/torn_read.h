/* torn_read.h - answers ARCHIVE_TORN (proto/standby/replay_torn.h) from a view
 * of a data group.
 *
 * It scans the keys' records, because a new or renamed tree may not have its
 * owner record yet. It reads no tree. Pure. */
#ifndef NODE_MACHINE_STANDBY_TORN_READ_H
#define NODE_MACHINE_STANDBY_TORN_READ_H

#include "node/machine/move/copy_run.h"

/* Appends the reply for the batch that starts at `at`. Fails with INVALID if
 * that is no cursor, or with CORRUPT or WRONG_VERSION for unreadable rows. */
enum status torn_read(const struct copy_source *view, struct slice at,
                      struct buf *out);

#endif
