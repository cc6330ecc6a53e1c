/* counts.h - scans that only count a whole keyspace, such as DBSIZE.
 *
 * A worker takes the store's tally (key_tally.h), and subtracts the
 * expired keys, which the index of deadlines names. Equal requests that arrive
 * meanwhile share the next pass. It reads the view of the last of them, a
 * moment at which all were waiting. A count of a pinned view shares nothing. */
#ifndef NODE_SHELL_STORE_READ_COUNTS_H
#define NODE_SHELL_STORE_READ_COUNTS_H

#include "node/machine/calls/read_call.h"

struct effect;
struct loop;

/* Carries out an EFFECT_SCAN or EFFECT_VIEW_SCAN. Returns false, and does
 * nothing, if it is not such a count. */
bool counts_begin(struct loop *l, const struct effect *e);

/* Counts for a transaction. `arg` is a struct store_reader with a view. */
read_call_count counts_read;

#endif
