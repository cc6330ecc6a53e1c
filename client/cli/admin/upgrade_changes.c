/* upgrade_changes.c - see upgrade_changes.h. */
#include "client/cli/admin/upgrade_changes.h"

#include <stdio.h>
#include <stdlib.h>

#include "client/cli/words.h"
#include "proto/base/glob.h"

static bool has_few_replicas(const struct cluster_map *map)
{
    return map->n_nodes < 3;
}

static bool has_several_nodes(const struct cluster_map *map)
{
    return map->n_nodes > 1;
}

static bool has_one_group(const struct cluster_map *map)
{
    return map->n_nodes > 1 && map->n_groups == 2; /* with the meta group */
}

static bool has_large_values(const struct cluster_map *map)
{
    return map->n_groups == 2 && map->group_bytes &&
           map->value_limit.peak_steps;
}

static bool has_default_copies(const struct cluster_map *map)
{
    return map->copies == COPIES_USUAL && map->n_nodes / 3 > COPIES_USUAL;
}

static bool has_users(const struct cluster_map *map)
{
    return map->access_epoch;
}

static bool has_archive(const struct cluster_map *map)
{
    return map->archive_interval_ms;
}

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
    {2, has_several_nodes, "replicas",
     "the cluster balances replicas, and replaces those of a silent node; "
     "`coatcheck pause` stops that"},
    {2, has_few_replicas, "replicas",
     "groups grow to three replicas as nodes are added"},
    {LEVEL_OF_SHORT_SCORES, NULL, "replies",
     "scripts print scores in their shortest form instead of 17 digits"},
    {LEVEL_OF_SENTINEL, NULL, "watches",
     "cursors get a format that libraries before 0.2.0 cannot read"},
    {LEVEL_OF_LOAD_REPORTS, has_several_nodes, "leaders",
     "a busy node trades leaders with a quiet one, and a few may move at once"},
    {LEVEL_OF_AUTO_GROUPS, has_default_copies, "replicas",
     "`copies` becomes auto, so more than 2 are created at a time"},
    {LEVEL_OF_CHANNEL_FILTERS, has_several_nodes, "pub/sub",
     "SUBSCRIBE to a new channel waits for the publishing nodes"},
    {LEVEL_OF_CHANNEL_RULES, has_users, "users",
     "`&pattern` in ACL SETUSER is no longer ignored"},
    {LEVEL_OF_DOCUMENTS, NULL, "replies",
     "MODULE LIST, HELLO and INFO name the modules ReJSON and bf"},
    {LEVEL_OF_DECIMAL_FLOATS, NULL, "replies",
     "INCRBYFLOAT adds decimals: 0.1 plus 0.2 is 0.3 instead of "
     "0.30000000000000004"},
    {SINCE_9, NULL, "replies",
     "INFO and HELLO report Valkey's versions instead of Redis 7.0.15"},
    {LEVEL_OF_ATOMIC_FLUSH, NULL, "watches",
     "without a change stream, a watch cannot resume across a large FLUSHDB"},
    {SINCE_9, has_archive, "archive",
     "standbys and spare agents need 0.4.0 or later: upgrade them first"},
    {LEVEL_OF_FOLLOWING, has_several_nodes, "leaders",
     "they stay spread over the nodes, until you run `coatcheck follow-clients "
     "on`"},
    {LEVEL_OF_NAMING_LEADERS, has_one_group, "sentinel",
     "master names move to the group's leader; no connection is closed"},
    {LEVEL_OF_LOCK_QUEUES, NULL, "locks",
     "waiters are served in order, and a try without waiting passes none"},
    {LEVEL_OF_KEY_RANGES, NULL, "scripts",
     "a SCAN page may be short or empty before the last one, as in Redis"},
    {LEVEL_OF_PAGED_SOURCES, has_large_values, "groups",
     "the value limit was raised, so only `coatcheck group add` adds a second"},
    {LEVEL_OF_DEFAULT_TTL_EVERYWHERE, has_default_ttl, "expiry",
     "keys that INCR, APPEND or SETBIT create get the default TTL too"},
    {LEVEL_OF_SHORT_LUA_NUMBERS, NULL, "scripts",
     "commands get numbers in their shortest form instead of 17 digits"},
    {LEVEL_OF_REQUIRED_LOGINS, NULL, "logins",
     "if one node has requirepass, all require a login until `coatcheck user "
     "allow-anonymous`"},
    /* These hold for every upgrade. */
    {FEATURE_LEVEL, NULL, "nodes",
     "earlier releases no longer start on their data directories"},
    {FEATURE_LEVEL, NULL, "backups",
     "earlier releases cannot restore new ones; dumps stay readable"},
};

