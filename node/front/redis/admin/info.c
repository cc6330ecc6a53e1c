/* info.c - INFO. */
#include "node/front/redis/admin/info.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "node/core/vitals.h"
#include "node/front/redis/admin/cluster.h"
#include "node/front/redis/admin/share.h"
#include "node/front/redis/listen.h"
#include "node/front/redis/pubsub/pubsub_private.h"
#include "node/front/redis/role.h"
#include "node/front/redis/sentinel/sentinel.h"
#include "node/front/redis/stats/totals.h"
#include "node/front/redis/tracking/tracking.h"
#include "node/script/interpreter.h"
#include "node/script/sources.h"
#include "node/shell/resources/activity.h"
#include "node/shell/scripts/scripts.h"
#include "node/shell/store/stores.h"
#include "node/store/keys/key_estimate.h"
#include "node/store/store.h"
#include "proto/levels.h"

static void line(struct buf *b, const char *fmt, ...) PRINTF(2, 3);
static void line(struct buf *b, const char *fmt, ...)
{
    va_list ap;
    int n;

    va_start(ap, fmt);
    n = vsnprintf((char *)buf_reserve(b, 400), 398, fmt, ap);
    va_end(ap);
    b->size += (size_t)MIN_OF(n, 397);
    buf_append(b, "\r\n", 2);
}

/* Writes fields that never change, given with spaces between them. Most
 * describe work that a node never does, such as forking. */
static void constants(struct buf *b, const char *fields)
{
    while (*fields) {
        int n = (int)strcspn(fields, " ");
        line(b, "%.*s", n, fields);
        fields += n + (fields[n] == ' ');
    }
}

void redis_info_server(struct redis_client *c, struct buf *b)
{
    static const char *const ports[REDIS_PORTS] = {"ordinary", "cluster",
                                                   "sentinel"};
    const struct node *n = c->door->l->node;
    uint64_t up = (node_now().ms - n->started_ms) / 1000;
    struct utsname os = {0};

    uname(&os);
    constants(b, "redis_version:" REDIS_VERSION " server_name:valkey "
                 "valkey_version:" VALKEY_VERSION);
    constants(b, "redis_git_sha1:00000000 redis_git_dirty:0 redis_build_id:0");
    line(b, "redis_mode:%s", redis_mode(c));
    line(b, "server_mode:%s", redis_mode(c));
    line(b, "coatcheck_version:%s", COAT_VERSION);
    line(b, "coatcheck_port:%s", ports[c->port]);
    line(b, "os:%s %s %s", os.sysname, os.release, os.machine);
    line(b, "arch_bits:%u", (unsigned)sizeof(void *) * 8);
    line(b, "multiplexing_api:epoll");
    line(b, "process_id:%ld", (long)getpid());
    line(b, "run_id:%016" PRIx64 "%016" PRIx64 "%08x",
         get_u64(n->dir.directory), get_u64(n->dir.directory + 8),
         (unsigned)c->door->boot);
    line(b, "tcp_port:%u",
         redis_listen_address(c->door->l, redis_listener_of(c)).port);
    line(b, "server_time_usec:%" PRIu64, node_wall_ms() * 1000);
    line(b, "uptime_in_seconds:%" PRIu64, up);
    line(b, "uptime_in_days:%" PRIu64, up / 86400);
    line(b, "hz:%d", REDIS_TICKS);
    line(b, "configured_hz:%d", REDIS_TICKS);
}

static void info_clients(struct redis_client *c, struct buf *b)
{
    line(b, "blocked_clients:%u",
         atomic_load(&c->door->l->node->redis_blocked));
    line(b, "maxclients:%u", c->door->clients_max);
    redis_tracking_info(c->door, false, b);
}

static void total_clients(const struct redis_totals *t, struct buf *b)
{
    line(b, "connected_clients:%" PRIu64, t->clients);
    line(b, "pubsub_clients:%" PRIu64, t->subscribers);
}

/* Writes a size twice: in bytes, and in human-readable form. */
static void memory_lines(struct buf *b, const char *name, uint64_t bytes)
{
    static const char units[] = "BKMGTPE";
    double size = (double)bytes;
    unsigned unit = 0;

    for (; size >= 1024; unit++)
        size /= 1024;
    line(b, "%s:%" PRIu64, name, bytes);
    line(b, "%s_human:%.*f%c", name, unit ? 2 : 0, size, units[unit]);
}

