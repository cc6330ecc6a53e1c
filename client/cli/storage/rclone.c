/* rclone.c - see rclone.h.
 *
 * PR_SET_PDEATHSIG fires when the forking thread ends, so a supervisor thread
 * forks the child and stays to read its log and to reap it. */
#include "client/cli/storage/rclone.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "client/cli/storage/backend.h"
#include "proto/text/base64.h"
#include "rpc/tls/tls_context.h"

enum {
    START_SECONDS = 30,
    EXIT_SECONDS = 2,
    NOT_INSTALLED = 127,
    LOG_LINES = 8,
};

static struct child {
    pthread_mutex_t lock;
    pthread_cond_t changed;
    bool supervised;             /* a supervisor thread is running */
    struct rclone_server server; /* the port is 0 until it listens */
    unsigned idle_ms;
    uint32_t stamp;              /* of the configuration in use */
    int exit_code;               /* of the last child, or 0 */
    struct storage_error log[LOG_LINES]; /* the newest line first */
} child;

/* Also runs after a fork, which leaves the supervisor behind. */
static void reset(void)
{
    child = (struct child){.lock = PTHREAD_MUTEX_INITIALIZER,
                           .changed = PTHREAD_COND_INITIALIZER};
}

static void initialize(void)
{
    reset();
    pthread_atfork(NULL, NULL, reset);
}

/* Each rclone option has a variable. These would change the server or its log,
 * or make it skip files without an error. */
static bool is_withheld(const char *variable)
{
    static const char *const prefixes[] = {
        "RC=", "RC_", "LOG_", "SYSLOG", "VERBOSE", "QUIET", "PROGRESS", "DUMP",
        "DRY_RUN", "INTERACTIVE", "IGNORE_", "UPDATE", "IMMUTABLE", "SUFFIX",
        "BACKUP_DIR", "COMPARE_DEST", "COPY_DEST", "EXCLUDE", "INCLUDE",
        "FILTER", "FILES_FROM", "MIN_", "MAX_", "LINKS", "USE_JSON_LOG"};

    if (strncmp(variable, "RCLONE_", 7) != 0)
        return !strncmp(variable, "NOTIFY_SOCKET=", 14);
    for (size_t i = 0; i < ARRAY_LEN(prefixes); i++)
        if (!strncmp(variable + 7, prefixes[i], strlen(prefixes[i])))
            return true;
    return false;
}

/* Returns the child's environment. The caller frees only the array. */
static char **environment_with(char *extra)
{
    size_t count = 0, kept = 0;
    char **variables;

    while (environ[count])
        count++;
    variables = xcalloc(count + 2, sizeof *variables);
    for (size_t i = 0; i < count; i++)
        if (!is_withheld(environ[i]))
            variables[kept++] = environ[i];
    variables[kept] = extra;
    return variables;
}

/* rclone 1.60 does not tell which file it uses, so this covers all of the usual
 * ones. The stamp follows symbolic links. */
static uint32_t configuration_stamp(void)
{
    static const char *const files[][2] = {
        {"RCLONE_CONFIG", ""}, {"XDG_CONFIG_HOME", "/rclone/rclone.conf"},
        {"HOME", "/.config/rclone/rclone.conf"}, {"HOME", "/.rclone.conf"},
        {"AWS_SHARED_CREDENTIALS_FILE", ""}, {"HOME", "/.aws/credentials"}};
    uint32_t stamp = 0;
    char path[PATH_MAX];

    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        const char *start = getenv(files[i][0]);
        if (!start)
            continue;
        snprintf(path, sizeof path, "%s%s", start, files[i][1]);
        stamp = tls_files_stamp(&(struct tls_files){.key = path}, stamp);
    }
    return stamp;
}

/* Chooses a password, and formats the variable that passes it to rclone. */
static void choose_password(char variable[64])
{
    struct buf encoded = {0};
    uint64_t secret[2];
    char login[48];

    if (getrandom(secret, sizeof secret, 0) != sizeof secret)
        abort(); /* a request this small is never cut short */
    snprintf(login, sizeof login, "coatcheck:%016" PRIx64 "%016" PRIx64,
             secret[0], secret[1]);
    snprintf(variable, 64, "RCLONE_RC_PASS=%s", strchr(login, ':') + 1);
    base64_encode(slice_str(login), 0, &encoded);
    memcpy(child.server.credentials, encoded.data, encoded.size);
    buf_release(&encoded);
}

/* An upload needs no HEAD afterwards: S3 checks its Content-MD5, and rclone the
 * ETag of the reply. A backend's own Purge would delete old versions too. */
[[noreturn]] static void execute(pid_t parent, int log, const char *timeout,
                                 const char *disabled, char **environment)
{
    const char *argv[] = {"rclone", "rcd", "--rc-addr=127.0.0.1:0",
                          "--rc-user=coatcheck", "--rc-serve",
                          "--ask-password=false", "--low-level-retries=1",
                          "--timeout", timeout, "--contimeout", timeout,
                          "--use-server-modtime", "--s3-no-head",
                          "--disable", disabled, NULL};
    int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    sigset_t none;

    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    setsid(); /* Ctrl-C is for the parent, which may still finish an upload */
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) || getppid() != parent || null < 0 ||
        dup2(null, STDIN_FILENO) < 0 || dup2(null, STDOUT_FILENO) < 0 ||
        dup2(log, STDERR_FILENO) < 0)
        _exit(EXIT_FAILURE);
    execvpe(argv[0], (char **)argv, environment);
    _exit(NOT_INSTALLED);
}

