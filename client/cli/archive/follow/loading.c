/* loading.c - restores the newest base into a new standby; see follow.h.
 *
 * A restore blocks and can take hours, so a child process runs it. The agent
 * meanwhile renews the lease, and reports the child's trouble. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/agent/follow/trouble.h"
#include "client/cli/archive/archive_plan.h"
#include "client/cli/archive/follow/follow.h"
#include "client/session.h"
#include "proto/base/log.h"

enum {
    CALL_MS = 30000,
    REPORT_MS = 2000,
    TICK_MS = 25,
    RETRY_MIN_MS = 200,
    RETRY_MAX_MS = 15000,
    RELOAD_MAX_MS = 600000, /* each attempt may download the whole base */
};

/* ---- the child ---- */

struct loading {
    struct agent *agent; /* with this process's own session and storage */
    const struct standby_status *status;
    int pipe; /* carries each new `trouble` to the agent */
    struct follow_trouble trouble;
    char error[STANDBY_TEXT_BYTES]; /* the first one that the restore printed */
    struct archive_label label;
    bool has_label; /* false if it is unreadable */
    struct archive_index index;
    struct archive_plan plan;
};

/* Takes a line of the restore's output. Drops its advice, which is indented and
 * meant for the command `restore`. */
static ssize_t on_output(void *user, const char *data, size_t size)
{
    static const char program[] = "coatcheck: ", command[] = "restore: ";
    struct loading *l = user;
    char line[STANDBY_TEXT_BYTES], *text = line;
    bool is_error;

    snprintf(line, sizeof line, "%.*s", (int)size, data);
    line[strcspn(line, "\n")] = 0;
    is_error = !strncmp(text, program, strlen(program));
    text += is_error ? strlen(program) : 0;
    text += strncmp(text, command, strlen(command)) ? 0 : strlen(command);
    is_error &= text[strspn(text, "0123456789")] != ' '; /* not a count */
    if (is_error && !l->error[0])
        snprintf(l->error, sizeof l->error, "%s", text);
    else if (!is_error && text[0] != ' ')
        log_info("loading", "progress=\"%s\"", text);
    return (ssize_t)size;
}

static void send_trouble(const struct loading *l)
{
    if (write(l->pipe, &l->trouble, sizeof l->trouble) < 0 && errno != EAGAIN)
        _exit(1);
}

static bool storage_failed(struct loading *l, const struct storage_error *e)
{
    return follow_fail(&l->trouble, STANDBY_TROUBLE_UNREACHABLE, "%s", e->text);
}

static bool read_label(struct loading *l)
{
    struct location *at = &l->agent->location;
    struct buf file = {0};
    enum storage_result rv =
        storage_get_range(at->storage, ARCHIVE_LABEL_NAME, 0,
                          ARCHIVE_HEADER_BYTES, &file, &at->error);
    enum status decoded = archive_label_decode(buf_slice(&file), &l->label);

    buf_release(&file);
    l->has_label = rv == STORAGE_OK;
    if (rv == STORAGE_FAILED)
        return at->error.unreadable || storage_failed(l, &at->error);
    if (rv == STORAGE_MISSING)
        return follow_fail(&l->trouble, STANDBY_TROUBLE_WAITING, "%.100s has "
                           "no archive yet: the primary needs `archive start` "
                           "and an agent with this location",
                           l->agent->options.location);
    return decoded == STATUS_OK ||
           follow_bad_file(&l->trouble, "the archive's label", decoded);
}

/* Blames the storage instead if that is down. */
static bool restore_failed(struct loading *l, enum standby_trouble kind)
{
    if (l->plan.chain.remote_failed)
        kind = STANDBY_TROUBLE_UNREACHABLE;
    return read_label(l) && follow_fail(&l->trouble, kind, "%s", l->error);
}

/* A standby follows the newest timeline. If another of the same cluster has
 * outlived it, that is probably from a copy, and lacks the primary's data. */
static bool check_rivals(struct loading *l, const struct indexed_timeline *t)
{
    for (const struct indexed_timeline *o = l->index.timelines; o < t; o++)
        if (archive_timelines_compete(o, t) && o->ended_ms > t->ended_ms &&
            !archive_marker_compare(&o->file.primary, &t->file.primary))
            return follow_fail(&l->trouble, STANDBY_TROUBLE_WAITING, "timeline "
                               "%s has outlived %s, which may be from a copy "
                               "of the primary: if so, move that folder away",
                               o->name.text, t->name.text);
    return true;
}

