/* users.c - see users.h. */
#include "client/view/users.h"

const char *rule_right_name(const struct access_rule *rule)
{
    static const char *const names[] = {"", "read", "write", "read-write"};

    return names[rule->rights & RIGHTS_OF_KEYS];
}

const char *rule_keyspace_name(const struct cluster_map *map,
                               const struct access_rule *rule)
{
    const struct map_keyspace *k = map_keyspace_find(map, rule->keyspace);

    return rule->all_keyspaces                ? "*"
           : k && k->state == KEYSPACE_ACTIVE ? k->name
                                              : "(dropped)";
}

static json_t *name_json(struct slice name)
{
    return json_stringn((const char *)name.data, name.size);
}

/* Returns the rules as JSON, restricted to the rights in `mask`. */
static json_t *rules_json(const struct cluster_map *map,
                          const struct access_rules *rules, unsigned mask)
{
    struct reader r = reader_of(rules->bytes);
    json_t *all = json_array(), *j;
    struct access_rule rule;

    while (access_rule_next(&r, &rule)) {
        rule.rights &= mask & RIGHTS_OF_KEYS;
        if (!rule.rights)
            continue;
        j = json_pack("{ssss}", "right", rule_right_name(&rule), "keyspace",
                      rule_keyspace_name(map, &rule));
        json_set_bytes(j, rule.exact ? "key" : "prefix", rule.prefix);
        json_array_append_new(all, j);
    }
    return all;
}

/* Adds the command rules, if there are any, to `j`, and returns `j`. */
static json_t *with_commands(json_t *j, struct slice commands)
{
    if (commands.size)
        json_object_set_new(j, "commands", name_json(commands));
    return j;
}

/* Adds the member "limits" to a limited user's object, and returns `user`. */
static json_t *with_limits(json_t *user, const struct access_limits *l)
{
    if (access_has_limits(l))
        json_object_set_new(
            user, "limits",
            json_pack("{sI sI sI}", "requests", (json_int_t)l->requests,
                      "bytes", (json_int_t)l->bytes, "connections",
                      (json_int_t)l->connections));
    return user;
}

/* Adds the member "channels" to `user` if `u` has channel rules. */
static void add_channels(json_t *user, const struct access_user *u)
{
    struct reader r = reader_of(u->rules.bytes);
    json_t *all = json_array();
    struct slice pattern;

    while (access_channel_next(&r, &pattern)) {
        json_t *j = json_object();
        json_set_bytes(j, "pattern", pattern);
        json_array_append_new(all, j);
    }
    if (json_array_size(all))
        json_object_set(user, "channels", all);
    json_decref(all);
}

json_t *user_json(const struct access *a, const struct cluster_map *map,
                  const struct access_user *u)
{
    json_t *roles = json_array(), *tokens = json_array(), *j;
    bool admin = access_user_rights(a, u) & RIGHT_ADMIN;
    int passwords = 0;

    for (unsigned i = 0; i < u->n_roles; i++)
        json_array_append_new(roles, name_json(u->roles[i]));
    for (unsigned i = 0; i < u->n_secrets; i++)
        if (u->secrets[i].label.size)
            json_array_append_new(tokens, name_json(u->secrets[i].label));
        else
            passwords++;
    j = json_pack("{so sb sb so si so so}", "name", name_json(u->name),
                  "enabled", !u->disabled, "admin", admin, "roles", roles,
                  "passwords", passwords, "tokens", tokens, "rules",
                  rules_json(map, &u->rules, u->own));
    add_channels(j, u);
    return with_commands(with_limits(j, &u->limits), u->commands);
}

json_t *role_json(const struct access *a, const struct cluster_map *map,
                  const struct access_role *role, bool ready_made)
{
    static const char *const names[] = {"operate", "keyspaces", "admin"};
    json_t *rights = json_array(), *j;
    int users = 0;

    for (unsigned i = 0; i < a->n_users; i++)
        users += access_user_has_role(&a->users[i], role->name);
    for (unsigned i = 0; i < ARRAY_LEN(names); i++)
        if (role->rights & (unsigned)RIGHT_OPERATE << i)
            json_array_append_new(rights, json_string(names[i]));
    j = json_pack("{so sb si so so}", "name", name_json(role->name),
                  "ready_made", ready_made, "users", users, "rights", rights,
                  "rules", rules_json(map, &role->rules, RIGHTS_OF_KEYS));
    return with_commands(j, role->commands);
}
