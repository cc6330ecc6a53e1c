/* machine_round.c - PREPARE, COMMIT, OUTCOME and DECIDE: a group's part in
 * transactions across groups. See proto/op/round.h and state/locks.h. */
#include "node/machine/machine_state.h"

#include <assert.h>

#include "node/machine/ops/machine_flush.h"
#include "node/machine/ops/machine_stage.h"
#include "node/machine/standby/read_only.h"
#include "proto/call/eval.h"
#include "proto/levels.h"
#include "proto/old_levels.h"
#include "proto/op/flushdb.h"
#include "proto/slot.h"
#include "proto/slot_set.h"

static bool decisions_are_whole(struct slice value)
{
    struct reader r = reader_of(value);
    struct decision d;

    while (decision_read(&r, &d))
        continue;
    return !r.failed;
}

enum status machine_round_known(const struct machine *m,
                                const struct operation *o)
{
    struct operation_reply reply;
    struct slot_set slots;
    struct round_id round;
    const char *why;
    bool known;

    (void)m;
    if (o->op == OP_PREPARE)
        known = prepare_decode(o->value, &round, &slots) == STATUS_OK;
    else if (o->op == OP_COMMIT)
        known = commit_check(o, &why) == STATUS_OK;
    else if (o->op == OP_OUTCOME)
        known = operation_reply_decode(o->value, &reply) == STATUS_OK &&
                status_known(reply.status);
    else
        known = decisions_are_whole(o->value);
    return known ? STATUS_OK : STATUS_WRONG_VERSION;
}

/* ---- a participant ---- */

bool machine_is_locked(const struct machine *m, uint32_t keyspace,
                       struct slice key)
{
    const struct locks *l = &m->locks;

    return (locks_held(l, keyspace, TXN_LANE_QUICK) ||
            locks_held(l, keyspace, TXN_LANE_SLOW)) &&
           locks_holder(l, keyspace, slot_in(keyspace, key));
}

/* Locks slots for a batch of cross-group transactions, except slots that the
 * group does not own. */
void machine_prepare(struct doing *d, const struct operation *o,
                     struct result *r)
{
    uint32_t keyspace = (uint32_t)o->argument;
    struct machine *m = d->m;
    struct slot_set slots;
    struct round_id round;

    if (prepare_decode(o->value, &round, &slots) != STATUS_OK)
        assert(!"a command that machine_needs() did not let pass");
    r->status = keyspaces_is_purged(&m->keyspaces, keyspace)
                    ? STATUS_NO_KEYSPACE
                    : locks_admit(&m->locks, keyspace, round);
    if (r->status != STATUS_OK)
        return;
    slot_set_intersect(&slots, m->slots);
    locks_acquire(&m->locks, keyspace, round, &slots,
                  images_current_cut(&m->images), d->s->index, &d->s->set);
    d->keyspace = keyspace;
    if (d->s->entry.level >= LEVEL_OF_WHOLE_TRANSACTIONS &&
        m->gate.mode != GATE_STANDBY)
        machine_list_step(d, &(struct commit){round},
                          slice_of(&(uint32_t){0}, 4));
}

/* Stores a chunk's images under its round's cut number, so that all groups put
 * the round between the same two cuts. That number may be an earlier one: the
 * slots have been locked since, and the lock has delayed the seal. */
static void record_commit(struct doing *d, struct lock *k,
                          const struct commit *c)
{
    uint64_t own = d->m->images.cut;

    if (!c->chunk)
        k->last_cut = MAX_OF(k->first_cut, MIN_OF(c->cut, own));
    images_record(d->m, d->s,
                  PLANTED(COMMIT_IN_CURRENT_CUT) ? own : k->last_cut);
}

bool machine_is_committing(const struct doing *d)
{
    const struct locks *l = &d->m->locks;
    const struct lock *quick = locks_held(l, d->keyspace, TXN_LANE_QUICK);
    const struct lock *slow = locks_held(l, d->keyspace, TXN_LANE_SLOW);

    return ((quick && quick->chunk) || (slow && slow->chunk)) &&
           d->s->entry.level >= LEVEL_OF_TRANSACTION_ENDS &&
           !PLANTED(CHUNK_ENDS_TRANSACTION);
}

