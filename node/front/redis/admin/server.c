/* server.c - what a node says of itself to Redis clients, and what they
 * say of themselves: PING, HELLO, SELECT, CONFIG, CLIENT ... */
#include "node/front/redis/redis.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/front/redis/admin/clients.h"
#include "node/front/redis/admin/cluster.h"
#include "node/front/redis/admin/ignored_config.h"
#include "node/front/redis/admin/info.h"
#include "node/front/redis/backpressure.h"
#include "node/front/redis/call.h"
#include "node/front/redis/commands/block.h"
#include "node/front/redis/commands/multi.h"
#include "node/front/redis/listen.h"
#include "node/front/redis/pubsub/notify_flags.h"
#include "node/front/redis/pubsub/pubsub_private.h"
#include "node/front/redis/role.h"
#include "node/front/redis/sentinel/sentinel.h"
#include "node/front/redis/stats/slowlog.h"
#include "node/front/redis/tracking/tracking.h"
#include "proto/auth/command_rules.h"
#include "proto/base/planted.h"
#include "proto/call/calls.h"

/* In capitals. */
static void shout(const char *word, char *text, size_t size)
{
    size_t n = 0;

    for (; word[n] && n + 1 < size; n++)
        text[n] = (char)(word[n] == '-' ? '-' : word[n] - ('a' - 'A'));
    text[n] = 0;
}

static void sub_help(const struct redis_sub *table, unsigned n,
                     const char *command, struct buf *out)
{
    char text[80], name[20];

    shout(command, name, sizeof name);
    snprintf(text, sizeof text, "%s <subcommand> [...]. Subcommands are:",
             name);
    resp_array(out, n + 2);
    resp_simple(out, text);
    for (unsigned i = 0; i < n; i++) {
        shout(table[i].name, text, sizeof text);
        resp_simple(out, text);
    }
    resp_simple(out, "HELP");
}

void redis_sub(const struct redis_sub *table, unsigned n, const char *command,
               struct redis_client *c, const struct redis_args *a,
               struct buf *out)
{
    struct slice name = redis_arg(a, 1);
    char text[160], loud[20];

    if (redis_is(name, "HELP") && a->n == 2) {
        sub_help(table, n, command, out);
        return;
    }
    for (unsigned i = 0; i < n; i++) {
        const struct redis_sub *s = &table[i];
        int arity = s->arity;
        if (call_word_compare(name, s->name))
            continue;
        if (!arity)
            arity = command_row_find(slice_str(command), name)->arity;
        if (arity < 0 ? a->n < (uint32_t)-arity : a->n != (uint32_t)arity) {
            snprintf(text, sizeof text,
                     "ERR wrong number of arguments for '%s|%s' command",
                     command, s->name);
            redis_error(out, text);
        } else {
            s->run(c, a, out);
            c->door->stats.subcommand = s->name;
        }
        return;
    }
    shout(command, loud, sizeof loud);
    snprintf(text, sizeof text, "ERR unknown subcommand '%.*s'. Try %s HELP.",
             (int)MIN_OF(name.size, (size_t)64), (const char *)name.data,
             loud);
    redis_error(out, text);
}

/* ---- the connection ---- */

void redis_ping(struct redis_client *c, const struct redis_args *a,
                struct buf *out)
{
    if (a->n > 2) {
        redis_arity_error(out, "ping");
    } else if (!redis_is_sentinel(c) && redis_role_is_loading(c->door)) {
        redis_error(out, "LOADING this node has not served since it started: "
                         "`coatcheck health --serving` gives the reason");
    } else if (c->subscriber.all && c->protocol == 2) { /* as a message is */
        resp_array(out, 2);
        resp_bulk_text(out, "pong");
        resp_bulk(out, a->n == 2 ? redis_arg(a, 1) : slice_str(""));
    } else if (a->n == 2) {
        resp_bulk(out, redis_arg(a, 1));
    } else {
        resp_simple(out, "PONG");
    }
}

void redis_echo(struct redis_client *c, const struct redis_args *a,
                struct buf *out)
{
    (void)c;
    resp_bulk(out, redis_arg(a, 1));
}

