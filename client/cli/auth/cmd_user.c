/* cmd_user.c - the commands user and token. */
#include <argp.h>

#include "client/cli/auth/user_list.h"
#include "client/cli/options.h"
#include "client/cli/password.h"
#include "client/cli/report.h"
#include "proto/auth/command_rules.h"
#include "proto/auth/login.h"
#include "proto/levels.h"
#include "rpc/tls/secret.h"
#include "rpc/types.h"

enum { KEY_ROLE = 300, KEY_TTL };
enum { KEY_REQUESTS = 310, KEY_BYTES, KEY_CONNECTIONS };

enum verb {
    ADD, REMOVE, PASSWORD, ENABLE, DISABLE, GRANT, REVOKE, LIMIT, LIST, SHOW,
    WHOAMI, ANONYMOUS, TOKEN_CREATE, TOKEN_REVOKE, TOKEN_LIST, VERBS,
};

static const struct {
    const char *name;
    unsigned least, most; /* allowed number of operands */
    const char *takes;
} verbs[VERBS] = {
    [ADD] = {"add", 1, 1, "NAME"},
    [REMOVE] = {"remove", 1, 1, "NAME"},
    [PASSWORD] = {"password", 1, 1,
                  "only NAME; never pass the password as an argument"},
    [ENABLE] = {"enable", 1, 1, "NAME"},
    [DISABLE] = {"disable", 1, 1, "NAME"},
    [GRANT] = {"grant", 2, 1 + ACCESS_USER_ROLES_MAX, "NAME ROLE..."},
    [REVOKE] = {"revoke", 2, 1 + ACCESS_USER_ROLES_MAX, "NAME ROLE..."},
    [LIMIT] = {"limit", 1, 1, "NAME"},
    [LIST] = {"list", 0, 0, "nothing"},
    [SHOW] = {"show", 1, 1, "NAME"},
    [WHOAMI] = {"whoami", 0, 0, "nothing"},
    [ANONYMOUS] = {"allow-anonymous", 0, 0, "nothing"},
    [TOKEN_CREATE] = {"create", 2, 2, "USER LABEL"},
    [TOKEN_REVOKE] = {"revoke", 2, 2, "USER LABEL"},
    [TOKEN_LIST] = {"list", 0, 1, "at most one USER"},
};

struct limit_option {
    bool given;
    uint64_t value; /* 0 removes the limit */
};

struct user_args {
    bool tokens; /* the command is `token` */
    enum verb verb;
    const char *name;
    unsigned n_words;
    const char *roles[ACCESS_USER_ROLES_MAX]; /* for `token`: the label */
    unsigned n_roles;
    const char *new_file;
    bool role_given, no_password, keep, lift_denials;
    uint64_t ttl, expires;
    struct limit_option requests, bytes, connections;
    char hash[ACCESS_HASH_MAX + 1]; /* new password's hash, or "" */
    uint8_t digest[ACCESS_DIGEST_BYTES]; /* new token's digest */
};

static void take_name(struct argp_state *state, const char *text)
{
    if (!access_name_fits(slice_str(text)))
        argp_error(state, "%s", access_name_rule);
}

static void take_role(struct user_args *a, struct argp_state *state,
                      const char *text)
{
    take_name(state, text);
    if (a->n_roles == ACCESS_USER_ROLES_MAX)
        argp_error(state, "a user can have at most 16 roles");
    else
        a->roles[a->n_roles++] = text;
}

static void take_word(struct user_args *a, struct argp_state *state,
                      const char *text)
{
    unsigned verb = a->tokens ? TOKEN_CREATE : ADD;
    unsigned end = a->tokens ? VERBS : TOKEN_CREATE;

    if (!state->arg_num) {
        while (verb + 1 < end && strcmp(verbs[verb].name, text) != 0)
            verb++;
        if (strcmp(verbs[verb].name, text) != 0)
            argp_error(state, "unknown subcommand '%.50s'", text);
        a->verb = (enum verb)verb;
    } else if (++a->n_words > verbs[a->verb].most) {
        argp_error(state, "%s takes %s", verbs[a->verb].name,
                   verbs[a->verb].takes);
    } else if (a->n_words == 1) {
        take_name(state, text);
        a->name = text;
    } else {
        take_role(a, state, text);
    }
}

