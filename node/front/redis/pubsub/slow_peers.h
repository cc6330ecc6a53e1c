/* slow_peers.h - tracks the nodes whose replies broadcast.c does not wait for.
 *
 * A node is late if it has not answered a query within one second, unless it
 * has answered an earlier query in that time. In that case the query is merely
 * queued, on a slow link or at a busy node. A reply to a later query does not
 * count, so every wait ends. A late node stays late until it answers any query.
 *
 * A node that the failure detector suspects is excused before it is late, but
 * only for a few messages, so that a short pause loses none.
 *
 * Pure. Bounded by NODE_COUNT_MAX. */
#ifndef NODE_FRONT_REDIS_PUBSUB_SLOW_PEERS_H
#define NODE_FRONT_REDIS_PUBSUB_SLOW_PEERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/time.h"
#include "proto/limits.h"

enum { SLOW_PEERS_ANSWER_MS = 1000, SLOW_PEERS_EXCUSED_BYTES = 1 << 20 };

struct slow_peers_node {
    uint32_t node;
    bool late;
    uint64_t id; /* of the last query that it answered, ... */
    instant at;  /* ... and when */
    size_t excused_bytes; /* of queries since then, ... */
    instant excused_at;   /* ... the first of which was asked then */
};

/* Zero-initialised: nobody is late. */
struct slow_peers {
    unsigned n, n_late;
    struct slow_peers_node v[NODE_COUNT_MAX];
};

bool slow_peers_is_late(const struct slow_peers *l, uint32_t node);
/* It has answered the query `id`. True: it was late until now. */
bool slow_peers_answered(struct slow_peers *l, uint32_t node, uint64_t id,
                         instant now);
/* It owes the answer to `id`, which was asked at `asked`; ids count upwards and
 * wrap. True: that has made it late now. */
bool slow_peers_owes(struct slow_peers *l, uint32_t node, uint64_t id,
                     instant asked, instant now);
/* It is suspected. True: do not wait for its answer to this query. */
bool slow_peers_excuse(struct slow_peers *l, uint32_t node, size_t bytes,
                       instant asked);
/* Its connection has ended: it begins anew. The last of `v` takes its place. */
void slow_peers_forget(struct slow_peers *l, uint32_t node);

#endif
