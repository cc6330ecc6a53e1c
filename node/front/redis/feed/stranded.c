/* stranded.c - see stranded.h. */
#include "node/front/redis/feed/stranded.h"

#include "node/core/vitals.h"
#include "node/front/redis/sentinel/sentinel.h"
#include "proto/base/log.h"

bool redis_gets_notifications(const struct redis_client *c)
{
    const struct subscription *s;

    for (enum space space = 0; space < SPACES; space++)
        LIST_FOREACH(s, &c->subscriber.to[space], in_subscriber)
            if (s->channel->of_keys)
                return true;
    return false;
}

void redis_stranded_close(struct redis *d, bool of_keys)
{
    for (uint32_t i = 0; i < d->n_clients; i++) {
        struct redis_client *c = d->clients[i];
        if (c->conn && !redis_is_sentinel(c) && c->subscriber.all &&
            (!of_keys || redis_gets_notifications(c)))
            redis_pipeline_close(c);
    }
    redis_hurry(d);
}

void redis_stranded_tick(struct redis *d)
{
    const struct loop *l = d->l;
    struct peer_vitals peers[NODE_COUNT_MAX];
    bool lost_before = d->reach.lost_any;

    if (!l->shard || l->ticks % REDIS_TICKS)
        return;
    reach_step(&d->reach, shard_map(l->shard), l->node->id, peers,
               vitals_peers(l->shard, peers));
    if (!d->reach.lost_any)
        return;
    if (!lost_before && !l->index)
        log_warn("groups_out_of_reach", "groups=%u effect=\"%s\"", d->reach.n,
                 "subscribers that need them are disconnected");
    if (redis_strands_subscribers(d, true))
        redis_stranded_close(d, !d->reach.lost_all);
}
