/* batch.c - sends a batch, and replays its commands. See pipeline.h. */
#include "node/front/redis/pipeline/batch.h"

#include <stdlib.h>

#include "node/core/budget.h"
#include "node/front/redis/backpressure.h"
#include "node/front/redis/call.h"
#include "node/front/redis/commands/multi.h"
#include "node/front/redis/commands/script.h"
#include "node/front/redis/pubsub/pubsub_private.h"
#include "node/front/redis/sentinel/sentinel.h"
#include "node/front/redis/tracking/tracking.h"
#include "proto/base/path_count.h"
#include "proto/call/eval.h"
#include "rpc/conn_backlog.h"

enum {
    COMMANDS_MIN = 8,
    SHRINK = 4,       /* divides the batch size after TOO_LARGE */
    PAUSE_FACTOR = 8, /* pause, in multiples of a refused batch's duration */
    PAUSE_MIN_MS = 50,
    PAUSE_MAX_MS = 10000,
    /* A batch may forbid its scripts to publish, to keep messages in order. If
     * such a batch fails, no other is built for this long. */
    PUBLISHES_MS = 1000,
};

static void batch_free(struct redis_client *c)
{
    struct redis_batch *b = c->pipeline.batch;

    if (!b)
        return;
    c->door->kept -= b->calls.size;
    if (b->phase == BATCH_REPLAYING)
        c->door->early -= b->answers.size;
    buf_release(&b->members);
    buf_release(&b->key);
    buf_release(&b->calls);
    buf_release(&b->answers);
    free(b);
    c->pipeline.batch = NULL;
}

static void batch_end(struct redis_client *c)
{
    bool closes = c->pipeline.batch->closes;

    batch_free(c);
    if (closes)
        redis_farewell(c, NULL);
}

void redis_pipeline_close(struct redis_client *c)
{
    if (c->pipeline.batch)
        c->pipeline.batch->closes = true;
    else
        redis_farewell(c, NULL);
}

void redis_pipeline_release(struct redis_client *c)
{
    batch_free(c);
    buf_release(&c->pipeline.unsettled);
    c->pipeline = (struct redis_pipeline){0};
}

/* ---- sending ---- */

static enum status keep_answers(struct redis_batch *b, struct slice value,
                                bool tracked)
{
    struct reader r = reader_of(value);
    struct answer_item all;

    if (answer_read(&r, &all) != STATUS_OK)
        return STATUS_INTERNAL;
    if (all.kind == ANSWER_ERROR) /* stopped at a limit; nothing was written */
        return STATUS_TOO_LARGE;
    if ((tracked && answer_read(&r, &all) != STATUS_OK) ||
        all.kind != ANSWER_ARRAY || all.n != b->n_calls)
        return STATUS_INTERNAL;
    buf_append(&b->answers, r.at, reader_left(&r));
    for (uint32_t i = 0; tracked && i < all.n; i++)
        if (answer_skip(&r) != STATUS_OK)
            return STATUS_INTERNAL;
    b->reads_at = b->answers.size - reader_left(&r);
    return STATUS_OK;
}

static bool on_reply(struct redis_cmd *cmd, const struct operation_reply *r,
                     struct buf *out UNUSED)
{
    struct redis_batch *b = cmd->client->pipeline.batch;

    b->status = r->status;
    if (r->status != STATUS_OK)
        return true;
    b->status = keep_answers(b, r->value, cmd->op.argument & EVAL_TRACKED);
    b->published = r->argument & EXEC_PUBLISHED;
    return true;
}

static void send_transaction(struct redis_cmd *cmd, const struct redis_batch *b)
{
    const struct exec e = {.n_calls = b->n_calls,
                           .calls = buf_slice(&b->calls)};
    struct buf value = {0};

    if (b->scripts) {
        eval_encode_multi(&e, &value);
        cmd->op = eval_of_multi(buf_slice(&b->key), buf_slice(&value));
        cmd->op.argument |= EVAL_BATCH | (b->survey.silent ? EVAL_SILENT : 0);
    } else {
        exec_encode(&e, &value);
        cmd->op = (struct operation){.op = OP_EXEC, .key = buf_slice(&b->key),
                                     .value = buf_slice(&value)};
    }
    cmd->crosses = b->survey.crosses;
    redis_go(cmd, on_reply);
    buf_release(&value);
}

