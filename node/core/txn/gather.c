/* gather.c - a transaction round until it is decided: picks its transactions
 * ("members"), fetches their locks and records, and runs the passes that
 * discover which records they need. See coordinator.h. */
#include "node/core/txn/coordinator_private.h"

#include <stdlib.h>

#include "node/core/order/recount.h"
#include "node/core/request/script/script_queue.h"
#include "node/core/standby/open_reads.h"
#include "node/core/txn/progress.h"
#include "proto/call/copy_database.h"

enum {
    /* A round exceeds these two only up to `members_fit`. */
    MEMBERS_USUAL = 256,
    NAMED_KEYS_USUAL = 1024,
    /* Locks an eighth of the slots, for which other clients have to wait. */
    NAMED_KEYS_MAX = 2048,
    MEMBERS_GROWTH = 4,      /* growth factor of `members_max` */
    /* Records assigned per turn. So many random keys have nearly all slots. */
    DISTRIBUTED_MAX = 8 * SLOT_COUNT,
    ASK_ITEMS = 4096,
    ASK_BYTES = 256 << 10,
    /* After a batch of transactions has been run this many times to find its
     * keys, its first transaction continues alone. */
    PASSES_TOGETHER = 8,
    PASSES_OF_CHAIN = 32,    /* runs of a round before records are read ahead */
    NEARLY_ALL_SLOTS = SLOT_COUNT - SLOT_COUNT / 64,
    STALLS_MAX = 64,
    LATE_MS = 2000,          /* round age at which read-ahead grows */
    ROUND_MS = 20000,        /* time limit; doubled without scripts */
    /* So many waits for a busy group each count only so long toward it. */
    BUSY_WAITS_MAX = 16,
    BUSY_WAIT_MS = 250,
    RETRY_MS = 20,           /* delay for a postponed transaction */
    SLOW_PATIENCE_MS = 2000,
    ROUNDS_A_MS_BITS = 16,
};

static const char too_slow[] =
    "ERR Script ended after 20 seconds of reading keys of several groups: "
    "nothing was written";
static const char unstable[] =
    "ERR Script names other keys of several groups each time that it runs: "
    "declare them, or give them one hash tag; nothing was written";
static const char too_large[] =
    "ERR Script would read, write or answer too much at once: nothing was "
    "written";

/* ---- choosing a round's transactions ---- */

/* Replies to `x` without running it if possible, as for a duplicate with a
 * cached reply. Returns true if it replied. */
static bool is_answered(struct shard *s, struct coordinator *c,
                        struct replica *r, struct txn *x, struct effects *fx)
{
    struct deferred_request *request = &x->request;
    struct slice cached = request->session.sequence
                              ? sessions_recall(&r->machine.sessions,
                                                &request->session)
                              : slice_str("");
    struct reply reply = {0};

    /* Refuse now if the session table has no room: a refusal while applying
     * would undo the round's later transactions. Let the last queued
     * transaction through, because expired sessions are freed only when a log
     * entry is applied. */
    if (!cached.size && TAILQ_NEXT(x, in_queue) &&
        sessions_share_is_full(&r->machine.sessions, &request->session,
                               s->map->level)) {
        txn_refuse(s, c, x, STATUS_BUSY, fx);
        return true;
    }
    if (!cached.size)
        return false;
    blob_unref(request->memory); /* reuse the field to keep the reply alive */
    request->memory = blob_copy(cached);
    if (operation_reply_decode(blob_slice(request->memory), &reply.operation))
        assert(!"a cached reply that cannot be read");
    txn_answer(s, c, x, &reply, fx);
    return true;
}

static void make_slow(struct shard *s, struct txn_round *round)
{
    s->coordinators->slow = round;
    round->slow = true;
    remote_enlarge(round->remote, TXN_RUN_DATA_BYTES);
}

