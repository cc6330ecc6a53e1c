/* geo.h - helpers shared by the GEO commands. */
#ifndef NODE_MACHINE_TYPES_GEO_GEO_H
#define NODE_MACHINE_TYPES_GEO_GEO_H

#include "node/machine/collection/bulk.h"
#include "node/machine/types/geo/geohash.h"

/* These parse from argument `i` on, and return false if the call has failed. */
bool geo_parse_point(struct call *c, uint32_t i, struct geo_point *out);
bool geo_parse_unit(struct call *c, uint32_t i, double *meters);

/* Gets a member's coordinates. Returns false if it does not exist. */
bool geo_find(struct collection *k, struct slice member, struct geo_point *out);

void geo_answer_point(struct buf *out, struct geo_point p);
void geo_answer_distance(struct buf *out, double distance);

#endif
