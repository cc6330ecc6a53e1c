/* temp_node.c - see temp_node.h. */
#include "client/cli/rescue/temp_node.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/cli/admin/survey.h"
#include "client/cli/demo/demo.h"
#include "client/cli/file/temp_file.h"

enum { POLL_MS = 20, START_MS = 300000, REQUEST_MS = 30000 };

struct node_log {
    bool ready, disk_full;
    char last_line[1024];
};

static struct node_log read_log(const struct temp_node *n)
{
    FILE *f = fopen(workspace_path(n->workspace, "log").text, "re");
    struct node_log log = {.last_line = "it logged nothing"};
    char line[sizeof log.last_line];

    while (f && fgets(line, sizeof line, f)) {
        log.ready |= strstr(line, "node_ready") != NULL;
        log.disk_full |= strcasestr(line, "no space left") != NULL;
        line[strcspn(line, "\n")] = '\0';
        memcpy(log.last_line, line, sizeof line);
    }
    if (f)
        fclose(f);
    return log;
}

/* Removes the settings of a node that may be installed on this machine. */
static void clean_environment(void)
{
    static const char prefix[] = "COATCHECKD_";
    char **kept = environ;

    for (char **entry = environ; *entry; entry++)
        if (strncmp(*entry, prefix, strlen(prefix)) != 0)
            *kept++ = *entry;
    *kept = NULL;
    unsetenv("NOTIFY_SOCKET");
}

/* Runs in the child. The node inherits the workspace's descriptor and lock. */
static void exec_node(const struct temp_node *n, const char *program, int log)
{
    clean_environment();
    if (dup2(log, STDOUT_FILENO) >= 0 && dup2(log, STDERR_FILENO) >= 0 &&
        !fcntl(n->workspace->fd, F_SETFD, 0))
        execl(program, program, "--listen=off", "--admin-socket",
              strchr(n->endpoint, '/'), "--data",
              workspace_path(n->workspace, TEMP_NODE_DATA).text,
              "--unsafe-disk", "--threads=1", "--memory-mib=128",
              "--segment-mib=32", "--segment-fill-mib=1",
              "--disk-reserve-mib=64", "--temporary-node-clock", (char *)NULL);
    dprintf(log, "%s\n", strerror(errno));
}

static bool spawn(struct temp_node *n, const char *program)
{
    const pid_t parent = getpid();
    int log = openat(n->workspace->fd, "log",
                     O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

    if (log < 0)
        return false;
    n->pid = fork();
    if (!n->pid) {
        if (!prctl(PR_SET_PDEATHSIG, SIGKILL) && getppid() == parent)
            exec_node(n, program, log);
        _exit(EXIT_REFUSED);
    }
    close(log);
    return n->pid > 0;
}

static bool is_running(struct temp_node *n)
{
    if (n->pid > 0 && waitpid(n->pid, NULL, WNOHANG))
        n->pid = 0;
    return n->pid > 0;
}

static int wait_ready(struct temp_node *n, const char *program)
{
    struct node_log log;

    for (unsigned ms = 0; ms < START_MS && is_running(n); ms += POLL_MS) {
        if (read_log(n).ready)
            return 0;
        usleep(POLL_MS * 1000);
    }
    log = read_log(n);
    return cli_error(&n->cli, EXIT_REFUSED, "restore: the temporary node did "
                     "not start (%s): it needs free space in %s (TMPDIR), and "
                     "%s must be of this release", log.last_line,
                     temp_file_folder(), program);
}

static int create_cluster(struct temp_node *n)
{
    char words[][16] = {"cluster", "init", "--groups=1", "--for-restore"};
    char *argv[] = {words[0], words[1], words[2], words[3], NULL};
    struct cli quiet = n->cli;
    struct survey s;
    int code = survey_map(&quiet, &s);

    if (!code && !s.map) {
        quiet.out = fopencookie(NULL, "w", (cookie_io_functions_t){0});
        if (!quiet.out)
            out_of_memory(BUFSIZ);
        code = cmd_cluster(&quiet, ARRAY_LEN(words), argv);
        fclose(quiet.out);
    }
    survey_release(&s);
    return code;
}

int temp_node_start(struct temp_node *n, const struct cli *user,
                    const struct workspace *w)
{
    struct demo programs = {0};
    int code;

    *n = (struct temp_node){
        .workspace = w,
        .cli = {.endpoints = n->endpoint, .output = user->output,
                .timeout = MAX_OF(user->timeout, (unsigned)REQUEST_MS),
                .out = user->out, .err = user->err,
                .err_is_terminal = user->err_is_terminal}};
    /* The workspace's own path may be too long for a socket address. */
    snprintf(n->endpoint, sizeof n->endpoint,
             "unix:/proc/self/fd/%d/temporary-node", w->fd);
    demo_find_programs(&programs);
    if (!programs.daemon.text[0])
        return cli_error(&n->cli, EXIT_REFUSED, "restore: the temporary node "
                         "needs the program coatcheckd, next to coatcheck or "
                         "in PATH: install it, or run this command on a node");
    if (!spawn(n, programs.daemon.text))
        return cli_error(&n->cli, EXIT_REFUSED, "restore: cannot start a "
                         "temporary node in %s: %s", w->path, strerror(errno));
    code = wait_ready(n, programs.daemon.text);
    return code ? code : create_cluster(n);
}

void temp_node_stop(struct temp_node *n, bool failed)
{
    const bool exited = n->pid > 0 && !is_running(n);
    const struct node_log log = read_log(n);

    if (failed && log.disk_full)
        (void)cli_error(&n->cli, EXIT_REFUSED, "restore: the temporary node "
                        "ran out of space in %s: set TMPDIR to a larger disk",
                        temp_file_folder());
    else if (failed && exited)
        (void)cli_error(&n->cli, EXIT_REFUSED, "restore: the temporary node "
                        "exited; its last message: %s", log.last_line);
    if (is_running(n)) {
        kill(n->pid, SIGKILL);
        waitpid(n->pid, NULL, 0);
    }
}