static struct txn_round *round_new(struct shard *s, struct coordinator *c,
                                   const struct replica *r, bool slow)
{
    struct coordinators *all = s->coordinators;
    struct txn_round *round = xcalloc(1, sizeof *round);

    all->last_round =
        MAX_OF(all->last_round + 1,
               r->clock.last_ms << ROUNDS_A_MS_BITS & ~ROUND_SLOW_LANE);
    round->id = (struct round_id){all->last_round, rng_next(&s->rng)};
    if (c->lane == TXN_LANE_SLOW)
        round->id.number |= ROUND_SLOW_LANE;
    round->began = round->waits_since = s->now;
    round->remote = remote_new(c->keyspace, rng_next(&s->rng),
                               txn_records_max(s->o.transaction_bytes_max));
    if (slow)
        make_slow(s, round);
    return round;
}

/* Returns true if the next transaction round must wait until a participant has
 * received an abort or a failed COMMIT. Otherwise the round could not lock
 * there and would send aborts to the others, which would block the round after
 * it, and so on. */
static bool waits_for_release(struct shard *s, const struct coordinator *c)
{
    for (unsigned i = 0; i < c->n_participants; i++) {
        const struct txn_participant *p = &c->participants[i];
        instant end = instant_add(p->progress, p->patience);
        if (p->state != PARTICIPANT_SENDING || !p->is_awaited ||
            instant_reached(s->now, end) || txn_participant_may_overlap(s, p))
            continue;
        shard_wake_by(&s->coordinators->next, end);
        return true;
    }
    return false;
}

static bool is_full(const struct coordinator *c, unsigned keys)
{
    unsigned n = c->round->n;

    return n == c->members_max || keys >= NAMED_KEYS_MAX ||
           (n >= c->members_fit &&
            (n >= MEMBERS_USUAL || keys >= NAMED_KEYS_USUAL));
}

static bool has_backlog(struct shard *s, const struct coordinator *c)
{
    const struct txn *x = TAILQ_FIRST(&c->lanes->queue);

    if (c->lane == TXN_LANE_QUICK)
        return lanes_next(s, c);
    while (x && x->in_round)
        x = TAILQ_NEXT(x, in_queue);
    return x && (x->blocker || lanes_choose(s, x) == c->lane);
}

void gather_begin(struct shard *s, struct coordinator *c, struct replica *r,
                  struct effects *fx)
{
    unsigned keys = 0;
    size_t bytes = 0;
    struct txn *x;

    if (TAILQ_EMPTY(&c->lanes->queue))
        return;
    if (r->applied < r->lead_floor) {
        coordinator_wake(s, TXN_AGAIN_MS);
        return;
    }
    if (waits_for_release(s, c))
        return;
    lanes_begin(s, c);
    while ((x = lanes_next(s, c))) {
        if (is_answered(s, c, r, x, fx))
            continue;
        bytes += x->request.bytes;
        if (c->round && (x->slow || bytes > TXN_QUICK_BYTES)) {
            fair_queue_promote(c->lanes->turns, &x->turn);
            break;
        }
        if (!c->round)
            c->round = round_new(s, c, r, x->slow);
        c->round->members[c->round->n++] = x;
        x->in_round = true;
        /* Collect the keys now, unless the request is large. The worker thread
         * then finds them while running it. */
        if (bytes <= TXN_QUICK_BYTES)
            keys += txn_want_declared(c->round->remote, &x->request.operation);
        if (fair_queue_take(c->lanes->turns, &x->turn) ||
            c->lane == TXN_LANE_SLOW || is_full(c, keys))
            break;
    }
    if (!c->round)
        return;
    c->round->is_full = x != NULL;
    c->round->has_backlog = x && (!x->in_round || has_backlog(s, c));
    peek_begin(s, c);
}

/* ---- locks and records ---- */

/* Adds `group` to the round and returns its participant number. A group that is
 * unavailable is marked lost. */
static unsigned join(const struct shard *s, struct coordinator *c,
                     uint32_t group)
{
    struct remote *remote = c->round->remote;
    unsigned known = remote_groups(remote);
    unsigned number = remote_add_group(remote, group);
    struct txn_participant *p;

    if (number < known)
        return number;
    p = txn_participant_of(c, group);
    if (txn_participant_may_overlap(s, p)) {
        p->commit_ticket = p->ticket;
        p->ticket = 0;
    } else if (p->state != PARTICIPANT_IDLE) {
        remote_group(remote, number)->lost = true;
        return number;
    }
    txn_participant_move(p, PARTICIPANT_LOCKING);
    p->number = number;
    p->rows.size = p->fetched = p->asked = 0;
    p->has_granted = p->has_all = p->asked_all = false;
    return number;
}

