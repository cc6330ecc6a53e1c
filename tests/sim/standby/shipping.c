/* shipping.c - the agent of a primary; see world.h.
 *
 * It runs the product's shipper.h, base_plan.h and lineage.h. The order of its
 * steps follows client/cli/archive/agent/primary.c. It never forks: a timeline
 * that cannot continue fails the trial for lack of progress. */
#include "client/agent/base_plan.h"
#include "client/agent/deposed.h"
#include "client/agent/shipper.h"
#include "proto/backup/backup.h"
#include "tests/sim/standby/world.h"

enum { BASE_MS = 6000, RETRY_MS = 100, RENEW_MS = 500 };

struct shipping {
    struct region *g;
    uint64_t agent;
    struct standby_status status;
    struct exchange control;
    struct exchange first_cut;
    struct exchange renewals[CLUSTER_GROUPS_MAX];
    uint64_t renew_at;

    struct shipper *shipper;
    struct lineage_timeline timeline;
    struct exchange requests[SHIPPER_REQUESTS_MAX];
    struct shipper_file uploads[ARCHIVE_UPLOADS_MAX];

    struct standby_base base; /* in progress if it has a plan */
    uint64_t base_at;
    struct exchange view;
    struct group_ids unpinned;
    struct slot_set pinned;
};

struct shipping *shipping_new(struct region *g, uint64_t agent)
{
    struct shipping *s = xcalloc(1, sizeof *s);

    s->g = g;
    s->agent = agent;
    return s;
}

/* ---- bases ---- */

static void drop_base(struct shipping *s)
{
    exchange_cancel(&s->view);
    buf_release(&s->base.items);
    s->base = (struct standby_base){0};
}

static void add_view(struct shipping *s)
{
    struct reader in = reader_of(s->view.value);
    struct backup_view v;
    bool overlaps;

    region_must(s->g,
                backup_view_decode(reader_bytes(&in, BACKUP_VIEW_BYTES), &v));
    overlaps = slot_set_overlaps(&s->pinned, &v.slots);
    for (unsigned i = 0; i < SLOT_SET_BYTES; i++)
        s->pinned.bits[i] |= v.slots.bits[i];
    buf_append(&s->base.items, in.at, reader_left(&in));
    if (overlaps ||
        (!--s->unpinned.n && slot_set_count(&s->pinned) < SLOT_COUNT))
        drop_base(s);
}

static void end_base(struct shipping *s)
{
    struct world *w = s->g->w;
    struct archive_status status;

    region_must(s->g, archive_status_decode(s->view.value, &status));
    s->base.plan.exact = base_plan_exact(&status);
    s->base.older = w->bases;
    w->bases = xmalloc(sizeof *w->bases);
    *w->bases = s->base;
    s->base = (struct standby_base){0};
    s->base_at = s->g->c->now + world_below(w, BASE_MS);
}

/* Asks for each group's view, and then for the status. */
static void ask_base(struct shipping *s)
{
    struct backup_request pin = {.what = BACKUP_PIN};
    struct buf value = {0};

    if (!s->base.plan.first) {
        s->base.timeline = s->timeline.name;
        s->base.plan = base_plan_begin(shipper_durable(s->shipper));
        s->unpinned = homes_groups(&s->g->t->homes);
        s->pinned = (struct slot_set){0};
    }
    s->base_at = s->g->c->now + world_below(s->g->w, RETRY_MS);
    if (!s->unpinned.n) {
        exchange_archive(&s->view, s->g,
                         (struct archive_request){.kind = ARCHIVE_STATUS});
        return;
    }
    pin.group = s->unpinned.v[s->unpinned.n - 1];
    backup_request_encode(&pin, &value);
    exchange_send(&s->view, s->g, pin.group, OP_BACKUP, buf_slice(&value));
    buf_release(&value);
}

static void take_base(struct shipping *s)
{
    if (exchange_done(&s->view, s->g)) {
        if (s->view.status != STATUS_OK ||
            s->g->map->role.epoch != s->status.role.epoch)
            drop_base(s);
        else if (s->unpinned.n)
            add_view(s);
        else
            end_base(s);
    } else if (!s->view.id && s->g->c->now >= s->base_at &&
               s->status.role.kind == CLUSTER_PRIMARY &&
               shipper_durable(s->shipper).sequence >
                   s->timeline.file.start.sequence) {
        ask_base(s);
    }
}

/* ---- timelines ---- */

static struct archive_marker own_marker(const struct shipping *s)
{
    struct archive_marker own = {.generation = s->status.role.generation};

    memcpy(own.cluster, s->status.cluster, ID_BYTES);
    return own;
}

