/* acl_rules.c - see acl_rules.h. */
#include "node/front/redis/admin/acl_rules.h"

#include <strings.h>

#include "proto/auth/channel_rules.h"
#include "proto/auth/command_rules.h"

enum { OWN_ALL = RIGHTS_OF_KEYS | RIGHT_ADMIN };

static const char has_roles[] =
    "The user has roles, which would still grant rights: use `coatcheck user`, "
    "or begin with 'reset'";

static void append(struct buf *out, const char *text)
{
    buf_append(out, text, strlen(text));
}

void acl_edit_init(struct acl_edit *e, struct slice name,
                   const struct access_user *before)
{
    *e = (struct acl_edit){.user = {.name = name, .disabled = true}};
    if (before)
        e->user = *before;
    buf_reserve(&e->rules, 1);
    buf_append(&e->rules, e->user.rules.bytes.data, e->user.rules.bytes.size);
    e->user.rules.bytes = buf_slice(&e->rules);
    if (e->user.commands.size)
        buf_append(&e->commands, e->user.commands.data, e->user.commands.size);
    else if (e->user.own == OWN_ALL)
        append(&e->commands, "+@all");
    else if (!e->user.own && !e->user.n_roles)
        append(&e->commands, "-@all");
}

void acl_edit_release(struct acl_edit *e)
{
    buf_release(&e->rules);
    buf_release(&e->commands);
}

static bool is(struct slice word, const char *text)
{
    return word.size == strlen(text) &&
           !strncasecmp((const char *)word.data, text, word.size);
}

static bool is_special(uint8_t c)
{
    return c == '*' || c == '?' || c == '[' || c == '\\';
}

/* ---- keys and channels ---- */

static const char *append_rule(struct acl_edit *e, struct access_rule rule)
{
    if (e->user.rules.n == ACCESS_RULES_MAX)
        return "A user has at most 64 key patterns and channel patterns";
    access_rule_encode(&rule, &e->rules);
    e->user.rules = (struct access_rules){e->user.rules.n + 1,
                                          buf_slice(&e->rules)};
    return NULL;
}

static const char *add_rule(struct acl_edit *e, unsigned rights,
                            struct slice prefix, bool exact)
{
    const struct access_rule rule = {rights, true, 0, prefix, exact};
    struct reader r = reader_of(e->user.rules.bytes);
    struct access_rule had;

    while (access_rule_next(&r, &had))
        if (had.all_keyspaces && (had.rights & rights) == rights &&
            had.exact == exact && slice_equal(had.prefix, prefix))
            return NULL;
    return append_rule(e, rule);
}

static const char *add_pattern(struct acl_edit *e, unsigned rights,
                               struct slice pattern)
{
    uint8_t prefix[ACCESS_PREFIX_MAX];
    size_t n = 0;

    for (size_t i = 0; i < pattern.size; i++) {
        if (pattern.data[i] == '*' && i + 1 == pattern.size)
            return add_rule(e, rights, slice_of(prefix, n), false);
        if (pattern.data[i] == '\\' && i + 1 < pattern.size)
            i++;
        else if (is_special(pattern.data[i]))
            return "Only exact keys and patterns of the form prefix* are "
                   "supported";
        if (n == sizeof prefix)
            return "A key or prefix has at most 255 bytes";
        prefix[n++] = pattern.data[i];
    }
    if (!n)
        return "A key cannot be empty";
    return add_rule(e, rights, slice_of(prefix, n), true);
}

/* Adds a key rule such as "~p*" or "%R~p*". */
static const char *add_keys(struct acl_edit *e, struct slice word)
{
    unsigned rights = word.data[0] == '~' ? RIGHTS_OF_KEYS : 0;
    size_t at = word.data[0] == '%';

    for (; at < word.size && word.data[at] != '~'; at++) {
        uint8_t c = word.data[at] | 0x20;
        if (c != 'r' && c != 'w')
            return "Syntax error";
        rights |= c == 'r' ? RIGHT_READ : RIGHT_WRITE;
    }
    if (at == word.size || !rights)
        return "Syntax error";
    return add_pattern(e, rights,
                       slice_of(word.data + at + 1, word.size - at - 1));
}

