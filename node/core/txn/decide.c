/* decide.c - writes a transaction round's decision to the coordinator's log,
 * and replies to the transactions. See coordinator.h.
 *
 * Each participant has one decision per lane: the first chunk of its COMMIT. It
 * is an ordinary key in the coordinator's slot, so it moves with the slot. The
 * lane's next round overwrites it only after that participant has granted new
 * locks, which proves that it has finished the earlier round.
 *
 * A coordinator's entries all bypass the open batch, so they enter the log in
 * the order in which they were created. */
#include "node/core/txn/coordinator_private.h"

#include "node/core/request/propose.h"
#include "node/machine/standby/read_only.h"
#include "proto/base/path_count.h"
#include "proto/call/exec.h"
#include "raft/entry.h"

/* The maximum size of a deciding entry, excluding replies and writes. */
enum {
    DECISION_BYTES = 2 + DECISION_KEY_BYTES + COMMIT_HEADER_BYTES + 4 +
                     SEGMENT_HEADER_BYTES,
    DECIDE_BYTES = 1024 + GROUP_COUNT_MAX * DECISION_BYTES,
};
static_assert(TXN_RUN_DECISION_BYTES + DECIDE_BYTES <= ENTRY_PAYLOAD_MAX,
              "replies and writes fit into one entry");
static_assert(CALL_ANSWER_MAX + DECIDE_BYTES <= ENTRY_PAYLOAD_MAX,
              "so does the reply of a large round");

/* ---- keys and calls ---- */

struct slice decision_key(const struct coordinator *c, uint32_t group,
                          bool staged, uint8_t room[DECISION_KEY_BYTES])
{
    room[0] = '{';
    memcpy(room + 1, c->tag, sizeof c->tag);
    room[3] = '}';
    if (c->lane == TXN_LANE_QUICK || PLANTED(LANES_SHARE_DECISION))
        room[4] = staged ? 's' : 'd';
    else
        room[4] = staged ? 'S' : 'D';
    put_be32(room + 5, c->keyspace);
    put_be32(room + 9, group);
    return slice_of(room, DECISION_KEY_BYTES);
}

void decision_call(unsigned number, const struct slice *words, uint32_t n,
                   struct buf *calls)
{
    struct buf value = {0};
    struct operation o;

    call_encode(&(struct call_words){call_kind(number), words, n}, 0, &value,
                &o);
    operation_encode(&o, calls);
    buf_release(&value);
}

static struct command command_of(const struct coordinator *c, enum op op,
                                 struct slice value)
{
    return (struct command){.slot = round_slot(c->keyspace),
                            .keyspace = EVAL_STORE_KEYSPACE,
                            .operation = {.op = op, .value = value}};
}

static void add_own(struct entry_writer *entry, const struct command *c)
{
    if (!entry_writer_add(entry, c))
        assert(!"a command without a session");
}

/* Proposes and frees `entry`. Returns false if the caller must retry. */
static bool propose(struct shard *s, const struct coordinator *c,
                    struct entry_writer *entry, uint64_t *ticket,
                    struct effects *fx)
{
    struct replica *r = coordinator_leader(s, c);
    struct waiter waiters[TXN_ROUND_MAX + 1];
    const uint64_t shared = *ticket;
    struct origin from = coordinator_origin(s, ticket);
    uint64_t stamp;
    bool proposed;

    if (shared)
        from.id = *ticket = shared;
    for (unsigned i = 0; i < entry->count; i++)
        waiters[i] = (struct waiter){.from = from, .op = OP_DECIDE,
                                     .deadline = INSTANT_NEVER};
    proposed = r && !s->log_full &&
               propose_ahead(s, r, entry, waiters, &stamp, fx);
    entry_writer_release(entry);
    if (proposed)
        return true;
    *ticket = shared;
    coordinator_wake(s, TXN_AGAIN_MS);
    return false;
}

