/* script_batch.c - runs a batch of scripts, proposes or confirms it, and ends
 * it. See script_queue.h. */
#include "node/core/request/script/script_queue.h"

#include "node/core/jobs/eviction/evictor.h"
#include "node/core/jobs/jobs.h"
#include "node/core/order/final_refusal.h"
#include "node/core/request/forward/forward_term.h"
#include "node/core/request/propose.h"
#include "node/core/request/read/readpath.h"
#include "node/core/request/replies.h"
#include "node/core/request/script/script_private.h"
#include "node/core/txn/participant.h"
#include "node/core/txn/progress.h"
#include "proto/base/path_count.h"
#include "proto/call/copy_database.h"

enum {
    TRIES_MAX = 8,
    LOCK_WAITS_MAX = 2,
    OUTDATED_MAX = 3,
    CONTENDED_MS = 1000,
    LARGE_REPLY_BYTES = 16 << 10,
};

/* Removes the scripts from index `from` on. Unanswered ones wait again. */
static void dismiss(struct shard *s, struct script_batch *batch, unsigned from)
{
    for (unsigned i = from; i < batch->n; i++) {
        struct script_request *x = batch->members[i];
        x->batch = NULL;
        if (x->answered)
            script_request_free(s, x);
        else if (x->must_refuse || !leader_of(s, batch->queue))
            shard_wake_by(&s->evaluations->next_sweep, s->now);
    }
    batch->n = from;
}

void script_batch_end(struct shard *s, struct script_batch *batch)
{
    struct group_queue *g = batch->queue;
    struct script_batch **at = &g->batches;

    dismiss(s, batch, 0);
    while (*at != batch)
        at = &(*at)->next;
    *at = batch->next;
    batch->next = s->evaluations->spent;
    s->evaluations->spent = batch;
    if (g->front == batch) {
        g->front = NULL;
        release_hold(s, g);
    }
    g->may_start = true;
    wake(s, 0);
}

/* ---- chained sessions ---- */

static uint64_t request_hash(const uint8_t *client, uint64_t sequence)
{
    return (get_u64(client) ^ get_u64(client + 8)) + sequence;
}

static uint64_t *unlogged_at(struct shard *s, uint64_t hash)
{
    struct script_queue *e = s->evaluations;

    return &e->unlogged[hash % ARRAY_LEN(e->unlogged)];
}

static void note_unlogged(struct shard *s, const struct session *session)
{
    const uint64_t hash = request_hash(session->client, session->sequence);

    *unlogged_at(s, hash) = hash;
}

void script_queue_resolve_after(struct shard *s, struct session *session)
{
    const uint64_t hash = request_hash(session->client, session->after);

    if (session->after && *unlogged_at(s, hash) == hash)
        session->after = 0;
}

/* Returns true if the write before script `i` was executed, or is in its
 * batch. */
static bool is_in_order(struct shard *s, struct replica *r,
                        const struct script_batch *batch, unsigned i)
{
    struct session *own = &batch->members[i]->held->session;

    script_queue_resolve_after(s, own);
    while (own->after && i--) {
        const struct session *other = &batch->members[i]->held->session;
        if (other->sequence == own->after &&
            !memcmp(other->client, own->client, sizeof own->client))
            return true;
    }
    return refusal_is_final(s->map, STATUS_READONLY) ||
           sessions_is_in_order(&r->machine.sessions, own);
}

/* ---- running ---- */

static void answer(struct shard *s, struct script_request *x,
                   const struct reply *r, struct effects *fx)
{
    if (!x->answered)
        replies_send_result(s, x->held->q.from, OP_EVAL, x->held->q.group,
                            false, r, fx);
    x->answered = true;
    progress_report_entry(s, x->arrived);
}

static void note_locks(const struct replica *r, struct script_batch *batch)
{
    struct script_run *h = &batch->script_run;
    const bool releasing = participant_is_releasing(r, h->keyspace);

    batch->releases = r->participant.releases;
    h->replays = r->machine.gate.mode != GATE_OPEN;
    h->has_locks = !PLANTED(LOCKED_READ) &&
                   (releasing ||
                    locks_slots(&r->machine.locks, h->keyspace, &h->locked));
    /* A transaction has released its locks, but its writes are not stored yet,
     * so treat all slots as locked. */
    if (releasing)
        memset(h->locked.bits, UINT8_MAX, sizeof h->locked.bits);
}