/* Chooses the first cut of the newest base, unless that is a dead end. */
static bool choose_cut(struct loading *l)
{
    const struct indexed_timeline *t = archive_index_newest(&l->index);
    struct location *at = &l->agent->location;
    enum lineage_action action = LINEAGE_UNKNOWN;
    struct archive_lineage lineage = {0};
    enum storage_result rv = STORAGE_OK;

    if (t && !check_rivals(l, t))
        return false;
    if (t) {
        const struct archive_base *b = &t->bases[t->n_bases - 1].record;
        const struct archive_point cut = {b->exact, b->exact_id, b->exact_ms};

        l->plan.sequence = b->exact;
        l->plan.timeline = t = archive_timeline_at(t, b->exact);
        /* Earlier timelines are not read again: they may be unreadable. */
        for (const struct indexed_timeline *o = l->index.timelines; o < t; o++)
            lineage_add_timeline(&lineage, o->name.text, &o->file);
        rv = location_read_lineage(at, &lineage);
        action = lineage_next(&lineage, l->status->cluster, t->name.text, cut)
                     .action;
        lineage_release(&lineage);
    }
    if (rv)
        return storage_failed(l, &at->error);
    return action == LINEAGE_APPLY || action == LINEAGE_JUMP ||
           follow_fail(&l->trouble, STANDBY_TROUBLE_WAITING, "the archive has "
                       "no base of the primary's current timeline yet");
}

/* A timeline also names the cluster that began the archive. */
static bool replace_label(struct loading *l)
{
    const struct archive_timeline *file = &l->plan.timeline->file;

    memcpy(l->label.cluster,
           file->primary.generation ? file->lineage : file->primary.cluster,
           ID_BYTES);
    return file->start.id ||
           follow_fail(&l->trouble, STANDBY_TROUBLE_DAMAGE, "neither the "
                       "archive's label nor %s/timeline can be read",
                       l->plan.timeline->name.text);
}

static bool open_standby(struct loading *l)
{
    const struct archive_plan *p = &l->plan;
    struct standby_request r = {
        .kind = STANDBY_OPEN, .epoch = l->status->role.epoch,
        .agent = l->agent->id, .behind = true,
        .position = {.cut = {p->cut.sequence, p->cut.id, p->cut.time_ms},
                     .version = p->cut.version, .clock = p->cut.clock},
        .catalog = buf_slice(&p->catalog_bytes)};

    memcpy(r.cluster, l->label.cluster, ID_BYTES);
    snprintf(r.position.timeline, sizeof r.position.timeline, "%.*s",
             STANDBY_TIMELINE_BYTES - 1,
             archive_timeline_at(p->timeline, p->sequence)->name.text);
    return agent_call_standby(&l->agent->calls, &r) == STATUS_OK ||
           follow_fail(&l->trouble, STANDBY_TROUBLE_REFUSED, "%s",
                       l->agent->calls.why);
}

/* The follower repeats this, and reports a failure. By starting now, the
 * primary knows of the standby before that can be promoted. */
static void announce(const struct loading *l)
{
    const struct standby_status *s = l->status;
    struct storage_transfer put;

    storage_start_probe(
        &put, l->agent->location.storage,
        archive_announcement_name(s->cluster, s->archive.now_ms).text);
    storage_wait(&put);
}

/* Waits for an upgrade here, because another attempt reads the base again. */
static bool await_level(struct loading *l)
{
    struct standby_status now = *l->status;

    while (now.level < l->plan.level) {
        follow_fail(&l->trouble, STANDBY_TROUBLE_LEVEL, "%s",
                    COPY_NEEDS_UPGRADE);
        send_trouble(l);
        agent_sleep(l->agent, MS(REPORT_MS));
        if (agent_call_role(&l->agent->calls, &now) != STATUS_OK)
            return false;
    }
    l->trouble = (struct follow_trouble){0};
    send_trouble(l);
    return true;
}

static bool load(struct loading *l)
{
    struct archive_plan *p = &l->plan;
    uint64_t ticket;

    if (!read_label(l))
        return false;
    announce(l);
    if (!archive_index_load(&l->index, l->agent->location.storage))
        return storage_failed(l, &l->index.error);
    if (restore_read_ticket(p->cli, &ticket))
        return restore_failed(l, STANDBY_TROUBLE_REFUSED);
    if (ticket && archive_plan_recall(p, ticket))
        return restore_failed(l, STANDBY_TROUBLE_GAP);
    if (!ticket && !choose_cut(l))
        return false;
    if (!l->has_label && !replace_label(l))
        return false;
    log_info("load_started", "timeline=%s cut=%" PRIu64 " resumed=%s",
             p->timeline->name.text, p->sequence, ticket ? "yes" : "no");
    l->trouble = (struct follow_trouble){0};
    send_trouble(l);
    if (archive_plan_verify(p))
        return restore_failed(l, STANDBY_TROUBLE_DAMAGE);
    if (l->error[0])
        log_warn("older_base_used", "why=\"%s\"", l->error);
    l->error[0] = 0;
    if (!await_level(l))
        return false;
    if (restore_load_standby(p))
        return restore_failed(l, STANDBY_TROUBLE_REFUSED);
    return open_standby(l);
}