static void send_batch(struct redis_client *c)
{
    static const struct redis_command
        writing = {.name = "exec", .flags = REDIS_WRITE},
        reading = {.name = "exec", .flags = REDIS_READONLY};
    struct redis_batch *b = c->pipeline.batch;
    struct redis_cmd *cmd = redis_cmd_new(c, b->writes ? &writing : &reading);

    b->status = STATUS_BUSY; /* the outcome if on_reply() is never called */
    if (!cmd)
        return;
    cmd->muted = true;
    cmd->batching = CMD_BATCH;
    if (!b->writes)
        redis_count_read(cmd);
    if (b->survey.lock_free)
        batch_read(cmd);
    else
        send_transaction(cmd, b);
}

static bool may_batch(const struct redis_client *c)
{
    const struct redis *d = c->door;

    if (c->over_http && (c->gateway.transaction || c->gateway.repeated ||
                         c->gateway.session.sequence))
        return false;
    if (c->multi && (c->multi->watches.n || c->multi->watches.broken))
        return false;
    /* Do not batch for a client with CLIENT TRACKING NOLOOP: a write made
     * through the transaction coordinator is not recognized as the client's
     * own. */
    if (c->tracker && !c->pipeline.ordered && redis_tracking_is_noloop(c))
        return false;
    return d->l->shard && c->pass.who && !c->pass.stranger &&
           !redis_is_sentinel(c) && !(c->subscriber.all && c->protocol == 2) &&
           !c->pipeline.unsettled.size && !redis_refuses(d) &&
           !redis_order_is_broken(c) && c->usual <= REDIS_LARGE_BYTES &&
           d->kept <= budget(BUDGET_REDIS_ARGUMENTS) / 2;
}

/* Starts a batch if one is worthwhile. Returns false if `c` is now stalled. */
static bool try_batch(struct redis_client *c)
{
    struct redis_pipeline *p = &c->pipeline;
    struct message_window *window = redis_publish_window(c->door);
    struct batch_survey survey = batch_look_ahead(c);
    struct redis_batch *b;

    if (survey.shared && !c->muted && conn_close_if_reset(c->conn))
        return false;
    if (survey.gives_way) {
        p->waited = true; /* so that it tries again */
        conn_give_way(c->conn);
        redis_yield(c);
        return false;
    }
    if (survey.wanted && survey.crosses &&
        !instant_reached(node_now(), p->single_before)) {
        p->single_until = c->taken + survey.bytes / COMMANDS_MIN;
        return true;
    }
    if (!survey.wanted) {
        p->single_until = c->taken + survey.bytes;
        p->commands_max = 0;
        return true;
    }
    if (c->count) {
        redis_stall(c, REDIS_STALL_EMPTY);
        return false;
    }
    b = xmalloc(sizeof *b);
    *b = (struct redis_batch){.survey = survey, .sent = node_now(),
                              .sent_us = node_last_us()};
    batch_collect(c, b);
    p->batch = b;
    c->door->kept += b->calls.size;
    if (b->members.size < 2 * sizeof(struct batch_member)) {
        batch_free(c);
        return true;
    }
    if (message_window_blocks(window, b->claim, b->sent)) {
        p->single_until = b->ends; /* each EXEC then waits for its turn */
        batch_free(c);
        return true;
    }
    message_window_admit(window, b->claim, b->sent);
    if (c->tracker)
        b->changes = redis_tracking_changes(c->door);
    send_batch(c);
    if (c->count) {
        redis_stall(c, REDIS_STALL_EMPTY);
    } else { /* the batch finished synchronously */
        redis_yield(c);
        redis_hurry(c->door);
    }
    return false;
}

