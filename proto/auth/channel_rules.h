/* channel_rules.h - confines a user to the channels that match its patterns.
 *
 * The patterns are the `&pattern` rules of Redis ACLs (access.h). They restrict
 * in addition to the rights on keys, even for an admin. A user without patterns
 * passes every check here. Pure. */
#ifndef PROTO_AUTH_CHANNEL_RULES_H
#define PROTO_AUTH_CHANNEL_RULES_H

#include "proto/auth/rights.h"

struct eval;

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

/* Appends the patterns to a script's grants (eval.h). Below
 * LEVEL_OF_CHANNEL_RULES, where they can come from a backup or a primary, it
 * denies all publishing instead. */
void channel_rules_encode(const struct holder *h, unsigned level,
                          struct buf *grants);
bool channel_rules_allow_script(const struct eval *e, struct slice channel);

#endif
