/* channel_rules.h - the `&pattern` rules of Redis ACLs (access.h).
 *
 * A user with patterns is ALLOWED only the channels that match them, even as an
 * admin. A user without patterns is allowed all. An allowed channel also needs
 * the rights on the key of the same name, unless a pattern GRANTS it. No
 * pattern grants a channel that reports on keys. Pure. */
#ifndef PROTO_AUTH_CHANNEL_RULES_H
#define PROTO_AUTH_CHANNEL_RULES_H

#include "proto/auth/rights.h"

struct eval;

/* The only pattern of a user who is allowed no channel. It matches nothing, in
 * every release. */
#define CHANNEL_RULES_NONE "[]"
/* Among a user's patterns, this one means that none of them grants anything
 * (old_rules.h). It too matches nothing. */
#define CHANNEL_RULES_RESTRICT "[]patterns-only-restrict"

/* Like access_channel_next(), but skips CHANNEL_RULES_NONE. */
static inline bool channel_rules_next(struct reader *r, struct slice *pattern)
{
    while (access_channel_next(r, pattern))
        if (!slice_equal(*pattern, slice_str(CHANNEL_RULES_NONE)))
            return true;
    return false;
}

/* Returns true if `u` has the pattern CHANNEL_RULES_RESTRICT. */
bool channel_rules_only_restrict(const struct access_user *u);

/* Returns true if `h` may use the channel `name`. As in Redis, a pattern of
 * PSUBSCRIBE (`is_pattern`) must equal one of the user's. */
bool channel_rules_allow(const struct holder *h, struct slice name,
                         bool is_pattern);
/* The same for a subscription. Client-side caching may always have its own. */
bool channel_rules_allow_subscription(const struct holder *h, struct slice name,
                                      bool is_pattern);
/* Checks the messages of a transaction, except those of its scripts. */
bool channel_rules_allow_operation(const struct holder *h,
                                   const struct operation *o);

/* Returns true if a pattern gives `h` the right to subscribe to `name` (READ)
 * or to publish on it (WRITE). */
bool channel_rules_grant(const struct holder *h, enum right right,
                         struct slice name, bool is_pattern);

/* Appends the patterns to a script's grants (eval.h). */
void channel_rules_encode(const struct holder *h, struct buf *grants);
bool channel_rules_allow_script(const struct eval *e, struct slice channel);
/* Like channel_rules_grant(); `use` is USE_READ or USE_WRITE. */
bool channel_rules_grant_script(const struct eval *e, unsigned use,
                                struct slice name, bool is_pattern);

#endif
