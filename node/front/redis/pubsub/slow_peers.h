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

#include <stddef.h>
#include <stdint.h>

#include "proto/base/time.h"
#include "proto/limits.h"

enum { SLOW_PEERS_ANSWER_MS = 1000, SLOW_PEERS_EXCUSED_BYTES = 1 << 20 };

struct slow_peers_node {
    uint32_t node;
    bool late;
    uint64_t id; /* last query that the node answered */
    instant at;  /* time of the last reply */
    /* The size of the queries, since the node's last reply, that did not wait
     * for it because it is suspected to be down. */
    size_t excused_bytes;
    instant excused_at;   /* when the first of those queries was sent */
};

/* Tracks the nodes whose replies are overdue. When zeroed, there are none. */
struct slow_peers {
    unsigned n, n_late;
    struct slow_peers_node v[NODE_COUNT_MAX];
};

bool slow_peers_is_late(const struct slow_peers *l, uint32_t node);
/* Records a reply to query `id`. Returns true if the node had been marked as
 * late, which a reply ends. */
bool slow_peers_answered(struct slow_peers *l, uint32_t node, uint64_t id,
                         instant now);
/* Records that query `id`, sent at `asked`, is still unanswered. IDs increase
 * and wrap around. Returns true if this marks the node as late, so that queries
 * no longer wait for it. */
bool slow_peers_owes(struct slow_peers *l, uint32_t node, uint64_t id,
                     instant asked, instant now);
/* Returns true if a query of `bytes` need not wait for a node that is suspected
 * to be down. This is allowed for up to SLOW_PEERS_EXCUSED_BYTES between two of
 * its replies. */
bool slow_peers_excuse(struct slow_peers *l, uint32_t node, size_t bytes,
                       instant asked);
/* Removes a disconnected node. The last element of `v` takes its place. */
void slow_peers_forget(struct slow_peers *l, uint32_t node);

#endif