static void info_memory(struct redis_client *c, struct buf *b)
{
    unsigned long resident = activity_resident_bytes(), peak;
    struct rusage usage = {0};
    uint64_t limit;
    const char *policy = redis_maxmemory(c, &limit);

    getrusage(RUSAGE_SELF, &usage);
    memory_lines(b, "used_memory", resident);
    memory_lines(b, "used_memory_rss", resident);
    peak = MAX_OF(resident, (unsigned long)usage.ru_maxrss * 1024);
    memory_lines(b, "used_memory_peak", peak);
    line(b, "used_memory_peak_perc:%.2f%%",
         peak ? 100.0 * (double)resident / (double)peak : 0);
    memory_lines(b, "total_system_memory", uv_get_total_memory());
    memory_lines(b, "used_memory_lua", interpreter_total_bytes());
    memory_lines(b, "maxmemory", limit);
    line(b, "maxmemory_policy:%s", policy);
    line(b, "number_of_cached_scripts:%u",
         sources_count(scripts_sources(c->door->l->node->scripts)));
    /* The ratio is that of used_memory_rss to used_memory. */
    constants(b, "mem_fragmentation_ratio:1.00 mem_fragmentation_bytes:0 "
                 "mem_replication_backlog:0 mem_clients_slaves:0 "
                 "active_defrag_running:0");
}

static void total_memory(const struct redis_totals *t, struct buf *b)
{
    line(b, "mem_clients_normal:%" PRIu64, t->client_bytes);
}

static void info_persistence(struct redis_client *c, struct buf *b)
{
    line(b, "loading:%d", redis_role_is_loading(c->door));
    constants(b, "async_loading:0 rdb_changes_since_last_save:0 "
                 "rdb_bgsave_in_progress:0 rdb_last_save_time:0");
    /* A node stops if it cannot write its log. */
    constants(b, "rdb_last_bgsave_status:ok rdb_last_bgsave_time_sec:-1 "
                 "rdb_current_bgsave_time_sec:-1 rdb_saves:0 aof_enabled:1 "
                 "aof_rewrite_in_progress:0 aof_rewrite_scheduled:0 "
                 "aof_last_rewrite_time_sec:-1 aof_current_rewrite_time_sec:-1 "
                 "aof_last_bgrewrite_status:ok aof_rewrites:0 "
                 "aof_last_write_status:ok aof_delayed_fsync:0");
}

static void total_persistence(const struct redis_totals *t, struct buf *b)
{
    line(b, "aof_current_size:%" PRIu64, t->log_bytes);
}

static void total_stats(const struct redis_totals *t, struct buf *b)
{
    static const char *const names[REDIS_COUNTERS] = {
        [REDIS_COUNT_COMMANDS] = "total_commands_processed",
        [REDIS_COUNT_ERRORS] = "total_error_replies",
        [REDIS_COUNT_HITS] = "keyspace_hits",
        [REDIS_COUNT_MISSES] = "keyspace_misses",
        [REDIS_COUNT_CUT_OFF] = "client_output_buffer_limit_disconnections",
        [REDIS_COUNT_INPUT] = "total_net_input_bytes",
        [REDIS_COUNT_OUTPUT] = "total_net_output_bytes",
        [REDIS_COUNT_ACCEPTED] = "total_connections_received",
        [REDIS_COUNT_TURNED_AWAY] = "rejected_connections",
        [REDIS_COUNT_EXPIRED] = "expired_keys",
        [REDIS_COUNT_EXPIRED_FIELDS] = "expired_fields",
        [REDIS_COUNT_EVICTED] = "evicted_keys",
    };

    for (unsigned i = 0; i < REDIS_COUNTERS; i++)
        line(b, "%s:%" PRIu64, names[i], t->counters[i]);
    line(b, "instantaneous_ops_per_sec:%.0f", t->commands_per_s);
    line(b, "instantaneous_input_kbps:%.2f", t->input_per_s / 1024);
    line(b, "instantaneous_output_kbps:%.2f", t->output_per_s / 1024);
    line(b, "pubsub_channels:%" PRIu64, t->channels[SPACE_CHANNELS]);
    line(b, "pubsub_patterns:%" PRIu64, t->channels[SPACE_PATTERNS]);
    line(b, "pubsubshard_channels:%" PRIu64, t->channels[SPACE_SHARDS]);
}

static void info_stats(struct redis_client *c, struct buf *b)
{
    redis_tracking_info(c->door, true, b);
    constants(b, "sync_full:0 sync_partial_ok:0 sync_partial_err:0 "
                 "latest_fork_usec:0 total_forks:0 migrate_cached_sockets:0");
}

