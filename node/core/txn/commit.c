/* commit.c - the second phase of the two-phase commit. Sends COMMITs to
 * participants, including those of transaction rounds that an earlier
 * coordinator left unfinished, and deletes obsolete decisions. See
 * coordinator.h.
 *
 * A stored decision is read through the log, so the read follows every decision
 * that can still be committed. If it is not for the round in question, that
 * round is aborted. */
#include "node/core/txn/coordinator_private.h"

#include <stdio.h>

#include "proto/call/answer.h"
#include "proto/op/flushdb.h"

enum {
    COMMIT_MS = 2000, /* timeout before a COMMIT is resent */
    RESEND_MS = 20,
    RESEND_MAX_MS = 500,
    CLEAN_AFTER_MS = 1000,
};

struct txn_participant *txn_participant_of(struct coordinator *c,
                                           uint32_t group)
{
    for (unsigned i = 0; i < c->n_participants; i++)
        if (c->participants[i].group == group)
            return &c->participants[i];
    c->participants = xrealloc(c->participants, (c->n_participants + 1) *
                                                    sizeof *c->participants);
    c->participants[c->n_participants] = (struct txn_participant){
        .group = group, .patience = MS(TXN_PATIENCE_MS)};
    return &c->participants[c->n_participants++];
}

void txn_participant_release(struct txn_participant *p)
{
    buf_release(&p->segments);
    buf_release(&p->found);
    buf_release(&p->rows);
}

/* ---- scheduling COMMITs ---- */

static void schedule(struct shard *s, struct txn_participant *p,
                     enum txn_participant_state state, const struct commit *c)
{
    txn_participant_release(p);
    txn_participant_move(p, state);
    p->commit = *c;
    p->ticket = p->commit_ticket = p->segment = 0;
    p->aborted = (struct round_id){0};
    p->is_finished = p->is_awaited = false;
    p->progress = p->again = s->now;
    coordinator_wake(s, 0);
}

void txn_participant_commit(struct shard *s, struct txn_participant *p,
                            const struct commit *c)
{
    schedule(s, p, PARTICIPANT_SENDING, c);
}

bool txn_participant_may_overlap(const struct shard *s,
                                 const struct txn_participant *p)
{
    return p->state == PARTICIPANT_SENDING && p->ticket &&
           p->commit.chunks == 1 && !p->is_struggling && !p->aborted.number &&
           instant_since(s->now, p->progress).ms < p->patience.ms;
}

void txn_participant_leave(struct shard *s, struct txn_participant *p)
{
    txn_participant_move(p, p->commit_ticket ? PARTICIPANT_SENDING
                                             : PARTICIPANT_IDLE);
    p->ticket = p->commit_ticket = 0;
    coordinator_wake(s, 0);
}

void txn_participant_abort(struct shard *s, struct txn_participant *p,
                           struct round_id round)
{
    if (p->commit_ticket && !PLANTED(COMMIT_DROPPED)) {
        txn_participant_leave(s, p);
        p->aborted = round;
    } else {
        txn_participant_commit(s, p, &(struct commit){.round = round});
    }
}

void txn_participant_resolve(struct shard *s, struct txn_participant *p,
                             struct round_id round)
{
    if (!round.number) {
        if (p->state != PARTICIPANT_IDLE)
            txn_participant_move(p, PARTICIPANT_IDLE);
        return;
    }
    schedule(s, p, PARTICIPANT_LOOKING_UP, &(struct commit){.round = round});
    p->has_garbage = p->has_staged = true;
    if (PLANTED(ABORT_UNCONFIRMED))
        txn_participant_abort(s, p, round);
}

/* ---- sending ---- */

void txn_participant_send(struct shard *s, const struct coordinator *c,
                          struct txn_participant *p, enum op op, duration wait,
                          struct effects *fx)
{
    static const struct session none;
    const struct handover h = {p->time_us, s->script_order.published};
    uint8_t room[HANDOVER_BYTES];
    const struct operation o = {.op = op, .argument = p->group,
                                .key = op == OP_COMMIT && p->commit.chunks
                                           ? handover_encode(h, room)
                                           : slice_str(""),
                                .value = buf_slice(&s->coordinators->value)};
    const struct routed q = {.from = coordinator_origin(s, &p->ticket),
                             .keyspace = c->keyspace, .operation = &o,
                             .session = &none, .group = p->group,
                             .entry_node = c->entry_node,
                             .deadline = instant_add(s->now, wait)};

