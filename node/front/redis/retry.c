/* retry.c - what the shard's answers to commands mean, and what is asked
 * again.
 *
 * Asked again is what was certainly not executed, for RETRY_MS; and what may
 * have been executed, or was not answered in time, for REDIS_GIVE_UP_MS: reads
 * as they are, writes with the session they had (dedup.c), so that they
 * get their first result if there is one. All of it in the order of commands,
 * and nothing of that client begins meanwhile. While the client has no room for
 * the reply a command is held, and its time does not run. Nor does it while
 * its group or a long transaction makes progress (txn/progress.h), or while its
 * connection waits only for load. A write that may have taken something is
 * awaited for TAKE_WAIT_MS. */
#include "node/front/redis/retry_private.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/core/budget.h"
#include "node/core/txn/progress.h"
#include "node/front/redis/across.h"
#include "node/front/redis/admin/share.h"
#include "node/front/redis/backpressure.h"
#include "node/front/redis/call.h"
#include "node/front/redis/commands/block.h"
#include "node/front/redis/commands/flush.h"
#include "node/front/redis/commands/key_walk.h"
#include "node/front/redis/commands/script.h"
#include "node/front/redis/pipeline/batch.h"
#include "node/front/redis/pubsub/pubsub_private.h"
#include "node/front/redis/reply/outage.h"
#include "node/front/redis/reply/pieces.h"
#include "node/front/redis/reread.h"
#include "node/front/redis/role.h"
#include "node/front/redis/tracking/tracking.h"
#include "proto/call/takes.h"
#include "proto/op/round.h"
#include "proto/op/keyed_session.h"

enum {
    RETRY_MS = 5000,
    RETRY_EVERY_MS = 50,
    IN_VAIN_MS = 1000,        /* a later command is a new try, with its time */
    ATTEMPT_MS = 5000,        /* for a silent leader without a successor */
    SCRIPT_MS = 7000,         /* ... and one that may run a script for 5 s */
    EXTENDED_MAX_MS = 600000, /* for a transaction: the work may be its own */
    QUOTA_WAIT_MS = 25000,
    STANDBY_BATCH_MS = 1000,
    ROUND_KEYS_MAX = 65536,   /* in one go of asking again; then others run */
};

bool redis_was_not_executed(enum status st)
{
    switch (st) {
    case STATUS_NOT_LEADER:
    case STATUS_MOVED:
    case STATUS_BUSY:
    case STATUS_UNAVAILABLE:
    case STATUS_QUARANTINED:
    case STATUS_STALLED:
    case STATUS_TIMEOUT:
        return true;
    default:
        return false;
    }
}

/* Nobody knows what came of it. */
static bool is_open(enum status st)
{
    return st == STATUS_UNKNOWN || st == STATUS_IO_ERROR ||
           st == STATUS_INTERNAL;
}

/* Did the group itself say so, which looks for a first result before anything
 * else? All else is true of the last attempt only. */
static bool is_decided(const struct operation_reply *r)
{
    return r->clock && status_retry(r->status) == RETRY_NO &&
           r->status != STATUS_INVALID;
}

enum status redis_outcome(const struct redis_write *w,
                          const struct operation_reply *r)
{
    return w && w->lost && !is_decided(r) ? STATUS_UNKNOWN : r->status;
}

/* A write that may have been executed waits for its first result while it is
 * refused on the way to its group: no refusal can be its answer. */
bool redis_is_worth_it(const struct redis_write *w,
                       const struct operation_reply *r)
{
    if (redis_was_not_executed(r->status))
        return true;
    if (!w)
        return false;
    return is_open(r->status) ||
           (w->lost && (status_retry(r->status) == RETRY_SAFE ||
                        (r->status == STATUS_QUOTA && !r->clock)));
}

