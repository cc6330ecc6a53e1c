/* slot_balance.c - see slot_balance.h. */
#include "proto/map/slot_balance.h"

#include <assert.h>
#include <limits.h>
#include <stdlib.h>

#include "proto/base/sorted.h"
#include "proto/map/map_group.h"
#include "proto/slot.h"

/* A group or an arc, to be sorted by descending rank and then by position. */
struct ranked {
    int rank;
    uint16_t at, length;
};

static int compare_ranked(const void *x, const void *y)
{
    const struct ranked *a = x, *b = y;

    if (a->rank != b->rank)
        return a->rank > b->rank ? -1 : 1;
    return a->at - b->at;
}

static int surplus_of(const struct slot_holder *h)
{
    return h->held - h->share;
}

/* ---- shares ---- */

/* Rounds up the shares of the groups that already have the extra slot. When the
 * groups double, each surplus then equals a deficit. */
static void set_shares(struct slot_balance *b)
{
    struct ranked order[GROUP_COUNT_MAX + 1];
    unsigned n = 0, left = SLOT_COUNT;

    for (unsigned i = 0; i < b->n && b->weights; i++) {
        struct slot_holder *h = &b->groups[i];
        const uint64_t scaled = (uint64_t)h->weight * SLOT_COUNT;

        h->share = (int)(scaled / b->weights);
        left -= (unsigned)h->share;
        if (scaled % b->weights)
            order[n++] = (struct ranked){
                .rank = surplus_of(h) == 1 ? INT_MAX : MAX_OF(surplus_of(h), 0),
                .at = (uint16_t)i};
    }
    qsort(order, n, sizeof *order, compare_ranked);
    for (unsigned i = 0; i < n && i < left; i++)
        b->groups[order[i].at].share++;
}

struct slot_balance *slot_balance_new(const struct cluster_map *map)
{
    struct slot_balance *b = xcalloc(1, sizeof *b);
    uint32_t *owner = xmalloc(sizeof map->owner);
    uint16_t cache[GROUP_COUNT_MAX] = {0};

    assert(map->n_groups <= ARRAY_LEN(b->groups));
    for (; b->n < map->n_groups; b->n++) {
        const struct map_group *g = &map->groups[b->n];

        b->groups[b->n] = (struct slot_holder){
            .group = g->id, .placing = g->placing,
            .weight = g->id && g->state == GROUP_SERVING ? g->weight : 0};
        b->weights += b->groups[b->n].weight;
    }
    map_owners_after_moves(map, owner);
    for (unsigned s = 0; s < SLOT_COUNT;) {
        const unsigned first = s;
        uint16_t *at = &cache[owner[s] % GROUP_COUNT_MAX];

        if (b->groups[*at].group != owner[s])
            *at = (uint16_t)SORTED_PLACE(b->groups, b->n, group, owner[s]);
        assert(*at < b->n);
        while (s < SLOT_COUNT && owner[s] == owner[first])
            b->holder[s++] = *at;
        b->groups[*at].held += (int)(s - first);
    }
    free(owner);
    for (unsigned i = 0; i < map->n_keyspaces; i++)
        if (keyspace_is_together(map->keyspaces[i].id))
            b->large_mib[slot_in(map->keyspaces[i].id, slice_str(""))]++;
    set_shares(b);
    return b;
}

/* ---- moves ---- */

/* Returns the group that makes up for `surplus` exactly, or else for most of
 * it. Returns 0 if there is none. */
static unsigned find_partner(const struct slot_balance *b, int surplus)
{
    unsigned best = 0;
    int most = 0;

    for (unsigned i = 1; i < b->n; i++) {
        const int offer = surplus_of(&b->groups[i]) * (surplus < 0 ? 1 : -1);

        if (offer == abs(surplus))
            return i;
        if (offer > most) {
            most = offer;
            best = i;
        }
    }
    return best;
}

static bool holds(const struct slot_balance *b, unsigned at, unsigned slot)
{
    return slot < SLOT_COUNT && b->holder[slot] == at;
}

struct selection {
    struct slot_set *slots;
    unsigned missing;
    int64_t lead_mib; /* the source's large slots less the target's */
};

/* Selects slots from one end of `arc`. If `any`, none is passed over. */
static void select_from(const struct slot_balance *b, const struct ranked *arc,
                        bool upward, bool any, struct selection *x)
{
    for (unsigned k = 0; k < arc->length && x->missing; k++) {
        const unsigned s = arc->at + (upward ? k : arc->length - 1 - k);
        const int64_t shift = 2 * (int64_t)b->large_mib[s];

        if (slot_set_has(x->slots, s) ||
            (shift && !any && (b->keeps_large || shift > x->lead_mib)))
            continue;
        slot_set_add(x->slots, s);
        x->lead_mib -= shift;
        x->missing--;
    }
}