bool decision_propose(struct shard *s, struct coordinator *c, struct buf *calls,
                      uint32_t n, uint64_t *ticket, struct effects *fx)
{
    struct buf *value = &s->coordinators->value;
    struct entry_writer entry = {0};
    uint8_t key[DECISION_KEY_BYTES];
    struct command exec;

    buf_clear(value);
    exec_encode(&(struct exec){.n_calls = n, .calls = buf_slice(calls)}, value);
    buf_release(calls);
    exec = command_of(c, OP_EXEC, buf_slice(value));
    exec.operation.key = decision_key(c, 0, false, key);
    add_own(&entry, &exec);
    return propose(s, c, &entry, ticket, fx);
}

/* ---- a participant's share of the writes ---- */

static struct slice share_of(const struct txn_round *round, unsigned number)
{
    return number < round->run.n_writes ? buf_slice(&round->run.writes[number])
                                        : slice_str("");
}

/* Returns the header of the first COMMIT chunk for participant `number`. If the
 * writes are too large for one entry, that chunk is empty, and they follow in
 * one chunk per segment. */
static struct commit commit_of(const struct txn_round *round, unsigned number)
{
    struct commit c = {round->id, round->run.clock_ms, 0, 1};
    struct reader r = reader_of(share_of(round, number));
    struct slice operations;
    uint16_t place;

    c.level_9 = true;
    c.level_11 = txn_run_has_level(&round->run, SINCE_11);
    while (round->run.large && segment_read(&r, &place, &operations))
        c.chunks++;
    return c;
}

/* ---- before the decision ---- */

static void fail_round(struct shard *s, struct coordinator *c, enum status why,
                       struct effects *fx)
{
    struct txn_round *round = c->round;
    unsigned n = round->n;

    txn_round_end(s, c);
    for (unsigned i = 0; i < n; i++)
        txn_refuse(s, c, round->members[i], why, fx);
}

/* Logs the next segment of a large transaction's writes ahead of the decision,
 * by appending it to a list kept for its participant. A segment that only
 * deletes may use the disk reserve. Returns the bytes proposed, or 0. */
static size_t stage(struct shard *s, struct coordinator *c, struct effects *fx)
{
    struct replica *leader = coordinator_leader(s, c);
    struct txn_round *round = c->round;
    uint8_t key[DECISION_KEY_BYTES];
    struct buf calls = {0}, chunk = {0};
    struct slice words[3] = {{0}}, operations;
    struct txn_participant *p;
    struct reader r;
    uint16_t place;

    while (round->staging < round->run.n_writes &&
           round->staged == share_of(round, round->staging).size) {
        round->staging++;
        round->staged = 0;
    }
    if (round->staging == round->run.n_writes) {
        if (!round->in_flight)
            txn_round_move(round, TXN_READY);
        return 0;
    }
    r = reader_of(share_of(round, round->staging));
    reader_bytes(&r, round->staged);
    segment_read(&r, &place, &operations);
    if (s->nearly_full && txn_segment_adds(operations)) {
        fail_round(s, c, STATUS_DISK_FULL, fx);
        return 0;
    }
    p = txn_participant_of(c, remote_group(round->remote, round->staging)->id);
    p->has_garbage = p->has_staged = true;
    if (leader)
        leader->staging_until = instant_add(s->now, MS(TXN_PATIENCE_MAX_MS));
    words[1] = decision_key(c, p->group, true, key);
    if (!round->staged) {
        p->commit = commit_of(round, round->staging);
        decision_call(CALL_DEL, words, 2, &calls);
    }
    p->commit.operations = operations;
    p->commit.chunk++;
    commit_encode(&p->commit, &chunk);
    words[2] = buf_slice(&chunk);
    decision_call(CALL_RPUSH, words, 3, &calls);
    buf_release(&chunk);
    round->in_flight++;
    if (!decision_propose(s, c, &calls, round->staged ? 1 : 2, &round->ticket,
                          fx)) {
        round->in_flight--;
        p->commit.chunk--;
        return 0;
    }
    round->staged += SEGMENT_HEADER_BYTES + operations.size;
    return SEGMENT_HEADER_BYTES + operations.size;
}

