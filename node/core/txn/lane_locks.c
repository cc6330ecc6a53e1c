/* lane_locks.c - see lane_locks.h. */
#include "node/core/txn/lane_locks.h"

#include <assert.h>
#include <stdlib.h>

#include "proto/base/invariant.h"
#include "proto/base/planted.h"
#include "proto/slot_set.h"

struct granted {
    uint64_t changed, clock_ms;
    struct slot_set slots;
};

struct lane_locks {
    uint32_t keyspace; /* the records are sorted by it */
    enum txn_lane lane;
    uint64_t seq; /* the write batch with the last proposed locks */
    struct round_id round;    /* whose locks are stored; number 0: none */
    uint64_t granted_ms;      /* the group clock at its first grant, or 0 */
    struct hashed_keys named; /* by a slow round */
    struct buf grants; /* of a quick one: a `struct granted` per PREPARE */
    struct slot_set proposed;
};

static struct lane_locks *find(const struct replica *r, uint32_t keyspace,
                               enum txn_lane lane)
{
    const struct participant *p = &r->participant;

    for (unsigned at = SORTED_PLACE(p->lanes, p->n_lanes, keyspace, keyspace);
         at < p->n_lanes && p->lanes[at].keyspace == keyspace; at++)
        if (p->lanes[at].lane == lane)
            return &p->lanes[at];
    return nullptr;
}

/* Adding a record invalidates earlier pointers. */
static struct lane_locks *find_or_add(struct replica *r, uint32_t keyspace,
                                      enum txn_lane lane)
{
    struct participant *p = &r->participant;
    struct lane_locks *x = find(r, keyspace, lane);
    unsigned at;

    if (x)
        return x;
    at = SORTED_PLACE(p->lanes, p->n_lanes, keyspace, keyspace);
    p->lanes = xrealloc(p->lanes, (p->n_lanes + 1) * sizeof *x);
    x = &p->lanes[at];
    memmove(x + 1, x, (p->n_lanes++ - at) * sizeof *x);
    *x = (struct lane_locks){.keyspace = keyspace, .lane = lane};
    return x;
}

/* Returns the record of the round that holds `k`, or NULL. */
static struct lane_locks *find_round(const struct replica *r,
                                     const struct lock *k)
{
    struct lane_locks *x = find(r, k->keyspace, k->lane);

    return x && round_id_equal(x->round, k->round) ? x : nullptr;
}

static void forget_round(struct lane_locks *x)
{
    hashed_keys_release(&x->named);
    buf_release(&x->grants);
    x->round = (struct round_id){0};
    x->granted_ms = 0;
}

static struct lane_locks *begin_round(struct replica *r, const struct lock *k)
{
    struct lane_locks *x = find_or_add(r, k->keyspace, k->lane);

    forget_round(x);
    x->round = k->round;
    x->named.seed = k->round.random;
    /* A filter that did not begin with its round's locks may lack keys. */
    x->named.all = k->began <= r->participant.followed;
    return x;
}

void lane_locks_release(struct participant *p)
{
    for (unsigned i = 0; i < p->n_lanes; i++)
        forget_round(&p->lanes[i]);
    free(p->lanes);
    p->lanes = nullptr;
    p->n_lanes = 0;
}

static bool is_stored(const struct replica *r, const struct lock *k)
{
    return k->round.number && k->began <= r->applied;
}

static bool has_ended(const struct replica *r, const struct lane_locks *x)
{
    const struct lock *k = locks_find(&r->machine.locks, x->keyspace, x->lane);

    return !k || (!k->round.number && k->released <= r->applied) ||
           (PLANTED(LOADED_ROUND_FORGOTTEN) && !k->began);
}

bool lane_locks_follow(struct replica *r)
{
    struct participant *p = &r->participant;
    const struct locks *l = &r->machine.locks;
    bool has_new_filter = false;
    unsigned kept = 0;

    for (unsigned i = 0; i < l->n; i++) {
        const struct lock *k = &l->v[i];
        if (is_stored(r, k) && !find_round(r, k)) {
            begin_round(r, k);
            has_new_filter |= k->lane == TXN_LANE_SLOW;
        }
    }
    for (unsigned i = 0; i < p->n_lanes; i++) {
        struct lane_locks *x = &p->lanes[i];
        if (has_ended(r, x))
            forget_round(x);
        if ((x->round.number || x->seq > r->done_seq) && kept++ != i)
            p->lanes[kept - 1] = *x;
    }
    p->n_lanes = kept;
    p->followed = r->applied;
    return has_new_filter;
}

/* ---- locks that are proposed, but not applied ---- */

void lane_locks_propose(struct replica *r, uint32_t keyspace,
                        enum txn_lane lane, const struct slot_set *slots)
{
    struct lane_locks *x = find_or_add(r, keyspace, lane);

