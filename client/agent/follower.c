/* follower.c - the follower's dialogue with the meta group; see follower.h.
 *
 * One request is outstanding at a time. Each change is followed by a status,
 * and only the status is believed, so lost replies and rival agents need no
 * special handling. */
#include "client/agent/follower.h"

#include <assert.h>
#include <stdlib.h>

#include "client/agent/follow/fetcher.h"
#include "client/agent/follow/page_sender.h"
#include "client/agent/follow/probes.h"
#include "proto/base/invariant.h"
#include "proto/base/planted.h"

enum {
    META_TICKET = PAGE_SENDER_TICKETS,
    STATUS_MS = 200,
    RENEW_MS = ARCHIVE_LEASE_MS / 5,
    RETRY_MS = 100,
    RETRY_MAX_MS = 10000,
    REFUSAL_MS = 3000, /* an election may cause shorter refusals */
    STALL_MS = 10000,
};

struct follower {
    struct follower_options options;
    uint8_t cluster[ID_BYTES];
    uint64_t epoch; /* of the role, during which no slot moves */
    struct standby_status status;
    bool is_fresh; /* no change was sent since */
    bool over;
    bool applied;            /* all groups have the run in progress */
    enum standby_kind asked; /* the outstanding request, or 0 */
    struct buf request;
    instant now, status_at, renew_at, retry_at, resend_at;
    instant ready_at; /* since when the next step is up to the cluster */
    struct transfers transfers;
    struct fetcher fetcher;
    struct page_sender *sender;
    struct follow_trouble refusal; /* by the meta group */
    struct follow_trouble trouble;
    struct probes probes;
    bool checked; /* the location is the right one */
};

struct follower *follower_new(const struct cluster_map *map,
                              const struct follower_options *options)
{
    struct follower *f = xcalloc(1, sizeof *f);

    assert(options->agent && options->poll.ms);
    f->options = *options;
    memcpy(f->cluster, map->cluster, ID_BYTES);
    f->epoch = map->role.epoch;
    f->fetcher.status = &f->status;
    f->fetcher.poll = options->poll;
    f->fetcher.run.transfers = &f->transfers;
    f->fetcher.run.spool = &f->options.spool;
    f->fetcher.run.keeps_rights = options->keeps_rights;
    f->sender = page_sender_new(map, options->page_bytes);
    return f;
}

void follower_free(struct follower *f)
{
    if (!f)
        return;
    page_sender_free(f->sender);
    fetcher_release(&f->fetcher);
    transfers_release(&f->transfers);
    buf_release(&f->request);
    free(f);
}

/* ---- progress ---- */

static bool has_lease(const struct follower *f)
{
    return !f->over && f->status.archive.agent == f->options.agent;
}

static bool has_begun(const struct follower *f)
{
    return f->status.state.file.cut.id && !f->status.state.catalog_pending;
}

static bool has_caught_up(const struct follower *f)
{
    return f->fetcher.exhausted &&
           (f->applied || !log_run_files(&f->fetcher.run));
}

static instant next_attempt(const struct follower *f)
{
    uint64_t ms = RETRY_MS + instant_since(f->now, f->ready_at).ms / 4;

    return instant_add(f->now, MS(MIN_OF(ms, (uint64_t)RETRY_MAX_MS)));
}

static void restart(struct follower *f)
{
    f->applied = false;
    page_sender_reset(f->sender);
    fetcher_start(&f->fetcher, f->now);
}

static void send_run(struct follower *f)
{
    enum page_sender_result rv =
        page_sender_advance(f->sender, &f->fetcher.run, &f->status, f->now);

    f->applied = rv == PAGE_SENDER_DONE || PLANTED(FOLLOWER_ENDS_EARLY);
    if (rv == PAGE_SENDER_FAILED) {
        f->resend_at = next_attempt(f);
        restart(f);
    }
}

static void update_trouble(struct follower *f)
{
    const struct follow_trouble *refusal =
        f->refusal.kind ? &f->refusal : page_sender_trouble(f->sender);

    f->trouble = f->fetcher.trouble;
    if (f->trouble.kind)
        return;
    if (f->fetcher.state < FETCHER_READY &&
        transfers_are_stalled(&f->transfers, MS(STALL_MS)))
        follow_fail(&f->trouble, STANDBY_TROUBLE_UNREACHABLE,
                    "the archive's storage does not answer");
    else if (instant_since(f->now, f->ready_at).ms >= REFUSAL_MS)
        f->trouble = *refusal;
}

