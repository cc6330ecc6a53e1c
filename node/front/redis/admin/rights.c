/* rights.c - see rights.h. */
#include "node/front/redis/admin/rights.h"

#include "node/front/audit.h"
#include "node/front/redis/call.h"
#include "node/front/redis/coat/guards.h"
#include "node/front/redis/commands/block.h"
#include "node/front/redis/sentinel/sentinel.h"
#include "node/front/redis/tracking/tracking.h"
#include "proto/auth/channel_rules.h"
#include "proto/auth/denials.h"
#include "proto/base/glob.h"
#include "proto/call/call_names.h"
#include "proto/call/key_event.h"

/* ---- keys ---- */

static enum lack for_key(const struct holder *h, unsigned rights,
                         uint64_t keyspace, struct slice key)
{
    if (rights & RIGHT_WRITE &&
        !rights_cover_key(h, RIGHT_WRITE, keyspace, key))
        return LACK_WRITE;
    return rights & RIGHT_READ &&
                   !rights_cover_key(h, RIGHT_READ, keyspace, key)
               ? LACK_READ
               : LACK_NOTHING;
}

/* Returns the right that `h` lacks for a data command, using the rules that the
 * table of calls (proto/call/calls.h) has for it. */
static enum lack for_call(const struct holder *h, uint64_t keyspace,
                          const struct redis_command *what,
                          const struct redis_args *a, uint32_t *key)
{
    struct buf room = {0};
    struct call_words w = redis_call_words(what->call, a, &room);
    enum lack lack = rights_lack_for_call(h, keyspace, &w, key);

    buf_release(&room);
    return lack;
}

static enum lack for_keys(const struct holder *h, uint64_t keyspace,
                          const struct redis_command *what,
                          const struct redis_args *a, uint32_t *key)
{
    unsigned right = what->flags & REDIS_WRITE ? RIGHT_WRITE : RIGHT_READ;
    int last = what->last < 0 ? (int)a->n + what->last : what->last;

    if (what->call)
        return for_call(h, keyspace, what, a, key);
    for (int i = what->first; i <= last; i += what->step) {
        struct slice name = redis_arg(a, (uint32_t)i);
        enum lack lack = name_is_key(name) ? for_key(h, right, keyspace, name)
                                           : LACK_NOTHING;
        *key = lack ? (uint32_t)i : 0;
        if (lack)
            return lack;
    }
    return LACK_NOTHING;
}

/* ---- commands without keys ---- */

static enum lack for_matches(const struct holder *h, uint64_t keyspace,
                             const struct redis_command *what,
                             const struct redis_args *a)
{
    uint32_t pattern = what->start == redis_keys;
    struct buf prefix = {0};
    bool may;

    for (uint32_t i = 2; i + 1 < a->n; i += 2)
        if (redis_arg_is(a, i, "MATCH"))
            pattern = i + 1;
    if (pattern)
        glob_prefix(redis_arg(a, pattern), &prefix);
    may = rights_cover(h, RIGHT_READ, keyspace, buf_slice(&prefix));
    buf_release(&prefix);
    return may ? LACK_NOTHING : LACK_RANGE;
}

/* Returns true for channels that report on keys. Each of their messages is
 * checked against the rights to its keys. */
static bool reports_keys(struct slice channel)
{
    return channels_may_notify(SPACE_CHANNELS, channel) ||
           slice_equal(channel, slice_str("__redis__:invalidate"));
}

/* Checks `right` on the channels in arguments `first` to `last`. A channel that
 * no rule grants needs the same right as a key of the same name. */
static enum lack for_channels(const struct holder *h, unsigned right,
                              uint64_t keyspace, const struct redis_args *a,
                              uint32_t first, uint32_t last, uint32_t *key)
{
    for (uint32_t i = first; i <= last; i++) {
        enum lack lack = for_key(h, right, keyspace, redis_arg(a, i));
        if (!lack || channel_rules_grant(h, right, redis_arg(a, i), false) ||
            (first == 1 && right == RIGHT_READ &&
             reports_keys(redis_arg(a, i))))
            continue;
        *key = i;
        return lack;
    }
    return LACK_NOTHING;
}

/* Returns the right that `h` lacks for PUBSUB. The list of channels covers all
 * databases, so it requires read access to them, or a grant of its pattern. */
static enum lack for_pubsub(const struct holder *h, uint64_t keyspace,
                            const struct redis_args *a, uint32_t *key)
{
    if (!redis_arg_is(a, 1, "CHANNELS") && !redis_arg_is(a, 1, "SHARDCHANNELS"))
        return for_channels(h, RIGHT_READ, keyspace, a, 2, a->n - 1, key);
    if (channel_rules_grant(h, RIGHT_READ,
                            a->n > 2 ? redis_arg(a, 2) : slice_str("*"), true))
        return LACK_NOTHING;
    return for_key(h, RIGHT_READ, RIGHTS_NO_KEYSPACE, slice_of("", 0));
}

