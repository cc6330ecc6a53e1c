/* fitness.h - which nodes are too slow to lead, and whose disk hangs.
 *
 * A node's first shard measures its disk, its pauses and its round trips, and
 * judges them against the other nodes' reports (slowness.h). From feature level
 * 7 it reports to all shards twice a second, and on every tick while its disk
 * is late. Safety does not depend on any of this.
 *
 * FITNESS: u8 enum fitness | u8 has a reference | u32 longest recent disk wait
 * us | SLOW_SIGNALS x u32 reference us | u64 send time ms | u64 echo: the send
 * time of the receiving node's last report plus the time since its receipt, or
 * 0. */
#ifndef NODE_CORE_JOBS_FITNESS_FITNESS_H
#define NODE_CORE_JOBS_FITNESS_FITNESS_H

#include "node/core/event.h"

struct fitness_state;
struct peer;
struct shard;
struct slowness;

enum fitness {
    FITNESS_GOOD,
    FITNESS_SLOW,
    FITNESS_HUNG, /* it cannot acknowledge writes */
};

enum {
    FITNESS_LEVEL = 7,
    FITNESS_HUNG_MS = 5000, /* or two election timeouts, if that is longer */
};

/* Release it with free(). */
struct fitness_state *fitness_new(void);

void fitness_on_disk(struct shard *s, const struct event *e);
/* Twice a second. */
void fitness_report(struct shard *s);
/* ITEM_FITNESS. False: it is malformed. */
bool fitness_on_report(struct shard *s, const struct peer *p,
                       struct slice body);

/* Of any node, on any shard. A silent node keeps its last reported fitness. */
enum fitness fitness_of(const struct shard *s, uint32_t node);
/* On the first shard: the verdict on this node, or NULL if none is in force. */
const struct slowness *fitness_verdict(const struct shard *s);

/* A write here has waited for `age`. Does one of the shard's groups have a
 * majority on much faster disks? Below level 7 that is assumed. */
bool fitness_others_write_faster(const struct shard *s, duration age);

#endif
