/* optimistic.c - finishes a round that writes nothing without locks or entries.
 *
 * The round runs on peeked records, and then checks each key's version with a
 * linearizable read. If none has changed, all records held when the check
 * began. An absent key has no version, so it needs two checks
 * (proto/op/absence.h). After any doubt, the round takes locks as usual. */
#include "node/core/txn/coordinator_private.h"

#include "node/core/request/unlogged.h"
#include "proto/base/path_count.h"
#include "proto/call/exec.h"
#include "proto/op/absence.h"
#include "proto/op/guard.h"
#include "proto/slot.h"

/* A write is tried without locks after this many in a row changed nothing. */
enum { IDLE_WRITES = 3 };

static uint8_t *idle_writes_of(const struct shard *s, const struct txn *x)
{
    struct coordinators *all = s->coordinators;

    return &all->idle_writes[slot_of(x->request.operation.key) %
                             ARRAY_LEN(all->idle_writes)];
}

void optimistic_note(const struct shard *s, const struct txn *x, bool wrote)
{
    uint8_t *n = idle_writes_of(s, x);

    if (x->request.operation.op == OP_CALL)
        *n = wrote ? 0 : *n + (*n < IDLE_WRITES);
}

static bool only_reads(const struct operation *o)
{
    struct operation call;
    struct exec e;

    if (o->op != OP_EXEC || exec_decode(o->value, &e) || e.n_checks)
        return o->op == OP_LOOK;
    for (struct reader r = reader_of(e.calls); !operation_decode(&r, &call);)
        if (call.op != OP_LOOK)
            return false;
    return true;
}

bool optimistic_is_possible(const struct shard *s, const struct coordinator *c)
{
    const struct txn *x;
    bool has_session = false;

    for (unsigned i = 0; i < c->round->n; i++) {
        const struct deferred_request *q = &c->round->members[i]->request;
        /* Guard records have no versions to check. */
        bool polls = q->operation.op == OP_CALL && q->session.sequence &&
                     !operation_guards(&q->operation) &&
                     *idle_writes_of(s, c->round->members[i]) == IDLE_WRITES;
        if ((q->session.sequence && !q->session.only_attempt) ||
            !(polls || only_reads(&q->operation)))
            return false;
        has_session |= q->session.sequence != 0;
    }
    /* Only the log checks the order of chained writes. */
    for (x = TAILQ_FIRST(&c->lanes->queue); x && has_session;
         x = TAILQ_NEXT(x, in_queue))
        if (x->request.session.after)
            return false;
    return !c->round->slow;
}

/* Returns true if the last pass is final, provided that no key has changed. */
static bool is_final(const struct shard *s, const struct txn_round *round)
{
    const struct script_run *run = &round->run;
    struct operation_reply reply;

    for (unsigned i = 0; i < run->done; i++) {
        const struct session *id = &round->members[i]->request.session;
        if (run->tasks[i].verdict != TASK_DECIDED ||
            run->tasks[i].messages.size ||
            operation_reply_decode(buf_slice(&run->tasks[i].exec), &reply) ||
            reply.status != STATUS_OK ||
            (id->sequence && !session_is_timely(id, run->clock_ms)))
            return false;
    }
    return run->done && !run->lacks && run->next == STATUS_OK &&
           !run->read_only && !txn_round_has_writes(round) &&
           run->clock_ms <= shard_clock(s) + GROUP_SKEW_MAX_MS;
}

static size_t count_keys(const struct version_check *v)
{
    return v->keys.size / sizeof(struct remote_key);
}

static void send_checks(struct shard *s, struct coordinator *c,
                        struct effects *fx)
{
    static const struct session none;
    struct version_check *v = &c->round->check;
    const struct remote_key *keys = (const void *)v->keys.data;

    v->first_ticket = s->coordinators->tickets + 1;
    v->waiting = count_keys(v);
    v->again = false;
    for (size_t i = 0; i < count_keys(v) && !v->failed; i++) {
        const struct operation o = {
            .op = OP_GET, .key = keys[i].key,
            .flags = OPERATION_META | OPERATION_ABSENCE};
        const uint16_t slot = slot_in(c->keyspace, o.key);
        uint64_t ticket;
        const struct routed q = {
            .from = coordinator_origin(s, &ticket), .keyspace = c->keyspace,
            .operation = &o, .session = &none, .slot = slot,
            .group = slot_hints_group(s, slot),
            .deadline = instant_add(s->now, MS(TXN_PATIENCE_MS))};
        requests_again(s, &q, fx);
    }
    coordinator_wake(s, 0);
}

void optimistic_on_reply(struct version_check *v, uint64_t ticket,
                         const struct reply *r)
{
    struct remote_key *k = (void *)v->keys.data;

    if (v->failed || ticket - v->first_ticket >= count_keys(v))
        return;
    k += ticket - v->first_ticket;
    v->waiting--;
    v->failed = (r->status != STATUS_OK && r->status != STATUS_NOT_FOUND) ||
                r->clock >= v->due_ms ||
                !key_state_holds((struct key_state){k->version, k->deadline},
                                 &r->operation);
    if (!k->version && !k->deadline) {
        k->deadline = r->argument;
        v->again = !PLANTED(ABSENCE_CHECKED_ONCE);
    }
}

static void finish(struct shard *s, struct coordinator *c, struct effects *fx)
{
    struct txn_round *round = c->round;

    for (unsigned i = 0; i < c->n_participants; i++)
        if (c->participants[i].state == PARTICIPANT_LOCKING)
            txn_participant_leave(s, &c->participants[i]);
    gather_size_next_round(c);
    txn_round_end(s, c);
    COUNT_PATH(write_optimistic, round->members[0]->request.session.sequence);
    COUNT_PATH(read_optimistic, !round->members[0]->request.session.sequence);
    s->counts.rounds++;
    s->counts.transactions += round->run.done;
    for (unsigned i = 0; i < round->run.done; i++) {
        struct reply reply = {0};
        if (operation_reply_decode(buf_slice(&round->run.tasks[i].exec),
                                   &reply.operation))
            assert(!"it was encoded here");
        reply.clock = round->run.clock_ms;
        unlogged_remember(s, &round->members[i]->request.q, &reply.operation);
        txn_answer(s, c, round->members[i], &reply, fx);
    }
}

bool optimistic_advance(struct shard *s, struct coordinator *c,
                        struct effects *fx)
{
    struct txn_round *round = c->round;
    struct version_check *v = &round->check;

    if (!v->first_ticket) {
        v->due_ms = remote_peeked_keys(round->remote, &v->keys);
        v->failed = v->due_ms <= round->run.clock_ms || !is_final(s, round);
        v->again = true;
    }
    if (v->failed || v->waiting)
        return !v->failed;
    if (v->again)
        send_checks(s, c, fx);
    else if (optimistic_is_possible(s, c))
        finish(s, c, fx);
    else
        return false;
    return true;
}
