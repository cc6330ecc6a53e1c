/* call_level.h - what later feature levels added to calls of level 5.
 *
 * A node of level 5 logs an option of level 6 unchecked, and every replica must
 * reject it as that node does. So call_encode() marks a call that uses a new
 * option with CALL_NEW_OPTION, which requires level 6, and call_decode() hides
 * the option of a call without the mark. A logged call thus means the same to
 * every release.
 *
 * Pure; any thread. */
#ifndef PROTO_CALL_CALL_LEVEL_H
#define PROTO_CALL_CALL_LEVEL_H

#include "proto/call/calls.h"
#include "proto/levels.h"

/* The functions below require a call with valid arity. */

/* Returns the index of the first argument that needs feature level 6, or 0. */
uint32_t call_new_option(const struct call_words *w);
/* Garbles an option that needs feature level 6, so that the command fails as it
 * does on a level 5 node. `room` must hold the command's argument array. */
void call_hide_new_option(struct call_words *w, struct buf *room);
/* Returns the feature level that the call and its options need. */
unsigned call_words_level(const struct call_words *w);

/* Returns the feature level, from 7 on, that an option or payload of the
 * encoded command needs, or 0. This only serves to refuse a whole request. The
 * log entry's level decides how a command is executed. */
unsigned call_addition_level(const struct operation *o);

/* ---- long members of sorted sets ----
 *
 * A long member can come from stored data rather than from an argument, so the
 * log entry's level decides whether it is allowed (node/machine/command.h). */

enum { CALL_SHORT_MEMBER_MAX = 4096 };

/* The result of adding a long member below level 7. Replicas of all releases
 * cache these bytes, so they cannot change. */
#define CALL_LONG_MEMBER_ERROR                                                 \
    "ERR a member of a sorted set has at most 4096 bytes"

/* Returns true if the command's arguments add a sorted set member longer than
 * CALL_SHORT_MEMBER_MAX. */
bool call_adds_long_member(const struct operation *o);
/* Returns the message to show a client: `error`, or static text that adds a
 * remedy. */
struct slice call_error_explained(struct slice error);

/* Returns the name of the type if the call is a RESTORE of a document or a
 * filter, and otherwise NULL. */
const char *call_restores_module(const struct call_words *w);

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
