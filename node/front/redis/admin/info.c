/* info.c - INFO. */
#include "node/front/redis/redis.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/resource.h>
#include <unistd.h>

#include "node/script/sources.h"
#include "node/shell/scripts.h"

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
    line(b, "redis_mode:cluster");
    line(b, "server_name:coatcheck");
    line(b, "coatcheck_version:%s", COAT_VERSION);
    line(b, "arch_bits:%u", (unsigned)sizeof(void *) * 8);
    line(b, "process_id:%ld", (long)getpid());
    line(b, "tcp_port:%u", n->o.redis_listen.port);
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
    line(b, "maxmemory:0");
    line(b, "maxmemory_policy:noeviction");
    line(b, "number_of_cached_scripts:%u",
         sources_count(scripts_sources(c->door->l->node->scripts)));
}

static void info_persistence(struct redis_client *c, struct buf *b)
{
    (void)c;
    line(b, "loading:0");
    line(b, "aof_enabled:1");
}

static void info_stats(struct redis_client *c, struct buf *b)
{
    line(b, "total_connections_received:%" PRIu64, c->door->accepted);
    line(b, "total_commands_processed:%" PRIu64, c->door->commands);
}

static void info_replication(struct redis_client *c, struct buf *b)
{
    (void)c;
    line(b, "role:master");
    line(b, "connected_slaves:0");
}

static void info_cluster(struct redis_client *c, struct buf *b)
{
    (void)c;
    line(b, "cluster_enabled:1");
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

/* Databases without keys are left out, as Redis does. */
void redis_info_keys(struct redis_cmd *cmd,
                     const uint64_t keys[REDIS_DATABASES])
{
    begin_section(&cmd->gathered, "Keyspace");
    for (unsigned n = 0; n < REDIS_DATABASES; n++)
        if (keys[n])
            line(&cmd->gathered, "db%u:keys=%" PRIu64 ",expires=0,avg_ttl=0",
                 n, keys[n]);
    info_end(cmd);
}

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
        redis_count_keys(cmd);
    else
        info_end(cmd);
}
