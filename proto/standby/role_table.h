/* role_table.h - the states of a cluster's role, their transitions, and the way
 * out of each that keeps the data.
 *
 * A way out needs no agent, no archive and no other cluster. Taking one after
 * the other leads to a primary. Pure. */
#ifndef PROTO_STANDBY_ROLE_TABLE_H
#define PROTO_STANDBY_ROLE_TABLE_H

#include "proto/standby/standby.h"

enum role_state {
    ROLE_STATE_PRIMARY,
    ROLE_STATE_DEMOTING,
    ROLE_STATE_LOADING,
    ROLE_STATE_FOLLOWING,
    ROLE_STATE_APPLYING,
    ROLE_STATE_DRAINING,
    ROLE_STATE_TORN,
    ROLE_STATE_PROMOTING,
    ROLE_STATE_DEPOSED,
    ROLE_STATE_RETURNING,
    ROLE_STATES,
};

struct role_row {
    const char *name;
    unsigned next; /* a bit for each state that one entry can lead to */
    /* The way out. 0: the cluster needs none, because it is or becomes a
     * primary by itself, or has no data. */
    enum standby_kind way_out;
};
extern const struct role_row role_table[ROLE_STATES];

enum role_state role_state_of(const struct standby_status *s);
/* Checks the effect of one entry, and that the new state has its way out.
 * Returns the rule that is broken, or NULL. */
const char *role_table_check(const struct standby_status *before,
                             const struct standby_status *after);

#endif