    if (x->seq <= r->done_seq)
        x->proposed = (struct slot_set){0};
    x->seq = r->proposals.open.seq;
    slot_set_unite(&x->proposed, slots->bits);
}

const struct slot_set *lane_locks_proposed(const struct replica *r,
                                           uint32_t keyspace,
                                           enum txn_lane lane)
{
    const struct lane_locks *x = find(r, keyspace, lane);

    return x && x->seq > r->done_seq ? &x->proposed : nullptr;
}

bool lane_locks_any_proposed(const struct replica *r)
{
    for (unsigned i = 0; i < r->participant.n_lanes; i++)
        if (r->participant.lanes[i].seq > r->done_seq)
            return true;
    return false;
}

/* ---- what a round has read ---- */

static void note_clock(struct buf *grants, const struct lock *k,
                       uint64_t clock_ms)
{
    const struct granted g = {k->changed, clock_ms, k->slots};
    const struct granted *all = (const void *)grants->data;

    if (!grants->size || all[grants->size / sizeof g - 1].changed != g.changed)
        buf_append(grants, &g, sizeof g);
}

/* A round writes only the keys that it has named or listed, and a flush begins
 * with a listing. */
void lane_locks_grant(struct replica *r, const struct lock *k,
                      struct slice items)
{
    struct lane_locks *x = find_round(r, k);
    struct lock_item item;
    struct slice key;

    if (!x)
        x = begin_round(r, k);
    if (!x->granted_ms)
        x->granted_ms = r->applied_clock_ms;
    if (k->lane == TXN_LANE_QUICK) {
        note_clock(&x->grants, k, r->applied_clock_ms);
        return;
    }
    for (struct reader in = reader_of(items); lock_item_read(&in, &item);)
        if (lock_item_key(&item, &key))
            hashed_keys_add(&x->named, key);
        else
            x->named.all |= lock_name_is_list(item.name);
}

const struct hashed_keys *lane_locks_filter(const struct replica *r,
                                            const struct lock *k)
{
    const struct lane_locks *x = find_round(r, k);

    assert(k->lane == TXN_LANE_SLOW);
    if (PLANTED(FILTER_OF_OTHER_LANE)) {
        const struct lock *quick =
            locks_held(&r->machine.locks, k->keyspace, TXN_LANE_QUICK);
        x = quick && quick->began == k->began ? find_round(r, quick) : x;
    }
    /* Only a later leader can serve LOCKs of a round that began under `r`. */
    return x && r->role == GROUP_LEADER && k->began > r->lead_floor ? &x->named
                                                                    : nullptr;
}

uint64_t lane_locks_clock(const struct replica *r, uint32_t keyspace,
                          unsigned slot)
{
    const struct lane_locks *x = find(r, keyspace, TXN_LANE_QUICK);
    const struct granted *g = x ? (const void *)x->grants.data : nullptr;

    for (size_t n = g ? x->grants.size / sizeof *g : 0; n; n--, g++)
        if (slot_set_has(&g->slots, slot))
            return g->clock_ms;
    return r->applied_clock_ms;
}

bool lane_locks_are_within(const struct replica *r, uint32_t keyspace,
                           const struct slot_set *slots)
{
    const struct lane_locks *x = find(r, keyspace, TXN_LANE_QUICK);
    struct granted last; /* has the slots of the earlier ones too */

    if (!x || !x->grants.size || x->granted_ms == r->applied_clock_ms)
        return true;
    memcpy(&last, x->grants.data + x->grants.size - sizeof last, sizeof last);
    if (slots)
        slot_set_subtract(&last.slots, slots->bits);
    return !slot_set_count(&last.slots);
}

bool lane_locks_may_renew(const struct replica *r, const struct lock *k)
{
    const struct lane_locks *x = find_round(r, k);

    return x && x->granted_ms && x->granted_ms < r->applied_clock_ms &&
           r->machine.expiry.next_due <= r->applied_clock_ms;
}

void lane_locks_check(const struct replica *r)
{
    const struct participant *p = &r->participant;
    const struct locks *l = &r->machine.locks;

    for (unsigned i = 0; i < p->n_lanes; i++)
        INVARIANT(find(r, p->lanes[i].keyspace, p->lanes[i].lane) ==
                  &p->lanes[i]);
    for (unsigned i = 0; i < l->n; i++) {
        const struct lock *k = &l->v[i];
        const struct lane_locks *x = find_round(r, k);
        const struct hashed_keys *filter;
        if (!is_stored(r, k) || !k->seen.ms) /* not followed since the load */
            continue;
        INVARIANT(x);
        /* Reads are checked against the filter that the round's LOCKs fill. */
        filter = k->lane == TXN_LANE_SLOW ? lane_locks_filter(r, k) : nullptr;
        INVARIANT(!filter || filter == &x->named);
    }
}
