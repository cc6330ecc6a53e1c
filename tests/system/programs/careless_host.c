/* careless_host.c - uses the library in a process that makes life hard for it.
 *
 *     careless_host ENDPOINTS CASE
 *
 * Exits with 0 if the library has behaved. */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <coatcheck.h>

static struct coat_options options = COAT_OPTIONS;
static char error[COAT_ERROR_MAX];

static void close_standard_streams(void)
{
    for (int fd = 0; fd <= STDERR_FILENO; fd++)
        close(fd);
}

static bool writes(struct coat_session *s)
{
    bool wrote = s && !coat_set_wait(s, COAT_STR("host"), COAT_STR("1"), NULL,
                                     NULL);

    coat_disconnect(s);
    return wrote;
}

static bool connects_and_writes(void)
{
    return writes(coat_connect(&options, error, sizeof error));
}

static bool closed_streams(void)
{
    struct coat_loop *loop;

    close_standard_streams();
    loop = coat_loop_new(error, sizeof error);
    if (!loop || coat_loop_free(loop))
        return false;
    close_standard_streams();
    return connects_and_writes() && write(STDOUT_FILENO, "x", 1) < 0 &&
           errno == EBADF;
}

static void on_set(const struct coat_reply *reply, void *status)
{
    *(int *)status = (int)reply->status;
}

/* The host's output must not reach a socket. Closes its client twice. */
static bool streams_closed_later(void)
{
    struct coat_loop *loop = coat_loop_new(error, sizeof error);
    struct coat_client *c =
        coat_loop_client_new(loop, &options, error, sizeof error);
    int status = -1;
    bool apart;

    close_standard_streams();
    if (coat_set(c, COAT_STR("host"), COAT_STR("1"), NULL, on_set, &status))
        return false;
    while (status < 0 && !coat_loop_process(loop))
        usleep(1000);
    apart = write(STDOUT_FILENO, "x", 1) < 0 && errno == EBADF;
    coat_client_close(c, NULL, NULL);
    coat_client_close(c, NULL, NULL);
    while (coat_loop_free(loop) == COAT_BUSY && !coat_loop_process(loop))
        usleep(1000);
    return apart && status == COAT_OK;
}

/* Allows one more descriptor after each failure, starting with none. */
static bool few_descriptors(void)
{
    struct rlimit limit, usual;
    int first = open("/", O_PATH);

    close(first);
    getrlimit(RLIMIT_NOFILE, &usual);
    limit = usual;
    options.timeout = 30;
    for (int spare = 0; spare < 12; spare++) {
        limit.rlim_cur = first + spare;
        setrlimit(RLIMIT_NOFILE, &limit);
        if (!connects_and_writes() && !spare && !strstr(error, "open files"))
            return false;
    }
    setrlimit(RLIMIT_NOFILE, &usual);
    options.timeout = 60000;
    return connects_and_writes();
}

static bool daemon_child(void)
{
    struct coat_session *s = coat_connect(&options, error, sizeof error);
    const struct coat_bytes pop[] = {COAT_STR("BLPOP"), COAT_STR("host:none"),
                                     COAT_STR("0")};
    int status;

    if (!s)
        return false;
    if (!fork()) {
        close_standard_streams();
        _exit(coat_run_wait(s, pop, 3, NULL, NULL) != COAT_CLOSED ||
              !connects_and_writes());
    }
    return wait(&status) > 0 && !status && writes(s);
}

enum { FILES = 12 };

/* Has the descriptor the file that reopen_all() gave it, and no flags? */
static bool is_own(int fd)
{
    struct stat st;

    return !fstat(fd, &st) && S_ISCHR(st.st_mode) && !fcntl(fd, F_GETFD);
}

static bool are_own(int from, int to)
{
    while (from < to && is_own(from))
        from++;
    return from == to;
}

static void reopen_all(int from, int to)
{
    for (int fd = from; fd < 256; fd++)
        close(fd);
    for (int fd = from; fd < to; fd++)
        if (open("/dev/null", O_WRONLY) != fd)
            abort();
}

static bool child_succeeds(void)
{
    int status;

    return wait(&status) > 0 && !status;
}

/* Each generation closes all descriptors, opens files, and forks. The last has
 * closed its standard streams too, which must stay free. */
static bool daemon_keeps_files(void)
{
    if (!connects_and_writes())
        return false;
    for (int n = FILES; n > STDERR_FILENO; n--) {
        if (fork()) /* a generation that leaves libuv's descriptors alone */
            return child_succeeds();
        reopen_all(3, n);
        if (fork())
            return child_succeeds() && are_own(3, n);
        if (!are_own(3, n) || !connects_and_writes() || !are_own(3, n))
            return false;
    }
    reopen_all(0, 0);
    return fork() ? child_succeeds() : open("/dev/null", O_RDONLY) == 0;
}