/* Logs several segments of a large transaction's writes without waiting for
 * each disk sync, because its slots stay locked meanwhile. */
static void stage_burst(struct shard *s, struct coordinator *c,
                        struct effects *fx)
{
    const enum status st = staging_advance(s, c, fx);
    size_t bytes = 0, size;

    if (st != STATUS_OK && st != STATUS_INCOMPLETE)
        fail_round(s, c, st, fx);
    if (st != STATUS_OK)
        return;
    while (c->round && c->round->in_flight < TXN_BURST_CHUNKS &&
           bytes < TXN_BURST_BYTES && (size = stage(s, c, fx)))
        bytes += size;
}

static void add_decisions(struct shard *s, struct coordinator *c,
                          struct entry_writer *entry)
{
    const struct txn_round *round = c->round;
    struct buf *value = &s->coordinators->value, header = {0};
    uint8_t key[DECISION_KEY_BYTES];
    struct command decide;

    buf_clear(value);
    for (unsigned i = 0; i < c->n_participants; i++) {
        struct txn_participant *p = &c->participants[i];
        struct commit first;
        if (p->state != PARTICIPANT_LOCKING)
            continue;
        first = commit_of(round, p->number);
        buf_clear(&header);
        commit_encode(&first, &header);
        decision_encode(
            &(struct decision){decision_key(c, p->group, false, key),
                               buf_slice(&header),
                               round->run.large ? slice_str("")
                                                : share_of(round, p->number)},
            value);
        p->has_garbage = true;
    }
    decide = command_of(c, OP_DECIDE, buf_slice(value));
    decide.operation.argument = round->cut;
    add_own(entry, &decide);
    buf_release(&header);
}

bool txn_round_has_writes(const struct txn_round *round)
{
    for (unsigned i = 0; i < round->run.n_writes; i++)
        if (round->run.writes[i].size)
            return true;
    return false;
}

/* Sets OUTCOME_WRITES for each transaction that has a segment. */
static void mark_writers(const struct txn_round *round,
                         uint8_t flags[TXN_ROUND_MAX])
{
    struct slice operations;
    uint16_t place;

    for (unsigned i = 0; i < round->run.n_writes; i++)
        for (struct reader r = reader_of(share_of(round, i));
             segment_read(&r, &place, &operations);)
            flags[place] = OUTCOME_WRITES;
}

static void decided(struct shard *s, struct coordinator *c, unsigned executed,
                    struct effects *fx);

/* Proposes the entry that commits the round's transactions. It is needed even
 * without writes: only a committed entry proves that no later coordinator has
 * released the locks under which they read. */
static void decide(struct shard *s, struct coordinator *c, struct effects *fx)
{
    struct txn_round *round = c->round;
    struct entry_writer entry = {0};
    struct buf nothing = {0};
    uint8_t flags[TXN_ROUND_MAX] = {0};
    unsigned i = 0;

    if (PLANTED(READS_UNDECIDED) && !txn_round_has_writes(round)) {
        round->clock_ms = round->run.clock_ms;
        txn_round_move(round, TXN_DECIDING);
        decided(s, c, round->n, fx);
        return;
    }
    mark_writers(round, flags);
    operation_reply_encode(&(struct operation_reply){0}, &nothing);
    for (; i < round->n; i++) {
        const struct session *session = &round->members[i]->request.session;
        struct command outcome = command_of(
            c, OP_OUTCOME,
            buf_slice(session->sequence ? &round->run.tasks[i].exec
                                        : &nothing));
        outcome.operation.argument = flags[i] | (i ? OUTCOME_FOLLOWS : 0);
        outcome.session = *session;
        staging_extend_session(s, c, &outcome.session);
        optimistic_note(s, round->members[i], flags[i]);
        if (!entry_writer_add(&entry, &outcome))
            break;
    }
    buf_release(&nothing);
    if (i < round->n) { /* member i's client no longer needs its reply */
        entry_writer_release(&entry);
        txn_round_end(s, c);
        txn_refuse(s, c, round->members[i], STATUS_STALE_REQUEST, fx);
        return;
    }
    add_decisions(s, c, &entry);
    txn_round_move(round, TXN_DECIDING);
    if (!propose(s, c, &entry, &round->ticket, fx))
        txn_round_move(round, TXN_READY);
}