enum kept { KEEP_NOTHING, KEEP_KEYS, KEEP_CHANNELS };

static void reset_rules(struct acl_edit *e, enum kept kept)
{
    struct access_rule rule = {RIGHT_READ, .keyspace = ACCESS_CHANNELS};
    struct reader r = reader_of(buf_slice(&e->rules));
    struct buf rest = {0};
    unsigned n = 0;

    e->all_channels &= kept == KEEP_CHANNELS;
    buf_reserve(&rest, 1);
    while ((kept == KEEP_KEYS && access_rule_next(&r, &rule)) ||
           (kept == KEEP_CHANNELS && access_channel_next(&r, &rule.prefix))) {
        access_rule_encode(&rule, &rest);
        n++;
    }
    buf_release(&e->rules);
    e->rules = rest;
    e->user.rules = (struct access_rules){n, buf_slice(&e->rules)};
}

static const char *add_channels(struct acl_edit *e, struct slice pattern)
{
    const struct access_rule rule = {RIGHT_READ, .keyspace = ACCESS_CHANNELS,
                                     .prefix = pattern};
    struct reader r;
    struct slice had;

    if (is(pattern, "*")) {
        reset_rules(e, KEEP_KEYS);
        e->all_channels = true;
        return append_rule(e, rule);
    }
    if (e->all_channels)
        return NULL;
    /* The pattern replaces resetchannels, and the &* of an earlier command. */
    r = reader_of(e->user.rules.bytes);
    if (!channel_rules_next(&r, &had) || is(had, "*"))
        reset_rules(e, KEEP_KEYS);
    r = reader_of(e->user.rules.bytes);
    if (pattern.size > ACCESS_PREFIX_MAX)
        return "A channel pattern has at most 255 bytes";
    for (size_t i = 0; i < pattern.size; i++)
        if (!pattern.data[i] || strchr(" \t\n\v\f\r", pattern.data[i]))
            return "A channel pattern cannot contain white space or NUL";
    while (access_channel_next(&r, &had))
        if (slice_equal(had, pattern))
            return NULL;
    return append_rule(e, rule);
}

/* Without any pattern, the user would have the channels of all its keys. */
static const char *deny_channels(struct acl_edit *e)
{
    reset_rules(e, KEEP_KEYS);
    return add_channels(e, slice_str(CHANNEL_RULES_NONE));
}

/* ---- commands ---- */

static bool is_complete(struct slice list)
{
    struct slice first;

    return command_rules_next(&list, &first) &&
           (is(first, "+@all") || is(first, "-@all"));
}

/* Derives the user's rights from a complete list. Many writes also read. */
static void derive_rights(struct access_user *u)
{
    const struct command_set denied = command_rules_denied(u->commands);
    uint32_t allowed = 0;

    for (unsigned i = 0; i < command_table_rows; i++)
        if (!command_set_has(&denied, &command_table[i]))
            allowed |= command_table[i].categories;
    u->own &= RIGHT_ADMIN;
    if (command_set_has(&denied, command_row_find(slice_str("acl"),
                                                  slice_str("setuser"))))
        u->own = 0;
    if (allowed & (CATEGORY_READ | CATEGORY_TRANSACTION))
        u->own |= RIGHT_READ;
    if (allowed & (CATEGORY_WRITE | CATEGORY_PUBSUB | CATEGORY_SCRIPTING))
        u->own |= RIGHTS_OF_KEYS;
}

/* Returns true if the last rule of an incomplete list allows a command for
 * which the user has no right. Adding the right would allow too much. */
