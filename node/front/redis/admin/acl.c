/* acl.c - the ACL subcommands that change no users; see also acl_change.c. */
#include "node/front/redis/redis.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/front/audit.h"
#include "node/front/redis/admin/acl_rules.h"
#include "node/front/redis/admin/rights.h"
#include "proto/auth/denials.h"
#include "rpc/tls/secret.h"

enum { GENPASS_BITS = 256, GENPASS_BITS_MAX = 4096, LOG_ENTRIES = 10 };

static const struct access *users_of(const struct redis_client *c)
{
    return rights_access(c->door->l->rights);
}

static void append(struct buf *out, const char *text)
{
    buf_append(out, text, strlen(text));
}

/* Writes `text` as a bulk string, and clears it for reuse. */
static void reply_text(struct buf *out, struct buf *text)
{
    resp_bulk(out, buf_slice(text));
    buf_clear(text);
}

/* Appends a digest of the stored hash. It has the length of a Redis password
 * hash, but does not help to guess the password. */
static void append_digest(struct buf *out, const struct access_secret *s)
{
    uint8_t digest[ACCESS_DIGEST_BYTES];
    char text[2 * sizeof digest + 1];

    secret_digest(s->hash, digest);
    secret_hex(digest, sizeof digest, text);
    append(out, text);
}

/* Appends "role:NAME", or "role:NAME(-keys,-sort)" if it has command rules. */
static void append_role(struct buf *out, const struct access *all,
                        struct slice role)
{
    struct slice list = access_role_find(all, role)->commands, rule;

    append(out, "role:");
    buf_append(out, role.data, role.size);
    append(out, list.size ? "(" : "");
    while (command_rules_next(&list, &rule)) {
        buf_append(out, rule.data, rule.size);
        append(out, list.size ? "," : ")");
    }
}

/* ---- users ---- */

static void whoami(struct redis_client *c, const struct redis_args *a,
                   struct buf *out)
{
    (void)a;
    resp_bulk(out, redis_user(c));
}

static void users(struct redis_client *c, const struct redis_args *a,
                  struct buf *out)
{
    const struct access *all = users_of(c);

    (void)a;
    resp_array(out, all->guarded ? all->n_users : 1);
    if (!all->guarded)
        resp_bulk_text(out, "default");
    for (unsigned i = 0; i < all->n_users; i++)
        resp_bulk(out, all->users[i].name);
}

static void append_user(struct buf *line, const struct access *all,
                        const struct access_user *u)
{
    append(line, "user ");
    buf_append(line, u->name.data, u->name.size);
    append(line, u->disabled ? " off " : " on ");
    for (unsigned i = 0; i < u->n_roles; i++) {
        append_role(line, all, u->roles[i]);
        append(line, " ");
    }
    for (unsigned i = 0; i < u->n_secrets; i++) {
        append(line, "#");
        append_digest(line, &u->secrets[i]);
        append(line, " ");
    }
    acl_keys_text(u, line);
    append(line, line->data[line->size - 1] == ' ' ? "" : " ");
    if (access_user_has_all_channels(u)) {
        append(line, "&* ");
    } else if (access_user_has_channel_rules(u)) {
        append(line, "resetchannels ");
        acl_channels_text(u, line);
        append(line, line->data[line->size - 1] == ' ' ? "" : " ");
    }
    acl_commands_text(u, line);
}

static void list(struct redis_client *c, const struct redis_args *a,
                 struct buf *out)
{
    const struct access *all = users_of(c);
    struct buf line = {0};

    (void)a;
    resp_array(out, all->guarded ? all->n_users : 1);
    if (!all->guarded)
        resp_bulk_text(out, "user default on nopass ~* &* +@all");
    for (unsigned i = 0; i < all->n_users; i++) {
        append_user(&line, all, &all->users[i]);
        reply_text(out, &line);
    }
    buf_release(&line);
}

static void getuser(struct redis_client *c, const struct redis_args *a,
                    struct buf *out)
{
    const struct access_user *u =
        access_user_find(users_of(c), redis_arg(a, 2));
    struct buf text = {0};