static error_t take_limit(struct limit_option *o, struct argp_state *state,
                          const char *text, bool is_size)
{
    bool parsed;

    *o = (struct limit_option){.given = true};
    if (!strcmp(text, "none"))
        return 0;
    parsed = is_size ? parse_size(text, &o->value) : parse_u64(text, &o->value);
    if (!parsed || !o->value || o->value > ACCESS_LIMIT_MAX)
        argp_error(state, "a limit must be 'none' or %s, not '%.50s'",
                   is_size ? "a size from 1 to 1T" : "a number from 1 to 2^40",
                   text);
    return 0;
}

static void check_args(const struct user_args *a, struct argp_state *state)
{
    bool sets = a->verb == ADD || a->verb == PASSWORD;
    bool limits = a->requests.given || a->bytes.given || a->connections.given;

    if (a->n_words < verbs[a->verb].least)
        argp_error(state, "%s takes %s", verbs[a->verb].name,
                   verbs[a->verb].takes);
    if ((a->role_given && a->verb != ADD) || (a->keep && a->verb != PASSWORD) ||
        ((a->new_file || a->no_password) && !sets) ||
        (limits && a->verb != ADD && a->verb != LIMIT) ||
        (a->lift_denials && a->verb != REVOKE) ||
        (a->ttl && a->verb != TOKEN_CREATE))
        argp_error(state, "one of the options does not apply to %s",
                   verbs[a->verb].name);
    if (a->verb == LIMIT && !limits)
        argp_error(state, "limit needs --requests, --bytes or --connections");
    if (a->no_password && (a->new_file || a->keep))
        argp_error(state, "--no-password cannot be combined with other "
                   "password options");
}

static const struct option_row user_rows[] = {
    {"role", "ROLE", OPTION_CASE(KEY_ROLE),
     "With add: a role to grant; may be repeated"},
    {"new-password-file", "FILE", OPTION_TEXT(user_args, new_file),
     "With add and password: read the new password from the first line of "
     "FILE; - is standard input (default: prompt)"},
    {"no-password", NULL, OPTION_FLAG(user_args, no_password),
     "With add and password: set no password; the user logs in with a token or "
     "a certificate"},
    {"keep", NULL, OPTION_FLAG(user_args, keep),
     "With password: keep the old passwords valid as well"},
    {"lift-denials", NULL, OPTION_FLAG(user_args, lift_denials),
     "With revoke: accept that the user gains commands that the roles deny"},
    {"requests", "N", OPTION_CASE(KEY_REQUESTS),
     "With add and limit: requests per second on each node, or none"},
    {"bytes", "SIZE", OPTION_CASE(KEY_BYTES),
     "With add and limit: bytes received and sent per second on each node, "
     "such as 10M, or none"},
    {"connections", "N", OPTION_CASE(KEY_CONNECTIONS),
     "With add and limit: connections to each node, or none"},
    {0},
};
OPTIONS_FOR_ARGP(user_options, user_rows)

static error_t take(int key, char *arg, struct argp_state *state)
{
    struct user_args *a = state->input;

    switch (key) {
    case KEY_ROLE:
        a->role_given = true;
        take_role(a, state, arg);
        return 0;
    case KEY_TTL:
        if (!parse_lifetime(arg, &a->ttl))
            argp_error(state, "--ttl must be a time with a unit, such as 90d, "
                              "not '%.50s'", arg);
        return 0;
    case KEY_REQUESTS:
        return take_limit(&a->requests, state, arg, false);
    case KEY_BYTES:
        return take_limit(&a->bytes, state, arg, true);
    case KEY_CONNECTIONS:
        return take_limit(&a->connections, state, arg, false);
    case ARGP_KEY_ARG:
        take_word(a, state, arg);
        return 0;
    case ARGP_KEY_NO_ARGS:
        argp_error(state, "missing subcommand");
        return 0;
    case ARGP_KEY_END:
        check_args(a, state);
        return 0;
    default:
        return options_take(user_rows, a, key, arg, state);
    }
}

/* ---- editing a user; a returned string is an error message ---- */

