/* raise.h - a cluster below SERVING_LEVEL_MIN raises its own feature level.
 *
 * This release reads what older ones stored, but cannot act as they did. While
 * a shard's map is below that level, its data replicas answer no peer and log
 * no command, it refuses their requests, and its background jobs rest. The meta
 * group runs, and logs only a recovery and the raise:
 *
 * 1. Its leader rewrites users who would gain rights (proto/auth/old_rules.h).
 * 2. Each node asks for the level, as `coatcheck upgrade --force` does. A
 *    leader of the last release accepts that too.
 *
 * Both steps name the epoch that they are based on, so they can be repeated.
 * The last release could produce the same logs: restart all nodes, and upgrade.
 * Pure. */
#ifndef NODE_CORE_CONTROL_RAISE_H
#define NODE_CORE_CONTROL_RAISE_H

#include "node/core/event.h"

struct cluster_map;
struct replica;
struct shard;

struct raise {
    instant next;
    const char *waits_for; /* static text; only in shard 0, and may be NULL */
};

void raise_turn(struct shard *s, struct effects *fx);
instant raise_wake_at(const struct shard *s);
/* Called when the shard's map has replaced `before`. */
void raise_map(struct shard *s, const struct cluster_map *before);
/* May the leader `r` of a meta group below that level log the request `o`? */
bool raise_admits(const struct replica *r, const struct operation *o);

#endif