static bool exceeds_rights(const struct access_user *u)
{
    uint32_t missing = (u->own & RIGHT_READ ? 0 : CATEGORY_READ) |
                       (u->own & RIGHT_WRITE ? 0 : CATEGORY_WRITE);
    struct slice list = u->commands, rule = list;

    while (command_rules_next(&list, &rule))
        continue;
    for (unsigned i = 0; rule.data[0] == '+' && i < command_table_rows; i++)
        if (command_table[i].categories & missing &&
            command_rule_matches(rule, &command_table[i]))
            return true;
    return false;
}

static const char *change_commands(struct acl_edit *e, struct slice word)
{
    struct access_user *u = &e->user;
    struct slice name = slice_of(word.data + 1, word.size - 1);
    bool add = word.data[0] == '+';
    unsigned rights = is(name, "@all")             ? OWN_ALL
                      : is(name, "@read")          ? RIGHT_READ
                      : is(name, "@write")         ? RIGHT_WRITE
                      : !add && is(name, "@admin") ? RIGHT_ADMIN
                                                   : 0;
    bool coarse = rights || is(word, "+@connection");
    const char *fault = rights && !add && u->n_roles
                            ? has_roles
                            : command_rules_add(&e->commands, word);

    if (fault)
        return fault;
    if (rights)
        u->own = add ? u->own | rights : u->own & ~(rights | RIGHT_ADMIN);
    /* -@all must keep a list, or it would lift the denial of commands that need
     * only a login. A coarse rule that follows it starts afresh. */
    if ((add && rights == OWN_ALL) ||
        (coarse && (!u->commands.size || (add && is(u->commands, "-@all"))))) {
        u->commands = slice_of("", 0);
        return NULL;
    }
    u->commands = buf_slice(&e->commands);
    if (is_complete(u->commands))
        derive_rights(u);
    else if (!u->n_roles && exceeds_rights(u))
        return "To add this to a user with only @read or @write, list all its "
               "commands after -@all";
    return NULL;
}

/* ---- modifiers ---- */

/* Leaves a new user, except that one with channel rules stays confined. */
static const char *reset(struct acl_edit *e)
{
    struct access_user *u = &e->user;
    const bool confined = access_user_has_channel_rules(u);

    *u = (struct access_user){.name = u->name, .disabled = true,
                              .limits = u->limits};
    reset_rules(e, KEEP_NOTHING);
    return change_commands(e, slice_str("-@all"))
               ?: confined ? deny_channels(e) : NULL;
}

static const char *by_name(struct acl_edit *e, struct slice word)
{
    struct access_user *u = &e->user;

    if (is(word, "on") || is(word, "off")) {
        u->disabled = is(word, "off");
    } else if (is(word, "allkeys")) {
        return add_rule(e, RIGHTS_OF_KEYS, slice_of("", 0), false);
    } else if (is(word, "resetkeys")) {
        if (u->n_roles)
            return has_roles;
        reset_rules(e, KEEP_CHANNELS);
    } else if (is(word, "allchannels")) {
        return add_channels(e, slice_str("*"));
    } else if (is(word, "resetchannels")) {
        return deny_channels(e);
    } else if (is(word, "allcommands")) {
        return change_commands(e, slice_str("+@all"));
    } else if (is(word, "nocommands")) {
        return change_commands(e, slice_str("-@all"));
    } else if (is(word, "resetpass")) {
        u->n_secrets = 0;
    } else if (is(word, "reset")) {
        return reset(e);
    } else if (is(word, "nopass")) {
        return "Every user needs a password or a token";
    } else {
        return "Syntax error";
    }
    return NULL;
}

