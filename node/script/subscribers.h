/* subscribers.h - a node's copy of the cluster's subscription counts, from
 * which PUBLISH in a script gets its reply without waiting, and by which
 * messages are routed (node/front/redis/pubsub/interest.h).
 *
 * Each event loop of each node is a source of numbered reports:
 *
 *   report  u8 loop | u8 kind | u64 number | rows
 *   row     u64 hash of scope and name | i32 change of the count |
 *           u16 0, or the size of a pattern plus 1 | that pattern
 *
 * A scope is a set of subscribers that a message can reach; 0 is all of them.
 * A report of changes has the next number; a snapshot repeats the last, unless
 * it brings changes. After a gap, the copy needs a snapshot. A silent source is
 * forgotten.
 *
 * Memory and matching work are bounded. Beyond a bound, a count is at least 1,
 * because scripts take 0 to mean that they need not publish. Thread-safe. */
#ifndef NODE_SCRIPT_SUBSCRIBERS_H
#define NODE_SCRIPT_SUBSCRIBERS_H

#include "proto/base/bytes.h"

enum { SUBSCRIBERS_SILENT_TICKS = 50 };

enum subscribers_report {
    SUBSCRIBERS_CHANGES,
    SUBSCRIBERS_SNAPSHOT,
    SUBSCRIBERS_PARTIAL, /* a snapshot that lacks some rows */
};

struct cluster_map;
struct subscribers;

/* These append a report's header, and a row. */
void subscribers_report_begin(struct buf *out, unsigned loop,
                              enum subscribers_report kind, uint64_t number);
void subscribers_report_add(struct buf *out, uint32_t scope, bool sharded,
                            bool is_pattern, struct slice name, int32_t change);

struct subscribers *subscribers_new(size_t bytes_max, uint64_t seed);
void subscribers_free(struct subscribers *t);

/* Applies a report from `node`. Returns false if its source should send a
 * snapshot, which is also the case after a malformed report. */
bool subscribers_apply(struct subscribers *t, uint32_t node,
                       struct slice report);
/* Returns true if the copy of a source is current as of report `number`. The
 * source then does not count as silent. */
bool subscribers_verify(struct subscribers *t, uint32_t node, unsigned loop,
                        uint64_t number);
/* Call every 100 ms. */
void subscribers_tick(struct subscribers *t);

/* Returns the number of subscriptions that match `channel`. `table` is a
 * struct subscribers. */
uint64_t subscribers_count(void *table, uint32_t scope, bool sharded,
                           struct slice channel);
/* Sets `gets[i]` if the map's node i has a matching subscription, or may have
 * one: its copy is incomplete, or matching takes more than `steps` (glob.h). */
void subscribers_route(struct subscribers *t, const struct cluster_map *map,
                       bool sharded, struct slice channel, int64_t steps,
                       bool *gets);

#endif