/* ---- after the decision ---- */

static void answer_members(struct shard *s, struct coordinator *c,
                           struct effects *fx)
{
    struct txn_round *round = c->round;

    for (unsigned i = 0; i < round->n; i++) {
        struct script_task *t = &round->run.tasks[i];
        struct reply reply = {0};
        if (operation_reply_decode(buf_slice(&t->exec), &reply.operation))
            assert(!"it was encoded here");
        if (t->long_answer.size)
            download_keep(s, reply.version, &t->long_answer);
        reply.clock = round->clock_ms;
        reply.argument |= reply.status == STATUS_OK ? t->denied : 0;
        if (version_is_mark(reply.version) && round->returning)
            round->returning--; /* not before the COMMITs are answered */
        txn_answer(s, c, round->members[i], &reply, fx);
    }
    round->n = 0;
}

/* Starts committing the round's first `executed` transactions. The caller has
 * already dismissed the others. */
static void decided(struct shard *s, struct coordinator *c, unsigned executed,
                    struct effects *fx)
{
    struct txn_round *round = c->round;

    for (unsigned i = 0; i < c->n_participants; i++) {
        struct txn_participant *p = &c->participants[i];
        struct commit first;
        if (p->state != PARTICIPANT_LOCKING)
            continue;
        first = commit_of(round, p->number);
        first.cut = round->cut;
        txn_participant_commit(s, p, &first);
        p->time_us = round->run.next_us;
        COUNT_PATH(commit_at_once, !round->run.large);
        COUNT_PATH(commit_in_chunks, round->run.large);
        p->is_awaited = !round->run.large;
        if (round->run.large) {
            p->segments = round->run.writes[p->number];
            round->run.writes[p->number] = (struct buf){0};
        } else {
            segments_join(share_of(round, p->number), executed, &p->segments);
        }
    }
    for (unsigned i = 0; i < executed; i++)
        script_order_publish(s, c->group, c->keyspace,
                             buf_slice(&round->run.tasks[i].messages), fx);
    s->counts.rounds++;
    s->counts.transactions += executed;
    txn_round_move(round, TXN_COMMITTING);
    round->returning = executed;
    flushall_after_decision(s, round);
    /* Reply now, unless the transaction is large. That is answered once the
     * participants have applied it, or the sender's next command would wait
     * long for the locks. */
    if (!round->run.large || flushall_is_held(s, round))
        answer_members(s, c, fx);
}

/* Gives up on a round whose entry may still be committed. The participants will
 * ask the next coordinator to resolve it. */
static void leave_undecided(struct shard *s, struct coordinator *c,
                            struct effects *fx)
{
    for (unsigned i = 0; i < c->n_participants; i++) {
        struct txn_participant *p = &c->participants[i];
        if (p->state != PARTICIPANT_LOCKING)
            continue;
        txn_participant_move(p, PARTICIPANT_IDLE);
        txn_participant_release(p);
        *p = (struct txn_participant){.group = p->group};
    }
    if (!c->lanes->ends.ms)
        c->lanes->ends = s->now;
    fail_round(s, c, STATUS_UNKNOWN, fx);
}

/* Called when the commit decision is applied, which may execute only the first
 * few of the round's transactions. The first one not executed is refused with
 * its status from applying the entry. If it was skipped because it has a cached
 * reply, the next round finds that reply. */