void follower_advance(struct follower *f, instant now)
{
    const struct archive_lineage *lineage = &f->fetcher.overview.lineage;
    bool begun = has_begun(f);

    f->now = f->transfers.now = now;
    if (!has_lease(f) || f->status.state.abandoned)
        return;
    if (!fetcher_is_current(&f->fetcher)) {
        f->ready_at = f->resend_at = f->retry_at = now;
        f->refusal.kind = STANDBY_TROUBLE_NONE;
        restart(f);
    }
    if (!begun && f->fetcher.state < FETCHER_READY)
        f->ready_at = now;
    fetcher_advance(&f->fetcher, now);
    if (begun && f->fetcher.state == FETCHER_READY &&
        instant_reached(now, f->resend_at))
        send_run(f);
    f->checked = lineage->count &&
                 (f->checked || f->fetcher.state != FETCHER_OVERVIEW);
    if (f->checked)
        probes_advance(&f->probes, &f->transfers, &f->status,
                       lineage->last.generation);
    update_trouble(f);
    INVARIANT(!f->fetcher.marker_file || f->status.state.draining);
    INVARIANT(!f->applied || f->fetcher.state == FETCHER_READY);
}

/* ---- requests ---- */

static bool has_observation(const struct follower *f)
{
    const struct standby_state *s = &f->status.state;

    return s->observer != f->options.agent ||
           (f->probes.alive_ms && f->probes.alive_ms != s->alive_ms);
}

/* Nothing may delay the marker, because the promotion cannot be cancelled from
 * then on. */
static bool may_confirm(const struct follower *f)
{
    return probes_confirm(&f->probes, &f->status, f->now) &&
           !f->status.state.file.cut.id &&
           f->trouble.kind <= STANDBY_TROUBLE_WAITING;
}

/* Sets the kind and its fields if the cluster can take a step. */
static void choose_step(const struct follower *f, struct standby_request *r)
{
    const struct fetcher *x = &f->fetcher;

    r->previous = x->run.from.cut;
    r->position = x->run.to;
    if (has_observation(f)) {
        r->kind = STANDBY_OBSERVE;
    } else if (may_confirm(f)) {
        r->kind = STANDBY_CONFIRM;
    } else if (x->state == FETCHER_READY && !has_begun(f)) {
        r->kind = STANDBY_BEGIN;
        r->catalog = buf_slice(&x->run.catalog);
    } else if (f->applied) {
        r->kind = STANDBY_END;
    } else if (x->state == FETCHER_JUMP) {
        r->kind = STANDBY_JUMP;
        r->position = x->target;
    } else if (x->state == FETCHER_DRAINED) {
        r->kind = STANDBY_DRAINED;
        r->generation = x->marker.generation;
    } else if (x->state == FETCHER_OUTBID) {
        r->kind = STANDBY_RESUME;
    }
}

static void choose_change(const struct follower *f, struct standby_request *r)
{
    bool may_retry = instant_reached(f->now, f->retry_at);
    bool has_news = !has_lease(f) ||
                    f->trouble.kind != f->status.state.trouble ||
                    f->probes.can_write != f->status.state.can_write ||
                    (f->status.role.catching_up && has_caught_up(f));

    r->epoch = f->status.role.epoch;
    r->agent = f->options.agent;
    r->generation = f->fetcher.generation;
    r->behind = !has_caught_up(f);
    r->can_write = f->probes.can_write;
    r->alive_ms = f->probes.alive_ms;
    r->cancels = f->status.state.cancels;
    r->trouble = f->trouble.kind;
    if (r->trouble)
        snprintf(r->text, sizeof r->text, "%s", f->trouble.text);
    if (instant_reached(f->now, f->renew_at) || (has_news && may_retry))
        r->kind = STANDBY_REPORT;
    /* Steps renew the lease too, unless they are refused. */
    if (may_retry && has_lease(f) && fetcher_is_current(&f->fetcher) &&
        !f->status.state.abandoned)
        choose_step(f, r);
}