static const char *add_secret(struct access_user *u, struct access_secret s)
{
    if (u->n_secrets == ACCESS_SECRETS_MAX)
        return "a user can have at most 4 passwords and tokens";
    u->secrets[u->n_secrets++] = s;
    return NULL;
}

static void drop_expired(struct access_user *u, uint64_t clock_ms)
{
    unsigned had = u->n_secrets;

    u->n_secrets = 0;
    for (unsigned i = 0; i < had; i++)
        if (!u->secrets[i].expires || u->secrets[i].expires > clock_ms)
            u->secrets[u->n_secrets++] = u->secrets[i];
}

/* Removes the user's secrets with this label, and returns their number.
 * Passwords have the empty label. */
static unsigned remove_secrets(struct access_user *u, const char *label)
{
    unsigned had = u->n_secrets;

    u->n_secrets = 0;
    for (unsigned i = 0; i < had; i++)
        if (!slice_equal(u->secrets[i].label, slice_str(label)))
            u->secrets[u->n_secrets++] = u->secrets[i];
    return had - u->n_secrets;
}

static const char *set_password(struct access_user *u,
                                const struct user_args *a)
{
    if (!a->keep)
        remove_secrets(u, "");
    return a->hash[0] ? add_secret(u, (struct access_secret){
                                          .kind = SECRET_PASSWORD,
                                          .hash = slice_str(a->hash)})
                      : NULL;
}

static const char *grant(struct access_user *u, const struct user_args *a)
{
    for (unsigned i = 0; i < a->n_roles; i++) {
        if (access_user_has_role(u, slice_str(a->roles[i])))
            continue;
        if (u->n_roles == ACCESS_USER_ROLES_MAX)
            return "a user can have at most 16 roles";
        u->roles[u->n_roles++] = slice_str(a->roles[i]);
    }
    return NULL;
}

/* Fails if the user lacks a role, so that a typo does not look like success. */
static const char *revoke_roles(struct access_user *u,
                                const struct user_args *a)
{
    for (unsigned i = 0; i < a->n_roles; i++) {
        unsigned had = u->n_roles;
        u->n_roles = 0;
        for (unsigned k = 0; k < had; k++)
            if (!slice_equal(u->roles[k], slice_str(a->roles[i])))
                u->roles[u->n_roles++] = u->roles[k];
        if (u->n_roles == had)
            return "the user does not have that role";
    }
    return NULL;
}

static const char *edit(struct access_user *u, const struct user_args *a)
{
    const char *fault;

    if (a->requests.given)
        u->limits.requests = a->requests.value;
    if (a->bytes.given)
        u->limits.bytes = a->bytes.value;
    if (a->connections.given)
        u->limits.connections = a->connections.value;
    switch (a->verb) {
    case LIMIT:
        return NULL;
    case ADD:
    case PASSWORD:
        fault = set_password(u, a);
        return fault ? fault : grant(u, a);
    case GRANT:
        return grant(u, a);
    case REVOKE:
        return revoke_roles(u, a);
    case TOKEN_CREATE:
        return add_secret(u, (struct access_secret){
                                 SECRET_TOKEN, a->expires,
                                 slice_str(a->roles[0]),
                                 slice_of(a->digest, sizeof a->digest)});
    case TOKEN_REVOKE:
        return remove_secrets(u, a->roles[0]) ? NULL
                                              : "the user has no such token";
    default:
        u->disabled = a->verb == DISABLE;
        return NULL;
    }
}

/* Returns true if `before` loses a role that grants something, and `after` is
 * allowed a command that such a role denies. */
static bool lifts_denial(const struct access *all,
                         const struct access_user *before,
                         const struct access_user *after)
{
    struct command_set kept = command_rules_denied(after->commands), lost = {0};

    for (unsigned i = 0; i < before->n_roles; i++) {
        const struct access_role *r = access_role_find(all, before->roles[i]);
        const struct command_set its = command_rules_denied(r->commands);
        const bool stays = access_user_has_role(after, r->name);
        for (size_t k = 0; k < ARRAY_LEN(its.bits); k++)
            if (stays || r->rights || r->rules.n)
                (stays ? &kept : &lost)->bits[k] |= its.bits[k];
    }
    for (size_t k = 0; k < ARRAY_LEN(lost.bits); k++)
        if (lost.bits[k] & ~kept.bits[k])
            return true;
    return false;
}

