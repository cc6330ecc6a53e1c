/* read_check.h - the rule for reads of several groups without locks
 * (several.c, pipeline/reads.c).
 *
 * Such a read gets all keys, and then all their versions again. If none has
 * changed, all values held at one moment between the two.
 *
 * Group clocks differ slightly, but keys with one deadline must appear to
 * expire together. So the check also fails if it finds a key whose deadline has
 * passed in a group where it missed one. A clock that is far ahead is ignored,
 * or every read of a missing key would fail. */
#ifndef NODE_FRONT_REDIS_COMMANDS_READ_CHECK_H
#define NODE_FRONT_REDIS_COMMANDS_READ_CHECK_H

#include "node/core/shard.h"
#include "proto/op/absence.h"
#include "proto/op/round.h"

/* Zeroed at the start of a check. */
struct read_check {
    uint64_t missed_at; /* latest group clock at which a key was absent */
    uint64_t deadline;  /* earliest of the keys found; 0: none */
};

/* Takes the second reply for a key, OK or NOT_FOUND. Returns false if the read
 * is invalid, whatever the other replies say. */
static inline bool read_check_holds(struct read_check *x, const struct shard *s,
                                    struct key_state was,
                                    const struct operation_reply *r)
{
    if (r->status == STATUS_NOT_FOUND) {
        if (r->clock > x->missed_at &&
            r->clock <= shard_clock(s) + GROUP_SKEW_MAX_MS)
            x->missed_at = r->clock;
    } else if (r->expire_at && (!x->deadline || r->expire_at < x->deadline)) {
        x->deadline = r->expire_at;
    }
    return key_state_holds(was, r) &&
           (!x->deadline || x->missed_at < x->deadline);
}

#endif
