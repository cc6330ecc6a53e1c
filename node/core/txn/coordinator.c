/* coordinator.c - a coordinator's lifecycle and queue. See coordinator.h. */
#include "node/core/txn/coordinator_private.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/core/jobs/tenancy.h"
#include "node/core/order/final_refusal.h"
#include "node/core/order/recount.h"
#include "node/core/request/propose.h"
#include "node/core/txn/progress.h"
#include "proto/slot.h"

enum {
    TXNS_MAX = 32768,    /* queued transactions per shard */
    SWEEP_MS = 50,
    POSTPONED_MS = 1000,
    PAUSE_MS = 300,
    PAUSE_MAX_MS = 1000,
    LINGER_MS = 5000,    /* a deposed coordinator sends COMMITs this long */
    BUSY_WINDOW_MS = 10000,
    BUSY_ROUND_MS = 1000, /* one stalled round must not fill a window */
};

struct coordinators *coordinators_new(void)
{
    struct coordinators *all = xcalloc(1, sizeof *all);

    all->next = INSTANT_NEVER;
    return all;
}

static void rounds_free(struct txn_round *round)
{
    while (round) {
        struct txn_round *next = round->next;
        script_run_release(&round->run);
        free(round->run.tasks);
        buf_release(&round->check.keys);
        remote_free(round->remote);
        free(round);
        round = next;
    }
}

static void coordinator_release(struct coordinator *c)
{
    rounds_free(c->round);
    for (unsigned i = 0; i < c->n_participants; i++)
        txn_participant_release(&c->participants[i]);
    free(c->participants);
}

static void lanes_free(struct txn_lanes *lanes)
{
    for (struct txn *x = TAILQ_FIRST(&lanes->queue), *next; x; x = next) {
        next = TAILQ_NEXT(x, in_queue);
        deferred_free(&x->request);
    }
    coordinator_release(&lanes->quick);
    coordinator_release(&lanes->slow);
    fair_queue_free(lanes->turns);
    free(lanes);
}

void coordinators_free(struct coordinators *all)
{
    while (all->first) {
        struct txn_lanes *lanes = all->first->lanes;
        all->first = lanes->slow.next;
        lanes_free(lanes);
    }
    rounds_free(all->spent);
    deferred_clear(&all->answered);
    deferred_clear(&all->held);
    uploads_expire(all, INSTANT_NEVER);
    downloads_expire(all, INSTANT_NEVER);
    buf_release(&all->value);
    free(all);
}

struct replica *coordinator_leader(const struct shard *s,
                                   const struct coordinator *c)
{
    struct replica *r = shard_find(s, c->group);

    return !c->lanes->ends.ms && r && r->raft && r->role == GROUP_LEADER &&
                   r->id == c->replica && r->term == c->term &&
                   ((r->given == c->given &&
                     slots_own(r->slots, round_slot(c->keyspace))) ||
                    PLANTED(ROUND_OUTLIVES_SLOT))
               ? r
               : NULL;
}

static struct coordinator *coordinator_of(struct shard *s,
                                          const struct replica *r,
                                          uint32_t keyspace, enum txn_lane lane)
{
    struct coordinator *c = s->coordinators->first;
    struct txn_lanes *lanes;

    while (c && (c->keyspace != keyspace || c->lane != lane ||
                 coordinator_leader(s, c) != r))
        c = c->next;
    if (c)
        return c;
    lanes = xcalloc(1, sizeof *lanes);
    lanes->next_sweep = INSTANT_NEVER;
    TAILQ_INIT(&lanes->queue);
    lanes->turns = fair_queue_new();
    c = &lanes->quick;
    *c = (struct coordinator){.next = &lanes->slow, .lanes = lanes,
                              .keyspace = keyspace, .group = r->group,
                              .replica = r->id, .term = r->term,
                              .members_max = TXN_ROUND_MAX,
                              .window_began = s->now, .given = r->given};
    slot_tag(round_slot(keyspace), c->tag);
    lanes->slow = *c;
    lanes->slow.lane = TXN_LANE_SLOW;
    lanes->slow.next = s->coordinators->first;
    s->coordinators->first = c;
    return lane == TXN_LANE_SLOW ? &lanes->slow : c;
}

