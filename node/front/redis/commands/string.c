/* string.c - GET, SET and the other commands about a key's bytes. */
#include "node/front/redis/redis.h"

#include "node/front/redis/call.h"
#include "node/machine/calls/args.h"
#include "node/store/layout.h"

/* ---- answers that several commands have ---- */

/* The value, or null. */
static bool answer_value(struct redis_cmd *cmd, const struct operation_reply *r,
                         struct buf *out)
{
    if (r->status == STATUS_OK || r->status == STATUS_NOT_FOUND ||
        r->status == STATUS_NOT_MET) {
        if (r->has_value)
            resp_bulk(out, r->value);
        else
            resp_null(out, cmd->protocol);
        return true;
    }
    return false;
}

static bool answer_set(struct redis_cmd *cmd, const struct operation_reply *r,
                       struct buf *out)
{
    if (r->status == STATUS_OK)
        resp_simple(out, "OK");
    else if (r->status == STATUS_NOT_MET)
        resp_null(out, cmd->protocol);
    else
        return false;
    return true;
}

static bool answer_length(struct redis_cmd *cmd,
                          const struct operation_reply *r, struct buf *out)
{
    (void)cmd;
    if (r->status != STATUS_OK && r->status != STATUS_NOT_FOUND)
        return false;
    resp_integer(out, r->status == STATUS_OK ? (int64_t)r->argument : 0);
    return true;
}

/* Of a GET without the value. */
static bool answer_size(struct redis_cmd *cmd, const struct operation_reply *r,
                        struct buf *out)
{
    if (operation_reply_type(r) == LAYOUT_TYPE_BYTES)
        return answer_length(cmd, r, out);
    redis_status_error(out, STATUS_WRONG_TYPE);
    return true;
}

/* ---- GET and SET ---- */

void redis_get(struct redis_cmd *cmd, const struct redis_args *a)
{
    cmd->op = (struct operation){.op = OP_GET, .key = redis_arg(a, 1)};
    redis_go(cmd, answer_value);
}

/* ---- a GET right behind a SET ----
 *
 * To read what the SET before it has written a GET waits until a majority has
 * that on disk; and the next SET of the key, with all that is behind it, waits
 * for the GET. A pipeline that has both in turn would take a sync of the disks
 * for each pair.
 *
 * But a plain SET tells what is to be found. If the GET had arrived here before
 * the SET was sent to its group, and the SET ends with OK, then the key held
 * that value at a moment after the GET was asked for and before it is answered:
 * the one in which the SET was executed. So that is a linearizable answer,
 * whatever others write, and however often the SET was asked for. (Had the GET
 * come later others might have written meanwhile, and been answered.)
 *
 * If the SET ends otherwise the GET is asked for as one that was refused: it is
 * told so if a later write of its key was executed meanwhile (retry.c). So no
 * GET follows under a quota, where a SET can fail without any fault. */

enum { FOLLOW_BYTES_MAX = 64 * 1024 }; /* they are copied once more */

bool redis_may_follow(const struct redis_cmd *cmd)
{
    const struct redis_cmd *set = TAILQ_PREV(cmd, redis_cmds, next);

    if (cmd->client->tracker) /* it may have missed a change since the SET */
        return false;
    return cmd->what->start == redis_get && set && set->state != CMD_DONE &&
           set->op.op == OP_SET && !set->op.flags &&
           set->op.value.size <= FOLLOW_BYTES_MAX &&
           set->database == cmd->database &&
           cmd->client->ends <= set->seen &&
           slice_equal(set->op.key, cmd->op.key) &&
           !redis_has_quota(cmd->client->door->l, cmd->database);
}

void redis_tell_follower(struct redis_cmd *cmd, enum status st)
{
    struct redis_cmd *get = TAILQ_NEXT(cmd, next);
    struct operation_reply found = {.has_value = true, .value = cmd->op.value};
    const struct operation_reply refused = {.status = STATUS_UNAVAILABLE};

    if (!get || get->state != CMD_FOLLOWING)
        return;
    redis_cmd_move(get, CMD_RUNNING);
    if (st != STATUS_OK) {
        get->read.late = true;
        redis_count_read(get);
        redis_result(get, 0, &refused);
        return;
    }
    redis_stats_result(get, &get->op, &found);
    (void)get->answer(get, &found, redis_begin(get));
    redis_end(get);
}

static bool answer_done(struct redis_cmd *cmd, const struct operation_reply *r,
                        struct buf *out)
{
    (void)cmd;
    if (r->status != STATUS_OK && r->status != STATUS_NOT_MET)
        return false;
    resp_integer(out, r->status == STATUS_OK);
    return true;
}