bool follower_next_request(struct follower *f, struct follower_request *out)
{
    struct standby_request r = {0};

    if (f->over)
        return false;
    if (!f->asked && f->is_fresh)
        choose_change(f, &r);
    if (!f->asked && !r.kind && instant_reached(f->now, f->status_at))
        r = (struct standby_request){.kind = STANDBY_STATUS};
    if (!r.kind)
        return page_sender_next(f->sender, out);
    f->asked = r.kind;
    buf_clear(&f->request);
    standby_request_encode(&r, &f->request);
    *out = (struct follower_request){.ticket = META_TICKET, .op = OP_ARCHIVE,
                                     .value = buf_slice(&f->request)};
    return true;
}

/* An alarm must last until the archive is found to be in order, however often
 * agents restart or change places. */
static void inherit_trouble(struct follower *f, const struct standby_state *s)
{
    if (s->trouble == STANDBY_TROUBLE_REFUSED)
        return;
    follow_fail(&f->fetcher.trouble, s->trouble, "%s", s->text);
    f->trouble = f->fetcher.trouble;
}

static void on_status(struct follower *f, enum status status,
                      struct slice value)
{
    struct standby_status s;

    f->status_at = instant_add(f->now, MS(STATUS_MS));
    if (status != STATUS_OK || standby_status_decode(value, &s) != STATUS_OK)
        return;
    f->over = s.role.kind != CLUSTER_STANDBY || s.loading ||
              memcmp(s.cluster, f->cluster, ID_BYTES) != 0 ||
              s.role.epoch != f->epoch ||
              (s.archive.agent && s.archive.agent != f->options.agent);
    if (!f->status.role.epoch)
        inherit_trouble(f, &s.state);
    f->status = s;
    f->is_fresh = true;
}

static void on_change(struct follower *f, enum status status, struct slice text)
{
    enum standby_trouble kind = STANDBY_TROUBLE_REFUSED;

    f->is_fresh = false;
    f->status_at = f->now;
    if (f->asked >= STANDBY_OBSERVE) { /* these do not renew the lease */
        if (status != STATUS_OK)
            f->retry_at = instant_add(f->now, MS(RETRY_MS));
        return;
    }
    if (status == STATUS_OK) {
        f->renew_at = instant_add(f->now, MS(RENEW_MS));
        if (f->asked != STANDBY_REPORT)
            f->refusal.kind = STANDBY_TROUBLE_NONE;
        return;
    }
    if (f->asked == STANDBY_REPORT) {
        f->status_at = instant_add(f->now, MS(RETRY_MS));
        return;
    }
    f->retry_at = next_attempt(f);
    if (status == STATUS_WRONG_VERSION)
        kind = STANDBY_TROUBLE_LEVEL;
    else if (status == STATUS_CORRUPT)
        kind = STANDBY_TROUBLE_DAMAGE;
    if (!text.size)
        text = slice_str(status_text(status));
    follow_fail(&f->refusal, kind, "the meta group does not accept the next "
                "step: %.*s", (int)text.size, (const char *)text.data);
}

void follower_reply(struct follower *f, unsigned ticket, enum status status,
                    struct slice value)
{
    if (ticket != META_TICKET) {
        page_sender_reply(f->sender, ticket, status, value);
        return;
    }
    assert(f->asked);
    if (f->asked == STANDBY_STATUS)
        on_status(f, status, value);
    else
        on_change(f, status, value);
    f->asked = 0;
}

/* ---- transfers and state ---- */

bool follower_next_transfer(struct follower *f, struct follower_transfer *out)
{
    return !f->over && transfers_next(&f->transfers, out);
}

void follower_transferred(struct follower *f, unsigned ticket,
                          enum status status, struct slice bytes)
{
    transfers_finish(&f->transfers, ticket, status, bytes);
}

bool follower_is_over(const struct follower *f)
{
    return f->over;
}

bool follower_is_applying(const struct follower *f)
{
    return f->fetcher.state == FETCHER_READY;
}

const struct standby_status *follower_status(const struct follower *f)
{
    return &f->status;
}

uint64_t follower_policies(const struct follower *f)
{
    return page_sender_policies(f->sender);
}
