/* cmd_demo.c - `coatcheck demo`: runs a cluster on this machine. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/cli/demo/demo.h"
#include "client/cli/options.h"
#include "proto/map/founding.h"

enum {
    KEY_DIR = 300,
    KEY_STANDALONE,
    KEY_NO_STANDALONE,
    KEY_DETACH,
    KEY_STOP,
    KEY_ADDRESSES,
};

/* Zero or NULL where an option is not given. */
struct args {
    const char *dir, *script;
    unsigned nodes, groups, base_port;
    bool secure;
    int redis_mode, action; /* argp key of the chosen option */
};

static const struct option_row rows[] = {
    {"dir", "DIR", OPTION_CASE(KEY_DIR),
     "Keep the cluster in DIR (default: a temporary directory, which is "
     "removed at the end)"},
    {"nodes", "N", OPTION_NUMBER(args, nodes, parse_u64, 1, DEMO_NODES_MAX),
     "Number of nodes, 1 to 64; resizes an existing cluster (default: 3)"},
    {"groups", "G", OPTION_NUMBER(args, groups, parse_u64, 1, DEMO_GROUPS_MAX),
     "Number of data groups, 1 to 1024 (default: 6, or 1 with --standalone, "
     "and more as the cluster grows)"},
    {"base-port", "P",
     OPTION_NUMBER(args, base_port, parse_u64, DEMO_BASE_PORT_MIN,
                   DEMO_BASE_PORT_MAX),
     "Node n uses six ports from P + 10n (default: 7400)"},
    {"secure", NULL, OPTION_FLAG(args, secure),
     "Use TLS on every port, and create the user admin"},
    {"standalone", NULL, OPTION_CASE(KEY_STANDALONE),
     "Look like a single Redis server"},
    {"no-standalone", NULL, OPTION_CASE(KEY_NO_STANDALONE),
     "Undo an earlier --standalone"},
    {"detach", NULL, OPTION_CASE(KEY_DETACH),
     "Exit once the cluster in DIR is healthy, and leave it running"},
    {"stop", NULL, OPTION_CASE(KEY_STOP), "Stop the detached cluster in DIR"},
    {"addresses", NULL, OPTION_CASE(KEY_ADDRESSES),
     "Print the addresses of the running cluster in DIR"},
    {"script", "NAME", OPTION_TEXT(args, script), .flags = OPTION_HIDDEN},
    {0},
};
OPTIONS_FOR_ARGP(options, rows)

static error_t take(int key, char *arg, struct argp_state *state)
{
    struct args *a = state->input;

    switch (key) {
    case KEY_DIR:
        if (!*arg)
            argp_error(state, "--dir is empty");
        a->dir = arg;
        return 0;
    case KEY_STANDALONE:
    case KEY_NO_STANDALONE:
        a->redis_mode = key;
        return 0;
    case KEY_DETACH:
    case KEY_STOP:
    case KEY_ADDRESSES:
        if (a->action && a->action != key)
            argp_error(state, "use only one of --detach, --stop, --addresses");
        a->action = key;
        return 0;
    case ARGP_KEY_END:
        if (a->action && !a->dir)
            argp_error(state, "--detach, --stop and --addresses require --dir");
        return 0;
    default:
        return options_take(rows, a, key, arg, state);
    }
}

/* ---- options and existing data ---- */

static bool refuse_change(const struct demo *d, const char *given,
                          const char *recorded)
{
    return demo_fail(d, "%s does not match the data in %s, created %s: leave "
                        "it out, or %s", given, d->dir.text, recorded,
                     d->script ? "delete that data with deploy/down --wipe"
                               : "use another --dir");
}

static bool matches(const struct demo *d, const char *option, unsigned given,
                    unsigned recorded)
{
    return !given || given == recorded ||
           refuse_change(d, demo_format("%s %u", option, given).text,
                         demo_format("with %s %u", option, recorded).text);
}

