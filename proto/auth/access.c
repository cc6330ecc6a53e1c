/* access.c - see access.h. */
#include "proto/auth/access.h"

#include <assert.h>
#include <stdlib.h>

#include "proto/auth/command_rules.h"

enum { HEAD_BYTES = 16, AT_EPOCH = 8, FLAG_GUARDED = 1 };
enum { USER_DISABLED = 1, USER_LIMITED = 2 };
enum { HAS_COMMANDS = 0x80 }; /* in the byte of rights */

#define ID_EXACT_KEY (ACCESS_CHANNELS - 1)
#define ID_ALL_CHANNELS (ACCESS_CHANNELS - 2) /* the pattern "*" */

#define TEXT(literal) {(const uint8_t *)(literal), sizeof(literal) - 1}

const struct access_role access_builtin_roles[ACCESS_BUILTIN_ROLES] = {
    {TEXT("admin"), RIGHT_ADMIN, {0, TEXT("")}},
    {TEXT("operator"), RIGHT_OPERATE, {0, TEXT("")}},
    /* These two roles have one rule each, for all keys of all keyspaces. */
    {TEXT("reader"), 0, {1, TEXT("\0\0\0\0\1\1\0")}},
    {TEXT("writer"), 0, {1, TEXT("\0\0\0\0\3\1\0")}},
};

const char access_name_rule[] =
    "a name must have 1 to 64 characters from A-Z a-z 0-9 . _ - @";
static const char cut_off[] = "it is truncated";

static bool is_one_of(uint8_t c, const char *others)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
           (c >= '0' && c <= '9') || (c && strchr(others, c));
}

bool access_name_fits(struct slice name)
{
    if (!name.size || name.size > ACCESS_NAME_MAX)
        return false;
    for (size_t i = 0; i < name.size; i++)
        if (!is_one_of(name.data[i], "._-@"))
            return false;
    return true;
}

const char *access_password_fault(struct slice password)
{
    if (!password.size)
        return "the password is empty";
    if (password.size > ACCESS_PASSWORD_MAX)
        return "the password is longer than 256 bytes";
    return memchr(password.data, 0, password.size)
               ? "the password contains a NUL byte"
               : NULL;
}

bool access_user_is_extended(const struct access_user *u)
{
    return access_has_limits(&u->limits) || u->commands.size;
}

static uint8_t format_of(const struct access *a)
{
    for (unsigned i = 0; i < a->n_users; i++)
        if (access_user_is_extended(&a->users[i]))
            return ACCESS_FORMAT_EXTENDED;
    for (unsigned i = 0; i < a->n_roles; i++)
        if (a->roles[i].commands.size)
            return ACCESS_FORMAT_EXTENDED;
    return ACCESS_FORMAT;
}

/* ---- writing ---- */

static void put_text(struct buf *out, struct slice text)
{
    assert(text.size <= UINT8_MAX);
    buf_u8(out, (uint8_t)text.size);
    buf_append(out, text.data, text.size);
}

static void put_rules(struct buf *out, const struct access_rules *rules)
{
    assert(rules->n <= UINT8_MAX);
    buf_u8(out, (uint8_t)rules->n);
    buf_append(out, rules->bytes.data, rules->bytes.size);
}

static void put_rights(struct buf *out, unsigned rights, struct slice commands)
{
    buf_u8(out, (uint8_t)(rights | (commands.size ? HAS_COMMANDS : 0)));
}

static void put_commands(struct buf *out, struct slice commands)
{
    assert(commands.size <= UINT16_MAX);
    if (!commands.size)
        return;
    buf_u16(out, (uint16_t)commands.size);
    buf_append(out, commands.data, commands.size);
}

void access_rule_encode(const struct access_rule *rule, struct buf *out)
{
    uint32_t id = rule->all_keyspaces ? 0 : rule->keyspace;

    if (id == ACCESS_CHANNELS && slice_equal(rule->prefix, slice_str("*")))
        id = ID_ALL_CHANNELS;
    buf_u32(out, rule->exact ? ID_EXACT_KEY : id);
    buf_u8(out, (uint8_t)rule->rights);
    buf_u8(out, rule->all_keyspaces && !rule->exact);
    put_text(out, rule->prefix);
}