static bool attempt(struct loading *l)
{
    /* A relative moment resumes at the cut of the first attempt. */
    static const struct restore_options options = {.at = "latest"};
    struct location *at = &l->agent->location;
    bool ok;

    l->error[0] = 0;
    l->index = (struct archive_index){0};
    l->plan = (struct archive_plan){
        .cli = l->agent->cli, .index = &l->index, .options = &options,
        .moment = {.ms = MOMENT_LATEST, .relative = true}};
    at->storage = storage_open(l->agent->options.location, 0, &at->error);
    ok = at->storage ? load(l) : storage_failed(l, &at->error);
    archive_plan_release(&l->plan);
    archive_index_release(&l->index);
    storage_close(at->storage);
    return ok;
}

static int run_child(struct agent *a, const struct standby_status *status,
                     int pipe)
{
    struct loading l = {.agent = a, .status = status, .pipe = pipe};
    uint64_t retry_ms = RETRY_MIN_MS;

    if (agent_calls_open(&a->calls, a->cli, CALL_MS))
        return 1;
    a->cli->err =
        fopencookie(&l, "w", (cookie_io_functions_t){.write = on_output});
    if (!a->cli->err)
        return 1;
    setlinebuf(a->cli->err);
    while (!attempt(&l)) {
        send_trouble(&l);
        if (l.trouble.kind == STANDBY_TROUBLE_DAMAGE ||
            l.trouble.kind == STANDBY_TROUBLE_REFUSED)
            retry_ms = MIN_OF(retry_ms * 2, (uint64_t)RELOAD_MAX_MS);
        else
            retry_ms = MIN_OF(retry_ms * 9 / 8, (uint64_t)RETRY_MAX_MS);
        agent_sleep(a, MS(retry_ms));
    }
    return 0;
}

/* ---- the agent ---- */

/* Returns false if the load is over for this agent. The child is spared during
 * an outage of the meta group, since overlapping loads are harmless. */
static bool report(struct agent *a, uint64_t epoch,
                   const struct follow_trouble *trouble)
{
    struct standby_request r = {.kind = STANDBY_REPORT, .epoch = epoch,
                                .agent = a->id, .trouble = trouble->kind,
                                .behind = true};
    struct standby_status status;
    enum status rv;

    snprintf(r.text, sizeof r.text, "%s", trouble->text);
    rv = agent_call_standby(&a->calls, &r);
    if (rv != STATUS_OK)
        return rv != STATUS_NOT_MET && rv != STATUS_UNAUTHENTICATED &&
               rv != STATUS_DENIED;
    return agent_call_role(&a->calls, &status) != STATUS_OK || status.loading;
}

static void supervise(struct agent *a, uint64_t epoch, pid_t child, int pipe)
{
    struct follow_trouble trouble = {0};
    instant report_at = instant_add(agent_now(), MS(REPORT_MS));
    int status;

    while (waitpid(child, &status, WNOHANG) != child) {
        bool due = read(pipe, &trouble, sizeof trouble) > 0 ||
                   instant_reached(agent_now(), report_at);

        if (agent_is_stopping() || (due && !report(a, epoch, &trouble))) {
            kill(child, SIGKILL);
            waitpid(child, NULL, 0);
            return;
        }
        if (due)
            report_at = instant_add(agent_now(), MS(REPORT_MS));
        agent_note_trouble(a, trouble.kind, trouble.text);
        session_sleep(a->calls.session, TICK_MS);
    }
    if (WIFSIGNALED(status))
        log_warn("load_killed", "signal=%d", WTERMSIG(status));
}

void agent_load_standby(struct agent *a, const struct standby_status *status)
{
    int ends[2];
    pid_t child;

    if (!report(a, status->role.epoch, &(struct follow_trouble){0}))
        return;
    if (pipe2(ends, O_CLOEXEC | O_NONBLOCK)) {
        trouble_report(&a->trouble, "fork_failed", strerror(errno));
        return;
    }
    child = agent_fork(a);
    if (!child)
        _exit(run_child(a, status, ends[1]));
    if (child < 0)
        trouble_report(&a->trouble, "fork_failed", strerror(errno));
    else
        supervise(a, status->role.epoch, child, ends[0]);
    close(ends[0]);
    close(ends[1]);
}
