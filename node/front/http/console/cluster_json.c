/* cluster_json.c - see cluster_json.h. */
#include "node/front/http/console/cluster_json.h"

#include "client/view/group_slots.h"
#include "client/view/node_load.h"
#include "client/view/plan.h"
#include "client/view/status.h"
#include "node/core/control/plan/balance.h"
#include "proto/codec/relay.h"
#include "proto/map/map_move.h"

static void set_if_known(json_t *j, const char *name, uint64_t v)
{
    if (v)
        json_object_set_new(j, name, json_u64(v));
}

/* ---- nodes ---- */

static const char *membership_of(const struct survey_node *n)
{
    return !n->in_map                          ? "none"
           : status_is_foreign(n)              ? "foreign"
           : n->in_map->lost                   ? "lost"
           : n->in_map->state == NODE_DRAINING ? "drained"
           : n->in_map->state == NODE_LEAVING  ? "leaving"
                                               : "serving";
}

static json_t *queue_json(struct activity_queue q)
{
    return json_pack("{sI sI}", "waiting", (json_int_t)q.waiting, "longest_ms",
                     (json_int_t)q.longest_ms);
}

static void extend_node(json_t *j, const struct sample *before,
                        const struct sample *now, unsigned i)
{
    const struct survey_node *n = &now->survey.nodes[i];
    const struct node_activity *a = &now->activity.nodes[i];
    struct node_load load;
    uint64_t stored = 0;

    json_set_bytes(j, "zone", slice_str(n->in_map ? n->in_map->zone : ""));
    json_object_set_new(j, "membership", json_string(membership_of(n)));
    set_if_known(j, "replaced_by", n->in_map ? n->in_map->heir : 0);
    if (!n->answered && now->nodes[i].heard_ms)
        set_if_known(j, "silent_ms", now->began_ms - now->nodes[i].heard_ms);
    if (!n->answered)
        return;
    for (unsigned k = 0; k < n->status.n_replicas; k++)
        stored += n->status.replicas[k].store_bytes;
    json_object_set_new(j, "store_bytes", json_u64(stored));
    if (!n->in_map || a->status != STATUS_OK)
        return;
    node_load_set_json(j, &before->activity, a);
    /* Replace the rounded CPU figure with the exact value. */
    if (node_load_of(&before->activity, a, &load))
        json_object_set_new(j, "cpu_percent", json_real(load.cpu_percent));
    set_if_known(j, "disk_free_bytes", a->activity.disk_free_bytes);
    set_if_known(j, "certificate_expires_ms",
                 a->activity.certificate_expires_ms);
    json_object_set_new(j, "queues", json_pack(
        "{so so so}", "reads", queue_json(a->activity.read_queue),
        "writes", queue_json(a->activity.write_queue),
        "scripts", queue_json(a->activity.script_queue)));
}

/* ---- groups ---- */

/* Returns the replica's lag in entries. Nodes report at different moments, so
 * the difference between their logs is capped at the lag that the leader
 * reports. */
static uint64_t lag_of(const struct survey_group *g,
                       const struct replica_status *r)
{
    uint64_t missing = g->last - MIN_OF(r->last_index, g->last);

    return (g->lag_known ? MIN_OF(missing, g->lag) : missing) + r->last_index -
           MIN_OF(r->applied_index, r->last_index);
}

static json_t *member_json(const struct survey_group *g,
                           const struct map_replica *m,
                           const struct replica_status *r)
{
    json_t *j = json_pack("{si ss}", "node", (int)m->node, "state",
                          m->state == REPLICA_CREATING  ? "creating"
                          : m->state == REPLICA_LEAVING ? "leaving"
                                                        : "active");

    json_set_bytes(j, "role", r ? r->role : slice_str("unreachable"));
    if (r)
        json_object_set_new(j, "lag", json_u64(lag_of(g, r)));
    if (r && r->install_of) {
        json_object_set_new(j, "install_bytes", json_u64(r->install_bytes));
        json_object_set_new(j, "install_of", json_u64(r->install_of));
    }
    return j;
}

static void extend_group(json_t *j, const struct survey *s, unsigned index)
{
    const struct map_group *g = &s->map->groups[index];
    const struct survey_group v = survey_group(s, index);
    const struct map_replica *preferred = balance_preferred(g);
    json_t *members = json_array();

    for (const struct map_replica *m = g->replicas;
         m < g->replicas + g->n_replicas; m++)
        json_array_append_new(
            members, member_json(&v, m, survey_replica(s, m->node, g->id)));
    json_object_set_new(j, "healthy",
                        json_boolean(status_group_is_healthy(s, index)));
    json_object_set_new(j, "state",
                        json_string(g->state == GROUP_BORN      ? "new"
                                    : g->state == GROUP_LEAVING ? "leaving"
                                                                : "serving"));
    json_object_set_new(j, "members", members);
    json_object_set_new(j, "wanted", json_integer(balance_wanted(s->map, g)));
    json_object_set_new(j, "preferred",
                        json_integer(preferred ? preferred->node : 0));
    if (preferred == g->replicas && g->leader_reason != LEADER_ON_REQUEST)
        json_object_set_new(j, "preferred_for", json_string(
            balance_follows(g) ? "clients" : "balance"));
}

/* ---- moves ---- */

static json_t *move_json(const struct sample *now, const struct map_move *m)
{
    unsigned count = slot_set_count(&m->slots);
    bool queued = map_move_of(now->survey.map, m->from) != m;
    json_t *j;

    j = json_pack("{sI si si si ss so}", "move", (json_int_t)m->id,
                  "from", (int)m->from, "to", (int)m->to, "slots", (int)count,
                  "state", m->taken       ? "finishing"
                           : m->cancelled ? "cancelled"
                           : queued       ? "waiting"
                                          : "copying",
                  "bytes_estimate",
                  json_u64(group_slots_bytes(
                      &now->survey, m->taken ? m->to : m->from, count)));
    for (unsigned i = 0; i < now->plan.n; i++)
        if (now->plan.lines[i].move == m->id)
            plan_progress_json(&now->plan.lines[i], j);
    return j;
}

json_t *cluster_json(const struct sample *before, const struct sample *now)
{
    const struct survey *s = &now->survey;
    json_t *j = status_json(s, false), *moves = json_array();
    json_t *nodes = json_object_get(j, "nodes");
    json_t *groups = json_object_get(j, "groups");

    for (unsigned i = 0; i < s->n_nodes; i++)
        extend_node(json_array_get(nodes, i), before, now, i);
    for (unsigned i = 0; s->map && i < s->map->n_groups; i++)
        extend_group(json_array_get(groups, i), s, i);
    for (unsigned i = 0; s->map && i < s->map->n_moves; i++)
        json_array_append_new(moves, move_json(now, &s->map->moves[i]));
    if (s->map && s->map->restoring)
        json_object_set_new(j, "restoring", json_true());
    json_object_set_new(j, "self", json_integer(now->self));
    json_object_set_new(j, "time_ms", json_u64(now->wall_ms));
    json_object_set_new(j, "moves", moves);
    json_object_set_new(j, "plan",
                        now->has_plan ? plan_json(&now->plan) : json_null());
    return j;
}
