/* old_rules.h - keeps users from gaining rights when their level rises.
 *
 * Below LEVEL_OF_CHANNEL_GRANTS, channel patterns only restrict, and rules for
 * exact keys grant nothing. The same document would grant more today. Pure. */
#ifndef PROTO_AUTH_OLD_RULES_H
#define PROTO_AUTH_OLD_RULES_H

#include "proto/base/bytes.h"

/* Returns true if some rules grant less at the feature level `level`. */
bool old_rules_hold_at(unsigned level);

/* Returns false if `document`, which was in force at `level`, gives nobody more
 * today, or is invalid. Otherwise replaces `out` by a document of the same
 * epoch and format that gives today what it gave then. In each user that might
 * gain, it drops the exact keys and `&*`, and adds CHANNEL_RULES_RESTRICT to
 * other patterns. Without room for that, the user loses its last patterns. For
 * its own result, it returns false. */
bool old_rules_keep(struct slice document, unsigned level, struct buf *out);

#endif