static bool fits_data(const struct demo *d, const struct args *a)
{
    const struct demo_config *c = &d->config;

    if (a->secure && !c->secure)
        return refuse_change(d, "--secure", "without it");
    return (c->initialised || matches(d, "--nodes", a->nodes, c->nodes)) &&
           matches(d, "--groups", a->groups, c->groups) &&
           matches(d, "--base-port", a->base_port, c->base_port);
}

static bool is_running(struct demo *d)
{
    for (unsigned n = 1; n <= DEMO_NODES_MAX; n++)
        if (demo_node_pid(d, n))
            return true;
    return false;
}

static bool is_absent(const struct demo *d, struct demo_string path)
{
    return access(path.text, F_OK) ||
           demo_fail(d, "%s would be overwritten: use another directory",
                     path.text);
}

/* Returns true if the directory has no files that a new cluster would later
 * replace or delete. */
static bool is_vacant(const struct demo *d, const struct args *a)
{
    /* The script deploy/up passes a directory that exists only for this
     * cluster, so any files in it are meant to be used. */
    if (d->script)
        return true;
    for (unsigned n = 1; n <= DEMO_NODES_MAX; n++)
        if (!is_absent(d, demo_node_path(d, n, "")))
            return false;
    return is_absent(d, demo_path(d, "env")) &&
           (!a->secure || is_absent(d, demo_path(d, "ca")));
}

/* Checks the directory's free space. With too little, the cluster would start
 * and then refuse writes. */
static bool has_temporary_space(const struct demo *d)
{
    unsigned needed_mib = d->config.nodes * 160; /* five log segments each */
    struct statvfs fs;

    return statvfs(d->dir.text, &fs) || !fs.f_blocks ||
           fs.f_bavail * fs.f_frsize >> 20 >= needed_mib ||
           demo_fail(d, "%s needs %u MiB of free space: set TMPDIR, or use "
                        "--dir", d->dir.text, needed_mib);
}

/* Completes d->config from the options and the defaults. */
static bool configure(struct demo *d, const struct args *a)
{
    struct demo_config *c = &d->config;
    unsigned loops, groups;

    if (!c->nodes && !is_vacant(d, a))
        return false;
    /* The options must match the recorded ones if the cluster may already
     * exist. `cluster init` runs only after the last node has started. */
    if (c->nodes && (c->initialised || is_running(d) ||
                     demo_node_state(d, c->nodes) != DEMO_UNSTARTED) &&
        !fits_data(d, a))
        return false;
    if (!c->initialised)
        c->nodes = a->nodes ?: c->nodes ?: 3;
    loops = c->nodes * demo_node_threads(d);
    if (!loops)
        return demo_fail(d, "COATCHECKD_THREADS takes a number from 1 to 64");
    if (a->redis_mode)
        c->standalone = a->redis_mode == KEY_STANDALONE;
    groups = c->standalone ? 1 : MAX_OF(founding_groups(c->nodes, loops), 6u);
    c->groups = a->groups ?: c->groups ?: groups;
    c->auto_groups = !a->groups && c->groups == groups;
    c->base_port = a->base_port ?: c->base_port ?: 7400;
    c->secure |= a->secure;
    return !d->temporary || has_temporary_space(d);
}

/* ---- actions ---- */

static bool run_foreground(struct demo *d, const struct args *a)
{
    bool started;

    if (is_running(d))
        return demo_fail(d, "the cluster in %s is already running: use "
                            "--detach or --stop", d->dir.text);
    started = demo_start(d, a->nodes);
    if (started) {
        demo_print_addresses(d);
        demo_say(d, "press Ctrl-C to stop the cluster%s",
                 d->temporary ? " and remove its data" : "");
        demo_supervise(d);
    }
    return demo_stop_nodes(d, 1, DEMO_NODES_MAX) && started;
}

