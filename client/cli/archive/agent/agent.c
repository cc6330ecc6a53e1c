/* agent.c - waits for the lease and chooses the timeline; see agent.h. */
#include "client/cli/archive/agent/agent.h"

#include <fcntl.h>
#include <inttypes.h>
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
    COMPARE_MS = 60000,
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

static void resign(struct agent *a)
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
    resign(a);
    sleep_for(a, MS(OFFER_MS));
    if (agent_call_status(&a->calls, &a->status) == STATUS_OK &&
        a->status.reported_ms == reported_ms)
        agent_report(a, (struct archive_point){0});
}

static bool waits(struct agent *a, const char *event, const char *why)
{
    trouble_report(&a->trouble, event, why);
    return false;
}

static bool cluster_failed(struct agent *a)
{
    return waits(a, "cluster_failed", a->calls.why);
}

static bool storage_failed(struct agent *a)
{
    resign(a); /* a spare may reach the storage */
    return waits(a, "storage_failed", a->location.error.text);
}

/* Warns if the other agent's files do not arrive in this location. */
static bool stand_by(struct agent *a)
{
    if (a->status.newest_ms && instant_reached(agent_now(), a->compare_at)) {
        struct location_tail tail;
        enum storage_result rv = location_find_tail(&a->location, &tail);

        a->is_elsewhere = rv == STORAGE_MISSING ||
                          (!rv && tail.last.time_ms < a->status.newest_ms);
        a->compare_at = instant_add(agent_now(), MS(COMPARE_MS));
    }
    if (a->is_elsewhere)
        return waits(a, "other_location", "another agent has the lease, and "
                     "its files do not arrive here; a cluster has one archive, "
                     "so give all agents the same location");
    return waits(a, "standing_by", "another agent has the lease");
}

static bool take_lease(struct agent *a)
{
    const struct archive_status *s = &a->status;
    enum status rv = STATUS_NOT_MET;
    char blocker[128];

    if (!s->interval_ms)
        return waits(a, "archiving_off", "run `coatcheck archive start`");
    if (s->first > s->last) {
        archive_blocker_text(s, blocker, sizeof blocker);
        return blocker[0] && waits(a, "no_cut_yet", blocker);
    }
    if (!s->agent || s->agent == a->id)
        rv = agent_report(a, (struct archive_point){0});
    if (rv == STATUS_NOT_MET)
        return stand_by(a);
    return rv == STATUS_OK || cluster_failed(a);
}

/* ---- timelines ---- */

static enum status start_at(struct agent *a, uint64_t sequence)
{
    struct archive_cut cut;
    enum status rv = agent_call_cut(&a->calls, sequence, &cut);

    if (rv == STATUS_OK)
        a->start = (struct archive_point){cut.sequence, cut.id, cut.time_ms};
    return rv;
}

/* Fails with COMPACTED if the timeline cannot continue. Cuts are chained, so if
 * the last file matches, no file of another history can be overwritten. */
static enum status resume(struct agent *a, const struct location_tail *tail)
{
    /* Unreported files are written again: they may not have been synced. */
    uint64_t reported = MAX_OF(a->status.archived, tail->start);
    enum status rv = start_at(a, tail->last.sequence);

    if (rv == STATUS_OK && a->start.id != tail->last.id)
        rv = STATUS_COMPACTED;
    if (rv == STATUS_OK)
        rv = start_at(a, MIN_OF(reported, tail->complete));
    if (rv == STATUS_OK && a->start.id == a->dead_end_id)
        return STATUS_COMPACTED;
    snprintf(a->fork_reason, sizeof a->fork_reason,
             "the cluster does not continue from cut %" PRIu64 ": archiving "
             "was stopped, the cluster was rolled back, or files are missing",
             tail->complete);
    return rv;
}

static bool choose_timeline(struct agent *a)
{
    struct location_tail tail;
    enum storage_result found = location_find_tail(&a->location, &tail);
    enum status rv = STATUS_COMPACTED;

    if (found == STORAGE_FAILED)
        return storage_failed(a);
    if (found == STORAGE_OK)
        rv = resume(a, &tail);
    else
        snprintf(a->fork_reason, sizeof a->fork_reason, "%s",
                 a->location.error.text);
    a->timeline = tail.timeline;
    a->shared->timeline_exists = rv == STATUS_OK;
    a->shared->shipped = a->shared->oldest_ms = 0;
    if (rv == STATUS_OK && tail.has_base) /* until the child has looked */
        a->shared->oldest_ms = a->status.oldest_ms;
    if (rv == STATUS_COMPACTED) {
        a->timeline = archive_timeline_name(tail.generation + 1,
                                            (uint32_t)agent_random());
        rv = start_at(a, a->status.last);
    }
    /* This also ends a backlog, during which the cluster takes no cuts. */
    if (rv == STATUS_OK)
        rv = agent_report(a, a->start);
    return rv == STATUS_OK || cluster_failed(a);
}

/* ---- the main loop ---- */

static enum location_claim claim(struct agent *a)
{
    struct location *l = &a->location;
    enum location_claim rv = LOCATION_FAILED;
    /* The directory may have been deleted. */
    struct storage *fresh =
        storage_open(a->options.location, STORAGE_CREATE, &l->error);

    if (fresh) {
        storage_close(l->storage);
        l->storage = fresh;
        rv = location_claim(l, a->cluster);
    }
    if (rv == LOCATION_FAILED)
        storage_failed(a);
    return rv;
}

/* Ships for as long as possible. Returns an exit code, or 0 to be called again.
 * `*checked` tells whether the location was ever found to be ours. */
static int attempt(struct agent *a, bool *checked)
{
    enum status rv = agent_call_status(&a->calls, &a->status);
    enum location_claim claimed;
    bool leased;

    if (!*checked && (rv == STATUS_DENIED || rv == STATUS_UNAUTHENTICATED))
        return cli_error(a->cli, EXIT_REFUSED, "archive run: %s", a->calls.why);
    if (rv != STATUS_OK) {
        cluster_failed(a);
        return 0;
    }
    memcpy(a->cluster, agent_calls_map(&a->calls)->cluster, ID_BYTES);
    leased = take_lease(a);
    if (!leased && *checked)
        return 0;
    claimed = claim(a);
    if (claimed == LOCATION_FOREIGN)
        return cli_error(a->cli, EXIT_REFUSED, "archive run: %s: %s; choose an "
                         "empty location", a->options.location,
                         a->location.error.text);
    *checked |= claimed == LOCATION_OURS;
    if (leased && claimed == LOCATION_OURS && choose_timeline(a))
        agent_ship(a);
    return 0;
}

static int run(struct agent *a)
{
    uint64_t retry_ms = RETRY_MIN_MS;
    bool checked = false;
    int code = 0;

    while (!code && !stopping) {
        instant began = agent_now();

        code = attempt(a, &checked);
        if (instant_since(agent_now(), began).ms > RETRY_MAX_MS)
            retry_ms = RETRY_MIN_MS;
        if (!code)
            sleep_for(a, MS(retry_ms));
        retry_ms = MIN_OF(retry_ms * 5 / 4, (uint64_t)RETRY_MAX_MS);
    }
    resign(a);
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
    if (a.lock_fd >= 0)
        close(a.lock_fd);
    munmap(a.shared, sizeof *a.shared);
    storage_close(l->storage);
    agent_calls_close(&a.calls);
    return code;
}