void access_role_encode(const struct access_role *role, struct buf *out)
{
    put_text(out, role->name);
    put_rights(out, role->rights, role->commands);
    put_rules(out, &role->rules);
    put_commands(out, role->commands);
}

void access_secret_encode(const struct access_secret *s, struct buf *out)
{
    buf_u8(out, (uint8_t)s->kind);
    buf_u64(out, s->expires);
    put_text(out, s->label);
    put_text(out, s->hash);
}

void access_user_encode(const struct access_user *u, struct buf *out)
{
    bool limited = access_has_limits(&u->limits);

    put_text(out, u->name);
    buf_u8(out,
           (u->disabled ? USER_DISABLED : 0) | (limited ? USER_LIMITED : 0));
    put_rights(out, u->own, u->commands);
    buf_u64(out, u->created);
    buf_u8(out, (uint8_t)u->n_roles);
    for (unsigned i = 0; i < u->n_roles; i++)
        put_text(out, u->roles[i]);
    put_rules(out, &u->rules);
    buf_u8(out, (uint8_t)u->n_secrets);
    for (unsigned i = 0; i < u->n_secrets; i++)
        access_secret_encode(&u->secrets[i], out);
    if (limited) {
        buf_u64(out, u->limits.requests);
        buf_u64(out, u->limits.bytes);
        buf_u64(out, u->limits.connections);
    }
    put_commands(out, u->commands);
}

void access_encode(const struct access *a, struct buf *out)
{
    buf_u8(out, format_of(a));
    buf_u8(out, a->guarded ? FLAG_GUARDED : 0);
    buf_u16(out, (uint16_t)a->n_tickets);
    buf_u16(out, (uint16_t)a->n_roles);
    buf_u16(out, (uint16_t)a->n_users);
    buf_u64(out, a->epoch);
    for (unsigned i = 0; i < a->n_tickets; i++)
        access_secret_encode(&a->tickets[i], out);
    for (unsigned i = 0; i < a->n_roles; i++)
        access_role_encode(&a->roles[i], out);
    for (unsigned i = 0; i < a->n_users; i++)
        access_user_encode(&a->users[i], out);
}

/* ---- decoding parts of a document ---- */

static struct slice take_text(struct reader *r)
{
    return reader_bytes(r, reader_u8(r));
}

static const char *rule_read(struct reader *r, struct access_rule *out)
{
    unsigned all_keyspaces;

    out->keyspace = reader_u32(r);
    out->rights = reader_u8(r);
    all_keyspaces = reader_u8(r);
    out->all_keyspaces = all_keyspaces;
    out->prefix = take_text(r);
    if (r->failed)
        return cut_off;
    if (all_keyspaces > 1 || (all_keyspaces && out->keyspace))
        return "a rule is for one keyspace or for all";
    out->exact = out->keyspace == ID_EXACT_KEY;
    if (out->exact) {
        out->keyspace = 0;
        out->all_keyspaces = true;
    } else if (out->keyspace == ID_ALL_CHANNELS) {
        out->keyspace = ACCESS_CHANNELS;
    }
    return out->rights && !(out->rights & ~RIGHTS_OF_KEYS)
               ? NULL
               : "a rule must allow reading, writing or both";
}

bool access_rule_next(struct reader *r, struct access_rule *out)
{
    while (reader_left(r) && !rule_read(r, out))
        if (out->keyspace != ACCESS_CHANNELS)
            return true;
    return false;
}

bool access_channel_next(struct reader *r, struct slice *pattern)
{
    struct access_rule rule;

    while (reader_left(r) && !rule_read(r, &rule))
        if (rule.keyspace == ACCESS_CHANNELS) {
            *pattern = rule.prefix;
            return true;
        }
    return false;
}