/* exit() flushes streams after libuv's destructor has run. */
static bool daemon_flushes_at_exit(void)
{
    int out[2];
    char bytes[FILES + 1];

    if (pipe(out) || dup2(out[1], STDOUT_FILENO) < 0)
        return false;
    if (!fork()) {
        if (!connects_and_writes())
            abort();
        reopen_all(3, 3);
        for (int i = 0; i < FILES; i++)
            fputc('x', fdopen(dup(STDOUT_FILENO), "w"));
        exit(0);
    }
    return child_succeeds() && read(out[0], bytes, sizeof bytes) == FILES;
}

/* ---- a small stack ---- */

enum { STACK_BYTES = 48 << 10 }; /* as coatcheck.h promises */

static bool streams(struct coat_session *s)
{
    struct coat_watch_options changes = COAT_WATCH_OPTIONS;
    struct coat_scan_options keys = COAT_SCAN_OPTIONS;
    struct coat_watch *watch = NULL;
    struct coat_event event;
    uint64_t n;
    bool ok;

    changes.prefix = keys.prefix = COAT_STR("stack:");
    ok = !coat_watch_open(s, &changes, &watch) &&
         !coat_set_wait(s, COAT_STR("stack:k"), COAT_STR("1"), NULL, NULL) &&
         !coat_watch_next(watch, 60000, &event) &&
         !coat_count_wait(s, &keys, &n) &&
         !coat_delete_range_wait(s, &keys, 0, &n) && n;
    if (watch)
        free(coat_watch_cursor(watch));
    coat_watch_close(watch);
    return ok;
}

static bool commands(struct coat_session *s)
{
    const struct coat_bytes pop[] = {COAT_STR("BLPOP"), COAT_STR("stack:none"),
                                     COAT_STR("0.01")};
    const struct coat_bytes script[] = {
        COAT_STR("EVAL"), COAT_STR("return {1, {2, {3}}}"), COAT_STR("0")};
    struct coat_transaction *t = coat_transaction_new();
    struct coat_answer *answer = NULL;
    bool ok;

    coat_transaction_set(t, COAT_STR("stack:a"), COAT_STR("1"), NULL);
    coat_transaction_delete(t, COAT_STR("stack:b"), NULL);
    ok = !coat_transact_wait(s, t, NULL, NULL) &&
         !coat_run_wait(s, pop, 3, NULL, NULL) &&
         !coat_run_wait(s, script, 3, NULL, &answer);
    coat_answer_free(answer);
    coat_transaction_free(t);
    return ok;
}

static void *on_small_stack(void *ok)
{
    struct coat_options from_env = COAT_OPTIONS;
    struct coat_session *s;

    setenv("COATCHECK_ENDPOINTS", options.endpoints, 1);
    if (coat_options_from_env(&from_env, error, sizeof error))
        return NULL;
    from_env.timeout = options.timeout;
    s = coat_connect(&from_env, error, sizeof error);
    *(bool *)ok = s && commands(s) && streams(s) && writes(s);
    return NULL;
}

/* The large guard keeps a large frame from jumping over it. */
static bool small_stack(void)
{
    pthread_attr_t attributes;
    pthread_t thread;
    bool ok = false;

    pthread_attr_init(&attributes);
    pthread_attr_setstacksize(&attributes,
                              STACK_BYTES > PTHREAD_STACK_MIN
                                  ? STACK_BYTES
                                  : PTHREAD_STACK_MIN);
    pthread_attr_setguardsize(&attributes, 1 << 20);
    return !pthread_create(&thread, &attributes, on_small_stack, &ok) &&
           !pthread_join(thread, NULL) && ok;
}

/* ---- little memory ---- */

enum { MIB = 1 << 20, LARGE = 3 * MIB, PIPELINE = 50000, BATCH = 300000 };

static struct coat_bytes large;

static enum coat_status large_set(struct coat_session *s)
{
    return coat_set_wait(s, COAT_STR("host:large"), large, NULL, NULL);
}

static enum coat_status large_gets(struct coat_session *s)
{
    const struct coat_bytes key = COAT_STR("host:large"),
                            keys[] = {key, key, key};
    struct coat_value values[3] = {{0}};
    enum coat_status statuses[3];
    enum coat_status rv = coat_mget_wait(s, keys, 3, NULL, values, statuses);

    for (int i = 0; i < 3; i++) {
        if (!statuses[i] && values[i].size != LARGE)
            abort();
        coat_value_release(&values[i]);
    }
    return rv;
}

static enum coat_status large_command(struct coat_session *s)
{
    const struct coat_bytes words[] = {COAT_STR("GETSET"),
                                       COAT_STR("host:large"), large};
    struct coat_answer *answer;
    enum coat_status rv = coat_run_wait(s, words, 3, NULL, &answer);

    coat_answer_free(answer);
    return rv;
}

static enum coat_status large_transaction(struct coat_session *s)
{
    struct coat_transaction *t = coat_transaction_new();
    enum coat_status rv;

