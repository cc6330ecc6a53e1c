/* leader_holds.c - see leader_holds.h. */
#include "node/core/control/leaders/leader_holds.h"

#include <stdlib.h>

#include "node/core/control/plan/balance.h"
#include "proto/base/sorted.h"

/* A hold doubles if the last one ended less than so many of its lengths ago. */
enum { REMEMBERED_LENGTHS = 3 };

enum { BACKOFF_MS = 5000, BACKOFF_MS_MAX = 1024 * BACKOFF_MS };

struct leader_hold {
    uint32_t group;
    uint64_t preferred, exempt; /* replica IDs */
    uint64_t length_ms, until_ms;
    bool follows;
    uint64_t backoff_ms, backoff_until_ms;
};

void leader_holds_release(struct leader_holds *h)
{
    free(h->groups);
    *h = (struct leader_holds){0};
}

static void begin(struct leader_hold *x, uint64_t now_ms)
{
    if (now_ms >= x->until_ms + REMEMBERED_LENGTHS * x->length_ms)
        x->length_ms = LEADER_HOLD_MS;
    else if (now_ms >= x->until_ms && x->length_ms < LEADER_HOLD_MS_MAX)
        x->length_ms *= 2;
    x->until_ms = now_ms + x->length_ms;
}

static void back_off(struct leader_hold *x, uint64_t now_ms)
{
    if (!x->backoff_ms || now_ms >= x->backoff_until_ms + LEADER_HOLD_MS)
        x->backoff_ms = BACKOFF_MS;
    else if (x->backoff_ms < BACKOFF_MS_MAX)
        x->backoff_ms *= 4;
    x->backoff_until_ms = now_ms + x->backoff_ms;
}

static void observe(struct leader_hold *x, const struct map_group *g,
                    uint64_t now_ms)
{
    const struct map_replica *before = map_replica_find(g, x->preferred);
    const struct map_replica *first = balance_preferred(g);

    if (x->follows && (first != before || !balance_follows(g)))
        back_off(x, now_ms);
    x->follows = balance_follows(g);
    if (!first || first == before)
        return;
    if (before && before->state == REPLICA_ACTIVE && first->id != x->exempt &&
        !x->follows)
        begin(x, now_ms);
    x->preferred = first->id;
    x->exempt = 0;
}

void leader_holds_observe(struct leader_holds *h, const struct cluster_map *map,
                          uint64_t now_ms)
{
    struct leader_hold *v;

    if (map->epoch <= h->epoch)
        return;
    v = xcalloc(map->n_groups, sizeof *v);
    for (unsigned i = 0; i < map->n_groups; i++) {
        const struct map_group *g = &map->groups[i];
        const struct leader_hold *x =
            SORTED_FIND(h->groups, h->n, group, g->id);
        v[i] = x ? *x : (struct leader_hold){.group = g->id};
        observe(&v[i], g, now_ms);
    }
    free(h->groups);
    *h = (struct leader_holds){v, map->n_groups, map->epoch};
}

void leader_holds_exempt(struct leader_holds *h, uint32_t group,
                         uint64_t replica)
{
    unsigned at = SORTED_PLACE(h->groups, h->n, group, group);

    if (at < h->n && h->groups[at].group == group)
        h->groups[at].exempt = replica;
}

bool leader_holds_has(const struct leader_holds *h, uint32_t group,
                      uint64_t now_ms)
{
    const struct leader_hold *x = SORTED_FIND(h->groups, h->n, group, group);

    return x && now_ms < x->until_ms;
}

bool leader_holds_backs_off(const struct leader_holds *h, uint32_t group,
                            uint64_t now_ms)
{
    const struct leader_hold *x = SORTED_FIND(h->groups, h->n, group, group);

    return x && now_ms < x->backoff_until_ms;
}
