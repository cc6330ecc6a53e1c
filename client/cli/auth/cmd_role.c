/* cmd_role.c - the command role: add, grant, revoke, remove and list. */
#include <argp.h>

#include "client/cli/auth/user_list.h"
#include "proto/auth/command_rules.h"
#include "proto/codec/codec.h"

/* An option's argp key is KEY plus the bits of its rights. */
enum { KEY = 512, KEY_COMMANDS = 2 * KEY };

enum verb { ADD, GRANT, REVOKE, REMOVE, LIST, VERBS };
static const char *const verbs[VERBS] = {"add", "grant", "revoke", "remove",
                                         "list"};

struct given {
    unsigned rights;
    struct slice keyspace; /* "*": all keyspaces */
    struct slice prefix;
};

struct role_args {
    enum verb verb;
    const char *name;
    unsigned rights; /* cluster-wide rights */
    struct given rules[ACCESS_RULES_MAX];
    unsigned n_rules;
    struct buf commands;
};

/* The rules of a role that is being changed. */
struct rules {
    struct access_rule v[2 * ACCESS_RULES_MAX];
    unsigned n;
};

static const struct argp_option options[] = {
    {"read", KEY + RIGHT_READ, "KEYS", 0, "Get, scan and watch these keys", 0},
    {"write", KEY + RIGHT_WRITE, "KEYS", 0, "Set and delete these keys", 0},
    {"read-write", KEY + RIGHTS_OF_KEYS, "KEYS", 0,
     "Read and write these keys; counters, locks and conditions on values need "
     "both rights", 0},
    {"operate", KEY + RIGHT_OPERATE, 0, 0,
     "View status and plan; drain nodes, transfer leaders, pause", 0},
    {"keyspaces", KEY + RIGHT_KEYSPACES, 0, 0,
     "Create, alter and drop keyspaces, with all their keys", 0},
    {"commands", KEY_COMMANDS, "RULES", 0,
     "Deny commands with Redis ACL rules, such as '-@dangerous +info'", 0},
    {0},
};

static void take_rule(struct role_args *a, struct argp_state *state,
                      unsigned rights, const char *text)
{
    size_t n = strcspn(text, "/");
    struct given g = {rights, slice_of(text, n),
                      slice_str(text + n + (text[n] != 0))};

    if (g.prefix.size && g.prefix.data[g.prefix.size - 1] == '*')
        g.prefix.size--;
    if (!slice_equal(g.keyspace, slice_str("*")) &&
        (!n || keyspace_check(g.keyspace)))
        argp_error(state, "keys must be given as KEYSPACE/PREFIX, such as "
                          "default/cart: or '*/cart:', not '%.100s'", text);
    else if (g.prefix.size > ACCESS_PREFIX_MAX)
        argp_error(state, "a prefix can have at most 255 bytes");
    else if (a->n_rules == ACCESS_RULES_MAX)
        argp_error(state, "a role can have at most 64 rules");
    else
        a->rules[a->n_rules++] = g;
}

static void take_commands(struct role_args *a, struct argp_state *state,
                          const char *text)
{
    struct slice list = slice_str(text), rule;
    const char *fault = NULL;

    while (!fault && command_rules_next(&list, &rule))
        if (rule.size)
            fault = command_rules_add(&a->commands, rule);
    if (fault)
        argp_error(state, "'%.*s': %s; rules look like -flushall, "
                          "-config|set, -@dangerous or +info",
                   (int)MIN_OF(rule.size, (size_t)100), (const char *)rule.data,
                   fault);
}

static void take_word(struct role_args *a, struct argp_state *state,
                      const char *text)
{
    if (!state->arg_num) {
        while (a->verb < LIST && strcmp(verbs[a->verb], text) != 0)
            a->verb++;
        if (strcmp(verbs[a->verb], text) != 0)
            argp_error(state, "expected add, grant, revoke, remove or list, "
                       "not '%.50s'",
                       text);
    } else if (a->name || a->verb == LIST) {
        argp_error(state, a->name ? "expected only one role"
                                  : "list takes no name");
    } else if (!access_name_fits(slice_str(text))) {
        argp_error(state, "%s", access_name_rule);
    } else {
        a->name = text;
    }
}