/* By which deadlines are decided; in milliseconds. */
void redis_time(struct redis_client *c, const struct redis_args *a,
                struct buf *out)
{
    char seconds[RESP_INTEGER_SIZE], micros[RESP_INTEGER_SIZE];
    uint64_t now;

    (void)a;
    if (!c->door->l->shard) {
        redis_status_error(out, STATUS_NOT_INITIALISED);
        return;
    }
    now = shard_clock(c->door->l->shard);
    resp_array(out, 2);
    resp_bulk(out, slice_of(seconds, resp_from_integer(
                                         seconds, (int64_t)(now / 1000))));
    resp_bulk(out, slice_of(micros, resp_from_integer(
                                        micros, (int64_t)(now % 1000 * 1000))));
}

void redis_quit(struct redis_client *c, const struct redis_args *a,
                struct buf *out)
{
    (void)a;
    c->ending = true;
    resp_simple(out, "OK");
}

static void rename_client(char **place, struct slice name)
{
    free(*place);
    *place = NULL;
    if (name.size) {
        *place = xmalloc(name.size + 1);
        memcpy(*place, name.data, name.size);
        (*place)[name.size] = 0;
    }
}

void redis_reset(struct redis_client *c, const struct redis_args *a,
                 struct buf *out)
{
    (void)a;
    redis_multi_end(c);
    c->protocol = 2;
    c->database = 0;
    c->muted = false;
    c->skips = 0;
    redis_pubsub_forget(c);
    redis_tracking_off(c);
    redis_monitor_end(c);
    login_context_become(&c->pass, NULL, NULL);
    rename_client(&c->name, slice_of("", 0));
    resp_simple(out, "RESET");
}

void redis_readonly(struct redis_client *c, const struct redis_args *a UNUSED,
                    struct buf *out)
{
    if (PLANTED(READONLY_LISTS_SHARE))
        c->port = REDIS_PORT_CLUSTER;
    resp_simple(out, "OK");
}

void redis_asking(struct redis_client *c, const struct redis_args *a,
                  struct buf *out)
{
    (void)a;
    if (redis_is_standalone(c))
        redis_error(out, redis_no_cluster);
    else
        resp_simple(out, "OK");
}

/* False: an error about `what` is in `out`. */
static bool check_name(struct slice name, const char *what, struct buf *out)
{
    char text[100];
    size_t i = 0;

    while (i < name.size && name.data[i] >= '!' && name.data[i] <= '~')
        i++;
    if (i < name.size)
        snprintf(text, sizeof text, "ERR %s cannot contain spaces, newlines "
                                    "or special characters.", what);
    else if (name.size > REDIS_NAME_MAX)
        snprintf(text, sizeof text, "ERR %s cannot be longer than %d bytes.",
                 what, REDIS_NAME_MAX);
    else
        return true;
    redis_error(out, text);
    return false;
}

static void hello_reply(const struct redis_client *c, struct buf *out)
{
    resp_map(out, c->protocol, redis_is_sentinel(c) ? 6 : 7);
    resp_bulk_text(out, "server");
    resp_bulk_text(out, "redis");
    resp_bulk_text(out, "version");
    resp_bulk_text(out, REDIS_VERSION);
    resp_bulk_text(out, "proto");
    resp_integer(out, c->protocol);
    resp_bulk_text(out, "id");
    resp_integer(out, (int64_t)redis_client_id(c));
    resp_bulk_text(out, "mode");
    resp_bulk_text(out, redis_mode(c));
    if (!redis_is_sentinel(c)) {
        resp_bulk_text(out, "role");
        resp_bulk_text(out, !c->replica &&
                                    redis_role_greets_as_master(c->door->l)
                                ? "master" : "replica");
    }
    resp_bulk_text(out, "modules");
    redis_info_modules(c, out);
}

void redis_hello(struct redis_client *c, const struct redis_args *a,
                 struct buf *out)
{
    struct slice name = {0};
    char text[160];
    int64_t version = c->protocol;

