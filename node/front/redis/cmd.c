/* cmd.c - commands under way: what they ask the shard for, their replies
 * in order. What the answers mean, and what is asked again: retry.c. */
#include "node/front/redis/redis.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/core/budget.h"
#include "node/core/request/read/readpath.h"
#include "node/front/redis/across.h"
#include "node/front/redis/admin/cluster.h"
#include "node/front/redis/admin/rights.h"
#include "node/front/redis/backpressure.h"
#include "node/front/redis/coat/guards.h"
#include "node/front/redis/commands/block.h"
#include "node/front/redis/commands/flush.h"
#include "node/front/redis/commands/multi.h"
#include "node/front/redis/reread.h"
#include "node/front/redis/retry_private.h"
#include "node/front/redis/role.h"
#include "node/front/redis/tracking/tracking.h"
#include "node/shell/post.h"
#include "node/shell/resources/memory/memory_limit.h"
#include "proto/base/log.h"
#include "proto/call/eval.h"
#include "proto/call/takes.h"

enum {
    CMD_BYTES = 1024,         /* of one command, roughly */
    REPLY_KEPT = 1024,        /* memory that a free command may hold, */
    FREE_KEEPING = 4096,      /* if it is one of so many */
    ID_BITS = 20,
    GENERATION_BITS = 24,
};

enum where { WHERE_CONN, WHERE_OWN, WHERE_SINK };

/* ---- the pool ---- */

static struct redis_cmd *pool_take(struct redis *d)
{
    struct redis_cmd *cmd = TAILQ_FIRST(&d->free_cmds);

    if (cmd) {
        TAILQ_REMOVE(&d->free_cmds, cmd, next);
        d->n_free--;
        return cmd;
    }
    if (d->n_cmds >= budget(BUDGET_REDIS_COMMANDS) / CMD_BYTES)
        return NULL;
    if (d->n_cmds == d->cap_cmds) {
        d->cap_cmds = d->cap_cmds ? d->cap_cmds * 2 : 64;
        d->cmds =
            xrealloc(d->cmds, d->cap_cmds * sizeof(struct redis_cmd *));
    }
    cmd = xcalloc(1, sizeof *cmd);
    cmd->place = d->n_cmds;
    d->cmds[d->n_cmds++] = cmd;
    return cmd;
}

static void keep_small(const struct redis *d, struct buf *b)
{
    if (b->cap > REPLY_KEPT || d->n_free >= FREE_KEEPING)
        buf_release(b);
    buf_clear(b);
}

/* Back to the pool; answers that still come find another generation. */
static void pool_give(struct redis *d, struct redis_cmd *cmd)
{
    const uint32_t place = cmd->place, generation = cmd->generation + 1;
    struct buf reply, keep, gathered;

    if (cmd->release)
        cmd->release(cmd);
    redis_writes_forget(cmd);
    d->gathered -= cmd->counted.gathered;
    if (cmd->parts || cmd->retry.parts || cmd->data) { /* most have none */
        free(cmd->parts);
        free(cmd->retry.parts);
        free(cmd->data);
    }
    keep_small(d, &cmd->reply);
    keep_small(d, &cmd->keep);
    blob_unref(cmd->large);
    if (cmd->timing.arguments)
        blob_unref(cmd->timing.arguments);
    keep_small(d, &cmd->gathered);
    reply = cmd->reply;
    keep = cmd->keep;
    gathered = cmd->gathered;
    *cmd = (struct redis_cmd){.place = place, .generation = generation,
                              .reply = reply, .keep = keep,
                              .gathered = gathered};
    TAILQ_INSERT_HEAD(&d->free_cmds, cmd, next);
    d->n_free++;
}

struct redis_cmd *redis_cmd_new(struct redis_client *c,
                                const struct redis_command *what)
{
    struct redis_cmd *cmd = pool_take(c->door);

    if (!cmd)
        return NULL;
    cmd->client = c;
    cmd->what = what;
    cmd->protocol = c->protocol;
    cmd->database = c->database;
    cmd->seen = c->seen;
    redis_cmd_begins(cmd);
    TAILQ_INSERT_TAIL(&c->cmds, cmd, next);
    c->count++;
    return cmd;
}

/* ---- accounts of a client ---- */

