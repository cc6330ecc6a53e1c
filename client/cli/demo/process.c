/* process.c - the demo's signals, child processes and their environment. */
#include <errno.h>
#include <libgen.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "client/cli/demo/demo.h"

static const int stop_signals[] = {SIGINT, SIGTERM, SIGHUP};
static volatile sig_atomic_t interrupts;

static void on_signal(int number UNUSED)
{
    interrupts++;
}

void demo_catch_signals(void)
{
    bool nohup = signal(SIGHUP, SIG_IGN) == SIG_IGN;

    for (size_t i = 0; i < ARRAY_LEN(stop_signals); i++)
        if (stop_signals[i] != SIGHUP || !nohup)
            signal(stop_signals[i], on_signal);
}

unsigned demo_interrupts(void)
{
    return (unsigned)interrupts;
}

bool demo_sleep(unsigned ms)
{
    (void)poll(NULL, 0, (int)ms);
    return !interrupts;
}

uint64_t demo_now_seconds(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec;
}

pid_t demo_fork(const struct demo *d, bool detached)
{
    pid_t parent = getpid(), pid;
    sigset_t all, before;

    fflush(NULL);
    /* Block signals across the fork: until the child has reset our handler, it
     * would swallow a signal that is meant to stop the child. */
    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, &before);
    pid = fork();
    if (pid < 0)
        demo_fail(d, "cannot fork: %s", strerror(errno));
    if (!pid) {
        setsid();
        for (size_t i = 0; i < ARRAY_LEN(stop_signals); i++)
            signal(stop_signals[i], SIG_DFL);
        if (!detached &&
            (prctl(PR_SET_PDEATHSIG, SIGKILL) || getppid() != parent))
            _exit(EXIT_REFUSED);
    }
    sigprocmask(SIG_SETMASK, &before, NULL);
    return pid;
}

/* ---- programs ---- */

/* Returns the path of the executable `name` in the colon-separated `dirs`, each
 * prefixed with `prefix`, or "". */
static struct demo_string search(const char *prefix, const char *dirs,
                                 const char *name)
{
    while (dirs && *dirs) {
        int size = (int)strcspn(dirs, ":");
        struct demo_string path =
            demo_format("%s%.*s/%s", prefix, size, dirs, name);
        struct stat st;

        if (!stat(path.text, &st) && S_ISREG(st.st_mode) &&
            !access(path.text, X_OK))
            return path;
        dirs += size + (dirs[size] == ':');
    }
    return (struct demo_string){""};
}

void demo_find_programs(struct demo *d)
{
    /* Locate this program by the name it was started with. In the tarball,
     * /proc/self/exe would be the dynamic loader. */
    const char *name = program_invocation_name;
    struct demo_string self = strchr(name, '/')
                                  ? demo_format("%s", name)
                                  : search("", getenv("PATH"), name);
    char resolved[PATH_MAX];

    if (realpath(self.text, resolved)) {
        const char *dir = dirname(resolved);

        d->cli_dir = demo_format("%s", dir);
        /* Try the layout of a tarball or installation, then of a build tree. */
        d->daemon = search(dir, ":/../sbin", "coatcheckd");
        if (!d->daemon.text[0] && strstr(dir, "/client/cli"))
            d->daemon = search(dir, "/../../node", "coatcheckd");
    }
    if (!d->daemon.text[0])
        d->daemon = search("", getenv("PATH"), "coatcheckd");
}

/* ---- environment ---- */

/* Returns true for a variable that may belong to an installed node, and would
 * tie the demo to that node's cluster. Tuning variables are passed on. */
static bool is_foreign_setting(const char *entry)
{
    static const char *const prefixes[] = {
        "ADMIN_SOCKET", "ADVERTISE_", "AUTO_REPLACE", "CONFIG", "FOUNDERS",
        "HTTP_CERT", "HTTP_KEY", "INITIAL_", "JOIN", "NAME", "TLS_", "ZONE",
    };

    for (size_t i = 0; i < ARRAY_LEN(prefixes); i++) {
        struct demo_string prefix = demo_format("COATCHECKD_%s", prefixes[i]);

        if (!strncmp(entry, prefix.text, strlen(prefix.text)))
            return true;
    }
    return false;
}

/* Returns true for a setting that would suppress the info-level log lines by
 * which the demo sees that a node has started. */