static void info_replication(struct redis_client *c, struct buf *b)
{
    const struct loop *l = c->door->l;

    line(b, "role:%s", redis_role_greets_as_master(l) && !c->replica
                           ? "master" : "slave");
    if (c->replica)
        line(b, "master_link_status:%s",
             redis_role_is_master(l) ? "up" : "down");
    line(b, "master_repl_offset:%d", REDIS_REPLICATION_OFFSET);
    if (!redis_is_primary(l)) {
        line(b, "slave_read_only:1");
        line(b, "coatcheck_role:%s",
             cluster_role_name(shard_map(l->shard)->role.kind));
    }
    /* As in ROLE, there is no stream for Redis replicas. */
    constants(b, "connected_slaves:0 master_failover_state:no-failover "
                 "master_replid:0000000000000000000000000000000000000000 "
                 "second_repl_offset:-1 "
                 "repl_backlog_active:0 repl_backlog_size:0 "
                 "repl_backlog_first_byte_offset:0 repl_backlog_histlen:0");
}

static void info_cpu(struct redis_client *c, struct buf *b)
{
    struct rusage u = {0};

    (void)c;
    getrusage(RUSAGE_SELF, &u);
    line(b, "used_cpu_sys:%ld.%06ld", u.ru_stime.tv_sec, u.ru_stime.tv_usec);
    line(b, "used_cpu_user:%ld.%06ld", u.ru_utime.tv_sec, u.ru_utime.tv_usec);
    constants(b, "used_cpu_sys_children:0.000000 "
                 "used_cpu_user_children:0.000000");
}

/* Writes INFO's Commandstats section. The mean duration leaves out commands
 * inside transactions, which are not timed. */
static void total_commands(const struct redis_totals *t, struct buf *b)
{
    for (unsigned i = 0; i < t->commands.n; i++) {
        const struct redis_command_stats *s = &t->commands.v[i];
        uint64_t timed = latency_buckets_count(&s->durations);
        if (s->calls || s->rejected)
            line(b, "cmdstat_%s:calls=%" PRIu64 ",usec=%" PRIu64
                    ",usec_per_call=%.2f,rejected_calls=%" PRIu64
                    ",failed_calls=%" PRIu64,
                 s->name, s->calls, s->durations.sum_us,
                 timed ? (double)s->durations.sum_us / (double)timed : 0,
                 s->rejected, s->failed);
    }
}

static void total_errors(const struct redis_totals *t, struct buf *b)
{
    for (unsigned i = 0; i < t->errors.n; i++)
        line(b, "errorstat_%s:count=%" PRIu64, t->errors.v[i].code,
             t->errors.v[i].count);
}

static void total_latencies(const struct redis_totals *t, struct buf *b)
{
    for (unsigned i = 0; i < t->commands.n; i++) {
        const struct latency_buckets *d = &t->commands.v[i].durations;
        if (latency_buckets_count(d))
            line(b, "latency_percentiles_usec_%s:p50=%.3f,p99=%.3f,p99.9=%.3f",
                 t->commands.v[i].name, latency_buckets_quantile(d, 0.5),
                 latency_buckets_quantile(d, 0.99),
                 latency_buckets_quantile(d, 0.999));
    }
}

/* Libraries look for these modules before they use JSON or Bloom filters. */
static const char *const modules[] = {"ReJSON", "bf"};
enum { MODULE_VERSION = 80000 };

static unsigned module_count(const struct redis_client *c)
{
    return !c->door->l->shard || redis_is_sentinel(c) ? 0 : ARRAY_LEN(modules);
}

static void info_modules(struct redis_client *c, struct buf *b)
{
    for (unsigned i = 0; i < module_count(c); i++)
        line(b, "module:name=%s,ver=%d,api=1,filters=0,usedby=[],using=[],"
                "options=[]", modules[i], MODULE_VERSION);
}

void redis_info_modules(const struct redis_client *c, struct buf *out)
{
    resp_array(out, module_count(c));
    for (unsigned i = 0; i < module_count(c); i++) {
        resp_map(out, c->protocol, 4);
        resp_bulk_text(out, "name");
        resp_bulk_text(out, modules[i]);
        resp_bulk_text(out, "ver");
        resp_integer(out, MODULE_VERSION);
        resp_bulk_text(out, "path");
        resp_bulk_text(out, "");
        resp_bulk_text(out, "args");
        resp_array(out, 0);
    }
}

