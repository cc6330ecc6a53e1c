/* tips.h - the tips in the reply to COMMAND. They tell a cluster client where
 * to send a command, and how to combine the replies. */
#ifndef NODE_FRONT_REDIS_REPLY_TIPS_H
#define NODE_FRONT_REDIS_REPLY_TIPS_H

#include "proto/base/bytes.h"

/* Appends the set of tips for a lowercase "command" or "command|subcommand". */
void redis_reply_tips(const char *name, unsigned protocol, struct buf *out);

#endif
