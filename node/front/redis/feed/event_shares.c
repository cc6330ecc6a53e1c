/* event_shares.c - see event_shares.h. */
#include "node/front/redis/feed/event_shares.h"

#include "node/front/redis/admin/cluster.h"
#include "node/front/redis/admin/share.h"
#include "node/front/redis/feed/stranded.h"

static void disconnect(struct redis *d, bool only_at_replicas)
{
    for (uint32_t i = 0; i < d->n_clients; i++) {
        struct redis_client *c = d->clients[i];
        if (c->conn && redis_is_clustered(c) && redis_gets_notifications(c) &&
            (!only_at_replicas || redis_share_node(c) != d->l->node->id))
            redis_pipeline_close(c);
    }
    redis_hurry(d);
}

static void observe(struct event_shares *s, struct redis *d,
                    const uint32_t master_of[GROUP_COUNT_MAX])
{
    const struct cluster_map *map = shard_map(d->l->shard);
    struct slot_set masters = {0};

    for (unsigned i = 0; i < SLOT_COUNT; i++) {
        const uint32_t master = master_of[map->owner[i] % GROUP_COUNT_MAX];
        if (s->slots[i].master && s->slots[i].master != master) {
            s->slots[i].former |= 1u << s->slots[i].master % 32;
            s->overlap_ends =
                instant_add(node_now(), MS(EVENT_SHARES_OVERLAP_MS));
        }
        s->slots[i].master = master;
        slot_set_add(&masters, master % SLOT_COUNT);
    }
    redis_share_update(d);
    if (!s->observed)
        s->known = masters;
    else if (memcmp(&masters, &s->masters, sizeof masters) != 0)
        disconnect(d, true);
    s->masters = masters;
}

void event_shares_update(struct event_shares *s, struct redis *d)
{
    const struct cluster_map *map = shard_map(d->l->shard);
    uint32_t master_of[GROUP_COUNT_MAX];
    uint64_t hash = map->epoch;
    struct slot_set unknown;

    for (unsigned i = 0; i < map->n_groups; i++) {
        uint32_t *master = &master_of[map->groups[i].id % GROUP_COUNT_MAX];
        *master = redis_master_of(d->l, &map->groups[i]);
        hash = redis_key_hash(hash, slice_of(master, sizeof *master));
    }
    if (hash != s->observed)
        observe(s, d, master_of);
    s->observed = hash;
    if (!s->overlap_ends.ms || !instant_reached(node_now(), s->overlap_ends))
        return;
    s->overlap_ends = (instant){0};
    for (unsigned i = 0; i < SLOT_COUNT; i++)
        s->slots[i].former = 0;
    unknown = s->masters;
    slot_set_subtract(&unknown, s->known.bits);
    if (slot_set_count(&unknown)) {
        disconnect(d, false);
        s->known = s->masters;
    }
}

void event_shares_subscribe(struct event_shares *s, struct redis *d)
{
    event_shares_update(s, d);
    slot_set_intersect(&s->known, s->masters.bits);
}

bool event_shares_has(const struct event_shares *s,
                      const struct redis_client *c, uint16_t slot)
{
    const uint32_t node = redis_share_node(c);

    return s->slots[slot].master == node ||
           s->slots[slot].former >> node % 32 & 1;
}