static void join_all(const struct shard *s, struct coordinator *c,
                     const struct remote_wanted *list)
{
    c->round->locks_all |= !list->hints;
    for (unsigned i = 1; i < s->map->n_groups; i++) {
        uint32_t group = s->map->groups[i].id;
        if (map_slots_of(s->map, group))
            remote_list_at(c->round->remote, list->row, join(s, c, group));
    }
}

/* Assigns each record that must be fetched to the participant that stores
 * it. Returns false if it must continue in another turn. */
static bool distribute(const struct shard *s, struct coordinator *c)
{
    struct remote *remote = c->round->remote;
    unsigned left = DISTRIBUTED_MAX;
    struct remote_wanted w;

    for (; left && remote_next(remote, &w); left--) {
        const struct remote_group *g;
        if (!lanes_claim(c, &w)) {
            remote_decline(w.row);
            continue;
        }
        if (w.whom == REMOTE_OF_ALL) {
            join_all(s, c, &w);
            continue;
        }
        if (w.whom != REMOTE_OF_GROUP)
            w.number = join(s, c, slot_hints_group(s, w.slot));
        if (w.whom == REMOTE_LIST_SLOT) {
            remote_list_at(remote, w.row, w.number);
            continue;
        }
        (void)remote_ask(w.row, w.number);
        g = remote_group(remote, w.number);
        if (!g->lost)
            buf_append(&txn_participant_of(c, g->id)->rows, &w.row,
                       sizeof(struct remote_row *));
    }
    /* If nearly all slots are needed, lock them all. That costs each group one
     * log entry, instead of one per lock request. */
    c->round->locks_all |=
        c->round->slow && slot_set_count(&c->round->slots) >= NEARLY_ALL_SLOTS;
    return left;
}

static struct remote_row *row_at(const struct txn_participant *p, size_t at)
{
    return *(struct remote_row **)(void *)(p->rows.data + at);
}

static void send_lock(struct shard *s, struct coordinator *c,
                      struct txn_participant *p, struct effects *fx)
{
    struct buf *value = &s->coordinators->value;
    struct txn_round *round = c->round;

    round->waits_since = s->now;
    p->asked_all = round->locks_all && !p->has_all;
    if (!round->peek.active)
        p->shown = round->shown;
    buf_clear(value);
    lock_request_begin(round->id,
                       round->peek.active ? LOCK_PEEK
                       : p->asked_all     ? LOCK_ALL
                                          : LOCK_NAMED,
                       value);
    p->asked = p->fetched;
    for (unsigned n = 0;
         p->asked < p->rows.size && n < ASK_ITEMS && value->size < ASK_BYTES;
         n++, p->asked += sizeof(struct remote_row *)) {
        const struct lock_item item =
            remote_ask(row_at(p, p->asked), p->number);
        lock_item_encode(&item, value);
    }
    txn_participant_send(
        s, c, p, OP_LOCK,
        MS(MAX_OF(p->patience.ms,
                  round->slow || c->lane == TXN_LANE_SLOW
                      ? (uint64_t)SLOW_PATIENCE_MS
                      : 0)),
        fx);
}

bool gather_records(struct remote *remote, struct txn_participant *p,
                    struct slice records)
{
    struct reader r = reader_of(records);
    struct lock_record record;

    if (!records.size && p->fetched < p->asked)
        return false;
    for (; reader_left(&r); p->fetched += sizeof(struct remote_row *))
        if (p->fetched == p->asked || !lock_record_read(&r, &record) ||
            !remote_fill(remote, row_at(p, p->fetched), &record))
            return false;
    return true;
}

static bool keep_records(struct txn_round *round, struct txn_participant *p,
                         struct slice records)
{
    struct spill step = {0};
    bool valid;

    txn_round_spill(round, &step);
    valid = gather_records(round->remote, p, records);
    txn_round_spill_end(round, &step);
    return valid;
}