/* ---- replies ---- */

void txn_answer(struct shard *s, struct coordinator *c, struct txn *x,
                const struct reply *reply, struct effects *fx)
{
    const struct routed *q = &x->request.q;
    const struct waiter w = {q->from, routed_op(q), q->deadline, q->keyspace};
    enum status st = reply->status;

    if ((status_retry(st) != RETRY_NO || st == STATUS_INVALID) &&
        !refusal_is_final(s->map, st)) {
        for (struct txn *y = x;
             !x->must_refuse && (y = TAILQ_NEXT(y, in_queue));)
            y->must_refuse |= !y->in_round && txn_sender(y) == txn_sender(x);
        c->lanes->next_sweep = s->now;
    }
    coordinator_wake(s, 0); /* the other lane may have waited for `x` */
    TAILQ_REMOVE(&c->lanes->queue, x, in_queue);
    fair_queue_remove(c->lanes->turns, &x->turn);
    s->coordinators->n_txns--;
    s->coordinators->bytes -= x->request.bytes;
    deferred_push(&s->coordinators->answered, &x->request);
    if (coordinator_holds_reply(s, &w, q->group, reply, fx))
        return;
    if (reply->clock)
        replies_send_result(s, q->from, routed_op(q), q->group, true, reply,
                            fx);
    else
        replies_refuse(s, q->from, routed_op(q), q->group, st, fx);
}

void txn_refuse(struct shard *s, struct coordinator *c, struct txn *x,
                enum status why, struct effects *fx)
{
    txn_answer(s, c, x, &(struct reply){.status = why}, fx);
}

/* ---- incoming requests ---- */

void txn_queue(struct shard *s, struct replica *r, const struct routed *q,
               struct effects *fx)
{
    struct coordinators *all = s->coordinators;
    enum status st = all->n_txns == TXNS_MAX ||
                             all->bytes > s->o.pending_bytes_max
                         ? STATUS_BUSY
                         : tenancy_admit(s, r, q->keyspace, fx);
    struct coordinator *c;
    struct txn *x;

    if (st == STATUS_OK && !round_supports(q->operation))
        st = STATUS_INVALID;
    if (st == STATUS_NO_KEYSPACE)
        st = replies_no_keyspace(s, q->from.conn, q->keyspace);
    if (st != STATUS_OK) {
        replies_refuse(s, q->from, routed_op(q), q->group, st, fx);
        return;
    }
    c = coordinator_of(s, r, q->keyspace, TXN_LANE_QUICK);
    c->entry_node = c->lanes->slow.entry_node = q->entry_node;
    x = deferred_new_in(sizeof *x, q);
    x->queued = s->now;
    x->slow = x->request.bytes > TXN_QUICK_BYTES;
    TAILQ_INSERT_TAIL(&c->lanes->queue, x, in_queue);
    fair_queue_add(c->lanes->turns, &x->turn, txn_sender(x), 0, q->operation);
    if (c->round && c->round->returning)
        c->round->returning--;
    all->n_txns++;
    all->bytes += x->request.bytes;
    shard_wake_by(&c->lanes->next_sweep, q->deadline);
    coordinator_wake(s, 0);
    flushall_receive(s, c, r, x, fx);
}

/* Proposes the no-op that cancels an abandoned write (proto/given_up.h). */
static void propose_no_op(struct shard *s, struct replica *r,
                          const struct routed *q, struct effects *fx)
{
    struct buf *value = &s->coordinators->value;
    struct operation o = {.op = OP_OUTCOME};
    struct routed outcome = *q;
    uint64_t *until = txn_cancelled_until(s, q->session);

    buf_clear(value);
    operation_reply_encode(&(struct operation_reply){.status = STATUS_NOT_MET},
                           value);
    o.value = buf_slice(value);
    outcome.operation = &o;
    outcome.asked = OP_DELETE;
    *until = MAX_OF(*until, q->session->not_after);
    propose_write(s, r, &outcome, fx);
}

