/* call_level.h - keeps the meaning of calls in old logs.
 *
 * A node of level 5 logged an option of level 6 unchecked, and replay must
 * reject it as that node did. So call_encode() marks a call that uses a new
 * option with CALL_NEW_OPTION, and call_decode() hides the option of a call
 * without the mark.
 *
 * Pure; any thread. */
#ifndef PROTO_CALL_CALL_LEVEL_H
#define PROTO_CALL_CALL_LEVEL_H

#include "proto/call/calls.h"
#include "proto/old_levels.h"

/* The functions below require a call with valid arity. */

/* Returns the index of the first argument that needs feature level 6, or 0. */
uint32_t call_new_option(const struct call_words *w);
/* Garbles an option that needs feature level 6, so that the command fails as it
 * does on a level 5 node. `room` must hold the command's argument array. */
void call_hide_new_option(struct call_words *w, struct buf *room);

/* ---- long members of sorted sets ----
 *
 * A long member can come from stored data rather than from an argument, so the
 * log entry's level decides whether it is allowed (node/machine/command.h). */

enum { CALL_SHORT_MEMBER_MAX = 4096 };

/* The result of adding a long member below level 7. Replicas of all releases
 * cache these bytes, so they cannot change. */
#define CALL_LONG_MEMBER_ERROR                                                 \
    "ERR a member of a sorted set has at most 4096 bytes"

/* Returns the call that executes `k` at this feature level. Only the node that
 * computes the reply may choose. A script or a coordinator logs its choice,
 * because the entry with its writes may get another level. */
static inline const struct call_kind *call_at_level(const struct call_kind *k,
                                                    unsigned level)
{
    return k->number == CALL_INCRBYFLOAT && level >= LEVEL_OF_DECIMAL_FLOATS
               ? call_kind(CALL_INCRBYFLOAT80)
               : k;
}

#endif
