/* map_role.h - whether a cluster is a primary or a standby. The role is part of
 * the map; proto/standby/standby.h describes how it changes. Level 7. Pure. */
#ifndef PROTO_MAP_MAP_ROLE_H
#define PROTO_MAP_MAP_ROLE_H

#include "proto/base/bytes.h"
#include "proto/codec/message.h"

struct cluster_map;

/* Only a primary accepts writes. Stored: never renumber. */
enum cluster_role {
    CLUSTER_PRIMARY,
    CLUSTER_DEMOTING,
    CLUSTER_STANDBY, /* still loading if cluster_map.restoring is set */
    CLUSTER_PROMOTING,
    CLUSTER_DEPOSED,
    CLUSTER_ROLE_LAST = CLUSTER_DEPOSED,
};

/* Zeroed in a cluster that has always been a primary. */
struct map_role {
    enum cluster_role kind;
    uint64_t epoch;      /* the map epoch at which `kind` last changed */
    uint64_t generation; /* of its last promotion; 0: none */
    /* The highest generation in its history that began with a forced promotion,
     * and so may have lost writes; 0: none. */
    uint64_t forced;
    uint64_t version, clock_ms; /* the floors that its last promotion set */
    uint8_t lineage[ID_BYTES];  /* see map_lineage() */
    /* A new standby has its base, but has yet to reach the end of the archive.
     * It serves no reads, because the base may be a day old. */
    bool catching_up;
};

/* Such as "primary". */
const char *cluster_role_name(enum cluster_role role);
/* Returns the ID of the cluster that began the archive, which a primary and its
 * standbys share. It is zero in a new standby until its agent has reported. */
const uint8_t *map_lineage(const struct cluster_map *map);

/* Values of cluster_map.startup_wait_ms, besides a time. */
enum { STARTUP_WAIT_AUTO, STARTUP_WAIT_OFF, STARTUP_WAIT_DEFAULT_MS = 60000 };
/* Returns for how long, after an outage, writes wait until the agent has
 * looked for a promotion. 0: they do not wait. */
uint64_t map_startup_wait(const struct cluster_map *map);

void map_role_encode(const struct map_role *role, struct buf *out);
/* Sets in->failed if the role is malformed. */
void map_role_read(struct reader *in, struct map_role *out);

#endif