void script_batch_run(struct shard *s, struct replica *r,
                      struct script_batch *batch, struct effects *fx)
{
    const struct script_request *first = batch->members[0];
    const struct group_keyspace *k =
        keyspaces_find(&r->machine.keyspaces, first->held->q.keyspace);
    const struct map_keyspace *named =
        map_keyspace_find(s->map, first->held->q.keyspace);
    struct script_run *h = &batch->script_run;
    uint64_t unused;
    int64_t offset;

    if (r->done_seq < batch->after ||
        r->applied < MAX_OF(batch->index, r->lead_floor))
        return;
    if (!group_read_index(r->raft, &unused) ||
        !timekeeper_offset(s, r, &offset)) {
        wake(s, AGAIN_MS);
        return;
    }
    for (unsigned i = 0; i < batch->n; i++)
        if (!is_in_order(s, r, batch, i))
            script_request_reject(s, batch->members[i], STATUS_BUSY, fx);
    if (batch->spoiled) {
        script_batch_end(s, batch);
        return;
    }
    *h = (struct script_run){
        .keyspace = first->held->q.keyspace,
        .database = copy_database_of(named ? named->name : ""),
        .default_ttl_ms = k ? k->default_ttl_ms : 0,
        .clock_ms = clock_stamp(&r->clock, s->now, offset),
        .applied_clock_ms = r->applied_clock_ms, .seed = rng_next(&s->rng),
        .level = s->map->level < FEATURE_LEVEL ? s->map->level : 0,
        .limit = s->map->value_limit,
        .bytes_max = s->o.entry_bytes_max,
        .read_only = !gate_is_open(&r->machine.gate, r->applied_clock_ms),
        .disk_full = s->nearly_full,
        .slow = first->slow,
        .deadline = first->held->q.deadline,
        .n = batch->n,
        .cancelled = first->slow ? &first->job.cancelled : NULL,
        .tasks = xcalloc(batch->n, sizeof(struct script_task))};
    h->time_us = script_order_time(h->clock_ms, r->handover.time_us);
    memcpy(h->slots, r->slots, sizeof h->slots);
    note_locks(r, batch);
    for (unsigned i = 0; i < batch->n; i++) {
        const struct deferred_request *x = batch->members[i]->held;
        h->tasks[i].operation = &x->operation;
        h->tasks[i].impatient = batch->members[i]->lock_waits >= LOCK_WAITS_MAX;
        h->tasks[i].outdated = batch->members[i]->outdated >= OUTDATED_MAX;
        h->tasks[i].logged =
            x->session.sequence && !(x->operation.argument & EVAL_FIRST);
    }
    batch->state = RUNNING;
    batch->began = s->now;
    batch->seen = r->applied;
    effects_add(fx, EFFECT_EVALUATE, r->group)->evaluate.script_run = h;
}

static struct origin origin_of(const struct script_batch *batch,
                               unsigned member)
{
    return (struct origin){.conn = ORIGIN_SELF, .tag = RECEIVER_SCRIPT_QUEUE,
                           .id = batch->number * SCRIPT_BATCH_MAX + member};
}

/* Requeues a script if a hash field that it read, or a key that it read from
 * another script's writes, has expired since it ran. Data that it wrote itself
 * is exempt: that expires as of the script's start time. Returns false if the
 * batch has ended.
 *
 * If fields keep expiring faster than a script runs, it goes to the transaction
 * coordinator, whose locks keep other readers from seeing them expire
 * meanwhile. */
static bool dismiss_outdated(struct shard *s, struct replica *r,
                             struct script_batch *batch, struct effects *fx)
{
    struct script_request *first = batch->members[0];
    int64_t offset;
    uint64_t stamp;

    if (!timekeeper_offset(s, r, &offset))
        return true; /* without a clock offset, the proposal waits anyway */
    /* Estimate the entry's timestamp. A slot move may advance the group clock
     * to that of the move's source. */
    stamp = MAX_OF(clock_peek(&r->clock, s->now, offset),
                   r->machine.move.clock);
    for (unsigned i = 1; i < batch->n; i++)
        if (batch->script_run.tasks[i].lasts <= stamp)
            dismiss(s, batch, i);
    if (!batch->n || batch->spoiled || batch->script_run.tasks[0].lasts > stamp)
        return true;
    first->tries++;
    first->outdated++;
    dismiss(s, batch, 0);
    if (first->tries >= TRIES_MAX)
        script_request_reject(s, first, STATUS_BUSY, fx);
    script_batch_end(s, batch);
    return false;
}