void redis_count_read(struct redis_cmd *cmd)
{
    struct redis_client *c = cmd->client;

    if (cmd->counted.reading)
        return;
    cmd->is_read = cmd->counted.reading = true;
    c->reads++;
    for (uint64_t left = cmd->buckets; left; left &= left - 1)
        c->reading[__builtin_ctzll(left)]++;
}

static void uncount_read(struct redis_cmd *cmd)
{
    struct redis_client *c = cmd->client;

    if (!cmd->counted.reading)
        return;
    cmd->counted.reading = false;
    c->reads--;
    for (uint64_t left = cmd->buckets; left; left &= left - 1)
        c->reading[__builtin_ctzll(left)]--;
}

static void settle(struct redis_cmd *cmd)
{
    struct redis_client *c = cmd->client;

    c->kept -= cmd->counted.kept;
    c->door->kept -= cmd->counted.kept;
    cmd->counted.kept = 0;
    c->telling -= cmd->counted.telling;
    redis_admission_leave(cmd);
    if (!cmd->read.outdated && (!cmd->buckets || redis_has_one_key(cmd)))
        uncount_read(cmd); /* reread.h */
}

static void remove_cmd(struct redis_cmd *cmd)
{
    struct redis_client *c = cmd->client;

    if (cmd->timing.from_client)
        redis_outcome_end(cmd);
    uncount_read(cmd);
    TAILQ_REMOVE(&c->cmds, cmd, next);
    c->count--;
    if (!c->count) {
        c->alone = c->rerouted = c->may_flush_all = false;
        c->pipeline.script_group = 0;
    }
    pool_give(c->door, cmd);
}

void redis_cmds_drop(struct redis_client *c)
{
    struct redis_cmd *cmd;

    while ((cmd = TAILQ_FIRST(&c->cmds))) {
        if (cmd->state == CMD_RETRYING)
            redis_retry_ends(cmd);
        if (cmd->state != CMD_DONE)
            settle(cmd);
        remove_cmd(cmd);
    }
    write_chains_release(&c->chains);
    c->door->early -= c->early;
    c->early = 0;
}

static bool still_stalled(const struct redis_client *c)
{
    if (c->alone || c->retrying)
        return true;
    switch ((enum redis_stall)c->stalled) {
    case REDIS_STALL_NONE:
    case REDIS_STALL_TURN:
    case REDIS_STALL_TICK:
        break;
    case REDIS_STALL_MEMORY:
        return c->memory.queue;
    case REDIS_STALL_EMPTY:
        return c->count > 0;
    case REDIS_STALL_ROOM:
        return c->count > redis_cmds_allowed(c->door) / 2 ||
               c->kept > REDIS_KEEP_BYTES / 2 || redis_stays_full(c);
    case REDIS_STALL_BUCKETS:
        for (uint64_t left = c->stalled_for; left; left &= left - 1)
            if (c->reading[__builtin_ctzll(left)])
                return true;
        break;
    }
    return false;
}

void redis_resume(struct redis_client *c)
{
    if (!c->stalled || still_stalled(c))
        return;
    c->stalled = REDIS_STALL_NONE;
    conn_resume(c->conn);
}

void redis_farewell(struct redis_client *c, const char *text)
{
    if (c->ending || conn_closing(c->conn))
        return;
    c->ending = true;
    snprintf(c->farewell, sizeof c->farewell, "%s", text ? text : "");
    conn_ignore(c->conn);
    redis_block_leave(c);
    redis_part(c);
}

void redis_part(struct redis_client *c)
{
    struct buf *out;

    if (!c->ending || c->count || conn_closing(c->conn))
        return;
    out = c->farewell[0] ? conn_begin_bytes(c->conn) : NULL;
    if (out) {
        redis_error(out, c->farewell);
        conn_end_bytes(c->conn);
    }
    conn_finish(c->conn, c->farewell[0] ? STATUS_BAD_FRAME : STATUS_CLOSED,
                c->farewell[0] ? c->farewell : "as the client asked");
}

void redis_cut_off(struct redis_client *c)
{
    char peer[ADDRESS_MAX + 1];

    if (conn_closing(c->conn))
        return;
    conn_peer(c->conn, peer);
    log_warn("redis_client_cut_off", "client=%s waiting=%zu early=%zu", peer,
             conn_pending(c->conn), c->early);
    c->door->stats.counters[REDIS_COUNT_CUT_OFF]++;
    conn_close(c->conn, STATUS_BUSY, "replies are not being read");
}

