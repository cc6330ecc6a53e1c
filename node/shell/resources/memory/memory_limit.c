/* memory_limit.c - see memory_limit.h. */
#include "node/shell/resources/memory/memory_limit.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <unistd.h>

#include "node/core/budget.h"
#include "node/machine/host/spill.h"
#include "node/shell/node.h"
#include "node/shell/resources/memory/cgroup.h"
#include "node/shell/resources/memory/spill_file.h"
#include "proto/base/log.h"

enum { LARGE_BYTES = 256 << 10 };

/* NULL in a build without jemalloc. */
extern int mallctl(const char *name, void *old, size_t *old_size, void *value,
                   size_t size) __attribute__((weak));

static struct memory_plan plan;
static atomic_bool tight;
static pthread_mutex_t large_read = PTHREAD_MUTEX_INITIALIZER;

/* Resident memory that the kernel cannot reclaim; 0 if it is unknown. */
static uint64_t anonymous_bytes(void)
{
    unsigned long resident, file_backed;
    FILE *f = fopen("/proc/self/statm", "re");

    if (!f)
        return 0;
    if (fscanf(f, "%*s %lu %lu", &resident, &file_backed) != 2)
        resident = file_backed = 0;
    fclose(f);
    return (resident - file_backed) * (uint64_t)sysconf(_SC_PAGESIZE);
}

/* Without its background thread, jemalloc returns freed pages only during later
 * allocations, so an idle node would keep them. */
static void purge_in_background(void)
{
    size_t threads = 1;
    bool enabled = true;

    mallctl("max_background_threads", NULL, NULL, &threads, sizeof threads);
    mallctl("background_thread", NULL, NULL, &enabled, sizeof enabled);
}

/* Sets whether jemalloc keeps freed pages. By default it keeps them for ten
 * seconds. A decay time of 0 returns them immediately, which costs page
 * faults. */
static void retain_freed_pages(bool retain)
{
    ssize_t decay_ms = 0;
    unsigned arenas = 0;
    size_t size = sizeof decay_ms;
    char name[64];

    if (retain)
        mallctl("opt.dirty_decay_ms", &decay_ms, &size, NULL, 0);
    mallctl("arenas.dirty_decay_ms", NULL, NULL, &decay_ms, sizeof decay_ms);
    size = sizeof arenas;
    mallctl("arenas.narenas", &arenas, &size, NULL, 0);
    for (unsigned i = 0; i < arenas; i++) { /* unused arenas fail harmlessly */
        snprintf(name, sizeof name, "arena.%u.dirty_decay_ms", i);
        if (!spill_file_has_arena(i))
            mallctl(name, NULL, NULL, &decay_ms, sizeof decay_ms);
    }
}

static size_t room_for_commands(void)
{
    return memory_for_commands(plan.limit, anonymous_bytes());
}

void memory_limit_tick(void)
{
    if (!plan.limited ||
        tight == memory_is_tight(plan.limit, anonymous_bytes(), tight))
        return;
    tight = !tight;
    if (mallctl)
        retain_freed_pages(!tight);
}

void memory_limit_small_thread(void)
{
    bool enabled = false;

    if (mallctl && budgets_are_reduced())
        mallctl("thread.tcache.enabled", NULL, NULL, &enabled, sizeof enabled);
}

bool memory_limit_lock(void)
{
    return tight && !pthread_mutex_lock(&large_read);
}

void memory_limit_unlock(bool locked)
{
    if (locked)
        pthread_mutex_unlock(&large_read);
}

bool memory_limit_admits(size_t size)
{
    if (size <= LARGE_BYTES || !tight ||
        memory_has_room(plan.limit - memory_for_background(plan.spare),
                        anonymous_bytes(), size))
        return true;
    log_warn("memory_short", "limit_mib=%" PRIu64 " rejected_bytes=%zu",
             plan.limit >> 20, size);
    return false;
}

struct memory_inputs memory_limit_inputs(const struct node_options *o)
{
    return (struct memory_inputs){.machine = uv_get_total_memory(),
                                  .limit = cgroup_memory_limit(""),
                                  .store = o->memory_bytes,
                                  .blocks = o->cache_bytes,
                                  .loops = MAX_OF(o->threads, 1u)};
}

bool memory_limit_start(const struct node_options *o, bool is_new, char *error,
                        size_t error_size)
{
    const struct memory_inputs in = memory_limit_inputs(o);

    plan = memory_plan_of(&in);
    if (plan.limited && plan.limit < plan.needed) {
        if (is_new && !o->memory_bytes) {
            snprintf(error, error_size,
                     "the memory limit of this container (cgroup) is %" PRIu64
                     " MiB, but a node with these settings needs %" PRIu64
                     " MiB: raise the limit, or set memory-mib to start anyway",
                     plan.limit >> 20, plan.needed >> 20);
            return false;
        }
        log_warn("memory_limit_low",
                 "limit_mib=%" PRIu64 " needed_mib=%" PRIu64
                 " note=\"the node may be killed under load: raise the limit\"",
                 plan.limit >> 20, plan.needed >> 20);
    }
    budgets_fit(plan.spare, in.loops);
    log_info("memory",
             "blocks_mib=%" PRIu64 " values_mib=%" PRIu64
             " unflushed_mib=%" PRIu64 " limit_mib=%" PRIu64 " limited_by=%s",
             plan.store.blocks >> 20, plan.store.rows >> 20,
             2 * plan.store.tables >> 20, plan.limit >> 20,
             plan.limited ? "cgroup" : "machine");
    if (mallctl)
        purge_in_background();
    /* The rest of the reserve is for the log and for flushes. */
    if (spill_file_start(o->data, o->disk_reserve_bytes / 2))
        spill_start(
            (struct spill_host){room_for_commands, spill_file_allocate});
    memory_limit_tick();
    return true;
}

const struct memory_plan *memory_limit_plan(void)
{
    return &plan;
}

uint8_t memory_limit_value_steps(void)
{
    return memory_value_steps(plan.limit, budget(BUDGET_READ_CALL));
}