static const char *rules_read(struct reader *r, struct access_rules *out)
{
    const char *fault = NULL;
    struct access_rule rule;

    out->n = reader_u8(r);
    out->bytes.data = r->at;
    if (out->n > ACCESS_RULES_MAX)
        return "a role or a user has at most 64 rules";
    for (unsigned i = 0; i < out->n && !fault; i++)
        fault = rule_read(r, &rule);
    out->bytes.size = (size_t)(r->at - out->bytes.data);
    return r->failed ? cut_off : fault;
}

/* Reads the command rules if `*rights` announces them, and clears that bit. */
static const char *commands_read(struct reader *r, unsigned *rights,
                                 struct slice *out)
{
    *out = slice_of("", 0);
    if (!(*rights & HAS_COMMANDS))
        return NULL;
    *rights &= ~(unsigned)HAS_COMMANDS;
    *out = reader_bytes(r, reader_u16(r));
    if (r->failed)
        return cut_off;
    return out->size && command_rules_valid(*out)
               ? NULL
               : "the command rules are malformed or exceed 4096 bytes";
}

const char *access_role_read(struct reader *r, struct access_role *out)
{
    const char *fault;

    out->name = take_text(r);
    out->rights = reader_u8(r);
    fault = rules_read(r, &out->rules);
    if (!fault)
        fault = commands_read(r, &out->rights, &out->commands);
    if (fault)
        return fault;
    if (!access_name_fits(out->name))
        return access_name_rule;
    for (unsigned i = 0; i < ACCESS_BUILTIN_ROLES; i++)
        if (slice_equal(out->name, access_builtin_roles[i].name))
            return "the roles admin, operator, reader and writer are built in "
                   "and cannot be changed";
    return out->rights & ~RIGHTS_OF_CLUSTER ? "unknown right" : NULL;
}

static bool hash_fits(struct slice hash)
{
    const size_t begins = sizeof ACCESS_HASH_PREFIX - 1;

    if (hash.size <= begins || hash.size > ACCESS_HASH_MAX ||
        memcmp(hash.data, ACCESS_HASH_PREFIX, begins) != 0)
        return false;
    for (size_t i = begins; i < hash.size; i++)
        if (!is_one_of(hash.data[i], "./$"))
            return false;
    return true;
}

const char *access_secret_read(struct reader *r, struct access_secret *out)
{
    unsigned kind = reader_u8(r);

    out->kind = kind == SECRET_PASSWORD ? SECRET_PASSWORD : SECRET_TOKEN;
    out->expires = reader_u64(r);
    out->label = take_text(r);
    out->hash = take_text(r);
    if (r->failed)
        return cut_off;
    if (kind == SECRET_PASSWORD)
        return hash_fits(out->hash) && !out->expires && !out->label.size
                   ? NULL
                   : "a password must be stored as a yescrypt hash with the "
                     "default cost";
    if (kind != SECRET_TOKEN || out->hash.size != ACCESS_DIGEST_BYTES)
        return "a secret must be a password or a token";
    return access_name_fits(out->label) ? NULL : access_name_rule;
}

static const char *secrets_read(struct reader *r, struct access_user *u)
{
    u->n_secrets = reader_u8(r);
    if (u->n_secrets > ACCESS_SECRETS_MAX)
        return "a user has at most 4 passwords and tokens";
    for (unsigned i = 0; i < u->n_secrets; i++) {
        const struct access_secret *s = &u->secrets[i];
        const char *fault = access_secret_read(r, &u->secrets[i]);
        if (fault)
            return fault;
        for (unsigned k = 0; k < i && s->kind == SECRET_TOKEN; k++)
            if (slice_equal(s->label, u->secrets[k].label))
                return "the user already has a token with this label";
    }
    return r->failed ? cut_off : NULL;
}

