/* threads.h - how many event loops a node runs, and which accept clients.
 *
 * The default takes half of the cores, and leaves the rest to the disk thread,
 * compactions, workers and the kernel. It adds a loop only where memory, open
 * files and connections are ample, so whatever fits a node with one loop also
 * fits the default. Pure, except for threads_configure(). */
#ifndef NODE_SHELL_RESOURCES_THREADS_H
#define NODE_SHELL_RESOURCES_THREADS_H

#include "node/shell/resources/memory/memory_share.h"
#include "rpc/listener.h"

struct node_options;

struct threads_inputs {
    unsigned setting;            /* `threads`; 0: not set */
    unsigned affinity;           /* cores in the affinity mask */
    uint64_t quota;              /* the cgroup's CPU quota, in cores */
    uint64_t files;              /* the limit of open files */
    unsigned connections;        /* `connections-max`; 0: not set */
    struct memory_inputs memory; /* `loops` is ignored */
};

struct threads_choice {
    unsigned loops, cores;
    const char *reason; /* static; one word for the log */
};

struct threads_choice threads_choose(const struct threads_inputs *in);

/* Choose for this process, set `o->threads`, and size libuv's worker pool. Call
 * before any thread starts, because it changes the environment. */
struct threads_choice threads_configure(struct node_options *o);

/* Returns how many loops accept native and Redis connections. With four or
 * more, loop 0 does not: it already serves HTTP and broadcasts. */
unsigned threads_for_clients(unsigned loops);
bool threads_accepts_clients(unsigned loops, unsigned index);
/* Returns how loop `index`, which must accept clients, shares the ports. */
enum listener_share threads_listener_share(unsigned loops, unsigned index);

#endif
