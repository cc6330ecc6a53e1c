/* shared_settings.h - lists the settings that all nodes should share, for
 * `coatcheck status` to compare. Pure. */
#ifndef NODE_SHELL_SETTINGS_SHARED_SETTINGS_H
#define NODE_SHELL_SETTINGS_SHARED_SETTINGS_H

#include "node/shell/node.h"
#include "proto/codec/message.h"

/* The rows point into the struct itself, so do not copy it. */
struct shared_settings {
    struct shared_setting rows[8];
    unsigned n;
    char election_ms[16], value_mib[16], skipped[SKIPPED_ENTRIES_MAX * 32];
};

/* Lists the values in effect, but not those of a listener that is off. */
void shared_settings_list(const struct node_options *o,
                          struct shared_settings *out);

#endif