static error_t take(int key, char *arg, struct argp_state *state)
{
    struct role_args *a = state->input;
    bool any = a->rights || a->n_rules || a->commands.size;

    if (key > KEY && key <= KEY + RIGHTS_OF_KEYS)
        take_rule(a, state, (unsigned)(key - KEY), arg);
    else if (key == KEY + RIGHT_OPERATE || key == KEY + RIGHT_KEYSPACES)
        a->rights |= (unsigned)(key - KEY);
    else if (key == KEY_COMMANDS)
        take_commands(a, state, arg);
    else if (key == ARGP_KEY_ARG)
        take_word(a, state, arg);
    else if (key == ARGP_KEY_NO_ARGS)
        argp_error(state, "expected add, grant, revoke, remove or list");
    else if (key != ARGP_KEY_END)
        return ARGP_ERR_UNKNOWN;
    else if (!a->name && a->verb != LIST)
        argp_error(state, "missing role name");
    else if (any && a->verb >= REMOVE)
        argp_error(state, "%s takes no rights", verbs[a->verb]);
    else if (!any && (a->verb == GRANT || a->verb == REVOKE))
        argp_error(state, "%s what?", verbs[a->verb]);
    return 0;
}

/* ---- building the new role ---- */

/* Collects the role's rules, omitting those for dropped keyspaces. */
static void rules_of(const struct access_role *role,
                     const struct cluster_map *map, struct rules *out)
{
    struct reader r = reader_of(role->rules.bytes);
    struct access_rule rule;

    while (access_rule_next(&r, &rule))
        if (rule.all_keyspaces || map_keyspace_find(map, rule.keyspace) ||
            !map_keyspace_given(map, rule.keyspace))
            out->v[out->n++] = rule;
}

static struct access_rule *rule_like(struct rules *rules,
                                     const struct access_rule *like)
{
    for (unsigned i = 0; i < rules->n; i++) {
        struct access_rule *r = &rules->v[i];
        if (r->all_keyspaces == like->all_keyspaces &&
            r->keyspace == like->keyspace && r->exact == like->exact &&
            slice_equal(r->prefix, like->prefix))
            return r;
    }
    return NULL;
}

/* Grants or revokes one rule. Returns NULL, or an error message. */
static const char *change_rule(struct rules *rules, const struct given *g,
                               const struct cluster_map *map, bool revokes)
{
    bool all_keyspaces = slice_equal(g->keyspace, slice_str("*"));
    const struct map_keyspace *k =
        all_keyspaces ? NULL : map_keyspace_named(map, g->keyspace);
    const struct access_rule rule = {g->rights, all_keyspaces, k ? k->id : 0,
                                     g->prefix};
    struct access_rule *had = rule_like(rules, &rule);

    if (!all_keyspaces && !k)
        return "there is no such keyspace; keys are given as KEYSPACE/PREFIX";
    if (revokes && (!had || !(had->rights & g->rights)))
        return "the role has no such rule: see `coatcheck role list`";
    if (revokes)
        had->rights &= ~g->rights;
    else if (had)
        had->rights |= g->rights;
    else
        rules->v[rules->n++] = rule;
    return NULL;
}

static bool has_rule(struct slice list, struct slice wanted)
{
    struct slice rule;

    while (command_rules_next(&list, &rule))
        if (slice_equal(rule, wanted))
            return true;
    return false;
}

/* Writes the role's new command rules to `out`. Returns NULL, or an error. */
static const char *change_commands(const struct role_args *a,
                                   struct slice before, struct buf *out)
{
    struct slice given = buf_slice(&a->commands), rest = before, rule;
    const char *fault = NULL;

    while (command_rules_next(&rest, &rule))
        if (!has_rule(given, rule)) {
            buf_append(out, " ", out->size != 0);
            buf_append(out, rule.data, rule.size);
        }
    while (!fault && command_rules_next(&given, &rule))
        if (a->verb != REVOKE)
            fault = command_rules_add(out, rule);
        else if (!has_rule(before, rule))
            fault = "the role has no such rule: see `coatcheck role list`";
    return fault;
}

static void encode(struct access_role *role, const struct rules *rules,
                   struct buf *body)
{
    struct buf bytes = {0};