void redis_cmd_begins(struct redis_cmd *cmd)
{
    instant in_vain = cmd->client->in_vain;

    cmd->retry.begun = node_now();
    cmd->retry.extended_ms = 0;
    cmd->retry.delayed = false;
    cmd->retry.hurried =
        in_vain.ms && instant_since(cmd->retry.begun, in_vain).ms < IN_VAIN_MS;
}

static void restart_time(struct redis_cmd *cmd, instant at)
{
    if (at.ms <= cmd->retry.begun.ms ||
        (cmd->crosses && cmd->retry.extended_ms >= EXTENDED_MAX_MS))
        return;
    cmd->retry.extended_ms += (uint32_t)instant_since(at, cmd->retry.begun).ms;
    cmd->retry.begun = at;
    cmd->retry.hurried = false;
}

/* Time that a command spends behind its connection's earlier writes, or behind
 * other work of its group, does not count toward its timeout. */
static void allow_for_load(struct redis_cmd *cmd)
{
    if (!cmd->retry.hurried)
        restart_time(cmd, cmd->client->progress);
}

/* Returns the last progress of its group or of a long transaction. If a leader
 * is missing again, only the group's own shows that it had one in between. */
static instant last_progress(struct redis_cmd *cmd, uint32_t part,
                             enum status why)
{
    const struct loop *l = cmd->client->door->l;
    const struct redis_cmd *first = TAILQ_FIRST(&cmd->client->cmds);
    const bool again = why == STATUS_UNAVAILABLE && cmd->retry.refused == why;
    char name[REDIS_KEYSPACE_SIZE];
    struct slice keyspace;
    struct operation o;
    instant at, ahead = {0};

    if (!l->shard || (again && cmd->crosses))
        return (instant){0};
    keyspace = redis_keyspace_in(l, cmd->database, name);
    at = progress_reported(l->shard, keyspace);
    if (at.ms <= cmd->retry.begun.ms)
        return at;
    redis_part_operation(cmd, part, &o);
    if (again && o.op == OP_SCAN)
        return (instant){0};
    if (again)
        return progress_of_owner(l->shard, redis_route(l, cmd->database, &o));
    if (o.op != OP_SCAN && read_mode_of(&o) != READ_STALE)
        at = progress_reported_for(l->shard, keyspace,
                                   redis_route(l, cmd->database, &o));
    /* It waits behind an expensive write, whatever its group (wait_slot.h). */
    if (first != cmd && !first->part_of && first->state <= CMD_RETRYING &&
        (first->op.op == OP_CALL || first->op.op == OP_EXEC))
        ahead = progress_reported_for(
            l->shard, keyspace, redis_route(l, first->database, &first->op));
    return at.ms > ahead.ms ? at : ahead;
}

static void extend_time(struct redis_cmd *cmd, uint32_t part, enum status why)
{
    const instant at = last_progress(cmd, part, why);
    const bool is_busy = at.ms > cmd->retry.begun.ms;

    allow_for_load(cmd);
    restart_time(cmd, at);
    /* A transaction without a reply may be the work that is being reported. */
    if (!cmd->crosses || redis_was_not_executed(why))
        cmd->retry.delayed |=
            is_busy || cmd->retry.extended_ms >= REDIS_GIVE_UP_MS;
}

/* It ends early enough for another one, at another node; but a page of a scan
 * may take its time. Where this node leads there is nobody else to ask: the
 * first attempt is answered or overwritten, and each later one would be one
 * more copy in a log that is slow already. Parts of a large value the shard
 * itself sends again, to whoever leads; another attempt would begin anew. */
