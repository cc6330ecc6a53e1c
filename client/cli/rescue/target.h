/* target.h - inspects, creates and configures the keyspace cli->keyspace.
 *
 * The functions block, print errors and return an exit code. */
#ifndef CLIENT_CLI_RESCUE_TARGET_H
#define CLIENT_CLI_RESCUE_TARGET_H

#include "client/cli/admin/survey.h"

struct target {
    uint8_t cluster[ID_BYTES];
    unsigned steps; /* the cluster's value limit */
    bool exists, has_keys;
    struct map_keyspace keyspace; /* if it exists */
};

MUST_CHECK int target_inspect(struct cli *cli, struct target *out);

/* Creates the keyspace with the placement of `source`, and updates `t`. */
MUST_CHECK int target_create(struct cli *cli, struct target *t,
                             const struct map_keyspace *source);

/* Applies the other settings of `source`. Call this after loading, since limits
 * could refuse or evict keys. */
MUST_CHECK int target_configure(struct cli *cli,
                                const struct map_keyspace *source);

#endif
