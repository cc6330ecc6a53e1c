/* nodes.c - starts, finds and stops the daemons of a local cluster. */
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/cli/demo/demo.h"
#include "client/cli/parse.h"

enum { STOP_SECONDS = 20 };

static const char standalone_option[] = "--redis-mode=standalone";

/* ---- what a node is doing ---- */

struct log_summary {
    enum demo_state state;
    char last_line[PATH_MAX];
};

/* Returns true if the log line, text or JSON, shows an uninitialized node. */
static bool says_blank(const char *line)
{
    return strstr(line, "state=blank") || strstr(line, "\"state\":\"blank\"");
}

static struct log_summary read_log(const struct demo *d, unsigned node,
                                   off_t from)
{
    FILE *f = fopen(demo_node_path(d, node, "log").text, "re");
    struct log_summary log = {DEMO_UNSTARTED, "it has logged nothing"};
    char *line = log.last_line;

    if (!f)
        return log;
    fseeko(f, from, SEEK_SET);
    while (fgets(line, sizeof log.last_line, f)) {
        if (strstr(line, "was removed from its cluster"))
            log.state = DEMO_REMOVED;
        else if (strstr(line, "node_ready") || strstr(line, "node_joined"))
            log.state = says_blank(line) ? DEMO_UNINITIALIZED : DEMO_MEMBER;
    }
    line[strcspn(line, "\n")] = '\0';
    fclose(f);
    return log;
}

enum demo_state demo_node_state(const struct demo *d, unsigned node)
{
    return read_log(d, node, 0).state;
}

static bool same_file(const char *a, const char *b)
{
    struct stat x, y;

    return !strcmp(a, b) || (!stat(a, &x) && !stat(b, &y) &&
                             x.st_dev == y.st_dev && x.st_ino == y.st_ino);
}

struct process {
    bool is_node, standalone;
};

/* Reads the process's command line. The daemon's name may follow that of a
 * dynamic loader. */
static struct process inspect(const struct demo *d, unsigned node, pid_t pid)
{
    FILE *f = fopen(demo_format("/proc/%d/cmdline", pid).text, "re");
    struct process p = {0};
    bool is_daemon = false, is_data = false;
    char *word = NULL;
    size_t size = 0;

    if (!f)
        return p;
    while (getdelim(&word, &size, '\0', f) > 0) {
        if (is_daemon && is_data) {
            struct demo_string data =
                word[0] == '/' ? demo_format("%s", word)
                               : demo_format("/proc/%d/cwd/%s", pid, word);
            p.is_node =
                same_file(data.text, demo_node_path(d, node, "data").text);
        }
        is_daemon |= !strcmp(basename(word), "coatcheckd");
        is_data = !strcmp(word, "--data");
        p.standalone |= !strcmp(word, standalone_option);
    }
    free(word);
    fclose(f);
    return p;
}

pid_t demo_node_pid(struct demo *d, unsigned node)
{
    char text[10];
    uint64_t pid;
    bool found;
    FILE *f;

    if (d->children[node] && !waitpid(d->children[node], NULL, WNOHANG))
        return d->children[node];
    d->children[node] = 0;
    f = fopen(demo_node_path(d, node, "pid").text, "re");
    if (!f)
        return 0;
    found = fscanf(f, "%9s", text) == 1 && parse_u64(text, &pid) &&
            inspect(d, node, (pid_t)pid).is_node;
    fclose(f);
    return found ? (pid_t)pid : 0;
}

/* ---- starting ---- */

/* Applies the daemon's default thread count to each node's share of the
 * cores. */
unsigned demo_node_threads(const struct demo *d)
{
    const char *given = getenv("COATCHECKD_THREADS");
    uint64_t n = 0;
    cpu_set_t cores;

    if (given && *given)
        return parse_u64(given, &n) && n <= 64 ? (unsigned)n : 0;
    if (!sched_getaffinity(0, sizeof cores, &cores))
        n = (unsigned)CPU_COUNT(&cores) / d->config.nodes / 2;
    return n < 1 ? 1 : n > 4 ? 4 : (unsigned)n;
}