/* ---- replies, in order ---- */

static struct buf *reply_buffer(struct redis_cmd *cmd)
{
    struct redis_client *c = cmd->client;
    struct buf *out;

    if (cmd->state == CMD_RETRYING)
        redis_retry_ends(cmd);
    redis_cmd_move(cmd, CMD_REPLYING);
    if (TAILQ_FIRST(&c->cmds) != cmd || cmd->read.outdated) {
        cmd->where = WHERE_OWN;
        return &cmd->reply;
    }
    out = cmd->muted ? NULL : conn_begin_bytes(c->conn);
    if (out) {
        cmd->where = WHERE_CONN;
        return out;
    }
    if (!cmd->muted)
        redis_cut_off(c);
    cmd->where = WHERE_SINK;
    buf_clear(&c->door->sink);
    return &c->door->sink;
}

struct buf *redis_begin(struct redis_cmd *cmd)
{
    struct buf *out = reply_buffer(cmd);

    cmd->timing.out = out;
    cmd->timing.reply_at = out->size;
    return out;
}

/* Those at the head of the queue that are done already. */
static void flush_early(struct redis_client *c)
{
    struct redis_cmd *cmd;
    struct buf *out = NULL;

    while ((cmd = TAILQ_FIRST(&c->cmds)) && cmd->state == CMD_DONE) {
        c->early -= cmd->reply.size;
        c->door->early -= cmd->reply.size;
        if (cmd->read.outdated) {
            redis_reread(cmd);
            break;
        }
        if (!out && !conn_closing(c->conn)) {
            out = conn_begin_bytes(c->conn);
            if (!out)
                redis_cut_off(c);
        }
        if (out)
            buf_append(out, cmd->reply.data, cmd->reply.size);
        remove_cmd(cmd);
    }
    if (out)
        conn_end_bytes(c->conn);
}

void redis_end(struct redis_cmd *cmd)
{
    struct redis_client *c = cmd->client;
    bool crossed = cmd->crosses;

    if (cmd->timing.stats)
        redis_stats_end(cmd);
    redis_cmd_move(cmd, CMD_DONE);
    settle(cmd);
    if (cmd->where == WHERE_OWN) {
        if (cmd->muted)
            buf_clear(&cmd->reply);
        c->early += cmd->reply.size;
        c->door->early += cmd->reply.size;
    } else {
        if (cmd->where == WHERE_CONN)
            conn_end_bytes(c->conn);
        remove_cmd(cmd);
    }
    flush_early(c);
    if (c->retrying && TAILQ_FIRST(&c->cmds)->crosses != crossed)
        redis_retry_soon(c->door); /* it has waited for this one */
    redis_part(c);
    redis_resume(c);
}

void redis_fail(struct redis_cmd *cmd, const char *text)
{
    resp_error(redis_begin(cmd), slice_str(text));
    redis_end(cmd);
}

/* ---- to the shard ---- */

static uint64_t id_of(const struct redis_cmd *cmd, uint32_t part)
{
    uint64_t generation = cmd->generation & ((1u << GENERATION_BITS) - 1);

    return (uint64_t)part << (ID_BITS + GENERATION_BITS) |
           generation << ID_BITS | cmd->place;
}

uint64_t redis_cmd_id(const struct redis_cmd *cmd)
{
    return id_of(cmd, 0);
}

static enum status check(const struct loop *l, const struct operation *o)
{
    if (redis_refuses(redis_of(l)))
        return STATUS_CANCELLED;
    if (!l->shard)
        return STATUS_NOT_INITIALISED;
    if (post_behind(l->node) || !memory_limit_admits(o->value.size))
        return STATUS_BUSY;
    return o->op == OP_SCAN ? STATUS_OK : operation_check(o, NULL);
}

/* A MULTI of reads may go through the log, but may be repeated as they may. */
bool redis_is_write(const struct redis_cmd *cmd, enum op op)
{
    return operation_is_write(op) &&
           !((op == OP_EXEC || op == OP_EVAL) && cmd->is_read) &&
           !(op == OP_EVAL && redis_flush_is_locking(cmd));
}

/* A write may have to wait for its database, for what was given up, and for
 * its client. */