instant redis_attempt_ends(const struct redis_cmd *cmd,
                           const struct operation *o, bool own, instant now)
{
    instant end = instant_add(cmd->retry.begun, redis_timeout(cmd->crosses));
    duration attempt = MS(o->op == OP_EVAL ? SCRIPT_MS : ATTEMPT_MS);

    /* A standby's import may stop a batch, but not each of its reads. */
    if (cmd->batching == CMD_BATCH && !redis_is_write(cmd, o->op) &&
        !redis_is_primary(cmd->client->door->l))
        return instant_add(now, MS(STANDBY_BATCH_MS));
    if (o->op == OP_SCAN)
        return instant_add(now, MS(REDIS_GIVE_UP_MS));
    if (o->value.size > VALUE_BYTES_MAX && !cmd->crosses)
        return instant_add(
            end, MS(o->value.size / VALUE_BYTES_MAX * REDIS_GIVE_UP_MS));
    return own || o->value.size > REDIS_LARGE_BYTES
               ? end
               : instant_min(instant_add(now, attempt), end);
}

void redis_command_error(const struct redis_cmd *cmd, struct buf *out,
                         enum status why)
{
    char text[320];

    redis_order_failed(cmd->client, cmd->what, why);
    if (cmd->effect == CMD_CHANGED_DATA && cmd->part_of &&
        status_retry(why) != RETRY_UNSAFE) {
        snprintf(text, sizeof text,
                 "UNKNOWN part of the command was or may have been executed "
                 "before this error: %s",
                 cmd->complaint ? cmd->complaint : status_text(why));
        redis_error(out, text);
    } else if (cmd->complaint && status_retry(why) != RETRY_UNSAFE) {
        snprintf(text, sizeof text, "ERR %s", cmd->complaint);
        redis_error(out, text);
    } else if (why == STATUS_CANCELLED && !redis_refuses(cmd->client->door)) {
        redis_error(out, "TRYAGAIN not executed: the node is busy, and the "
                         "client has closed its sending side");
    } else {
        redis_outage_error(cmd->client, cmd->what, out, why);
    }
}

static void refusal_error(struct buf *out, struct slice why)
{
    char text[320];

    snprintf(text, sizeof text, "ERR %.*s", (int)why.size, why.data);
    redis_error(out, text);
}

/* A write that others have overtaken: it was not executed, and whoever sent it
 * again now would undo them. */
static void overtaken(struct redis_cmd *cmd)
{
    if (!cmd->is_read)
        cmd->complaint =
            "not executed: a later command on the same key was executed first";
}

/* The answer to a part is what it is. */
static void finish_part(struct redis_cmd *cmd, uint32_t part,
                        const struct operation_reply *answer)
{
    struct redis *d = cmd->client->door;
    struct redis_write *w = redis_write_of(cmd, part);
    struct operation_reply r = *answer;
    struct buf *out;

    if (!cmd->part_of)
        redis_stats_result(cmd, &cmd->op, answer);
    if (cmd->op.flags & OPERATION_PIECES && redis_pieces_take(cmd, answer))
        return;
    r.status = redis_outcome(w, answer);
    if (redis_is_keyed(cmd) && cmd->client->gateway.repeated &&
        keyed_is_inconclusive(&r))
        r.status = STATUS_UNKNOWN;
    if (w && identity_is_decided(answer->status, answer->clock))
        identity_answered(w->by, &w->id, answer->status);
    else if (w && is_open(r.status))
        redis_gave_up(cmd, part, w);
    if (w)
        redis_write_end(w);
    if (w && r.status == STATUS_OK && cmd == TAILQ_FIRST(&cmd->client->cmds) &&
        cmd->client->count > 1)
        cmd->client->progress = node_now();
    if (w && (r.status == STATUS_OK || status_retry(r.status) == RETRY_UNSAFE))
        cmd->effect = CMD_CHANGED_DATA;
    else if (cmd->effect == CMD_NO_EFFECT && identity_took_effect(r.status))
        cmd->effect = CMD_EXECUTED;
    if (!cmd->part_of) {
        if (cmd->client->tracker || cmd->op.op == OP_EVAL)
            redis_tracking_result(cmd, &r);
        redis_tell_follower(cmd, r.status);
        if (cmd->op.op == OP_EVAL &&
            (redis_flush_follows(cmd, &r) || redis_pieces_download(cmd, &r)))
            return;
        out = redis_begin(cmd);
        if (round_is_refusal(&r))
            refusal_error(out, r.value);
        else if (!cmd->answer(cmd, &r, out))
            redis_command_error(cmd, out, r.status);
        redis_end(cmd);
        return;
    }
    cmd->repeat = false;
    if (!cmd->gather(cmd, part, &r) && cmd->failed == STATUS_OK)
        cmd->failed = r.status == STATUS_OK ? STATUS_INTERNAL : r.status;
    d->gathered += cmd->gathered.size - cmd->counted.gathered;
    cmd->counted.gathered = cmd->gathered.size;
    if (cmd->counted.gathered > budget(BUDGET_REDIS_GATHERED) &&
        cmd->failed == STATUS_OK) {
        cmd->failed = STATUS_TOO_LARGE;
        cmd->complaint = "the reply is too large for this node's memory "
                         "limit: request fewer keys at once";
    }
    cmd->retry.begun = node_now(); /* it gets on: its time begins anew */
    cmd->retry.lost = false;
    if (cmd->repeat && cmd->failed == STATUS_OK) {
        struct operation o;
        redis_part_operation(cmd, part, &o);
        redis_submit(cmd, part, &o);
        return;
    }
    redis_part_answered(cmd, part);
    redis_issue(cmd);
}

