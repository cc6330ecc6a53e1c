/* command.h - a command's arguments, its row in the table, and its handler. */
#ifndef NODE_FRONT_REDIS_COMMANDS_COMMAND_H
#define NODE_FRONT_REDIS_COMMANDS_COMMAND_H

#include "rpc/text/resp.h"

struct call_kind;
struct redis_client;
struct redis_cmd;
struct redis_guard;

/* The arguments of a command; [0] is its name. */
struct redis_args {
    const struct resp_parser *parser;
    uint32_t n;
    const struct redis_guard *guard; /* of a wrapped write: coat/guards.h */
};

static inline struct slice redis_arg(const struct redis_args *a, uint32_t i)
{
    return resp_argument(a->parser, i);
}
/* Compares `text` with the uppercase `word`, ignoring case. */
bool redis_is(struct slice text, const char *word);
static inline bool redis_arg_is(const struct redis_args *a, uint32_t i,
                                const char *word)
{
    return redis_is(redis_arg(a, i), word);
}

/* Matches the lowercase `name` against a glob pattern, ignoring case. */
bool redis_glob(struct slice pattern, const char *name);

/* ---- the table of commands: table.c, from proto/call/table/ ---- */

enum redis_flag {
    REDIS_WRITE = 1u << 0,
    REDIS_READONLY = 1u << 1,
    REDIS_DENYOOM = 1u << 2,
    REDIS_ADMIN = 1u << 3,
    REDIS_FAST = 1u << 4,
    REDIS_LOADING = 1u << 5,
    REDIS_STALE = 1u << 6,
    REDIS_NOSCRIPT = 1u << 7,
    REDIS_ALONE = 1u << 8,  /* runs with no other command of its client */
    REDIS_ATTACK = 1u << 9, /* foreign protocol: close the connection */
    REDIS_HIDDEN = 1u << 10, /* not listed by COMMAND */
    REDIS_ALWAYS = 1u << 11, /* not queued by MULTI */
    REDIS_NO_MULTI = 1u << 12, /* refused inside of a transaction */
    REDIS_BLOCKING = 1u << 13,
    REDIS_SCRIPT = 1u << 14, /* argument 2 is the number of keys */
    REDIS_PUBSUB = 1u << 16,
    REDIS_PUBLISHES = 1u << 17,
    REDIS_SUBSCRIBES = 1u << 18,
    REDIS_EVENTS = 1u << 19,      /* starts or ends a stream of events */
    REDIS_TRANSACTION = 1u << 20, /* controls a transaction */
    REDIS_PREPARES = 1u << 21,    /* a later EXEC depends on it */
    /* May replace the login or end the connection. No rule can deny it. */
    REDIS_CHANGES_CONNECTION = 1u << 22,
    REDIS_CHANGES_USERS = 1u << 23,
    REDIS_FLUSHES = 1u << 24,     /* empties databases */
    REDIS_SCANS = 1u << 25,       /* lists a database's keys */
    REDIS_RENAMES = 1u << 26,
    REDIS_PER_KEY = 1u << 27,     /* its handler can send a request per key */
    REDIS_SCRIPT_RO = 1u << 28,   /* runs a script that must not write */
    REDIS_UNMONITORED = 1u << 29, /* hidden from MONITOR, like REDIS_ADMIN */
};

/* Restricted contexts in which a command is allowed. */
enum redis_context {
    REDIS_BEFORE_LOGIN = 1u << 0,
    REDIS_WHILE_SUBSCRIBED = 1u << 1, /* in RESP2 */
    REDIS_ON_SENTINEL = 1u << 2,
    REDIS_IN_HTTP_GET = 1u << 3, /* implied by REDIS_READONLY */
    /* Has no keys, and can be postponed until a batch has executed. */
    REDIS_IN_BATCH = 1u << 4,
};

