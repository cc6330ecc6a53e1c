/* agent.c - the process, its lease and its main loop; see agent.h. */
#include "client/cli/archive/agent/agent.h"

#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>
#include <xxhash.h>

#include "client/cli/archive/follow/follow.h"
#include "client/session.h"
#include "client/stream/flow.h"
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

pid_t agent_fork(struct agent *a)
{
    pid_t parent = getpid(), child;

    if (a->watch)
        marker_watch_pause(a->watch);
    child = fork();
    if (child && a->watch)
        marker_watch_resume(a->watch);
    if (child)
        return child;
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) || getppid() != parent)
        _exit(1);
    signal(SIGTERM, SIG_IGN); /* sent to the whole group; the agent ends us */
    signal(SIGINT, SIG_IGN);
    if (a->lock_fd >= 0)
        close(a->lock_fd);
    a->cli->err_is_terminal = false;
    return 0;
}

/* ---- the lease ---- */

uint64_t agent_random(void)
{
    uint64_t number;

    if (getrandom(&number, sizeof number, 0) != sizeof number)
        abort(); /* a request this small is never cut short */
    return number;
}

/* Only one process of this boot and network namespace can bind an abstract
 * socket name. Each holder uses the same ID, so it need not wait for a killed
 * predecessor's lease. The socket accepts no connections. */
static void choose_id(struct agent *a, const uint8_t cluster[ID_BYTES])
{
    int boot = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);
    uint64_t name = XXH64(a->options.location, strlen(a->options.location),
                          get_u64(cluster));
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    char boot_id[32];
    struct stat net;

    a->id = agent_random() | 1;
    if (boot < 0)
        return;
    snprintf(address.sun_path + 1, sizeof address.sun_path - 1,
             "coatcheck-agent-%016" PRIx64, name);
    a->lock_fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (read(boot, boot_id, sizeof boot_id) == sizeof boot_id &&
        a->lock_fd >= 0 && !stat("/proc/self/ns/net", &net) &&
        !bind(a->lock_fd, (struct sockaddr *)&address, sizeof address))
        a->id = XXH64(boot_id, sizeof boot_id, name ^ net.st_ino) | 1;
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

static void free_lease(struct agent *a)
{
    const struct archive_request request = {.kind = ARCHIVE_RESIGN,
                                            .agent = a->id};

    a->shared->lease_end_ms = 0;
    (void)agent_call(&a->calls, &request);
}

void agent_resign(struct agent *a)
{
    if (agent_has_lease(a))
        free_lease(a);
}

void agent_sleep(struct agent *a, duration time)
{
    instant end = instant_add(agent_now(), time);

    while (!stopping && !instant_reached(agent_now(), end))
        session_sleep(a->calls.session, RETRY_MIN_MS);
}

void agent_vacate_lease(struct agent *a)
{
    free_lease(a);
    agent_sleep(a, MS(OFFER_MS));
}

void agent_offer_lease(struct agent *a)
{
    uint64_t reported_ms;

    if (agent_call_status(&a->calls, &a->status) != STATUS_OK)
        return;
    reported_ms = a->status.reported_ms;
    agent_vacate_lease(a);
    if (agent_call_status(&a->calls, &a->status) == STATUS_OK &&
        a->status.reported_ms == reported_ms)
        (void)agent_report(a, (struct archive_point){0});
}

bool agent_owns_archive(struct agent *a)
{
    struct archive_lineage markers = {0};

    if (a->deposed || location_read_markers(&a->location, &markers))
        return false;
    a->deposed = lineage_deposes(&markers, &a->origin.primary);
    return !a->deposed && agent_has_lease(a);
}

/* ---- alarms ---- */

void agent_set_condition(struct agent *a, enum agent_condition c, bool on)
{
    if (on)
        a->shared->conditions |= 1U << c;
    else
        a->shared->conditions &= ~(1U << c);
}

void agent_send_notice(struct agent *a)
{
    const struct cluster_map *map = agent_calls_map(&a->calls);
    struct agent_notice n = {a->id, a->shared->base_ms, a->shared->conditions};
    struct buf bytes = {0};

    if (n.conditions == a->notice.conditions &&
        !instant_reached(agent_now(), a->notice_at))
        return;
    if (map) {
        gethostname(n.host, sizeof n.host - 1);
        notice_encode(&n, &bytes);
        (void)agent_call(&a->calls, &(struct archive_request){
                                        .kind = ARCHIVE_STATUS,
                                        .at = buf_slice(&bytes)});
        buf_release(&bytes);
    }
    a->notice = n;
    a->notice_at = instant_add(agent_now(), MS(NOTICE_REPEAT_MS));
}

/* ---- the main loop ---- */

static int reconnect(struct agent *a)
{
    agent_calls_close(&a->calls);
    return agent_calls_open(&a->calls, a->cli, CALL_MS);
}

/* A standby's users change without its operator, so the agent tries again with
 * a new login. */