/* ---- asking again ---- */

static void come_back(struct redis_cmd *cmd)
{
    struct redis *d = cmd->client->door;
    const struct redis_cmd *first = TAILQ_FIRST(&cmd->client->cmds);

    if (cmd->state == CMD_RETRYING)
        return;
    redis_cmd_move(cmd, CMD_RETRYING);
    if (!cmd->client->retrying++)
        cmd->client->in_doubt = false;
    redis_mark_keys(cmd);
    if (TAILQ_EMPTY(&d->retrying))
        uv_timer_start(&d->retry, redis_on_retry, RETRY_EVERY_MS, 0);
    TAILQ_INSERT_TAIL(&d->retrying, cmd, retry.link);
    if (first->state == CMD_RETRYING &&
        first->retry.refused == STATUS_CROSS_GROUP)
        redis_retry_soon(d); /* nothing is wrong with the cluster */
}

void redis_issue_later(struct redis_cmd *cmd)
{
    cmd->retry.refused = STATUS_MOVED;
    come_back(cmd);
    if (redis_walk_delay_ms(cmd) < RETRY_EVERY_MS)
        uv_timer_start(&cmd->client->door->retry, redis_on_retry,
                       redis_walk_delay_ms(cmd), 0);
}

void redis_retry_later(struct redis_cmd *cmd, uint32_t part, enum status why)
{
    if (cmd->retry.n == cmd->retry.cap) {
        cmd->retry.cap = cmd->retry.cap ? cmd->retry.cap * 2 : 4;
        cmd->retry.parts = xrealloc(cmd->retry.parts,
                                    cmd->retry.cap * sizeof *cmd->retry.parts);
    }
    cmd->retry.parts[cmd->retry.n++] = part;
    /* Of several: the one that allows least. */
    if (cmd->state != CMD_RETRYING || is_open(cmd->retry.refused))
        cmd->retry.refused = why;
    come_back(cmd);
}

static bool is_lost(struct redis_cmd *cmd, uint32_t part)
{
    const struct redis_write *w = redis_write_of(cmd, part);

    return w && w->lost;
}

/* Ask again for what is to be asked again, or tell that it failed. A blocking
 * pop takes nothing for a client that has gone: only its void is sent, if it
 * may have been executed or a copy of it still may be. */
