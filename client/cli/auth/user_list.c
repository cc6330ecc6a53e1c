/* user_list.c - see user_list.h. */
#include "client/cli/auth/user_list.h"

#include <inttypes.h>
#include <time.h>

#include "client/cli/admin/current_map.h"
#include "client/cli/report.h"
#include "client/view/users.h"
#include "proto/auth/channel_rules.h"

enum { CELLS = 6, NAME_SIZE = ACCESS_NAME_MAX + 1 };

struct listing {
    struct users users;
    struct report report;
    struct buf cells[CELLS]; /* the row being built */
};

static int begin(struct cli *cli, struct listing *l, const char *what,
                 const struct report_column *columns, unsigned n)
{
    *l = (struct listing){0};
    report_init(&l->report, columns, n);
    return users_read(cli, what, &l->users);
}

/* Refreshes the map, which translates the rules' keyspace IDs to names. A
 * failure is only a warning: during an outage, a stale list is better than
 * none. */
static void renew_names(struct cli *cli, struct listing *l, const char *what)
{
    struct survey *s = &l->users.survey;

    if (s->map->restoring)
        current_map_try(cli, s, CURRENT_MAP_QUICK_MS);
    else if (!current_map_try(cli, s, cli->timeout))
        current_map_warn(cli, what);
}

static void end_row(struct listing *l, json_t *j)
{
    const char *texts[CELLS];

    for (unsigned i = 0; i < CELLS; i++) {
        buf_u8(&l->cells[i], 0);
        texts[i] = (const char *)l->cells[i].data;
    }
    report_row(&l->report, texts);
    for (unsigned i = 0; i < CELLS; i++)
        buf_release(&l->cells[i]);
    json_object_update(l->report.row, j);
    json_decref(j);
}

static int end(struct cli *cli, struct listing *l, int code)
{
    if (!code)
        report_print_as(&l->report, cli->output == OUTPUT_JSON, cli->out);
    report_release(&l->report);
    users_release(&l->users);
    return code;
}

/* Appends `text` to a comma-separated cell, and returns it as a JSON string. */
static json_t *item(struct buf *cell, struct slice text)
{
    buf_append(cell, ", ", cell->size ? 2 : 0);
    buf_append(cell, text.data, text.size);
    return json_stringn((const char *)text.data, text.size);
}

static void word(struct buf *cell, const char *text)
{
    json_decref(item(cell, slice_str(text)));
}

/* ---- rules ---- */

/* Appends a key prefix and "*" to a table cell. NUL becomes "?"; the table
 * escapes other unprintable bytes itself. */
static void put_keys(struct buf *cell, const struct access_rule *rule)
{
    const struct slice prefix = rule->prefix;

    for (size_t i = 0; i < prefix.size; i++)
        buf_u8(cell, prefix.data[i] ? prefix.data[i] : '?');
    if (rule->exact)
        buf_append(cell, " (exact)", strlen(" (exact)"));
    else
        buf_u8(cell, '*');
}

/* Lists the rules, restricted to the rights in the mask `counting`. */
static void rule_items(struct buf *cell, const struct cluster_map *map,
                       const struct access_rules *rules, unsigned counting)
{
    struct reader r = reader_of(rules->bytes);
    struct access_rule rule;
    char text[100];

    while (access_rule_next(&r, &rule)) {
        rule.rights &= counting & RIGHTS_OF_KEYS;
        if (!rule.rights)
            continue;
        snprintf(text, sizeof text, "%s %s/", rule_right_name(&rule),
                 rule_keyspace_name(map, &rule));
        word(cell, text);
        put_keys(cell, &rule);
    }
}

static void channel_items(struct buf *cell, const struct access_rules *rules)
{
    struct reader r = reader_of(rules->bytes);
    struct slice pattern;

    while (access_channel_next(&r, &pattern)) {
        const bool none = slice_equal(pattern, slice_str(CHANNEL_RULES_NONE));

        if (slice_equal(pattern, slice_str(CHANNEL_RULES_RESTRICT))) {
            word(cell, "channel patterns only restrict");
            continue;
        }
        word(cell, none ? "no channels" : "channels ");
        buf_append(cell, pattern.data, none ? 0 : pattern.size);
    }
}

static void commands_item(struct buf *cell, struct slice commands)
{
    if (!commands.size)
        return;
    word(cell, "commands ");
    buf_append(cell, commands.data, commands.size);
}

/* ---- users ---- */

static void words(struct buf *cell, const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        word(cell, json_string_value(json_array_get(list, i)));
}

static void limit_item(struct buf *cell, uint64_t limit, const char *unit)
{
    char text[48];

    snprintf(text, sizeof text, "%" PRIu64 " %s", limit, unit);
    if (limit)
        word(cell, text);
}

