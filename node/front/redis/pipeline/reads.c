/* reads.c - runs a batch of reads without locks or log entries.
 *
 * The batch reads the versions of all keys, runs the calls, and reads the
 * versions again (commands/read_check.h). Results of one moment satisfy any
 * order. A GET returns its value with the first version, and skips the second
 * step. */
#include "node/front/redis/pipeline/batch.h"

#include <stdlib.h>

#include "node/front/redis/backpressure.h"
#include "node/front/redis/commands/read_check.h"
#include "proto/call/answer.h"
#include "proto/call/call_keys.h"
#include "proto/call/calls.h"

enum { KEYS_MAX = 4 * BATCH_COMMANDS_MAX };

struct read_key {
    struct slice key;
    uint32_t call;
    bool is_get;
    struct key_state seen;
};

struct read_look {
    struct operation op;
    uint32_t call;
};

/* The state of a lock-free batch of reads, kept in `cmd->data`. `cmd->parts`
 * locates each read's result in `cmd->gathered`. */
struct reading {
    enum { STEP_VERSIONS, STEP_LOOKS, STEP_CHECK } step;
    struct buf keys, looks;
    uint32_t n_keys, n_looks;
    struct read_key adding;
    struct read_check check;
};

static struct read_key *key_at(const struct reading *x, uint32_t i)
{
    return (struct read_key *)(void *)x->keys.data + i;
}

static struct read_look *look_at(const struct reading *x, uint32_t i)
{
    return (struct read_look *)(void *)x->looks.data + i;
}

static void part_of(struct redis_cmd *cmd, uint32_t i, struct operation *o)
{
    const struct reading *x = cmd->data;

    if (x->step == STEP_LOOKS) {
        *o = look_at(x, i)->op;
        return;
    }
    o->op = OP_GET;
    o->key = key_at(x, i)->key;
    o->flags = OPERATION_ABSENCE;
    if (x->step == STEP_CHECK || !key_at(x, i)->is_get)
        o->flags |= OPERATION_META;
}

static enum status keep_answer(struct redis_cmd *cmd, uint32_t call,
                               const struct operation_reply *r)
{
    const struct reading *x = cmd->data;
    size_t at = cmd->gathered.size;

    if (at + r->value.size > REDIS_HOLD_BYTES)
        return STATUS_TOO_LARGE;
    if (x->step == STEP_LOOKS)
        buf_append(&cmd->gathered, r->value.data, r->value.size);
    else if (r->status == STATUS_OK)
        answer_bytes(&cmd->gathered, r->value);
    else
        answer_null(&cmd->gathered);
    cmd->parts[call] =
        (struct redis_part){(uint32_t)at, (uint32_t)(cmd->gathered.size - at)};
    return STATUS_OK;
}

static enum status take_part(struct redis_cmd *cmd, uint32_t i,
                             const struct operation_reply *r)
{
    struct reading *x = cmd->data;
    struct read_key *k;

    if (x->step == STEP_LOOKS)
        return r->status == STATUS_OK ? keep_answer(cmd, look_at(x, i)->call, r)
                                      : r->status;
    if (r->status != STATUS_OK && r->status != STATUS_NOT_FOUND)
        return r->status == STATUS_WRONG_TYPE ? STATUS_NOT_MET : r->status;
    k = key_at(x, i);
    if (x->step == STEP_VERSIONS) {
        k->seen = key_state_of(r);
        return k->is_get ? keep_answer(cmd, k->call, r) : STATUS_OK;
    }
    return read_check_holds(&x->check, cmd->client->door->l->shard, k->seen, r)
               ? STATUS_OK
               : STATUS_NOT_MET;
}

static bool gather(struct redis_cmd *cmd, uint32_t i,
                   const struct operation_reply *r)
{
    if (cmd->failed == STATUS_OK)
        cmd->failed = take_part(cmd, i, r);
    if (cmd->failed != STATUS_OK)
        cmd->client->pipeline.batch->status = cmd->failed;
    return true;
}

static void next_step(struct redis_cmd *cmd, enum redis_more *more)
{
    struct reading *x = cmd->data;

    if (x->step == STEP_CHECK)
        return;
    x->step = x->step == STEP_VERSIONS && x->n_looks ? STEP_LOOKS : STEP_CHECK;
    cmd->n_parts = x->step == STEP_LOOKS ? x->n_looks : x->n_keys;
    *more = REDIS_MORE;
}

static void join(struct redis_cmd *cmd, struct buf *out UNUSED)
{
    struct redis_batch *b = cmd->client->pipeline.batch;

    for (uint32_t i = 0; i < b->n_calls; i++)
        buf_append(&b->answers, cmd->gathered.data + cmd->parts[i].at,
                   cmd->parts[i].size);
    b->status = STATUS_OK;
}

static void release(struct redis_cmd *cmd)
{
    struct reading *x = cmd->data;

    buf_release(&x->keys);
    buf_release(&x->looks);
}

static bool add_key(void *arg, struct slice key)
{
    struct reading *x = arg;

    x->adding.key = key;
    buf_append(&x->keys, &x->adding, sizeof x->adding);
    return ++x->n_keys <= KEYS_MAX;
}

void batch_read(struct redis_cmd *cmd)
{
    struct redis_batch *b = cmd->client->pipeline.batch;
    struct reader calls = reader_of(buf_slice(&b->calls));
    struct reading *x = xcalloc(1, sizeof *x);
    struct read_look look = {0};

    cmd->data = x;
    cmd->release = release;
    cmd->whole = next_step;
    cmd->parts = xcalloc(b->n_calls, sizeof *cmd->parts);
    for (; operation_decode(&calls, &look.op) == STATUS_OK; look.call++) {
        x->adding.call = look.call;
        x->adding.is_get = call_kind_of(&look.op)->number == CALL_GET;
        if (!operation_named_keys(&look.op, add_key, x)) {
            cmd->failed = b->status = STATUS_TOO_LARGE;
            break;
        }
        if (!x->adding.is_get) {
            buf_append(&x->looks, &look, sizeof look);
            x->n_looks++;
        }
    }
    redis_go_parts(cmd, x->n_keys, part_of, gather, join);
}
