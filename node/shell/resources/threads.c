/* threads.c - see threads.h. */
#include "node/shell/resources/threads.h"

#include <sched.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/shell/cold/read_pool.h"
#include "node/shell/node.h"
#include "node/shell/resources/memory/cgroup.h"
#include "node/shell/resources/memory/memory_limit.h"
#include "node/shell/resources/openfiles.h"

enum {
    DEFAULT_LOOPS_MAX = 4,
    LOOP_MEMORY = 1 << 30,
    /* Least connection limit per loop. Each loop enforces its share of the
     * limit, and the kernel spreads connections at random: a small share would
     * fill long before the rest. */
    LOOP_CONNECTIONS = 1000,
    LOOP_WORKERS = 4,
};

/* Returns the name of a resource that is too scarce for `loops`, or NULL. */
static const char *shortage(const struct threads_inputs *in, unsigned loops)
{
    struct memory_inputs memory = in->memory;
    struct memory_plan plan;

    memory.loops = loops;
    plan = memory_plan_of(&memory);
    if (plan.limit / loops < LOOP_MEMORY || plan.limit < plan.needed)
        return "memory";
    if (in->files < openfiles_need(loops, GROUP_COUNT_MAX + 1))
        return "open_files";
    if (in->connections && in->connections / loops < LOOP_CONNECTIONS)
        return "connections_max";
    return NULL;
}

struct threads_choice threads_choose(const struct threads_inputs *in)
{
    struct threads_choice c = {
        .loops = in->setting,
        .cores = (unsigned)MIN_OF((uint64_t)in->affinity, in->quota),
        .reason = "setting"};
    const char *lacking;

    if (in->setting)
        return c;
    c.loops = MAX_OF(c.cores / 2, 1u);
    c.reason = c.cores < in->affinity ? "cpu_quota" : "cores";
    if (c.loops > DEFAULT_LOOPS_MAX) {
        c.loops = DEFAULT_LOOPS_MAX;
        c.reason = "default_max";
    }
    for (; c.loops > 1 && (lacking = shortage(in, c.loops)); c.loops--)
        c.reason = lacking;
    return c;
}

/* Avoids uv_available_parallelism(), which applies the CPU quota only in some
 * versions. */
static unsigned cores_in_affinity_mask(void)
{
    cpu_set_t sets[8]; /* 8,192 cores, the most that Linux supports */

    if (sched_getaffinity(0, sizeof sets, sets))
        return 1;
    return (unsigned)CPU_COUNT_S(sizeof sets, sets);
}

struct threads_choice threads_configure(struct node_options *o)
{
    const struct threads_inputs in = {
        .setting = o->threads,
        .affinity = cores_in_affinity_mask(),
        .quota = cgroup_cpu_limit(""),
        .files = openfiles_raise(),
        .connections = o->conns_max,
        .memory = memory_limit_inputs(o)};
    struct threads_choice c = threads_choose(&in);
    char workers[16];

    o->threads = c.loops;
    read_pool_configure(c.loops);
    snprintf(workers, sizeof workers, "%u", LOOP_WORKERS * c.loops);
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread so far */
    setenv("UV_THREADPOOL_SIZE", workers, 0); /* libuv has no API for this */
    return c;
}

static unsigned first_for_clients(unsigned loops)
{
    return loops >= 4 ? 1 : 0;
}

unsigned threads_for_clients(unsigned loops)
{
    return loops - first_for_clients(loops);
}

bool threads_accepts_clients(unsigned loops, unsigned index)
{
    return index >= first_for_clients(loops);
}

enum listener_share threads_listener_share(unsigned loops, unsigned index)
{
    if (loops == 1)
        return LISTENER_ALONE;
    return index == first_for_clients(loops) ? LISTENER_FIRST : LISTENER_NEXT;
}
