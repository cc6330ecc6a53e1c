/* call_level.h - options that feature level 6 added to calls of level 5.
 *
 * A node of level 5 logs such a call unchecked, and every replica must then
 * reject it as that node does. So call_encode() marks a call that uses a new
 * option with CALL_NEW_OPTION, which requires level 6, and call_decode() hides
 * the option of a call without the mark. A logged call thus means the same to
 * every release.
 *
 * Pure; any thread. */
#ifndef PROTO_CALL_CALL_LEVEL_H
#define PROTO_CALL_CALL_LEVEL_H

#include "proto/call/calls.h"

enum { LEVEL_OF_NEW_OPTIONS = 6 }; /* limits.h */

/* All take a call whose arity fits. */

/* The position of its first new option, or 0. */
uint32_t call_new_option(const struct call_words *w);
/* Make a call with a new option fail as it does at level 5. Its list of words
 * is the content of `room`. */
void call_hide_new_option(struct call_words *w, struct buf *room);
/* The feature level that it needs, with its options. */
unsigned call_words_level(const struct call_words *w);

#endif
