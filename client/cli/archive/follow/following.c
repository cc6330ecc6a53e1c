/* following.c - carries out a follower's requests and transfers; see
 * follow.h. */
#include <inttypes.h>

#include "client/cli/archive/follow/follow.h"
#include "client/cli/archive/follow/spool.h"
#include "client/cli/backup/restore_setup.h"
#include "client/session.h"
#include "client/stream/flow.h"
#include "proto/base/log.h"
#include "proto/codec/codec.h"

enum {
    META_MS = 4000,
    PAGE_MS = 15000,
    POLL_MS = 25,
    POLL_REMOTE_MS = 100, /* each request is billed */
    REOPEN_MS = 1000,
    RAISE_MS = 30000, /* between attempts to raise the value limit */
    PATIENCE_MIN_MS = 15000,
    PATIENCE_MAX_MS = 300000,
    BUSY_TICK_MS = 3,
    IDLE_TICK_MS = 25,
};

struct call {
    struct following *following;
    uint64_t id;
    uint32_t group;
};

struct download {
    struct storage_transfer transfer;
    struct storage_list list;
};

struct following {
    struct agent *agent;
    struct follower *follower;
    struct call calls[FOLLOWER_REQUESTS_MAX];
    struct download transfers[FOLLOWER_TRANSFERS_MAX];
    unsigned active; /* of `transfers` */
    bool rejected;
    struct trouble cluster_trouble;
    instant reopen_at;
    struct standby_position logged;
    unsigned peak_steps; /* the standby's value limit has reached this */
    instant raise_at;
};

void agent_note_trouble(struct agent *a, enum standby_trouble kind,
                        const char *text)
{
    static const char *const events[STANDBY_TROUBLE_LAST + 1] = {
        [STANDBY_TROUBLE_WAITING] = "waiting",
        [STANDBY_TROUBLE_UNREACHABLE] = "storage_failed",
        [STANDBY_TROUBLE_REFUSED] = "changes_refused",
        [STANDBY_TROUBLE_FORK] = "archive_forked",
        [STANDBY_TROUBLE_GAP] = "file_missing",
        [STANDBY_TROUBLE_DAMAGE] = "file_damaged",
        [STANDBY_TROUBLE_FOREIGN] = "other_location",
        [STANDBY_TROUBLE_LEVEL] = "upgrade_needed"};
    uint64_t patience_ms;

    if (!kind) {
        trouble_clear(&a->trouble);
        return;
    }
    trouble_report(&a->trouble, events[kind], text);
    if (kind == STANDBY_TROUBLE_WAITING || kind == STANDBY_TROUBLE_REFUSED ||
        kind == STANDBY_TROUBLE_FORK)
        return;
    a->offered_at.ms = MAX_OF(a->offered_at.ms, a->trouble.since.ms);
    patience_ms =
        MIN_OF(PATIENCE_MIN_MS + a->offered_at.ms - a->trouble.since.ms,
               (uint64_t)PATIENCE_MAX_MS);
    if (instant_since(agent_now(), a->offered_at).ms < patience_ms)
        return;
    agent_vacate_lease(a);
    a->offered_at = agent_now();
}

/* ---- requests ---- */

static void on_reply(const struct coat_reply *reply, void *user)
{
    struct call *call = user;
    struct following *f = call->following;
    struct slice value = slice_of(reply->value.data, reply->value.size);
    char why[STANDBY_TEXT_BYTES];

    call->id = 0;
    if (reply->status) {
        agent_describe(reply, why, sizeof why);
        value = slice_str(why);
    }
    f->rejected |= reply->status == COAT_UNAUTHENTICATED ||
                   (reply->status == COAT_DENIED && !call->group);
    if (!call->group && !reply->status)
        trouble_clear(&f->cluster_trouble);
    else if (!call->group && reply->status != COAT_NOT_MET && !f->rejected)
        trouble_report(&f->cluster_trouble, "cluster_failed", why);
    follower_reply(f->follower, (unsigned)(call - f->calls),
                   (enum status)reply->status, value);
}

static void send_requests(struct following *f)
{
    struct coat_client *client = coat_session_client(f->agent->calls.session);
    struct follower_request r;
    struct buf payload = {0};

    while (follower_next_request(f->follower, &r)) {
        const struct operate_request message = {
            .operation = {.op = r.op, .key = slice_str("-"), .value = r.value}};
        struct call *call = &f->calls[r.ticket];
        enum status rv;

        *call = (struct call){.following = f, .group = r.group};
        buf_clear(&payload);
        operate_request_encode(&message, &payload);
        rv = flow_submit(client, REQUEST_OPERATE, r.group, r.slot,
                         CONSISTENCY_LINEARIZABLE, buf_slice(&payload),
                         r.group ? PAGE_MS : META_MS, 0, on_reply, call,
                         &call->id);
        if (rv != STATUS_OK)
            follower_reply(f->follower, r.ticket, rv, slice_str(""));
    }
    buf_release(&payload);
}

/* ---- transfers ---- */

/* A directory may have been replaced, or mounted again. */
static void reopen_directory(struct following *f, instant now)
{
    struct location *l = &f->agent->location;
    struct storage *fresh;

    if (f->active || storage_is_remote(l->storage) ||
        !instant_reached(now, f->reopen_at))
        return;
    f->reopen_at = instant_add(now, MS(REOPEN_MS));
    fresh = storage_open(f->agent->options.location, 0, &l->error);
    if (fresh) {
        storage_close(l->storage);
        l->storage = fresh;
    }
}