static void info_cluster(struct redis_client *c, struct buf *b)
{
    line(b, "cluster_enabled:%d", redis_claims_cluster(c));
    if (c->door->l->shard && redis_is_clustered(c))
        line(b, "coatcheck_listing:%s", redis_share_tag(c) ? "share" : "all");
}

/* Returns true if the arguments of INFO select this section. */
static bool wants(const struct redis_args *a, const char *section,
                  bool by_default)
{
    bool wanted = a->n == 1 && by_default;

    for (uint32_t k = 1; k < a->n; k++)
        wanted |= redis_arg_is(a, k, section) || redis_arg_is(a, k, "ALL") ||
                  redis_arg_is(a, k, "EVERYTHING") ||
                  (by_default && redis_arg_is(a, k, "DEFAULT"));
    return wanted;
}

static void begin_section(struct buf *b, const char *title)
{
    if (b->size)
        line(b, "%s", "");
    line(b, "# %s", title);
}

static void info_end(struct redis_cmd *cmd)
{
    resp_verbatim(redis_begin(cmd), cmd->protocol, buf_slice(&cmd->gathered));
    redis_end(cmd);
}

/* ---- the Keyspace section ---- */

/* Adds the store's estimated key counts to `keys`, indexed by database. */
static void add_keys(const struct cluster_map *map, struct store *store,
                     uint64_t clock_ms, struct key_counts *keys)
{
    char name[REDIS_KEYSPACE_SIZE];

    for (unsigned n = 0; n < REDIS_DATABASES; n++) {
        const struct map_keyspace *k =
            map_keyspace_named(map, redis_keyspace(n, name));
        if (k)
            store_add_key_counts(store, k->id, clock_ms, &keys[n]);
    }
}

static uint64_t mean_ttl_ms(const struct key_counts *k)
{
    double ms = k->expiring ? k->ttl_ms / (double)k->expiring : 0;

    return (uint64_t)MIN_OF(ms, (double)OPERATION_EXPIRE_MAX);
}

/* Flags in the asker's ID, which then is that of a replica's master. */
enum { FOR_REPLICA = 1 << 30, AT_REPLICA = 1 << 29 };

/* Returns true if this node counts its copy of the group. */
static bool counts(const struct loop *l, const struct map_group *g,
                   uint32_t asker)
{
    const uint32_t self = l->node->id;
    const uint32_t leader = shard_leader_node(l->shard, g->id);

    if (asker & FOR_REPLICA)
        return leader == asker % AT_REPLICA &&
               (leader == self || asker & AT_REPLICA);
    return asker == self || (leader == self && !map_replica_on(g, asker));
}

void redis_info_count_keys(struct loop *l, uint32_t asker, struct buf *tally)
{
    const struct cluster_map *map = l->shard ? shard_map(l->shard) : NULL;
    struct key_counts keys[REDIS_DATABASES] = {0};
    struct buf row = {0};

    for (unsigned i = 0; map && i < map->n_groups; i++) {
        const struct map_group *g = &map->groups[i];
        struct store *store = g->id ? stores_find(l, g->id) : NULL;
        if (store && counts(l, g, asker))
            add_keys(map, store, shard_clock(l->shard), keys);
    }
    for (unsigned n = 0; n < REDIS_DATABASES; n++) {
        buf_u64(&row, keys[n].keys);
        buf_u64(&row, keys[n].expiring);
        buf_u64(&row, mean_ttl_ms(&keys[n]));
    }
    for (unsigned n = 0; n < REDIS_DATABASES; n++)
        buf_u64(&row, keys[n].with_field_deadlines);
    tally_name(tally, buf_slice(&row));
    buf_release(&row);
}

/* Sums the key counts of all event loops, and writes INFO's Keyspace section.
 * Databases without keys are left out, as in Redis. */
static void on_key_counts(struct redis *d,
                          const struct broadcast_message *asked UNUSED,
                          const struct broadcast_message *answer,
                          struct slice ids)
{
    struct redis_cmd *cmd = redis_cmd_of(d, get_u64(ids.data));
    struct reader rows = reader_of(answer->body);
    struct key_counts keys[REDIS_DATABASES] = {0};
    struct broadcast_message_row row;

