/* status.c - see status.h. */
#include "client/view/status.h"

#include <stdarg.h>

#include "client/view/history.h"
#include "client/view/locks.h"
#include "client/view/shared_settings.h"
#include "proto/map/map_group.h"
#include "proto/map/map_recover.h"

uint64_t status_other_bytes(const struct node_status *s)
{
    const struct node_memory *m = &s->memory;
    uint64_t counted = m->unflushed + m->block_cache + m->row_caches +
                       m->entry_cache + m->watches + m->sessions;

    return s->resident_bytes - MIN_OF(counted, s->resident_bytes);
}

bool status_is_foreign(const struct survey_node *n)
{
    return n->answered && n->in_map &&
           !slice_equal(n->status.directory,
                        slice_of(n->in_map->directory, ID_BYTES));
}

void status_ignore_foreign(struct survey *s)
{
    for (unsigned i = 0; i < s->n_nodes; i++)
        if (status_is_foreign(&s->nodes[i]))
            s->nodes[i].status.n_replicas = 0;
}

struct slice status_avoids_leading(const struct survey_node *n)
{
    const struct node_health *h = &n->status.health;

    if (!n->answered || slice_equal(h->not_leading, slice_str("not_preferred")))
        return slice_str("");
    return h->not_leading_detail;
}

static PRINTF(2, 3) void note(json_t *notes, const char *format, ...)
{
    char text[600];
    va_list ap;

    va_start(ap, format);
    vsnprintf(text, sizeof text, format, ap);
    va_end(ap);
    json_array_append_new(notes, json_string(text));
}

static void note_node(json_t *notes, const struct survey_node *n)
{
    const struct map_node *m = n->in_map;
    struct slice why = status_avoids_leading(n);

    if (status_is_foreign(n))
        note(notes, "node %u: %s answers at its address: see `coatcheck node "
             "replace --help`", m->id,
             n->status.cluster.size ? "another node" : "a node without data");
    if (m->lost)
        note(notes, "node %u: it was declared lost", m->id);
    else if (m->state == NODE_DRAINING)
        note(notes, "node %u: it is drained and leads no group until "
             "`coatcheck node undrain %u` or its next start", m->id, m->id);
    else if (m->state == NODE_LEAVING)
        note(notes, "node %u: it is being removed: see `coatcheck plan`",
             m->id);
    else if (why.size)
        note(notes, "node %u: it avoids leading because %.*s", m->id,
             (int)why.size, (const char *)why.data);
}

json_t *status_notes(const struct survey *s)
{
    json_t *notes = json_array();

    shared_settings_notes(s, notes);
    if (!s->map)
        return notes;
    if (history_role_note(s->map))
        note(notes, "%s: see `coatcheck standby status`",
             history_role_note(s->map));
    else if (s->map->restoring)
        note(notes, "the cluster serves no clients: it is waiting for "
                    "`coatcheck restore`");
    if (map_is_recovering(s->map))
        note(notes, "a recovery is not finished: run `coatcheck recover "
                    "--force` again");
    if (s->map->paused)
        note(notes, "the cluster is paused: no replica is moved or replaced "
                    "until `coatcheck resume`");
    for (unsigned i = 0; i < s->n_nodes; i++)
        note_node(notes, &s->nodes[i]);
    for (unsigned i = 1; i < s->map->n_groups; i++) {
        const struct map_group *g = &s->map->groups[i];
        if (map_group_is_emptied(g))
            history_linger_notes(s->map, g->id, g->linger_ms, notes);
    }
    return notes;
}

/* Returns true if no replica lags by more than the usual entries in flight.
 * Nodes reply at different times, so only figures from the same node are
 * compared. A leader remembers a replica's progress across that replica's
 * restart, so the replica must also know a leader. */
static bool is_in_step(const struct survey *s, const struct map_group *g,
                       const struct survey_group *v)
{
    enum { IN_STEP_ENTRIES = 256 };

    for (unsigned i = 0; i < g->n_replicas; i++) {
        const struct replica_status *r =
            survey_replica(s, g->replicas[i].node, g->id);
        if (!r || !r->leader || slice_equal(r->role, slice_str("candidate")) ||
            r->last_index > r->applied_index + IN_STEP_ENTRIES)
            return false;
    }
    return v->lag_known && v->lag <= IN_STEP_ENTRIES;
}

bool status_group_is_healthy(const struct survey *s, unsigned index)
{
    const struct map_group *g = &s->map->groups[index];
    struct survey_group v = survey_group(s, index);

    return v.leader && v.replicas_up >= g->n_replicas && is_in_step(s, g, &v);
}

