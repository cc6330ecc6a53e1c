/* share.c - see share.h. */
#include "node/front/redis/admin/share.h"

#include "node/front/redis/admin/cluster.h"
#include "node/front/redis/call.h"
#include "proto/op/scan.h"
#include "proto/slot.h"
#include "proto/slot_set.h"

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
    struct slot_set was_here; /* this node has been their master */
    uint64_t mastered;  /* ownership hash of those whose master it is now */
    bool has_lost;      /* a slot in `was_here` has another master */
    instant homes_settle, stand_ins_settle;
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

static bool is_master(struct redis_shares *s, const struct cluster_map *map,
                      uint32_t node)
{
    for (unsigned i = 1; i < map->n_groups; i++)
        if (group_of(s, map->groups[i].id)->master == node)
            return true;
    return false;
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

/* Records changes of the masters. This goes by slot, because a slot also leaves
 * this node when it moves to a new group. */
static void observe_masters(struct redis_shares *s, const struct loop *l,
                            bool forming)
{
    const struct cluster_map *map = shard_map(l->shard);
    uint64_t mastered = 0;

    for (unsigned i = 1; i < map->n_groups; i++) {
        struct share_group *g = group_of(s, map->groups[i].id);
        uint64_t observed = hash_pair(g->ownership, g->master);
        if (g->observed != observed)
            g->changed = node_now();
        g->observed = observed;
        if (g->master == l->node->id)
            mastered ^= g->ownership;
    }
    if (forming || mastered == s->mastered)
        return;
    s->mastered = mastered;
    s->has_lost = false;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        if (group_of(s, map->owner[slot])->master == l->node->id)
            slot_set_add(&s->was_here, (uint16_t)slot);
        else
            s->has_lost |= slot_set_has(&s->was_here, (uint16_t)slot);
    }
}

void redis_share_update(struct redis *d)
{
    const struct cluster_map *map;
    struct redis_shares *s;
    bool forming;

    if (!d->l->shard)
        return;
    map = shard_map(d->l->shard);
    s = shares_of(d);
    forming = is_forming(s, d->l->shard);
    s->displaced = 0;
    for (unsigned i = 1; i < map->n_groups; i++) {
        struct share_group *g = group_of(s, map->groups[i].id);
        g->master = g->home && g->ownership
                        ? redis_master_of(d->l, &map->groups[i])
                        : 0;
    }
    observe_masters(s, d->l, forming);
    for (unsigned i = 1; i < map->n_groups; i++) {
        struct share_group *g = group_of(s, map->groups[i].id);
        if (g->stand_in && g->stand_in != g->master) {
            s->stand_ins_settle = instant_add(node_now(), MS(SHARE_SETTLE_MS));
            g->stand_in = 0;
        }
        if (!g->master || g->master == g->home)
            continue;
        if (!forming && !g->stand_in && !is_master(s, map, g->home))
            g->stand_in = g->master;
        if (g->stand_in || g->master == d->l->node->id)
            s->displaced ^= hash_pair(g->ownership, g->master);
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

/* Returns true if this node had no slots at the last update. */
static bool is_replica(struct redis *d)
{
    return !is_master(shares_of(d), shard_map(d->l->shard), d->l->node->id);
}

bool redis_share_is_everything(const struct redis_client *c)
{
    const struct loop *l = c->door->l;
    const struct cluster_map *map = shard_map(l->shard);
    unsigned masters = 0, replicas = 0;
    uint32_t last = 0;

    if (!c->readonly || !is_replica(c->door))
        return false;
    for (unsigned i = 0; i < map->n_nodes; i++) {
        const struct map_node *m = &map->nodes[i];
        if (is_master(c->door->shares, map, m->id)) {
            masters++;
        } else if (m->redis_address[0] && m->state == NODE_SERVING &&
                   !m->silent_since && !m->lost) {
            replicas++;
            last = m->id;
        }
    }
    /* Clients take the replica with REDIS_SPARE_SLOT for a master. */
    return last == l->node->id && (masters > 1 || replicas > 1);
}

unsigned redis_share_tag(const struct redis_client *c)
{
    struct redis *d = c->door;

    if (!redis_lists_share(c) ||
        !instant_reached(node_now(), c->stale_map_until))
        return 0;
    redis_share_update(d);
    return redis_share_is_everything(c) ? 0 : current_tag(d->shares);
}

bool redis_share_is_current(struct redis *d, unsigned tag)
{
    redis_share_update(d);
    return tag == home_tag(d->shares) || tag == current_tag(d->shares);
}

unsigned redis_share_scan_tag(const struct redis_client *c)
{
    static const char lettuce[] = "Lettuce";
    unsigned tag = redis_share_tag(c);
    bool is_lettuce =
        c->lib_name && !strncmp(c->lib_name, lettuce, sizeof lettuce - 1);

    return tag && is_lettuce && is_replica(c->door) ? 0 : tag;
}

bool redis_share_serves_as_replica(const struct redis_client *c,
                                   const struct redis_command *what,
                                   uint16_t slot)
{
    const struct loop *l = c->door->l;
    const struct map_node *self;

    if (slot != REDIS_SPARE_SLOT && what->flags & REDIS_WRITE)
        return false;
    self = map_node_find(shard_map(l->shard), l->node->id);
    return self && self->state == NODE_SERVING && is_replica(c->door);
}

static bool take_first(void *arg, uint32_t place, unsigned use)
{
    (void)use;
    *(uint32_t *)arg = place;
    return false;
}

void redis_share_note_key(struct redis_client *c,
                          const struct redis_command *what,
                          const struct redis_args *a)
{
    const struct loop *l = c->door->l;
    struct redis_shares *s = c->door->shares;
    const struct share_group *g;
    uint32_t first = 0;
    uint16_t slot;

    if (!s || !s->has_lost || !l->shard || !redis_is_clustered(c) || a->n < 2)
        return;
    redis_each_key(what, a, &c->door->words, take_first, &first);
    if (!first)
        return;
    slot = slot_of(redis_arg(a, first));
    g = group_of(s, shard_map(l->shard)->owner[slot]);
    if ((c->readonly || slot == REDIS_SPARE_SLOT) &&
        redis_share_serves_as_replica(c, what, slot))
        return;
    if (slot_set_has(&s->was_here, slot) && g->master != l->node->id &&
        g->home != l->node->id)
        c->stale_map_until = instant_add(node_now(), MS(SHARE_SETTLE_MS));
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
