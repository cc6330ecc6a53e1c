/* fitness.h - which nodes are too slow to lead, and whose disk hangs.
 *
 * A node's first shard measures its disk, its pauses and its round trips, and
 * judges them against the other nodes' reports (slowness.h). It reports to all
 * shards twice a second, and on every tick while its disk is late. Safety
 * does not depend on the verdicts.
 *
 * FITNESS: u8 enum fitness | u8 has resigned | u8 has a reference | u32 longest
 * recent disk wait us | SLOW_SIGNALS x u32 reference us | u64 send time ms |
 * u64 echo: the send time of the receiving node's last report plus the time
 * since its receipt, or 0.
 *
 * Any shard sends an empty FITNESS to the leader of a replica whose store
 * rejects writes. The receiving shard then treats that node as slow. */
#ifndef NODE_CORE_JOBS_FITNESS_FITNESS_H
#define NODE_CORE_JOBS_FITNESS_FITNESS_H

#include "node/core/event.h"

struct fitness_state;
struct peer;
struct replica;
struct shard;
struct slowness;

enum fitness {
    FITNESS_GOOD,
    FITNESS_SLOW,
    FITNESS_HUNG, /* the node cannot acknowledge writes */
};

enum {
    /* Disk wait after which a node is hung; at least two election timeouts. */
    FITNESS_HUNG_MS = 5000,
};

/* The caller frees the result with free(). */
struct fitness_state *fitness_new(void);

void fitness_on_disk(struct shard *s, const struct event *e);
/* Sends the reports. Call twice a second and when s->disk_hangs changes. */
void fitness_report(struct shard *s);
/* Handles ITEM_FITNESS. Returns false if it is malformed. */
bool fitness_on_report(struct shard *s, const struct peer *p,
                       struct slice body);
/* Returns an upper bound on the delay of the gossip that arrives from `node`
 * now, or 0 if unknown. It is a round trip if the gossip follows a report. */
duration fitness_max_delay(const struct shard *s, uint32_t node);

/* Returns any node's fitness. A silent node keeps its last reported value. */
enum fitness fitness_of(const struct shard *s, uint32_t node);
/* Returns true if the store has been rejecting a write for `at_least`, although
 * the disk has space. */
bool fitness_store_stalls(const struct shard *s, const struct replica *r,
                          duration at_least);
/* Returns true if `node` stopped its heartbeats because a log write is late. */
bool fitness_has_resigned(const struct shard *s, uint32_t node);
/* Returns the verdict that this node is slow, or NULL. First shard only. */
const struct slowness *fitness_verdict(const struct shard *s);

/* Returns true if one of the shard's groups has a majority whose disk waits are
 * much shorter than `age`. */
bool fitness_others_write_faster(const struct shard *s, duration age);

#endif