static void user_row(struct listing *l, const struct access_user *u)
{
    json_t *j = user_json(&l->users.access, l->users.survey.map, u);
    char text[NAME_SIZE + 8];

    buf_append(&l->cells[0], u->name.data, u->name.size);
    word(&l->cells[1], u->disabled ? "disabled" : "enabled");
    words(&l->cells[2], json_object_get(j, "roles"));
    for (unsigned i = 0; i < u->n_secrets; i++) {
        struct slice label = u->secrets[i].label;
        snprintf(text, sizeof text, "token %.*s", (int)label.size,
                 (const char *)label.data);
        word(&l->cells[3], label.size ? text : "password");
    }
    if (access_user_rights(&l->users.access, u) & u->own & RIGHT_ADMIN)
        word(&l->cells[4], "admin");
    rule_items(&l->cells[4], l->users.survey.map, &u->rules, u->own);
    channel_items(&l->cells[4], &u->rules);
    limit_item(&l->cells[5], u->limits.requests, "requests/s");
    limit_item(&l->cells[5], u->limits.bytes, "bytes/s");
    limit_item(&l->cells[5], u->limits.connections, "connections");
    commands_item(&l->cells[4], u->commands);
    end_row(l, j);
}

int user_list(struct cli *cli, const char *user)
{
    static const struct report_column columns[] = {
        {"USER", false},    {"STATE", false},      {"ROLES", false},
        {"SECRETS", false}, {"OWN RIGHTS", false}, {"LIMITS", false}};
    const char *what = user ? "user show" : "user list";
    struct listing l;
    int code = begin(cli, &l, what, columns, ARRAY_LEN(columns));
    const struct access *a = &l.users.access;

    if (!code && user && !access_user_find(a, slice_str(user)))
        code = cli_error(cli, EXIT_NOT_FOUND, "user show %s: there is no such "
                         "user", user);
    if (!code)
        renew_names(cli, &l, what);
    for (unsigned i = 0; !code && i < a->n_users; i++)
        if (!user || slice_equal(a->users[i].name, slice_str(user)))
            user_row(&l, &a->users[i]);
    return end(cli, &l, code);
}

/* ---- tokens ---- */

static void token_row(struct listing *l, const struct access_user *u,
                      const struct access_secret *s)
{
    bool over = s->expires && s->expires <= users_clock(&l->users.survey);
    time_t seconds = (time_t)(s->expires / 1000);
    json_t *j = json_object();
    char text[40] = "never";
    struct tm tm;

    json_object_set_new(j, "user", item(&l->cells[0], u->name));
    json_object_set_new(j, "label", item(&l->cells[1], s->label));
    if (s->expires && gmtime_r(&seconds, &tm))
        strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%SZ", &tm);
    word(&l->cells[2], text);
    if (over)
        word(&l->cells[2], "expired");
    json_object_set_new(j, "expires_ms", json_u64(s->expires));
    json_object_set_new(j, "expired", json_boolean(over));
    end_row(l, j);
}

int user_list_tokens(struct cli *cli, const char *user)
{
    static const struct report_column columns[] = {
        {"USER", false}, {"LABEL", false}, {"EXPIRES", false}};
    struct listing l;
    int code = begin(cli, &l, "token list", columns, ARRAY_LEN(columns));
    const struct access *a = &l.users.access;

    if (!code && user && !access_user_find(a, slice_str(user)))
        code = cli_error(cli, EXIT_NOT_FOUND, "token list %s: there is no such "
                         "user", user);
    for (unsigned i = 0; !code && i < a->n_users; i++) {
        const struct access_user *u = &a->users[i];
        if (user && !slice_equal(u->name, slice_str(user)))
            continue;
        for (unsigned k = 0; k < u->n_secrets; k++)
            if (u->secrets[k].kind == SECRET_TOKEN)
                token_row(&l, u, &u->secrets[k]);
    }
    return end(cli, &l, code);
}

/* ---- roles ---- */

static void role_row(struct listing *l, const struct access_role *role,
                     bool ready)
{
    json_t *j = role_json(&l->users.access, l->users.survey.map, role, ready);
    char text[16];

    buf_append(&l->cells[0], role->name.data, role->name.size);
    snprintf(text, sizeof text, "%d",
             (int)json_integer_value(json_object_get(j, "users")));
    word(&l->cells[1], text);
    words(&l->cells[2], json_object_get(j, "rights"));
    rule_items(&l->cells[2], l->users.survey.map, &role->rules, RIGHTS_OF_KEYS);
    commands_item(&l->cells[2], role->commands);
    end_row(l, j);
}

int user_list_roles(struct cli *cli)
{
    static const struct report_column columns[] = {
        {"ROLE", false}, {"USERS", true}, {"RIGHTS", false}};
    struct listing l;
    int code = begin(cli, &l, "role list", columns, ARRAY_LEN(columns));

    if (!code)
        renew_names(cli, &l, "role list");
    for (unsigned i = 0; !code && i < ACCESS_BUILTIN_ROLES; i++)
        role_row(&l, &access_builtin_roles[i], true);
    for (unsigned i = 0; !code && i < l.users.access.n_roles; i++)
        role_row(&l, &l.users.access.roles[i], false);
    return end(cli, &l, code);
}