    coat_transaction_set(t, COAT_STR("host:large"), large, NULL);
    rv = coat_transact_wait(s, t, NULL, NULL);
    coat_transaction_free(t);
    return rv;
}

static enum coat_status large_scan(struct coat_session *s)
{
    struct coat_scan_options range = COAT_SCAN_OPTIONS;
    struct coat_scan *scan = NULL;
    struct coat_entry entry;
    enum coat_status rv;

    range.prefix = COAT_STR("host:large");
    rv = coat_scan_open(s, &range, &scan);
    if (!rv)
        rv = coat_scan_next(scan, &entry);
    coat_scan_close(scan);
    return rv;
}

static void limit_address_space(rlim_t bytes)
{
    struct rlimit limit;

    if (getrlimit(RLIMIT_AS, &limit))
        abort();
    limit.rlim_cur = bytes < limit.rlim_max ? bytes : limit.rlim_max;
    if (setrlimit(RLIMIT_AS, &limit))
        abort();
}

static void another_process_sets(void)
{
    int status;

    if (!fork()) {
        limit_address_space(RLIM_INFINITY);
        _exit((int)large_set(coat_connect(&options, error, sizeof error)));
    }
    if (wait(&status) < 0 || status)
        abort();
}

static enum coat_status large_event(struct coat_session *s)
{
    struct coat_watch_options changes = COAT_WATCH_OPTIONS;
    struct coat_watch *watch = NULL;
    struct coat_event event;
    enum coat_status rv;

    changes.prefix = COAT_STR("host:large");
    rv = coat_watch_open(s, &changes, &watch);
    if (!rv) {
        another_process_sets();
        rv = coat_watch_next(watch, 20000, &event);
    }
    coat_watch_close(watch);
    return rv;
}

static enum coat_status deep_pipeline(struct coat_session *s)
{
    struct coat_client *c = coat_session_client(s);
    enum coat_status rv = COAT_OK;

    for (int i = 0; i < PIPELINE && !rv; i++)
        rv = coat_get(c, COAT_STR("host"), NULL, NULL, NULL);
    return rv;
}

static enum coat_status large_batch(struct coat_session *s)
{
    static struct coat_bytes keys[BATCH]; /* empty, so none is sent */
    enum coat_status rv = coat_mget(coat_session_client(s), keys, BATCH, NULL,
                                    NULL, NULL, NULL, NULL);

    return rv == COAT_KEY_EMPTY ? COAT_OK : rv;
}

static rlim_t address_space(void)
{
    char pages[32] = "";
    int fd = open("/proc/self/statm", O_RDONLY);

    if (read(fd, pages, sizeof pages - 1) <= 0)
        abort();
    close(fd);
    return strtoull(pages, NULL, 10) * (rlim_t)getpagesize();
}

/* Runs `call` in a child that has only `spare` bytes of address space left.
 * Returns its status, or -1 if the child was killed. */
static int with_memory(enum coat_status (*call)(struct coat_session *),
                       rlim_t spare)
{
    int status;

    if (!fork()) {
        struct coat_session *s = coat_connect(&options, error, sizeof error);
        if (!s)
            abort();
        limit_address_space(address_space() + spare);
        _exit((int)call(s));
    }
    return wait(&status) > 0 && WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

/* Allows more memory after each failure of a call, until it succeeds. A failure
 * must not blame the cluster. */
static bool little_memory(void)
{
    static enum coat_status (*const calls[])(struct coat_session *) = {
        large_set,  large_gets,  large_command, large_transaction,
        large_scan, large_event, large_batch,   deep_pipeline};
    static const char value[LARGE];

    large = COAT_BYTES(value, sizeof value);
    options.requests_max = PIPELINE;
    options.attempts_max = 2;
    for (size_t i = 0; i < sizeof calls / sizeof *calls; i++) {
        int mib = 0, status;
        do
            status = with_memory(calls[i], (rlim_t)++mib * MIB);
        while ((status == COAT_NO_MEMORY || status == COAT_UNKNOWN) &&
               mib < 100);
        fprintf(stderr, "call %zu with %d MiB: %d\n", i, mib, status);
        if (status || mib == 1)
            return false;
    }
    return true;
}

int main(int argc, char **argv)
{
    static const struct {
        const char *name;
        bool (*run)(void);
    } cases[] = {{"closed_streams", closed_streams},
                 {"streams_closed_later", streams_closed_later},
                 {"few_descriptors", few_descriptors},
                 {"daemon_child", daemon_child},
                 {"daemon_keeps_files", daemon_keeps_files},
                 {"daemon_flushes_at_exit", daemon_flushes_at_exit},
                 {"small_stack", small_stack},
                 {"little_memory", little_memory}};

    if (coat_options_from_env(&options, error, sizeof error))
        return 2;
    options.endpoints = argv[1];
    options.timeout = 60000;
    for (size_t i = 0; argc == 3 && i < sizeof cases / sizeof *cases; i++)
        if (!strcmp(argv[2], cases[i].name))
            return !cases[i].run();
    return 2;
}