static bool run_detached(struct demo *d, const struct args *a)
{
    if (!demo_start(d, a->nodes)) {
        if (!d->script && is_running(d))
            demo_say(d, "some nodes are running: try again, or use --stop");
        return false;
    }
    if (!d->script) /* deploy/up prints them later, after its tour */
        demo_print_addresses(d);
    return true;
}

static bool run_locked(struct demo *d, const struct args *a)
{
    int lock = demo_lock(d);
    bool ok;

    if (lock < 0)
        return false;
    if (a->action == KEY_STOP)
        ok = demo_read_config(d) && demo_stop_nodes(d, 1, DEMO_NODES_MAX);
    else
        ok = demo_read_config(d) && configure(d, a) &&
             (d->detach ? run_detached(d, a) : run_foreground(d, a));
    close(lock);
    return ok;
}

/* Runs in a child: removes the directory once the parent has closed the pipe,
 * so that even kill -9 leaves nothing behind. */
static bool clean_up_after_parent(struct demo *d, const int ends[2])
{
    char byte;

    demo_catch_signals();
    close(ends[1]);
    return read(ends[0], &byte, 1) == 0 &&
           demo_stop_nodes(d, 1, DEMO_NODES_MAX) &&
           demo_remove_tree(d, d->dir.text);
}

static bool run_temporary(struct demo *d, const struct args *a)
{
    int ends[2];
    pid_t cleaner;
    bool ok;

    if (pipe2(ends, O_CLOEXEC)) {
        demo_fail(d, "cannot create a pipe: %s", strerror(errno));
        rmdir(d->dir.text);
        return false;
    }
    cleaner = demo_fork(d, true);
    if (!cleaner)
        _exit(clean_up_after_parent(d, ends) ? EXIT_DONE : EXIT_REFUSED);
    demo_say(d, "the data is in %s and will be removed at the end; use --dir "
                "to keep it", d->dir.text);
    ok = cleaner > 0 && run_locked(d, a);
    close(ends[0]);
    close(ends[1]);
    if (cleaner > 0)
        waitpid(cleaner, NULL, 0);
    /* Remove the directory here too, in case the child has failed to. */
    return demo_remove_tree(d, d->dir.text) && ok;
}

static bool run(struct demo *d, const struct args *a)
{
    bool starts = !a->action || d->detach;

    demo_find_programs(d);
    if (starts && !d->daemon.text[0])
        return demo_fail(d, "cannot find coatcheckd beside this program or in "
                            "PATH: install the package coatcheck-server, or "
                            "use the tarball");
    if (a->action && access("/proc/self/cmdline", R_OK))
        return demo_fail(d, "cannot find running nodes: /proc is not mounted");
    demo_catch_signals();
    if (!demo_choose_dir(d, a->dir))
        return false;
    if (!starts && access(demo_path(d, "cluster.conf").text, F_OK))
        return demo_fail(d, "no cluster in %s: %s", d->dir.text,
                         strerror(errno));
    if (a->action != KEY_ADDRESSES)
        return d->temporary ? run_temporary(d, a) : run_locked(d, a);
    if (!demo_read_config(d))
        return false;
    if (!d->config.initialised || !is_running(d))
        return demo_fail(d, "the cluster in %s is not running", d->dir.text);
    demo_print_addresses(d);
    return true;
}

int cmd_demo(struct cli *cli, int argc, char **argv)
{
    static const struct argp argp = {
        .options = options,
        .parser = take,
        .doc = "Run a cluster with the web console on this machine, until "
               "Ctrl-C.\vTo try a failover, kill a node: it is restarted after "
               "10 seconds. The demo needs coatcheckd, and ignores the common "
               "options that select a cluster.",
    };
    struct args a = {0};
    struct demo d = {.cli = cli};

    if (cli_parse(cli, &argp, argc, argv, &a))
        return EXIT_USAGE;
    d.script = a.script;
    d.detach = a.action == KEY_DETACH;
    if (run(&d, &a))
        return EXIT_DONE;
    if (demo_interrupts())
        demo_fail(&d, "interrupted");
    return EXIT_REFUSED;
}
