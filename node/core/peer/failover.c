/* failover.c - see failover.h. */
#include "node/core/peer/failover.h"

#include "node/core/jobs/fitness/fitness.h"
#include "node/core/peer/lease.h"
#include "node/core/shard_state.h"
#include "proto/base/planted.h"

static bool has_failed(const struct shard *s, const struct peer *p)
{
    return !p->up[CHANNEL_CONTROL] || fitness_has_resigned(s, p->node) ||
           (detector_suspects_node(s, p->node) && !detector_is_erratic(s, p) &&
            !detector_expects_stalls(s));
}

void failover_review(struct shard *s)
{
    for (unsigned i = 0; i < s->n_replicas; i++) {
        struct replica *r = s->replicas[i];
        const struct peer *p;

        if (!replica_takes_part(s, r) || r->role != GROUP_FOLLOWER ||
            !r->leader)
            continue;
        p = peers_with(s, shard_node_of(s, r->group, r->leader), r->group);
        if (!p || !has_failed(s, p) || PLANTED(ELECTION_WAITS)) {
            group_trust(r->raft);
            continue;
        }
        lease_enforce(s, r);
        group_suspect(r->raft, s->now);
        r->deadline = group_deadline(r->raft);
        shard_wake_by(&s->next_deadline, r->deadline);
    }
}