/* The time limit is for a round's own work, not for that of other clients. */
static void allow_for_load(const struct shard *s, struct txn_round *round,
                           uint32_t group)
{
    const uint64_t ms = instant_since(s->now, round->waits_since).ms;

    round->waits_since = s->now;
    if (ms > BUSY_WAIT_MS && progress_in_group(s, group) &&
        round->busy_waits++ < BUSY_WAITS_MAX)
        round->delayed_ms += ms - BUSY_WAIT_MS;
}

/* Takes a grant's cut number. Returns false if a standby's group shows an older
 * cut than the round had seen when it asked, as a deposed leader may. */
static bool take_cut(struct txn_round *round, struct txn_participant *p,
                     uint64_t cut)
{
    const uint64_t shown = cut & OPEN_READS_GRANT ? cut - OPEN_READS_GRANT : 0;

    if (shown < p->shown)
        return false;
    p->shown = shown;
    round->shown = MAX_OF(round->shown, shown);
    if (!(cut & OPEN_READS_GRANT) && !PLANTED(GRANT_CUT_IGNORED))
        round->cut = MAX_OF(round->cut, cut);
    return true;
}

/* A standby's pages end the locks on their slots. So a participant that has
 * granted at an older cut than another must grant again, which proves that its
 * records are unchanged. */
static bool is_outdated(const struct txn_round *round,
                        const struct txn_participant *p)
{
    return p->has_granted && p->shown < round->shown && !round->peek.active &&
           !PLANTED(GRANTS_OF_TWO_CUTS);
}

void gather_on_reply(struct shard *s, struct coordinator *c,
                     struct txn_participant *p, const struct reply *r)
{
    struct coordinators *all = s->coordinators;
    struct txn_round *round = c->round;
    struct remote_group *g = remote_group(round->remote, p->number);
    struct reader holder = reader_of(r->value);

    allow_for_load(s, round, p->group);
    if (r->status == STATUS_OK && round->peek.active) {
        peek_on_reply(round, p, r);
        return;
    }
    if (r->status == STATUS_OK) {
        struct slice records = r->value;
        const struct handover handover = handover_take(&records);
        const bool is_current = take_cut(round, p, lock_cut_take(&records));
        /* The previous COMMIT needs no resending: new locks are granted only
         * after it is applied. */
        p->commit_ticket = 0;
        g->grant = lock_grant_of(&r->operation);
        g->grant.time_us = handover.time_us;
        script_order_follow(s, handover.published);
        pass_time_granted(s, p, g->grant.clock_ms);
        round->fetched += r->value.size;
        p->has_granted = true;
        p->has_all |= p->asked_all;
        if (is_current && keep_records(round, p, records))
            return;
    }
    g->lost = true;
    round->time_ms = 0;
    /* The first LOCK gives up, so that one long command does not stop the
     * lane. The next one waits for a busy group: see participant_lock(). */
    if (r->status == STATUS_TIMEOUT && progress_in_group(s, p->group))
        p->patience = MS(TXN_PATIENCE_MAX_MS);
    else if (r->status == STATUS_TIMEOUT)
        p->patience =
            MS(MIN_OF(2 * p->patience.ms, (uint64_t)TXN_PATIENCE_MAX_MS));
    if (r->status == STATUS_STALE_REQUEST)
        all->last_round =
            MAX_OF(all->last_round, r->version & ~ROUND_SLOW_LANE);
    if (r->status == STATUS_NOT_MET && r->value.size == ROUND_ID_BYTES &&
        !p->commit_ticket)
        txn_participant_resolve(s, p, round_id_read(&holder));
    else
        txn_participant_abort(s, p, round->id);
}

static bool is_overdue(const struct shard *s, const struct txn_round *round)
{
    uint64_t ms = instant_since(s->now, round->began).ms - round->delayed_ms;

    return round->passes && ms >= ROUND_MS &&
           (ms / 2 >= ROUND_MS ||
            eval_has_script(&round->members[0]->request.operation));
}

/* Requests the needed records from the participants. Returns true once all have
 * arrived or failed. */