/* Returns true if the shard would delay the command until a script finishes
 * (core/order/wait_script.h). By waiting here instead, it can share a batch
 * with the commands that follow. */
static bool waits_for_script(const struct redis_client *c,
                             const struct redis_command *what,
                             const struct redis_args *a)
{
    struct redis_spread s = {.group = c->pipeline.script_group};

    if (!(what->flags & REDIS_SCRIPT))
        return true;
    redis_spread_add_all(c, &s, what, a);
    return s.several;
}

bool redis_batch_first(struct redis_client *c, const struct redis_command *what,
                       const struct redis_args *a)
{
    struct redis_pipeline *p = &c->pipeline;
    bool costly = what->flags & REDIS_SCRIPT || what->now == redis_multi;
    bool message = what->start && what->flags & REDIS_PUBSUB;

    if (!(costly || (message && p->waited && !c->count) ||
          (what->call && (p->ordered || p->waited || p->script_group))) ||
        p->batch || redis_multi_is_replying(c))
        return true;
    if (c->count && (p->ordered || (p->script_group && may_batch(c) &&
                                    waits_for_script(c, what, a)))) {
        redis_stall(c, REDIS_STALL_EMPTY);
        return false;
    }
    if (c->taken < p->single_until)
        return true;
    p->waited = false;
    return p->input.size <= c->ends - c->taken || !may_batch(c) || try_batch(c);
}

/* ---- handling the outcome ---- */

static uint32_t bounded(uint64_t commands)
{
    commands = MAX_OF(commands, (uint64_t)COMMANDS_MIN);
    return (uint32_t)MIN_OF(commands, (uint64_t)BATCH_COMMANDS_MAX);
}

/* Handles a batch that was not executed. Its commands run in smaller batches or
 * individually, so that each is subject only to its own limits and needs only
 * its own group. */
static void fall_back(struct redis_client *c, const struct redis_batch *b)
{
    struct redis_pipeline *p = &c->pipeline;
    instant now = node_now();
    uint64_t pause_ms =
        PAUSE_MIN_MS + PAUSE_FACTOR * instant_since(now, b->sent).ms;

    if (b->status == STATUS_TOO_LARGE && b->survey.silent) {
        p->publishes_until = instant_add(now, MS(PUBLISHES_MS));
    } else if (b->status == STATUS_TOO_LARGE) {
        p->commands_max = bounded(b->commands / SHRINK);
        if (b->commands <= COMMANDS_MIN)
            p->single_until = b->ends;
    } else if (b->survey.crosses && redis_was_not_executed(b->status)) {
        p->single_until = c->ends;
        p->single_before =
            instant_add(now, MS(MIN_OF(pause_ms, (uint64_t)PAUSE_MAX_MS)));
    } else {
        p->single_until = b->ends;
    }
    batch_end(c);
}

static void begin_replay(struct redis_client *c, struct redis_batch *b)
{
    struct redis_pipeline *p = &c->pipeline;
    uint64_t fit = (uint64_t)b->commands * BATCH_BYTES / (b->answers.size + 1);

    if (p->commands_max)
        fit = MIN_OF(fit, 2 * (uint64_t)p->commands_max);
    p->commands_max = bounded(fit);
    COUNT_PATH(batch_as_transaction, !b->survey.lock_free);
    COUNT_PATH(batch_by_versions, b->survey.lock_free);
    b->phase = BATCH_REPLAYING;
    c->door->early += b->answers.size;
}

bool redis_batch_before(struct redis_client *c)
{
    struct redis_batch *b = c->pipeline.batch;

    if (b->phase == BATCH_REPLAYING)
        return true;
    if (!c->count && b->survey.lock_free && b->status == STATUS_NOT_MET) {
        b->survey.lock_free = false;
        send_batch(c);
    }
    if (c->count) {
        redis_stall(c, REDIS_STALL_EMPTY);
        return false;
    }
    if (b->status == STATUS_OK ||
        (b->writes && status_retry(b->status) == RETRY_UNSAFE))
        begin_replay(c, b);
    else
        fall_back(c, b);
    return !c->ending;
}

