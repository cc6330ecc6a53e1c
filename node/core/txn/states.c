/* states.c - the states of a round and of its participants: the legal moves,
 * and what holds in each state. */
#include "node/core/txn/states.h"

#include "node/core/txn/coordinator_private.h"
#include "node/core/txn/participant.h"
#include "proto/base/invariant.h"

/* A round begins as GATHERING. Its members stay queued until they are answered.
 *
 * GATHERING   Records are being fetched, with locks unless `peek.active`.
 * RUNNING     No fetch is in flight. A worker borrows `run` and `remote` until
 *             it sets `ran`. Then an optimistic round checks its versions.
 *
 * From here to the decision, the last pass is final. It used no peeked record,
 * and every participant of the round has granted its locks.
 *
 * STAGING     A large round first copies its pages, and then logs its writes.
 * HELD        It has answered a FLUSHALL's HOLD, and keeps the locks without a
 *             member until the PART arrives.
 * READY       Nothing is in flight, and the decision can be proposed.
 * DECIDING    The entry `ticket` may commit, so the round must not be aborted.
 *             It is READY again if the log had no room for that entry.
 * COMMITTING  The decision is committed. The participants have left the round
 *             and own their writes, so their COMMITs can outlast it.
 * ENDED       It has no members or participants. The next turn frees it. */
static const uint8_t round_moves[] = {
    [TXN_GATHERING] = 1 << TXN_RUNNING | 1 << TXN_ENDED,
    [TXN_RUNNING] =
        1 << TXN_GATHERING | 1 << TXN_STAGING | 1 << TXN_READY | 1 << TXN_ENDED,
    [TXN_STAGING] = 1 << TXN_HELD | 1 << TXN_READY | 1 << TXN_ENDED,
    [TXN_HELD] = 1 << TXN_STAGING | 1 << TXN_ENDED,
    [TXN_READY] = 1 << TXN_DECIDING | 1 << TXN_ENDED,
    [TXN_DECIDING] = 1 << TXN_READY | 1 << TXN_COMMITTING | 1 << TXN_ENDED,
    [TXN_COMMITTING] = 1 << TXN_ENDED,
    [TXN_ENDED] = 0,
};

void txn_round_move(struct txn_round *round, enum txn_round_state to)
{
    INVARIANT(round_moves[round->state] >> to & 1);
    INVARIANT(round->state != TXN_RUNNING || round->ran);
    INVARIANT(round->state != TXN_DECIDING || !round->ticket);
    round->state = to;
}

/* A participant is a group as one lane's coordinator sees it. It outlives
 * rounds, and the coordinator awaits at most one of its replies, `ticket`.
 *
 * IDLE        Nothing is owed to it. It may still hold the locks of an earlier
 *             coordinator's round, and will then name that round.
 * LOCKING     It takes part in the current round, which is not decided yet. If
 *             it came from SENDING, the earlier COMMIT is owed until its reply
 *             or a grant clears `commit_ticket`.
 * LOOKING_UP  It holds the locks of `commit.round`, whose stored decision is
 *             being read, one chunk at a time.
 * SENDING     It is owed `commit`, which is an abort if it has no chunks. The
 *             abort of a later round, `aborted`, may follow. */
static const uint8_t participant_moves[] = {
    [PARTICIPANT_IDLE] = 1 << PARTICIPANT_LOCKING | 1 << PARTICIPANT_LOOKING_UP,
    [PARTICIPANT_LOCKING] = 1 << PARTICIPANT_IDLE | 1 << PARTICIPANT_SENDING |
                            1 << PARTICIPANT_LOOKING_UP,
    [PARTICIPANT_LOOKING_UP] = 1 << PARTICIPANT_SENDING,
    [PARTICIPANT_SENDING] = 1 << PARTICIPANT_IDLE | 1 << PARTICIPANT_LOCKING |
                            1 << PARTICIPANT_LOOKING_UP |
                            1 << PARTICIPANT_SENDING,
};

void txn_participant_move(struct txn_participant *p,
                          enum txn_participant_state to)
{
    INVARIANT(participant_moves[p->state] >> to & 1);
    INVARIANT(p->state != PARTICIPANT_SENDING || to != PARTICIPANT_LOCKING ||
              p->commit_ticket);
    INVARIANT(p->state != PARTICIPANT_SENDING || to != PARTICIPANT_SENDING ||
              p->aborted.number);
    p->state = to;
}

/* ---- between two steps ---- */

static void check_round(const struct coordinators *all,
                        const struct txn_round *round)
{
    const enum txn_round_state state = round->state;
    const struct staging *pages = &round->pages;

    INVARIANT(state != TXN_ENDED);
    INVARIANT(state == TXN_COMMITTING || !round->n == (state == TXN_HELD));
    for (unsigned i = 0; i < round->n; i++)
        INVARIANT(round->members[i]->in_round);
    /* A slow round has the shard's only place, unless a FLUSHALL gave it up. */
    INVARIANT(!round->slow || all->slow == round || round->holder);
    INVARIANT(!round->slow || round->n <= 1);
    INVARIANT(!round->peek.active || state <= TXN_RUNNING ||
              PLANTED(PEEK_COUNTS));
    /* Each kind of request is in flight only in its own state. */
    INVARIANT(!round->check.waiting || round->check.failed ||
              (state == TXN_RUNNING && round->peek.optimistic));
    INVARIANT(pages->waiting <= pages->sent);
    INVARIANT(!pages->waiting || (state == TXN_STAGING && !round->in_flight));
    INVARIANT(!round->in_flight || state == TXN_STAGING);
    INVARIANT(!round->ticket == !(round->in_flight || state == TXN_DECIDING));
}

static void check_participant(const struct txn_round *round,
                              const struct txn_participant *p)
{
    INVARIANT(p->state != PARTICIPANT_IDLE || !p->ticket);
    INVARIANT(p->state == PARTICIPANT_LOCKING || !p->commit_ticket);
    if (p->state != PARTICIPANT_LOCKING)
        return;
    INVARIANT(round && round->state < TXN_COMMITTING);
    INVARIANT(round->state == TXN_GATHERING || !p->ticket);
    /* Otherwise the DECIDE would overwrite a decision that it still needs. */
    INVARIANT(round->state <= TXN_RUNNING || p->has_granted ||
              PLANTED(PEEK_COUNTS));
}

static void check_coordinators(const struct coordinators *all)
{
    unsigned queued = 0, in_rounds = 0, members = 0;
    bool slow_is_current = false;
    size_t bytes = 0;

    for (const struct coordinator *c = all->first; c; c = c->next) {
        for (unsigned i = 0; i < c->n_participants; i++)
            check_participant(c->round, &c->participants[i]);
        if (c->round) {
            check_round(all, c->round);
            members += c->round->n;
            slow_is_current |= c->round == all->slow && c->round->slow;
        }
        if (c->lane != TXN_LANE_QUICK) /* the lanes share their queue */
            continue;
        for (const struct txn *x = TAILQ_FIRST(&c->lanes->queue); x;
             x = TAILQ_NEXT(x, in_queue)) {
            queued++;
            in_rounds += x->in_round;
            bytes += x->request.bytes;
        }
    }
    INVARIANT(queued == all->n_txns);
    INVARIANT(bytes == all->bytes);
    INVARIANT(in_rounds == members);
    INVARIANT(!all->slow || slow_is_current);
}

void txn_check(const struct shard *s)
{
    check_coordinators(s->coordinators);
    participant_check(s);
    flusher_check(s);
}
