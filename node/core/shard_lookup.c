/* shard_lookup.c - see shard_lookup.h. */
#include "node/core/shard_state.h"

#include <stdlib.h>

#include "proto/base/planted.h"

struct replica *shard_find(const struct shard *s, uint32_t group)
{
    struct replica *near = s->near[group % NEAR_GROUPS];
    unsigned lo = 0, hi = s->n_replicas;

    if (near && near->group == group)
        return near;
    while (lo < hi) {
        unsigned mid = lo + (hi - lo) / 2;
        if (s->replicas[mid]->group < group)
            lo = mid + 1;
        else
            hi = mid;
    }
    return lo < s->n_replicas && s->replicas[lo]->group == group
               ? s->replicas[lo]
               : NULL;
}

static int place_in(const struct cluster_map *map, uint32_t group)
{
    const struct map_group *g = map_group_find(map, group);

    return g ? (int)(g - map->groups) : NO_PLACE;
}

int shard_place_of(const struct shard *s, uint32_t group)
{
    return place_in(s->map, group);
}

void shard_hint(struct shard *s, uint32_t group, uint32_t node, uint64_t term)
{
    int place = shard_place_of(s, group);

    if (place != NO_PLACE && term >= s->hints[place].term)
        shard_hint_set(s, place, node, term);
}

void shard_hint_set(struct shard *s, int place, uint32_t node, uint64_t term)
{
    struct leader_hint *h = &s->hints[place];

    if (h->node == node && h->term == term)
        return;
    /* Only a new term counts as a leader change, which prompts retries. Within
     * a term, two nodes may keep redirecting to each other. */
    s->leader_changes += h->term != term;
    s->next_follow = h->changed = s->now;
    h->node = node;
    h->term = term;
}

duration shard_leader_age(const struct shard *s, uint32_t group)
{
    int place = shard_place_of(s, group);

    return place == NO_PLACE ? MS(UINT64_MAX)
                             : instant_since(s->now, s->hints[place].changed);
}

uint32_t shard_leader_changes(const struct shard *s)
{
    return s->leader_changes;
}

void shard_hints_follow(struct shard *s, const struct cluster_map *before)
{
    struct leader_hint *old = xcalloc(before->n_groups, sizeof *old);

    memcpy(old, s->hints, before->n_groups * sizeof *old);
    for (unsigned i = 0; i < s->map->n_groups; i++) {
        int place = place_in(before, s->map->groups[i].id);
        s->hints[i] = place == NO_PLACE ? (struct leader_hint){0} : old[place];
    }
    free(old);
}

uint32_t shard_node_of(const struct shard *s, uint32_t group,
                       uint64_t replica)
{
    const struct map_group *g = map_group_find(s->map, group);
    const struct map_replica *m = g ? map_replica_find(g, replica) : NULL;

    return m ? m->node : 0;
}

uint32_t replica_leader_node(const struct shard *s, const struct replica *r)
{
    return r->leader ? shard_node_of(s, r->group, r->leader) : 0;
}

uint32_t shard_leader_node(const struct shard *s, uint32_t group)
{
    const struct replica *r = shard_find(s, group);
    uint32_t node = r ? replica_leader_node(s, r) : 0;

    int place = node ? NO_PLACE : shard_place_of(s, group);

    return place == NO_PLACE ? node : s->hints[place].node;
}

bool shard_leads(const struct shard *s, uint32_t group)
{
    const struct replica *r = shard_find(s, group);

    return r && r->role == GROUP_LEADER;
}

void shard_mark(struct shard *s, struct replica *r)
{
    if (r->dirty)
        return;
    r->dirty = true;
    r->dirty_next = s->dirty;
    s->dirty = r;
}

void shard_unquiesce(struct shard *s)
{
    s->series++;
    s->stirred = s->now;
}

bool shard_level_serves(const struct shard *s)
{
    return s->map->level >= SERVING_LEVEL_MIN;
}

bool replica_takes_part(const struct shard *s, const struct replica *r)
{
    return r->raft && !r->sealed && !s->rejoin.waits &&
           (!r->group || shard_level_serves(s));
}

struct replica_term replica_confirming_term(const struct shard *s,
                                            const struct replica *r)
{
    if (replica_takes_part(s, r) &&
        (group_confirms(r->raft, group_term(r->raft)) ||
         PLANTED(FORWARD_BY_FORGETFUL)))
        return (struct replica_term){r->group, r->id, group_term(r->raft)};
    return (struct replica_term){.group = r->group};
}

void replica_publish_term(const struct shard *s, const struct replica *r)
{
    if (PLANTED(TERM_PUBLISHED_LATE) && replica_takes_part(s, r) && !r->leader)
        return;
    if (s->o.terms)
        term_table_put(s->o.terms, s->o.shards, replica_confirming_term(s, r));
}