static bool fetch(struct shard *s, struct coordinator *c, struct effects *fx)
{
    bool all = true;

    /* Stop fetching at the time limit. Listing millions of keys could otherwise
     * hold the locks much longer. */
    if (c->round->slow && is_overdue(s, c->round))
        remote_give_up(c->round->remote);
    if (!distribute(s, c)) {
        coordinator_wake(s, 1);
        return false;
    }
    if (lanes_delay_locks(c))
        return false;
    for (unsigned i = 0; i < c->n_participants; i++) {
        struct txn_participant *p = &c->participants[i];
        if (p->state != PARTICIPANT_LOCKING)
            continue;
        if (!p->ticket && (p->fetched < p->rows.size ||
                           is_outdated(c->round, p) ||
                           (c->round->locks_all && !p->has_all))) {
            send_lock(s, c, p, fx);
            all = false; /* the reply may lead to more fetches */
        }
        all &= !p->ticket || p->state != PARTICIPANT_LOCKING;
    }
    return all;
}

/* ---- passes: running the transactions on the fetched records ---- */

/* Returns the error with which the first transaction must fail, or NULL. */
static const char *fault_of(const struct shard *s,
                            const struct txn_round *round)
{
    if (round->run.killed)
        return script_context_killed;
    if (is_overdue(s, round))
        return too_slow;
    if (remote_is_full(round->remote))
        return too_large;
    if (remote_counts(round->remote)->stalls >= STALLS_MAX)
        return unstable;
    return NULL;
}

static instant last_arrival(const struct txn_round *round)
{
    instant last = {0};

    for (unsigned i = 0; i < round->n; i++)
        last.ms = MAX_OF(last.ms, round->members[i]->queued.ms);
    return last;
}

static void run_pass(struct shard *s, struct coordinator *c, struct replica *r,
                     int64_t offset, struct effects *fx)
{
    const struct map_keyspace *k = map_keyspace_find(s->map, c->keyspace);
    struct txn_round *round = c->round;
    struct script_run *run = &round->run;
    const char *fault = fault_of(s, round);

    if (fault)
        txn_round_dismiss(round, 1);
    script_run_release(run);
    free(run->tasks);
    *run = (struct script_run){
        .keyspace = c->keyspace, .default_ttl_ms = k ? k->default_ttl_ms : 0,
        .database = copy_database_of(k ? k->name : ""),
        .clock_ms =
            pass_time_choose(s, c, clock_stamp(&r->clock, s->now, offset)),
        .seed = round->id.random, .bytes_max = s->o.entry_bytes_max,
        .level = s->map->level < FEATURE_LEVEL ? s->map->level : 0,
        .limit = s->map->value_limit,
        .read_only = !gate_is_open(&r->machine.gate, r->applied_clock_ms),
        .slow = round->slow, .deadline = INSTANT_NEVER,
        .remote = round->remote, .writes_max = s->o.transaction_bytes_max,
        .n = round->n, .tasks = xcalloc(round->n, sizeof(struct script_task))};
    run->time_us = round->time_us;
    run->quick_lane = c->lane == TXN_LANE_QUICK && !round->slow;
    recount_limit_pass(s, r, run, last_arrival(round));
    for (unsigned i = 0; i < round->n; i++)
        run->tasks[i] = (struct script_task){
            .operation = &round->members[i]->request.operation,
            .sender = txn_sender(round->members[i]), .fault = fault};
    txn_round_move(round, TXN_RUNNING);
    round->ran = false;
    round->passes++;
    effects_add(fx, EFFECT_EVALUATE, c->group)->evaluate.script_run = run;
}

/* Sets the next round's limit on transactions. Those that do not fit into a
 * round must have their records fetched again. If that is costly, later rounds
 * take fewer, until one has room left. While there is a backlog, rounds grow by
 * a quarter, as far as their entry has room. */