/* Issues the node's certificate, or renews it. Runs at every start. */
static bool certify(const struct demo *d, unsigned node)
{
    struct demo_string ca = demo_path(d, "ca"), name = demo_format("n%u", node);
    struct demo_string file = demo_format("%s/node-n%u.crt", ca.text, node);

    if (!access(file.text, F_OK))
        return demo_run(
            d, NULL, DEMO_WORDS("cert", "renew", file.text, "--dir", ca.text));
    return demo_run(d, NULL,
                    DEMO_WORDS("cert", "node", name.text, "127.0.0.1",
                               "localhost", "--force", "--dir", ca.text));
}

struct arguments {
    char *words[64];
    unsigned n;
};

static void add(struct arguments *a, const char *option, const char *value)
{
    a->words[a->n++] = xstrdup(option);
    if (value)
        a->words[a->n++] = xstrdup(value);
}

static void add_ports(struct arguments *a, const struct demo *d, unsigned node)
{
    static const char *const options[] = {
        [DEMO_PORT_CLIENT] = "--listen",
        [DEMO_PORT_PEER] = "--peer-listen",
        [DEMO_PORT_REDIS] = "--redis-listen",
        [DEMO_PORT_HTTP] = "--http-listen",
        [DEMO_PORT_REDIS_CLUSTER] = "--redis-cluster-listen",
        [DEMO_PORT_SENTINEL] = "--redis-sentinel-listen",
    };

    for (enum demo_port i = 0; i < ARRAY_LEN(options); i++)
        add(a, options[i],
            demo_format("127.0.0.1:%u", demo_port(d, node, i)).text);
    add(a, "--redis-replica-port",
        demo_format("%u", demo_port(d, node, DEMO_PORT_REPLICA)).text);
}

/* Runs in the child. Returns only on failure. */
static void exec_daemon(const struct demo *d, unsigned node, bool join, int log)
{
    struct demo_string cert = demo_format("%s/ca/node-n%u", d->dir.text, node);
    struct arguments a = {0};
    int empty[2];

    add(&a, d->daemon.text, NULL);
    add(&a, "--data", demo_node_path(d, node, "data").text);
    add_ports(&a, d, node);
    add(&a, "--threads", demo_format("%u", demo_node_threads(d)).text);
    add(&a, "--http-api", NULL);
    add(&a, "--http-console", NULL);
    if (join)
        add(&a, "--join", demo_endpoints(d).text);
    if (d->config.standalone)
        add(&a, standalone_option, NULL);
    /* A temporary directory is often on tmpfs, which the daemon accepts only
     * with this option. */
    if (d->temporary)
        add(&a, "--unsafe-disk", NULL);
    if (d->config.secure) {
        add(&a, "--name", demo_format("n%u", node).text);
        add(&a, "--tls-cert", demo_format("%s.crt", cert.text).text);
        add(&a, "--tls-key", demo_format("%s.key", cert.text).text);
        add(&a, "--tls-ca", demo_path(d, "ca/ca.crt").text);
    }
    if (!pipe2(empty, O_CLOEXEC) && dup2(empty[0], STDIN_FILENO) >= 0 &&
        dup2(log, STDOUT_FILENO) >= 0 && dup2(log, STDERR_FILENO) >= 0)
        execv(d->daemon.text, a.words);
    dprintf(log, "cannot run %s: %s\n", d->daemon.text, strerror(errno));
}

/* Starts the node's daemon. Sets `from` to the offset at which this run's log
 * begins. */
static bool spawn(struct demo *d, unsigned node, bool join, off_t *from)
{
    struct demo_string path = demo_node_path(d, node, "log");
    int log = -1;
    pid_t pid;

    if (!mkdir(demo_node_path(d, node, "").text, 0777) || errno == EEXIST)
        log = open(path.text, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0666);
    if (log < 0)
        return demo_fail(d, "cannot open %s: %s", path.text, strerror(errno));
    *from = lseek(log, 0, SEEK_END);
    pid = demo_fork(d, d->detach);
    if (!pid) {
        /* Written first, so that no daemon runs without a pid file. */
        if (demo_write_file(d, demo_node_path(d, node, "pid").text,
                            demo_format("%d\n", getpid()).text))
            exec_daemon(d, node, join, log);
        _exit(EXIT_REFUSED);
    }
    close(log);
    d->children[node] = pid > 0 ? pid : 0;
    return pid > 0;
}

