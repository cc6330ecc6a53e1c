/* victims.c - see victims.h. */
#include "node/core/jobs/eviction/victims.h"

#include "proto/slot.h"

/* Returns true if the key of the eviction index record `line` may be evicted
 * now. It must fit in the amount left to evict. Its time must not exceed
 * plan.until, beyond which other groups should evict first; a batch that has
 * begun may break that rule for plan.spare keys. */
static bool may_take(struct progress *p, const struct eviction_line *line)
{
    const struct amount left = amount_less(p->pledge, p->taken);

    if (!left.keys &&
        (!left.bytes || (line->weight > left.bytes && !p->plan.first)))
        return false;
    if (line->time <= p->plan.until)
        return true;
    if (!p->plan.spare || !p->taken.keys)
        return false;
    p->plan.spare--;
    return true;
}

static void continue_at(struct eviction *e, const struct eviction_line *line,
                        bool behind)
{
    buf_clear(&e->p.from);
    eviction_key_append(&e->p.from, e->keyspace, line->rank, line->key);
    if (behind)
        buf_u8(&e->p.from, 0);
}

static uint64_t front_of(const struct eviction_line *line)
{
    return MIN_OF(MAX_OF(line->time, FRONT_UNKNOWN + 1), FRONT_BLOCKED - 1);
}

/* The next scan skips keys of moving slots, but revisits locked keys. */
static bool choose_first(struct eviction *e, const struct machine *m,
                         struct reader lines, bool more, struct buf *out)
{
    struct progress *p = &e->p;
    struct eviction_line line;
    bool locked = false, stopped = false;

    while (!stopped && eviction_next(&lines, &line)) {
        uint16_t slot = slot_in(e->keyspace, line.key);
        bool away = m->move.phase != MOVE_NONE && !slots_own(m->slots, slot);
        bool held = !away && locks_holder(&m->locks, e->keyspace, slot);
        stopped = !away && !held && !may_take(p, &line);
        if (!locked)
            continue_at(e, &line, !held && !stopped);
        locked |= held;
        p->passed |= away;
        p->skipped |= away || held;
        if (away || held)
            continue;
        p->front = front_of(&line);
        if (stopped)
            break;
        eviction_add(out, &line);
        p->taken.keys++;
        p->taken.bytes += line.weight;
    }
    if (!stopped && !more)
        p->front = locked || p->passed ? FRONT_BLOCKED : FRONT_NONE;
    return more && !stopped && (p->taken.keys || !locked);
}

/* The hand passes locked keys. Returning to them would clear the marks of
 * their neighbors again. It waits only if the whole group is locked. */
static bool choose_unused(struct eviction *e, const struct machine *m,
                          struct reader lines, bool more, struct buf *out)
{
    struct slot_set locked;
    const bool has_locks = locks_slots(&m->locks, e->keyspace, &locked);
    struct progress *p = &e->p;
    struct eviction_line line = {0};

    if (has_locks && !memcmp(locked.bits, m->slots, sizeof locked.bits))
        return false;
    /* After the last row, the hand has yet to see the first. */
    if (!reader_left(&lines))
        p->front = p->from.size ? FRONT_UNKNOWN : FRONT_NONE;
    while (eviction_next(&lines, &line)) {
        const uint16_t slot = slot_in(e->keyspace, line.key);
        if ((m->move.phase != MOVE_NONE && !slots_own(m->slots, slot)) ||
            (has_locks && slot_set_has(&locked, slot)))
            continue;
        p->front = FRONT_UNKNOWN;
        if (!amount_is_zero(amount_less(p->pledge, p->taken)) &&
            hand_pass(&e->hand, line.key))
            continue;
        if (!may_take(p, &line)) {
            continue_at(e, &line, false);
            return false;
        }
        hand_evict(&e->hand);
        eviction_add(out, &line);
        p->taken.keys++;
        p->taken.bytes += line.weight;
    }
    p->skipped = true;
    if (more) {
        continue_at(e, &line, true);
        return true;
    }
    buf_clear(&p->from);
    hand_wrap(&e->hand);
    e->hand.lap += p->front == FRONT_UNKNOWN;
    return false;
}

bool victims_choose(struct eviction *e, const struct machine *m,
                    struct reader lines, bool more, struct buf *out)
{
    e->p.skipped = false;
    e->p.front = FRONT_BLOCKED;
    return eviction_has_hand(e) ? choose_unused(e, m, lines, more, out)
                                : choose_first(e, m, lines, more, out);
}
