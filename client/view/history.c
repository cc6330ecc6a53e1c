/* history.c - see history.h. */
#include "client/view/history.h"

#include "client/view/json.h"
#include "client/view/status.h"
#include "proto/map/map_group.h"

const struct archive_health *history_archive(const struct survey *s)
{
    const struct archive_health *best = NULL;

    /* A deposed leader may report too, with an older window. */
    for (unsigned i = 0; i < s->n_nodes; i++) {
        const struct survey_node *n = &s->nodes[i];
        const struct archive_health *a = &n->status.health.archive;

        if (n->answered && !status_is_foreign(n) && a->known &&
            (!best || a->newest_ms > best->newest_ms))
            best = a;
    }
    return best;
}

json_t *history_archive_json(const struct survey *s)
{
    const struct archive_health *a = history_archive(s);
    json_t *j;

    if (!s->map || !s->map->archive_interval_ms)
        return json_null();
    j = json_pack("{so}", "interval_ms", json_u64(s->map->archive_interval_ms));
    if (a)
        json_object_set_new(j, "lag_ms", json_u64(a->lag_ms));
    if (a && a->newest_ms) {
        json_object_set_new(j, "oldest_ms", json_u64(a->oldest_ms));
        json_object_set_new(j, "newest_ms", json_u64(a->newest_ms));
    }
    return j;
}

const struct standby_health *history_standby(const struct survey *s)
{
    const struct standby_health *best = NULL;

    if (!s->map || s->map->role.kind != CLUSTER_STANDBY)
        return NULL;
    for (unsigned i = 0; i < s->n_nodes; i++) {
        const struct survey_node *n = &s->nodes[i];
        const struct standby_health *h = &n->status.health.standby;

        if (n->answered && !status_is_foreign(n) &&
            h->time_ms > (best ? best->time_ms : 0))
            best = h;
    }
    return best;
}

json_t *history_standby_json(const struct survey *s)
{
    const struct standby_health *h = history_standby(s);

    return h ? json_pack("{so so}", "lag_ms", json_u64(h->lag_ms), "time_ms",
                         json_u64(h->time_ms))
             : json_null();
}

const char *history_role_note(const struct cluster_map *map)
{
    static const char *const notes[CLUSTER_ROLE_LAST + 1] = {
        [CLUSTER_DEMOTING] = "writes are paused for a switch",
        [CLUSTER_STANDBY] = "the cluster is a standby, and refuses writes",
        [CLUSTER_PROMOTING] = "writes are refused until the promotion ends",
        [CLUSTER_DEPOSED] = "the cluster was deposed, and refuses writes",
    };

    return map->role.kind == CLUSTER_STANDBY &&
                   (map->restoring || map->role.catching_up)
               ? "the standby serves no clients until its agent has loaded it"
               : notes[map->role.kind];
}

void history_linger_notes(const struct cluster_map *map, uint32_t group,
                          uint64_t linger_ms, json_t *notes)
{
    const struct map_keyspace *k = map_stream_outlasting(map, linger_ms);

    if (k)
        json_array_append_new(
            notes,
            json_sprintf("group %u stays until its part of the stream of "
                         "keyspace %s has expired; to discard that part, run "
                         "`coatcheck group remove %u --linger 0`",
                         group, k->name, group));
    if (map->archive_interval_ms)
        json_array_append_new(
            notes,
            json_sprintf("group %u stays at least until its last changes are "
                         "archived, or until `coatcheck archive stop --force`",
                         group));
}