const char *acl_edit_word(struct acl_edit *e, struct slice word)
{
    switch (word.size ? word.data[0] : 0) {
    case '>':
    case '<':
        return access_password_fault(slice_of(word.data + 1, word.size - 1));
    case '~':
    case '%':
        return add_keys(e, word);
    case '+':
    case '-':
        return change_commands(e, word);
    case '&':
        return add_channels(e, slice_of(word.data + 1, word.size - 1));
    case '#':
    case '!':
        return "Passwords are hashed with yescrypt, not SHA-256: use '>' and "
               "'<'";
    case '(':
        return "Selectors are not supported";
    default:
        return by_name(e, word);
    }
}

/* ---- warnings ---- */

static bool is_among(struct slice word, const char *words)
{
    struct slice list = slice_str(words), one;

    while (command_rules_next(&list, &one))
        if (one.size == word.size &&
            !strncasecmp((const char *)one.data, (const char *)word.data,
                         word.size))
            return true;
    return false;
}

static bool has_all_keys(const struct access_user *u)
{
    struct reader r = reader_of(u->rules.bytes);
    struct access_rule rule;

    while (access_rule_next(&r, &rule))
        if (!rule.prefix.size && rule.rights == RIGHTS_OF_KEYS)
            return true;
    return false;
}

const char *acl_edit_warning(const struct acl_edit *e, const struct access *all,
                             struct slice word)
{
    const struct access_user *u = &e->user;

    if (word.data[0] == '&' && e->all_channels && !is(word, "&*"))
        return "the user still has all channels: omit allchannels and &*";
    if (word.data[0] == '&' && channel_rules_only_restrict(u) &&
        !is(word, "&" CHANNEL_RULES_RESTRICT))
        return "the user's patterns only restrict, so a channel also needs the "
               "rights on the key of the same name: begin with resetchannels";
    if (strchr("~%", word.data[0]) && !is_among(word, "~* %RW~*") &&
        has_all_keys(u))
        return "the user still has all keys: begin with resetkeys";
    if (is_among(word, "-auth -hello -quit -reset"))
        return "AUTH, HELLO, QUIT and RESET are never denied";
    if (is_among(word, "+@admin +@dangerous +monitor +acl +acl|setuser "
                       "+acl|deluser +acl|getuser +acl|list +acl|users "
                       "+acl|log +acl|dryrun") &&
        !(access_user_rights(all, u) & RIGHT_ADMIN))
        return "commands that need an admin stay denied: only ~* +@all or the "
               "role admin grants them";
    return NULL;
}

/* ---- formatting ---- */

void acl_keys_text(const struct access_user *u, struct buf *out)
{
    struct reader r = reader_of(u->rules.bytes);
    struct access_rule rule;
    const char *blank = "";

    while (access_rule_next(&r, &rule)) {
        if (!rule.all_keyspaces)
            continue;
        append(out, blank);
        append(out, rule.rights == RIGHT_READ    ? "%R~"
                    : rule.rights == RIGHT_WRITE ? "%W~"
                                                 : "~");
        for (size_t i = 0; i < rule.prefix.size; i++) {
            if (is_special(rule.prefix.data[i]))
                buf_u8(out, '\\');
            buf_u8(out, rule.prefix.data[i]);
        }
        append(out, rule.exact ? "" : "*");
        blank = " ";
    }
}

void acl_channels_text(const struct access_user *u, struct buf *out)
{
    struct reader r = reader_of(u->rules.bytes);
    struct slice pattern;

    for (unsigned n = 0; channel_rules_next(&r, &pattern); n++) {
        append(out, n ? " &" : "&");
        buf_append(out, pattern.data, pattern.size);
    }
}

void acl_commands_text(const struct access_user *u, struct buf *out)
{
    if (!u->commands.size && u->own == OWN_ALL) {
        append(out, "+@all");
    } else if (!is_complete(u->commands)) {
        append(out, "-@all");
        append(out, u->own & RIGHT_READ ? " +@read" : "");
        append(out, u->own & RIGHT_WRITE ? " +@write" : "");
        append(out, u->commands.size ? " " : "");
    }
    buf_append(out, u->commands.data, u->commands.size);
}
