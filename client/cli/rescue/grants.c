/* grants.c - see grants.h. */
#include "client/cli/rescue/grants.h"

#include <ctype.h>

#include "client/cli/auth/users.h"

#define ROLES "roles"

/* ---- shell commands ---- */

static void add_text(struct buf *out, const char *text)
{
    buf_append(out, text, strlen(text));
}

/* Appends a blank and a shell word, in printable ASCII. */
static void add_word(struct buf *out, struct slice word)
{
    bool plain = word.size, escapes = false;

    for (size_t i = 0; i < word.size; i++) {
        const uint8_t c = word.data[i];
        escapes |= c < ' ' || c > '~' || c == '\'';
        plain &= isalnum(c) || strchr("._-@:/,", c);
    }
    add_text(out, escapes ? " $'" : plain ? " " : " '");
    for (size_t i = 0; i < word.size; i++) {
        const uint8_t c = word.data[i];
        char text[8] = {(char)c};
        if (escapes && (c < ' ' || c > '~' || strchr("'\\!", c)))
            snprintf(text, sizeof text, "\\%03o", c);
        add_text(out, text);
    }
    add_text(out, plain && !escapes ? "" : "'");
}

static void add_connection(struct buf *out, const struct cli *cli)
{
    const char *const options[][2] = {
        {" -e", cli->endpoints},    {" --ca", cli->tls_ca},
        {" --cert", cli->tls_cert}, {" --key", cli->tls_key},
        {" --user", cli->user},     {" --password-file", cli->password_file}};

    for (size_t i = 0; i < ARRAY_LEN(options); i++) {
        if (!options[i][1])
            continue;
        add_text(out, options[i][0]);
        add_word(out, slice_str(options[i][1]));
    }
    add_text(out, cli->tls ? " --tls" : "");
}

static json_t *command_for(const struct cli *cli, struct slice role,
                           const struct access_rule *rule)
{
    struct buf line = {0}, keys = {0};
    json_t *command;

    add_text(&keys, cli->keyspace);
    add_text(&keys, "/");
    buf_append(&keys, rule->prefix.data, rule->prefix.size);
    add_text(&keys, "*"); /* `role` strips one, and a prefix may end in one */
    add_text(&line, "coatcheck");
    add_connection(&line, cli);
    add_text(&line, " role grant");
    add_text(&line, rule->rights == RIGHT_READ    ? " --read"
                    : rule->rights == RIGHT_WRITE ? " --write"
                                                  : " --read-write");
    add_word(&line, buf_slice(&keys));
    add_text(&line, role.data[0] == '-' ? " --" : "");
    add_word(&line, role);
    command = json_stringn((const char *)line.data, line.size);
    buf_release(&line);
    buf_release(&keys);
    return command;
}

/* ---- rules ---- */

struct search {
    const struct cli *cli;
    const struct access *live; /* NULL: unknown */
    uint32_t old_id, new_id;
    json_t *commands;
};

/* Returns the role's rights to `prefix` by its rules for this keyspace. */
static unsigned rights_to(const struct access_role *role, uint32_t keyspace,
                          struct slice prefix)
{
    struct reader r = reader_of(role->rules.bytes);
    struct access_rule rule;
    unsigned rights = 0;

    while (access_rule_next(&r, &rule))
        if (!rule.all_keyspaces && rule.keyspace == keyspace &&
            slice_equal(rule.prefix, prefix))
            rights |= rule.rights;
    return rights;
}

static bool has_rule_for(const struct access_role *role, uint32_t keyspace)
{
    struct reader r = reader_of(role->rules.bytes);
    struct access_rule rule;

    while (access_rule_next(&r, &rule))
        if (!rule.all_keyspaces && rule.keyspace == keyspace)
            return true;
    return false;
}

/* Adds the rules of `was` that `now` lacks. `now` may be NULL. */
static void add_role(struct search *s, const struct access_role *was,
                     const struct access_role *now)
{
    struct reader r = reader_of(was->rules.bytes);
    struct access_rule rule;

    while (access_rule_next(&r, &rule)) {
        if (now)
            rule.rights &= ~rights_to(now, s->new_id, rule.prefix);
        if (rule.rights && !rule.all_keyspaces && rule.keyspace == s->old_id)
            json_array_append_new(s->commands,
                                  command_for(s->cli, was->name, &rule));
    }
}

int grants_save(struct cli *cli, const struct workspace *w, struct slice access)
{
    struct buf bytes = {0};
    struct access a;
    const char *why;
    FILE *f;
    bool ok;

    if (access_decode(access, &a, &why) != STATUS_OK) {
        fprintf(cli->err, "coatcheck: restore: warning: the source's roles "
                "cannot be read (%s): check `coatcheck role list`\n", why);
        return 0;
    }
    for (unsigned i = 0; i < a.n_roles; i++)
        access_role_encode(&a.roles[i], &bytes);
    f = fopen(workspace_path(w, ROLES).text, "we");
    ok = f && (!bytes.size || fwrite(bytes.data, bytes.size, 1, f));
    ok = f && !fclose(f) && ok;
    access_release(&a);
    buf_release(&bytes);
    return ok ? 0 : workspace_report_unwritten(cli);
}

/* Adds the saved rules of the roles that still exist. A role loses its rules
 * for a dropped keyspace when it is next changed. Until then, those are newer
 * than the saved ones. */
static void add_saved(struct search *s, const struct workspace *w,
                      bool same_cluster)
{
    FILE *f = fopen(workspace_path(w, ROLES).text, "re");
    struct buf bytes = {0};
    struct access_role was;
    struct reader r;

    if (!f)
        return; /* grants_save() has warned */
    buf_reserve(&bytes, ACCESS_BYTES_MAX);
    bytes.size = fread(bytes.data, 1, ACCESS_BYTES_MAX, f);
    fclose(f);
    r = reader_of(buf_slice(&bytes));
    while (reader_left(&r) && !access_role_read(&r, &was)) {
        const struct access_role *now =
            s->live ? access_role_find(s->live, was.name) : NULL;

        if (now ? !same_cluster || !has_rule_for(now, s->old_id) : !s->live)
            add_role(s, &was, now);
    }
    buf_release(&bytes);
}

json_t *grants_missing(struct cli *cli, const struct workspace *w,
                       bool same_cluster, uint32_t old_id, uint32_t new_id)
{
    struct search s = {cli, NULL, old_id, new_id, json_array()};
    struct cli quiet = *cli;
    struct users u;

    /* Only an administrator can read the roles. Others get the saved rules. */
    quiet.err = fopencookie(NULL, "w", (cookie_io_functions_t){0});
    if (!quiet.err)
        out_of_memory(BUFSIZ);
    if (!users_read(&quiet, "restore", &u))
        s.live = &u.access;
    for (unsigned i = 0; same_cluster && s.live && i < s.live->n_roles; i++)
        add_role(&s, &s.live->roles[i], &s.live->roles[i]);
    add_saved(&s, w, same_cluster);
    users_release(&u);
    fclose(quiet.err);
    return s.commands;
}