    p->sent = s->now;
    requests_route(s, &q, fx);
}

/* Returns the writes that chunk number `chunk` of a COMMIT carries, and
 * advances `*at`, their offset in p->segments. If there are several chunks, the
 * first is empty and each other holds one segment. */
static struct slice take_chunk(const struct txn_participant *p, uint32_t chunk,
                               size_t *at)
{
    struct reader r = reader_of(buf_slice(&p->segments));
    struct slice operations = slice_str("");
    uint16_t place;

    if (p->commit.chunks <= 1)
        return buf_slice(&p->segments);
    reader_bytes(&r, *at);
    if (chunk && segment_read(&r, &place, &operations))
        *at += SEGMENT_HEADER_BYTES + operations.size;
    return operations;
}

/* Sends a burst of chunks and awaits only the last reply. A participant ignores
 * chunks that are out of order, and each reply names the chunk that it
 * expects. */
static void send_chunks(struct shard *s, const struct coordinator *c,
                        struct txn_participant *p, struct effects *fx)
{
    struct buf *value = &s->coordinators->value;
    struct commit next = p->commit;
    const uint32_t end = MIN_OF(next.chunks, next.chunk + TXN_BURST_CHUNKS);
    /* The byte limit is divided among the participants, because they share
     * disks, and a disk with a long queue seems hung. */
    const size_t bytes_max = TXN_BURST_BYTES / c->n_participants;
    size_t at = p->segment;

    do {
        buf_clear(value);
        next.operations = take_chunk(p, next.chunk, &at);
        if (p->found.size)
            buf_append(value, p->found.data, p->found.size);
        else
            commit_encode(&next, value);
        txn_participant_send(s, c, p, OP_COMMIT, MS(COMMIT_MS + p->patience.ms),
                             fx);
    } while (p->ticket && !p->found.size && !p->is_struggling &&
             !flushdb_kind_in(next.operations) && /* it takes several tries */
             ++next.chunk < end && at - p->segment < bytes_max);
}

static void look_up(struct shard *s, struct coordinator *c,
                    struct txn_participant *p, struct effects *fx)
{
    uint32_t chunk = p->commit.chunk;
    uint8_t key[DECISION_KEY_BYTES];
    struct slice words[3] = {{0}, decision_key(c, p->group, chunk, key)};
    struct buf calls = {0};
    char place[12];

    snprintf(place, sizeof place, "%u", chunk - 1);
    words[2] = slice_str(place);
    decision_call(chunk ? CALL_LINDEX : CALL_GET, words, chunk ? 3 : 2, &calls);
    decision_propose(s, c, &calls, 1, &p->ticket, fx);
}

/* ---- replies ---- */

static void on_looked_up(struct shard *s, struct txn_participant *p,
                         struct slice answer)
{
    struct reader r = reader_of(answer);
    struct answer_item all, item;
    struct commit c;

    if (answer_read(&r, &all) || answer_read(&r, &item) ||
        item.kind != ANSWER_BYTES || commit_decode(item.bytes, &c) ||
        !round_id_equal(c.round, p->commit.round) ||
        c.chunk != p->commit.chunk) {
        txn_participant_abort(s, p, p->commit.round);
        return;
    }
    txn_participant_commit(s, p, &c);
    /* A stored decision has no microseconds. */
    p->time_us = script_order_time(c.clock_ms + 1, 0);
    buf_append(&p->found, item.bytes.data, item.bytes.size);
}

/* Seeks to `chunk`, which the participant expects next. */
static void seek_chunk(struct txn_participant *p, uint32_t chunk)
{
    if (p->found.size) {
        txn_participant_move(p, PARTICIPANT_LOOKING_UP);
        p->commit.chunk = chunk;
        return;
    }
    /* Start over if the participant has lost chunks, as after a recovery. */
    if (chunk < p->commit.chunk)
        p->segment = p->commit.chunk = 0;
    for (; p->commit.chunk < MIN_OF(chunk, p->commit.chunks - 1);
         p->commit.chunk++)
        take_chunk(p, p->commit.chunk, &p->segment);
}