static void start_transfers(struct following *f)
{
    struct storage *storage = f->agent->location.storage;
    struct follower_transfer t;

    while (follower_next_transfer(f->follower, &t)) {
        struct download *d = &f->transfers[t.ticket];
        struct buf bytes = {0};

        f->active++;
        if (t.kind == FOLLOWER_GET) {
            storage_start_get(&d->transfer, storage, t.name.text,
                              ARCHIVE_FILE_BYTES_MAX);
        } else if (t.kind == FOLLOWER_LIST) {
            storage_start_list(&d->transfer, storage, t.name.text, &d->list);
        } else if (t.kind == FOLLOWER_PROBE) {
            storage_start_probe(&d->transfer, storage, t.name.text);
        } else {
            log_info("draining", "marker=%s", t.name.text);
            buf_append(&bytes, LOCATION_MARKER_TEXT,
                       strlen(LOCATION_MARKER_TEXT));
            storage_start_put(&d->transfer, storage, t.name.text, &bytes);
        }
    }
}

/* The follower can do without the label, and without earlier timelines. */
static bool is_dispensable(const struct following *f, const char *name)
{
    const char *own = follower_status(f->follower)->state.position.timeline;

    return !strcmp(name, ARCHIVE_LABEL_NAME) ||
           (strstr(name, "/timeline") &&
            strncmp(name, own, strcspn(own, "-")) < 0);
}

static void end_transfer(struct following *f, unsigned ticket)
{
    struct download *d = &f->transfers[ticket];
    struct buf *bytes = &d->transfer.bytes;
    bool dispensable = is_dispensable(f, d->transfer.name);
    enum storage_result rv = storage_wait(&d->transfer);

    if (rv == STORAGE_FAILED && d->transfer.error.unreadable && dispensable)
        rv = STORAGE_MISSING;
    for (size_t i = 0; i < d->list.count; i++)
        buf_append(bytes, d->list.entries[i].name,
                   strlen(d->list.entries[i].name) + 1);
    if (rv == STORAGE_FAILED)
        follower_transferred(f->follower, ticket, STATUS_UNAVAILABLE,
                             slice_str(d->transfer.error.text));
    else
        follower_transferred(f->follower, ticket,
                             rv ? STATUS_NOT_FOUND : STATUS_OK,
                             buf_slice(bytes));
    storage_list_release(&d->list);
    buf_release(bytes);
    f->active--;
}

static void end_transfers(struct following *f, bool wait)
{
    for (unsigned i = 0; i < FOLLOWER_TRANSFERS_MAX; i++) {
        const struct storage_transfer *t = &f->transfers[i].transfer;

        if (t->active && (wait || storage_is_done(t)))
            end_transfer(f, i);
    }
}

/* ---- the loop ---- */

static void log_progress(struct following *f)
{
    const struct standby_status *status = follower_status(f->follower);
    const struct standby_state *s = &status->state;

    if (follower_is_over(f->follower) || status->archive.agent != f->agent->id)
        return;
    if (strcmp(s->position.timeline, f->logged.timeline) != 0)
        log_info("following", "timeline=%s from_cut=%" PRIu64,
                 s->position.timeline, s->position.cut.sequence + 1);
    f->logged = s->position;
    agent_note_trouble(f->agent, s->trouble, s->text);
}

/* The groups refuse a value that is above the standby's own limit. */
static void follow_value_limit(struct following *f)
{
    const struct value_limit primary =
        backup_policies_decode(follower_policies(f->follower)).value_limit;

    if (primary.peak_steps <= f->peak_steps ||
        !instant_reached(agent_now(), f->raise_at))
        return;
    if (restore_raise_limit(f->agent->cli, primary, true))
        f->raise_at = instant_add(agent_now(), MS(RAISE_MS));
    else
        f->peak_steps = primary.peak_steps;
}

static void run(struct following *f)
{
    while (!f->rejected && !follower_is_over(f->follower) &&
           (!agent_is_stopping() || follower_is_applying(f->follower))) {
        end_transfers(f, false);
        follower_advance(f->follower, agent_now());
        follow_value_limit(f);
        reopen_directory(f, agent_now());
        start_transfers(f);
        send_requests(f);
        session_sleep(f->agent->calls.session,
                      f->active ? BUSY_TICK_MS : IDLE_TICK_MS);
        log_progress(f);
    }
}

void agent_follow(struct agent *a, const struct standby_status *status,
                  bool keeps_rights)
{
    struct spool spool;
    const struct follower_options options = {
        .agent = a->id, .spool = spool_init(&spool, status->cluster),
        .poll = MS(storage_is_remote(a->location.storage) ? POLL_REMOTE_MS
                                                          : POLL_MS),
        .keeps_rights = keeps_rights};
    struct following f = {
        .agent = a,
        .follower = follower_new(agent_calls_map(&a->calls), &options)};

    run(&f);
    for (unsigned i = 0; i < FOLLOWER_REQUESTS_MAX; i++)
        flow_forget(session_client(a->calls.session), f.calls[i].id);
    status = follower_status(f.follower);
    if (follower_is_over(f.follower) && status->role.kind != CLUSTER_STANDBY)
        options.spool.clear(&spool);
    end_transfers(&f, true);
    follower_free(f.follower);
}