/* Selects arcs that adjoin those of `to` first, then short ones. */
static void select_slots(const struct slot_balance *b, unsigned from,
                         unsigned to, unsigned count, struct slot_set *out)
{
    struct ranked *arcs = xmalloc(SLOT_COUNT / 2 * sizeof *arcs);
    struct selection x = {.slots = out, .missing = count};
    unsigned n = 0;

    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        const unsigned first = s;

        while (holds(b, from, s))
            x.lead_mib += b->large_mib[s++];
        if (holds(b, to, s))
            x.lead_mib -= b->large_mib[s];
        if (s > first)
            arcs[n++] = (struct ranked){
                (holds(b, to, first - 1) + holds(b, to, s)) * SLOT_COUNT -
                    (int)(s - first),
                (uint16_t)first, (uint16_t)(s - first)};
    }
    qsort(arcs, n, sizeof *arcs, compare_ranked);
    *out = (struct slot_set){0};
    for (unsigned any = !b->groups[from].share; any < 2; any++)
        for (unsigned i = 0; i < n; i++)
            select_from(b, &arcs[i], holds(b, to, arcs[i].at - 1u), any, &x);
    assert(!x.missing);
    free(arcs);
}

bool slot_balance_next(const struct slot_balance *b, unsigned at,
                       struct map_change *move)
{
    const int surplus = surplus_of(&b->groups[at]);
    const unsigned other = surplus ? find_partner(b, surplus) : 0;
    const unsigned from = surplus > 0 ? at : other;
    const unsigned to = surplus > 0 ? other : at;
    const struct slot_holder *h = &b->groups[other];
    const int piece =
        MAX_OF(abs(surplus_of(h)), h->placing ? 0 : h->share / SLOT_PIECES);

    if (!other)
        return false;
    move->group = b->groups[from].group;
    move->to = b->groups[to].group;
    select_slots(b, from, to, (unsigned)MIN_OF(abs(surplus), piece),
                 &move->slots);
    return true;
}

static void apply(struct slot_balance *b, const struct map_change *move)
{
    const unsigned to = SORTED_PLACE(b->groups, b->n, group, move->to);
    unsigned s = 0, last;

    while (slot_set_run(&move->slots, s, &s, &last))
        for (; s <= last; s++) {
            b->groups[b->holder[s]].held--;
            b->groups[to].held++;
            b->holder[s] = (uint16_t)to;
        }
}

void slot_balance_settle(struct slot_balance *b)
{
    struct map_change move;

    for (unsigned i = 1; i < b->n; i++)
        while (b->groups[i].placing && slot_balance_next(b, i, &move))
            apply(b, &move);
}

/* ---- compaction ---- */

/* Returns true if each group has one arc, of about its share. */
static bool is_compact(const struct slot_balance *b)
{
    unsigned arcs = 1, holders = 0;

    for (unsigned i = 1; i < b->n; i++) {
        const struct slot_holder *h = &b->groups[i];

        if (abs(surplus_of(h)) > h->share / SLOT_PIECES + 1)
            return false;
        holders += h->held > 0;
    }
    for (unsigned s = 1; s < SLOT_COUNT; s++)
        arcs += b->holder[s] != b->holder[s - 1];
    return arcs == holders;
}

/* Each arc goes to the remaining group that holds most of its beginning. That
 * part lies within the arc of any group, so moves only confirm the choice. */
void slot_balance_arcs(const struct slot_balance *b,
                       uint16_t holder[SLOT_COUNT])
{
    bool dealt[GROUP_COUNT_MAX + 1] = {0};
    uint64_t lightest = MAP_WEIGHT_MAX, weights = 0;

    memcpy(holder, b->holder, sizeof b->holder);
    if (!b->weights || is_compact(b))
        return;
    for (unsigned i = 1; i < b->n; i++)
        if (b->groups[i].weight)
            lightest = MIN_OF(lightest, (uint64_t)b->groups[i].weight);
    for (unsigned s = 0; weights < b->weights;) {
        uint64_t end = (weights + lightest) * SLOT_COUNT / b->weights;
        uint16_t held[GROUP_COUNT_MAX + 1] = {0};
        unsigned best = 0;

        for (unsigned k = s; k < end; k++)
            held[b->holder[k]]++;
        for (unsigned i = 1; i < b->n; i++)
            if (b->groups[i].weight && !dealt[i] &&
                (!best || held[i] > held[best]))
                best = i;
        dealt[best] = true;
        weights += b->groups[best].weight;
        for (end = weights * SLOT_COUNT / b->weights; s < end; s++)
            holder[s] = (uint16_t)best;
    }
}