static void retry(struct redis_cmd *cmd, enum redis_verdict verdict)
{
    struct redis_client *c = cmd->client;
    uint32_t *parts = cmd->retry.parts, n = cmd->retry.n;
    uint32_t generation = cmd->generation;
    struct operation_reply failed = {.status = cmd->retry.refused};
    bool forsaken = redis_block_client_left(c);
    bool rest = !n || cmd->issued < cmd->n_parts; /* else answers see to it */
    struct buf room = {0};

    if (n && cmd->retry.delayed)
        extend_time(cmd, parts[0], cmd->retry.refused);
    allow_for_load(cmd);
    redis_retry_ends(cmd);
    if (cmd->is_read)
        redis_outdate_later(cmd);
    cmd->retry.parts = NULL;
    cmd->retry.n = cmd->retry.cap = cmd->retry.dropped = 0;
    for (uint32_t i = 0; i < n && cmd->generation == generation; i++) {
        struct operation o;
        if (verdict == REDIS_RETRY_NEVER) {
            overtaken(cmd);
            finish_part(cmd, parts[i], &failed);
            continue;
        }
        if (forsaken && !is_lost(cmd, parts[i])) {
            finish_part(cmd, parts[i], &failed);
            continue;
        }
        /* One page was just refused again, so the others would be too. */
        if (cmd->state == CMD_RETRYING && cmd->retry.refused == STATUS_BUSY &&
            redis_walk_is_listing(cmd)) {
            redis_retry_later(cmd, parts[i], STATUS_BUSY);
            continue;
        }
        redis_part_operation(cmd, parts[i], &o);
        if (!cmd->is_read) {
            struct redis_write *w = redis_write_place(cmd, parts[i]);
            w->voided |= (forsaken || verdict == REDIS_RETRY_VOID) &&
                         !redis_is_keyed(cmd);
            if (w->voided)
                o = given_up_void_of(&o, &room);
        }
        redis_submit(cmd, parts[i], &o);
    }
    free(parts);
    buf_release(&room);
    /* The rest of it, before what is behind it begins. If all parts were
     * refused at once, a blocking command is already waiting again. */
    if (rest && cmd->generation == generation && cmd->part_of &&
        cmd->state != CMD_DONE && cmd->state != CMD_BLOCKED)
        redis_issue(cmd);
    redis_resume(c);
}

/* Commands that leave one after the other; each may end others. */
struct leaving {
    struct redis_cmd *cmds[REDIS_CMDS_MAX];
    uint32_t generations[REDIS_CMDS_MAX];
    unsigned n;
};

/* If one is refused again at once the rest stay. */
static void leave(const struct leaving *x)
{
    for (unsigned i = 0; i < x->n; i++) {
        struct redis_cmd *cmd = x->cmds[i];
        if (cmd->generation != x->generations[i] || cmd->state != CMD_RETRYING)
            continue;
        retry(cmd, (enum redis_verdict)cmd->retry.verdict);
        if (cmd->generation == x->generations[i] && cmd->state == CMD_RETRYING)
            break;
    }
}

/* A group forgets no result of this loop that is younger than the oldest write
 * with a session. So a refused write that may wait long gives its session back.
 * Returns true if one cannot, because its outcome is unknown. */
static bool release_sessions(struct redis_cmd *cmd)
{
    bool lost = false;

    for (uint32_t i = 0; i < cmd->retry.n; i++) {
        struct redis_write *w = redis_write_of(cmd, cmd->retry.parts[i]);
        if (w && w->lost)
            lost = true;
        else if (w)
            redis_write_end(w);
    }
    return lost;
}

/* Its client may take for ever. What was lost does not wait: a void fetches its
 * result, or makes it one that was refused. */
static void hold(struct redis_cmd *cmd)
{
    const bool lost = release_sessions(cmd);

    if (!lost)
        redis_cmd_begins(cmd);
    if (cmd->retry.verdict != REDIS_RETRY_NOW &&
        cmd->retry.verdict != REDIS_RETRY_VOID)
        return;
    cmd->retry.verdict = lost ? REDIS_RETRY_VOID : REDIS_RETRY_WAIT;
}

