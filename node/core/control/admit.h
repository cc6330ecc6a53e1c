/* admit.h - admission checks for requested changes of the cluster map.
 *
 * The meta group applies any legal change (proto/map/map_change.h). Only its
 * leader can judge whether a change is advisable, because it has the newest map
 * and knows which nodes are up. It refuses a change that could never succeed
 * before proposing it, and gives the reason and a remedy. */
#ifndef NODE_CORE_CONTROL_ADMIT_H
#define NODE_CORE_CONTROL_ADMIT_H

#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/macros.h"
#include "proto/base/status.h"

struct cluster_map;
struct effects;
struct replica;
struct routed;
struct shard;

/* Returns true if the map change `q` is refused. The reply has then been sent,
 * with a human-readable reason as its value. `r` is the meta group's leader. */
bool admit_refuses(struct shard *s, const struct replica *r,
                   const struct routed *q, struct effects *fx);

/* Returns OK if every node has the memory for values of `bytes`. Otherwise
 * returns DENIED, with the reason in controller_text(). */
enum status admit_value_limit(struct shard *s, const struct cluster_map *map,
                              uint64_t bytes);

#endif