    if (!u) {
        resp_null(out, c->protocol);
        return;
    }
    resp_map(out, c->protocol, 6);
    resp_bulk_text(out, "flags");
    resp_set(out, c->protocol, 1 + u->n_roles);
    resp_bulk_text(out, u->disabled ? "off" : "on");
    for (unsigned i = 0; i < u->n_roles; i++) {
        append_role(&text, users_of(c), u->roles[i]);
        reply_text(out, &text);
    }
    resp_bulk_text(out, "passwords");
    resp_array(out, u->n_secrets);
    for (unsigned i = 0; i < u->n_secrets; i++) {
        append_digest(&text, &u->secrets[i]);
        reply_text(out, &text);
    }
    resp_bulk_text(out, "commands");
    acl_commands_text(u, &text);
    reply_text(out, &text);
    resp_bulk_text(out, "keys");
    acl_keys_text(u, &text);
    reply_text(out, &text);
    resp_bulk_text(out, "channels");
    acl_channels_text(u, &text);
    reply_text(out, &text);
    resp_bulk_text(out, "selectors");
    resp_array(out, 0);
    buf_release(&text);
}

/* ---- DRYRUN, CAT and GENPASS ---- */

static void quote(struct buf *text, const char *before, struct slice word,
                  const char *behind)
{
    append(text, before);
    buf_append(text, word.data, MIN_OF(word.size, (size_t)128));
    append(text, behind);
}

static void dryrun(struct redis_client *c, const struct redis_args *a,
                   struct buf *out)
{
    const struct holder *h = rights_holder(c->door->l->rights, redis_arg(a, 2));
    struct resp_parser rest = *a->parser;
    const struct redis_args asked = {&rest, a->n - 3};
    const struct redis_command *what;
    struct buf text = {0};
    char denial[200];
    uint32_t key;

    rest.args += 3;
    what = redis_command_of(&asked);
    if (!h || !what || what->flags & REDIS_ATTACK) {
        quote(&text, h ? "ERR Command '" : "ERR User '", redis_arg(a, 2 + !!h),
              "' not found");
        resp_error(out, buf_slice(&text));
    } else if (!redis_arity_fits(what, asked.n)) {
        redis_arity_error(out, what->name);
    } else if (redis_denied(h, what, &asked)) {
        resp_bulk_text(out, denials_text("", h->user->name,
                                         redis_denied(h, what, &asked), denial,
                                         sizeof denial));
    } else if (!redis_lack(h, redis_keyspace_id(c), what, &asked, &key)) {
        resp_simple(out, "OK");
    } else {
        append(&text, "This user has no permissions to ");
        quote(&text, key ? "access the '" : "run the '",
              key ? redis_arg(&asked, key) : slice_str(what->name),
              !key                         ? "' command"
              : what->flags & REDIS_PUBSUB ? "' channel"
                                           : "' key");
        reply_text(out, &text);
    }
    buf_release(&text);
}

/* Returns true if `row` is in `category`, and we support its command. */
static bool is_listed(const struct command_row *row, uint32_t category)
{
    return row->categories & category &&
           redis_command_find(slice_of(row->name, strcspn(row->name, "|")));
}

static void cat(struct redis_client *c UNUSED, const struct redis_args *a,
                struct buf *out)
{
    uint32_t category = a->n > 2 ? command_category_find(redis_arg(a, 2)) : 0;
    struct buf text = {0};
    unsigned n = 0;

    if (a->n == 2) {
        resp_array(out, COMMAND_CATEGORIES);
        for (unsigned i = 0; i < COMMAND_CATEGORIES; i++)
            resp_bulk_text(out, command_categories[i]);
    } else if (a->n > 3) {
        redis_arity_error(out, "acl|cat");
    } else if (!category) {
        quote(&text, "ERR Unknown category '", redis_arg(a, 2), "'");
        resp_error(out, buf_slice(&text));
        buf_release(&text);
    } else {
        for (unsigned i = 0; i < command_table_rows; i++)
            n += is_listed(&command_table[i], category);
        resp_array(out, n);
        for (unsigned i = 0; i < command_table_rows; i++)
            if (is_listed(&command_table[i], category))
                resp_bulk_text(out, command_table[i].name);
    }
}