static void add(json_t *list, const char *subject, const char *change)
{
    json_array_append_new(
        list, json_pack("{s:s, s:s}", "subject", subject, "change", change));
}

/* Returns those of `rights` that the user lacks on some key with this prefix,
 * in some keyspace. */
static unsigned lacking(const struct holder *h, unsigned rights,
                        struct slice prefix)
{
    if (rights_cover(h, RIGHT_READ, RIGHTS_NO_KEYSPACE, prefix))
        rights &= ~(unsigned)RIGHT_READ;
    if (rights_cover(h, RIGHT_WRITE, RIGHTS_NO_KEYSPACE, prefix))
        rights &= ~(unsigned)RIGHT_WRITE;
    return rights;
}

static void add_gain(json_t *list, const struct access_user *u,
                     const char *action, struct slice name)
{
    char *text = NULL;
    size_t size;
    FILE *f = open_memstream(&text, &size);

    if (!f)
        abort();
    fprintf(f, "user %.*s gains the right to %s ", (int)u->name.size,
            (const char *)u->name.data, action);
    text_escape(name, f);
    fclose(f);
    json_array_append_new(
        list, json_pack("{s:s, s:s, s:s%}", "subject", "users", "change", text,
                        "user", (const char *)u->name.data, u->name.size));
    free(text);
}

static void add_channels(json_t *list, const struct holder *h)
{
    static const char *const actions[] = {
        [RIGHT_READ] = "subscribe to", [RIGHT_WRITE] = "publish on",
        [RIGHTS_OF_KEYS] = "subscribe to and publish on"};
    struct reader r = reader_of(h->user->rules.bytes);
    struct slice pattern;

    while (access_channel_next(&r, &pattern)) {
        struct buf prefix = {0};
        unsigned gained;

        glob_prefix(pattern, &prefix);
        gained = lacking(h, h->channel_rights, buf_slice(&prefix));
        if (gained)
            add_gain(list, h->user, actions[gained], pattern);
        buf_release(&prefix);
    }
}

/* Below their level, such rules can come from a backup or a primary. */
static void add_exact_keys(json_t *list, const struct holder *h)
{
    static const char *const actions[] = {
        [RIGHT_READ] = "read the key", [RIGHT_WRITE] = "write the key",
        [RIGHTS_OF_KEYS] = "read and write the key"};
    struct reader r = reader_of(h->user->rules.bytes);
    struct access_rule rule;

    while (access_rule_next(&r, &rule)) {
        const unsigned gained =
            lacking(h, rule.rights & h->exact_rights, rule.prefix);

        if (rule.exact && gained)
            add_gain(list, h->user, actions[gained], rule.prefix);
    }
}

json_t *upgrade_changes(const struct cluster_map *map, struct rights *rights)
{
    const struct access *a = rights ? rights_access(rights) : NULL;
    json_t *list = json_array();

    for (unsigned i = 0; a && i < a->n_users; i++) {
        const struct holder *h = rights_holder(rights, a->users[i].name);

        if (map->level < LEVEL_OF_CHANNEL_GRANTS)
            add_channels(list, h);
        if (map->level < LEVEL_OF_EXACT_KEYS)
            add_exact_keys(list, h);
    }
    for (unsigned i = 0; i < ARRAY_LEN(rows); i++)
        if (map->level < rows[i].level &&
            (!rows[i].applies || rows[i].applies(map)))
            add(list, rows[i].subject, rows[i].change);
    return list;
}
