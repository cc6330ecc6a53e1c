/* notify_positions.c - see notify_positions.h. */
#include "node/front/redis/pubsub/notify_positions.h"

#include <stdlib.h>

#include "proto/base/sorted.h"

void notify_positions_release(struct notify_positions *x)
{
    free(x->all);
    *x = (struct notify_positions){0};
}

struct notify_position *notify_positions_find(const struct notify_positions *x,
                                              uint32_t group)
{
    return SORTED_FIND(x->all, x->n, group, group);
}

static void set_removed(struct notify_positions *x, uint32_t group,
                        uint64_t after)
{
    x->removed[group % GROUP_COUNT_MAX].group = group;
    x->removed[group % GROUP_COUNT_MAX].after = after;
}

void notify_positions_follow(struct notify_positions *x,
                             const struct cluster_map *map, struct rng *rng)
{
    struct notify_position *all = xcalloc(map->n_groups, sizeof *all);
    unsigned n = 0;

    for (unsigned i = 0; i < map->n_groups; i++) {
        const struct map_group *g = &map->groups[i];
        const struct notify_position *old = notify_positions_find(x, g->id);
        bool later = x->next_group || g->state == GROUP_BORN;
        if (old)
            all[n++] = *old;
        else if (g->id)
            all[n++] = (struct notify_position){
                .group = g->id, .id = rng_next(rng),
                .after = later ? 0 : AWAIT_FROM_NOW};
    }
    for (unsigned i = 0; i < x->n; i++)
        if (!map_group_find(map, x->all[i].group))
            set_removed(x, x->all[i].group, x->all[i].after);
    free(x->all);
    x->all = all;
    x->n = n;
    x->next_group = map->next_group;
}

bool notify_positions_pass(struct notify_positions *x,
                           struct notify_position *p, uint32_t *lost)
{
    const unsigned at = p->former % GROUP_COUNT_MAX;
    const struct notify_position *former;

    *lost = 0;
    if (!p->former)
        return true;
    former = notify_positions_find(x, p->former);
    if (former ? former->after < p->until : p->former >= x->next_group)
        return false;
    if (!former && (x->removed[at].group != p->former ||
                    x->removed[at].after < p->until)) {
        *lost = p->former;
        set_removed(x, p->former, UINT64_MAX);
    }
    p->former = 0;
    return true;
}
