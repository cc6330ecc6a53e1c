/* map_sync.c - see map_sync.h. */
#include "node/core/jobs/map_sync.h"

#include "node/core/jobs/jobs.h"
#include "node/core/shard_state.h"
#include "proto/base/sorted.h"

static uint64_t newest_epoch(const struct shard *s)
{
    return MAX_OF(s->map->epoch, s->jobs->map_sync.received);
}

static bool is_source(const struct shard *s, const struct peer *p)
{
    return !s->o.shard && !p->shard && p->map_epoch > newest_epoch(s) &&
           p->up[CHANNEL_CONTROL] && p->up[CHANNEL_BULK];
}

/* Takes the nodes in turns, and a suspected one only if there is no other. */
static struct peer *pick_source(struct shard *s, uint32_t last)
{
    unsigned first = SORTED_PLACE(s->peers, s->n_peers, node, last + 1);
    struct peer *best = NULL;

    for (unsigned i = 0; i < s->n_peers; i++) {
        struct peer *p = &s->peers[(first + i) % s->n_peers];
        if (is_source(s, p) && !detector_suspects(p))
            return p;
        if (is_source(s, p) && !best)
            best = p;
    }
    return best;
}

static duration twice(duration d)
{
    return MS(MIN_OF(2 * d.ms, (uint64_t)MAP_SYNC_WAIT_MAX_MS));
}

void map_sync_turn(struct shard *s)
{
    struct map_sync *f = &s->jobs->map_sync;
    const bool answered = f->wanted && f->wanted <= newest_epoch(s);
    struct peer *p;
    bool late;

    if (!answered && !instant_reached(s->now, f->next))
        return;
    late = f->wanted && !answered;
    if (late)
        f->timeout = twice(f->timeout);
    f->wanted = 0;
    f->next = INSTANT_NEVER;
    p = pick_source(s, f->node);
    if (!p)
        return;
    peers_tell(p, ITEM_MAP_ASK, slice_of(NULL, 0));
    f->node = p->node;
    f->wanted = p->map_epoch;
    f->retried = late;
    f->asked_at = s->now;
    f->timeout.ms = MAX_OF(f->timeout.ms, (uint64_t)MAP_SYNC_WAIT_MIN_MS);
    f->next = instant_add(s->now, f->timeout);
}

void map_sync_on_gossip(struct shard *s, const struct peer *p)
{
    struct map_sync *f = &s->jobs->map_sync;

    if (is_source(s, p) && !f->wanted)
        f->next = s->now;
}

void map_sync_on_link(struct shard *s, const struct event *e)
{
    struct map_sync *f = &s->jobs->map_sync;

    if (e->type != EVENT_PEER_TRIED && e->peer.node == f->node)
        f->wanted = 0;
    if (!f->wanted)
        f->next = s->now;
}

void map_sync_on_ask(struct shard *s, struct peer *p)
{
    struct buf *out = peers_out(p, CHANNEL_BULK);
    const size_t begun = item_begin(out, ITEM_MAP_DATA);

    map_encode(s->map, out);
    item_end(out, begun);
}

bool map_sync_on_data(struct shard *s, const struct peer *p, struct slice body,
                      struct effects *fx)
{
    struct map_sync *f = &s->jobs->map_sync;
    struct cluster_map *map;
    struct effect *e;

    if (map_decode(body, &map) != STATUS_OK)
        return false;
    /* After a retry, it is unknown which request this answers. */
    if (p->node == f->node && !f->retried)
        f->timeout.ms = MAX_OF(twice(instant_since(s->now, f->asked_at)).ms,
                               f->timeout.ms / 2);
    if (map->epoch <= newest_epoch(s) ||
        memcmp(map->cluster, s->map->cluster, ID_BYTES) != 0) {
        map_free(map);
        return true;
    }
    f->received = map->epoch;
    e = effects_add(fx, EFFECT_MAP_SAVE, 0);
    e->map_save.map = map;
    e->map_save.give = true;
    return true;
}
