/* config_defaults.h - the ports that the setting `defaults` opens, and the
 * defaults that depend on a port being open. */
#ifndef NODE_CONFIG_DEFAULTS_H
#define NODE_CONFIG_DEFAULTS_H

#include "node/settings.h"
#include "proto/limits.h"

enum { DEFAULT_PORTS = 5 };

/* Storage for the addresses that are derived from `listen`. */
struct default_addresses {
    char text[DEFAULT_PORTS][ADDRESS_MAX + 8];
    char replica_port[sizeof "65535"]; /* untouched unless it is derived */
};

/* Fills in the settings that `s` lacks, and unsets the Redis and HTTP listeners
 * that are "off". `s` then points into `storage`. On failure, reports the
 * setting at fault and returns false. */
MUST_CHECK bool config_defaults_apply(struct settings *s,
                                      struct default_addresses *storage);

#endif
