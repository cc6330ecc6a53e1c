/* share.c - see share.h. */
#include "node/front/redis/admin/share.h"

#include "node/core/vitals.h"
#include "node/front/redis/admin/cluster.h"
#include "proto/op/scan.h"
#include "proto/slot.h"

enum {
    HOME_TAGS = SHARE_TAGS / 2, /* lower tags depend only on the homes */
    FORMING_MS = 10000,
};

struct share_group {
    uint64_t ownership; /* 0 if it has no slots */
    uint32_t home, master, stand_in;
    uint64_t observed;  /* hash of `ownership` and `master` */
    instant changed;    /* when that last changed */
};

struct redis_shares {
    uint64_t epoch;
    uint64_t homes;     /* hash of each slot's home */
    uint64_t displaced; /* hash of stand-ins and this node's other groups */
    bool is_master, has_replica_port;
    uint32_t replica_of; /* a node's ID, or 0 */
    uint64_t replicated; /* hash of that, the stand-ins and its other groups */
    instant homes_settle, stand_ins_settle, replica_settles;
    instant port_settles; /* after the cluster port has ceded that role */
    instant forms_until;
    struct share_group groups[GROUP_COUNT_MAX]; /* by ID (map_group.h) */
};

static struct share_group *group_of(struct redis_shares *s, uint32_t id)
{
    return &s->groups[id % GROUP_COUNT_MAX];
}

static uint64_t hash_pair(uint64_t a, uint32_t b)
{
    return redis_key_hash(a, slice_of(&b, sizeof b));
}

uint32_t redis_share_home(const struct cluster_map *map,
                          const struct map_group *g)
{
    for (unsigned i = 0; i < g->n_replicas; i++) {
        const struct map_node *m = map_node_find(map, g->replicas[i].node);
        if (m && m->redis_address[0] && g->replicas[i].state != REPLICA_LEAVING)
            return m->id;
    }
    return 0;
}

/* Returns the loop's state, with the homes of the current map. */
static struct redis_shares *shares_of(struct redis *d)
{
    const struct cluster_map *map = shard_map(d->l->shard);
    struct redis_shares *s = d->shares;
    uint64_t homes = 0;

    if (!s) {
        s = d->shares = xcalloc(1, sizeof *s);
        s->forms_until = instant_add(node_now(), MS(FORMING_MS));
    }
    if (s->epoch == map->epoch)
        return s;
    for (unsigned i = 1; i < map->n_groups; i++) {
        struct share_group *g = group_of(s, map->groups[i].id);
        g->home = redis_share_home(map, &map->groups[i]);
        g->ownership = 0;
    }
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        struct share_group *g = group_of(s, map->owner[slot]);
        uint64_t hash = scan_ownership_of((uint16_t)slot);
        g->ownership ^= hash;
        homes += hash * g->home;
    }
    if (s->homes && s->homes != homes)
        s->homes_settle = instant_add(node_now(), MS(SHARE_SETTLE_MS));
    s->homes = homes;
    s->epoch = map->epoch;
    return s;
}

/* Returns true from this node's start until all leaders are at home. Stand-ins
 * do not count then, or most new clusters would begin by repeating keys. */
static bool is_forming(struct redis_shares *s, const struct shard *shard)
{
    const struct cluster_map *map = shard_map(shard);

    if (instant_reached(node_now(), s->forms_until))
        return false;
    for (unsigned i = 1; i < map->n_groups; i++) {
        uint32_t id = map->groups[i].id, home = group_of(s, id)->home;
        if (home && shard_leader_node(shard, id) != home)
            return true;
    }
    s->forms_until = (instant){0};
    return false;
}

/* Records the groups' masters and this node's role. `masters` gets the nodes
 * that have slots, in the order of the map. */
static void observe_masters(struct redis_shares *s, const struct loop *l,
                            bool forming, bool *masters)
{
    const struct cluster_map *map = shard_map(l->shard);
    const struct map_node *self = map_node_find(map, l->node->id);
    const uint32_t before = forming ? 0 : s->replica_of;

    for (unsigned i = 1; i < map->n_groups; i++) {
        struct share_group *g = group_of(s, map->groups[i].id);
        g->master = g->home && g->ownership
                        ? redis_master_of(l, &map->groups[i])
                        : 0;
        uint64_t observed = hash_pair(g->ownership, g->master);
        if (g->observed != observed)
            g->changed = node_now();
        g->observed = observed;
        if (g->master)
            masters[map_node_find(map, g->master) - map->nodes] = true;
    }
    s->is_master = self && masters[self - map->nodes];
    s->replica_of =
        self ? redis_replica_of(map, masters, (unsigned)(self - map->nodes))
             : 0;
    /* While it is cut off, the other nodes may give it another master. */
    if (before &&
        (before != s->replica_of || !vitals_reaches_majority(l->shard)))
        s->replica_settles = instant_add(node_now(), MS(SHARE_SETTLE_MS));
    if (before && self && self->redis_replica_port && !s->has_replica_port)
        s->port_settles = instant_add(node_now(), MS(SHARE_SETTLE_MS));
    s->has_replica_port = self && self->redis_replica_port;
}