static bool hides_progress(const char *entry)
{
    return !strcmp(entry, "COATCHECKD_LOG_LEVEL=warn") ||
           !strcmp(entry, "COATCHECKD_LOG_LEVEL=error");
}

const char *demo_requirepass(const char *suffix)
{
    const char *value =
        getenv(demo_format("COATCHECKD_REQUIREPASS%s", suffix).text);

    return value && *value ? value : NULL;
}

void demo_isolate_environment(const struct demo *d)
{
    const char *password, *file;
    char **kept = environ;

    for (char **entry = environ; *entry; entry++) {
        /* When run by deploy/up (`d->script`), drop only the variables that
         * hide progress: its users set the others on purpose. */
        if (hides_progress(*entry) ||
            (!d->script && is_foreign_setting(*entry)))
            demo_say(d, "ignoring %.*s", (int)strcspn(*entry, "="), *entry);
        else
            *kept++ = *entry;
    }
    *kept = NULL;
    /* Use less disk space, because temporary file systems are often small. */
    if (d->temporary) {
        setenv("COATCHECKD_SEGMENT_MIB", "32", 0);
        setenv("COATCHECKD_SEGMENT_FILL_MIB", "1", 0);
        setenv("COATCHECKD_DISK_RESERVE_MIB", "16", 0);
    }
    unsetenv("NOTIFY_SOCKET");
    unsetenv("COATCHECK_CA");
    unsetenv("COATCHECK_CERT");
    unsetenv("COATCHECK_KEY");
    unsetenv("COATCHECK_TLS");
    password = demo_requirepass("");
    file = demo_requirepass("_FILE");
    if (d->config.initialised && !d->config.secure && !password && !file)
        return; /* users may have been added, so keep the login */
    unsetenv("COATCHECK_USER");
    unsetenv("COATCHECK_PASSWORD");
    unsetenv("COATCHECK_PASSWORD_FILE");
    if ((password || file) && d->config.secure) { /* no node is ever open */
        setenv("COATCHECKD_INITIAL_ADMIN_PASSWORD_FILE",
               demo_path(d, "admin.password").text, 1);
    } else if (password || file) {
        setenv("COATCHECK_USER", "default", 1);
        setenv(file ? "COATCHECK_PASSWORD_FILE" : "COATCHECK_PASSWORD",
               file ? file : password, 1);
    }
    if (!d->config.secure)
        return;
    setenv("COATCHECK_CA", demo_path(d, "ca/ca.crt").text, 1);
    setenv("COATCHECK_USER", "admin", 1);
    setenv("COATCHECK_PASSWORD_FILE", demo_path(d, "admin.password").text, 1);
}

/* ---- commands ---- */

/* Runs a `coatcheck` command in a child process, so that a signal can end it at
 * any point. Returns true on success. */
static bool run_command(const struct demo *d, struct cli cli,
                        const char *const *words)
{
    pid_t pid = interrupts ? -1 : demo_fork(d, false);
    int status = -1;

    if (!pid) {
        char *argv[16] = {xstrdup("coatcheck")};
        int argc = 1;

        while (*words)
            argv[argc++] = xstrdup(*words++);
        setenv("COATCHECK_ENDPOINTS", demo_endpoints(d).text, 1);
        status = cli_main(&cli, argc, argv);
        fflush(NULL);
        _exit(status);
    }
    while (pid > 0 && !waitpid(pid, &status, WNOHANG))
        if (!demo_sleep(10))
            kill(pid, SIGKILL);
    return status == 0;
}

/* Opens an in-memory file. Unlike /dev/null or a temporary file, this works in
 * an empty chroot. */
static FILE *memory_file(void)
{
    FILE *f = fdopen(memfd_create("output", MFD_CLOEXEC), "w+");

    if (!f)
        out_of_memory(BUFSIZ);
    return f;
}

bool demo_run(const struct demo *d, FILE *out, const char *const *words)
{
    struct cli cli = {.out = out ? out : memory_file(), .err = d->cli->err};
    bool ok = run_command(d, cli, words);

    if (!out)
        fclose(cli.out);
    return ok;
}

json_t *demo_query(const struct demo *d, const char *const *words)
{
    struct cli cli = {
        .out = memory_file(), .err = memory_file(), .output = OUTPUT_JSON};
    json_t *result = NULL;

    if (run_command(d, cli, words) && !lseek(fileno(cli.out), 0, SEEK_SET))
        result = json_loadf(cli.out, 0, NULL);
    fclose(cli.out);
    fclose(cli.err);
    return result;
}
