/* demo.h - a cluster on this machine, for `coatcheck demo` and deploy/up.
 *
 * Its directory holds cluster.conf, env, nN/{data,log,pid} for each node and,
 * with TLS, ca/ and admin.password. deploy/down and deploy/tour read these too.
 * Nodes are numbered from 1. A MUST_CHECK function that returns false has
 * printed the reason, unless a signal interrupted it. */
#ifndef CLIENT_CLI_DEMO_DEMO_H
#define CLIENT_CLI_DEMO_DEMO_H

#include <jansson.h>
#include <limits.h>
#include <sys/types.h>

#include "client/cli/cli.h"

enum {
    DEMO_NODES_MAX = CLI_NODES_MAX,
    DEMO_GROUPS_MAX = 1024,
    DEMO_BASE_PORT_MIN = 1014, /* node 1 gets the first unprivileged port */
    DEMO_BASE_PORT_MAX = 64000,
    DEMO_DIR_MAX = PATH_MAX - 256, /* leaves room for the names inside */
};

enum demo_port {
    DEMO_PORT_CLIENT,
    DEMO_PORT_PEER,
    DEMO_PORT_REDIS,
    DEMO_PORT_HTTP,
    DEMO_PORT_REDIS_CLUSTER,
    DEMO_PORT_SENTINEL,
    DEMO_PORT_REPLICA, /* and the next one */
};

/* A path or an argument, returned by value. */
struct demo_string {
    char text[PATH_MAX];
};

/* The contents of cluster.conf. */
struct demo_config {
    unsigned nodes, groups, base_port;
    bool secure, standalone, initialised;
    bool auto_groups; /* for a new cluster; not stored */
};

struct demo {
    struct cli *cli;
    struct demo_config config;
    struct demo_string dir; /* absolute */
    struct demo_string daemon, cli_dir;
    const char *script; /* the script in deploy/ that runs us, or NULL */
    bool detach;        /* the nodes outlive this process */
    bool temporary;     /* the directory is removed at exit */
    pid_t children[DEMO_NODES_MAX + 1]; /* indexed by node; 0 once reaped */
};

static inline unsigned demo_port(const struct demo *d, unsigned node,
                                 enum demo_port port)
{
    return d->config.base_port + 10 * node + port;
}

/* Returns the timeout for a start or an election. It grows with the number of
 * groups, because a node opens one store for each. */
static inline unsigned demo_timeout_seconds(const struct demo *d)
{
    return 60 + d->config.groups;
}

/* ---- output.c ---- */

struct demo_string demo_format(const char *format, ...) PRINTF(1, 2);
void demo_say(const struct demo *d, const char *format, ...) PRINTF(2, 3);
/* Prints an error and returns false. */
bool demo_fail(const struct demo *d, const char *format, ...) PRINTF(2, 3);
/* The client addresses of all nodes, separated by commas. */
struct demo_string demo_endpoints(const struct demo *d);
/* Shell commands that configure a client, one on each line. */
void demo_print_exports(const struct demo *d, const char *indent, FILE *f);
void demo_print_addresses(const struct demo *d);

/* ---- directory.c ---- */

struct demo_string demo_path(const struct demo *d, const char *name);
struct demo_string demo_node_path(const struct demo *d, unsigned node,
                                  const char *name);
/* Sets d->dir. If `dir` is NULL, creates a temporary directory. */
MUST_CHECK bool demo_choose_dir(struct demo *d, const char *dir);
/* Creates and locks the directory. Returns the lock's descriptor, or -1. */
int demo_lock(const struct demo *d);
/* Reads cluster.conf. Leaves d->config zeroed if there is no cluster. */
MUST_CHECK bool demo_read_config(struct demo *d);
MUST_CHECK bool demo_write_config(const struct demo *d);
MUST_CHECK bool demo_write_env(const struct demo *d);
MUST_CHECK bool demo_write_file(const struct demo *d, const char *path,
                                const char *text);
MUST_CHECK bool demo_remove_tree(const struct demo *d, const char *path);

/* ---- process.c ---- */

/* From now on, SIGINT, SIGTERM and SIGHUP are only counted. */
void demo_catch_signals(void);
unsigned demo_interrupts(void);
/* Sleeps for `ms`. Returns false if a signal was caught, now or earlier. */
bool demo_sleep(unsigned ms);
uint64_t demo_now_seconds(void);
/* Forks into a new session, out of reach of Ctrl-C. Unless it is `detached`,
 * the child is killed when this process ends. */
pid_t demo_fork(const struct demo *d, bool detached);
/* Sets d->cli_dir and d->daemon, each empty if it is not found. */
void demo_find_programs(struct demo *d);
/* Returns the variable COATCHECKD_REQUIREPASS with `suffix`, or NULL if it is
 * unset or empty. */
const char *demo_requirepass(const char *suffix);
/* Replaces environment variables that describe another cluster with this
 * one's. */
void demo_isolate_environment(const struct demo *d);

#define DEMO_WORDS(...) ((const char *const[]){__VA_ARGS__, NULL})

/* Runs a command of `coatcheck` on this cluster. Its output goes to `out`, or
 * nowhere if that is NULL. */
MUST_CHECK bool demo_run(const struct demo *d, FILE *out,
                         const char *const *words);
/* Runs a command and returns its JSON output, or NULL. Prints no errors. */
json_t *demo_query(const struct demo *d, const char *const *words);

/* ---- nodes.c ---- */

enum demo_state {
    DEMO_UNSTARTED,
    DEMO_UNINITIALIZED,
    DEMO_MEMBER,
    DEMO_REMOVED
};

/* The last state that the node has logged. */
enum demo_state demo_node_state(const struct demo *d, unsigned node);
/* Returns the node's pid, or 0 if it is not running. Never trusts a pid file
 * alone. */
pid_t demo_node_pid(struct demo *d, unsigned node);
/* Event loops for each node; zero if COATCHECKD_THREADS is invalid. */
unsigned demo_node_threads(const struct demo *d);
/* Starts the node unless it runs in the configured Redis mode. Waits until it
 * listens, or reports that the cluster has removed it. */
MUST_CHECK bool demo_start_node(struct demo *d, unsigned node, bool join);
/* Stops the nodes. Kills any that still run after 20 seconds or a second
 * signal. */
MUST_CHECK bool demo_stop_nodes(struct demo *d, unsigned first, unsigned last);

/* ---- cluster.c ---- */

/* Starts or creates the cluster, resizes it unless `nodes` is zero, and waits
 * until it is healthy. Can be repeated after a failure at any step. */
MUST_CHECK bool demo_start(struct demo *d, unsigned nodes);
/* Restarts the nodes that exit, until a signal arrives. */
void demo_supervise(struct demo *d);

#endif
