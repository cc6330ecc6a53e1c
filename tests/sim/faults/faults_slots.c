/* faults_slots.c - faults that start and cancel slot moves, and add and remove
 * groups. See faults.h and steward.h. */
#include "tests/sim/faults/faults_impl.h"

#include "proto/map/map_move.h"
#include "tests/sim/faults/steward.h"

/* Selects all slots of `group`, or those in a random range. */
static void some_slots(struct happening *h, const struct cluster_map *map,
                       uint32_t group, struct slot_set *out)
{
    unsigned first = 0, last = SLOT_COUNT - 1;

    if (draw(h, 3)) {
        first = (unsigned)draw(h, SLOT_COUNT - 1);
        last = first + (unsigned)draw(h, SLOT_COUNT - 1 - first);
    }
    for (unsigned s = first; s <= last; s++)
        if (map->owner[s] == group)
            slot_set_add(out, s);
}

void fault_move(struct happening *h)
{
    const struct cluster_map *map = steward_map(h->c);
    struct map_change change = {.kind = MAP_MOVE_BEGIN};

    if (!map)
        return;
    /* Pick a random slot's owner, so that large groups are picked more
     * often. */
    change.group = map->owner[draw(h, SLOT_COUNT - 1)];
    change.to = any_group(h, 1);
    some_slots(h, map, change.group, &change.slots);
    if (change.to == change.group || !slot_set_count(&change.slots))
        return;
    cluster_say(h->c, "%u slots are to go from group %u to group %u",
                slot_set_count(&change.slots), change.group, change.to);
    steward_ask(h->c, &change);
}

void fault_cancel(struct happening *h)
{
    const struct cluster_map *map = steward_map(h->c);
    struct map_change change = {.kind = MAP_MOVE_CANCEL};

    if (!map || !map->n_moves)
        return;
    change.value = map->moves[draw(h, map->n_moves - 1)].id;
    cluster_say(h->c, "move %u is not to take place", (unsigned)change.value);
    steward_ask(h->c, &change);
}

/* ---- groups ---- */

void fault_group(struct happening *h)
{
    /* IDS_MAX leaves spare ids for retried creations and requests in flight. */
    enum { IDS_MAX = 13, LINGER_MS = 4000, WEIGHT_MAX = 300 };
    static const enum map_change_kind kinds[] = {
        MAP_GROUP_ADD,   MAP_GROUP_ADD,  MAP_GROUP_LEAVE,
        MAP_GROUP_LEAVE, MAP_GROUP_KEEP, MAP_GROUP_WEIGHT,
        MAP_COMPACT,
    };
    const struct cluster_map *map = steward_map(h->c);
    struct map_change change = {.kind = kinds[draw(h, ARRAY_LEN(kinds) - 1)]};

    if (!map || (change.kind == MAP_GROUP_ADD && map->next_group >= IDS_MAX))
        return;
    change.epoch = map->epoch;
    if (change.kind == MAP_COMPACT)
        change.value = !map->compacting;
    else if (change.kind != MAP_GROUP_ADD)
        change.group = any_group(h, 1);
    if (change.kind == MAP_GROUP_LEAVE)
        change.value = 1 + draw(h, LINGER_MS);
    if (change.kind == MAP_GROUP_LEAVE && change.value % 4 == 0 &&
        !h->c->o.grows) {
        change.kind = MAP_GROUP_MERGE;
        change.replica = change.value;
        change.value = 1 + change.group % 2;
    }
    if (change.kind == MAP_GROUP_WEIGHT)
        change.value = 1 + draw(h, WEIGHT_MAX);
    cluster_say(h->c, "group %u: change of kind %d, value %u", change.group,
                (int)change.kind, (unsigned)change.value);
    steward_ask(h->c, &change);
}

void fault_stale_map(struct happening *h)
{
    struct sim_node *n = any_node(h);

    n->stale_until = h->c->now + 200 + draw(h, 5000);
    cluster_say(h->c, "node %u keeps its map", n->id);
}