    if (a->n > 1 && !resp_to_integer(redis_arg(a, 1), &version)) {
        redis_error(out,
                    "ERR Protocol version is not an integer or out of range");
        return;
    }
    if (version != 2 && version != 3) {
        redis_error(out, "NOPROTO unsupported protocol version");
        return;
    }
    for (uint32_t i = 2; i < a->n; i++) {
        struct slice word = redis_arg(a, i);
        if (redis_is(word, "AUTH") && i + 2 < a->n) {
            if (!redis_logged_in(c, out))
                return;
            i += 2;
            continue;
        }
        if (redis_is(word, "SETNAME") && i + 1 < a->n) {
            name = redis_arg(a, ++i);
            if (check_name(name, "Client names", out))
                continue;
            return;
        }
        snprintf(text, sizeof text, "ERR Syntax error in HELLO option '%.*s'",
                 (int)MIN_OF(word.size, (size_t)64), (const char *)word.data);
        redis_error(out, text);
        return;
    }
    if (!c->pass.who && !redis_sentinel_is_open(c)) {
        redis_error(out, "NOAUTH HELLO must be called with the client already "
                         "authenticated, otherwise the HELLO AUTH <user> "
                         "<pass> option can be used to authenticate the client "
                         "and select the RESP protocol version at the same "
                         "time");
        return;
    }
    if (name.data)
        rename_client(&c->name, name);
    c->protocol = (unsigned)version;
    hello_reply(c, out);
}

/* Tools ask for the list to find out which features they can offer. */
static void module_list(struct redis_client *c, const struct redis_args *a,
                        struct buf *out)
{
    (void)a;
    redis_info_modules(c, out);
}

void redis_module(struct redis_client *c, const struct redis_args *a,
                  struct buf *out)
{
    static const struct redis_sub subs[] = {{"list", module_list}};

    redis_sub(subs, ARRAY_LEN(subs), "module", c, a, out);
}

/* ---- CLIENT ---- */

static void client_id(struct redis_client *c, const struct redis_args *a,
                      struct buf *out)
{
    (void)a;
    resp_integer(out, (int64_t)redis_client_id(c));
}

static void client_setname(struct redis_client *c, const struct redis_args *a,
                           struct buf *out)
{
    if (!check_name(redis_arg(a, 2), "Client names", out))
        return;
    rename_client(&c->name, redis_arg(a, 2));
    resp_simple(out, "OK");
}

static void client_getname(struct redis_client *c, const struct redis_args *a,
                           struct buf *out)
{
    (void)a;
    if (c->name)
        resp_bulk_text(out, c->name);
    else
        resp_null(out, c->protocol);
}

static void client_setinfo(struct redis_client *c, const struct redis_args *a,
                           struct buf *out)
{
    struct slice what = redis_arg(a, 2), value = redis_arg(a, 3);
    bool lib = redis_is(what, "LIB-NAME");
    char text[160];

    if (!lib && !redis_is(what, "LIB-VER")) {
        snprintf(text, sizeof text, "ERR Unrecognized option '%.*s'",
                 (int)MIN_OF(what.size, (size_t)64), (const char *)what.data);
        redis_error(out, text);
    } else if (check_name(value, lib ? "lib-name" : "lib-ver", out)) {
        rename_client(lib ? &c->lib_name : &c->lib_version, value);
        resp_simple(out, "OK");
    }
}

/* Nodes never redirect, so it is only reported. */
static void client_capa(struct redis_client *c, const struct redis_args *a,
                        struct buf *out)
{
    for (uint32_t i = 2; i < a->n; i++)
        c->capa_redirect |= redis_arg_is(a, i, "REDIRECT");
    resp_simple(out, "OK");
}

void redis_client_flags(const struct redis_client *c,
                        char text[CLIENT_FLAGS_SIZE])
{
    snprintf(text, CLIENT_FLAGS_SIZE, "%s%s%s%s",
             redis_is_monitor(c) ? "O" : "", c->subscriber.all ? "P" : "",
             redis_is_blocked(c) ? "b" : "", redis_tracking_flags(c));
    if (!text[0])
        snprintf(text, CLIENT_FLAGS_SIZE, "N");
}

