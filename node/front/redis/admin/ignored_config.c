/* ignored_config.c - see ignored_config.h. */
#include "node/front/redis/admin/ignored_config.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <stdckdint.h>
#include <stdio.h>

#include "proto/call/calls.h"

/* A FIXED setting would matter, so it accepts only its `truth`. */
enum kind { NUMBER, YES_NO, TEXT, FIXED };

enum { KEEPALIVE_SECONDS = 30 }; /* as in rpc/net/tcp.c */

static const char unlisted[] = "?"; /* as `truth`: CONFIG GET omits it */

/* The initial values are Redis' defaults. */
static struct setting {
    const char *name;
    enum kind kind;
    _Atomic int64_t value;
    const char *truth; /* reported instead of `value`; a text needs it */
    const char *alias;
} settings[] = {
    /* encodings */
    {"hash-max-listpack-entries", NUMBER, 512, NULL,
     "hash-max-ziplist-entries"},
    {"hash-max-listpack-value", NUMBER, 64, NULL, "hash-max-ziplist-value"},
    {"set-max-intset-entries", NUMBER, 512},
    {"set-max-listpack-entries", NUMBER, 128},
    {"set-max-listpack-value", NUMBER, 64},
    {"zset-max-listpack-entries", NUMBER, 128, NULL,
     "zset-max-ziplist-entries"},
    {"zset-max-listpack-value", NUMBER, 64, NULL, "zset-max-ziplist-value"},
    {"list-max-listpack-size", NUMBER, -2, NULL, "list-max-ziplist-size"},
    {"list-compress-depth", NUMBER, 0},
    {"stream-node-max-bytes", FIXED, 0, "4096"},
    {"stream-node-max-entries", FIXED, 0, "100"},
    {"hll-sparse-max-bytes", NUMBER, 3000},
    /* memory and background work */
    {"hz", NUMBER, 0, "10"},
    {"dynamic-hz", YES_NO, 1},
    {"io-threads", NUMBER, 0, unlisted},
    {"activerehashing", YES_NO, 1},
    {"activedefrag", YES_NO, 0, "no"},
    {"active-defrag-cycle-min", NUMBER, 1},
    {"active-defrag-cycle-max", NUMBER, 25},
    {"active-defrag-ignore-bytes", NUMBER, 100 << 20},
    {"active-defrag-max-scan-fields", NUMBER, 1000},
    {"active-defrag-threshold-lower", NUMBER, 10},
    {"active-defrag-threshold-upper", NUMBER, 100},
    {"active-expire-effort", NUMBER, 1},
    {"jemalloc-bg-thread", YES_NO, 1},
    {"lazyfree-lazy-eviction", YES_NO, 1},
    {"lazyfree-lazy-expire", YES_NO, 1},
    {"lazyfree-lazy-server-del", YES_NO, 1},
    {"lazyfree-lazy-user-del", YES_NO, 1},
    {"lazyfree-lazy-user-flush", YES_NO, 1},
    {"lfu-decay-time", NUMBER, 1},
    {"lfu-log-factor", NUMBER, 10},
    {"maxmemory-samples", NUMBER, 0, unlisted},
    {"maxmemory-eviction-tenacity", NUMBER, 0, unlisted},
    /* RDB and AOF files */
    {"save", TEXT, 0, ""},
    {"stop-writes-on-bgsave-error", YES_NO, 1},
    {"rdbchecksum", YES_NO, 1},
    {"rdbcompression", YES_NO, 1},
    {"rdb-del-sync-files", YES_NO, 0},
    {"rdb-save-incremental-fsync", YES_NO, 1},
    {"sanitize-dump-payload", TEXT, 0, "yes"},
    {"aof-load-truncated", YES_NO, 1},
    {"aof-rewrite-incremental-fsync", YES_NO, 1},
    {"aof-timestamp-enabled", YES_NO, 0},
    {"aof-use-rdb-preamble", YES_NO, 1},
    {"auto-aof-rewrite-min-size", NUMBER, 64 << 20},
    {"auto-aof-rewrite-percentage", NUMBER, 100},
    {"no-appendfsync-on-rewrite", YES_NO, 0, "no"},
    /* the stream to Redis replicas */
    {"repl-backlog-size", NUMBER, 0, "0"},
    {"repl-backlog-ttl", NUMBER, 3600},
    {"repl-disable-tcp-nodelay", YES_NO, 0},
    {"repl-diskless-load", TEXT, 0, "disabled"},
    {"repl-diskless-sync", YES_NO, 1},
    {"repl-diskless-sync-delay", NUMBER, 5},
    {"repl-diskless-sync-max-replicas", NUMBER, 0},
    {"repl-ping-replica-period", NUMBER, 10, NULL, "repl-ping-slave-period"},
    {"repl-timeout", NUMBER, 60},
    {"replica-lazy-flush", YES_NO, 1, NULL, "slave-lazy-flush"},
    /* sockets */
    {"tcp-keepalive", NUMBER, 0, "30"},
    {"client-query-buffer-limit", FIXED, 0, "134217728"},
    {"client-output-buffer-limit", FIXED, 0,
     "normal 0 0 0 slave 0 0 0 pubsub 33554432 0 0"},
    /* watchdogs and logs; no script causes a BUSY error */
    {"busy-reply-threshold", NUMBER, 0, "0", "lua-time-limit"},
    {"watchdog-period", NUMBER, 0, "0"},
    {"shutdown-timeout", NUMBER, 0, unlisted},
    {"latency-monitor-threshold", NUMBER, 0, "0"},
    {"latency-tracking", YES_NO, 0, "yes"},
    {"latency-tracking-info-percentiles", FIXED, 0, "50 99 99.9"},
    {"commandlog-request-larger-than", FIXED, 0, "-1"},
    {"commandlog-reply-larger-than", FIXED, 0, "-1"},
    {"commandlog-large-request-max-len", NUMBER, 128},
    {"commandlog-large-reply-max-len", NUMBER, 128},
    {"crash-log-enabled", YES_NO, 1},
    {"crash-memcheck-enabled", YES_NO, 1},
};

