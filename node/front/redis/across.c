/* across.c - see across.h. */
#include "node/front/redis/across.h"

#include "node/front/redis/call.h"
#include "node/front/redis/coat/guards.h"
#include "node/front/redis/commands/flush.h"
#include "node/front/redis/retry_private.h"
#include "proto/call/eval.h"
#include "proto/op/round.h"
#include "proto/rdb/rdb_value.h"

/* ---- routing a new command ---- */

void redis_spread_add(const struct redis_client *c, struct redis_spread *s,
                      struct slice key)
{
    const struct loop *l = c->door->l;
    const struct cluster_map *map;
    uint64_t move = 0;
    uint16_t slot;

    if (s->several || !key.size || !l->shard ||
        !redis_is_spread(l, c->database))
        return;
    map = shard_map(l->shard);
    slot = redis_slot(l, c->database, key);
    /* If the group refused the command because only one of its keys had moved,
     * later pipelined commands could overtake it. */
    for (unsigned i = 0; i < map->n_moves && !move; i++)
        if (slot_set_has(&map->moves[i].slots, slot))
            move = map->moves[i].id;
    s->several = s->group && (s->group != map->owner[slot] || s->move != move);
    s->group = map->owner[slot];
    s->move = move;
}

struct spreading {
    const struct redis_client *c;
    const struct redis_args *a;
    struct redis_spread *s;
};

static bool add_key(void *arg, uint32_t place, unsigned use)
{
    const struct spreading *x = arg;

    (void)use;
    redis_spread_add(x->c, x->s, redis_arg(x->a, place));
    return !x->s->several;
}

/* Returns true for a RENAME that a group may refuse because it records images
 * (machine_may_rename()). Such a refusal would let later pipelined commands
 * overtake it. */
static bool is_archived_rename(const struct redis_client *c,
                               const struct redis_command *what,
                               const struct redis_args *a)
{
    const struct loop *l = c->door->l;

    return what->flags & REDIS_RENAMES && a->n == 3 && l->shard &&
           shard_map(l->shard)->archive_interval_ms &&
           redis_slot(l, c->database, redis_arg(a, 1)) !=
               redis_slot(l, c->database, redis_arg(a, 2));
}

void redis_spread_add_all(const struct redis_client *c, struct redis_spread *s,
                          const struct redis_command *what,
                          const struct redis_args *a)
{
    s->several |= is_archived_rename(c, what, a);
    if (a->guard)
        redis_spread_add(c, s, a->guard->id);
    redis_each_key(what, a, &c->door->words, add_key,
                   &(struct spreading){c, a, s});
}

/* Returns true if the transaction coordinator can split this command over
 * several log entries. */
static bool is_divisible(const struct call_kind *k)
{
    return k && (k->number == CALL_MSET || k->number == CALL_MSETNX ||
                 k->number == CALL_MSETEX ||
                 k->number == CALL_DEL || k->number == CALL_UNLINK);
}

/* Returns true if a RESTORE may have too many elements for one log entry, at
 * two bytes or more each. It then goes straight to the transaction coordinator,
 * because a refusal by its group would let later pipelined commands overtake
 * it. */
static bool is_large_restore(const struct redis_client *c,
                             const struct redis_args *a)
{
    const size_t room = value_limit_room(redis_value_limit(c->door->l).steps);
    struct slice payload = redis_arg(a, 3);

    return payload.size > 2 * (size_t)CALL_RESTORE_STEP_ITEMS &&
           rdb_type_of(payload.data[0]) != RDB_STRING &&
           rdb_payload_type(payload) != RDB_JSON &&
           c->ends - c->taken <= VALUE_BYTES_MAX + room;
}

bool redis_crosses(const struct redis_client *c,
                   const struct redis_command *what,
                   const struct redis_args *a)
{
    bool script = what->flags & REDIS_SCRIPT;
    struct redis_spread s = {0};

    if (!c->door->l->shard)
        return false;
    if (a->guard && redis_guarding_of(what) == GUARDING_WRITE)
        redis_spread_add_all(c, &s, what, a);
    if (s.several || (a->guard && what->flags & REDIS_FLUSHES))
        return true;
    /* Redis dumps a large filter in chunks of exactly 16 MiB. */
    if (c->ends - c->taken > VALUE_BYTES_MAX &&
        what->call == call_kind(CALL_BF_LOADCHUNK))
        return true;
    if (call_is_restore(what->call))
        return is_large_restore(c, a);
    if (!(script || what->call) || (what->last == 1 && !redis_keys_move(what)))
        return false;
    if (redis_reads_per_key(what))
        return false;
    if (what->flags & REDIS_PER_KEY &&
        (a->n == 1u + (unsigned)what->step ||
         !redis_is_atomic(c->door->l, c->database)))
        return false;
    if (c->ends - c->taken > VALUE_BYTES_MAX &&
        (script || is_divisible(what->call) ||
         !redis_value_limit(c->door->l).steps))
        return script || is_divisible(what->call);
    redis_spread_add_all(c, &s, what, a);
    return s.several;
}

void redis_mark_route(const struct redis_cmd *cmd, struct operation *o)
{
    if (o->op == OP_EVAL && !eval_is_for_store(o))
        o->argument |= EVAL_MAY_CROSS;
    if (cmd->crosses && round_supports(o))
        o->flags = OPERATION_ANY_GROUP;
    if (o->op == OP_EVAL && o->flags & OPERATION_ANY_GROUP &&
        !cmd->client->over_http)
        o->argument |= EVAL_LONG_REPLY;
    if (o->op == OP_EVAL && !eval_is_for_store(o) && redis_may_flush_all(cmd) &&
        !(operation_guards(o) & OPERATION_ONCE)) {
        o->argument |= EVAL_MAY_FLUSH_ALL;
        cmd->client->may_flush_all = true;
    }
}

/* ---- rerouting a refused command ---- */

bool redis_may_escalate(struct redis_cmd *cmd, uint32_t part, enum status why)
{
    struct operation o;

    if ((why != STATUS_CROSS_GROUP && why != STATUS_TOO_LARGE) ||
        cmd->crosses || redis_is_keyed(cmd) ||
        (cmd->batching == CMD_BATCH && redis_batch_is_pinned(cmd->client)))
        return false;
    redis_part_operation(cmd, part, &o);
    if (!round_supports(&o) || o.flags & OPERATION_IF_VERSION)
        return false;
    return why == STATUS_CROSS_GROUP || o.op == OP_EXEC || o.op == OP_EVAL ||
           (o.op == OP_CALL && (is_divisible(call_kind_of(&o)) ||
                                call_kind_of(&o)->traits &
                                    (CALL_STORES | CALL_COPIES)));
}

void redis_escalate(struct redis_cmd *cmd, uint32_t part)
{
    struct redis_write *w = redis_write_of(cmd, part);

    if (w)
        redis_write_end(w);
    cmd->crosses = cmd->client->rerouted = true;
    cmd->retry.begun = cmd->client->progress = node_now();
    if (cmd->part_of)
        return;
    redis_guard_escalate(cmd);
    redis_mark_route(cmd, &cmd->op);
}

void redis_escalate_followers(struct redis_client *c)
{
    struct redis_cmd *cmd;
    bool behind = false;

    TAILQ_FOREACH(cmd, &c->cmds, next) {
        if (behind && cmd->state == CMD_RETRYING && cmd->op.op == OP_EVAL &&
            !cmd->write.lost && !cmd->write.voided &&
            redis_may_escalate(cmd, 0, STATUS_CROSS_GROUP))
            redis_escalate(cmd, 0);
        behind |= cmd->crosses;
    }
}