void redis_client_laddr(const struct redis_client *c,
                        char text[ADDRESS_MAX + 1])
{
    struct stream *s = conn_stream(c->conn);

    s->ops->local(s, text, ADDRESS_MAX + 1);
}

void redis_client_line(const struct redis_client *c, struct buf *out)
{
    char peer[ADDRESS_MAX + 1], local[ADDRESS_MAX + 1];
    char text[4 * REDIS_NAME_MAX + 2 * ADDRESS_MAX + 512];
    char flags[CLIENT_FLAGS_SIZE];
    size_t out_bytes = conn_pending(c->conn) + c->early;
    unsigned idle = (c->door->l->ticks - c->heard) / REDIS_TICKS; /* s */
    struct slice user = redis_user(c);
    int n;

    conn_peer(c->conn, peer);
    redis_client_laddr(c, local);
    redis_client_flags(c, flags);
    n = snprintf(text, sizeof text,
                 "id=%" PRIu64 " addr=%s laddr=%s name=%s age=%" PRIu64
                 " idle=%u flags=%s db=%u sub=%u psub=%u ssub=%u"
                 " multi=-1 qbuf=0 qbuf-free=0 argv-mem=%zu obl=0 oll=0"
                 " omem=%zu tot-mem=%zu events=r cmd=%s user=%.*s"
                 " redir=%" PRId64 " resp=%u lib-name=%s lib-ver=%s capa=%s"
                 " tot-net-in=%" PRIu64 " tot-net-out=%" PRIu64
                 " tot-cmds=%" PRIu64 "\n",
                 redis_client_id(c), peer, local, c->name ? c->name : "",
                 (node_now().ms - c->since_ms) / 1000, idle, flags,
                 c->database, c->subscriber.count[SPACE_CHANNELS],
                 c->subscriber.count[SPACE_PATTERNS],
                 c->subscriber.count[SPACE_SHARDS],
                 c->kept, out_bytes, c->kept + out_bytes,
                 c->last ? c->last->name : "NULL", (int)user.size,
                 (const char *)user.data, redis_tracking_redirect(c),
                 c->protocol, c->lib_name ? c->lib_name : "",
                 c->lib_version ? c->lib_version : "",
                 c->capa_redirect ? "r" : "", conn_received(c->conn),
                 conn_sent(c->conn), c->commands);
    buf_append(out, text, (size_t)n);
}

static void client_info(struct redis_client *c, const struct redis_args *a,
                        struct buf *out)
{
    static const struct redis_command this = {.name = "client|info"};
    struct buf line = {0};

    (void)a;
    c->last = &this;
    redis_client_line(c, &line);
    resp_verbatim(out, c->protocol, buf_slice(&line));
    buf_release(&line);
}

/* NO-EVICT has no effect: only clients that stop reading are disconnected, and
 * it does not lift Redis' output limits either. */
static void client_on_off(struct redis_client *c, const struct redis_args *a,
                          struct buf *out)
{
    (void)c;
    if (redis_arg_is(a, 2, "ON") || redis_arg_is(a, 2, "OFF"))
        resp_simple(out, "OK");
    else
        redis_error(out, "ERR syntax error");
}

/* Leaders count every read as a use, which matters only for eviction. */
static void client_no_touch(struct redis_client *c, const struct redis_args *a,
                            struct buf *out)
{
    const struct shard *shard = c->door->l->shard;
    const struct cluster_map *map = shard ? shard_map(shard) : NULL;
    bool matters = false;

    for (unsigned i = 0; map && i < map->n_keyspaces; i++)
        matters |= map->keyspaces[i].evict == EVICT_UNUSED ||
                   map->keyspaces[i].evict == EVICT_VOLATILE_LRU;
    if (matters && redis_arg_is(a, 2, "ON"))
        redis_error(out, "ERR not executed: a keyspace evicts unused keys, and "
                         "every read counts as a use; connect without "
                         "NO-TOUCH");
    else
        client_on_off(c, a, out);
}