static const char *limits_read(struct reader *r, struct access_limits *out)
{
    out->requests = reader_u64(r);
    out->bytes = reader_u64(r);
    out->connections = reader_u64(r);
    if (r->failed)
        return cut_off;
    if (out->requests > ACCESS_LIMIT_MAX || out->bytes > ACCESS_LIMIT_MAX ||
        out->connections > ACCESS_LIMIT_MAX)
        return "a limit is at most 2^40";
    return access_has_limits(out) ? NULL : "a limited user has no limit";
}

const char *access_user_read(struct reader *r, struct access_user *out)
{
    unsigned flags, n_roles;
    const char *fault;

    *out = (struct access_user){.name = take_text(r)};
    flags = reader_u8(r);
    out->disabled = flags & USER_DISABLED;
    out->own = reader_u8(r);
    out->created = reader_u64(r);
    n_roles = reader_u8(r);
    if (n_roles > ACCESS_USER_ROLES_MAX)
        return "a user has at most 16 roles";
    while (out->n_roles < n_roles && !r->failed) {
        struct slice role = take_text(r);
        if (access_user_has_role(out, role))
            return "a user cannot have the same role twice";
        out->roles[out->n_roles++] = role;
    }
    fault = rules_read(r, &out->rules);
    if (!fault)
        fault = secrets_read(r, out);
    if (!fault && flags & USER_LIMITED)
        fault = limits_read(r, &out->limits);
    if (!fault)
        fault = commands_read(r, &out->own, &out->commands);
    if (fault)
        return fault;
    if (flags > (USER_DISABLED | USER_LIMITED) ||
        out->own & ~(RIGHTS_OF_KEYS | RIGHT_ADMIN))
        return "unknown right";
    return access_name_fits(out->name) ? NULL : access_name_rule;
}

/* ---- decoding a whole document ---- */

static const char *user_fault(const struct access *a, unsigned at)
{
    const struct access_user *u = &a->users[at];

    if (at && slice_compare(a->users[at - 1].name, u->name) >= 0)
        return "users are not sorted by name";
    for (unsigned i = 0; i < u->n_roles; i++)
        if (!access_role_find(a, u->roles[i]))
            return "a user has a role that does not exist";
    return NULL;
}

static const char *lists_read(struct reader *r, struct access *a)
{
    const char *fault = NULL;

    for (unsigned i = 0; i < a->n_tickets && !fault; i++) {
        fault = access_secret_read(r, &a->tickets[i]);
        if (!fault && !a->tickets[i].expires)
            fault = "a ticket must have an expiry time";
    }
    for (unsigned i = 0; i < a->n_roles && !fault; i++) {
        fault = access_role_read(r, &a->roles[i]);
        if (!fault && i &&
            slice_compare(a->roles[i - 1].name, a->roles[i].name) >= 0)
            fault = "roles are not sorted by name";
    }
    for (unsigned i = 0; i < a->n_users && !fault; i++) {
        fault = access_user_read(r, &a->users[i]);
        if (!fault)
            fault = user_fault(a, i);
    }
    return fault;
}

static enum status refuse(struct access *a, enum status st, const char *text,
                          const char **why)
{
    access_release(a);
    if (why)
        *why = text;
    return st;
}