/* ---- replaying ---- */

/* Returns the batch's first command or transaction that has no reply yet, or
 * NULL. */
static const struct batch_member *next_member(const struct redis_batch *b)
{
    return b && b->member_at < b->members.size
               ? (const void *)(b->members.data + b->member_at)
               : NULL;
}

bool redis_batch_covers(const struct redis_client *c)
{
    const struct batch_member *m = next_member(c->pipeline.batch);

    return m && m->begins <= c->taken;
}

bool redis_batch_is_pinned(const struct redis_client *c)
{
    return c->pipeline.batch->survey.pinned;
}

static struct slice take_answers(struct redis_batch *b, uint32_t n)
{
    const uint8_t *from = b->answers.data + b->answer_at;
    struct reader r = reader_of(slice_of(from, b->answers.size - b->answer_at));

    while (n && answer_skip(&r) == STATUS_OK)
        n--;
    b->answer_at += (size_t)(r.at - from);
    return slice_of(from, (size_t)(r.at - from));
}

void redis_batch_answer(struct redis_cmd *cmd)
{
    struct redis_client *c = cmd->client;
    struct redis_batch *b = c->pipeline.batch;
    const struct batch_member *m = next_member(b);
    struct operation_reply r = {.status = b->status, .has_value = true};
    struct buf array = {0}, *out;

    b->member_at += sizeof *m;
    if (r.status == STATUS_OK) {
        r.value = take_answers(b, m->n);
        r.argument = b->published && c->multi->writes ? EXEC_PUBLISHED : 0;
    }
    if (c->multi->phase != REDIS_CLOSED || m->n > 1) {
        answer_begin(&array, ANSWER_ARRAY, m->n);
        buf_append(&array, r.value.data, r.value.size);
        r.value = buf_slice(&array);
    }
    if (c->multi->phase == REDIS_CLOSED && m->n > 1)
        write_guard_result(&r);
    if (operation_is_write(cmd->op.op))
        redis_count_write(cmd);
    redis_accept_write_reply(cmd, &r);
    redis_stats_result(cmd, &cmd->op, &r);
    out = redis_begin(cmd);
    if (!cmd->answer(cmd, &r, out))
        redis_command_error(cmd, out, r.status);
    redis_end(cmd);
    buf_release(&array);
}

void redis_batch_replay(struct redis_cmd *cmd, const struct redis_args *a)
{
    const struct redis_batch *b = cmd->client->pipeline.batch;
    struct reader calls = reader_of(buf_slice(&b->calls));

    cmd->batching = CMD_REPLAYED;
    cmd->timing.us = b->sent_us;
    reader_bytes(&calls, next_member(b)->at);
    if (redis_multi_is_open(cmd->client))
        cmd->what->start(cmd, a);
    else if (operation_decode(&calls, &cmd->op) == STATUS_OK &&
             (!guard_is_step(&cmd->op) ||
              operation_decode(&calls, &cmd->op) == STATUS_OK))
        redis_go(cmd, cmd->op.op == OP_EVAL ? redis_answer_script
                                            : redis_answer_call);
}

void redis_batch_after(struct redis_client *c)
{
    const struct redis_batch *b = c->pipeline.batch;
    const struct batch_member *m = next_member(b);

    if (m && m->ends <= c->ends) {
        conn_close(c->conn, STATUS_INTERNAL, "a batch's result was not used");
        return;
    }
    if (c->ends < b->ends)
        return;
    if (b->tracks_script && b->status == STATUS_OK && c->tracker)
        redis_tracking_batch_reads(c, slice_of(b->answers.data + b->reads_at,
                                               b->answers.size - b->reads_at));
    if (c->tracker)
        redis_tracking_batch_replayed(c);
    /* Sending the replies first shows whether the client is gone. */
    if (b->survey.shared && !c->stalled)
        redis_yield(c);
    batch_end(c);
}