void machine_list_step(struct doing *d, const struct commit *c,
                       struct slice step)
{
    struct machine_step *s = d->s;
    const struct piece value = {.where = PIECE_OUT, .offset = s->out.size,
                                .size = (uint32_t)(8 + step.size)};
    struct made_change *made;

    buf_u64(&s->out, c->round.number);
    buf_append(&s->out, step.data, step.size);
    made = machine_change(d, CHANGE_STEP, slice_str(""), value, NULL);
    made->key_event = KEY_EVENT_NONE;
    /* A COMMIT may have several versions, and watches pass all of a range
     * deletion's. */
    if (made > s->made)
        made->version = change_is_flush(made[-1].kind, made[-1].key)
                            ? MAX_OF(made->version, made[-1].version + 1)
                            : MAX_OF(made->version, made[-1].version);
}

/* Tells watches whether a commit of several entries goes on or has ended. */
static void note_progress(struct doing *d, const struct commit *c, bool goes_on)
{
    struct machine_step *s = d->s;
    struct made_change *end;

    if (s->entry.level < LEVEL_OF_TRANSACTION_ENDS ||
        d->m->gate.mode == GATE_STANDBY || PLANTED(CHUNK_ENDS_TRANSACTION))
        return;
    for (unsigned i = s->n_made;
         goes_on && i-- > 0 && s->made[i].version == d->version;)
        s->made[i].notes |= WATCH_CONTINUED;
    if (goes_on || machine_is_committing(d))
        return;
    end = machine_change(d, CHANGE_END, slice_str(""), (struct piece){0}, NULL);
    end->key_event = KEY_EVENT_NONE;
    /* Watches pass all of a range deletion's version. It ends its entry. */
    if (flushdb_kind_in(c->operations) == FLUSHDB_RANGE)
        end->version = machine_version(d->m, s->index);
}

static void store_receipts(const struct doing *d, const struct commit *c)
{
    struct doing own = {.m = d->m, .s = d->s, .keyspace = EVAL_STORE_KEYSPACE};
    struct reader in = reader_of(c->operations);
    uint8_t key[RECEIPT_KEY_BYTES];
    struct operation o;
    struct piece unused;
    uint64_t last = 0;

    while (operation_decode(&in, &o) == STATUS_OK) {
        if (!commit_mark_of(&o) || marks_share_receipt(o.argument, last))
            continue;
        last = o.argument;
        /* A recovery may have removed the slot. */
        if (machine_owns(d->m, version_mark_decode(last).slot))
            machine_put(&own, receipt_key(c->round.random, last, key), NULL, 0,
                        d->version, d->s->clock_ms + RECEIPT_MS, 0, &unused);
    }
}

/* Executes a chunk that is due. Returns false if it waits for records, or if
 * the leader has left its transactions too few positions in the entry. */
static bool execute_chunk(struct doing *d, const struct commit *c,
                          struct result *r)
{
    const uint64_t mark = commit_last_mark(c->operations);
    const unsigned spare = version_mark_decode(mark).place;
    struct machine_step *s = d->s;

    if (spare && (d->version & 1023) + spare + s->entry.left > 1023) {
        r->status = STATUS_BUSY;
        return false;
    }
    machine_commit_calls(d, c);
    if (mark && !s->waits) {
        store_receipts(d, c);
        s->spare += spare;
        r->expire_at = d->version;
    }
    return !s->waits;
}

void machine_commit(struct doing *d, const struct operation *o,
                    struct result *r)
{
    struct locks *locks = &d->m->locks;
    struct machine_step *s = d->s;
    struct lock *k;
    struct commit c;
    bool holds, due, is_long, has_steps;

