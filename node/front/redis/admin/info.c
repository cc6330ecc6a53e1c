/* info.c - INFO. */
#include "node/front/redis/admin/info.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/resource.h>
#include <unistd.h>

#include "node/core/vitals.h"
#include "node/front/redis/admin/cluster.h"
#include "node/front/redis/listen.h"
#include "node/front/redis/pubsub/pubsub_private.h"
#include "node/script/sources.h"
#include "node/shell/scripts.h"
#include "node/shell/store/stores.h"
#include "node/store/store.h"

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

static void info_server(struct redis_client *c, struct buf *b)
{
    const struct node *n = c->door->l->node;
    uint64_t up = (node_now().ms - n->started_ms) / 1000;

    line(b, "redis_version:%s", REDIS_VERSION);
    line(b, "redis_mode:%s",
         redis_claims_cluster(c) ? "cluster" : "standalone");
    line(b, "server_name:coatcheck");
    line(b, "coatcheck_version:%s", COAT_VERSION);
    line(b, "arch_bits:%u", (unsigned)sizeof(void *) * 8);
    line(b, "process_id:%ld", (long)getpid());
    line(b, "tcp_port:%u", redis_listen_address(c->door->l, c->port)->port);
    line(b, "uptime_in_seconds:%" PRIu64, up);
    line(b, "uptime_in_days:%" PRIu64, up / 86400);
}

static void info_clients(struct redis_client *c, struct buf *b)
{
    line(b, "connected_clients:%u", c->door->open);
    line(b, "blocked_clients:%u",
         atomic_load(&c->door->l->node->redis_blocked));
    line(b, "maxclients:%u", c->door->clients_max);
}

/* As a number, and for people. */
static void memory_lines(struct buf *b, const char *name, unsigned long bytes)
{
    bool large = bytes >= 1UL << 30;

    line(b, "%s:%lu", name, bytes);
    line(b, "%s_human:%.2f%c", name,
         (double)bytes / (large ? 1 << 30 : 1 << 20), large ? 'G' : 'M');
}

static void info_memory(struct redis_client *c, struct buf *b)
{
    unsigned long total, resident = 0;
    FILE *f = fopen("/proc/self/statm", "re");
    struct rusage usage = {0};
    uint64_t limit;
    const char *policy = redis_maxmemory(c, &limit);

    if (f && fscanf(f, "%lu %lu", &total, &resident) != 2)
        resident = 0;
    if (f)
        fclose(f);
    resident *= (unsigned long)sysconf(_SC_PAGESIZE);
    getrusage(RUSAGE_SELF, &usage);
    memory_lines(b, "used_memory", resident);
    memory_lines(b, "used_memory_rss", resident);
    memory_lines(b, "used_memory_peak",
                 MAX_OF(resident, (unsigned long)usage.ru_maxrss * 1024));
    line(b, "maxmemory:%" PRIu64, limit);
    line(b, "maxmemory_policy:%s", policy);
    line(b, "number_of_cached_scripts:%u",
         sources_count(scripts_sources(c->door->l->node->scripts)));
}

static void info_persistence(struct redis_client *c, struct buf *b)
{
    (void)c;
    line(b, "loading:0");
    line(b, "rdb_changes_since_last_save:0");
    line(b, "rdb_bgsave_in_progress:0");
    line(b, "rdb_last_save_time:%" PRIu64, node_wall_ms() / 1000);
    line(b, "rdb_last_bgsave_status:ok");
    line(b, "aof_enabled:1");
}

static uint64_t evicted_keys(const struct loop *l)
{
    uint64_t sum = l->shard ? vitals_evicted(l->shard) : 0;

    for (unsigned i = 0; i < l->node->n_loops; i++)
        if (i != l->index)
            sum += atomic_load(&l->node->loops[i].evicted);
    return sum;
}

static void info_stats(struct redis_client *c, struct buf *b)
{
    line(b, "total_connections_received:%" PRIu64, c->door->accepted);
    line(b, "total_commands_processed:%" PRIu64, c->door->commands);
    line(b, "evicted_keys:%" PRIu64, evicted_keys(c->door->l));
}

static void info_replication(struct redis_client *c, struct buf *b)
{
    (void)c;
    line(b, "role:master");
    line(b, "connected_slaves:0");
}

static void info_cluster(struct redis_client *c, struct buf *b)
{
    line(b, "cluster_enabled:%d", redis_claims_cluster(c));
}

