/* read_only.c - see read_only.h. */
#include "node/machine/standby/read_only.h"

#include <stdlib.h>

#include "node/machine/machine_state.h"
#include "node/machine/state/eviction.h"
#include "proto/call/eval.h"
#include "proto/old_levels.h"

typedef bool rule(const struct doing *d, const struct operation *o);

static bool always(const struct doing *d UNUSED,
                   const struct operation *o UNUSED)
{
    return true;
}

/* ---- keys ---- */

/* Returns true for a read, and for the no-op that cancels an abandoned write
 * (proto/given_up.h). */
static bool changes_nothing(const struct doing *d UNUSED,
                            const struct operation *o)
{
    return o->op == OP_GET || o->op == OP_LOOK ||
           (o->op == OP_DELETE && o->flags == OPERATION_IF_VERSION &&
            o->if_version == UINT64_MAX);
}

/* Returns true for transaction decisions and the marks of backups. */
static bool is_internal(const struct doing *d, const struct operation *o)
{
    return d->keyspace == EVAL_STORE_KEYSPACE &&
           !slice_equal(o->key, slice_str(EVAL_SCRIPTS_KEY)) &&
           !slice_equal(o->key, slice_str(EVAL_LIBRARIES_KEY));
}

bool read_only_transaction(const struct operation *o)
{
    struct transaction t;
    struct operation inner;

    if (o->flags & (OPERATION_IF_FENCE | OPERATION_ONCE) ||
        transaction_decode(o->value, &t) != STATUS_OK)
        return false;
    for (unsigned i = 0; i < t.n_then + t.n_else; i++)
        if (operation_decode(&t.operations, &inner) != STATUS_OK ||
            !changes_nothing(NULL, &inner))
            return false;
    return true;
}

static bool transaction_reads(const struct doing *d UNUSED,
                              const struct operation *o)
{
    return read_only_transaction(o);
}

/* A coordinator may still delete its decisions. It may not stage writes: that
 * would use a tree ID that the next primary can issue too. */
static bool call_reads(const struct doing *d, const struct operation *o)
{
    const struct call_kind *kind = call_kind_of(o);

    return kind && !(o->flags & OPERATION_ONCE) &&
           (!(kind->traits & CALL_WRITES) ||
            (kind->number == CALL_DEL && is_internal(d, o)));
}

static bool exec_reads(const struct doing *d, const struct operation *o)
{
    struct operation call;
    struct exec e;

    if (exec_decode(o->value, &e) != STATUS_OK || e.guards.size)
        return false;
    for (struct reader r = reader_of(e.calls); reader_left(&r);)
        if (operation_decode(&r, &call) != STATUS_OK || !call_reads(d, &call))
            return false;
    return true;
}

/* ---- rounds and maintenance ---- */

static bool outcome_reads(const struct doing *d, const struct operation *o)
{
    return (d->s->entry.level >= SINCE_7 && !(o->argument & OUTCOME_WRITES)) ||
           PLANTED(DEMOTED_DECIDES);
}

static bool evicts_nothing(const struct doing *d UNUSED,
                           const struct operation *o)
{
    struct eviction_command c;

    return eviction_decode(o->value, &c) && c.action != EVICTION_REMOVE;
}

static bool is_not_standby(const struct doing *d,
                           const struct operation *o UNUSED)
{
    return d->m->gate.mode != GATE_STANDBY;
}

/* In a standby, a SWEEP only drops stale lines, which a flush leaves. */
static bool sweeps_lines(const struct doing *d,
                         const struct operation *o UNUSED)
{
    return d->m->gate.mode == GATE_STANDBY &&
           d->s->entry.level >= LEVEL_OF_ATOMIC_FLUSH;
}

/* A deposed primary finishes its moves, or frozen slots would stay unreadable.
 * A standby takes its slots by a move, but gives none away. */
static bool may_move(const struct doing *d, const struct operation *o)
{
    struct move_held *held;
    struct move_step step;
    const enum status st = move_step_decode(o->value, &step, &held);

    free(held);
    return st == STATUS_OK &&
           (step.kind != MOVE_STEP_OUT || is_not_standby(d, o));
}

static rule *const rules[OP_LAST + 1] = {
    [OP_SET] = is_internal,
    [OP_EXPIRE] = is_internal,
    [OP_DELETE] = changes_nothing,
    [OP_TRANSACT] = transaction_reads,
    [OP_CALL] = call_reads,
    [OP_EXEC] = exec_reads,
    /* The command that they carry is checked when it runs. */
    [OP_PART] = always,
    [OP_JOIN] = always,

    /* Only the coordinator's group refuses a round's writes, so that the round
     * stays whole. A DECIDE omits the transactions whose OUTCOME was refused,
     * and a COMMIT carries out a DECIDE. */
    [OP_PREPARE] = always,
    [OP_OUTCOME] = outcome_reads,
    [OP_DECIDE] = always,
    [OP_COMMIT] = always,

    /* These follow the meta group, which checks the cluster's role. */
    [OP_KEYSPACE] = always,
    [OP_PURGE] = always,
    [OP_MEMBERS] = always,
    [OP_RECOVER] = always,
    [OP_GATE] = always,
    [OP_CUT] = is_not_standby,
    [OP_MOVE] = may_move,
    /* It changes owned slots only with a standby's next page. */
    [OP_IMPORT] = always,

    /* These change no record that a client can read. */
    [OP_EVICT] = evicts_nothing,
    [OP_SWEEP] = sweeps_lines,
    [OP_DISCARD] = always,
    [OP_RECLAIM] = always,
    [OP_TRIM] = always,
    [OP_REMEMBER] = always,
    [OP_VERIFY] = always,
    [OP_LEAVE] = always,
};

bool read_only_admits(const struct doing *d, const struct operation *o)
{
    if ((PLANTED(ROLE_AT_FRONTEND) && operation_is(o->op, KIND_CLIENT)) ||
        (PLANTED(STANDBY_SWEEPS) && o->op == OP_SWEEP))
        return true;
    return rules[o->op] && rules[o->op](d, o);
}