static enum status may_write(struct redis_cmd *cmd, const struct operation *o)
{
    struct redis_client *c = cmd->client;
    enum status st =
        redis_is_flushing(cmd) ? STATUS_OK : redis_database_for(cmd, o);

    if (st == STATUS_OK && c->block && redis_role_stops_pop(cmd))
        st = STATUS_READONLY;
    if (st == STATUS_OK && redis_has_given_up(c->door, cmd->database) &&
        redis_settle_first(cmd, o))
        st = STATUS_UNAVAILABLE;
    if (st == STATUS_OK && cmd->counted.telling &&
        !redis_write_reply_fits(cmd)) {
        st = STATUS_BUSY;
        cmd->retry.hurried = false; /* it has not waited for a group */
    }
    return st;
}

void redis_submit(struct redis_cmd *cmd, uint32_t part,
                  const struct operation *o)
{
    struct redis_client *c = cmd->client;
    struct loop *l = c->door->l;
    instant now = node_now();
    const char *why;
    struct operation_reply refused = {.status = check(l, o)};
    char keyspace[REDIS_KEYSPACE_SIZE];
    bool write = redis_is_write(cmd, o->op);
    uint16_t slot = redis_route(l, cmd->database, o);
    const struct cluster_map *map;
    struct redis_write *w;
    uint32_t group;
    bool leads;
    struct request q = {
        .from = {origin_conn(c->generation, c->place, FRONTEND_REDIS),
                 id_of(cmd, part), 0},
        .operation = *o,
        .memory = cmd->large,
    };

    if (refused.status == STATUS_OK && !c->pass.who) /* it makes no database */
        refused.status = authorize_allows(&c->pass, 0, cmd->what->name, &why);
    if (refused.status == STATUS_OK && write)
        refused.status = may_write(cmd, o);
    else if (refused.status == STATUS_OK && o->flags & OPERATION_ABSENCE)
        refused.status = redis_watch_ready(cmd, o->key);
    if (refused.status == STATUS_OK && redis_admission_defers(cmd))
        refused.status = STATUS_BUSY;
    if (refused.status != STATUS_OK) {
        meter_refused(&l->meter, FRONTEND_REDIS, o->op, refused.status);
        redis_result(cmd, part, &refused);
        return;
    }
    map = shard_map(l->shard);
    group = map->owner[slot];
    if (o->op == OP_EVAL && !cmd->crosses)
        c->pipeline.script_group = group;
    leads = shard_leader_node(l->shard, group) == l->node->id;
    q.deadline = redis_attempt_ends(cmd, o, leads, now);
    q.stationary = !redis_is_clustered(c);
    if (redis_is_awaited(cmd, part))
        q.deadline.ms = MAX_OF(q.deadline.ms, now.ms + REDIS_GIVE_UP_MS / 2);
    if (cmd->database)
        q.keyspace = redis_keyspace_in(l, cmd->database, keyspace);
    if (cmd->timing.from_client && !cmd->timing.in_keyspace)
        keyspace_meter_count(&l->keyspace_meter, map, q.keyspace);
    cmd->timing.in_keyspace = true;
    w = write ? redis_write_place(cmd, part) : &cmd->write;
    /* Few scripts take anything, and their clients must be able to move on. */
    if (write && !w->by)
        w->takes = operation_takes(o, false);
    if (write && !redis_write_begin(cmd, part, group, now, &q.session)) {
        redis_retry_later(cmd, part, STATUS_BUSY);
        return;
    }
    if (o->op == OP_EVAL && !w->lost && !redis_is_flushing(cmd))
        q.operation.argument |= EVAL_FIRST;
    /* A void changes nothing, and a script's key need not be its sender's. */
    if (write && w->voided)
        authorize_internal(l, &q, now);
    else if (c->pass.who->denied && redis_recheck(cmd) != STATUS_OK)
        refused.status = STATUS_DENIED;
    else
        refused.status = authorize_request(&c->pass, &q, now, &why);
    if (refused.status != STATUS_OK)
        redis_result(cmd, part, &refused);
}

void redis_part_operation(struct redis_cmd *cmd, uint32_t part,
                          struct operation *o)
{
    if (cmd->part_of) {
        *o = (struct operation){0};
        cmd->part_of(cmd, part, o);
        redis_mark_route(cmd, o);
    } else {
        *o = cmd->op;
    }
}

