/* space.c - see space.h. */
#include "node/core/control/space.h"

#include <stdlib.h>

#include "node/core/control/plan/balance.h"
#include "proto/base/sorted.h"

static unsigned place_of(const struct cluster_map *map, uint32_t group)
{
    return SORTED_PLACE(map->groups, map->n_groups, id, group);
}

struct slot_balance *space_slots(const struct cluster_map *map,
                                 const struct facts *facts)
{
    struct slot_balance *b = slot_balance_new(map);

    for (unsigned i = 0; i < facts->n_groups; i++) {
        const struct large_slots *large = &facts->groups[i].large;

        for (unsigned k = 0; k < large->n; k++)
            if (map->owner[large->v[k].slot] == facts->groups[i].group)
                b->large_mib[large->v[k].slot] = large->v[k].mib;
    }
    return b;
}

uint64_t space_spread_bytes(const struct group_facts *f)
{
    uint64_t bytes = f->bytes;

    for (unsigned i = 0; i < f->large.n; i++)
        bytes -= MIN_OF(bytes, (uint64_t)f->large.v[i].mib << 20);
    return bytes;
}

/* What a group receives. */
struct incoming {
    double spread, large; /* bytes in ordinary and in large slots */
};

/* Fills `out`, in the map's order, for the slots' going to `holder`. */
static void count_incoming(const struct cluster_map *map,
                           const struct facts *facts, const uint16_t *holder,
                           struct incoming *out)
{
    unsigned slots[GROUP_COUNT_MAX + 1] = {0};
    double each[GROUP_COUNT_MAX + 1] = {0};
    uint16_t owner[SLOT_COUNT];

    for (unsigned s = 0, at = 0; s < SLOT_COUNT; s++) {
        if (map->groups[at].id != map->owner[s])
            at = place_of(map, map->owner[s]);
        owner[s] = (uint16_t)at;
        slots[at]++;
    }
    for (unsigned i = 1; i < map->n_groups; i++) {
        const struct group_facts *f = SORTED_FIND(
            facts->groups, facts->n_groups, group, map->groups[i].id);

        if (!f || !slots[i])
            continue;
        each[i] = (double)space_spread_bytes(f) / slots[i];
        for (unsigned k = 0; k < f->large.n; k++) {
            const struct large_slot *x = &f->large.v[k];

            if (owner[x->slot] == i && holder[x->slot] != i)
                out[holder[x->slot]].large += (double)x->mib * (1 << 20);
        }
    }
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        if (holder[s] != owner[s])
            out[holder[s]].spread += each[owner[s]];
}

/* Adds to `bytes` what each node of `map` will receive. The replicas that a new
 * group still lacks are shared evenly among the other nodes. */
static void add_by_node(const struct cluster_map *map,
                        const struct incoming *in, double *bytes)
{
    for (unsigned k = 1; k < map->n_groups; k++) {
        const struct map_group *g = &map->groups[k];
        const double sum = in[k].spread + in[k].large;
        unsigned all = MIN_OF(balance_wanted(map, g), map->n_nodes);
        double chance = g->state == GROUP_BORN && all > g->n_replicas
                            ? (double)(all - g->n_replicas) /
                                  (map->n_nodes - g->n_replicas)
                            : 0;
        for (unsigned i = 0; i < map->n_nodes && sum > 0; i++)
            bytes[i] +=
                sum * (map_replica_on(g, map->nodes[i].id) ? 1 : chance);
    }
}

/* Adds what must move for all groups to get their shares, even new ones. */
static void add_placing(const struct cluster_map *map,
                        const struct facts *facts, double *bytes)
{
    struct incoming in[GROUP_COUNT_MAX + 1] = {0};
    struct cluster_map *ready = map_copy(map);
    struct slot_balance *b;

    for (unsigned i = 1; i < ready->n_groups; i++)
        if (ready->groups[i].state == GROUP_BORN) {
            ready->groups[i].state = GROUP_SERVING;
            ready->groups[i].placing = true;
        }
    b = space_slots(ready, facts);
    b->keeps_large = true;
    slot_balance_settle(b);
    count_incoming(map, facts, b->holder, in);
    add_by_node(map, in, bytes);
    free(b);
    map_free(ready);
}

/* Adds the most that each group grows during a compaction. It gives slots away
 * while it takes others, so that is less than it receives. */
static void add_compaction(const struct cluster_map *map,
                           const struct facts *facts, double *bytes)
{
    struct incoming in[GROUP_COUNT_MAX + 1] = {0};
    struct slot_balance *b = slot_balance_new(map);
    int taken[GROUP_COUNT_MAX + 1] = {0};
    uint16_t wanted[SLOT_COUNT];

    slot_balance_arcs(b, wanted);
    count_incoming(map, facts, wanted, in);
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        taken[wanted[s]] += wanted[s] != b->holder[s];
    for (unsigned i = 1; i < b->n; i++)
        if (taken[i] > slot_balance_room(&b->groups[i]))
            in[i].spread *= (double)slot_balance_room(&b->groups[i]) / taken[i];
    add_by_node(map, in, bytes);
    free(b);
}

static struct space_shortage first_short(const struct cluster_map *map,
                                         const struct facts *facts,
                                         const double *before,
                                         const double *after, bool strict)
{
    for (unsigned i = 0; i < map->n_nodes; i++) {
        const struct node_facts *f =
            SORTED_FIND(facts->nodes, facts->n_nodes, node, map->nodes[i].id);
        uint64_t bytes = (uint64_t)(after[i] + 0.5);
        if (f && (strict || f->free_bytes) && after[i] >= before[i] + 1 &&
            !balance_suffices(f->free_bytes, bytes))
            return (struct space_shortage){f->node, bytes};
    }
    return (struct space_shortage){0};
}

struct space_shortage space_for_move(const struct map_change *move,
                                     const struct slot_balance *b,
                                     const struct cluster_map *map,
                                     const struct facts *facts, bool strict)
{
    double bytes[2][NODE_COUNT_MAX] = {0}; /* without and with the move */
    const uint16_t to = (uint16_t)place_of(map, move->to);
    uint16_t holder[SLOT_COUNT];

    for (unsigned s = 0; s < SLOT_COUNT; s++)
        holder[s] = slot_set_has(&move->slots, s) ? to : b->holder[s];
    for (unsigned with = 0; with < 2; with++) {
        struct incoming in[GROUP_COUNT_MAX + 1] = {0};

        count_incoming(map, facts, with ? holder : b->holder, in);
        add_by_node(map, in, bytes[with]);
    }
    return first_short(map, facts, bytes[0], bytes[1], strict);
}

struct space_shortage space_for(const struct map_change *c,
                                const struct cluster_map *map,
                                const struct facts *facts)
{
    double before[NODE_COUNT_MAX] = {0}, after[NODE_COUNT_MAX] = {0};
    struct cluster_map *then = map_copy(map);

    if (map_change_apply(then, c, NULL, NULL) == STATUS_OK &&
        then->n_nodes == map->n_nodes) {
        add_placing(map, facts, before);
        add_placing(then, facts, after);
        if (then->compacting && !map->compacting)
            add_compaction(then, facts, after);
    }
    map_free(then);
    return first_short(map, facts, before, after, true);
}