    if (commit_decode(o->value, &c) != STATUS_OK)
        assert(!"a command that machine_needs() did not let pass");
    if (keyspaces_is_purged(&d->m->keyspaces, d->keyspace))
        return;
    k = locks_held(locks, d->keyspace, round_lane(c.round));
    holds = k && round_id_equal(k->round, c.round);
    if (commit_is_staging(&c)) {
        machine_stage(d, &c, holds ? k : NULL, r);
        return;
    }
    due = holds && c.chunks && c.chunk == k->chunk;
    is_long = holds && (k->chunk || (due && (c.chunks > 1 ||
                                             flushdb_kind_in(c.operations))));
    /* A standby's rounds only read: the final cut waits for all others. */
    if (due && d->m->gate.mode != GATE_STANDBY &&
        !(PLANTED(DEMOTED_DROPS_COMMIT) && d->m->gate.mode == GATE_CLOSED) &&
        !execute_chunk(d, &c, r))
        return;
    if (due)
        record_commit(d, k, &c);
    has_steps = due && c.level_11 && d->m->gate.mode != GATE_STANDBY;
    due = due && (machine_flush(d, k, &c) || PLANTED(FLUSH_ENDS_EARLY));
    if (due && c.chunk + 1 < c.chunks)
        locks_advance(locks, k, s->index, &s->set);
    else if (due || !c.chunks)
        locks_finish(locks, d->keyspace, c.round, s->index, &s->set);
    /* End the apply batch here, so that waiting reads see a state without these
     * locks. */
    s->ends |= holds;
    k = locks_held(locks, d->keyspace, round_lane(c.round));
    r->version = k != NULL;
    r->argument = k && round_id_equal(k->round, c.round) ? k->chunk + 1 : 0;
    if (has_steps && !r->argument && (c.chunk || c.operations.size))
        machine_list_step(d, &c, slice_of(&(uint64_t){WATCH_STEP_END}, 8));
    if (is_long)
        note_progress(d, &c, r->argument);
    if (has_steps && r->argument)
        machine_list_step(d, &(struct commit){0}, slice_str(""));
}

/* ---- the coordinator's group ---- */

void machine_outcome(struct doing *d, const struct operation *o,
                     struct result *r)
{
    struct machine_step *s = d->s;
    struct operation_reply reply;

    if (operation_reply_decode(o->value, &reply) != STATUS_OK)
        assert(!"a command that machine_needs() did not let pass");
    if (o->argument & OUTCOME_FOLLOWS && s->executed != d->version - 1) {
        r->status = STATUS_BUSY;
        return;
    }
    s->executed = d->version;
    *r = (struct result){.status = reply.status, .version = reply.version,
                         .expire_at = reply.expire_at,
                         .argument = reply.argument};
    if (reply.has_value)
        r->value = (struct piece){.where = PIECE_OUT, .offset = s->out.size,
                                  .size = (uint32_t)reply.value.size};
    buf_append(&s->out, reply.value.data, reply.value.size);
}

/* Appends a decision's header with the round's cut number. */
static void append_header(struct slice header, uint64_t cut, struct buf *out)
{
    struct commit c;

    if (cut && commit_decode(header, &c) == STATUS_OK) {
        c.cut = cut;
        commit_encode(&c, out);
    } else {
        buf_append(out, header.data, header.size);
    }
}

void machine_decide(struct doing *d, const struct operation *o,
                    struct result *r)
{
    struct machine_step *s = d->s;
    struct reader in = reader_of(o->value);
    struct decision x;
    struct piece unused;

    r->argument = s->executed ? (s->executed & 1023) + 1 : 0;
    r->version = PLANTED(DECIDE_CUT_IGNORED)
                     ? o->argument
                     : MAX_OF(o->argument, images_current_cut(&d->m->images));
    if (s->unwritten) /* flush first, lest deletes undo the puts below */
        machine_calls_write(s, false);
    d->keyspace = EVAL_STORE_KEYSPACE;
    while (r->argument && decision_read(&in, &x)) {
        buf_clear(&s->replies);
        append_header(x.header, r->version, &s->replies);
        segments_join(x.segments, (unsigned)r->argument, &s->replies);
        machine_put_value(d, x.key, NULL, 0, d->version, 0,
                          buf_slice(&s->replies), &unused);
    }
}