static int plan(struct cli *cli, const struct users *all,
                struct users_change *c, struct buf *body)
{
    struct user_args *a = c->user;
    const struct access_user *before =
        access_user_find(&all->access, slice_str(a->name));
    struct access_user u = {.name = slice_str(a->name)};
    bool takes_away = a->verb == REVOKE || a->verb == TOKEN_REVOKE;
    const char *fault;

    if (a->verb == ADD && before)
        return cli_error(cli, EXIT_REFUSED, "%s: refused: the user already "
                         "exists", c->what);
    if (a->verb != ADD && !before)
        return cli_error(cli, EXIT_NOT_FOUND, "%s: there is no such user",
                         c->what);
    if (a->verb == REMOVE) {
        c->kind = ACCESS_USER_REMOVE;
        buf_append(body, u.name.data, u.name.size);
        return 0;
    }
    if (before)
        u = *before;
    if (a->ttl && !a->expires)
        a->expires = users_clock(&all->survey) + a->ttl;
    if (a->verb == TOKEN_CREATE || a->verb == PASSWORD)
        drop_expired(&u, users_clock(&all->survey));
    fault = edit(&u, a);
    if (fault)
        return cli_error(cli, takes_away ? EXIT_NOT_FOUND : EXIT_REFUSED,
                         "%s: %s%s", c->what, takes_away ? "" : "refused: ",
                         fault);
    if (a->verb == REVOKE && !a->lift_denials &&
        lifts_denial(&all->access, before, &u))
        return cli_error(cli, EXIT_REFUSED, "%s: refused: the user would gain "
                         "commands that the role denies: first grant a role "
                         "that denies them, or add --lift-denials", c->what);
    access_user_encode(&u, body);
    return 0;
}

static int plan_anonymous(struct cli *cli, const struct users *all,
                          struct users_change *c, struct buf *body)
{
    buf_u8(body, 0);
    return all->survey.map->level >= LEVEL_OF_REQUIRED_LOGINS
               ? 0
               : cli_error(cli, EXIT_REFUSED, "%s: refused: below feature "
                           "level 11, it suffices to remove requirepass",
                           c->what);
}

/* ---- execution ---- */

/* Reads the new password and hashes it into a->hash, so that the password
 * itself does not leave this process. */
static int hash_password(struct cli *cli, const char *what, struct user_args *a)
{
    char password[ACCESS_PASSWORD_MAX + 1], error[COAT_ERROR_MAX];
    int code = 0;

    if (!password_new(cli, a->name, a->new_file, password, error))
        code = cli_error(cli, EXIT_USAGE, "%s: %s", what, error);
    else if (secret_hash(slice_str(password), a->hash) != STATUS_OK)
        code = cli_fail(cli, what, COAT_NO_MEMORY, "");
    explicit_bzero(password, sizeof password);
    return code;
}

static int print_token(struct cli *cli, const struct user_args *a,
                       const char *token)
{
    if (cli->output == OUTPUT_JSON)
        json_print(json_pack("{ssssssso}", "user", a->name, "label",
                             a->roles[0], "token", token, "expires_ms",
                             json_u64(a->expires)), cli->out);
    else
        fprintf(cli->out, "%s\n", token);
    return EXIT_DONE;
}

static int change(struct cli *cli, struct user_args *a)
{
    char what[ACCESS_NAME_MAX + 32], token[SECRET_TOKEN_SIZE];
    struct users_change c = {.what = what, .plan = plan, .user = a,
                             .kind = ACCESS_USER_PUT,
                             .only_admits = a->verb == TOKEN_CREATE};
    int code = 0;

    snprintf(what, sizeof what, "%s %s %s", a->tokens ? "token" : "user",
             verbs[a->verb].name, a->name);
    if ((a->verb == ADD || a->verb == PASSWORD) && !a->no_password)
        code = hash_password(cli, what, a);
    if (a->verb == TOKEN_CREATE) {
        secret_token(token);
        secret_digest(slice_str(token), a->digest);
    }
    if (!code)
        code = users_change(cli, &c);
    if (code)
        return code;
    return a->verb == TOKEN_CREATE ? print_token(cli, a, token)
                                   : users_done(cli, &c);
}