bool coordinator_submit(struct shard *s, struct replica *r,
                        const struct routed *q, struct effects *fx)
{
    enum op op = q->operation->op;

    if (!slots_own(r->slots, q->slot) || s->stopping)
        replies_refuse(s, q->from, routed_op(q), q->group,
                       s->stopping ? STATUS_UNAVAILABLE : STATUS_MOVED, fx);
    else if (op == OP_DELETE)
        propose_no_op(s, r, q, fx);
    else if (op == OP_PART || op == OP_JOIN)
        upload_receive(s, r, q, fx);
    else
        txn_queue(s, r, q, fx);
    return true;
}

/* Handles OP_RESOLVE: starts to commit or abort the transaction round whose
 * locks a participant group still holds. Only an idle participant needs this. A
 * busy one is in the current round, or its earlier round is already being
 * finished. */
bool coordinator_resolve(struct shard *s, struct replica *r,
                         const struct routed *q, struct effects *fx)
{
    struct reader in = reader_of(q->operation->value);
    const struct round_id round = round_id_read(&in);
    uint32_t group = (uint32_t)q->operation->argument;
    bool owns = slots_own(r->slots, q->slot);
    struct txn_participant *p;

    if (owns && group && map_group_find(s->map, group)) {
        p = txn_participant_of(
            coordinator_of(s, r, q->keyspace, round_lane(round)), group);
        if (p->state == PARTICIPANT_IDLE)
            txn_participant_resolve(s, p, round);
    }
    replies_refuse(s, q->from, OP_RESOLVE, q->group,
                   owns ? STATUS_OK : STATUS_MOVED, fx);
    return true;
}

void coordinator_on_reply(struct shard *s, struct origin to,
                          const struct reply *r, struct effects *fx)
{
    coordinator_wake(s, 0);
    receipts_on_reply(s, to.id, r);
    for (struct coordinator *c = s->coordinators->first; c; c = c->next) {
        instant progress = r->status == STATUS_OK ? s->now : c->progress;
        if (c->round && c->round->ticket == to.id) {
            c->progress = progress;
            decide_on_reply(s, c, r, fx);
        }
        if (c->round)
            optimistic_on_reply(&c->round->check, to.id, r);
        if (c->round)
            staging_on_reply(s, c, to.id, r);
        if (c->cleaning == to.id)
            c->cleaning = 0;
        for (unsigned i = 0; i < c->n_participants; i++) {
            struct txn_participant *p = &c->participants[i];
            if (p->commit_ticket == to.id && r->status == STATUS_OK)
                txn_participant_committed(s, p, p->progress);
            if (p->ticket != to.id)
                continue;
            p->ticket = 0;
            c->progress = progress;
            if (p->state == PARTICIPANT_LOCKING)
                gather_on_reply(s, c, p, r);
            else
                txn_participant_on_reply(s, p, r);
            return;
        }
    }
}

void coordinator_on_evaluated(struct shard *s, const struct event *e)
{
    struct script_run *run = e->evaluated.script_run;
    struct txn_round *round = CONTAINER_OF(run, struct txn_round, run);

    for (unsigned i = 0; i < round->n; i++)
        if (i < run->done || run->tasks[i].spent_ms)
            fair_queue_charge(&round->members[i]->turn, run->tasks[i].spent_ms,
                              run->done);
    round->ran = true;
    coordinator_wake(s, 0);
}

/* ---- rounds: batches of transactions that commit together ---- */

void txn_round_dismiss(struct txn_round *round, unsigned from)
{
    for (unsigned i = from; i < round->n; i++)
        round->members[i]->in_round = false;
    round->n = MIN_OF(round->n, from);
}

/* Returns the busy share of the last complete window. */
static unsigned busy_percent(const struct shard *s, const struct coordinator *c)
{
    uint64_t ms = instant_since(s->now, c->window_began).ms;

    return ms < BUSY_WINDOW_MS ? c->busy_percent
                               : (unsigned)(100 * c->busy_ms / ms);
}