void redis_parts_anew(struct redis_cmd *cmd)
{
    cmd->issued = cmd->answered = cmd->first = 0;
    memset(cmd->over, 0, sizeof cmd->over);
    redis_writes_forget(cmd); /* there may be more parts */
}

/* Are all parts asked for once more? */
static bool goes_on(struct redis_cmd *cmd)
{
    enum redis_more more = REDIS_DONE;

    if (cmd->whole && cmd->failed == STATUS_OK)
        cmd->whole(cmd, &more);
    if (more == REDIS_DONE)
        return false;
    redis_parts_anew(cmd);
    if (more == REDIS_LATER)
        redis_issue_later(cmd);
    else if (more == REDIS_MORE)
        redis_issue(cmd);
    else
        redis_cmd_move(cmd, CMD_BLOCKED);
    return true;
}

/* Nothing goes out while something before it is to be asked again. */
/* Returns how many parts may be in flight. A batch counts as one command, so a
 * few hundred of them could take all places for reads. Only a batch may slow
 * down, because no later command of its client can overtake it. */
static uint32_t window_of(const struct redis_cmd *cmd)
{
    enum { CROWDED_WINDOW = 16 };
    const struct shard *s = cmd->client->door->l->shard;

    return cmd->batching == CMD_BATCH && s && readpath_is_crowded(s)
               ? CROWDED_WINDOW
               : REDIS_WINDOW;
}

void redis_issue(struct redis_cmd *cmd)
{
    struct operation o;

    if (cmd->issuing)
        return;
    if (cmd->state == CMD_BLOCKED)
        redis_cmd_move(cmd, CMD_RUNNING);
    cmd->issuing = true;
    if (cmd->failed != STATUS_OK)
        cmd->n_parts = cmd->issued;
    while (cmd->issued < cmd->n_parts && cmd->state != CMD_RETRYING &&
           cmd->issued - cmd->first < window_of(cmd)) {
        redis_part_operation(cmd, cmd->issued, &o);
        redis_submit(cmd, cmd->issued++, &o);
        if (cmd->failed != STATUS_OK)
            cmd->n_parts = cmd->issued;
    }
    cmd->issuing = false;
    if (cmd->answered == cmd->n_parts && !goes_on(cmd)) {
        struct buf *out = redis_begin(cmd);
        if (cmd->failed == STATUS_OK)
            cmd->joined(cmd, out);
        else
            redis_command_error(cmd, out, cmd->failed);
        redis_end(cmd);
    }
}

void redis_part_answered(struct redis_cmd *cmd, uint32_t part)
{
    uint32_t at = part % REDIS_WINDOW;

    assert(part >= cmd->first && part - cmd->first < REDIS_WINDOW);
    cmd->answered++;
    cmd->over[at / 64] |= UINT64_C(1) << at % 64;
    for (at = cmd->first % REDIS_WINDOW;
         cmd->over[at / 64] >> at % 64 & 1; at = cmd->first % REDIS_WINDOW) {
        cmd->over[at / 64] &= ~(UINT64_C(1) << at % 64);
        cmd->first++;
    }
}

void redis_count_kept(struct redis_cmd *cmd, size_t bytes)
{
    cmd->counted.kept = bytes;
    cmd->client->kept += cmd->counted.kept;
    cmd->client->door->kept += cmd->counted.kept;
}

static void account(struct redis_cmd *cmd)
{
    redis_count_kept(cmd, cmd->keep.size + blob_slice(cmd->large).size);
}

/* Copy a slice of the operation to `at`; gives the place behind it. */
static uint8_t *keep_slice(uint8_t *at, struct slice *s)
{
    if (s->size)
        memcpy(at, s->data, s->size);
    *s = slice_of(at, s->size);
    return at + s->size;
}

/* Have the operation's slices stay. What came as a large message is not copied:
 * that would hold up everybody. */
