/* probe.h - fetches the cluster map from one endpoint.
 *
 * Each run uses a new connection, because a host name or a load balancer may
 * lead to another cluster than it did before. */
#ifndef CLIENT_ENGINE_PRIMARY_PROBE_H
#define CLIENT_ENGINE_PRIMARY_PROBE_H

#include "proto/map/map.h"
#include "rpc/dialer.h"

struct coat_client;

struct endpoint_probe {
    struct coat_client *client;
    const struct address *address;
    struct dialer *dialer; /* NULL: not running */
    instant started;
    /* The last result: OK, NOT_INITIALISED, UNAUTHENTICATED if the password was
     * wrong, or else CONNECTION. */
    enum status status;
    uint8_t cluster[ID_BYTES]; /* of the last map, even if later runs failed */
    struct cluster_map *map;   /* owned until the caller takes it */
};

/* Starts a run, unless one is in progress or began less than `interval` ago.
 * Abandons a run that takes too long. */
void endpoint_probe_run(struct endpoint_probe *p, duration interval);
/* Ends the run, if any, and frees the map. */
void endpoint_probe_stop(struct endpoint_probe *p);

#endif