/* Not who may block, as he has one reply to come and a time of his own; nor
 * when the node stops, which ends them. */
static void hold_without_room(struct redis_client *c)
{
    struct redis_cmd *cmd;

    c->in_doubt = false;
    TAILQ_FOREACH(cmd, &c->cmds, next)
        c->in_doubt |= cmd->state == CMD_RETRYING && !cmd->is_read &&
                       cmd->retry.verdict == REDIS_RETRY_WAIT;
    if (c->block || redis_refuses(c->door))
        return;
    for (cmd = redis_first_without_room(c); cmd; cmd = TAILQ_NEXT(cmd, next))
        if (cmd->state == CMD_RETRYING)
            hold(cmd);
}

void redis_retry_client(struct redis_client *c)
{
    struct redis_cmd *cmd;
    struct leaving x;

    if (c->chains.window)
        TAILQ_FOREACH(cmd, &c->cmds, next)
            release_sessions(cmd);
    redis_escalate_followers(c);
    redis_retry_judge(c);
    hold_without_room(c);
    x.n = redis_retry_schedule(c, x.cmds);
    for (unsigned i = 0; i < x.n; i++)
        x.generations[i] = x.cmds[i]->generation;
    leave(&x);
}

/* Retries the commands of `all` clients, or of those whose chains have room. */
static void retry_clients(struct redis *d, bool all)
{
    unsigned left = 0;
    struct redis_cmd *cmd;

    TAILQ_FOREACH(cmd, &d->retrying, retry.link)
        left++;
    d->looked = 0;
    d->round++; /* a new client has `retried` 0 */
    /* Each client once: what it keeps waiting goes to the end. */
    while (left-- && d->looked < ROUND_KEYS_MAX &&
           (cmd = TAILQ_FIRST(&d->retrying))) {
        TAILQ_REMOVE(&d->retrying, cmd, retry.link);
        TAILQ_INSERT_TAIL(&d->retrying, cmd, retry.link);
        if (cmd->client->retried != d->round && (all || cmd->client->resumes)) {
            cmd->client->resumes = false;
            cmd->client->retried = d->round;
            redis_retry_client(cmd->client);
        }
    }
    /* What was asked for is begun by the turn behind the next poll, which would
     * wait for whatever comes first. */
    turns_within(&d->l->turns, 0);
}

void redis_retry_turn(struct redis *d)
{
    if (!d->resumes)
        return;
    d->resumes = false;
    retry_clients(d, false);
}

void redis_on_retry(uv_timer_t *t)
{
    struct redis *d = t->data;
    const struct redis_cmd *cmd;
    uint64_t ms = RETRY_EVERY_MS;

    retry_clients(d, true);
    TAILQ_FOREACH(cmd, &d->retrying, retry.link)
        ms = MIN_OF(ms, redis_walk_delay_ms(cmd));
    if (!TAILQ_EMPTY(&d->retrying))
        uv_timer_start(&d->retry, redis_on_retry, ms, 0);
}

void redis_retry_soon(struct redis *d)
{
    if (!TAILQ_EMPTY(&d->retrying))
        uv_timer_start(&d->retry, redis_on_retry, 0, 0);
}

void redis_leaders_changed(struct loop *l)
{
    struct redis *d = redis_of(l);

    redis_retry_soon(d);
    redis_block_retry(d);
    redis_tracking_retry(d);
    redis_notify_tick(d);
    redis_broadcast_tick(d);
    redis_share_update(d);
}

/* ---- what comes back ---- */

/* Our idea of the time was wrong: with another one it will be let in. */
static bool is_mistimed(struct redis_write *w, const struct operation_reply *r)
{
    if (!w || w->lost || !identity_mistimed(&w->id, r->status, r->clock))
        return false;
    w->id.not_after = 0;
    return true;
}

