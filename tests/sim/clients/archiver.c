/* archiver.c - see archiver.h. */
#include "tests/sim/clients/archiver.h"

#include <inttypes.h>

#include "client/agent/base_plan.h"
#include "client/agent/shipper.h"
#include "proto/backup/backup.h"

enum {
    AGENTS = 2,
    TICK_MS = 5,
    CALL_MS = 1000,
    CONTROL_MS = 150,
    BASE_MS = 6000,    /* between bases, at most */
    TROUBLE_MS = 4000, /* between an agent's crashes and pauses, on average */
    CALM_INTERVAL_MS = 700, /* lets all replicas become equal between cuts */
    CALL_CONTROL = SHIPPER_REQUESTS_MAX,
    CALL_BASE,
    CALL_INTERVAL,
    CALLS,
};

enum step { STEP_STATUS, STEP_START, STEP_STOP, STEP_LEASE, STEP_RESUME,
            STEP_FORK, STEP_SHIP };

struct pending_call {
    uint64_t id, deadline; /* id 0: none */
    uint32_t group;
};

struct sim_agent {
    struct archiver *of;
    unsigned number;
    uint64_t paused_until, control_at, base_at;
    struct pending_call calls[CALLS];
    enum step step;
    struct archive_status status;
    uint64_t dead_end_id;
    uint64_t interval_ms; /* as last set; 0: unknown */

    struct sim_timeline *timeline;
    struct shipper *shipper;
    struct buf uploads[ARCHIVE_UPLOADS_MAX];

    /* The base in progress, if any. */
    struct sim_base *base;
    struct group_ids unpinned;
    struct slot_set pinned;
};

static uint64_t below(const struct sim_agent *a, uint64_t n)
{
    return rng_below(&a->of->rng, n);
}

static struct cluster *world(const struct sim_agent *a)
{
    return a->of->rows->c;
}

static void must(const struct sim_agent *a, enum status st)
{
    if (st != STATUS_OK)
        cluster_fail(world(a), "agent: cannot decode: %s", status_name(st));
}

/* ---- requests ---- */

static void send(struct sim_agent *a, unsigned call, uint32_t group, enum op op,
                 struct buf *value)
{
    struct cluster *c = world(a);
    struct sim_node *n = cluster_node(c, a->of->leaders[group]);
    uint64_t id = ++a->of->requests;
    struct request q = {
        .from = {.conn = id << 32 | (AGENT_PLACE + a->number), .id = call + 1},
        .operation = {.op = op, .key = slice_str("-"),
                      .value = buf_slice(value)}};

    if (!n || !below(a, 8))
        n = &c->nodes[below(a, c->o.nodes)];
    a->calls[call] = (struct pending_call){id, c->now, group};
    if (n->up && n->map && n->paused_until <= c->now) {
        a->calls[call].deadline += CALL_MS;
        q.deadline = instant_add(cluster_clock(c, n), MS(CALL_MS));
        loop_request(c, &n->loops[id % n->n_loops], &q);
    }
    buf_release(value);
}

static void ask(struct sim_agent *a, unsigned call, struct archive_request q)
{
    struct buf value = {0};

    archive_request_encode(&q, &value);
    send(a, call, q.group, OP_ARCHIVE, &value);
}

/* ---- bases ---- */

static void free_base(struct sim_base *b)
{
    if (!b)
        return;
    buf_release(&b->backup.items);
    buf_release(&b->catalog);
    free(b);
}

static void drop_base(struct sim_agent *a)
{
    free_base(a->base);
    a->base = NULL;
}

/* Asks for the catalog, then for each group's view, and then for the status. */
static void ask_base(struct sim_agent *a)
{
    uint64_t shipped = shipper_durable(a->shipper).sequence;
    struct backup_request pin = {.what = BACKUP_PIN};
    struct buf value = {0};

    if (shipped == a->timeline->start.sequence)
        return;
    if (!a->base) {
        ask(a, CALL_BASE, (struct archive_request){.kind = ARCHIVE_CUTS,
                                                   .sequence = shipped - 1});
    } else if (a->unpinned.n) {
        pin.group = a->unpinned.v[a->unpinned.n - 1];
        backup_request_encode(&pin, &value);
        send(a, CALL_BASE, pin.group, OP_BACKUP, &value);
    } else {
        ask(a, CALL_BASE, (struct archive_request){.kind = ARCHIVE_STATUS});
    }
}

