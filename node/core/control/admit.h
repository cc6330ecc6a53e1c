/* admit.h - which changes of the cluster map somebody may ask for.
 *
 * The meta group carries out any change that is legal (proto/map/map_change.h).
 * Whether it is wise can only be said by its leader, who knows the newest map
 * and who is there. What could never end well is refused there, before it is
 * proposed, with a reason and what would help. */
#ifndef NODE_CORE_CONTROL_ADMIT_H
#define NODE_CORE_CONTROL_ADMIT_H

#include <stdbool.h>

struct effects;
struct replica;
struct routed;
struct shard;

/* Is the change `q` refused? Then that was answered; the reply's value is the
 * reason, a line for a person. `r`: the meta group's replica, which leads. */
bool admit_refuses(struct shard *s, const struct replica *r,
                   const struct routed *q, struct effects *fx);

#endif