/* Counts the round that has just ended. Even one client can keep rounds running
 * all the time, so only a backlog shows that the coordinator is the limit. A
 * backlog behind an unavailable group does not. */
static void count_busy(const struct shard *s, struct coordinator *c,
                       const struct txn_round *round)
{
    bool busy = round->has_backlog && round->state == TXN_COMMITTING;

    for (unsigned i = 0; busy && i < remote_groups(round->remote); i++)
        busy = !remote_group(round->remote, i)->lost;
    if (busy)
        c->busy_ms += MIN_OF(c->lanes->last_round.ms, (uint64_t)BUSY_ROUND_MS);
    if (instant_since(s->now, c->window_began).ms < BUSY_WINDOW_MS)
        return;
    c->busy_percent = busy_percent(s, c);
    c->busy_ms = 0;
    c->window_began = s->now;
}

void coordinator_add_vitals(const struct shard *s,
                            struct coordinator_vitals *busiest)
{
    for (struct coordinator *c = s->coordinators->first; c; c = c->next) {
        const struct map_keyspace *k = map_keyspace_find(s->map, c->keyspace);
        if (!k || c->lanes->ends.ms ||
            busy_percent(s, c) <= busiest->busy_percent)
            continue;
        busiest->busy_percent = busy_percent(s, c);
        snprintf(busiest->keyspace, sizeof busiest->keyspace, "%s", k->name);
    }
}

static void note_usage(struct shard *s, const struct coordinator *c)
{
    for (unsigned i = 0; i < remote_groups(c->round->remote); i++)
        if (remote_group(c->round->remote, i)->lacked_room)
            recount_lacked_room(s, c->keyspace);
    if (c->round->run.large || c->round->run.room.lacks ||
        txn_round_has_writes(c->round))
        recount_round_ended(s, c->keyspace, &c->round->run);
}

void txn_round_end(struct shard *s, struct coordinator *c)
{
    struct coordinators *all = s->coordinators;
    struct txn_round *round = c->round;

    for (unsigned i = 0; i < c->n_participants; i++) {
        if (c->participants[i].state != PARTICIPANT_LOCKING)
            continue;
        txn_participant_abort(s, &c->participants[i], round->id);
        c->participants[i].is_awaited = true;
    }
    note_usage(s, c);
    txn_round_dismiss(round, 0);
    if (all->slow == round)
        all->slow = NULL;
    round->next = all->spent;
    all->spent = round;
    c->round = NULL;
    c->idle_since = s->now;
    c->lanes->last_round = instant_since(s->now, round->began);
    count_busy(s, c, round);
    txn_round_move(round, TXN_ENDED);
    shard_wake_by(&c->lanes->next_sweep, instant_add(s->now, MS(SWEEP_MS)));
    coordinator_wake(s, 0);
}

bool coordinator_pause(struct shard *s, struct replica *r)
{
    r->rounds_paused = instant_add(s->now, MS(PAUSE_MS));
    for (struct coordinator *c = s->coordinators->first; c; c = c->next)
        if (c->group == r->group && c->round)
            return false;
    return true;
}

void coordinator_resume(struct shard *s, struct replica *r)
{
    r->rounds_paused = s->now;
    coordinator_recheck(s);
}

/* Returns true if a backup is pausing `c`. A backup that waits for another
 * keyspace's locks keeps renewing the pause, so each coordinator limits it. The
 * limit grows with a round's duration, so that other coordinators have time to
 * finish their rounds. It starts once both lanes are idle. Until then, a slow
 * round defeats the backup anyway, so the quick lane continues. */