/* Records that a concurrent write invalidated the script's run. For a while,
 * the group's scripts then delay other writes, to avoid more conflicts. */
static void count_try(struct shard *s, struct script_request *x)
{
    x->tries++;
    x->queue->contended = instant_add(s->now, MS(CONTENDED_MS));
}

/* Returns true if the script runs longer than other writes can be held back. */
static bool outlasts_holds(const struct shard *s,
                           const struct script_batch *batch)
{
    const struct script_request *x = batch->members[0];

    return x->slow &&
           (instant_since(s->now, batch->began).ms >= HOLD_FIRM_MS ||
            (x->tries >= TRIES_FIRM && batch != batch->queue->front));
}

/* Requeues a script that listed keys, and the scripts after it, if an entry
 * that may change keys was appended since it read the store. Returns false if
 * the batch has ended. If holds do not help, it goes to the coordinator. */
static bool dismiss_overtaken(struct shard *s, const struct replica *r,
                              struct script_batch *batch, struct effects *fx)
{
    struct script_request *x;
    unsigned i = 0;
    bool in_vain, crosses;

    if (propose_last_change(r) <= batch->seen)
        return true;
    while (i < batch->n && !batch->script_run.tasks[i].lists)
        i++;
    if (i == batch->n)
        return true;
    x = batch->members[i];
    in_vain = outlasts_holds(s, batch);
    crosses = (in_vain || x->tries >= TRIES_FIRM) &&
              x->held->operation.argument & EVAL_MAY_CROSS;
    if (!in_vain)
        count_try(s, x);
    if (x->slow) /* block other writes for HOLD_FIRM_MS next time */
        x->tries = MAX_OF(x->tries, (unsigned)TRIES_FIRM);
    if (crosses)
        x->outdated = OUTDATED_MAX;
    dismiss(s, batch, i);
    if (!crosses && (in_vain || x->tries >= TRIES_MAX))
        script_request_reject(s, x, STATUS_BUSY, fx);
    if (!i)
        script_batch_end(s, batch);
    return i > 0;
}

void script_batch_propose(struct shard *s, struct replica *r,
                          struct script_batch *batch, struct effects *fx)
{
    struct waiter waiters[SCRIPT_BATCH_MAX];
    struct entry_writer entry = {0};

    if (!dismiss_outdated(s, r, batch, fx) ||
        !dismiss_overtaken(s, r, batch, fx))
        return;
    for (unsigned i = 0; i < batch->n && !batch->spoiled; i++) {
        const struct deferred_request *x = batch->members[i]->held;
        const struct script_task *t = &batch->script_run.tasks[i];
        const struct command c = {
            x->q.slot, x->q.keyspace,
            {.op = t->refusal ? OP_OUTCOME : OP_EXEC, .key = x->operation.key,
             .value = buf_slice(&t->exec)},
            x->session};
        waiters[i] = (struct waiter){.from = origin_of(batch, i), .op = OP_EXEC,
                                     .deadline = INSTANT_NEVER};
        if (s->log_full || !entry_writer_add(&entry, &c))
            script_request_reject(
                s, batch->members[i],
                s->log_full ? STATUS_DISK_FULL : STATUS_STALE_REQUEST, fx);
    }
    if (batch->spoiled) {
        script_batch_end(s, batch);
    } else {
        batch->version =
            machine_version(&r->machine, group_last(r->raft));
        batch->state = PROPOSED;
        if (!propose_ahead(s, r, &entry, waiters, &batch->stamp, fx)) {
            batch->state = READY;
            wake(s, AGAIN_MS);
        } else if (batch == batch->queue->front) {
            release_hold(s, batch->queue);
        }
    }
    entry_writer_release(&entry);
}

/* Handles `x`, the script at which the run stopped. */
static void settle_next(struct shard *s, struct script_request *x,
                        const struct script_run *h, uint32_t releases,
                        struct effects *fx)
{
    const struct reply elsewhere = {.status = h->next, .has_value = true,
                                    .value = buf_slice(&h->elsewhere)};

