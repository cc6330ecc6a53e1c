/* outdated.h - what clients say of a map below SERVING_LEVEL_MIN. */
#ifndef PROTO_OUTDATED_H
#define PROTO_OUTDATED_H

#include "proto/limits.h"

static_assert(SERVING_LEVEL_MIN == 10, "update DETAIL_OUTDATED");

/* A node is raising the level, or none is. */
#define DETAIL_RAISING "the cluster is still raising its feature level"
#define DETAIL_OUTDATED                                                        \
    "the cluster is below feature level 10: on 0.5.0, run its `coatcheck "     \
    "upgrade` or restart a node with this release; if older, back up with "    \
    "the old `coatcheck`, stop all nodes, install, and start them"

#endif