static void genpass(struct redis_client *c, const struct redis_args *a,
                    struct buf *out)
{
    uint8_t bytes[GENPASS_BITS_MAX / 8];
    char text[2 * sizeof bytes + 1];
    int64_t bits = GENPASS_BITS;

    (void)c;
    if (a->n > 3 || (a->n == 3 && !resp_to_integer(redis_arg(a, 2), &bits)) ||
        bits < 1 || bits > GENPASS_BITS_MAX) {
        redis_error(out, "ERR ACL GENPASS argument must be the number of bits "
                         "for the output password, a positive number up to "
                         "4096");
        return;
    }
    secret_random(bytes, sizeof bytes);
    secret_hex(bytes, sizeof bytes, text);
    resp_bulk(out, slice_of(text, (size_t)(bits + 3) / 4));
}

/* ---- ACL LOG ---- */

static void log_entry(const struct redis_client *c, const struct audit_entry *e,
                      struct buf *out)
{
    char client[400];

    /* Fill in zeros for the numeric fields, which client libraries expect to
     * find. */
    snprintf(client, sizeof client, "id=0 addr=%s:0 name= age=0 idle=0 db=0 "
             "sub=0 psub=0 multi=-1 qbuf=0 qbuf-free=0 argv-mem=0 obl=0 oll=0 "
             "omem=0 tot-mem=0 user=%s", e->host, e->user);
    resp_map(out, c->protocol, 7);
    resp_bulk_text(out, "count");
    resp_integer(out, (int64_t)e->count);
    resp_bulk_text(out, "reason");
    resp_bulk_text(out, e->kind == REFUSAL_KEY       ? "key"
                        : e->kind == REFUSAL_COMMAND ? "command"
                        : e->kind == REFUSAL_CHANNEL ? "channel"
                                                     : "auth");
    resp_bulk_text(out, "context");
    resp_bulk_text(out, "toplevel");
    resp_bulk_text(out, "object");
    resp_bulk_text(out, e->what);
    resp_bulk_text(out, "username");
    resp_bulk_text(out, e->user);
    resp_bulk_text(out, "age-seconds");
    resp_double(out, c->protocol,
                (double)instant_since(node_now(), e->last).ms / 1000);
    resp_bulk_text(out, "client-info");
    resp_bulk_text(out, client);
}

static void show_log(struct redis_client *c, const struct redis_args *a,
                     struct buf *out)
{
    struct audit *audit = c->pass.guard->audit;
    struct audit_entry *entries;
    int64_t most = LOG_ENTRIES;
    unsigned n;

    if (a->n == 3 && redis_arg_is(a, 2, "RESET")) {
        audit_reset(audit, node_now());
        resp_simple(out, "OK");
        return;
    }
    if (a->n > 3 || (a->n == 3 && !resp_to_integer(redis_arg(a, 2), &most))) {
        redis_error(out, "ERR value is not an integer or out of range");
        return;
    }
    entries = xcalloc(AUDIT_KEPT, sizeof *entries);
    n = audit_entries(audit, entries);
    if (most < n)
        n = most < 0 ? 0 : (unsigned)most;
    resp_array(out, n);
    for (unsigned i = 0; i < n; i++)
        log_entry(c, &entries[i], out);
    free(entries);
}

void redis_acl(struct redis_client *c, const struct redis_args *a,
               struct buf *out)
{
    static const struct redis_sub subs[] = {
        {"whoami", whoami},
        {"users", users},
        {"list", list},
        {"getuser", getuser},
        {"setuser", NULL}, /* handled in acl_change.c */
        {"deluser", NULL},
        {"dryrun", dryrun},
        {"cat", cat},
        {"genpass", genpass},
        {"log", show_log},
    };

    redis_sub(subs, ARRAY_LEN(subs), "acl", c, a, out);
}
