/* command.h - a command's arguments, its row in the table, and its handler. */
#ifndef NODE_FRONT_REDIS_COMMANDS_COMMAND_H
#define NODE_FRONT_REDIS_COMMANDS_COMMAND_H

#include "rpc/text/resp.h"

struct call_kind;
struct redis_client;
struct redis_cmd;

/* The arguments of a command; [0] is its name. */
struct redis_args {
    const struct resp_parser *parser;
    uint32_t n;
};

static inline struct slice redis_arg(const struct redis_args *a, uint32_t i)
{
    return resp_argument(a->parser, i);
}
/* Is argument `i` this word? `word` is in capitals, case does not count. */
bool redis_is(struct slice text, const char *word);
static inline bool redis_arg_is(const struct redis_args *a, uint32_t i,
                                const char *word)
{
    return redis_is(redis_arg(a, i), word);
}

/* Does `name`, in small letters, match? The pattern's case does not count. */
bool redis_glob(struct slice pattern, const char *name);

/* ---- the table of commands: table.c ---- */

enum redis_flag {
    REDIS_WRITE = 1u << 0,
    REDIS_READONLY = 1u << 1,
    REDIS_DENYOOM = 1u << 2,
    REDIS_ADMIN = 1u << 3,
    REDIS_FAST = 1u << 4,
    REDIS_LOADING = 1u << 5,
    REDIS_STALE = 1u << 6,
    REDIS_NOSCRIPT = 1u << 7,
    REDIS_ALONE = 1u << 8,  /* ours: about the whole keyspace */
    REDIS_ATTACK = 1u << 9, /* ours: another protocol; the client is closed */
    REDIS_HIDDEN = 1u << 10, /* ours: COMMAND does not tell it */
    REDIS_ALWAYS = 1u << 11, /* ours: not queued by MULTI */
    REDIS_NO_MULTI = 1u << 12, /* refused inside of a transaction */
    REDIS_BLOCKING = 1u << 13,
    REDIS_SCRIPT = 1u << 14, /* ours: argument 2 counts the keys behind it */
    REDIS_AS_CALL = 1u << 15, /* ours: `start` only until all nodes know calls*/
    REDIS_PUBSUB = 1u << 20,
};

/* Answer at once, into `out`. */
typedef void redis_now(struct redis_client *c, const struct redis_args *a,
                       struct buf *out);
/* Begin: fill in `cmd` and call redis_go() or redis_go_parts(), as the last
 * thing; or redis_fail(). */
typedef void redis_start(struct redis_cmd *cmd, const struct redis_args *a);

struct redis_command {
    const char *name;       /* small letters */
    int arity;              /* with the name; negative: at least */
    unsigned flags;
    int first, last, step;  /* positions of keys, as COMMAND tells them */
    redis_now *now;         /* one of the two */
    redis_start *start;
    const char *group, *since, *complexity, *summary;
    const struct call_kind *call; /* of the same name; NULL: there is none */
};

extern const struct redis_command *const redis_commands;
extern unsigned redis_commands_count;
/* Once, before the loops have threads. */
void redis_table_init(void);
/* NULL: there is none of this name. */
const struct redis_command *redis_command_find(struct slice name);
/* What these arguments ask for: subcommands may have rows of their own. */
const struct redis_command *redis_command_of(const struct redis_args *a);
bool redis_arity_fits(const struct redis_command *what, uint32_t n);

/* A subcommand; `arity` counts the command's name too. */
struct redis_sub {
    const char *name, *small; /* in capitals, in small letters */
    int arity;
    redis_now *run;
};
/* Run the one that argument 1 names, or say what is wrong. server.c */
void redis_sub(const struct redis_sub *table, unsigned n, const char *command,
               struct redis_client *c, const struct redis_args *a,
               struct buf *out);

/* ---- commands: string.c, key.c, server.c ... ---- */

redis_start redis_get, redis_set, redis_getdel, redis_getex, redis_mget,
    redis_mset, redis_incr, redis_incrbyfloat, redis_append, redis_strlen,
    redis_getrange, redis_setrange;
redis_start redis_rename, redis_renamenx, redis_copy, redis_msetnx;
redis_start redis_info, redis_watch;
redis_start redis_getbit, redis_setbit, redis_bitcount, redis_object;
redis_start redis_del, redis_exists, redis_type, redis_expire, redis_ttl;
redis_start redis_keys, redis_scan, redis_dbsize, redis_randomkey,
    redis_flushdb, redis_flushall;
redis_now redis_ping, redis_echo, redis_time, redis_hello, redis_select,
    redis_no_move, redis_quit, redis_reset, redis_command, redis_config,
    redis_client_command, redis_readonly, redis_auth, redis_multi, redis_exec,
    redis_discard, redis_unwatch;
redis_now redis_cluster, redis_acl, redis_asking, redis_module;
redis_start redis_acl_setuser, redis_acl_deluser;

#endif