/* Returns the right that `h` lacks to run a script on its declared keys; its
 * actual accesses are checked when it runs. If the database does not exist yet,
 * running a script creates it, so that right is checked too. */
static enum lack for_script(const struct holder *h, uint64_t keyspace,
                            const struct redis_command *what,
                            const struct redis_args *a, uint32_t *key)
{
    unsigned rights =
        what->flags & REDIS_SCRIPT_RO ? RIGHT_READ : RIGHTS_OF_KEYS;
    bool makes = what->flags & REDIS_SCRIPT && keyspace == RIGHTS_NO_KEYSPACE;
    enum lack lack =
        makes ? rights_lack_for_first_script(h) : rights_lack_for_scripts(h);
    int64_t n = 0;

    if (what->flags & REDIS_SCRIPT && !resp_to_integer(redis_arg(a, 2), &n))
        n = 0;
    for (uint32_t i = 3; !lack && i < a->n && i - 3 < n; i++) {
        if (name_is_key(redis_arg(a, i)))
            lack = for_key(h, rights, keyspace, redis_arg(a, i));
        *key = lack ? i : 0;
    }
    return lack;
}

static bool is_unprivileged(struct slice sub)
{
    return redis_is(sub, "WHOAMI") || redis_is(sub, "CAT") ||
           redis_is(sub, "GENPASS") || redis_is(sub, "HELP");
}

/* ---- command rules ---- */

static struct slice first_argument(const struct redis_args *a)
{
    return a->n > 1 ? redis_arg(a, 1) : slice_of("", 0);
}

const char *redis_denied(const struct holder *h,
                         const struct redis_command *what,
                         const struct redis_args *a)
{
    if (!h->denied || what->flags & REDIS_CHANGES_CONNECTION ||
        redis_is_wrapper(what))
        return NULL;
    return denials_command(h, redis_arg(a, 0), first_argument(a));
}

const char *redis_deny(struct redis_client *c, const char *name, char *text,
                       size_t size)
{
    const char *why;

    return authorize_deny(&c->pass, LACK_COMMAND, name, &why) == STATUS_OK
               ? NULL
               : denials_text("NOPERM ", redis_user(c), name, text, size);
}

enum status redis_recheck(struct redis_cmd *cmd)
{
    struct login_context *p = &cmd->client->pass;
    const struct call_kind *k = cmd->what->call;
    const char *name = NULL, *why;

    /* A command with a subcommand before its key is always sent as a call. */
    if (k && k->first != 2)
        name = denials_command(p->who, slice_str(k->name), slice_of("", 0));
    else if (k && (cmd->op.op == OP_CALL || cmd->op.op == OP_LOOK))
        name = denials_operation(p->who, &cmd->op);
    return name ? authorize_deny(p, LACK_COMMAND, name, &why) : STATUS_OK;
}

/* Returns true if the user's own rules allow the command by its name, as in
 * +config|get. That takes the place of the right to operate. */
static bool is_granted(const struct holder *h, const struct redis_args *a)
{
    const struct command_row *row =
        command_row_find(redis_arg(a, 0), first_argument(a));
    struct slice rule = {0};

    if (row && h->user)
        rule = command_rules_last(h->user->commands, row);
    return rule.size && rule.data[0] == '+' && rule.data[1] != '@';
}

void redis_audit_flush(const struct redis_client *c,
                       const struct redis_command *what, bool allowed)
{
    char name[REDIS_KEYSPACE_SIZE];
    struct slice keyspace = slice_of("", 0);

    if (what->start == redis_flushdb)
        keyspace = c->database
                       ? redis_keyspace_in(c->door->l, c->database, name)
                       : slice_str("default");
    else if (!(what->flags & REDIS_FLUSHES))
        return;
    audit_flush(login_context_name(&c->pass), c->pass.from, what->name,
                keyspace, allowed);
}

/* ---- channel rules ---- */

/* Returns the index of the first channel that the rules of `h` deny, or 0. */
static uint32_t denied_channel(const struct holder *h,
                               const struct redis_command *what,
                               const struct redis_args *a)
{
    bool patterns = !strcmp(what->name, "psubscribe");
    bool listens = what->flags & REDIS_SUBSCRIBES;

    if (what->need == NEED_PUBLISH)
        return channel_rules_allow(h, redis_arg(a, 1), false) ? 0 : 1;
    for (uint32_t i = 1; listens && i < a->n; i++)
        if (!channel_rules_allow_subscription(h, redis_arg(a, i), patterns))
            return i;
    return 0;
}

/* ---- commands that wait or stream ---- */

