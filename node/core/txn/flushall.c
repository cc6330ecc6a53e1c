/* flushall.c - keeps a flushed keyspace locked while the sender of a FLUSHALL
 * locks the other databases. See "Flushes" in docs/internals/transactions.md.
 *
 * A round is HELD for one sender, and for a limited time:
 *
 *   - A HOLD waits before its decision. The sender's PART takes its place in
 *     the round. A RELEASE or the timeout aborts it.
 *   - A MULTI or script with FLUSHALL waits after its decision and its reply.
 *     A RELEASE or the timeout lets its COMMITs go.
 *
 * Every flush is alone in a round of the slow lane. */
#include "node/core/txn/coordinator_private.h"

enum flushdb_kind coordinator_flushall_step(const struct operation *o)
{
    struct eval e;

    /* Nearly all other MULTIs have EVAL_FIRST, and are not decoded. */
    if (o->op != OP_EVAL || (uint8_t)o->argument != EVAL_MULTI ||
        o->argument & EVAL_FIRST || !(o->flags & OPERATION_ANY_GROUP) ||
        eval_decode(o, &e) != STATUS_OK || e.n_steps != 1 || e.n_checks ||
        flushdb_kind_in(e.steps) < FLUSHDB_HOLD)
        return FLUSHDB_NONE;
    return flushdb_kind_in(e.steps);
}

/* Returns HOLD or ALL if the round's last pass ran that kind of flush. */
static uint64_t kind_run(const struct txn_round *round)
{
    struct operation_reply r;

    if (!round->run.large || round->members[0]->request.operation.op != OP_EVAL)
        return FLUSHDB_NONE;
    if (operation_reply_decode(buf_slice(&round->run.tasks[0].exec), &r))
        assert(!"it was encoded here");
    return r.expire_at;
}

static void hold(struct shard *s, struct txn_round *round, unsigned ms)
{
    round->holder = txn_sender(round->members[0]);
    round->held_until = instant_add(s->now, MS(ms));
    /* The other databases' rounds may need this shard too. */
    if (s->coordinators->slow == round)
        s->coordinators->slow = NULL;
}

/* Answers a HOLD or RELEASE. Neither is logged. */
static void confirm(struct shard *s, struct coordinator *c,
                    const struct replica *r, struct txn *x, struct effects *fx)
{
    const struct reply reply = {.expire_at = FLUSHDB_HOLD,
                                .clock = r->clock.last_ms};

    txn_answer(s, c, x, &reply, fx);
}

void flushall_after_pass(struct shard *s, struct coordinator *c,
                         const struct replica *r, struct effects *fx)
{
    struct txn_round *round = c->round;

    if (kind_run(round) != FLUSHDB_HOLD)
        return;
    hold(s, round, FLUSHDB_HOLD_MS);
    txn_round_move(round, TXN_HELD);
    round->n = 0;
    confirm(s, c, r, round->members[0], fx);
}

void flushall_after_decision(struct shard *s, struct txn_round *round)
{
    /* This outlasts the HOLDs of another FLUSHALL, which may wait for it. */
    if (kind_run(round) == FLUSHDB_ALL)
        hold(s, round, 2 * FLUSHDB_HOLD_MS);
}

bool flushall_is_held(struct shard *s, const struct txn_round *round)
{
    if (!round || instant_reached(s->now, round->held_until))
        return false;
    shard_wake_by(&s->coordinators->next, round->held_until);
    return true;
}

void flushall_receive(struct shard *s, struct coordinator *c,
                      const struct replica *r, struct txn *x,
                      struct effects *fx)
{
    struct txn_round *round = c->lanes->slow.round;
    const struct operation *o = &x->request.operation;
    const bool holds = flushall_is_held(s, round) &&
                       round->holder == txn_sender(x);
    const enum flushdb_kind kind = coordinator_flushall_step(o);

    if (kind == FLUSHDB_RELEASE) {
        if (holds)
            round->held_until = (instant){0};
        confirm(s, c, r, x, fx);
    } else if (kind == FLUSHDB_PART && holds && round->state == TXN_HELD) {
        /* The HOLD's pass has the same writes and answer. */
        round->members[round->n++] = x;
        round->run.tasks[0].operation = o;
        round->held_until = (instant){0};
        txn_round_move(round, TXN_STAGING);
        x->in_round = true;
    }
}
