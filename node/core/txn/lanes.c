/* lanes.c - which transactions may run beside a slow round. See
 * docs/internals/transactions.md, "Two lanes".
 *
 * Both lanes take from one queue. A slow round CLAIMS each slot that it wants.
 * Quick rounds then leave that slot alone, so the slow round waits for at most
 * one of them. A quick transaction that needs it waits in the queue, without
 * locks, and no later transaction of the slow lane passes it.
 *
 * Claims only avoid waiting. The participants keep the lanes' slots disjoint
 * (machine/state/locks.h), also after a change of coordinators. */
#include "node/core/txn/coordinator_private.h"

#include "node/core/order/recount.h"
#include "node/core/request/script/script_queue.h"
#include "node/core/txn/progress.h"

enum txn_lane lanes_choose(const struct shard *s, const struct txn *x)
{
    return x->slow || x->outgrown || x->request.bytes > s->o.entry_bytes_max
               ? TXN_LANE_SLOW
               : TXN_LANE_QUICK;
}

/* ---- the queue ---- */

static uint64_t sender_of(const struct txn *x)
{
    return MAX_OF(txn_sender(x), UINT64_C(1));
}

/* Returns the sender's place in the set, or the empty one where it belongs. */
static uint64_t *place_of(const struct lanes_cursor *at, uint64_t sender)
{
    size_t i = (sender * UINT64_C(0x9e3779b97f4a7c15) >> 32) % at->size;

    while (at->senders[i] && at->senders[i] != sender)
        i = (i + 1) % at->size;
    return &at->senders[i];
}

static void hold_sender(const struct shard *s, struct lanes_cursor *at,
                        const struct txn *x)
{
    if (!at->senders) {
        at->size = 2 * (size_t)s->coordinators->n_txns + 1;
        at->senders = xcalloc(at->size, sizeof *at->senders);
    }
    *place_of(at, sender_of(x)) = sender_of(x);
}

static bool must_wait(struct shard *s, const struct txn_lanes *lanes,
                      const struct txn *x)
{
    const struct txn_round *slow = lanes->slow.round;

    if (message_window_blocks(script_queue_window(s), x->messages, s->now)) {
        progress_report_entry(s, x->queued);
        coordinator_wake(s, TXN_AGAIN_MS);
        return true;
    }
    if (recount_blocks(s, &x->request.q, x->queued)) {
        coordinator_wake(s, 1);
        return true;
    }
    if (instant_reached(s->now, x->again))
        return x->must_refuse || (x->slow && s->coordinators->slow) ||
               (slow && x->blocker == slow->id.number);
    shard_wake_by(&s->coordinators->next, x->again);
    return true;
}

struct txn *lanes_next(struct shard *s, const struct coordinator *c,
                       struct lanes_cursor *at)
{
    struct txn *x;

    while ((x = at->next)) {
        at->next = TAILQ_NEXT(x, in_queue);
        if (at->senders && *place_of(at, sender_of(x)))
            continue;
        if (x->in_round || !must_wait(s, c->lanes, x)) {
            if (!x->in_round && lanes_choose(s, x) == c->lane)
                return x;
            /* A slow round could take the slots of this earlier one. */
            if (c->lane == TXN_LANE_SLOW)
                return NULL;
        }
        hold_sender(s, at, x);
    }
    return NULL;
}

/* ---- slots ---- */

static bool meets(const struct txn_round *slow, const struct remote_wanted *w)
{
    if (w->whom == REMOTE_OF_ALL)
        return !w->hints;
    return w->whom == REMOTE_OF_SLOT &&
           (slow->locks_all || slot_set_has(&slow->slots, w->slot));
}

bool lanes_claim(struct coordinator *c, const struct remote_wanted *w)
{
    const struct txn_round *quick = c->lanes->quick.round;
    const struct txn_round *slow = c->lanes->slow.round;
    struct txn_round *round = c->round;

    if (round == quick && slow && meets(slow, w)) {
        round->blocker = slow->id.number;
        return false;
    }
    if (w->whom == REMOTE_OF_GROUP || (round == quick && !round->slow))
        return true;
    if (round == slow && quick)
        round->blocker = quick->id.number;
    if (w->whom != REMOTE_OF_ALL)
        slot_set_add(&round->slots, w->slot);
    return true;
}

/* An optimistic round holds no locks that a LOCK would wait for. Its version
 * checks would wait for the new locks instead, and hold up the quick lane. */
bool lanes_delay_locks(const struct coordinator *c)
{
    const struct txn_round *quick = c->lanes->quick.round;

    return quick && quick->peek.optimistic &&
           quick->id.number == c->round->blocker;
}

bool lanes_block(const struct txn_round *round, struct txn *x)
{
    if (round_lane(round->id) == TXN_LANE_SLOW || !round->blocker)
        return false;
    /* It may need only that group, which the slow round does not explain. */
    for (unsigned i = 0; i < remote_groups(round->remote); i++)
        if (remote_group(round->remote, i)->lost)
            return false;
    x->blocker = round->blocker;
    x->postponed = (instant){0};
    return true;
}
