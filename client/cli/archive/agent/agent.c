/* agent.c - the process and its lease; see agent.h. */
#include "client/cli/archive/agent/agent.h"

#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>
#include <xxhash.h>

#include "client/session.h"
#include "proto/base/log.h"

enum {
    CALL_MS = 4000,
    RETRY_MIN_MS = 100,
    RETRY_MAX_MS = 2000,
    OFFER_MS = RETRY_MAX_MS + 1000,
    STOP_SECONDS = 5,
};

static volatile sig_atomic_t stopping;

/* Storage may hang, and the agent is safe to kill, so a stop has a deadline. */
static void on_signal(int number UNUSED)
{
    if (stopping)
        _exit(0);
    stopping = 1;
    alarm(STOP_SECONDS);
}

bool agent_is_stopping(void)
{
    return stopping;
}

static void print_line(enum log_level level, const char *line)
{
    time_t now = time(NULL);
    char when[32] = "";
    struct tm utc;

    if (gmtime_r(&now, &utc))
        strftime(when, sizeof when, "%Y-%m-%dT%H:%M:%SZ", &utc);
    fprintf(stderr, "%s %s %s\n", when,
            level >= LOG_LEVEL_WARN ? "warn" : "info", line);
}

/* ---- the lease ---- */

uint64_t agent_random(void)
{
    uint64_t number;

    if (getrandom(&number, sizeof number, 0) != sizeof number)
        abort(); /* a request this small is never cut short */
    return number;
}

/* Only one process of this boot can lock the archive's directory. Each holder
 * uses the same ID, so it need not wait for a killed predecessor's lease. */
static void choose_id(struct agent *a)
{
    int boot = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);
    struct {
        char boot[32];
        uint64_t device, inode;
    } lock;
    struct stat st;

    a->id = agent_random() | 1;
    a->lock_fd = open(a->options.location, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (boot < 0)
        return;
    if (read(boot, lock.boot, sizeof lock.boot) == sizeof lock.boot &&
        a->lock_fd >= 0 && !fstat(a->lock_fd, &st) &&
        !flock(a->lock_fd, LOCK_EX | LOCK_NB)) {
        lock.device = st.st_dev;
        lock.inode = st.st_ino;
        a->id = XXH64(&lock, sizeof lock, 0) | 1;
    }
    close(boot);
}

bool agent_has_lease(const struct agent *a)
{
    return agent_now().ms < a->shared->lease_end_ms;
}

enum status agent_report(struct agent *a, struct archive_point durable)
{
    struct archive_request request = {
        .kind = ARCHIVE_REPORT, .agent = a->id, .sequence = durable.sequence,
        .id = durable.id};
    uint64_t oldest_ms = a->shared->oldest_ms;
    instant sent = agent_now();
    enum status rv;

    if (oldest_ms && oldest_ms <= durable.time_ms) {
        request.oldest_ms = oldest_ms;
        request.newest_ms = durable.time_ms;
    }
    rv = agent_call(&a->calls, &request);
    if (rv == STATUS_OK)
        a->shared->lease_end_ms = sent.ms + ARCHIVE_LEASE_MS;
    else if (rv == STATUS_NOT_MET || rv == STATUS_NOT_FOUND)
        a->shared->lease_end_ms = 0;
    return rv;
}

void agent_resign(struct agent *a)
{
    const struct archive_request request = {.kind = ARCHIVE_RESIGN,
                                            .agent = a->id};

    if (!agent_has_lease(a))
        return;
    a->shared->lease_end_ms = 0;
    agent_call(&a->calls, &request);
}

static void sleep_for(struct agent *a, duration time)
{
    instant end = instant_add(agent_now(), time);

    while (!stopping && !instant_reached(agent_now(), end))
        session_sleep(a->calls.session, RETRY_MIN_MS);
}

void agent_offer_lease(struct agent *a)
{
    uint64_t reported_ms;

    if (agent_call_status(&a->calls, &a->status) != STATUS_OK)
        return;
    reported_ms = a->status.reported_ms;
    agent_resign(a);
    sleep_for(a, MS(OFFER_MS));
    if (agent_call_status(&a->calls, &a->status) == STATUS_OK &&
        a->status.reported_ms == reported_ms)
        agent_report(a, (struct archive_point){0});
}

/* ---- the main loop ---- */

static int run(struct agent *a)
{
    uint64_t retry_ms = RETRY_MIN_MS;
    bool checked = false;
    int code = 0;

    while (!code && !stopping) {
        instant began = agent_now();

        code = agent_primary_attempt(a, &checked);
        if (instant_since(agent_now(), began).ms > RETRY_MAX_MS)
            retry_ms = RETRY_MIN_MS;
        if (!code)
            sleep_for(a, MS(retry_ms));
        retry_ms = MIN_OF(retry_ms * 5 / 4, (uint64_t)RETRY_MAX_MS);
    }
    agent_resign(a);
    return code;
}

int agent_run(struct cli *cli, const struct agent_options *options)
{
    struct agent a = {.cli = cli, .options = *options,
                      .location.keep_ms = options->keep_ms};
    struct location *l = &a.location;
    int code = agent_calls_open(&a.calls, cli, CALL_MS);

    if (code)
        return code;
    l->storage = storage_open(options->location, STORAGE_CREATE, &l->error);
    if (!l->storage) {
        agent_calls_close(&a.calls);
        return cli_error(cli, EXIT_REFUSED, "archive run: %s", l->error.text);
    }
    storage_warn(l->storage, "archive run", cli->err);
    a.shared = mmap(NULL, sizeof *a.shared, PROT_READ | PROT_WRITE,
                    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (a.shared == MAP_FAILED)
        out_of_memory(sizeof *a.shared);
    choose_id(&a);
    log_set(print_line, LOG_LEVEL_INFO);
    signal(SIGTERM, on_signal);
    signal(SIGINT, on_signal);
    signal(SIGALRM, on_signal);
    code = run(&a);
    marker_watch_free(a.watch);
    if (a.lock_fd >= 0)
        close(a.lock_fd);
    munmap(a.shared, sizeof *a.shared);
    storage_close(l->storage);
    agent_calls_close(&a.calls);
    return code;
}