static int allow_anonymous(struct cli *cli)
{
    struct users_change c = {.what = "user allow-anonymous",
                             .plan = plan_anonymous, .kind = ACCESS_LOGINS};

    return users_change(cli, &c) ?: users_done(cli, &c);
}

static int print_identity(struct cli *cli, const struct ask *a)
{
    struct auth_reply m = {.status = a->status};
    json_t *j;

    if (!a->status && auth_reply_decode(buf_slice(&a->reply), &m))
        m.status = STATUS_BAD_MESSAGE;
    if (m.status)
        return cli_fail(cli, "user whoami", (enum coat_status)m.status,
                        a->detail);
    if (cli->output == OUTPUT_JSON) {
        j = json_pack("{sn}", "user");
        if (m.user.size)
            json_set_bytes(j, "user", m.user);
        json_print(j, cli->out);
    } else if (m.user.size) {
        fprintf(cli->out, "%.*s\n", (int)m.user.size,
                (const char *)m.user.data);
    } else {
        fprintf(cli->out, "not logged in: no login is needed\n");
    }
    return EXIT_DONE;
}

static int whoami(struct cli *cli)
{
    struct address at[CLI_NODES_MAX];
    struct ask a = {.status = STATUS_CONNECTION};
    unsigned n;
    int code;

    if (!cli_endpoints(cli, at, &n))
        return EXIT_USAGE;
    for (unsigned i = 0; i < n && status_retry(a.status) != RETRY_NO; i++) {
        a = (struct ask){.address = at[i], .tls = cli->secure,
                         .type = MESSAGE_AUTH};
        ask_all(&a, 1, MS(cli->timeout));
    }
    code = print_identity(cli, &a);
    ask_release(&a, 1);
    return code;
}

int cmd_user(struct cli *cli, int argc, char **argv)
{
    static const struct argp argp = {
        user_options, take,
        "add|remove|password|enable|disable NAME\ngrant|revoke NAME ROLE...\n"
        "limit|show NAME\nlist|whoami|allow-anonymous",
        "Manage the cluster's users. Once a user exists, every client must log "
        "in, so the first user must be an admin: coatcheck user add NAME "
        "--role admin\v"
        "A user may do anything that one of their roles allows; see `coatcheck "
        "role --help`. The command returns after every reachable node has "
        "applied the change. Removing or disabling a user closes their "
        "connections. The last enabled admin cannot be removed or disabled. "
        "Requests above a user's limits are delayed, and then refused.\n\n"
        "A cluster without users requires a login once a node has had "
        "requirepass. allow-anonymous ends that; then restart each node "
        "without the setting.",
        cli_common, NULL, NULL};
    struct user_args a = {0};

    if (cli_parse(cli, &argp, argc, argv, &a))
        return EXIT_USAGE;
    if (a.verb == WHOAMI)
        return whoami(cli);
    if (a.verb == ANONYMOUS)
        return allow_anonymous(cli);
    return a.verb == LIST || a.verb == SHOW ? user_list(cli, a.name)
                                            : change(cli, &a);
}

static const struct argp_option token_options[] = {
    {"ttl", KEY_TTL, "TIME", 0,
     "With create: expire the token after this time, such as 12h or 90d "
     "(default: never)", 0},
    {0},
};

int cmd_token(struct cli *cli, int argc, char **argv)
{
    static const struct argp argp = {
        token_options, take, "create|revoke USER LABEL\nlist [USER]",
        "A token is a random secret that a program uses to log in instead of "
        "the user's password. create prints the token only once: the cluster "
        "stores only its hash.\v"
        "Connections that logged in with a token are closed when it expires or "
        "is revoked. A user can have at most 4 passwords and tokens.",
        cli_common, NULL, NULL};
    struct user_args a = {.tokens = true};

    if (cli_parse(cli, &argp, argc, argv, &a))
        return EXIT_USAGE;
    return a.verb == TOKEN_LIST ? user_list_tokens(cli, a.name)
                                : change(cli, &a);
}