/* Starts the child and returns its log, or NULL. Needs the lock. */
static FILE *spawn(void)
{
    char password[64], timeout[16], disabled[1024], **environment;
    const char *also = getenv("RCLONE_DISABLE");
    pid_t parent = getpid(), pid = -1;
    int log[2];

    choose_password(password);
    snprintf(timeout, sizeof timeout, "%ums", child.idle_ms);
    snprintf(disabled, sizeof disabled, "Purge,%s", also ? also : "");
    environment = environment_with(password);
    child.stamp = configuration_stamp();
    if (!pipe2(log, O_CLOEXEC)) {
        pid = fork();
        if (!pid)
            execute(parent, log[1], timeout, disabled, environment);
        close(log[1]);
        if (pid < 0)
            close(log[0]);
    }
    free(environment);
    if (pid < 0) {
        storage_fail(&child.log[0], "%s", strerror(errno));
        return NULL;
    }
    child.server.pid = pid;
    return fdopen(log[0], "r");
}

static void take_log_line(const char *line)
{
    static const char address[] = "http://127.0.0.1:";
    const char *at = strstr(line, address);

    pthread_mutex_lock(&child.lock);
    memmove(child.log + 1, child.log, sizeof child.log - sizeof *child.log);
    storage_fail(&child.log[0], "%.*s", (int)strcspn(line, "\n"), line);
    if (!child.server.port && at && strstr(line, "Serving remote control")) {
        child.server.port = (uint16_t)strtoul(at + strlen(address), NULL, 10);
        pthread_cond_broadcast(&child.changed);
    }
    pthread_mutex_unlock(&child.lock);
}

static void *supervise(void *unused UNUSED)
{
    char line[1024];
    sigset_t all;
    int status = 0;
    FILE *log;

    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, NULL);
    pthread_mutex_lock(&child.lock);
    log = spawn();
    pthread_mutex_unlock(&child.lock);
    /* Holding the stream's lock would block fflush(NULL) in other threads. */
    while (log && fgets_unlocked(line, sizeof line, log))
        take_log_line(line);
    if (log)
        fclose(log);
    pthread_mutex_lock(&child.lock);
    if (child.server.pid) {
        kill(child.server.pid, SIGKILL);
        waitpid(child.server.pid, &status, 0);
    }
    child.exit_code = WIFEXITED(status) ? WEXITSTATUS(status) : 0;
    child.server = (struct rclone_server){0};
    child.supervised = false;
    pthread_cond_broadcast(&child.changed);
    pthread_mutex_unlock(&child.lock);
    return NULL;
}

/* Needs the lock. */
static void start_supervisor(unsigned idle_ms)
{
    pthread_t thread;
    int failure;

    child.idle_ms = idle_ms;
    child.exit_code = 0;
    failure = pthread_create(&thread, NULL, supervise, NULL);
    storage_fail(&child.log[0], "%s",
                 failure ? strerror(failure) : "it printed no reason");
    child.supervised = !failure;
    if (!failure)
        pthread_detach(thread);
}

enum storage_result rclone_server(struct rclone_server *out, unsigned idle_ms,
                                  struct storage_error *error)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    const struct timespec deadline = {.tv_sec = time(NULL) + START_SECONDS};
    enum storage_result result = STORAGE_OK;

    pthread_once(&once, initialize);
    pthread_mutex_lock(&child.lock);
    if (!child.supervised)
        start_supervisor(idle_ms);
    while (child.supervised && !child.server.port)
        if (pthread_cond_timedwait(&child.changed, &child.lock, &deadline))
            break;
    *out = child.server;
    if (child.exit_code == NOT_INSTALLED) {
        storage_fail(error, "a remote needs rclone, which is not installed");
        result = STORAGE_MISSING;
    } else if (!out->port) {
        result =
            storage_fail(error, "rclone did not start: %s", child.log[0].text);
    }
    pthread_mutex_unlock(&child.lock);
    if (result != STORAGE_OK)
        rclone_kill(out);
    return result;
}

bool rclone_configuration_changed(void)
{
    uint32_t stamp = configuration_stamp();
    bool changed;

    pthread_mutex_lock(&child.lock);
    changed = stamp != child.stamp;
    child.stamp = stamp;
    pthread_mutex_unlock(&child.lock);
    return changed;
}

bool rclone_is_running(const struct rclone_server *server)
{
    siginfo_t info = {0};

    return !waitid(P_PID, (id_t)server->pid, &info,
                   WEXITED | WNOHANG | WNOWAIT) &&
           !info.si_pid;
}

void rclone_kill(const struct rclone_server *server)
{
    pthread_mutex_lock(&child.lock);
    /* The whole group: rclone's own children would keep its log open. */
    if (server->pid && server->pid == child.server.pid)
        kill(-server->pid, SIGKILL);
    pthread_mutex_unlock(&child.lock);
}

void rclone_exit_error(const struct rclone_server *server,
                       struct storage_error *error)
{
    const struct timespec deadline = {.tv_sec = time(NULL) + EXIT_SECONDS};

    pthread_mutex_lock(&child.lock);
    while (child.server.pid == server->pid)
        if (pthread_cond_timedwait(&child.changed, &child.lock, &deadline))
            break;
    if (child.exit_code)
        storage_fail(error, "rclone exited: %s", child.log[0].text);
    pthread_mutex_unlock(&child.lock);
}

void rclone_logged_error(const char *path, struct storage_error *error)
{
    pthread_mutex_lock(&child.lock);
    for (size_t i = LOG_LINES; i--;) {
        const char *at = strstr(child.log[i].text, path);
        if (at && !strncmp(at + strlen(path), ": ", 2))
            storage_fail(error, "%s", at + strlen(path) + 2);
    }
    pthread_mutex_unlock(&child.lock);
}