static bool is_paused(struct shard *s, struct coordinator *c,
                      const struct replica *r)
{
    struct txn_lanes *l = c->lanes;
    uint64_t limit_ms =
        MIN_OF(PAUSE_MS + l->last_round.ms, (uint64_t)PAUSE_MAX_MS);

    if (l->pause_ends.ms && instant_reached(s->now, l->pause_ends))
        l->next_pause = instant_add(s->now, MS(2 * limit_ms));
    if (TAILQ_EMPTY(&l->queue) || instant_reached(s->now, r->rounds_paused) ||
        !instant_reached(s->now, l->next_pause) || l->slow.round) {
        l->pause_ends = (instant){0};
        return false;
    }
    if (l->quick.round)
        return true;
    if (!l->pause_ends.ms)
        l->pause_ends = instant_add(s->now, MS(limit_ms));
    shard_wake_by(&s->coordinators->next,
                  instant_min(l->pause_ends, r->rounds_paused));
    return true;
}

/* Marks all decisions of a purged keyspace for deletion. Its locks are gone, so
 * no participant needs them. */
static void clean_all(struct shard *s, struct coordinator *c)
{
    for (unsigned i = 1; i < s->map->n_groups; i++) {
        struct txn_participant *p = txn_participant_of(c, s->map->groups[i].id);
        p->has_garbage = p->has_staged = true;
        p->is_finished |= p->state == PARTICIPANT_IDLE;
    }
    coordinator_wake(s, 0);
}

void coordinator_purged(struct shard *s, uint32_t group)
{
    const struct replica *r = shard_find(s, group);

    if (!r || r->role != GROUP_LEADER)
        return;
    for (unsigned i = 0; i < s->map->n_keyspaces; i++) {
        uint32_t id = s->map->keyspaces[i].id;
        if (!keyspaces_is_purged(&r->machine.keyspaces, id) ||
            !slots_own(r->slots, round_slot(id)))
            continue;
        clean_all(s, coordinator_of(s, r, id, TXN_LANE_QUICK));
        clean_all(s, coordinator_of(s, r, id, TXN_LANE_SLOW));
    }
}

/* ---- per-iteration work ---- */

/* Refuses the queued transactions that cannot wait any longer, or all of them
 * if `all` is not OK. Refused senders are kept in a hashed set, so that many
 * simultaneous timeouts take linear time. */
static void sweep(struct shard *s, struct coordinator *c, enum status all,
                  struct effects *fx)
{
    instant soon = instant_add(s->now, MS(SWEEP_MS)), next = INSTANT_NEVER;
    const bool busy = progress_fills_logs(s, c->lanes);
    struct slot_set refused = {0};

    fair_queue_expire(c->lanes->turns, s->now);
    for (struct txn *x = TAILQ_FIRST(&c->lanes->queue), *behind; x;
         x = behind) {
        uint16_t sender = txn_sender(x) * UINT64_C(0x9e3779b97f4a7c15) >> 50;
        instant end = x->request.q.deadline;
        enum status why = all;
        behind = TAILQ_NEXT(x, in_queue);
        if (x->in_round)
            continue;
        /* Do not time out a postponed transaction early while the group that it
         * needs may be busy rather than down. */
        if (busy)
            x->postponed = (instant){0};
        if (x->postponed.ms)
            end = instant_min(end, instant_add(x->postponed, MS(POSTPONED_MS)));
        if (!why && (x->must_refuse || slot_set_has(&refused, sender))) {
            why = STATUS_NOT_LEADER;
        } else if (!why && deferred_is_orphan(s, &x->request)) {
            why = STATUS_UNAVAILABLE;
            slot_set_add(&refused, sender);
        } else if (!why && instant_reached(s->now, end)) {
            why = x->postponed.ms ? STATUS_UNAVAILABLE : STATUS_TIMEOUT;
            fair_queue_keep_place(&x->turn, s->now);
            slot_set_add(&refused, sender);
        }
        x->must_refuse = why != STATUS_OK;
        if (why)
            txn_refuse(s, c, x, why, fx);
        else
            next = instant_min(next, end.ms > soon.ms ? end : soon);
    }
    c->lanes->next_sweep = next;
}

/* Winds down a deposed coordinator. A round whose decision may be committed is
 * not aborted: the entry's result settles it, or the next coordinator does. */
