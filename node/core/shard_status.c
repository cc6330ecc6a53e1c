/* shard_status.c - what a shard says of itself, for status and for doors. */
#include "node/core/jobs/recover.h"
#include "node/core/jobs/verify.h"
#include "node/core/shard_state.h"
#include "node/core/watch/watches.h"

const struct cluster_map *shard_map(const struct shard *s)
{
    return s->map;
}

void shard_take_waits(struct shard *s, struct shard_waits *out)
{
    *out = s->waits;
    s->waits = (struct shard_waits){0};
    for (unsigned i = 0; i < s->n_replicas; i++) {
        const struct group *g = s->replicas[i]->raft;
        if (g)
            out->urgency = MAX_OF(out->urgency, group_snapshot_urgency(g));
    }
}

uint64_t shard_requests(const struct shard *s)
{
    return s->requests;
}

static const char *role_name(const struct replica *r)
{
    switch (r->mode) {
    case REPLICA_INSTALLING:
        return "installing";
    case REPLICA_QUARANTINED:
        return "quarantined";
    case REPLICA_LOST:
        return "lost";
    case REPLICA_FAILED:
        return "failed";
    case REPLICA_REFUSED:
        return "refused";
    case REPLICA_DROPPED:
        return "leaving";
    case REPLICA_SERVING:
        break;
    }
    if (r->sealed)
        return "sealed";
    if (!group_whole(r->raft))
        return "rebuilding";
    if (r->role == GROUP_FOLLOWER && !group_is_voter(r->raft, r->id))
        return "learner";
    return r->role == GROUP_LEADER      ? "leader"
           : r->role == GROUP_CANDIDATE ? "candidate"
           : r->role == GROUP_STARTING  ? "starting"
                                        : "follower";
}

/* What the slowest voter lacks. A new leader knows that of none, nor ever of
 * one that is down: whoever has confirmed nothing to it may have everything. */
static void add_lag(const struct replica *r, struct replica_status *s)
{
    const struct members *m = group_members(r->raft);
    uint64_t last = group_last(r->raft), match;

    s->lag_known = r->role == GROUP_LEADER;
    for (unsigned i = 0; s->lag_known && i < m->n; i++) {
        if (m->v[i].replica == r->id || m->v[i].role != MEMBER_VOTER)
            continue;
        match = group_match(r->raft, m->v[i].replica);
        s->lag_max = MAX_OF(s->lag_max, last - match);
        s->lag_known = match != 0;
    }
}

/* What would be left if the others were lost for ever. */
static void add_remains(const struct replica *r, struct replica_status *s)
{
    const struct members *m = group_members(r->raft);
    const struct group_entry *last = group_entry_at(r->raft, s->last_index);

    s->last_term = last ? last->term : r->applied_term;
    s->clock_ms = r->applied_clock_ms;
    for (unsigned i = 0; i < m->n && s->n_voters < REPLICA_ROWS_MAX; i++)
        if (m->v[i].role == MEMBER_VOTER)
            s->voters[s->n_voters++] = m->v[i].replica;
}

/* What is written, not what was asked for: who looks twice sees how fast it
 * is. Files that came with an earlier install count, too. */
static void add_install(const struct snapshot_receive *in,
                        struct replica_status *s)
{
    for (unsigned i = 0; i < in->n_files; i++) {
        const struct snapshot_file *f = &in->files[i];
        s->install_of += f->size;
        s->install_bytes += i < in->file || f->here ? f->size
                            : i == in->file         ? in->offset
                                                    : 0;
    }
    for (unsigned i = 0; i < SNAPSHOT_WINDOW; i++)
        if (in->pieces[i].state != PIECE_FREE)
            s->install_bytes -= in->pieces[i].size;
}

static void add_stopped(const struct replica *r, struct replica_status *s)
{
    s->last_index = r->remains.last_index;
    s->last_term = r->remains.last_term;
    s->applied_index = r->remains.applied;
    s->clock_ms = r->applied_clock_ms;
    s->last_clock_ms = r->remains.last_clock_ms;
    s->entries_lost = r->remains.entries_lost;
}

unsigned shard_replicas(const struct shard *s, struct replica_status *out,
                        unsigned max)
{
    unsigned n = 0;

    for (; n < s->n_replicas && n < max; n++) {
        const struct replica *r = s->replicas[n];
        out[n] = (struct replica_status){
            .group = r->group,
            .replica = r->id,
            .role = slice_str(role_name(r)),
            .term = r->term,
            .leader = replica_leader_node(s, r),
            .commit_index = r->committed,
            .applied_index = r->applied,
            .flushed_index = r->flushed,
            .inspection = inspect_state(r),
        };
        if (r->remains.last_term)
            add_stopped(r, &out[n]);
        if (!r->raft)
            continue;
        out[n].last_index = group_last(r->raft);
        out[n].durable_index = group_durable(r->raft);
        out[n].first_index = group_first(r->raft);
        add_lag(r, &out[n]);
        add_install(&r->receive, &out[n]);
        add_remains(r, &out[n]);
        if (r->role == GROUP_LEADER && recover_waits(s, r))
            out[n].role = slice_str("recovering");
    }
    return n;
}

void shard_add_memory(const struct shard *s, struct node_memory *sum)
{
    sum->entry_cache += s->tail_budget.bytes;
    sum->watches += s->watches->bytes;
    for (unsigned i = 0; i < s->n_replicas; i++) {
        sum->watches += s->replicas[i]->watched->recent.bytes;
        sum->sessions += s->replicas[i]->machine.sessions.bytes +
                         s->replicas[i]->machine.sessions.inherited_bytes;
    }
}

void shard_claim(const struct shard *s, uint32_t group, struct buf *out)
{
    const struct replica *r = shard_find(s, group);
    struct claim c;

    if (r && recover_claim(s, r, &c))
        claim_encode(&c, out);
}

const char *shard_replica_reason(const struct shard *s, uint32_t group)
{
    const struct replica *r = shard_find(s, group);

    if (!r || !r->raft)
        return r ? r->reason : NULL;
    if (r->trouble[0])
        return r->trouble;
    if (verify_trouble(r))
        return verify_trouble(r);
    if (replica_has_bad_block(r))
        return "its store has a damaged block";
    return verify_has_read_errors(s, r) ? "reads of its store have failed"
                                        : NULL;
}

unsigned shard_peers_up(const struct shard *s, uint32_t *out, unsigned max)
{
    unsigned n = 0;

    for (unsigned i = 0; i < s->n_peers && n < max; i++)
        if (s->peers[i].up[CHANNEL_CONTROL] && s->peers[i].shard == 0 &&
            s->peers[i].node != s->o.node)
            out[n++] = s->peers[i].node;
    return n;
}

bool shard_healthy(const struct shard *s)
{
    for (unsigned i = 0; i < s->map->n_groups; i++) {
        const struct map_group *g = &s->map->groups[i];
        const struct replica *r = shard_find(s, g->id);
        const struct map_replica *row = map_replica_on(g, s->o.node);
        /* One that joins is made when the shell comes to it. */
        if (row && g->id % s->o.shards == s->o.shard &&
            (r ? !r->raft || r->mode != REPLICA_SERVING
               : row->state != REPLICA_CREATING))
            return false;
    }
    return true;
}

unsigned shard_doubts(const struct shard *s)
{
    unsigned n = 0;

    for (unsigned i = 0; i < s->n_replicas; i++)
        n += s->replicas[i]->raft && !group_whole(s->replicas[i]->raft);
    return n;
}