    if (h->next == STATUS_INCOMPLETE) {
        x->slow = true;
        if (x->source)
            *slow_source_at(x) = x->source;
    } else if (h->next == STATUS_BUSY) {
        x->locked = true;
        x->lock_waits++;
        x->releases = releases;
        x->tries = MAX_OF(x->tries, 1u);
    } else if (h->elsewhere.size) {
        answer(s, x, &elsewhere, fx);
        script_request_free(s, x);
    } else if (h->next != STATUS_OK) {
        script_request_reject(s, x, h->next, fx);
    } else {
        fair_queue_promote(x->queue->turns, &x->turn);
    }
}

bool script_batch_is_spoiled(struct script_batch *batch)
{
    for (unsigned i = 0; i < batch->n; i++)
        batch->spoiled |= batch->members[i]->must_refuse;
    return batch->spoiled;
}

static bool all_confirmed(const struct shard *s, const struct replica *r,
                          const struct script_batch *batch)
{
    for (unsigned i = 0; i < batch->n; i++)
        if (!forward_term_confirms(s, r, &batch->members[i]->held->q))
            return false;
    return true;
}

static void count_large_replies(struct shard *s, const struct script_run *h)
{
    for (unsigned i = 0; i < h->done; i++) {
        size_t size =
            h->tasks[i].refusal ? 0 : script_task_answer(&h->tasks[i]).size;
        if (size <= LARGE_REPLY_BYTES)
            continue;
        s->evaluations->produced += size;
        shard_wake_by(&s->evaluations->next_sweep, s->now);
    }
}

static void note_uses(struct shard *s, const struct script_batch *batch)
{
    const struct script_run *h = &batch->script_run;

    for (unsigned i = 0; i < h->done; i++) {
        const struct operation exec = {.op = OP_EXEC,
                                       .value = buf_slice(&h->tasks[i].exec)};
        if (h->tasks[i].refusal)
            continue;
        evictor_note(s, batch->queue->group, h->keyspace, &exec);
        if (demand_meter_is_due(&s->jobs->demand))
            demand_meter_sample(&s->jobs->demand, h->keyspace, &exec);
    }
}

static void end_slow_run(struct shard *s, struct script_batch *batch,
                         struct effects *fx)
{
    struct script_request *x = batch->members[0];
    const uint64_t ms = instant_since(s->now, batch->began).ms;

    script_request_end_job(s, x, ms + 1);
    if (x->job.cancelled && !x->answered)
        script_request_reject(s, x, read_queue_cancel_status(x->job.from), fx);
    else if (ms < SCRIPT_CONTEXT_QUICK_MS / 2 &&
             *slow_source_at(x) == x->source)
        *slow_source_at(x) = 0;
}

/* Requeues the first script whose messages find no room, and those after it.
 * One that has already waited for room is not discarded again. */
static void admit_messages(struct shard *s, struct script_batch *batch)
{
    struct message_window *w = s->evaluations->window;
    unsigned n = batch->n;

    for (unsigned i = 0; i < batch->n; i++) {
        struct script_request *x = batch->members[i];
        const struct message_claim claim = message_claim_of_script(
            buf_slice(&batch->script_run.tasks[i].messages));
        if (!x->messages.bytes && message_window_blocks(w, claim, s->now)) {
            x->messages = claim;
            n = MIN_OF(n, i);
        } else if (i < n) {
            message_window_admit(w, claim, s->now);
        }
    }
    dismiss(s, batch, n);
}

void script_queue_on_evaluated(struct shard *s, const struct event *e,
                               struct effects *fx)
{
    struct script_batch *batch =
        CONTAINER_OF(e->evaluated.script_run, struct script_batch, script_run);
    const struct script_run *h = &batch->script_run;
    struct replica *r = leader_of(s, batch->queue);
    const struct request confirm = {
        .from = origin_of(batch, 0),
        .deadline = INSTANT_NEVER,
        .operation.op = h->needs_read_round ? OP_EVAL : OP_LOOK};

    batch->state = READY;
    wake(s, 0);
    for (unsigned i = 0; i < batch->n; i++)
        if (i < h->done || h->tasks[i].spent_ms)
            fair_queue_charge(&batch->members[i]->turn, h->tasks[i].spent_ms,
                              h->done);
    if (h->slow)
        end_slow_run(s, batch, fx);
    count_large_replies(s, h);
    note_uses(s, batch);
    if (r)
        script_order_time_used(r, s->now, h->next_us);
    if (r && !script_batch_is_spoiled(batch) && h->done < batch->n) {
        struct script_request *next = batch->members[h->done];
        dismiss(s, batch, h->done);
        settle_next(s, next, h, batch->releases, fx);
    }
    if (r && !batch->spoiled)
        admit_messages(s, batch);
    if (!r || batch->spoiled || !batch->n) {
        script_batch_end(s, batch);
    } else if (!h->logged) {
        batch->state = CONFIRMING;
        if (batch == batch->queue->front)
            release_hold(s, batch->queue);
        readpath_confirm(s, r, &confirm, all_confirmed(s, r, batch), fx);
    }
}