void gather_size_next_round(struct coordinator *c)
{
    const struct script_run *run = &c->round->run;
    size_t bytes = 0;

    for (unsigned i = 0; i < run->done; i++)
        bytes += run->tasks[i].exec.size;
    for (unsigned i = 0; i < run->n_writes; i++)
        bytes += run->writes[i].size;
    if (run->done < run->n && c->round->fetched > run->bytes_max)
        c->members_max = MAX_OF(run->done, 1u);
    else if (bytes <= run->bytes_max / 2)
        c->members_max =
            MIN_OF(c->members_max * MEMBERS_GROWTH, (unsigned)TXN_ROUND_MAX);
    c->round->has_backlog |= run->done < run->n;
    bytes += (size_t)run->done * TXN_RUN_OUTCOME_BYTES;
    if (run->done && run->done < run->n)
        fair_queue_promote(c->lanes->turns,
                           &c->round->members[run->done]->turn);
    if (run->done < run->n)
        c->members_fit = run->done;
    else if (c->round->has_backlog && bytes)
        c->members_fit = (unsigned)MIN_OF(run->done * run->bytes_max / bytes,
                                          (size_t)run->done * 5 / 4 + 1);
}

/* Puts undecided transactions back to waiting, and moves the decided ones and
 * their tasks to the front. Returns how many are decided. */
static unsigned keep_decided(struct shard *s, const struct coordinator *c)
{
    struct txn_round *round = c->round;
    struct script_task *tasks = round->run.tasks;
    unsigned n = 0;

    txn_round_dismiss(round, round->run.done);
    for (unsigned i = 0; i < round->n; i++) {
        struct txn *x = round->members[i];
        const struct script_task t = tasks[i];
        if (t.verdict == TASK_DECIDED) {
            tasks[i] = tasks[n];
            tasks[n] = t;
            round->members[n++] = x;
            continue;
        }
        x->in_round = false;
        if (t.verdict == TASK_DEFERRED)
            fair_queue_promote(c->lanes->turns, &x->turn);
        if (t.verdict != TASK_POSTPONED || lanes_block(round, x))
            continue;
        /* A group was excluded for clock skew. Retry the transaction alone, as
         * the clocks of its own groups may agree. */
        if (round->skew[0]) {
            x->slow = true;
            continue;
        }
        x->again = instant_add(s->now, MS(RETRY_MS));
        if (!x->postponed.ms)
            x->postponed = s->now;
    }
    round->n = n;
    return n;
}

/* Returns false if the round must be discarded, because messages find no room.
 * Their transactions then wait without locks, but only once. */
static bool admit_messages(struct shard *s, struct txn_round *round)
{
    struct message_window *w = script_queue_window(s);
    const struct script_task *tasks = round->run.tasks;
    bool fits = true;

    for (unsigned i = 0; i < round->n; i++) {
        struct txn *x = round->members[i];
        const struct message_claim claim =
            message_claim_of_script(buf_slice(&tasks[i].messages));
        if (!x->messages.bytes && message_window_blocks(w, claim, s->now)) {
            x->messages = claim;
            fits = false;
        }
    }
    for (unsigned i = 0; fits && i < round->n; i++)
        message_window_admit(
            w, message_claim_of_script(buf_slice(&tasks[i].messages)), s->now);
    return fits;
}

/* Refuses the round's only transaction, which needs a group that was excluded
 * for clock skew. */
static void refuse_for_skew(struct shard *s, struct coordinator *c,
                            const struct replica *r, struct effects *fx)
{
    struct txn *x = c->round->members[0];
    const struct reply reply = {.status = STATUS_INVALID, .has_value = true,
                                .value = slice_str(c->round->skew),
                                .clock = r->clock.last_ms};

    txn_round_end(s, c);
    txn_answer(s, c, x, &reply, fx);
}

/* Prepares the fetch of the records that the last pass lacked. */
static void continue_gathering(struct shard *s, struct coordinator *c)
{
    struct txn_round *round = c->round;

    if (round->passes >= PASSES_OF_CHAIN && round->run.quick_lane) {
        round->members[0]->outgrown = true;
        txn_round_end(s, c);
        return;
    }
    if (round->passes >= PASSES_TOGETHER)
        txn_round_dismiss(round, 1);
    if (round->passes >= PASSES_OF_CHAIN + remote_counts(round->remote)->stalls)
        remote_read_ahead(round->remote, s->map->n_groups - 1,
                          instant_since(s->now, round->began).ms >= LATE_MS);
    if (round->passes >= PASSES_OF_CHAIN)
        peek_end(c);
    peek_plan(c);
    txn_round_move(round, TXN_GATHERING);
}

