/* reread.h - pipelined reads of one key never go backwards.
 *
 * A group reads a connection's requests in their order. That order breaks only
 * when a read is sent again: it may then find a later value than the reads
 * behind it have. Those become OUTDATED. Their replies are dropped, and each is
 * read again when its turn comes.
 *
 * An outdated read must not see its client's later writes. So it stays counted
 * in its buckets (redis.h), and so does a finished read of several keys,
 * which may yet become outdated, until its reply is sent. */
#ifndef NODE_FRONT_REDIS_REREAD_H
#define NODE_FRONT_REDIS_REREAD_H

#include "node/front/redis/redis.h"

/* Is cmd->op.key the only key of this read? */
static inline bool redis_has_one_key(const struct redis_cmd *cmd)
{
    return !cmd->part_of && (cmd->op.op == OP_GET || cmd->what->last == 1);
}

/* This read, or some parts of it, are about to be sent again. */
void redis_outdate_behind(struct redis_cmd *cmd);

/* It is outdated and done, and its client's first command: begin it again. */
void redis_reread(struct redis_cmd *cmd);

#endif
