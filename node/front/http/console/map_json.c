/* map_json.c - see map_json.h. */
#include "node/front/http/console/map_json.h"

#include <stdlib.h>

#include "client/view/group_slots.h"
#include "client/view/users.h"
#include "proto/call/eval.h"

static json_t *planned_json(const struct cluster_map *map)
{
    const struct group_choice all = {.first = 1, .more = true};
    struct group_flow *v;
    unsigned n = group_flows(map, NULL, &all, &v);
    json_t *list = json_array();

    for (unsigned i = 0; i < n; i++)
        json_array_append_new(
            list, json_pack("{si si si}", "from", (int)v[i].from, "to",
                            (int)v[i].to, "slots", (int)v[i].slots));
    free(v);
    return list;
}

json_t *map_json_slots(const struct cluster_map *map)
{
    json_t *ranges = json_array();

    for (int first = 0, last = 0; last < SLOT_COUNT; last++) {
        if (last + 1 < SLOT_COUNT && map->owner[last + 1] == map->owner[last])
            continue;
        json_array_append_new(
            ranges, json_pack("[iii]", first, last, (int)map->owner[last]));
        first = last + 1;
    }
    return json_pack("{so si so so}", "epoch", json_u64(map->epoch), "count",
                     SLOT_COUNT, "ranges", ranges, "planned",
                     planned_json(map));
}

json_t *map_json_users(const struct cluster_map *map, const struct access *a)
{
    json_t *users = json_array(), *roles = json_array();

    for (unsigned i = 0; i < a->n_users; i++)
        if (a->users[i].created != RIGHTS_NOT_STORED)
            json_array_append_new(users, user_json(a, map, &a->users[i]));
    for (unsigned i = 0; i < ACCESS_BUILTIN_ROLES; i++)
        json_array_append_new(
            roles, role_json(a, map, &access_builtin_roles[i], true));
    for (unsigned i = 0; i < a->n_roles; i++)
        json_array_append_new(roles, role_json(a, map, &a->roles[i], false));
    return json_pack("{so so}", "users", users, "roles", roles);
}

/* Lists a keyspace's readable and writable prefixes and exact keys, from the
 * output of rights_grants(). */
static json_t *keyspace_json(const char *name, struct slice grants,
                             bool read_only)
{
    json_t *reads = json_array(), *writes = json_array();

    for (struct reader r = reader_of(grants); reader_left(&r);) {
        const uint8_t kind = reader_u8(&r);
        json_t *grant = json_object();
        json_set_bytes(grant, kind & EVAL_GRANT_EXACT ? "key" : "prefix",
                       reader_bytes(&r, reader_u8(&r)));
        json_array_append_new(kind & USE_READ ? reads : writes, grant);
    }
    if (read_only)
        json_array_clear(writes);
    return json_pack("{ss so so}", "name", name, "read", reads, "write",
                     writes);
}

json_t *map_json_keyspaces(const struct cluster_map *map,
                           const struct holder *who)
{
    json_t *list = json_array();
    struct buf grants = {0};

    for (unsigned i = 0; i < map->n_keyspaces; i++) {
        const struct map_keyspace *k = &map->keyspaces[i];
        buf_clear(&grants);
        rights_grants(who, k->id, &grants);
        if (k->state == KEYSPACE_ACTIVE && grants.size)
            json_array_append_new(
                list, keyspace_json(k->name, buf_slice(&grants),
                                    map->role.kind != CLUSTER_PRIMARY));
    }
    buf_release(&grants);
    return json_pack("{so}", "keyspaces", list);
}