static void end_pass(struct shard *s, struct coordinator *c,
                     const struct replica *r, struct effects *fx)
{
    struct txn_round *round = c->round;
    const struct script_run *run = &round->run;
    struct txn *next = round->members[MIN_OF(run->done, round->n - 1)];

    if (run->lacks && !PLANTED(GUESS_COUNTS) &&
        (round->passes < PASSES_TOGETHER || !run->done)) {
        continue_gathering(s, c);
        return;
    }
    if (round->peek.optimistic && optimistic_advance(s, c, fx))
        return;
    /* Records read without locks may have changed, so even an error is not
     * final. Fetch them again under locks, and rerun. */
    if (round->peek.active && !PLANTED(PEEK_COUNTS)) {
        peek_end(c);
        txn_round_move(round, TXN_GATHERING);
        return;
    }
    /* The transaction needs the higher limits of a `slow` round, so convert
     * this one. A new round would have to fetch everything again, and a long
     * chain of dependent keys one by one. */
    if (run->next == STATUS_INCOMPLETE && !run->quick_lane &&
        (c->lane == TXN_LANE_SLOW || round->passes >= PASSES_OF_CHAIN) &&
        !s->coordinators->slow && !round->skew[0]) {
        make_slow(s, round);
        next->slow = true;
        txn_round_move(round, TXN_GATHERING);
        return;
    }
    /* Drop participants that granted no lock. They may still need the previous
     * round's stored decision, which this round would overwrite. */
    for (unsigned i = 0; i < c->n_participants; i++)
        if (c->participants[i].state == PARTICIPANT_LOCKING &&
            !c->participants[i].has_granted)
            txn_participant_leave(s, &c->participants[i]);
    if (round->slow && round->skew[0] && run->done &&
        run->tasks[0].verdict == TASK_POSTPONED) {
        refuse_for_skew(s, c, r, fx);
        return;
    }
    next->outgrown |= run->next == STATUS_INCOMPLETE && run->outgrown;
    next->slow |= run->next == STATUS_INCOMPLETE && !run->outgrown;
    gather_size_next_round(c);
    if (keep_decided(s, c) && recount_charge(r, run) &&
        admit_messages(s, round)) {
        txn_round_move(round, run->large ? TXN_STAGING : TXN_READY);
        flushall_after_pass(s, c, r, fx);
    } else {
        txn_round_end(s, c);
    }
    if (run->next != STATUS_OK && run->next != STATUS_INCOMPLETE)
        txn_refuse(s, c, next, run->next, fx); /* no thread was available */
}

static bool has_orphan(struct shard *s, const struct txn_round *round)
{
    for (unsigned i = 0; i < round->n; i++)
        if (deferred_is_orphan(s, &round->members[i]->request))
            return true;
    return false;
}

void gather_advance(struct shard *s, struct coordinator *c, struct replica *r,
                    struct effects *fx)
{
    int64_t offset;

    if (c->round->state == TXN_RUNNING && c->round->ran)
        end_pass(s, c, r, fx);
    if (!c->round || c->round->state != TXN_GATHERING || !fetch(s, c, fx))
        return;
    if (has_orphan(s, c->round)) {
        /* Have the next sweep refuse the transactions whose sender is gone. */
        c->lanes->next_sweep = s->now;
        txn_round_end(s, c);
    } else if (remote_is_full(c->round->remote) && !c->round->slow) {
        /* The fetched records exceed their memory limit. Other transactions may
         * be the cause, so retry the first alone. */
        c->round->members[0]->slow = true;
        c->members_max = 1;
        txn_round_end(s, c);
    } else if (c->round->peek.failed) {
        peek_give_up(c);
        coordinator_wake(s, 0);
    } else if (coordinator_leader(s, c) && timekeeper_offset(s, r, &offset)) {
        run_pass(s, c, r, offset, fx);
    } else {
        coordinator_wake(s, TXN_AGAIN_MS);
    }
}