bool status_is_healthy(const struct survey *s)
{
    if (!s->map)
        return false;
    for (unsigned i = 0; i < s->n_nodes; i++)
        if (!s->nodes[i].answered || s->nodes[i].status.health.unready.size ||
            status_is_foreign(&s->nodes[i]))
            return false;
    for (unsigned i = 0; i < s->map->n_groups; i++)
        if (!status_group_is_healthy(s, i))
            return false;
    return true;
}

/* ---- JSON ---- */

static json_t *replica_json(const struct replica_status *r)
{
    json_t *j = json_object();

    json_object_set_new(j, "group", json_integer(r->group));
    json_object_set_new(j, "replica", json_u64(r->replica));
    json_set_bytes(j, "role", r->role);
    json_object_set_new(j, "term", json_u64(r->term));
    json_object_set_new(j, "leader", json_integer(r->leader));
    json_object_set_new(j, "first_index", json_u64(r->first_index));
    json_object_set_new(j, "last_index", json_u64(r->last_index));
    json_object_set_new(j, "commit_index", json_u64(r->commit_index));
    json_object_set_new(j, "applied_index", json_u64(r->applied_index));
    json_object_set_new(j, "durable_index", json_u64(r->durable_index));
    json_object_set_new(j, "flushed_index", json_u64(r->flushed_index));
    json_object_set_new(j, "store_bytes", json_u64(r->store_bytes));
    json_object_set_new(j, "keys_estimate", json_u64(r->keys_estimate));
    json_object_set_new(j, "lag_max",
                        r->lag_known ? json_u64(r->lag_max) : json_null());
    if (r->install_of) {
        json_object_set_new(j, "install_bytes", json_u64(r->install_bytes));
        json_object_set_new(j, "install_of", json_u64(r->install_of));
    }
    return j;
}

static json_t *replicas_json(const struct node_status *s)
{
    json_t *replicas = json_array();

    for (unsigned i = 0; i < s->n_replicas; i++)
        json_array_append_new(replicas, replica_json(&s->replicas[i]));
    return replicas;
}

static void node_lists(json_t *j, const struct node_status *s)
{
    json_t *peers = json_array(), *notes = json_array();

    for (unsigned i = 0; i < s->n_peers_up; i++)
        json_array_append_new(peers, json_integer(s->peers_up[i]));
    for (unsigned i = 0; i < s->n_notes; i++)
        json_array_append_new(notes,
                              json_stringn((const char *)s->notes[i].data,
                                           s->notes[i].size));
    json_object_set_new(j, "peers_up", peers);
    json_object_set_new(j, "notes", notes);
}

static json_t *memory_json(const struct node_status *s)
{
    const struct node_memory *m = &s->memory;
    json_t *j = json_object();

    json_object_set_new(j, "unflushed_bytes", json_u64(m->unflushed));
    json_object_set_new(j, "block_cache_bytes", json_u64(m->block_cache));
    json_object_set_new(j, "row_caches_bytes", json_u64(m->row_caches));
    json_object_set_new(j, "entry_cache_bytes", json_u64(m->entry_cache));
    json_object_set_new(j, "watches_bytes", json_u64(m->watches));
    json_object_set_new(j, "sessions_bytes", json_u64(m->sessions));
    json_object_set_new(j, "other_bytes", json_u64(status_other_bytes(s)));
    return j;
}

static json_t *node_json(const struct survey_node *n, bool replicas)
{
    const struct node_status *s = &n->status;
    json_t *j = json_object();
    char id[33];

    json_object_set_new(j, "node", json_integer(n->answered ? s->node
                                   : n->in_map ? n->in_map->id : 0));
    json_object_set_new(j, "address", json_string(n->text));
    json_object_set_new(j, "reachable", json_boolean(n->answered));
    if (!n->answered) {
        json_object_set_new(j, "error", json_string(n->trouble));
        return j;
    }
    id_format(s->directory.data, id);
    json_object_set_new(j, "directory", json_string(id));
    json_set_bytes(j, "state", s->state);
    json_object_set_new(j, "drained", json_boolean(n->in_map &&
                                      n->in_map->state == NODE_DRAINING));
    json_set_bytes(j, "version", s->version);
    json_set_bytes(j, "client_address", s->client_address);
    json_set_bytes(j, "peer_address", s->peer_address);
    json_object_set_new(j, "uptime_ms", json_u64(s->uptime_ms));
    json_object_set_new(j, "boot_count", json_u64(s->boot_count));
    json_object_set_new(j, "map_epoch", json_u64(s->map_epoch));
    json_object_set_new(j, "resident_bytes", json_u64(s->resident_bytes));
    json_object_set_new(j, "memory",
                        s->has_memory ? memory_json(s) : json_null());
    json_object_set_new(j, "wal_bytes", json_u64(s->wal_bytes));
    json_object_set_new(j, "wal_syncs", json_u64(s->wal_syncs));
    json_object_set_new(j, "requests", json_u64(s->requests));
    json_object_set_new(j, "settings", shared_settings_json(s));
    alarms_set_json(j, s);
    node_lists(j, s);
    if (replicas)
        json_object_set_new(j, "replicas", replicas_json(s));
    return j;
}

