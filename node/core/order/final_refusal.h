/* final_refusal.h - refusals that do not hold up a sender's later requests.
 *
 * After a refusal that is safe to retry, a leader also rejects the requests
 * behind it, so that they do not overtake the retry. No retry can succeed on a
 * standby, where that would resend a whole pipeline for each write in it. */
#ifndef NODE_CORE_ORDER_FINAL_REFUSAL_H
#define NODE_CORE_ORDER_FINAL_REFUSAL_H

#include "proto/map/map.h"

static inline bool refusal_is_final(const struct cluster_map *map,
                                    enum status why)
{
    return why == STATUS_READONLY && (map->role.kind == CLUSTER_STANDBY ||
                                      map->role.kind == CLUSTER_DEPOSED);
}

#endif