static void step_down(struct shard *s, struct coordinator *c,
                      struct effects *fx)
{
    struct txn_round *round = c->round;
    const struct replica *r = shard_find(s, c->group);
    bool moved = r && r->raft && r->role == GROUP_LEADER && r->term == c->term;

    if (!c->lanes->ends.ms || (r && round && round->state == TXN_DECIDING &&
                               progress_at_former_leader(s, r)))
        c->lanes->ends = instant_add(s->now, MS(LINGER_MS));
    if (round && round->state == TXN_DECIDING &&
        instant_reached(s->now, c->lanes->ends))
        decide_on_reply(s, c, NULL, fx);
    else if (round && round->state < TXN_DECIDING &&
             (round->state != TXN_RUNNING || round->ran))
        txn_round_end(s, c);
    sweep(s, c, moved ? STATUS_MOVED : STATUS_NOT_LEADER, fx);
    if (!instant_reached(s->now, c->lanes->ends))
        shard_wake_by(&s->coordinators->next, c->lanes->ends);
}

/* Returns false if the coordinator has no work left and can be freed. */
static bool advance(struct shard *s, struct coordinator *c, struct effects *fx)
{
    struct replica *r = coordinator_leader(s, c);
    bool cleans, sends;

    if (!r)
        step_down(s, c, fx);
    else if (instant_reached(s->now, c->lanes->next_sweep))
        sweep(s, c, STATUS_OK, fx);
    if (c->round && c->round->state == TXN_COMMITTING) {
        /* Send the COMMITs first, so that the next round's lock requests can
         * follow them. */
        txn_participants_advance(
            s, c, fx);
        decide_advance(s, c, fx);
    }
    cleans = txn_participants_clean(s, c, fx);
    if (r && !c->round && !is_paused(s, c, r))
        gather_begin(s, c, r, fx);
    if (r && c->round && c->round->state <= TXN_RUNNING)
        gather_advance(s, c, r, fx);
    if (c->round && c->round->state > TXN_RUNNING)
        decide_advance(s, c, fx);
    sends = txn_participants_advance(s, c, fx);
    if (c->round || sends)
        progress_report(s, c);
    if (!TAILQ_EMPTY(&c->lanes->queue))
        shard_wake_by(&s->coordinators->next, c->lanes->next_sweep);
    return c->round || !TAILQ_EMPTY(&c->lanes->queue) ||
           ((cleans || sends) &&
            !(c->lanes->ends.ms && instant_reached(s->now, c->lanes->ends)));
}

void coordinator_bury(struct shard *s)
{
    rounds_free(s->coordinators->spent);
    s->coordinators->spent = NULL;
    deferred_clear(&s->coordinators->answered);
}

void coordinator_turn(struct shard *s, struct effects *fx)
{
    struct coordinators *all = s->coordinators;
    struct coordinator **at = &all->first, *c;

    if (!instant_reached(s->now, all->next))
        return;
    all->next = INSTANT_NEVER;
    uploads_expire(all, s->now);
    downloads_expire(all, s->now);
    while ((c = *at)) {
        struct txn_lanes *lanes = c->lanes;
        bool busy = advance(s, &lanes->quick, fx);
        if (advance(s, &lanes->slow, fx) || busy) {
            at = &lanes->slow.next;
            continue;
        }
        *at = lanes->slow.next;
        lanes_free(lanes);
    }
    receipts_turn(s, fx);
    if (all->value.cap > ENTRY_BYTES_MAX)
        buf_release(&all->value);
}

void coordinator_recheck(struct shard *s)
{
    if (s->coordinators->first)
        coordinator_wake(s, 0);
}

void coordinator_leaders_changed(struct shard *s)
{
    for (struct coordinator *c = s->coordinators->first; c; c = c->next)
        for (unsigned i = 0; i < c->n_participants; i++)
            c->participants[i].again = s->now;
    coordinator_recheck(s);
}

bool coordinator_is_busy(const struct shard *s)
{
    return s->coordinators->first || s->coordinators->held.n;
}

instant coordinator_wake_at(const struct shard *s)
{
    return s->coordinators->next;
}
