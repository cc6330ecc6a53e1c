/* several.c - MSET, DEL, UNLINK, MGET, EXISTS and TOUCH.
 *
 * In a keyspace that is not atomic (proto/map/map.h) each key is a part of its
 * own. In an atomic one, a write is one call, and so is a read within a group.
 *
 * A read across groups takes no locks (read_check.h). After two failures the
 * coordinator runs it. */
#include "node/front/redis/redis.h"

#include <stdlib.h>

#include "node/front/redis/across.h"
#include "node/front/redis/call.h"
#include "node/front/redis/commands/read_check.h"
#include "node/front/redis/reread.h"
#include "proto/base/path_count.h"
#include "proto/call/call_names.h"

/* ---- writes ---- */

static bool sent_as_call(struct redis_cmd *cmd, const struct redis_args *a)
{
    if (!redis_is_atomic(cmd->client->door->l, cmd->database))
        return false;
    redis_call(cmd, a);
    return true;
}

static void del_part(struct redis_cmd *cmd, uint32_t i, struct operation *o)
{
    o->op = OP_DELETE;
    o->key = redis_kept_arg(cmd, i + 1);
}

static bool count_gather(struct redis_cmd *cmd, uint32_t part,
                         const struct operation_reply *r)
{
    (void)part;
    if (r->status != STATUS_OK && r->status != STATUS_NOT_FOUND)
        return false;
    cmd->sum += r->status == STATUS_OK;
    return true;
}

static void count_joined(struct redis_cmd *cmd, struct buf *out)
{
    resp_integer(out, cmd->sum);
}

static bool answer_one(struct redis_cmd *cmd, const struct operation_reply *r,
                       struct buf *out)
{
    if (!count_gather(cmd, 0, r))
        return false;
    count_joined(cmd, out);
    return true;
}

/* Keep only the arguments that can be keys, and return their number. */
static uint32_t drop_absent_names(struct redis_cmd *cmd)
{
    uint32_t n = 0;

    for (uint32_t i = 1; i < cmd->n_args; i++)
        if (name_is_key(redis_kept_arg(cmd, i)))
            redis_kept_move(cmd, ++n, i);
    return n;
}

void redis_del(struct redis_cmd *cmd, const struct redis_args *a)
{
    if (a->n == 2) {
        cmd->op = (struct operation){.op = OP_DELETE,
                                     .key = redis_arg(a, 1)};
        redis_go(cmd, answer_one);
        return;
    }
    if (sent_as_call(cmd, a))
        return;
    redis_keep(cmd, a);
    redis_go_parts(cmd, drop_absent_names(cmd), del_part, count_gather,
                   count_joined);
}

static void mset_part(struct redis_cmd *cmd, uint32_t i, struct operation *o)
{
    o->op = OP_SET;
    o->key = redis_kept_arg(cmd, 2 * i + 1);
    o->value = redis_kept_arg(cmd, 2 * i + 2);
}

static bool mset_gather(struct redis_cmd *cmd, uint32_t part,
                        const struct operation_reply *r)
{
    (void)cmd;
    (void)part;
    return r->status == STATUS_OK;
}

static void mset_joined(struct redis_cmd *cmd, struct buf *out)
{
    (void)cmd;
    resp_simple(out, "OK");
}

/* Leaves one pair per key, with the key's last value, and returns their number.
 * Each pair is a separate write, and writes are retried in any order, so no two
 * may have the same key. */
static uint32_t mset_merge_duplicates(struct redis_cmd *cmd)
{
    struct redis_keys kept = {0}; /* index of each key's remaining pair */
    uint32_t end = 1;

    for (uint32_t i = 1; i < cmd->n_args; i += 2) {
        struct slice key = redis_kept_arg(cmd, i);
        uint64_t seed = cmd->client->door->seed;
        uint32_t *at;
        do
            at = redis_keys_at(&kept, redis_key_hash(seed++, key));
        while (*at && !slice_equal(key, redis_kept_arg(cmd, *at)));
        if (!*at) {
            *at = end;
            end += 2;
            redis_kept_move(cmd, *at, i);
        }
        redis_kept_move(cmd, *at + 1, i + 1);
    }
    redis_keys_release(&kept);
    return end / 2;
}