static const struct lineage_timeline *own_timeline(const struct shipping *s)
{
    const struct archive_lineage *l = &s->g->w->lineage;
    const struct archive_marker own = own_marker(s);

    for (unsigned i = 0; i < l->count; i++)
        if (!archive_marker_compare(&l->timelines[i].file.primary, &own))
            return &l->timelines[i];
    return NULL;
}

static void add_timeline(struct shipping *s)
{
    struct world *w = s->g->w;
    struct archive_name name =
        archive_timeline_name(w->lineage.count + 1, (uint32_t)s->agent);
    struct archive_timeline file = {.primary = own_marker(s),
                                    .parent_cut = s->status.state.parent.cut};
    struct reader in = reader_of(s->first_cut.value);
    struct archive_label label = {0};
    struct buf bytes = {0};
    struct archive_cut cut;

    region_must(s->g, archive_cut_decode(&in, &cut));
    file.start = (struct archive_point){cut.sequence, cut.id, cut.time_ms};
    if (file.primary.generation &&
        !standby_same_cut(file.start, s->status.state.first_cut))
        return;
    memcpy(file.parent, s->status.state.parent.timeline, sizeof file.parent);
    memcpy(file.lineage, s->status.role.lineage, ID_BYTES);
    memcpy(label.cluster, file.lineage, ID_BYTES);
    archive_label_encode(&label, &bytes);
    bucket_put(&w->bucket, ARCHIVE_LABEL_NAME, buf_slice(&bytes));
    buf_clear(&bytes);
    archive_timeline_encode(&file, &bytes);
    bucket_put(&w->bucket, archive_name_in(name.text, "timeline").text,
               buf_slice(&bytes));
    buf_release(&bytes);
    lineage_add_timeline(&w->lineage, name.text, &file);
    cuts_add_timeline(s->g, own_timeline(s), cut.catalog);
}

static void start(struct shipping *s)
{
    const struct lineage_timeline *t = own_timeline(s);
    uint64_t first = s->status.role.generation
                         ? s->status.state.first_cut.sequence
                         : s->status.archive.last;
    const struct archive_log *log;

    if (!t) {
        if (first && !s->first_cut.id)
            exchange_archive(&s->first_cut, s->g,
                             (struct archive_request){.kind = ARCHIVE_CUTS,
                                                      .sequence = first - 1});
        return;
    }
    first = MAX_OF(s->status.archive.archived, t->file.start.sequence);
    log = &cuts_last(s->g->w, t->name.text, first)->state.log;
    s->timeline = *t;
    s->shipper = shipper_new(
        t->name.text,
        (struct archive_point){log->sequence, log->id, log->time_ms}, MS(40));
}

/* ---- control ---- */

static void depose(struct shipping *s)
{
    const struct archive_marker *last = &s->g->w->lineage.last;
    struct standby_request q = {.kind = STANDBY_DEPOSE,
                                .epoch = s->status.role.epoch,
                                .generation = last->generation};

    memcpy(q.cluster, last->cluster, ID_BYTES);
    /* Closing one group suffices, in case the meta group is not reached. */
    if (world_below(s->g->w, 4) == 0)
        exchange_standby(&s->control, s->g, &q);
    else
        exchange_archive(&s->control, s->g,
                         (struct archive_request){.kind = ARCHIVE_RENEW,
                                                  .group = s->g->map->owner[0],
                                                  .to = q.epoch + 1});
}

static void send_request(struct shipping *s, struct standby_request q)
{
    q.epoch = s->status.role.epoch;
    exchange_standby(&s->control, s->g, &q);
}

static void claim(struct shipping *s)
{
    const struct archive_marker m =
        lineage_claim(&s->g->w->lineage, own_marker(s));

    bucket_put_marker(s->g->w, archive_marker_name(&m));
    send_request(s, (struct standby_request){.kind = STANDBY_CLAIM,
                                             .generation = m.generation});
}

/* Follows client/cli/archive/agent/successor.c. */
static void watch_successor(struct shipping *s)
{
    struct world *w = s->g->w;
    const struct archive_marker own = own_marker(s);
    struct deposed_step step = deposed_next(&s->status, &w->lineage, false);
    struct standby_request seen = {.kind = STANDBY_OBSERVE, .can_write = true};

    if (lineage_deposes(&w->lineage, &own)) {
        seen.generation = w->lineage.last.generation;
        memcpy(seen.cluster, w->lineage.last.cluster, ID_BYTES);
        seen.alive_ms = cuts_head(w)->state.log.time_ms;
        seen.position.version = deposed_rival_version(
            cuts_head(w)->state.log.version, seen.alive_ms);
    }
    if (step.marker.generation)
        bucket_put_marker(w, archive_marker_name(&step.marker));
    if (step.request.position.cut.id)
        memcpy(step.request.position.timeline, own_timeline(s)->name.text,
               STANDBY_TIMELINE_BYTES);
    send_request(s, step.request.kind ? step.request : seen);
}