/* SETEX, PSETEX, SETNX and GETSET, too. */
void redis_set(struct redis_cmd *cmd, const struct redis_args *a)
{
    const struct call_words w = redis_words(cmd, a);
    struct args_error room;

    if (redis_fails(cmd, args_set(&w, &cmd->op, &room)))
        return;
    if (cmd->op.op == OP_CALL) /* IFEQ */
        redis_call(cmd, a);
    else
        redis_go(cmd, cmd->op.flags & OPERATION_PREVIOUS ? answer_value
                      : w.kind->number == CALL_SETNX     ? answer_done
                                                         : answer_set);
}

void redis_getdel(struct redis_cmd *cmd, const struct redis_args *a)
{
    cmd->op = (struct operation){.op = OP_DELETE,
                                 .flags = OPERATION_PREVIOUS,
                                 .key = redis_arg(a, 1)};
    redis_go(cmd, answer_value);
}

/* Its `state` is an error, which Redis tells only if the key holds no other
 * type, and only if the key is there. */
static bool answer_wrong_words(struct redis_cmd *cmd,
                               const struct operation_reply *r, struct buf *out)
{
    if (r->status != STATUS_OK && r->status != STATUS_NOT_FOUND)
        return false;
    if (operation_reply_type(r) != LAYOUT_TYPE_BYTES)
        redis_status_error(out, STATUS_WRONG_TYPE);
    else if (r->status == STATUS_NOT_FOUND)
        resp_null(out, cmd->protocol);
    else
        redis_error(out, cmd->data);
    return true;
}

static void fail_if_string(struct redis_cmd *cmd, const struct redis_args *a,
                           const char *error)
{
    cmd->data = xstrdup(error);
    cmd->op = (struct operation){.op = OP_GET, .flags = OPERATION_META,
                                 .key = redis_arg(a, 1)};
    redis_go(cmd, answer_wrong_words);
}

void redis_getex(struct redis_cmd *cmd, const struct redis_args *a)
{
    const struct call_words w = redis_words(cmd, a);
    struct args_error room;
    const char *error = args_getex(&w, &cmd->op, &room);

    if (error == room.text)
        fail_if_string(cmd, a, error);
    else if (!redis_fails(cmd, error))
        redis_go(cmd, answer_value);
}

/* ---- numbers ---- */

static bool answer_number(struct redis_cmd *cmd,
                          const struct operation_reply *r, struct buf *out)
{
    (void)cmd;
    if (r->status != STATUS_OK)
        return false;
    buf_u8(out, ':');
    buf_append(out, r->value.data, r->value.size);
    buf_append(out, "\r\n", 2);
    return true;
}

/* DECR, INCRBY and DECRBY, too. */
void redis_incr(struct redis_cmd *cmd, const struct redis_args *a)
{
    const struct call_words w = redis_words(cmd, a);
    int64_t by;

    if (redis_fails(cmd, args_increment(&w, &by)))
        return;
    cmd->op = (struct operation){.op = OP_INCR, .key = redis_arg(a, 1),
                                 .argument = (uint64_t)by};
    redis_go(cmd, answer_number);
}

/* ---- parts of a value ---- */

void redis_append(struct redis_cmd *cmd, const struct redis_args *a)
{
    cmd->op = (struct operation){.op = OP_APPEND, .key = redis_arg(a, 1),
                                 .value = redis_arg(a, 2)};
    redis_go(cmd, answer_length);
}

void redis_strlen(struct redis_cmd *cmd, const struct redis_args *a)
{
    cmd->op = (struct operation){.op = OP_GET, .flags = OPERATION_META,
                                 .key = redis_arg(a, 1)};
    redis_go(cmd, answer_size);
}

void redis_setrange(struct redis_cmd *cmd, const struct redis_args *a)
{
    const struct call_words w = redis_words(cmd, a);
    struct slice value = redis_arg(a, 3);
    int64_t at;

    if (redis_fails(cmd, args_offset(&w, &at)))
        return;
    if (!value.size) { /* changes nothing, makes nothing */
        redis_strlen(cmd, a);
    } else if (at > VALUE_BYTES_MAX - (int64_t)value.size) {
        redis_call(cmd, a); /* the string may be that long already */
    } else {
        cmd->op = (struct operation){.op = OP_SET_RANGE, .key = redis_arg(a, 1),
                                     .value = value, .argument = (uint64_t)at};
        redis_go(cmd, answer_length);
    }
}