void redis_ignored_config_list(void (*visit)(void *arg, const char *name,
                                             const char *value),
                               void *arg)
{
    for (struct setting *s = settings; s < settings + ARRAY_LEN(settings);
         s++) {
        int64_t value = atomic_load(&s->value);
        char number[24];
        const char *text = s->kind == NUMBER ? number : value ? "yes" : "no";

        if (s->truth == unlisted)
            continue;
        snprintf(number, sizeof number, "%" PRId64, value);
        visit(arg, s->name, s->truth ? s->truth : text);
        if (s->alias)
            visit(arg, s->alias, s->truth ? s->truth : text);
    }
}

static struct setting *find(struct slice name)
{
    for (struct setting *s = settings; s < settings + ARRAY_LEN(settings); s++)
        if (call_word_is(name, s->name) ||
            (s->alias && call_word_is(name, s->alias)))
            return s;
    return NULL;
}

bool redis_ignored_config_has(struct slice name)
{
    return find(name) != NULL;
}

/* Parses an integer with an optional size suffix, such as "kb". */
static bool parse_number(struct slice text, int64_t *out)
{
    static const struct {
        const char *name;
        int64_t bytes;
    } units[] = {{"", 1},        {"B", 1},          {"K", 1000},
                 {"KB", 1 << 10}, {"M", 1000000},   {"MB", 1 << 20},
                 {"G", 1000000000}, {"GB", 1 << 30}};

    for (unsigned i = 0; i < ARRAY_LEN(units); i++) {
        size_t n = strlen(units[i].name);
        if (text.size > n &&
            call_word_is(slice_of(text.data + text.size - n, n),
                         units[i].name) &&
            call_word_integer(slice_of(text.data, text.size - n), out))
            return !ckd_mul(out, *out, units[i].bytes);
    }
    return false;
}

static const char *parse(enum kind kind, struct slice text, int64_t *out)
{
    *out = call_word_is(text, "yes");
    if (kind == YES_NO && !*out && !call_word_is(text, "no"))
        return "argument must be 'yes' or 'no'";
    if (kind == NUMBER && !parse_number(text, out))
        return "argument couldn't be parsed into an integer";
    return NULL;
}

/* Returns true if `text` states `truth`, or the limits of one of its classes of
 * clients. */
static bool states(struct slice text, const char *truth)
{
    static const char *const classes[] = {
        "normal 0 0 0", "slave 0 0 0", "pubsub 33554432 0 0"};
    int64_t given, fixed;

    for (unsigned i = 0; i < ARRAY_LEN(classes); i++)
        if (call_word_is(text, classes[i]))
            return strstr(truth, classes[i]);
    return call_word_is(text, truth) ||
           (parse_number(text, &given) &&
            parse_number(slice_str(truth), &fixed) && given == fixed);
}

const char *redis_ignored_config_refusal(struct slice name, struct slice value)
{
    const struct setting *s = find(name);
    int64_t number;
    const char *fault = parse(s->kind, value, &number);

    if (s->kind == FIXED && !states(value, s->truth))
        return "it is fixed at the value that CONFIG GET reports";
    if (!fault && call_word_is(name, "tcp-keepalive") && number &&
        number < KEEPALIVE_SECONDS)
        return "a node probes after 30 seconds, and no sooner";
    return fault;
}

void redis_ignored_config_set(struct slice name, struct slice value)
{
    struct setting *s = find(name);
    int64_t number;

    if (!parse(s->kind, value, &number))
        atomic_store(&s->value, number);
}