/* Is the section one of those asked for? */
static bool wants(const struct redis_args *a, const char *section)
{
    bool wanted = a->n == 1;

    for (uint32_t k = 1; k < a->n; k++)
        wanted |= redis_arg_is(a, k, section) || redis_arg_is(a, k, "ALL") ||
                  redis_arg_is(a, k, "EVERYTHING") ||
                  redis_arg_is(a, k, "DEFAULT");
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

/* ---- the section Keyspace ---- */

/* Of the estimate that `status` has, what each database holds. */
static void add_keys(const struct cluster_map *map, struct store *store,
                     uint64_t keys[REDIS_DATABASES])
{
    char name[REDIS_KEYSPACE_SIZE];

    for (unsigned n = 0; n < REDIS_DATABASES; n++) {
        const struct map_keyspace *k =
            map_keyspace_named(map, redis_keyspace(n, name));
        if (k)
            keys[n] += store_keys(store, k->id);
    }
}

void redis_info_count_keys(struct loop *l, uint32_t asker, struct buf *tally)
{
    const struct cluster_map *map = l->shard ? shard_map(l->shard) : NULL;
    uint64_t keys[REDIS_DATABASES] = {0};
    uint8_t row[sizeof keys];

    for (unsigned i = 0; map && i < map->n_groups; i++) {
        const struct map_group *g = &map->groups[i];
        struct store *store = g->id ? stores_find(l, g->id) : NULL;
        if (store && (asker == l->node->id ||
                      (shard_leader_node(l->shard, g->id) == l->node->id &&
                       !map_replica_on(g, asker))))
            add_keys(map, store, keys);
    }
    for (unsigned n = 0; n < REDIS_DATABASES; n++)
        put_u64(row + n * sizeof *keys, keys[n]);
    tally_name(tally, slice_of(row, sizeof row));
}

/* Databases without keys are left out, as Redis does. */
static void on_key_counts(struct redis *d,
                          const struct broadcast_message *asked UNUSED,
                          const struct broadcast_message *answer,
                          struct slice ids)
{
    struct redis_cmd *cmd = redis_cmd_of(d, get_u64(ids.data));
    struct reader rows = reader_of(answer->body);
    uint64_t keys[REDIS_DATABASES] = {0};
    struct broadcast_message_row row;

    if (!cmd)
        return;
    while (broadcast_message_next(&rows, &row)) {
        struct reader r = reader_of(row.name);
        for (unsigned n = 0; n < REDIS_DATABASES; n++)
            keys[n] += reader_u64(&r);
    }
    begin_section(&cmd->gathered, "Keyspace");
    for (unsigned n = 0; n < REDIS_DATABASES; n++)
        if (keys[n])
            line(&cmd->gathered, "db%u:keys=%" PRIu64 ",expires=0,avg_ttl=0",
                 n, keys[n]);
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

/* Clients send INFO when they connect, so it asks other nodes only if it must,
 * and never fails. */
static void ask_key_counts(struct redis_cmd *cmd)
{
    const struct redis_client *c = cmd->client;
    const struct loop *l = c->door->l;
    bool others = redis_sees_all_nodes(c) && lacks_a_group(l) &&
                  !redis_broadcast_is_full(c->door);
    uint8_t asker[sizeof(uint32_t)];

    put_u32(asker, !l->shard || redis_is_clustered(c) ? 0 : l->node->id);
    redis_ask_for(cmd, BROADCAST_MESSAGE_KEY_COUNTS,
                  slice_of(asker, sizeof asker), !others, on_key_counts);
}

/* ---- the command ---- */

void redis_info(struct redis_cmd *cmd, const struct redis_args *a)
{
    static const struct {
        const char *name, *title;
        void (*write)(struct redis_client *c, struct buf *b);
    } sections[] = {
        {"SERVER", "Server", info_server},
        {"CLIENTS", "Clients", info_clients},
        {"MEMORY", "Memory", info_memory},
        {"PERSISTENCE", "Persistence", info_persistence},
        {"STATS", "Stats", info_stats},
        {"REPLICATION", "Replication", info_replication},
        {"CLUSTER", "Cluster", info_cluster},
    };
    struct buf *b = &cmd->gathered;

    for (unsigned i = 0; i < ARRAY_LEN(sections); i++)
        if (wants(a, sections[i].name)) {
            begin_section(b, sections[i].title);
            sections[i].write(cmd->client, b);
        }
    if (wants(a, "KEYSPACE"))
        ask_key_counts(cmd);
    else
        info_end(cmd);
}