/* Checks a command like a new one. `argument` is NULL if it takes none. */
static bool is_refused(struct redis_client *c, const char *name,
                       const struct slice *argument)
{
    const uint32_t at = (uint32_t)strlen(name);
    struct resp_arg args[] = {{0, at}, {at, 0}};
    struct resp_parser parser = {.args = args, .n_args = argument ? 2 : 1};
    const struct redis_args a = {&parser, parser.n_args};
    struct buf words = {0};
    char text[240];
    bool refused;

    buf_append(&words, name, at);
    if (argument)
        buf_append(&words, argument->data, argument->size);
    args[1].size = (uint32_t)words.size - at;
    parser.base = words.data;
    refused = redis_refusal(c, redis_command_of(&a), &a, text, sizeof text);
    buf_release(&words);
    return refused;
}

static bool loses_subscription(struct redis_client *c)
{
    static const char *const names[SPACES] = {[SPACE_CHANNELS] = "subscribe",
                                              [SPACE_PATTERNS] = "psubscribe",
                                              [SPACE_SHARDS] = "ssubscribe"};
    const struct holder *h = c->pass.who;
    const struct subscription *s;

    /* PSUBSCRIBE needs no right, but this user would never get a message. */
    if (h && h->user && !redis_is_sentinel(c) &&
        (h->has_channel_rules || access_user_has_all_channels(h->user)) &&
        !channel_rules_only_restrict(h->user) &&
        !(h->channel_rights & RIGHT_READ) &&
        !LIST_EMPTY(&c->subscriber.to[SPACE_PATTERNS]))
        return true;
    for (unsigned space = 0; space < SPACES; space++)
        LIST_FOREACH(s, &c->subscriber.to[space], in_subscriber) {
            const struct slice name = channel_name(s->channel);
            if (is_refused(c, names[space], &name))
                return true;
        }
    return false;
}

void redis_recheck_client(struct redis_client *c)
{
    const struct slice tracking = slice_str("tracking");

    if (c->ending || conn_closing(c->conn) || rights_allow_all(c->pass.who))
        return;
    redis_block_recheck(c);
    /* Disconnect a client that only listens. It sends no commands, and would
     * never learn that its messages have stopped. */
    if (redis_is_monitor(c) && is_refused(c, "monitor", NULL))
        redis_farewell(c, "NOPERM this user has no permissions to run the "
                          "'monitor' command");
    else if (loses_subscription(c) ||
             (c->tracker && c->pass.who && is_refused(c, "client", &tracking)))
        redis_farewell(c, NULL);
    else if (c->tracker)
        redis_tracking_rights_changed(c);
}

/* ---- the whole check ---- */

enum lack redis_lack(const struct holder *h, uint64_t keyspace,
                     const struct redis_command *what,
                     const struct redis_args *a, uint32_t *key)
{
    const struct slice all = slice_of("", 0);

    *key = 0;
    if (redis_denied(h, what, a))
        return LACK_COMMAND;
    *key = denied_channel(h, what, a);
    if (*key)
        return LACK_CHANNEL;
    switch (what->need) {
    case NEED_KEYS:
        return for_keys(h, keyspace, what, a, key);
    case NEED_LOGIN:
        if (what->start != redis_changes && what->start != redis_mirror_scan)
            return LACK_NOTHING;
        return rights_cover(h, RIGHT_READ, keyspace, redis_arg(a, 1))
                   ? LACK_NOTHING
                   : LACK_RANGE;
    case NEED_OPERATE:
        return is_granted(h, a) ? LACK_NOTHING : rights_lack(h, RIGHT_OPERATE);
    case NEED_MATCHES:
        return for_matches(h, keyspace, what, a);
    case NEED_READ_ALL:
        return for_key(h, RIGHT_READ, keyspace, all);
    case NEED_ALL:
        return for_key(h, RIGHTS_OF_KEYS, keyspace, all);
    case NEED_GLOBAL:
        return for_key(h, RIGHTS_OF_KEYS, RIGHTS_NO_KEYSPACE, all);
    case NEED_PUBLISH:
        /* Subscribers trust keyspace notifications to come from the cluster, so
         * publishing one requires rights to all keys. */
        if (channel_is_notification(redis_arg(a, 1)) &&
            for_key(h, RIGHTS_OF_KEYS, RIGHTS_NO_KEYSPACE, all)) {
            *key = 1;
            return LACK_WRITE;
        }
        return for_channels(h, RIGHT_WRITE, keyspace, a, 1, 1, key);
    case NEED_LISTEN:
        return for_channels(h, RIGHT_READ, keyspace, a, 1, a->n - 1, key);
    case NEED_PUBSUB:
        return for_pubsub(h, keyspace, a, key);
    case NEED_SCRIPTS:
        return for_script(h, keyspace, what, a, key);
    case NEED_ACL:
        if (is_unprivileged(redis_arg(a, 1)))
            return LACK_NOTHING;
        break;
    case NEED_ADMIN:
        break;
    }
    return rights_lack(h, RIGHT_ADMIN);
}