    role->rules.n = 0;
    for (unsigned i = 0; i < rules->n; i++)
        if (rules->v[i].rights) {
            access_rule_encode(&rules->v[i], &bytes);
            role->rules.n++;
        }
    role->rules.bytes = buf_slice(&bytes);
    access_role_encode(role, body);
    buf_release(&bytes);
}

static int plan_removal(struct cli *cli, const struct access *all,
                        struct users_change *c, struct buf *body)
{
    struct slice name = slice_str(((const struct role_args *)c->user)->name);

    for (unsigned i = 0; i < all->n_users; i++)
        if (access_user_has_role(&all->users[i], name))
            return cli_error(cli, EXIT_REFUSED, "%s: refused: user %.*s has "
                             "this role: run `coatcheck user revoke` first",
                             c->what,
                             (int)all->users[i].name.size,
                             (const char *)all->users[i].name.data);
    c->kind = ACCESS_ROLE_REMOVE;
    buf_append(body, name.data, name.size);
    return 0;
}

static int plan(struct cli *cli, const struct users *all,
                struct users_change *c, struct buf *body)
{
    const struct role_args *a = c->user;
    struct access_role role = {.name = slice_str(a->name)};
    const struct access_role *before =
        access_role_find(&all->access, role.name);
    const char *missing = before || a->verb == ADD ? NULL
                                                   : "there is no such role";
    struct rules rules = {0};
    struct buf commands = {0};
    const char *fault;

    if (a->verb == ADD && before)
        return cli_error(cli, EXIT_REFUSED, "%s: refused: the role already "
                         "exists", c->what);
    if (a->verb == REMOVE)
        return plan_removal(cli, &all->access, c, body);
    if (before) {
        role = *before;
        rules_of(before, all->survey.map, &rules);
    }
    if (before && a->verb == REVOKE && a->rights & ~role.rights)
        missing = "the role does not have that right";
    role.rights = a->verb == REVOKE ? role.rights & ~a->rights
                                    : role.rights | a->rights;
    for (unsigned i = 0; i < a->n_rules && !missing; i++)
        missing = change_rule(&rules, &a->rules[i], all->survey.map,
                              a->verb == REVOKE);
    if (missing)
        return cli_error(cli, EXIT_NOT_FOUND, "%s: %s", c->what, missing);
    fault = change_commands(a, role.commands, &commands);
    role.commands = buf_slice(&commands);
    encode(&role, &rules, body);
    buf_release(&commands);
    if (fault)
        return cli_error(cli, a->verb == REVOKE ? EXIT_NOT_FOUND : EXIT_REFUSED,
                         "%s: %s", c->what, fault);
    return 0;
}

int cmd_role(struct cli *cli, int argc, char **argv)
{
    static const struct argp argp = {
        options, take, "add|grant|revoke NAME\nremove NAME\nlist",
        "A role is a set of rights that can be granted to users. add creates a "
        "role with the rights given as options; grant and revoke change its "
        "rights. The roles admin, operator, reader and writer are built in.\v"
        "KEYS is KEYSPACE/PREFIX: `default/cart:` means the keys in keyspace "
        "default that begin with cart:, `carts` means all keys in keyspace "
        "carts, and `*/cart:` means that prefix in every keyspace. A rule ends "
        "when its keyspace is dropped: it does not apply to a new keyspace "
        "with the same name.\n\n"
        "grant appends RULES to the role's command rules, and revoke removes "
        "them. The last rule that matches a command decides. A command that "
        "one role denies is denied whatever the user's other roles allow.",
        cli_common, NULL, NULL};
    struct role_args a = {0};
    char what[ACCESS_NAME_MAX + 32];
    struct users_change c = {.what = what, .plan = plan, .user = &a,
                             .kind = ACCESS_ROLE_PUT};
    int code;

    if (cli_parse(cli, &argp, argc, argv, &a)) {
        buf_release(&a.commands);
        return EXIT_USAGE;
    }
    if (a.verb == LIST)
        return user_list_roles(cli);
    snprintf(what, sizeof what, "role %s %s", verbs[a.verb], a.name);
    for (unsigned i = 0; i < a.n_rules; i++)
        c.names_keyspaces |= !slice_equal(a.rules[i].keyspace, slice_str("*"));
    code = users_change(cli, &c);
    buf_release(&a.commands);
    return code ? code : users_done(cli, &c);
}