    if (!cmd)
        return;
    while (broadcast_message_next(&rows, &row)) {
        struct reader r = reader_of(row.name);
        for (unsigned n = 0; n < REDIS_DATABASES; n++) {
            uint64_t all = reader_u64(&r), expiring = reader_u64(&r);
            keys[n].keys += all;
            keys[n].expiring += expiring;
            keys[n].ttl_ms += (double)expiring * (double)reader_u64(&r);
        }
        for (unsigned n = 0; n < REDIS_DATABASES; n++)
            keys[n].with_field_deadlines += reader_u64(&r);
    }
    begin_section(&cmd->gathered, "Keyspace");
    for (unsigned n = 0; n < REDIS_DATABASES; n++)
        if (keys[n].keys)
            line(&cmd->gathered,
                 "db%u:keys=%" PRIu64 ",expires=%" PRIu64 ",avg_ttl=%" PRIu64
                 ",keys_with_volatile_items=%" PRIu64,
                 n, keys[n].keys, keys[n].expiring, mean_ttl_ms(&keys[n]),
                 keys[n].with_field_deadlines);
    info_end(cmd);
}

static bool lacks_a_group(const struct loop *l)
{
    const struct cluster_map *map = shard_map(l->shard);

    for (unsigned i = 1; i < map->n_groups; i++)
        if (!map_replica_on(&map->groups[i], l->node->id))
            return true;
    return false;
}

/* Requests the key counts for INFO. Clients send INFO when they connect, so
 * this never fails, and asks other nodes only if a group has no replica
 * here. */
static void ask_key_counts(struct redis_cmd *cmd)
{
    const struct redis_client *c = cmd->client;
    const struct loop *l = c->door->l;
    const bool for_replica = l->shard && redis_is_clustered(c) &&
                             redis_share_node(c) != l->node->id;
    const bool others =
        (for_replica ? shard_map(l->shard)->level >= LEVEL_OF_REPLICA_PORTS
                     : redis_sees_all_nodes(c)) &&
        lacks_a_group(l) && !redis_broadcast_is_full(c->door);
    uint8_t asker[sizeof(uint32_t)];

    put_u32(asker, for_replica ? redis_share_node(c) | FOR_REPLICA |
                                     (others ? 0 : AT_REPLICA)
                   : redis_sees_all_nodes(c) ? l->node->id : 0);
    redis_broadcast_text(cmd, BROADCAST_MESSAGE_KEY_COUNTS,
                         slice_of(asker, sizeof asker), !others, on_key_counts);
}

/* ---- the command ---- */

/* Each section has lines that are summed over all event loops (`write_totals`),
 * other lines (`write`), or both. */
static const struct section {
    const char *name, *title;
    void (*write)(struct redis_client *c, struct buf *b);
    void (*write_totals)(const struct redis_totals *t, struct buf *b);
    bool per_command; /* per-command sections are omitted by default */
} sections[] = {
    {"SERVER", "Server", redis_info_server},
    {"CLIENTS", "Clients", info_clients, total_clients},
    {"MEMORY", "Memory", info_memory, total_memory},
    {"PERSISTENCE", "Persistence", info_persistence, total_persistence},
    {"STATS", "Stats", info_stats, total_stats},
    {"REPLICATION", "Replication", info_replication},
    {"CPU", "CPU", info_cpu},
    {"MODULES", "Modules", info_modules},
    {"COMMANDSTATS", "Commandstats", NULL, total_commands, true},
    {"ERRORSTATS", "Errorstats", NULL, total_errors},
    {"LATENCYSTATS", "Latencystats", NULL, total_latencies, true},
    {"CLUSTER", "Cluster", info_cluster},
};

/* `cmd->flags` has a bit for each requested element of `sections`, followed by
 * this bit for the Keyspace section. */
enum { WANTS_KEYSPACE = 1 << ARRAY_LEN(sections) };

static void write_sections(struct redis_cmd *cmd, const struct redis_totals *t)
{
    struct buf *b = &cmd->gathered;

    for (unsigned i = 0; i < ARRAY_LEN(sections); i++) {
        if (!(cmd->flags >> i & 1))
            continue;
        begin_section(b, sections[i].title);
        if (sections[i].write_totals)
            sections[i].write_totals(t, b);
        if (sections[i].write)
            sections[i].write(cmd->client, b);
    }
    if (cmd->flags & WANTS_KEYSPACE)
        ask_key_counts(cmd);
    else
        info_end(cmd);
}

void redis_info(struct redis_cmd *cmd, const struct redis_args *a)
{
    bool per_command = false;

    cmd->flags = wants(a, "KEYSPACE", true) ? WANTS_KEYSPACE : 0;
    for (unsigned i = 0; i < ARRAY_LEN(sections); i++)
        if (wants(a, sections[i].name, !sections[i].per_command)) {
            cmd->flags |= 1u << i;
            per_command |= sections[i].per_command;
        }
    redis_totals_ask(cmd, per_command, write_sections);
}
