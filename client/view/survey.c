/* survey.c - see survey.h. */
#include "client/view/survey.h"

#include <stdio.h>
#include <stdlib.h>

#include "proto/codec/codec.h"

void survey_read(struct survey *s, struct survey_node *n, struct slice reply)
{
    struct status_reply m;

    if (status_reply_decode(reply, &s->arena, &m) || m.status || !m.has_node) {
        snprintf(n->trouble, sizeof n->trouble, "unreadable status");
        return;
    }
    n->answered = true;
    n->status = m.node;
}

void survey_release(struct survey *s)
{
    map_free(s->map);
    free(s->leaders);
    free(s->nodes);
    free(s->entries);
    arena_release(&s->arena);
    *s = (struct survey){0};
}

/* ---- groups ---- */

const struct replica_status *survey_replica(const struct survey *s,
                                            uint32_t node, uint32_t group)
{
    for (unsigned i = 0; i < s->n_nodes; i++) {
        const struct node_status *n = &s->nodes[i].status;
        if (!s->nodes[i].answered || n->node != node)
            continue;
        for (unsigned k = 0; k < n->n_replicas; k++)
            if (n->replicas[k].group == group)
                return &n->replicas[k];
    }
    return NULL;
}

struct survey_group survey_group(const struct survey *s, unsigned index)
{
    const struct map_group *g = &s->map->groups[index];
    struct survey_group out = {.applied_min = UINT64_MAX};

    for (unsigned i = 0; i < g->n_replicas; i++) {
        uint32_t node = g->replicas[i].node;
        const struct replica_status *r = survey_replica(s, node, g->id);
        bool leads;
        if (!r)
            continue;
        leads = slice_equal(r->role, slice_str("leader"));
        out.replicas_up += leads ||
                           slice_equal(r->role, slice_str("follower")) ||
                           slice_equal(r->role, slice_str("candidate"));
        out.applied_min = MIN_OF(out.applied_min, r->applied_index);
        out.bytes = MAX_OF(out.bytes, r->store_bytes);
        out.keys = MAX_OF(out.keys, r->keys_estimate);
        /* If two replicas claim to lead, the higher term wins. */
        if (leads && r->term >= out.term) {
            out.leader = node;
            out.term = r->term;
            out.commit = r->commit_index;
            out.last = r->last_index;
            out.lag = r->lag_max;
            out.lag_known = r->lag_known;
        }
    }
    if (out.applied_min == UINT64_MAX)
        out.applied_min = 0;
    return out;
}