/* Keeps the session of a refused write from ending while that waits for a busy
 * group. After a long wait it also gives up its sequence number, which keeps
 * the group from dropping the replies to this loop's later writes. If an
 * earlier attempt is lost, only a void can free it of that one. */
static void renew_session(const struct redis_cmd *cmd, struct redis_write *w,
                          enum status why)
{
    if (!cmd->retry.delayed || redis_is_keyed(cmd))
        return;
    if (w->lost)
        w->voided |= why == STATUS_TIMEOUT;
    else if (why == STATUS_TIMEOUT)
        redis_write_end(w);
    else if (redis_was_not_executed(why))
        w->id.not_after = 0;
}

bool redis_is_awaited(struct redis_cmd *cmd, uint32_t part)
{
    const struct redis_write *w = redis_write_of(cmd, part);
    const struct redis_client *c = cmd->client;

    return w && w->lost && w->takes && !c->ending && !c->over_http &&
           !(c->pipeline.batch && c->pipeline.batch->closes) &&
           !redis_refuses(c->door);
}

static bool may_retry(struct redis_cmd *cmd, uint32_t part)
{
    uint64_t limit =
        cmd->retry.lost ? redis_timeout(cmd->crosses).ms : RETRY_MS;

    if (redis_is_awaited(cmd, part))
        limit = TAKE_WAIT_MS;
    /* Its commands may need neither the coordinator nor the failing group. */
    if (cmd->batching == CMD_BATCH && (cmd->crosses || cmd->part_of) &&
        !is_lost(cmd, part))
        return false;
    /* What was not executed can be asked of others than a node that stops. */
    if (!cmd->retry.lost &&
        (cmd->retry.hurried || redis_refuses(cmd->client->door)))
        limit = 0;
    if (cmd->client->block && cmd->client->ending && !is_lost(cmd, part))
        limit = 0; /* see retry() */
    if (instant_since(node_now(), cmd->retry.begun).ms >= limit) {
        cmd->client->in_vain = node_now();
        return false;
    }
    return !conn_closing(cmd->client->conn);
}

/* Was its void executed in its place? Then it never will be under that session,
 * and is as if it had been refused. */
static bool begins_anew(struct redis_cmd *cmd, uint32_t part,
                        struct redis_write *w, const struct operation_reply *r)
{
    const struct operation_reply never = {.status = STATUS_TIMEOUT};
    struct operation o;

    redis_part_operation(cmd, part, &o);
    if (!given_up_void_won(&o, r))
        return false;
    identity_answered(w->by, &w->id, r->status);
    redis_write_end(w);
    if (may_retry(cmd, part))
        redis_retry_later(cmd, part, never.status);
    else
        finish_part(cmd, part, &never);
    return true;
}

/* Does the coordinator have to run it? If an earlier attempt was lost, only the
 * group can tell that it was not executed: a void asks. */
static bool escalates(struct redis_cmd *cmd, uint32_t part,
                      struct redis_write *w, const struct operation_reply *r)
{
    if (!redis_may_escalate(cmd, part, r->status))
        return false;
    if (w && w->lost && !is_decided(r)) {
        if (!may_retry(cmd, part))
            return false;
        w->voided = true;
        redis_retry_later(cmd, part, STATUS_UNKNOWN);
        return true;
    }
    if (w && is_decided(r))
        identity_answered(w->by, &w->id, r->status);
    redis_escalate(cmd, part);
    redis_retry_later(cmd, part, STATUS_CROSS_GROUP);
    return true;
}

/* Its group has refused a write, perhaps because the session is full of cached
 * replies. Those of later writes stay while this one keeps its sequence number,
 * so it takes a new one. */
static bool waits_for_session(struct redis_cmd *cmd, uint32_t part,
                              struct redis_write *w,
                              const struct operation_reply *r)
{
    if (r->status != STATUS_BUSY || !r->clock || w->lost || w->voided ||
        redis_is_keyed(cmd) || !may_retry(cmd, part))
        return false;
    redis_write_end(w);
    redis_retry_later(cmd, part, STATUS_BUSY);
    return true;
}

