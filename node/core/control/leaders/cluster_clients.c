/* cluster_clients.c - see cluster_clients.h. */
#include "node/core/control/leaders/cluster_clients.h"

#include "node/core/control/plan/balance.h"
#include "node/core/jobs/jobs.h"
#include "node/core/shard_state.h"
#include "proto/base/log.h"

enum {
    /* A cluster client is forwarded too while its slot map is outdated. It is
     * no longer plain after so many requests in a row to the right node. */
    PLAIN_REQUESTS = 64,
    /* The least that tells which kind of client prevails. */
    SAMPLE_MS = 5000,
    SAMPLE_REQUESTS = 50,
    ANNOUNCE_MS = 10000,
};

bool cluster_clients_count(struct cluster_clients *k, uint8_t *plain,
                           bool forwarded)
{
    if (forwarded)
        *plain = PLAIN_REQUESTS;
    else if (*plain && !k->followed)
        --*plain;
    k->plain += *plain != 0;
    k->others += *plain == 0;
    return !k->assumed;
}

void cluster_clients_on_read(struct shard *s)
{
    s->jobs->slot_map_read_until =
        instant_add(s->now, MS(CLUSTER_CLIENTS_MEMORY_MS));
}

/* Tells all event loops of all nodes, unless one has just done so. */
static void announce_read(struct shard *s)
{
    if (s->jobs->slot_map_read_until.ms + ANNOUNCE_MS >
        s->now.ms + CLUSTER_CLIENTS_MEMORY_MS)
        return;
    cluster_clients_on_read(s);
    for (unsigned i = 0; i < s->n_peers; i++)
        peers_tell(&s->peers[i], ITEM_SLOT_MAP_READ, slice_str(""));
}

static bool is_followed(const struct shard *s)
{
    for (unsigned i = 1; i < s->map->n_groups; i++)
        if (balance_follows(&s->map->groups[i]) &&
            s->map->groups[i].replicas[0].node == s->o.node)
            return true;
    return false;
}

void cluster_clients_review(struct cluster_clients *k, struct shard *s)
{
    const bool assumed = k->assumed;

    if (k->map_read)
        announce_read(s);
    k->map_read = false;
    if (!k->followed || (instant_since(s->now, k->since).ms >= SAMPLE_MS &&
                         k->plain + k->others >= SAMPLE_REQUESTS)) {
        k->assumed |= k->followed && k->others > k->plain;
        k->plain = k->others = 0;
        k->since = s->now;
    }
    k->assumed &= !instant_reached(s->now, s->jobs->slot_map_read_until);
    k->followed = is_followed(s);
    if (k->assumed != assumed)
        log_info("cluster_clients", "assumed=%d", k->assumed);
}
