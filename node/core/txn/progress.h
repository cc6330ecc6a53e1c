/* progress.h - tells every shard that a long transaction is making progress.
 *
 * A request that waits for a lock is refused from time to time, and its
 * frontend retries it. The frontend cannot tell a large transaction from locks
 * whose coordinator has failed. So a coordinator reports its keyspace every
 * PROGRESS_EVERY_MS while a long round advances, and frontends do not count
 * that time against their requests. Without reports, the requests time out.
 * A leader that applies a long entry reports all keyspaces in the same way.
 *
 * Reports affect only how long a request is retried, so they may be lost. */
#ifndef NODE_CORE_TXN_PROGRESS_H
#define NODE_CORE_TXN_PROGRESS_H

#include "proto/base/bytes.h"
#include "proto/base/time.h"
#include "proto/levels.h"

struct shard;

enum {
    PROGRESS_EVERY_MS = 250,
};

/* Returns when the last report for `keyspace` arrived, or 0 if unknown. */
instant progress_reported(const struct shard *s, struct slice keyspace);

/* Call whenever a leader's entry pauses. `began` is its first pause. */
void progress_report_entry(struct shard *s, instant began);

/* Handles ITEM_PROGRESS. Returns false if it is malformed. */
bool progress_on_report(struct shard *s, struct slice body);

#endif
