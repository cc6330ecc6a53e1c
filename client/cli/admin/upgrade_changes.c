/* upgrade_changes.c - see upgrade_changes.h. */
#include "client/cli/admin/upgrade_changes.h"

#include "proto/levels.h"

static bool has_default_ttl(const struct cluster_map *map)
{
    for (unsigned i = 0; i < map->n_keyspaces; i++)
        if (map->keyspaces[i].default_ttl_ms)
            return true;
    return false;
}

/* Each level that changes existing behavior adds its rows here. */
static const struct {
    unsigned level;
    bool (*applies)(const struct cluster_map *map); /* NULL: always */
    const char *subject, *change;
} rows[] = {
    {LEVEL_OF_DEFAULT_TTL_EVERYWHERE, has_default_ttl, "expiry",
     "keys that INCR, APPEND or SETBIT create get the default TTL too"},
    {LEVEL_OF_SHORT_LUA_NUMBERS, NULL, "scripts",
     "commands get numbers in their shortest form instead of 17 digits"},
    {LEVEL_OF_REQUIRED_LOGINS, NULL, "logins",
     "if one node has requirepass, all require a login until `coatcheck user "
     "allow-anonymous`"},
    {LEVEL_OF_COMMIT_VERSIONS, NULL, "versions",
     "native transactions across groups report them, after one more commit"},
    {LEVEL_OF_GUARDS, NULL, "HTTP",
     "idempotency keys belong to a keyspace, and are stored on disk"},
    {LEVEL_OF_LISTING_STEPS, NULL, "listings",
     "KEYS and DBSIZE show one moment, and run in their place in a MULTI"},
    {LEVEL_OF_WHOLE_TRANSACTIONS, NULL, "watches",
     "a transaction across groups comes whole, with one mark"},
    {LEVEL_OF_SHARED_LIMITS, NULL, "quotas",
     "a write is refused only if the whole keyspace lacks room"},
    {LEVEL_OF_STANDBY_CUTS, NULL, "standbys",
     "reads see one cut, and wait while the next one is imported"},
    {LEVEL_OF_REPLICA_PORTS, NULL, "slot map",
     "it has a single master unless every node has redis-cluster-listen"},
    /* These hold for every upgrade. */
    {FEATURE_LEVEL, NULL, "nodes",
     "earlier releases no longer start on their data directories"},
    {FEATURE_LEVEL, NULL, "backups",
     "earlier releases cannot restore new ones; dumps stay readable"},
};

json_t *upgrade_changes(const struct cluster_map *map)
{
    json_t *list = json_array();

    for (unsigned i = 0; i < ARRAY_LEN(rows); i++)
        if (map->level < rows[i].level &&
            (!rows[i].applies || rows[i].applies(map)))
            json_array_append_new(list, json_pack("{s:s, s:s}", "subject",
                                                  rows[i].subject, "change",
                                                  rows[i].change));
    return list;
}
