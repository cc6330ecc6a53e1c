/* call_names.h - arguments that cannot be key names, because they are empty or
 * longer than KEY_BYTES_MAX.
 *
 * A call that could create such a key is refused. Anywhere else the name is
 * ABSENT: the call sees a missing key, and call_keys() skips it, so that it
 * needs no group, lock or right. call_encode() marks a call with an absent name
 * (call_level.h). An unmarked call is refused, as below level 7.
 *
 * Implemented in calls.c. Calls must have valid arity. Pure. */
#ifndef PROTO_CALL_CALL_NAMES_H
#define PROTO_CALL_CALL_NAMES_H

#include "proto/call/calls.h"

static inline bool name_is_key(struct slice name)
{
    return name.size && name.size <= KEY_BYTES_MAX;
}

/* Like call_keys(), but also visits key arguments that are empty or too long,
 * which the command treats as missing keys. */
bool call_names(const struct call_words *w, call_key *visit, void *arg);
bool call_has_absent_name(const struct call_words *w);

#endif