void txn_participant_committed(const struct shard *s, struct txn_participant *p,
                               instant sent)
{
    uint64_t took = instant_since(s->now, sent).ms;

    p->commit_ticket = 0;
    p->patience = MS(MIN_OF(MAX_OF(MAX_OF(4 * took, p->patience.ms * 7 / 8),
                                   (uint64_t)TXN_PATIENCE_MS),
                            (uint64_t)TXN_PATIENCE_MAX_MS));
}

void txn_participant_on_reply(struct shard *s, struct txn_participant *p,
                              const struct reply *r)
{
    uint64_t silent = instant_since(s->now, p->progress).ms;

    p->is_struggling = r->status != STATUS_OK;
    if (r->status != STATUS_OK && r->status != STATUS_NO_KEYSPACE) {
        p->again = instant_add(s->now, MS(MIN_OF(RESEND_MS + silent / 8,
                                                 (uint64_t)RESEND_MAX_MS)));
    } else if (p->state == PARTICIPANT_LOOKING_UP) {
        on_looked_up(s, p, r->value);
    } else if (r->argument && p->commit.chunks) {
        p->progress = s->now;
        seek_chunk(p, (uint32_t)r->argument - 1);
    } else if (p->aborted.number) {
        bool awaited = p->is_awaited;
        txn_participant_abort(s, p, p->aborted);
        p->is_awaited = awaited;
    } else {
        txn_participant_release(p);
        txn_participant_move(p, PARTICIPANT_IDLE);
        p->is_finished = !r->version;
        txn_participant_committed(s, p, p->sent);
    }
}

/* ---- deleting obsolete decisions ---- */

static bool is_garbage(const struct txn_participant *p)
{
    return p->state == PARTICIPANT_IDLE && p->has_garbage && p->is_finished;
}

/* Deletes the commit decisions that participants no longer need, because they
 * hold copies of user data. */
bool txn_participants_clean(struct shard *s, struct coordinator *c,
                            struct effects *fx)
{
    instant due = instant_add(c->idle_since, MS(CLEAN_AFTER_MS));
    uint8_t keys[2][DECISION_KEY_BYTES];
    struct buf calls = {0};
    bool staged = false;
    uint32_t n = 0;

    for (unsigned i = 0; i < c->n_participants; i++) {
        n += is_garbage(&c->participants[i]);
        staged |=
            is_garbage(&c->participants[i]) && c->participants[i].has_staged;
    }
    if (!n || c->cleaning || !coordinator_leader(s, c))
        return c->cleaning;
    if (!staged && (c->round || !instant_reached(s->now, due))) {
        if (!c->round)
            shard_wake_by(&s->coordinators->next, due);
        return true;
    }
    for (unsigned i = 0; i < c->n_participants; i++) {
        uint32_t group = c->participants[i].group;
        const struct slice words[] = {{0},
                                      decision_key(c, group, false, keys[0]),
                                      decision_key(c, group, true, keys[1])};
        if (is_garbage(&c->participants[i]))
            decision_call(CALL_DEL, words, ARRAY_LEN(words), &calls);
    }
    if (!decision_propose(s, c, &calls, n, &c->cleaning, fx))
        return true;
    for (unsigned i = 0; i < c->n_participants; i++)
        if (is_garbage(&c->participants[i]))
            c->participants[i].has_garbage = c->participants[i].has_staged =
                false;
    return true;
}

bool txn_participants_advance(struct shard *s, struct coordinator *c,
                              struct effects *fx)
{
    bool sends = false;

    if (flushall_is_held(s, c->round))
        return true;
    for (unsigned i = 0; i < c->n_participants; i++) {
        struct txn_participant *p = &c->participants[i];
        if (p->state < PARTICIPANT_LOOKING_UP)
            continue;
        if (!map_group_find(s->map, p->group) && p->ticket == 0 &&
            instant_since(s->now, p->progress).ms > TXN_PATIENCE_MAX_MS)
            txn_participant_on_reply(
                s, p, &(struct reply){.status = STATUS_NO_KEYSPACE});
        sends = true;
        if (p->ticket || p->state == PARTICIPANT_IDLE)
            continue;
        if (!instant_reached(s->now, p->again))
            shard_wake_by(&s->coordinators->next, p->again);
        else if (p->state == PARTICIPANT_SENDING)
            send_chunks(s, c, p, fx);
        else
            look_up(s, c, p, fx);
    }
    return sends;
}