static void client_reply(struct redis_client *c, const struct redis_args *a,
                         struct buf *out)
{
    if (redis_arg_is(a, 2, "SKIP")) {
        c->skips = 2;
    } else if (redis_arg_is(a, 2, "ON") || redis_arg_is(a, 2, "OFF")) {
        c->muted = redis_arg_is(a, 2, "OFF");
        c->skips = 0;
        resp_simple(out, "OK");
    } else {
        redis_error(out, "ERR syntax error");
    }
}

void redis_client_command(struct redis_client *c, const struct redis_args *a,
                          struct buf *out)
{
    static const struct redis_sub subs[] = {
        {"id", client_id},
        {"setname", client_setname},
        {"getname", client_getname},
        {"setinfo", client_setinfo},
        {"info", client_info},
        {"list", NULL}, /* a command of its own for us */
        {"kill", NULL}, /* so are these two */
        {"unblock", NULL},
        {"reply", client_reply},
        {"no-evict", client_on_off},
        {"no-touch", client_no_touch},
        {"capa", client_capa},
        {"tracking", redis_client_tracking},
        {"trackinginfo", redis_client_trackinginfo},
        {"caching", redis_client_caching},
        {"getredir", redis_client_getredir},
    };

    redis_sub(subs, ARRAY_LEN(subs), "client", c, a, out);
}

/* ---- CONFIG ---- */

typedef void setting_visit(void *arg, const char *name, const char *value);

/* What clients and tools ask for; nothing is changed through this door. */
static void settings(const struct redis_client *c, setting_visit *visit,
                     void *arg)
{
    const struct address at =
        redis_listen_address(c->door->l, redis_listener_of(c));
    char port[8], clients[16], bulk[16], databases[8],
        notify[NOTIFY_FLAGS_SIZE];
    char maxmemory[24];
    uint64_t limit;
    const char *policy = redis_maxmemory(c, &limit);
    const char *const pairs[][2] = {
        {"appendonly", "yes"},
        {"appendfsync", "always"},
        {"maxmemory", maxmemory},
        {"maxmemory-policy", policy},
        {"databases", databases},
        {"cluster-enabled", redis_claims_cluster(c) ? "yes" : "no"},
        {"port", port},
        {"bind", at.host},
        {"maxclients", clients},
        {"proto-max-bulk-len", bulk},
        {"notify-keyspace-events", notify},
    };
    char number[RESP_INTEGER_SIZE + 1];

    snprintf(port, sizeof port, "%u", at.port);
    snprintf(maxmemory, sizeof maxmemory, "%" PRIu64, limit);
    snprintf(clients, sizeof clients, "%u",
             c->door->clients_max);
    snprintf(bulk, sizeof bulk, "%zu",
             value_limit_bytes(redis_value_limit(c->door->l)));
    snprintf(databases, sizeof databases, "%d", REDIS_DATABASES);
    notify_flags_write(redis_notify_setting(c->door->l), notify);
    for (unsigned i = 0; i < ARRAY_LEN(pairs); i++)
        visit(arg, pairs[i][0], pairs[i][1]);
    snprintf(number, sizeof number, "%" PRIu64, redis_tracking_keys_max());
    visit(arg, REDIS_TRACKING_KEYS_MAX, number);
    snprintf(number, sizeof number, "%" PRIu64, redis_idle_timeout());
    visit(arg, REDIS_IDLE_TIMEOUT, number);
    redis_slowlog_settings(c->door->l->node, visit, arg);
    redis_ignored_config_list(visit, arg);
}

struct getting {
    const struct redis_args *a;
    struct buf pairs;
    size_t n;
};

static void get_if_asked(void *arg, const char *name, const char *value)
{
    struct getting *x = arg;

    for (uint32_t i = 2; i < x->a->n; i++)
        if (redis_glob(redis_arg(x->a, i), name)) {
            resp_bulk_text(&x->pairs, name);
            resp_bulk_text(&x->pairs, value);
            x->n++;
            return;
        }
}