static void report(struct shipping *s)
{
    struct archive_request q = {.kind = ARCHIVE_REPORT, .agent = s->agent};

    if (s->shipper) {
        q.sequence = shipper_durable(s->shipper).sequence;
        q.id = shipper_durable(s->shipper).id;
    }
    exchange_archive(&s->control, s->g, q);
}

/* Call right after reading the markers. Each reply has a group's clock. */
static void renew_fence(struct shipping *s)
{
    const struct group_ids groups = homes_groups(&s->g->t->homes);

    if (!(s->status.archive.fence_ms || s->status.unchecked) ||
        s->g->c->now < s->renew_at)
        return;
    s->renew_at = s->g->c->now + RENEW_MS;
    for (unsigned i = 0; i < groups.n; i++) {
        struct exchange *x = &s->renewals[groups.v[i]];
        exchange_archive(x, s->g,
                         (struct archive_request){
                             .kind = ARCHIVE_RENEW, .group = groups.v[i],
                             .from = x->status ? 0 : x->argument});
    }
}

void shipping_control(struct shipping *s, const struct standby_status *status)
{
    struct world *w = s->g->w;
    struct archive_marker own;

    if (status->role.generation != s->status.role.generation)
        shipping_reset(s);
    s->status = *status;
    own = own_marker(s);
    if (s->g->c->now < s->g->offline_until)
        return;
    if (lineage_deposes(&w->lineage, &own) &&
        status->role.kind != CLUSTER_DEPOSED) {
        depose(s);
        return;
    }
    if (status->state.unmarked) {
        claim(s);
        return;
    }
    if (own.generation)
        bucket_put_marker(w, archive_marker_name(&own));
    if (status->role.kind == CLUSTER_DEPOSED)
        watch_successor(s);
    else
        renew_fence(s);
    if (status->role.kind == CLUSTER_PRIMARY && !status->has_standby)
        send_request(s, (struct standby_request){.kind = STANDBY_SET_PRESENCE,
                                                 .has_standby = true});
    /* A promoted cluster must inherit the fence. */
    if (status->role.kind == CLUSTER_PRIMARY &&
        status->archive.interval_ms != w->interval_ms)
        exchange_archive(&s->control, s->g,
                         (struct archive_request){
                             .kind = ARCHIVE_START,
                             .interval_ms = w->interval_ms,
                             .fence_ms = own.generation ? 0 : w->fence_ms});
    if (!s->shipper && status->archive.agent == s->agent)
        start(s);
    report(s);
}

static void upload(struct shipping *s, struct shipper_file *file)
{
    bucket_put(&s->g->w->bucket, file->name.text, buf_slice(&file->bytes));
    buf_release(&file->bytes);
    shipper_stored(s->shipper, file->ticket);
    cuts_extend(s->g, s->timeline.name.text);
}

void shipping_tick(struct shipping *s)
{
    const instant now = {s->g->c->now};
    struct archive_request request;
    struct shipper_file file;
    unsigned ticket;

    if (now.ms < s->g->offline_until)
        return;
    if (exchange_done(&s->first_cut, s->g) && !s->first_cut.status &&
        s->first_cut.value.size && !own_timeline(s))
        add_timeline(s);
    if (!s->shipper)
        return;
    for (unsigned i = 0; i < SHIPPER_REQUESTS_MAX; i++)
        if (s->requests[i].id && exchange_done(&s->requests[i], s->g))
            shipper_reply(s->shipper, now, i, s->requests[i].status,
                          s->requests[i].value);
    while (shipper_next_file(s->shipper, &file))
        s->uploads[file.ticket] = file;
    for (unsigned i = 0; i < ARCHIVE_UPLOADS_MAX; i++)
        if (s->uploads[i].bytes.size && !world_below(s->g->w, 6))
            upload(s, &s->uploads[i]);
    while (shipper_next_request(s->shipper, now, &request, &ticket))
        exchange_archive(&s->requests[ticket], s->g, request);
    take_base(s);
    if (shipper_broken(s->shipper)) {
        cluster_say(s->g->c, "shipper: %s", shipper_broken(s->shipper));
        shipping_reset(s);
    }
}

void shipping_reset(struct shipping *s)
{
    shipper_free(s->shipper);
    s->shipper = NULL;
    drop_base(s);
    exchange_cancel(&s->control);
    exchange_cancel(&s->first_cut);
    for (unsigned i = 0; i < CLUSTER_GROUPS_MAX; i++)
        exchange_cancel(&s->renewals[i]);
    for (unsigned i = 0; i < SHIPPER_REQUESTS_MAX; i++)
        exchange_cancel(&s->requests[i]);
    for (unsigned i = 0; i < ARCHIVE_UPLOADS_MAX; i++)
        buf_release(&s->uploads[i].bytes);
}