/* The right that a command requires. */
enum redis_need {
    NEED_ADMIN,
    NEED_LOGIN,
    NEED_OPERATE,
    NEED_KEYS,     /* access the keys that it names */
    NEED_MATCHES,  /* read all keys that the pattern may match */
    NEED_READ_ALL, /* read all keys of the database */
    NEED_ALL,      /* read and write all keys of the database */
    /* Read and write all keys of all databases. Changing a library requires
     * this, because its functions run with the rights of whoever calls them. */
    NEED_GLOBAL,
    NEED_ACL,
    NEED_PUBLISH,  /* write the key with the channel's name */
    /* Read the keys with the channels' names. PSUBSCRIBE does not require this,
     * because push.c checks each message that it delivers. */
    NEED_LISTEN,
    NEED_PUBSUB,
    NEED_SCRIPTS,  /* run scripts, and access the declared keys */
};

/* A handler that writes its reply to `out` immediately. */
typedef void redis_now(struct redis_client *c, const struct redis_args *a,
                       struct buf *out);
/* A handler that starts a command. It fills in `cmd`, and ends by calling
 * redis_go(), redis_go_parts() or redis_fail(). */
typedef void redis_start(struct redis_cmd *cmd, const struct redis_args *a);

struct redis_command {
    const char *name;       /* lowercase */
    int arity;              /* includes the name; -N means at least N */
    unsigned flags;
    int first, last, step;  /* key positions, as COMMAND reports them */
    redis_now *now;         /* either `now` or `start` is set */
    redis_start *start;
    unsigned contexts;
    enum redis_need need;
    /* How a group executes the command, or NULL. */
    const struct call_kind *call;
    /* Subcommands; those with `start` run as commands of their own. */
    const struct redis_command *subs;
    unsigned n_subs;
};

/* Returns true if the command reads keys of several groups without a
 * coordinator (several.c). */
static inline bool redis_reads_per_key(const struct redis_command *what)
{
    return what->flags & REDIS_PER_KEY && what->flags & REDIS_READONLY;
}

extern const struct redis_command *const redis_commands;
extern unsigned redis_commands_count;
/* Call once, before the event loop threads start. */
void redis_table_init(void);
/* Returns NULL if the name is unknown. */
const struct redis_command *redis_command_find(struct slice name);
/* Returns the table row for `a`. Some subcommands have their own rows. */
const struct redis_command *redis_command_of(const struct redis_args *a);
bool redis_arity_fits(const struct redis_command *what, uint32_t n);

/* A subcommand's function. */
struct redis_sub {
    const char *name; /* lowercase */
    redis_now *run;
    int arity; /* only for SENTINEL, which is not in the table of commands */
};
/* Runs the subcommand named by argument 1, or writes an error (server.c). */
void redis_sub(const struct redis_sub *table, unsigned n, const char *command,
               struct redis_client *c, const struct redis_args *a,
               struct buf *out);

/* ---- commands: string.c, key.c, server.c ... ---- */

redis_start redis_get, redis_set, redis_getdel, redis_getex, redis_mget,
    redis_mset, redis_incr, redis_append, redis_strlen, redis_setrange,
    redis_setbit;
redis_start redis_info, redis_watch;
redis_start redis_del, redis_exists, redis_type, redis_expire, redis_ttl;
redis_start redis_keys, redis_scan, redis_dbsize, redis_randomkey,
    redis_flushdb, redis_flushall;
redis_now redis_ping, redis_echo, redis_time, redis_hello, redis_select,
    redis_no_move, redis_quit, redis_reset, redis_command, redis_config,
    redis_client_command, redis_readonly, redis_auth, redis_multi, redis_exec,
    redis_discard, redis_unwatch;
redis_now redis_cluster, redis_acl, redis_asking, redis_module;
redis_start redis_acl_setuser, redis_acl_deluser;
redis_now redis_once, redis_fence;
redis_start redis_lock, redis_renew, redis_unlock, redis_changes,
    redis_mirror_scan;

#endif