enum status access_decode(struct slice bytes, struct access *out,
                          const char **why)
{
    struct reader r;
    const char *fault;
    unsigned format, flags;

    *out = (struct access){0};
    if (!bytes.size)
        return STATUS_OK;
    r = reader_of(bytes);
    format = reader_u8(&r);
    if (format != ACCESS_FORMAT && format != ACCESS_FORMAT_EXTENDED)
        return refuse(out, STATUS_WRONG_VERSION,
                      "it was written by a newer release", why);
    flags = reader_u8(&r);
    out->guarded = flags & FLAG_GUARDED;
    out->n_tickets = reader_u16(&r);
    out->n_roles = reader_u16(&r);
    out->n_users = reader_u16(&r);
    out->epoch = reader_u64(&r);
    if (r.failed)
        return refuse(out, STATUS_BAD_MESSAGE, cut_off, why);
    if (bytes.size > ACCESS_BYTES_MAX || out->n_users > ACCESS_USERS_MAX ||
        out->n_roles > ACCESS_ROLES_MAX || out->n_tickets > ACCESS_TICKETS_MAX)
        return refuse(out, STATUS_TOO_LARGE,
                      "a cluster has at most 4096 users and 1024 roles, of 1 "
                      "MiB in total", why);
    if (flags > FLAG_GUARDED || (out->n_users && !out->guarded))
        return refuse(out, STATUS_INVALID, "its flags are invalid", why);
    out->users = xcalloc(out->n_users + 1, sizeof *out->users);
    out->roles = xcalloc(out->n_roles + 1, sizeof *out->roles);
    fault = lists_read(&r, out);
    if (!fault && format != format_of(out))
        fault = "its format does not match its records";
    if (fault)
        return refuse(out, r.failed ? STATUS_BAD_MESSAGE : STATUS_INVALID,
                      fault, why);
    return reader_left(&r) ? refuse(out, STATUS_BAD_MESSAGE,
                                    "it has trailing bytes", why)
                           : STATUS_OK;
}

void access_release(struct access *a)
{
    free(a->users);
    free(a->roles);
    *a = (struct access){0};
}

uint64_t access_epoch(struct slice bytes)
{
    return bytes.size < HEAD_BYTES ? 0 : get_u64(bytes.data + AT_EPOCH);
}

/* ---- lookup ---- */

/* Compares a name with a user or a role; the name is the first field of
 * both. */
static int by_name(const void *name, const void *row)
{
    return slice_compare(*(const struct slice *)name,
                         *(const struct slice *)row);
}

const struct access_user *access_user_find(const struct access *a,
                                           struct slice name)
{
    return a->n_users ? bsearch(&name, a->users, a->n_users, sizeof *a->users,
                                by_name)
                      : NULL;
}

const struct access_role *access_role_find(const struct access *a,
                                           struct slice name)
{
    for (unsigned i = 0; i < ACCESS_BUILTIN_ROLES; i++)
        if (slice_equal(name, access_builtin_roles[i].name))
            return &access_builtin_roles[i];
    return a->n_roles ? bsearch(&name, a->roles, a->n_roles, sizeof *a->roles,
                                by_name)
                      : NULL;
}

bool access_user_has_role(const struct access_user *u, struct slice role)
{
    for (unsigned i = 0; i < u->n_roles; i++)
        if (slice_equal(u->roles[i], role))
            return true;
    return false;
}

bool access_user_has_all_channels(const struct access_user *u)
{
    struct reader r = reader_of(u->rules.bytes);
    struct slice pattern;

    while (access_channel_next(&r, &pattern))
        if (slice_equal(pattern, slice_str("*")))
            return true;
    return false;
}

bool access_user_has_channel_rules(const struct access_user *u)
{
    struct reader r = reader_of(u->rules.bytes);
    struct slice pattern;

    return access_channel_next(&r, &pattern) &&
           !access_user_has_all_channels(u);
}

static bool owns_everything(const struct access_user *u)
{
    struct access_rule rule;
    struct reader r;
    unsigned rights = 0;

    if (u->own != (RIGHTS_OF_KEYS | RIGHT_ADMIN) || !u->rules.n)
        return false;
    r = reader_of(u->rules.bytes);
    while (access_rule_next(&r, &rule))
        if (rule.all_keyspaces && !rule.prefix.size && !rule.exact)
            rights |= rule.rights;
    return rights == RIGHTS_OF_KEYS;
}

unsigned access_user_rights(const struct access *a,
                            const struct access_user *u)
{
    unsigned rights = owns_everything(u) ? RIGHT_ADMIN : 0;

    for (unsigned i = 0; i < u->n_roles; i++) {
        const struct access_role *role = access_role_find(a, u->roles[i]);
        rights |= role ? role->rights : 0;
    }
    return rights;
}
