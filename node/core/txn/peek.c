/* peek.c - decides whether a transaction round's next fetch takes locks.
 *
 * Each fetch that locks more slots costs a commit. A round with scripts
 * therefore finds its keys by PEEKS, which read without locks, and then locks
 * them all together and reads them again. Only optimistic.c answers from peeked
 * records. See docs/internals/transactions.md, "Undeclared keys".
 *
 * A round's DEPTH is the number of its last fetch that named a new slot. Once a
 * round reaches the depth of recent rounds, it takes locks even if more keys
 * may follow. So a steady workload needs no additional pass. */
#include "node/core/txn/coordinator_private.h"

/* The bytes that a round may read without locks. They are limited because those
 * records must be fetched again under locks. */
enum { PEEK_BYTES_MAX = 512 << 10 };

static bool has_script(const struct txn_round *round)
{
    for (unsigned i = 0; i < round->n; i++)
        if (round->members[i]->request.operation.op == OP_EVAL)
            return true;
    return false;
}

void peek_begin(const struct shard *s, struct coordinator *c)
{
    struct txn_round *round = c->round;

    if (optimistic_is_possible(s, c) && remote_peek(round->remote))
        round->peek.active = round->peek.optimistic = true;
    if (round->slow || !has_script(round))
        return;
    round->peek.lock_at = MAX_OF(MAX_OF(c->depths[0], c->depths[1]), 1u);
    c->depths[1] = c->depths[0];
    c->depths[0] = 1;
    peek_plan(c);
}

static void lock_peeked(struct coordinator *c)
{
    struct txn_round *round = c->round;

    if (!round->peek.active)
        return;
    round->peek.active = round->peek.optimistic = round->peek.failed = false;
    /* Choose the transactions' time again; the old one ignored the clocks of
     * groups that were not locked. */
    round->time_ms = 0;
    remote_drop_peeked(round->remote);
}

void peek_end(struct coordinator *c)
{
    c->round->peek.lock_at = 0;
    lock_peeked(c);
}

void peek_give_up(struct coordinator *c)
{
    if (!c->round->peek.optimistic)
        c->depths[0] = 1;
    peek_end(c);
}

void peek_plan(struct coordinator *c)
{
    struct txn_round *round = c->round;
    const unsigned fetch = round->passes + 1;
    bool widens;

    if (round->peek.optimistic && !remote_peek(round->remote))
        peek_end(c);
    if (!round->peek.lock_at)
        return;
    /* Lock from now on if all slots are needed, or if the script's keys differ
     * between runs because they depend on the time or on changing records. */
    if (remote_counts(round->remote)->stalls || round->locks_all) {
        peek_give_up(c);
        return;
    }
    widens = remote_wants_other_slots(round->remote, &round->peek.slots);
    if (widens)
        c->depths[0] = fetch;
    if (fetch == round->peek.lock_at || !(widens || round->peek.active))
        lock_peeked(c);
    else if (remote_peek(round->remote))
        round->peek.active = true;
    else
        peek_give_up(c);
}

void peek_on_reply(struct txn_round *round, struct txn_participant *p,
                   const struct reply *r)
{
    if (!p->has_granted) /* running the transactions needs the quotas */
        remote_group(round->remote, p->number)->grant =
            lock_grant_of(&r->operation);
    if (round->peek.optimistic)
        round->fetched += r->value.size;
    else
        round->peek.bytes += r->value.size;
    /* Fall back to locking if the records are too large, malformed or
     * inconsistent, or need a second reply: without locks, two replies may show
     * different states. */
    round->peek.failed |= round->peek.bytes > PEEK_BYTES_MAX ||
                          !gather_records(round->remote, p, r->value) ||
                          p->fetched < p->rows.size ||
                          remote_is_torn(round->remote);
    p->fetched = p->rows.size;
}