void redis_mset(struct redis_cmd *cmd, const struct redis_args *a)
{
    if (a->n % 2 == 0) {
        redis_fail(cmd, "ERR wrong number of arguments for 'mset' command");
        return;
    }
    if (a->n > 3 && sent_as_call(cmd, a))
        return;
    redis_keep(cmd, a);
    redis_go_parts(cmd, mset_merge_duplicates(cmd), mset_part, mset_gather,
                   mset_joined);
}

/* ---- reads ---- */

enum {
    TRIES = 2,
    CALL_KEYS_MAX = 4096, /* above this, even one group is read key by key */
    CALL_BYTES_MAX = 1 << 20,
};

/* The `state` of an atomic read. */
struct collecting {
    enum { STEP_CALL, STEP_READ, STEP_CHECK } step;
    unsigned failures;
    /* This step has failed, for example because a key changed or the reply was
     * too large. */
    bool changed;
    struct read_check check;
    struct buf value;      /* backing storage for `call` */
    struct operation call;
    struct key_state seen[];
};

static bool wants_values(const struct redis_cmd *cmd)
{
    return cmd->what->start == redis_mget;
}

static void read_part(struct redis_cmd *cmd, uint32_t i, struct operation *o)
{
    const struct collecting *x = cmd->data;

    if (x && x->step == STEP_CALL) {
        *o = x->call;
        return;
    }
    o->op = OP_GET;
    o->key = redis_kept_arg(cmd, i + 1);
    o->flags = x ? OPERATION_ABSENCE : 0;
    if (!wants_values(cmd) || (x && x->step == STEP_CHECK))
        o->flags |= OPERATION_META;
}

static bool mget_gather(struct redis_cmd *cmd, uint32_t part,
                        const struct operation_reply *r)
{
    struct redis_part *p = &cmd->parts[part];

    /* As in Redis, a key of another type yields null. */
    if (r->status != STATUS_OK && r->status != STATUS_NOT_FOUND &&
        r->status != STATUS_WRONG_TYPE)
        return false;
    if (cmd->gathered.size > RESP_COMMAND_MAX) {
        cmd->failed = STATUS_TOO_LARGE;
        cmd->complaint =
            "the values exceed 32 MiB in total: request fewer keys at once";
        return true;
    }
    p->at = (uint32_t)cmd->gathered.size;
    if (r->status == STATUS_OK)
        resp_bulk(&cmd->gathered, r->value);
    else
        resp_null(&cmd->gathered, cmd->protocol);
    p->size = (uint32_t)cmd->gathered.size - p->at;
    cmd->sum += r->status == STATUS_OK;
    return true;
}

/* Handles the reply to a read of all keys in one operation. If the reply is too
 * large, the keys are read one by one instead. */
static bool call_gather(struct redis_cmd *cmd, const struct operation_reply *r)
{
    struct collecting *x = cmd->data;

    x->changed = r->status == STATUS_TOO_LARGE && !cmd->crosses;
    if (!x->changed)
        redis_stats_result(cmd, &x->call, r);
    return x->changed || redis_answer_call(cmd, r, &cmd->gathered);
}

static bool read_gather(struct redis_cmd *cmd, uint32_t part,
                        const struct operation_reply *r)
{
    struct collecting *x = cmd->data;
    bool found = r->status == STATUS_OK || r->status == STATUS_NOT_FOUND;

    if (x && x->step == STEP_CALL)
        return call_gather(cmd, r);
    if (r->status == STATUS_KEY_EMPTY || r->status == STATUS_KEY_TOO_LARGE) {
        const struct operation_reply absent = {.status = STATUS_NOT_FOUND};
        return !wants_values(cmd) || (x && x->step == STEP_CHECK) ||
               mget_gather(cmd, part, &absent);
    }
    if (x && x->step == STEP_CHECK) {
        x->changed |= found &&
                      !read_check_holds(&x->check, cmd->client->door->l->shard,
                                        x->seen[part], r);
        return found;
    }
    /* Remember the key's version for the second read. A key of another type
     * gets a dummy version, which fails that comparison. */
    if (x)
        x->seen[part] = found ? key_state_of(r) : (struct key_state){1, 0};
    return wants_values(cmd) ? mget_gather(cmd, part, r)
                             : count_gather(cmd, part, r);
}

/* Frees the values read so far. The command may be queued for memory
 * (admission.h), and must not hold unaccounted bytes while it waits. */
static void drop_values(struct redis_cmd *cmd)
{
    if (cmd->gathered.size)
        buf_release(&cmd->gathered);
    cmd->client->door->gathered -= cmd->counted.gathered;
    cmd->counted.gathered = 0;
}