void redis_share_update(struct redis *d)
{
    bool masters[NODE_COUNT_MAX] = {};
    const struct cluster_map *map;
    struct redis_shares *s;
    bool forming;

    if (!d->l->shard)
        return;
    map = shard_map(d->l->shard);
    s = shares_of(d);
    /* The last leader that comes home still belongs to the forming. */
    observe_masters(s, d->l, !instant_reached(node_now(), s->forms_until),
                    masters);
    forming = is_forming(s, d->l->shard);
    s->displaced = 0;
    s->replicated = hash_pair(s->homes + s->has_replica_port, s->replica_of);
    for (unsigned i = 1; i < map->n_groups; i++) {
        struct share_group *g = group_of(s, map->groups[i].id);
        if (g->stand_in && g->stand_in != g->master) {
            s->stand_ins_settle = instant_add(node_now(), MS(SHARE_SETTLE_MS));
            g->stand_in = 0;
        }
        if (!g->master || g->master == g->home)
            continue;
        if (!forming && !masters[map_node_find(map, g->home) - map->nodes])
            g->stand_in = g->master;
        if (g->stand_in || g->master == d->l->node->id)
            s->displaced ^= hash_pair(g->ownership, g->master);
        if (g->stand_in || g->master == s->replica_of)
            s->replicated ^= hash_pair(g->ownership, g->master);
    }
}

static unsigned home_tag(const struct redis_shares *s)
{
    return instant_reached(node_now(), s->homes_settle)
               ? 1 + (unsigned)(s->homes % (HOME_TAGS - 1))
               : 0;
}

static unsigned current_tag(const struct redis_shares *s)
{
    if (!home_tag(s) || !instant_reached(node_now(), s->stand_ins_settle))
        return 0;
    return s->displaced
               ? HOME_TAGS + (unsigned)((s->homes ^ s->displaced) % HOME_TAGS)
               : home_tag(s);
}

static unsigned replica_tag(const struct redis_shares *s)
{
    return current_tag(s) && instant_reached(node_now(), s->replica_settles)
               ? HOME_TAGS + (unsigned)(s->replicated % HOME_TAGS)
               : 0;
}

static bool may_be_replica(const struct redis_client *c)
{
    return c->replica || !shares_of(c->door)->has_replica_port;
}

uint32_t redis_share_node(const struct redis_client *c)
{
    const uint32_t master = shares_of(c->door)->replica_of;

    if (master && may_be_replica(c))
        return master;
    return c->replica ? UINT32_MAX : c->door->l->node->id;
}

unsigned redis_share_tag(const struct redis_client *c)
{
    struct redis *d = c->door;

    if (!redis_is_clustered(c))
        return 0;
    redis_share_update(d);
    if (may_be_replica(c)
            ? !replica_tag(d->shares)
            : !instant_reached(node_now(), d->shares->port_settles))
        return 0;
    return redis_share_node(c) == d->l->node->id ? current_tag(d->shares)
                                                 : replica_tag(d->shares);
}

bool redis_share_is_current(struct redis *d, unsigned tag)
{
    redis_share_update(d);
    return tag == home_tag(d->shares) || tag == current_tag(d->shares) ||
           tag == replica_tag(d->shares);
}

bool redis_share_serves_as_replica(const struct redis_client *c,
                                   const struct redis_command *what,
                                   uint16_t slot)
{
    const struct loop *l = c->door->l;
    const struct map_node *m = map_node_find(shard_map(l->shard), l->node->id);

    return m && m->state == NODE_SERVING &&
           ((slot == REDIS_SPARE_SLOT && !shares_of(c->door)->is_master) ||
            (!(what->flags & REDIS_WRITE) && redis_share_node(c) != m->id));
}

uint32_t redis_share_settled_leader(struct redis *d, uint16_t slot)
{
    uint32_t id = shard_map(d->l->shard)->owner[slot];
    const struct share_group *g = group_of(shares_of(d), id);

    return g->observed == hash_pair(g->ownership, g->home) &&
                   shard_leader_node(d->l->shard, id) == g->home &&
                   instant_since(node_now(), g->changed).ms >= SHARE_LEADER_MS
               ? g->home
               : 0;
}

uint64_t redis_share_ownership(struct redis *d, uint32_t group)
{
    return group_of(shares_of(d), group)->ownership;
}