static bool report_failed_start(const struct demo *d, unsigned node,
                                const char *what, const char *line)
{
    struct demo_string log =
        demo_format(" (log: %s)", demo_node_path(d, node, "log").text);
    bool can_move = !d->config.initialised && strstr(line, "port in use");

    return demo_fail(d, "node %u %s: %s%s%s", node, what, line,
                     can_move ? "; --base-port selects other ports" : "",
                     d->temporary ? "" : log.text);
}

static bool wait_ready(struct demo *d, unsigned node, off_t from)
{
    uint64_t deadline = demo_now_seconds() + demo_timeout_seconds(d);

    while (demo_sleep(50)) {
        pid_t pid = demo_node_pid(d, node);
        struct log_summary log = read_log(d, node, from);

        if (!pid && log.state == DEMO_REMOVED)
            return true;
        if (!pid)
            return report_failed_start(d, node, "did not start", log.last_line);
        if (log.state == DEMO_UNINITIALIZED || log.state == DEMO_MEMBER) {
            demo_say(d, "node %u started (pid %d), clients on 127.0.0.1:%u, "
                        "HTTP on 127.0.0.1:%u",
                     node, pid, demo_port(d, node, DEMO_PORT_CLIENT),
                     demo_port(d, node, DEMO_PORT_HTTP));
            return true;
        }
        if (demo_now_seconds() >= deadline)
            return report_failed_start(d, node, "timed out while starting",
                                       log.last_line);
    }
    return false;
}

bool demo_start_node(struct demo *d, unsigned node, bool join)
{
    pid_t pid = demo_node_pid(d, node);
    off_t from = 0;

    if (pid && inspect(d, node, pid).standalone == d->config.standalone) {
        demo_say(d, "node %u is already running (pid %d)", node, pid);
        return true;
    }
    if (pid) {
        demo_say(d, "restarting node %u to change its Redis mode", node);
        if (!demo_stop_nodes(d, node, node))
            return false;
    }
    return (!d->config.secure || certify(d, node)) &&
           spawn(d, node, join, &from) && wait_ready(d, node, from);
}

/* ---- stopping ---- */

static void wait_stopped(struct demo *d, unsigned node, uint64_t deadline)
{
    bool killed = false;
    pid_t pid;

    while ((pid = demo_node_pid(d, node))) {
        if (!killed &&
            (demo_now_seconds() >= deadline || demo_interrupts() > 1)) {
            demo_say(d, "node %u (pid %d) did not stop: killing it", node, pid);
            kill(pid, SIGKILL);
            killed = true;
        }
        demo_sleep(50);
    }
    demo_say(d, "node %u stopped", node);
}

bool demo_stop_nodes(struct demo *d, unsigned first, unsigned last)
{
    uint64_t deadline = demo_now_seconds() + STOP_SECONDS;
    pid_t pids[DEMO_NODES_MAX + 1] = {0};

    /* Signal all nodes together, or they would pass leaderships to each
     * other. */
    for (unsigned n = first; n <= last; n++) {
        pids[n] = demo_node_pid(d, n);
        if (!pids[n])
            continue;
        if (kill(pids[n], d->temporary ? SIGKILL : SIGTERM) && errno == EPERM)
            return demo_fail(d, "node %u (pid %d) belongs to another user", n,
                             pids[n]);
        kill(pids[n], SIGCONT); /* a paused process must run to exit */
    }
    for (unsigned n = first; n <= last; n++) {
        if (pids[n])
            wait_stopped(d, n, deadline);
        unlink(demo_node_path(d, n, "pid").text);
    }
    return true;
}