static void begin_reading(struct redis_cmd *cmd)
{
    struct collecting *x = cmd->data;

    drop_values(cmd);
    cmd->sum = 0;
    cmd->crosses = false;
    cmd->n_parts = cmd->n_args - 1;
    if (x)
        x->step = STEP_READ;
}

static void begin_call(struct redis_cmd *cmd, bool crosses)
{
    struct collecting *x = cmd->data;
    struct buf *room = &cmd->client->door->words;
    struct slice *words;

    buf_clear(room);
    words = (void *)buf_grow(room, cmd->n_args * sizeof *words);
    for (uint32_t i = 0; i < cmd->n_args; i++)
        words[i] = redis_kept_arg(cmd, i);
    buf_clear(&x->value);
    call_encode(&(struct call_words){cmd->what->call, words, cmd->n_args}, 0,
                &x->value, &x->call);
    redis_call_made(cmd->client->door);
    drop_values(cmd);
    cmd->crosses = crosses;
    cmd->client->rerouted |= crosses;
    cmd->n_parts = 1;
    x->step = STEP_CALL;
}

static void read_whole(struct redis_cmd *cmd, enum redis_more *more)
{
    struct collecting *x = cmd->data;

    if (x->step == STEP_READ) {
        x->step = STEP_CHECK;
        x->check = (struct read_check){0};
    } else if (!x->changed) {
        return;
    } else {
        if (x->step == STEP_CHECK && ++x->failures >= TRIES)
            begin_call(cmd, true);
        else
            begin_reading(cmd);
        redis_outdate_later(cmd);
    }
    x->changed = false;
    *more = REDIS_MORE;
}

static void read_joined(struct redis_cmd *cmd, struct buf *out)
{
    const struct collecting *x = cmd->data;

    COUNT_PATH(mget_in_group, x && x->step == STEP_CALL && !cmd->crosses);
    COUNT_PATH(mget_by_versions, x && x->step == STEP_CHECK);
    COUNT_PATH(mget_at_coordinator, x && cmd->crosses);
    if (!x || x->step != STEP_CALL)
        redis_stats_lookups(cmd, cmd->n_parts, (uint64_t)cmd->sum);
    if (x && x->step == STEP_CALL) {
        buf_append(out, cmd->gathered.data, cmd->gathered.size);
    } else if (!wants_values(cmd)) {
        count_joined(cmd, out);
    } else {
        resp_array(out, cmd->n_parts);
        for (uint32_t i = 0; i < cmd->n_parts; i++)
            buf_append(out, cmd->gathered.data + cmd->parts[i].at,
                       cmd->parts[i].size);
    }
}

static void release(struct redis_cmd *cmd)
{
    buf_release(&((struct collecting *)cmd->data)->value);
}

static bool are_all_keys(const struct redis_args *a)
{
    for (uint32_t i = 1; i < a->n; i++)
        if (!name_is_key(redis_arg(a, i)))
            return false;
    return true;
}

static void read_all(struct redis_cmd *cmd, const struct redis_args *a)
{
    struct redis_spread s = {0};
    uint32_t n = a->n - 1;

    redis_keep(cmd, a);
    cmd->anew = begin_reading;
    cmd->n_parts = n;
    if (wants_values(cmd))
        cmd->parts = xcalloc(n, sizeof *cmd->parts);
    if (n > 1 && redis_is_atomic(cmd->client->door->l, cmd->database)) {
        cmd->data = xcalloc(1, sizeof(struct collecting) +
                                    n * sizeof(struct key_state));
        cmd->release = release;
        cmd->whole = read_whole;
        redis_spread_add_all(cmd->client, &s, cmd->what, a);
        if (s.several || n > CALL_KEYS_MAX || cmd->keep.size > CALL_BYTES_MAX ||
            !are_all_keys(a))
            begin_reading(cmd);
        else
            begin_call(cmd, false);
    }
    redis_go_parts(cmd, cmd->n_parts, read_part, read_gather, read_joined);
}

void redis_mget(struct redis_cmd *cmd, const struct redis_args *a)
{
    read_all(cmd, a);
}

void redis_exists(struct redis_cmd *cmd, const struct redis_args *a)
{
    if (a->n > 2) {
        read_all(cmd, a);
        return;
    }
    cmd->op = (struct operation){.op = OP_GET, .flags = OPERATION_META,
                                 .key = redis_arg(a, 1)};
    redis_go(cmd, answer_one);
}
