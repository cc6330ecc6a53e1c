/* catalog.h - a standby's meta group takes over the primary's catalog.
 *
 * Keyspaces keep the primary's IDs, which are part of every record's key. The
 * primary's users and roles replace the standby's, unless the primary requires
 * no login. The standby keeps its own join tokens. Pure. */
#ifndef NODE_MACHINE_STANDBY_CATALOG_H
#define NODE_MACHINE_STANDBY_CATALOG_H

#include "proto/archive/archive.h"

struct doing;

/* Applies the catalog `bytes`, and sets `*settings` to those in it. The map's
 * epoch rises only if something has changed.
 *
 * CORRUPT, WRONG_VERSION, TOO_LARGE  nothing has changed
 * BUSY  as many keyspaces as possible are being dropped, and nothing else has
 *       changed; try again once they are purged */
enum status catalog_apply(struct doing *d, struct slice bytes,
                          struct archive_settings *settings);

#endif