static json_t *groups_json(const struct survey *s)
{
    json_t *list = json_array();

    for (unsigned i = 0; s->map && i < s->map->n_groups; i++) {
        struct survey_group v = survey_group(s, i);
        const struct map_group *g = &s->map->groups[i];
        json_t *j = json_object();
        json_object_set_new(j, "group", json_integer(g->id));
        json_object_set_new(j, "slots",
                            json_integer(map_slots_of(s->map, g->id)));
        json_object_set_new(j, "leader", json_integer(v.leader));
        json_object_set_new(j, "replicas", json_integer(g->n_replicas));
        json_object_set_new(j, "replicas_up", json_integer(v.replicas_up));
        json_object_set_new(j, "term", json_u64(v.term));
        json_object_set_new(j, "commit_index", json_u64(v.commit));
        json_object_set_new(j, "applied_min", json_u64(v.applied_min));
        json_object_set_new(j, "lag",
                            v.lag_known ? json_u64(v.lag) : json_null());
        json_object_set_new(j, "bytes", json_u64(v.bytes));
        json_object_set_new(j, "keys_estimate", json_u64(v.keys));
        json_array_append_new(list, j);
    }
    return list;
}

json_t *status_json(const struct survey *s, bool replicas)
{
    json_t *j = json_object(), *nodes = json_array();
    char id[33];

    if (s->map) {
        id_format(s->map->cluster, id);
        json_object_set_new(j, "cluster", json_string(id));
        json_object_set_new(j, "epoch", json_u64(s->map->epoch));
        json_object_set_new(j, "role",
                            json_string(cluster_role_name(s->map->role.kind)));
        json_object_set_new(j, "read_leases",
                            json_boolean(s->map->read_leases));
    } else {
        json_object_set_new(j, "cluster", json_null());
    }
    json_object_set_new(j, "healthy", json_boolean(status_is_healthy(s)));
    for (unsigned i = 0; i < s->n_nodes; i++)
        json_array_append_new(nodes, node_json(&s->nodes[i], replicas));
    json_object_set_new(j, "notes", status_notes(s));
    json_object_set_new(j, "nodes", nodes);
    json_object_set_new(j, "groups", groups_json(s));
    json_object_set_new(j, "archive", history_archive_json(s));
    json_object_set_new(j, "standby", history_standby_json(s));
    json_object_set_new(j, "locks", slot_locks_json(s, LOCK_SHOWN_MS));
    return j;
}

void alarms_set_json(json_t *node, const struct node_status *s)
{
    const struct node_health *h = &s->health;
    json_t *list = s->has_health ? json_array() : json_null();

    json_object_set_new(node, "ready",
                        s->has_health ? json_boolean(!h->unready.size)
                                      : json_null());
    if (h->unready.size)
        json_set_bytes(node, "unready", h->unready);
    json_object_set_new(node, "serving",
                        h->has_serving ? json_boolean(!h->not_serving.size)
                                       : json_null());
    if (h->not_serving.size)
        json_set_bytes(node, "not_serving", h->not_serving);
    if (h->not_leading.size) {
        json_set_bytes(node, "not_leading", h->not_leading);
        json_set_bytes(node, "not_leading_detail", h->not_leading_detail);
    }
    for (unsigned i = 0; i < h->n_alarms; i++) {
        json_t *j = json_object();
        json_set_bytes(j, "name", h->alarms[i].name);
        json_set_bytes(j, "severity", h->alarms[i].severity);
        json_set_bytes(j, "detail", h->alarms[i].detail);
        json_set_bytes(j, "advice", h->alarms[i].advice);
        json_array_append_new(list, j);
    }
    json_object_set_new(node, "alarms", list);
}