/* ---- results ---- */

/* Returns true if replies_send() would drop a reply of `size` bytes because the
 * peer link is congested. The client would then get UNKNOWN, although the
 * script wrote nothing. */
static bool would_be_dropped(struct shard *s, const struct script_request *x,
                             size_t size)
{
    uint64_t conn = x->held->q.from.conn;
    const struct peer *p = conn & ORIGIN_PEER ? peers_of_origin(s, conn) : NULL;

    return size > LARGE_REPLY_BYTES && p && peers_crowded(p);
}

static void confirmed(struct shard *s, struct script_batch *batch,
                      enum status st, struct effects *fx)
{
    for (unsigned i = 0; i < batch->n; i++) {
        struct script_request *x = batch->members[i];
        const struct reply r = {
            .has_value = true,
            .argument = batch->script_run.tasks[i].denied,
            .value = script_task_answer(&batch->script_run.tasks[i])};
        if (st == STATUS_OK && !x->answered &&
            would_be_dropped(s, x, r.value.size)) {
            script_request_reject(s, x, STATUS_BUSY, fx);
        } else if (st == STATUS_OK && !x->must_refuse && !x->answered) {
            COUNT_PATH(script_unlogged, true);
            note_unlogged(s, &x->held->session);
            answer(s, x, &r, fx);
        } else if (st != STATUS_OK && !x->answered) {
            script_request_reject(s, x, st, fx);
        }
    }
    script_batch_end(s, batch);
}

static void decided(struct shard *s, struct script_batch *batch, unsigned i,
                    const struct reply *r, struct effects *fx)
{
    struct script_request *x = batch->members[i];
    bool executed = r->status == STATUS_OK && r->version > batch->version &&
                    r->clock >= batch->stamp; /* not an old cached reply */
    /* NOT_MET with an `argument` means that data which the script read has
     * changed. Without one, it is the reply of a cancelled write. */
    bool unmet = r->status == STATUS_NOT_MET && r->argument;
    struct reply told = *r;
    bool again = unmet || (i && r->status == STATUS_BUSY);

    if (unmet && !batch->broken)
        count_try(s, x);
    COUNT_PATH(script_logged, executed);
    batch->broken |= !executed;
    if (executed)
        script_order_publish(s, batch->queue->group, batch->script_run.keyspace,
                             buf_slice(&batch->script_run.tasks[i].messages),
                             fx);
    if (x->answered || (again && x->tries < TRIES_MAX))
        return;
    if (again || r->status == STATUS_NO_KEYSPACE ||
        status_retry(r->status) == RETRY_SAFE || !r->clock) {
        script_request_reject(s, x, again ? STATUS_BUSY : r->status, fx);
        return;
    }
    /* The script may be resent, with a corrected clock or to the coordinator,
     * so its sender's later scripts must not run first. */
    if (r->status == STATUS_EXPIRED || r->status == STATUS_INVALID ||
        r->status == STATUS_CROSS_GROUP)
        script_request_fail_later(s, x);
    if (r->status == STATUS_OK)
        told.argument = executed ? batch->script_run.tasks[i].denied : 0;
    answer(s, x, &told, fx);
}

void script_queue_on_reply(struct shard *s, struct origin to,
                           const struct reply *r, struct effects *fx)
{
    unsigned i = to.id % SCRIPT_BATCH_MAX;
    struct script_batch *batch = NULL;

    for (struct group_queue *g = s->evaluations->queues; g && !batch;
         g = g->next) {
        batch = g->batches;
        while (batch && batch->number != to.id / SCRIPT_BATCH_MAX)
            batch = batch->next;
    }
    if (batch && batch->state == CONFIRMING) {
        confirmed(s, batch, r->status, fx);
    } else if (batch) {
        decided(s, batch, i, r, fx);
        if (i + 1 == batch->n)
            script_batch_end(s, batch);
    }
}
