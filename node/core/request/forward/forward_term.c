/* forward_term.c - see forward_term.h. */
#include "node/core/request/forward/forward_term.h"

#include "node/core/shard_state.h"
#include "proto/base/planted.h"

/* Returns true if the leader may skip the ReadIndex round for this request when
 * the voter that forwarded it confirms the leader's term. Backups, watches and
 * blocked clients always need the round. */
static bool may_skip_round(const struct routed *q)
{
    enum op op = routed_op(q);

    return op == OP_GET || op == OP_LOOK || op == OP_SCAN || op == OP_EVAL;
}

struct replica_term forward_term_for(const struct shard *s,
                                     const struct peer *to,
                                     const struct routed *q)
{
    struct replica_term own = {0};
    const struct replica *r;

    if (!may_skip_round(q) || to->node == s->o.node || s->rejoin.waits)
        return own;
    r = shard_find(s, q->group);
    if (r)
        own = replica_confirming_term(s, r);
    else if (s->o.terms)
        own = term_table_get(s->o.terms, s->o.shards, q->group);
    if (PLANTED(FORWARD_TERM_CACHED) && shard_place_of(s, q->group) != NO_PLACE)
        own.term = s->hints[shard_place_of(s, q->group)].term;
    return own;
}

bool forward_term_confirms(const struct shard *s, const struct replica *r,
                           const struct routed *q)
{
    const struct replica_term *f = &q->forwarder;
    const struct members *m;

    /* The term must come from another replica of this group, on the forwarding
     * node. It may be another group's if the two nodes disagree about the
     * slot's owner. */
    if (!f->replica || !may_skip_round(q) || f->group != r->group ||
        f->replica == r->id || f->term != group_term(r->raft) ||
        shard_node_of(s, r->group, f->replica) != (uint32_t)q->from.conn)
        return false;
    m = group_members(r->raft);
    return (members_quorum(m) == 2 || PLANTED(FORWARD_OF_FIVE)) &&
           members_is_voter(m, r->id) &&
           (members_is_voter(m, f->replica) || PLANTED(FORWARD_BY_LEARNER));
}