static void begin_base(struct sim_agent *a, struct slice cuts)
{
    struct reader in = reader_of(cuts);
    struct archive_cut cut;

    must(a, archive_cut_decode(&in, &cut));
    a->base = xcalloc(1, sizeof *a->base);
    a->base->timeline = a->timeline;
    a->base->plan = base_plan_begin(
        (struct archive_point){cut.sequence, cut.id, cut.time_ms});
    buf_append(&a->base->catalog, cut.catalog.data, cut.catalog.size);
    a->unpinned = homes_groups(a->of->rows->homes);
    a->pinned = (struct slot_set){0};
}

static void add_view(struct sim_agent *a, struct slice bytes)
{
    struct reader in = reader_of(bytes);
    struct backup_view v;
    bool overlaps;

    must(a, backup_view_decode(reader_bytes(&in, BACKUP_VIEW_BYTES), &v));
    overlaps = slot_set_overlaps(&a->pinned, &v.slots);
    for (unsigned i = 0; i < SLOT_SET_BYTES; i++)
        a->pinned.bits[i] |= v.slots.bits[i];
    buf_append(&a->base->backup.items, in.at, reader_left(&in));
    if (overlaps ||
        (!--a->unpinned.n && slot_set_count(&a->pinned) < SLOT_COUNT))
        drop_base(a);
    else if (!below(a, 4))
        a->base_at = world(a)->now + below(a, CALL_MS);
}

static void end_base(struct sim_agent *a, struct slice bytes)
{
    struct archive_status status;

    must(a, archive_status_decode(bytes, &status));
    a->base->plan.exact = base_plan_exact(&status);
    a->base->older = a->of->base;
    a->of->base = a->base;
    a->base = NULL;
    a->base_at = world(a)->now + below(a, BASE_MS);
}

static void on_base(struct sim_agent *a, enum status st, struct slice value)
{
    if (st != STATUS_OK) {
        a->base_at = world(a)->now + below(a, CONTROL_MS);
        if (!below(a, 20))
            drop_base(a);
    } else if (!a->base) {
        begin_base(a, value);
    } else if (a->unpinned.n) {
        add_view(a, value);
    } else {
        end_base(a, value);
    }
}

/* ---- shipping ---- */

static void reset(struct sim_agent *a)
{
    shipper_free(a->shipper);
    a->shipper = NULL;
    drop_base(a);
    for (unsigned i = 0; i < ARCHIVE_UPLOADS_MAX; i++)
        buf_release(&a->uploads[i]);
    memset(a->calls, 0, sizeof a->calls);
    a->interval_ms = 0;
    a->step = STEP_STATUS;
}

/* ISA-L does not always compress equal input to equal bytes. */
static bool same_contents(const struct sim_agent *a, struct slice one,
                          struct slice other)
{
    struct buf catalog = {0}, all[2] = {{0}};
    struct archive_log log;
    bool same;

    for (unsigned i = 0; i < 2; i++) {
        must(a, archive_log_decode(i ? other : one, &log, &catalog, &all[i]));
        buf_append(&all[i], catalog.data, catalog.size);
        buf_append(&all[i], &log, sizeof log);
    }
    same = slice_equal(buf_slice(&all[0]), buf_slice(&all[1]));
    buf_release(&all[0]);
    buf_release(&all[1]);
    buf_release(&catalog);
    return same;
}

static void store(struct sim_agent *a, struct slice file)
{
    struct sim_timeline *t = a->timeline;
    struct archive_log log;
    size_t at;

    must(a, archive_log_decode_header(file, &log));
    at = log.sequence - t->start.sequence - 1;
    while (t->n_files <= at + 1) { /* the last one stays empty */
        t->files = xrealloc(t->files, (t->n_files + 1) * sizeof *t->files);
        t->files[t->n_files++] = (struct buf){0};
    }
    if (!t->files[at].size)
        buf_append(&t->files[at], file.data, file.size);
    else if (!same_contents(a, buf_slice(&t->files[at]), file))
        cluster_fail(world(a), "two versions of log file %" PRIu64,
                     log.sequence);
    while ((file = archiver_file(t, t->complete.sequence + 1)).size) {
        must(a, archive_log_decode_header(file, &log));
        if (log.previous_id != t->complete.id)
            cluster_fail(world(a), "log file %" PRIu64 " breaks the chain",
                         log.sequence);
        t->complete = (struct archive_point){log.sequence, log.id, log.time_ms};
    }
}