static void on_decided(struct shard *s, struct coordinator *c,
                       const struct reply *r, struct effects *fx)
{
    struct txn_round *round = c->round;
    unsigned executed = (unsigned)MIN_OF(r->argument, (uint64_t)round->n);
    struct txn *next = executed < round->n ? round->members[executed] : NULL;
    const struct reply refusal = {
        .status = next ? round->results[executed] : STATUS_OK,
        .clock = r->clock};

    round->clock_ms = r->clock;
    round->cut = r->version;
    txn_round_dismiss(round, executed);
    if (executed)
        decided(s, c, executed, fx);
    else
        txn_round_end(s, c);
    if (status_retry(refusal.status) != RETRY_NO ||
        refusal.status == STATUS_INVALID)
        txn_answer(s, c, next, &refusal, fx);
}

void decide_on_reply(struct shard *s, struct coordinator *c,
                     const struct reply *r, struct effects *fx)
{
    struct txn_round *round = c->round;
    enum status st = r ? r->status : STATUS_UNKNOWN;

    if (r && round->state == TXN_DECIDING && round->n_results < round->n) {
        round->results[round->n_results++] = (uint8_t)st;
        return;
    }
    if (round->state == TXN_STAGING && st == STATUS_OK && --round->in_flight)
        return;
    round->ticket = 0;
    if (round->state == TXN_STAGING && st != STATUS_OK)
        fail_round(s, c, status_retry(st) == RETRY_SAFE ? st : STATUS_BUSY, fx);
    else if (round->state == TXN_STAGING)
        return;
    else if (st == STATUS_OK)
        on_decided(s, c, r, fx);
    else if (status_retry(st) == RETRY_SAFE)
        fail_round(s, c, st, fx);
    else
        leave_undecided(s, c, fx);
}

/* Returns true if the next round should begin before the COMMITs are answered:
 * either this round was full, or one new request has arrived for each reply
 * that it sent. Clients often send a new request right after a reply. If the
 * next round began with the first such request, the others would wait a whole
 * round. A slow round stays, since transactions wait for its end. */
static bool next_is_due(const struct shard *s, const struct coordinator *c)
{
    const struct replica *r = coordinator_leader(s, c);
    const struct txn_round *round = c->round;

    return r && c->lane == TXN_LANE_QUICK && !round->run.large &&
           instant_reached(s->now, r->rounds_paused) &&
           !TAILQ_EMPTY(&c->lanes->queue) &&
           (round->is_full || !round->returning);
}

/* Returns true while the round must wait for COMMIT replies. It stops waiting
 * for an overdue participant, which then delays only transactions that need
 * it. */
static bool waits_for_commit(struct shard *s, const struct coordinator *c)
{
    const struct txn_round *round = c->round;
    const bool has_next = next_is_due(s, c);
    bool waits = false;

    for (unsigned i = 0; i < c->n_participants; i++) {
        const struct txn_participant *p = &c->participants[i];
        instant end = instant_add(
            p->progress,
            round->run.large ? MS(TXN_PATIENCE_MAX_MS) : p->patience);
        if (p->state != PARTICIPANT_SENDING || !p->commit.chunks ||
            !round_id_equal(p->commit.round, round->id) ||
            instant_reached(s->now, end) ||
            (has_next && txn_participant_may_overlap(s, p)))
            continue;
        shard_wake_by(&s->coordinators->next, end);
        waits = true;
    }
    return waits;
}

void decide_advance(struct shard *s, struct coordinator *c, struct effects *fx)
{
    struct txn_round *round = c->round;

    if (flushall_is_held(s, round))
        return;
    if (round->state == TXN_HELD) {
        txn_round_end(s, c);
    } else if (round->state == TXN_COMMITTING && !waits_for_commit(s, c)) {
        answer_members(s, c, fx);
        txn_round_end(s, c);
    } else if (round->ticket || round->state == TXN_COMMITTING) {
        return;
    } else if (s->log_full) {
        fail_round(s, c, STATUS_DISK_FULL, fx);
    } else if (!download_has_room(s, round->run.tasks[0].long_answer.size)) {
        fail_round(s, c, STATUS_BUSY, fx);
    } else {
        if (round->state == TXN_STAGING)
            stage_burst(s, c, fx);
        if (c->round && round->state == TXN_READY)
            decide(s, c, fx);
    }
}
