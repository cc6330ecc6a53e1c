/* store_kept.h - the records that a group's machine holds in memory.
 *
 * First results (kind 'r'), keyspaces ('k'), parts of large commands ('p'),
 * until when old values are listed ('h'), which map the members follow ('e'),
 * pending cleanup ('q', 'u') and which slots move ('v') are read when a replica
 * starts and when a snapshot was installed. Few and bounded: see
 * node/machine/state/sessions.h and parts.h. */
#ifndef NODE_STORE_STORE_KEPT_H
#define NODE_STORE_STORE_KEPT_H

#include "node/store/store_view.h"
#include "node/store/write_set.h"

/* Append all of them to `out` as puts, in the order of their keys. MAY WAIT.
 * CORRUPT, IO_ERROR */
enum status store_kept(struct store *s, struct write_set *out);

#endif
