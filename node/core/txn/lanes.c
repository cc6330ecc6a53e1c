/* lanes.c - which transactions may run beside a slow round. See
 * docs/internals/transactions.md, "Two lanes".
 *
 * Both lanes take from one queue. A slow round CLAIMS each slot that it wants.
 * Quick rounds then leave that slot alone, so the slow round waits for at most
 * one of them. A quick transaction that needs it waits in the queue, without
 * locks, and later slow transactions of other kinds do not pass it.
 *
 * Claims only avoid waiting. The participants keep the lanes' slots disjoint
 * (machine/state/locks.h), also after a change of coordinators. */
#include "node/core/txn/coordinator_private.h"

#include "node/core/order/recount.h"
#include "node/core/request/script/script_queue.h"
#include "node/core/txn/progress.h"

enum { OVERDUE_MS = 500 };

enum txn_lane lanes_choose(const struct shard *s, const struct txn *x)
{
    return x->slow || x->outgrown || x->request.bytes > s->o.entry_bytes_max
               ? TXN_LANE_SLOW
               : TXN_LANE_QUICK;
}

/* ---- the queue ---- */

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

/* If rounds hold few transactions, a costly or crowded kind has its turn only
 * after seconds. So while a lane's oldest transaction is overdue, the first in
 * line begins every other round, whatever its kind. */
static bool is_overdue(const struct shard *s, instant oldest)
{
    return instant_since(s->now, oldest).ms >= OVERDUE_MS;
}

/* The kind that keeps the slow lane busy waits for that lane. Trying more of it
 * would gain nothing, and use up the gaps between the slow rounds. */
static bool may_promote(const struct shard *s, const struct txn_lanes *l,
                        const struct txn *x)
{
    return lanes_choose(s, x) == TXN_LANE_QUICK &&
           ((uintptr_t)x->turn.kind != l->slow_kind ||
            !(l->has_slow || l->slow.round));
}

static void promote_overdue(const struct shard *s, const struct txn_lanes *l)
{
    const struct txn *x = TAILQ_FIRST(&l->queue);

    while (x && !may_promote(s, l, x))
        x = TAILQ_NEXT(x, in_queue);
    if (!x || !is_overdue(s, x->queued))
        return;
    for (; x; x = TAILQ_NEXT(x, in_queue))
        if (may_promote(s, l, x))
            fair_queue_promote(l->turns, &x->turn);
}

void lanes_begin(const struct shard *s, const struct coordinator *c)
{
    const struct txn_lanes *l = c->lanes;

    if (c->lane == TXN_LANE_SLOW) {
        fair_queue_rewind(l->turns);
        return;
    }
    promote_overdue(s, l);
    fair_queue_begin(l->turns,
                     instant_since(s->now, TAILQ_FIRST(&l->queue)->queued));
}

/* Returns the next transaction that is running or could run, in either lane. */
static struct txn *next_ready(struct shard *s, struct txn_lanes *l)
{
    for (struct fair_item *turn; (turn = fair_queue_next(l->turns));) {
        struct txn *x = CONTAINER_OF(turn, struct txn, turn);
        l->has_slow |= !x->in_round && lanes_choose(s, x) == TXN_LANE_SLOW;
        if (x->in_round || !must_wait(s, l, x))
            return x;
    }
    return NULL;
}

/* Kinds take turns in the slow lane, one round each. Their charges are no
 * guide: most of a large round's time goes to fetching and staging. */
static uintptr_t slow_turn(const struct txn_lanes *l, const struct txn *x)
{
    return (uintptr_t)x->turn.kind - l->slow_kind - 1;
}

/* A slow round could take the slots of quick transactions. So it waits for
 * those that have met one before, if they came earlier or their turn does, and
 * for running ones that came before all slow ones. Those of its own kind are
 * probably slow too: they would all be tried first, and time out meanwhile. */
static struct txn *next_slow(struct shard *s, struct txn_lanes *l)
{
    struct txn *first = NULL, *in_line = NULL, *x;
    instant oldest = INSTANT_NEVER;
    bool has_turn, by_age;

    while ((x = next_ready(s, l))) {
        if (x->in_round || lanes_choose(s, x) != TXN_LANE_SLOW)
            continue;
        oldest = instant_min(oldest, x->queued);
        if (!in_line || fair_queue_is_ahead(&x->turn, &in_line->turn))
            in_line = x;
        if (!first || slow_turn(l, x) < slow_turn(l, first))
            first = x;
    }
    if (!(l->has_slow = first))
        return NULL;
    has_turn = by_age = !l->was_by_age && is_overdue(s, oldest);
    if (by_age)
        first = in_line;
    for (fair_queue_rewind(l->turns); (x = next_ready(s, l));) {
        has_turn |= x == first;
        if ((x->in_round || x->blocker) && x->turn.kind != first->turn.kind &&
            lanes_choose(s, x) == TXN_LANE_QUICK &&
            (x->blocker ? x->queued.ms < first->queued.ms || !has_turn
                        : x->queued.ms < oldest.ms))
            return NULL;
    }
    if (!(l->was_by_age = by_age))
        l->slow_kind = (uintptr_t)first->turn.kind;
    return first;
}

struct txn *lanes_next(struct shard *s, const struct coordinator *c)
{
    struct txn *x;

    if (c->lane == TXN_LANE_SLOW)
        return c->lanes->has_slow ? next_slow(s, c->lanes) : NULL;
    do
        x = next_ready(s, c->lanes);
    while (x && (x->in_round || lanes_choose(s, x) != TXN_LANE_QUICK));
    return x;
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
