/* reread.c - see reread.h. */
#include "node/front/redis/reread.h"

#include "node/front/redis/retry_private.h"
#include "proto/base/planted.h"

static bool may_share_key(const struct redis_cmd *a, const struct redis_cmd *b)
{
    return a->buckets & b->buckets && a->database == b->database &&
           (!redis_has_one_key(a) || !redis_has_one_key(b) ||
            slice_equal(a->op.key, b->op.key));
}

/* Returns true if a single-operation command is waiting to be sent again. */
static bool is_unsent(const struct redis_cmd *cmd)
{
    return cmd->state == CMD_RETRYING || cmd->state == CMD_STREAMING;
}

void redis_outdate_later(struct redis_cmd *cmd)
{
    if (!cmd->part_of)
        cmd->read.outdated = false;
    for (struct redis_cmd *x = cmd; (x = TAILQ_NEXT(x, next));) {
        if (!x->is_read || x->read.outdated || !may_share_key(cmd, x) ||
            PLANTED(REREAD_SKIPPED) ||
            (x->part_of ? !x->anew : !x->answer || is_unsent(x)))
            continue;
        x->read.outdated = true;
        redis_count_read(x);
    }
}

void redis_reread(struct redis_cmd *cmd)
{
    redis_cmd_move(cmd, CMD_RUNNING);
    cmd->read.outdated = cmd->retry.lost = false;
    cmd->effect = CMD_NO_EFFECT;
    cmd->failed = STATUS_OK;
    cmd->complaint = NULL;
    cmd->sum = 0;
    buf_release(&cmd->reply); /* free it, as no memory budget covers it now */
    redis_cmd_begins(cmd);
    if (cmd->part_of) {
        redis_parts_anew(cmd);
        cmd->anew(cmd);
        redis_issue_later(cmd);
    } else {
        redis_retry_later(cmd, 0, STATUS_MOVED);
    }
    redis_retry_soon(cmd->client->door);
}
