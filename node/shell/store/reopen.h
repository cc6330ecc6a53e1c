/* reopen.h - a store that cannot be written any more is closed and opened anew.
 *
 * Once a compaction has met an error other than a full disk, RocksDB takes no
 * more files until it is opened again. To the data that is a crash: what cannot
 * be flushed first is applied again from the log.
 *
 * Workers do what waits for the disk. Those who still read the old store are
 * waited for, tick by tick. All of this is on the store's loop. */
#ifndef NODE_SHELL_STORE_REOPEN_H
#define NODE_SHELL_STORE_REOPEN_H

#include <stdint.h>

#include "proto/base/status.h"

struct loop;
struct reopening;
struct store;

/* `status` is that of stores_open(), and told in the log; `store`, if that is
 * OK, the callee's. */
typedef void reopen_done(struct loop *l, uint32_t group, enum status status,
                         struct store *store);

/* Takes `store`, of which nobody gets a new reference; NULL: an earlier try has
 * closed it. What this gives is good until `done` is called. */
struct reopening *reopen_begin(struct loop *l, uint32_t group,
                               struct store *store, reopen_done *done);
void reopen_tick(struct reopening *r);
/* Instead of `done`, when no worker is left. NULL is legal. */
void reopen_cancel(struct reopening *r);

#endif