static void ship(struct sim_agent *a)
{
    struct cluster *c = world(a);
    struct archive_request request;
    struct shipper_file file;
    unsigned ticket, pending = 0;

    while (shipper_next_file(a->shipper, &file))
        a->uploads[file.ticket] = file.bytes;
    for (unsigned i = 0; i < ARCHIVE_UPLOADS_MAX; i++) {
        if (a->uploads[i].size && !below(a, c->o.seed % 5 ? 2 : 40)) {
            store(a, buf_slice(&a->uploads[i]));
            buf_release(&a->uploads[i]);
            shipper_stored(a->shipper, i);
        }
        pending += a->uploads[i].size != 0;
    }
    while (shipper_next_request(a->shipper, (instant){c->now}, &request,
                                &ticket)) {
        if (!below(a, 3))
            request.bytes = 1u << below(a, 12);
        ask(a, ticket, request);
    }
    if (!a->calls[CALL_BASE].id && c->now >= a->base_at)
        ask_base(a);
    if (shipper_broken(a->shipper) && !pending) {
        cluster_say(c, "agent %u: %s", a->number, shipper_broken(a->shipper));
        a->dead_end_id = shipper_durable(a->shipper).id;
        reset(a);
    }
}

/* ---- the lease and timelines ---- */

static void ask_control(struct sim_agent *a)
{
    static const enum archive_kind kinds[] = {
        [STEP_STATUS] = ARCHIVE_STATUS, [STEP_START] = ARCHIVE_START,
        [STEP_STOP] = ARCHIVE_STOP,     [STEP_LEASE] = ARCHIVE_REPORT,
        [STEP_RESUME] = ARCHIVE_CUTS,   [STEP_FORK] = ARCHIVE_CUTS,
        [STEP_SHIP] = ARCHIVE_REPORT};
    struct archive_request q = {.kind = kinds[a->step], .agent = a->number + 1,
                                .interval_ms = CALM_INTERVAL_MS};

    if (a->step == STEP_RESUME) {
        q.sequence = MAX_OF(a->status.archived, a->timeline->start.sequence);
        q.sequence = MIN_OF(q.sequence, a->timeline->complete.sequence) - 1;
    } else if (a->step == STEP_FORK) {
        q.sequence = a->status.last - 1;
    } else if (a->step == STEP_SHIP) {
        q.sequence = shipper_durable(a->shipper).sequence;
        q.id = shipper_durable(a->shipper).id;
    }
    a->control_at = world(a)->now + below(a, CONTROL_MS);
    if (a->shipper && !a->of->rows->running)
        a->control_at += CALM_INTERVAL_MS;
    ask(a, CALL_CONTROL, q);
}

static void set_interval(struct sim_agent *a)
{
    uint64_t ms = a->of->rows->running ? a->of->interval_ms : CALM_INTERVAL_MS;

    if (!a->shipper || a->interval_ms == ms || a->calls[CALL_INTERVAL].id)
        return;
    a->interval_ms = ms;
    ask(a, CALL_INTERVAL,
        (struct archive_request){.kind = ARCHIVE_START, .interval_ms = ms});
}

static void add_timeline(struct sim_agent *a, struct archive_point start)
{
    struct archiver *x = a->of;

    if (a->timeline && !x->may_fork)
        cluster_fail(world(a), "a timeline ends after cut %" PRIu64 " without "
                     "a stop or a trim", a->timeline->complete.sequence);
    cluster_say(world(a), "agent %u: new timeline after cut %" PRIu64,
                a->number, start.sequence);
    a->timeline = xmalloc(sizeof *a->timeline);
    *a->timeline = (struct sim_timeline){.older = x->timeline, .start = start,
                                         .complete = start};
    x->timeline = a->timeline;
    a->dead_end_id = a->base_at = 0;
}

static void start_shipping(struct sim_agent *a, struct slice cuts)
{
    struct reader in = reader_of(cuts);
    struct archive_point start;
    struct archive_cut cut;

    must(a, archive_cut_decode(&in, &cut));
    start = (struct archive_point){cut.sequence, cut.id, cut.time_ms};
    if (a->step == STEP_FORK) {
        add_timeline(a, start);
    } else if (cut.id == a->dead_end_id) {
        a->step = STEP_FORK;
        return;
    }
    a->shipper = shipper_new("timeline", start, MS(below(a, 2) ? 10 : 100));
    a->step = STEP_SHIP;
}

static void on_control(struct sim_agent *a, enum status st, struct slice value)
{
    const struct archive_status *s = &a->status;

    if (a->step == STEP_SHIP) {
        if (st == STATUS_NOT_MET || st == STATUS_NOT_FOUND)
            reset(a);
    } else if (a->step == STEP_RESUME && st == STATUS_COMPACTED) {
        a->step = STEP_FORK;
    } else if (st != STATUS_OK || a->step == STEP_START ||
               a->step == STEP_STOP) {
        a->step = STEP_STATUS;
    } else if (a->step == STEP_STATUS) {
        must(a, archive_status_decode(value, &a->status));
        if (!s->interval_ms)
            a->step = STEP_START;
        else if (s->agent && s->agent != a->number + 1)
            a->control_at += CALL_MS;
        else if (s->first <= s->last)
            a->step = STEP_LEASE;
    } else if (a->step == STEP_LEASE) {
        a->timeline = a->of->timeline;
        a->step = a->timeline ? STEP_RESUME : STEP_FORK;
    } else {
        start_shipping(a, value);
    }
}