static void config_get(struct redis_client *c, const struct redis_args *a,
                       struct buf *out)
{
    struct getting x = {.a = a};

    settings(c, get_if_asked, &x);
    resp_map(out, c->protocol, x.n);
    buf_append(out, x.pairs.data, x.pairs.size);
    buf_release(&x.pairs);
}

struct wish {
    struct slice name, value;
    bool is_so;
};

static void compare_wish(void *arg, const char *name, const char *value)
{
    struct wish *w = arg;

    w->is_so |= call_word_is(w->name, name) && call_word_is(w->value, value);
}

/* Why the pair at `i` is refused; NULL: it is not. What is so already may be
 * asked for. */
static const char *refusal_of(const struct redis_client *c,
                              const struct redis_args *a, uint32_t i)
{
    struct wish w = {redis_arg(a, i), redis_arg(a, i + 1), false};
    int64_t value;

    if (call_word_is(w.name, REDIS_TRACKING_KEYS_MAX) ||
        call_word_is(w.name, REDIS_IDLE_TIMEOUT))
        return resp_to_integer(w.value, &value) && value >= 0
                   ? NULL
                   : "argument must be a non-negative integer";
    if (redis_slowlog_is_setting(w.name))
        return redis_slowlog_refusal(w.name, w.value);
    if (redis_ignored_config_has(w.name))
        return redis_ignored_config_refusal(w.name, w.value);
    settings(c, compare_wish, &w);
    if (w.is_so)
        return NULL;
    if (call_word_is(w.name, "maxmemory"))
        return "use `coatcheck keyspace alter NAME --bytes-max SIZE`";
    if (call_word_is(w.name, "maxmemory-policy"))
        return "use `coatcheck keyspace alter NAME --evict POLICY`";
    if (call_word_is(w.name, "appendonly") ||
        call_word_is(w.name, "appendfsync"))
        return "every write is synced to disk before its reply";
    if (call_word_is(w.name, "requirepass"))
        return "set requirepass in the configuration of coatcheckd, or use "
               "ACL SETUSER";
    if (call_word_is(w.name, "loglevel"))
        return "set log-level in the configuration of coatcheckd";
    return "change settings in the configuration of coatcheckd";
}

static void config_set(struct redis_client *c, const struct redis_args *a,
                       struct buf *out)
{
    int64_t value;
    char text[200];

    if (a->n % 2) {
        redis_error(out, "ERR syntax error");
        return;
    }
    for (uint32_t i = 2; i < a->n; i += 2) {
        struct slice name = redis_arg(a, i);
        const char *why = refusal_of(c, a, i);
        if (!why)
            continue;
        snprintf(text, sizeof text, "ERR CONFIG SET failed (possibly related "
                 "to argument '%.*s') - %s", (int)MIN_OF(name.size, (size_t)64),
                 (const char *)name.data, why);
        redis_error(out, text);
        return;
    }
    for (uint32_t i = 2; i < a->n; i += 2)
        if (redis_ignored_config_has(redis_arg(a, i)))
            redis_ignored_config_set(redis_arg(a, i), redis_arg(a, i + 1));
        else if (call_word_is(redis_arg(a, i), REDIS_TRACKING_KEYS_MAX) &&
                 resp_to_integer(redis_arg(a, i + 1), &value))
            redis_tracking_set_keys_max((uint64_t)value);
        else if (call_word_is(redis_arg(a, i), REDIS_IDLE_TIMEOUT) &&
                 resp_to_integer(redis_arg(a, i + 1), &value))
            redis_set_idle_timeout((uint64_t)value);
        else
            redis_slowlog_set(c->door->l->node, redis_arg(a, i),
                              redis_arg(a, i + 1));
    resp_simple(out, "OK");
}

void redis_config(struct redis_client *c, const struct redis_args *a,
                  struct buf *out)
{
    static const struct redis_sub subs[] = {
        {"get", config_get},
        {"set", config_set},
        {"resetstat", NULL}, /* a command of its own for us */
    };

    redis_sub(subs, ARRAY_LEN(subs), "config", c, a, out);
}