void redis_keep_operation(struct redis_cmd *cmd)
{
    struct operation *o = &cmd->op;
    size_t size = o->key.size + o->value.size + o->if_value.size;
    struct blob *memory = conn_memory(cmd->client->conn, o->value);
    uint8_t *at;

    buf_clear(&cmd->keep);
    if (cmd->large)
        return;
    if (o->value.size <= REDIS_LARGE_BYTES) {
        at = buf_grow(&cmd->keep, size);
    } else if (operation_lies_in(o, memory)) {
        cmd->large = blob_ref(memory);
        return;
    } else {
        cmd->large = blob_new(size);
        at = cmd->large->data;
    }
    at = keep_slice(at, &o->key);
    at = keep_slice(at, &o->value);
    keep_slice(at, &o->if_value);
}

void redis_go(struct redis_cmd *cmd, redis_answer *answer)
{
    struct operation *o = &cmd->op;

    if (cmd->guard) {
        redis_guard_go(cmd, answer);
        return;
    }
    cmd->answer = answer;
    if (cmd->client->tracker)
        redis_tracking_prepare(cmd);
    if (cmd->batching == CMD_REPLAYED) {
        redis_batch_answer(cmd);
        return;
    }
    redis_mark_route(cmd, o);
    if (operation_is_write(o->op))
        redis_count_write(cmd);
    else if (redis_may_follow(cmd))
        redis_cmd_move(cmd, CMD_FOLLOWING);
    else
        redis_count_read(cmd);
    redis_keep_operation(cmd);
    account(cmd);
    if (cmd->state != CMD_FOLLOWING)
        redis_submit(cmd, 0, o);
}

void redis_keep(struct redis_cmd *cmd, const struct redis_args *a)
{
    size_t table = a->n * sizeof(struct resp_arg), at = table;
    size_t size = table;

    for (uint32_t i = 0; i < a->n; i++)
        size += redis_arg(a, i).size;
    buf_clear(&cmd->keep);
    buf_grow(&cmd->keep, size);
    for (uint32_t i = 0; i < a->n; i++) {
        struct slice s = redis_arg(a, i);
        struct resp_arg place = {(uint32_t)at, (uint32_t)s.size};
        memcpy(cmd->keep.data + i * sizeof place, &place, sizeof place);
        if (s.size)
            memcpy(cmd->keep.data + at, s.data, s.size);
        at += s.size;
    }
    cmd->n_args = a->n;
    account(cmd);
}

struct slice redis_kept_arg(const struct redis_cmd *cmd, uint32_t i)
{
    struct resp_arg place;

    assert(i < cmd->n_args);
    memcpy(&place, cmd->keep.data + i * sizeof place, sizeof place);
    return slice_of(cmd->keep.data + place.at, place.size);
}

void redis_kept_move(struct redis_cmd *cmd, uint32_t to, uint32_t from)
{
    size_t size = sizeof(struct resp_arg);

    memmove(cmd->keep.data + to * size, cmd->keep.data + from * size, size);
}

/* What could never be executed is refused before anything of it is. */
static enum status check_parts(struct redis_cmd *cmd)
{
    enum status st = STATUS_OK;
    struct operation o;

    if (cmd->is_read || cmd->what->flags & REDIS_ALONE)
        return STATUS_OK;
    for (uint32_t i = 0; i < cmd->n_parts && st == STATUS_OK; i++) {
        redis_part_operation(cmd, i, &o);
        st = operation_check(&o, NULL);
    }
    return st;
}

void redis_go_parts(struct redis_cmd *cmd, uint32_t n_parts,
                    redis_part_of *part_of, redis_gather *gather,
                    redis_joined *joined)
{
    enum status st;

    cmd->n_parts = n_parts;
    cmd->part_of = part_of;
    cmd->gather = gather;
    cmd->joined = joined;
    st = check_parts(cmd);
    if (st == STATUS_OK) {
        redis_issue(cmd);
        return;
    }
    redis_status_error(redis_begin(cmd), st);
    redis_end(cmd);
}

/* ---- what comes back ---- */

uint32_t redis_part_in(uint64_t id)
{
    return (uint32_t)(id >> (ID_BITS + GENERATION_BITS));
}

struct redis_cmd *redis_cmd_of(struct redis *d, uint64_t id)
{
    uint32_t place = id & ((1u << ID_BITS) - 1);
    uint32_t part = redis_part_in(id);
    struct redis_cmd *cmd = place < d->n_cmds ? d->cmds[place] : NULL;

    if (!cmd || !cmd->client || cmd->state == CMD_DONE)
        return NULL;
    return id_of(cmd, part) == id ? cmd : NULL;
}