static int on_rejected(struct agent *a, const struct standby_status *last)
{
    char why[sizeof a->calls.why + 128];

    if (!a->id)
        return cli_error(a->cli, EXIT_REFUSED, "archive run: %s", a->calls.why);
    snprintf(why, sizeof why, "%s; %suse the admin socket, or log in as an "
             "administrator", a->calls.why,
             last->role.kind == CLUSTER_STANDBY
                 ? "a standby has the primary's users: "
                 : "");
    trouble_report(&a->trouble, "login_rejected", why);
    return reconnect(a);
}

static int serve_standby(struct agent *a, const struct standby_status *s)
{
    const struct cluster_map *map = agent_calls_map(&a->calls);
    bool keeps_rights;

    if (map->role.epoch != s->role.epoch ||
        memcmp(map->cluster, s->cluster, ID_BYTES) != 0)
        return reconnect(a);
    marker_watch_free(a->watch);
    a->watch = NULL;
    if (s->archive.agent && s->archive.agent != a->id)
        trouble_report(&a->trouble, "standing_by",
                       "another agent has the lease");
    else if (s->loading)
        agent_load_standby(a, s);
    else if (agent_call_rights_kept(&a->calls, &keeps_rights) != STATUS_OK)
        trouble_report(&a->trouble, "cluster_failed", a->calls.why);
    else
        agent_follow(a, s, keeps_rights);
    return 0;
}

/* Without its meta group, a primary still takes writes. */
static void watch_anyway(struct agent *a)
{
    const struct cluster_map *map = agent_calls_map(&a->calls);

    if (!a->watch && map && map->role.kind != CLUSTER_STANDBY)
        a->watch = marker_watch_new(a->cli, a->options.location);
}

static int cannot_open(struct agent *a)
{
    return cli_error(a->cli, EXIT_REFUSED, "archive run: %s",
                     a->location.error.text);
}

/* A directory that an archived cluster cannot open may be mounted later. */
static bool awaits_disk(struct agent *a)
{
    return !strchr(a->options.location, ':') && !a->options.new_archive &&
           agent_call_status(&a->calls, &a->status) == STATUS_OK &&
           a->status.archived;
}

/* Updates `status`, and does what its role needs for as long as possible.
 * Returns an exit code, or 0 to be called again. */
static int attempt(struct agent *a, struct standby_status *status,
                   bool *checked)
{
    enum status rv = agent_call_role(&a->calls, status);

    if (rv == STATUS_DENIED || rv == STATUS_UNAUTHENTICATED)
        return on_rejected(a, status);
    if (rv != STATUS_OK) {
        trouble_report(&a->trouble, "cluster_failed", a->calls.why);
        watch_anyway(a);
        return 0;
    }
    if (!a->id)
        choose_id(a, status->cluster);
    if (status->role.kind != CLUSTER_STANDBY)
        return agent_primary_attempt(a, checked);
    a->shared->conditions = 0;
    return a->location.storage ? serve_standby(a, status) : cannot_open(a);
}

static int run(struct agent *a)
{
    struct standby_status status = {0};
    uint64_t retry_ms = RETRY_MIN_MS;
    bool checked = false;
    int code = 0;

    while (!code && !stopping) {
        uint64_t epoch = status.role.epoch;
        instant began = agent_now();

        code = attempt(a, &status, &checked);
        if (instant_since(agent_now(), began).ms > RETRY_MAX_MS ||
            status.role.epoch != epoch)
            retry_ms = RETRY_MIN_MS;
        if (!code)
            agent_sleep(a, MS(retry_ms));
        retry_ms = MIN_OF(retry_ms * 5 / 4, (uint64_t)RETRY_MAX_MS);
    }
    /* Only a primary's agent tracks its lease. */
    if (a->calls.session &&
        (agent_has_lease(a) || status.role.kind != CLUSTER_PRIMARY))
        free_lease(a);
    a->shared->conditions = 0;
    if (a->calls.session && a->notice.conditions)
        agent_send_notice(a);
    return code;
}

int agent_run(struct cli *cli, const struct agent_options *options)
{
    struct agent a = {.cli = cli, .options = *options, .lock_fd = -1,
                      .location.keep_ms = options->keep_ms};
    struct location *l = &a.location;
    int code = agent_calls_open(&a.calls, cli, CALL_MS);

    if (code)
        return code;
    l->storage = storage_open(options->location, STORAGE_CREATE, &l->error);
    if (!l->storage && !awaits_disk(&a)) {
        agent_calls_close(&a.calls);
        return cannot_open(&a);
    }
    if (l->storage)
        storage_warn(l->storage, "archive run", cli->err);
    a.shared = mmap(NULL, sizeof *a.shared, PROT_READ | PROT_WRITE,
                    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (a.shared == MAP_FAILED)
        out_of_memory(sizeof *a.shared);
    log_set(print_line, LOG_LEVEL_INFO);
    signal(SIGTERM, on_signal);
    signal(SIGINT, on_signal);
    signal(SIGALRM, on_signal);
    code = run(&a);
    marker_watch_free(a.watch);
    if (a.lock_fd >= 0)
        close(a.lock_fd);
    rivals_release(&a.rivals);
    munmap(a.shared, sizeof *a.shared);
    storage_close(l->storage);
    agent_calls_close(&a.calls);
    return code;
}