/* ---- events ---- */

static bool is_removed(const struct sim_agent *a, uint32_t group)
{
    const struct group_ids groups = homes_groups(a->of->rows->homes);

    for (unsigned i = 0; i < groups.n; i++)
        if (groups.v[i] == group)
            return false;
    return group != 0;
}

static void finish(struct sim_agent *a, unsigned call, enum status st,
                   struct slice value)
{
    a->calls[call].id = 0;
    if (call == CALL_CONTROL)
        on_control(a, st, value);
    else if (call == CALL_INTERVAL)
        a->interval_ms *= st == STATUS_OK;
    else if (call == CALL_BASE)
        on_base(a, st, value);
    else if (st != STATUS_OK && is_removed(a, a->calls[call].group))
        shipper_group_removed(a->shipper, call);
    else
        shipper_reply(a->shipper, (instant){world(a)->now}, call, st, value);
}

bool archiver_replied(struct archiver *x, const struct effect *e)
{
    uint32_t number = (uint32_t)e->reply.to.conn - AGENT_PLACE;
    unsigned call = (unsigned)e->reply.to.id - 1;
    const struct reply *r = &e->reply.reply;

    if (number >= AGENTS)
        return false;
    if (r->hint_node && r->hint_group < CLUSTER_GROUPS_MAX)
        x->leaders[r->hint_group] = r->hint_node;
    if (x->agents[number].calls[call].id == e->reply.to.conn >> 32)
        finish(&x->agents[number], call, r->status, r->value);
    return true;
}

/* Crashes or pauses the agent, or stops archiving. */
static void disturb(struct sim_agent *a)
{
    uint64_t pause_ms = below(a, below(a, 16) ? CALL_MS : 2 * ARCHIVE_LEASE_MS);

    if (a->of->restarts && !below(a, 3)) {
        reset(a);
        a->step = STEP_STOP;
        ask_control(a);
        pause_ms = below(a, BASE_MS);
        a->of->agents[!a->number].paused_until = world(a)->now + pause_ms;
    } else if (below(a, 2)) {
        reset(a);
        a->dead_end_id = 0;
    }
    a->paused_until = world(a)->now + pause_ms;
}

static void tick(struct cluster *c, struct sim_loop *none UNUSED, void *arg,
                 bool dropped)
{
    struct sim_agent *a = arg;

    if (dropped)
        return;
    cluster_later(c, NULL, TICK_MS, tick, a);
    if (a->of->absent)
        reset(a);
    if (a->of->absent || c->now < a->paused_until)
        return;
    for (unsigned i = 0; i < CALLS; i++) {
        if (a->calls[i].id && c->now > a->calls[i].deadline) {
            a->of->leaders[a->calls[i].group] = 0;
            finish(a, i, STATUS_TIMEOUT, slice_str(""));
        }
    }
    if (!a->calls[CALL_CONTROL].id && c->now >= a->control_at) {
        set_interval(a);
        ask_control(a);
    }
    if (!a->shipper)
        return;
    ship(a);
    if (a->of->rows->running && !below(a, TROUBLE_MS / TICK_MS))
        disturb(a);
}

void archiver_start(struct archiver *x, struct rows *rows)
{
    x->rows = rows;
    rng_init(&x->rng, rows->c->o.seed * 4096 + AGENT_PLACE);
    x->agents = xcalloc(AGENTS, sizeof *x->agents);
    for (unsigned i = 0; i < AGENTS; i++) {
        struct sim_agent *a = &x->agents[i];
        *a = (struct sim_agent){.of = x, .number = i};
        cluster_later(rows->c, NULL, below(a, TROUBLE_MS / 2), tick, a);
    }
}

void archiver_release(struct archiver *x)
{
    for (unsigned i = 0; i < AGENTS; i++)
        reset(&x->agents[i]);
    free(x->agents);
    for (struct sim_base *b; (b = x->base); free_base(b))
        x->base = b->older;
    for (struct sim_timeline *t; (t = x->timeline); free(t)) {
        x->timeline = t->older;
        for (size_t i = 0; i < t->n_files; i++)
            buf_release(&t->files[i]);
        free(t->files);
    }
}