static void handle_result(struct redis_cmd *cmd, uint32_t part,
                          const struct operation_reply *r)
{
    struct redis_write *w = redis_write_of(cmd, part);
    bool early = redis_is_early(cmd, part);
    enum status why = early ? STATUS_UNAVAILABLE : r->status;
    struct operation_reply failed = {.status = why};
    struct redis *d = cmd->client->door;

    if (early || (w && w->voided) ||
        (why != STATUS_OK && status_retry(why) != RETRY_NO))
        extend_time(cmd, part, r->status);
    if (cmd->op.op == OP_EVAL)
        authorize_audit_script(&cmd->client->pass, r);
    if (cmd->op.op == OP_EVAL && redis_eval_continues(cmd, r))
        return;
    if (escalates(cmd, part, w, r))
        return;
    if (why == STATUS_TOO_LARGE && redis_call_shorten(cmd)) {
        redis_cmd_begins(cmd);
        redis_retry_later(cmd, part, STATUS_BUSY);
        return;
    }
    if (w && w->voided && is_decided(r)) {
        if (!begins_anew(cmd, part, w, r))
            finish_part(cmd, part, r);
        redis_retry_soon(d); /* others have waited for it */
        return;
    }
    if (w && r->clock && !w->lost)
        redis_write_clock(w, node_now(), r->clock);
    if (w && waits_for_session(cmd, part, w, r))
        return;
    if (w && is_open(why))
        w->lost = true;
    cmd->retry.lost |= is_open(why) || why == STATUS_TIMEOUT;
    if (is_mistimed(w, r)) {
        redis_retry_later(cmd, part, why);
        return;
    }
    if ((early || redis_is_worth_it(w, r) ||
         (why == STATUS_READONLY && redis_role_is_changing(cmd->client))) &&
        !redis_walk_is_lost(cmd, part, why) && may_retry(cmd, part)) {
        if (w)
            renew_session(cmd, w, why);
        redis_retry_later(cmd, part, why);
        return;
    }
    if (redis_refuses(cmd->client->door) && redis_was_not_executed(why))
        failed.status = STATUS_CANCELLED; /* says who stops */
    finish_part(cmd, part, failed.status == r->status ? r : &failed);
}

/* Returns true if the group applies its log, but had no room for the command.
 * A larger share of a quota may not come while other groups are down. */
static bool lacked_room(const struct redis_cmd *cmd,
                        const struct operation_reply *r)
{
    return r->status == STATUS_BUSY && r->clock && !redis_is_keyed(cmd) &&
           (cmd->retry.extended_ms < QUOTA_WAIT_MS ||
            !redis_has_quota(cmd->client->door->l, cmd->database));
}

void redis_result(struct redis_cmd *cmd, uint32_t part,
                  const struct operation_reply *r)
{
    struct redis_client *c = cmd->client;
    struct redis_write *w = redis_write_of(cmd, part);
    struct write_chain *chain = w ? w->chain : NULL;
    bool resumes = false;
    /* Its client has left (core/order/wait_slot.h). No later write may run. */
    const bool dropped = chain && r->status == STATUS_CANCELLED;
    const bool ends = dropped && (c->chains.in_flight > 1 || c->retrying);

    if (dropped && c->pipeline.ordered)
        c->pipeline.refuse_until = UINT64_MAX;
    if (lacked_room(cmd, r) && !(chain && chain->broken))
        c->progress = node_now();
    if (chain) {
        w->chain = NULL;
        resumes = write_chains_remove(&c->chains, chain, w->by, &w->id, r);
    }
    handle_result(cmd, part, r);
    if (ends)
        conn_finish(c->conn, STATUS_CLOSED, "its writes were dropped");
    if (resumes && c->retrying) {
        c->resumes = c->door->resumes = true;
        redis_hurry(c->door);
    }
}
