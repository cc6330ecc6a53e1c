/* backup_create.c - see backup_create.h.
 *
 * The client's callbacks drive the backup: each reply, and a tick every 10 ms,
 * calls step(). */
#include "client/cli/backup/backup_create.h"

#include <sched.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "client/cli/backup/backup_proof.h"
#include "client/cli/backup/backup_session.h"
#include "client/cli/backup/page_size.h"
#include "client/cli/progress.h"
#include "client/session.h"
#include "client/stream/flow.h"
#include "proto/backup/backup.h"
#include "proto/backup/copy_item.h"
#include "proto/codec/codec.h"
#include "proto/slot.h"

enum {
    ACTIVE_MAX = 4,       /* groups that are read at a time */
    KEEP_MS = 15000,      /* keepalive interval of an idle view */
    AGAIN_MS = 100,       /* delay before views are pinned again */
    AGAIN_MAX = 200,
    /* If writes were paused for too long, wait this many times as long before
     * the next attempt. */
    REST_FACTOR = 4,
    ASK_MS = 60000,       /* request timeout; allows for an election */
    DROP_VIEWS_MS = 1000,
    SLICE_NS = 100000000, /* the longest that the kernel grants */
};

enum state {
    NO_VIEW,
    PINNED,   /* `view` is valid */
    RELEASED, /* pinned; writes resumed once all groups had a view */
    READING,
    WRITTEN,
};

struct backup_job;

struct source {
    struct backup_job *of;
    struct backup_writer file;
    struct backup_view view;
    enum state state;
    uint16_t slot;      /* a slot of the group, for routing */
    uint64_t asked;     /* ID of the outstanding request, or 0 */
    enum backup_what what;
    bool stale;         /* that request belongs to an abandoned attempt */
    bool reached;       /* the leader has replied in this attempt */
    uint64_t hold;      /* ID of the write pause to end; 0: none */
    /* The group was sent this backup's ID (backup_proof.h); `known` is set. */
    bool marked;
    instant requested_at;       /* time of the last request */
    uint64_t known;     /* the base backup has all versions up to this one */
    struct buf at;      /* read position in the view */
};

struct backup_job {
    struct flow flow;
    struct backup_create *t;
    struct coat_session *session, *marks;
    struct coat_client *client;
    struct source *sources;
    unsigned n;
    uint64_t epoch;     /* map epoch of `sources` */
    bool all;           /* the views cover all slots; reading may start */
    bool fresh;         /* a view has not been passed to on_views() yet */
    bool announced;     /* on_views() was called since the last full restart */
    uint64_t hold;      /* ID of this attempt to pause all writes */
    instant held_at;    /* when the pause was requested */
    instant failing_since; /* first failure to pause all groups, or 0 */
    instant not_before; /* for rate limiting and backoff */
    struct progress progress;
    struct page_size page;
    int code;           /* exit code */
    bool over;
};

static void step(struct backup_job *x);

/* ---- requests ---- */

static void fail(struct backup_job *x, enum coat_status status,
                 const char *detail, const struct source *s)
{
    char what[64] = "backup";

    if (x->over)
        return;
    if (s)
        snprintf(what, sizeof what, "backup: group %u", s->file.row.group);
    if (status == COAT_BUSY && s && s->state == NO_VIEW)
        detail = "other backups of this group are running, or failed less than "
                 "a minute ago";
    if (status == COAT_READONLY)
        detail = "take backups of the primary";
    x->code = cli_fail(x->t->cli, what, status, detail);
    x->over = true;
}

static void fail_file(struct backup_job *x)
{
    if (!x->over)
        x->code = cli_error(x->t->cli, EXIT_REFUSED, "backup: %s",
                            x->t->dir->why);
    x->over = true;
}

static void on_answer(const struct coat_reply *reply, void *user);

static void ask(struct source *s, enum backup_what what)
{
    struct backup_job *x = s->of;
    bool holds = what == BACKUP_HOLD || what == BACKUP_RELEASE;
    const struct backup_request a = {
        .what = what, .group = s->file.row.group,
        .view = holds ? s->hold : s->view.id,
        .known = holds ? s->view.version : s->known,
        .at = buf_slice(&s->at), .bytes = page_size_of(&x->page, x->t->rate)};
    struct buf value = {0}, payload = {0};
    struct operate_request m = {
        .operation = {.op = OP_BACKUP, .key = slice_str("-")}};
    enum status rv;

    backup_request_encode(&a, &value);
    m.operation.value = buf_slice(&value);
    operate_request_encode(&m, &payload);
    s->what = what;
    s->requested_at = engine_now(x->client);
    rv = flow_submit(x->client, REQUEST_OPERATE, s->file.row.group, s->slot,
                     CONSISTENCY_LINEARIZABLE, buf_slice(&payload), ASK_MS, 0,
                     on_answer, s, &s->asked);
    if (rv == STATUS_OK && what == BACKUP_RELEASE)
        s->hold = 0;
    if (rv != STATUS_OK && rv != STATUS_BUSY) /* the next tick retries BUSY */
        fail(x, (enum coat_status)rv, "", s);
    buf_release(&value);
    buf_release(&payload);
}

/* ---- restarts ---- */

static void send_and_forget(struct source *s, enum backup_what what)
{
    ask(s, what);
    flow_forget(s->of->client, s->asked);
    s->asked = 0;
}

/* Frees the group's read view, and resumes its writes if they are paused. */
static void drop_view(struct source *s)
{
    if (s->hold) {
        s->view.version = 0; /* 0 keeps cross-group transactions paused */
        send_and_forget(s, BACKUP_RELEASE);
    }
    send_and_forget(s, BACKUP_DROP);
}

/* Restarts one group's backup. A view already requested is awaited and dropped,
 * because a group allows few views and keeps an unused one for a minute. */
static void forget(struct source *s)
{
    s->stale = s->asked && s->state == NO_VIEW;
    if (s->state == WRITTEN || s->state == READING)
        s->of->t->keys -= s->file.row.keys;
    if (!s->stale) {
        flow_forget(s->of->client, s->asked);
        s->asked = 0;
    }
    if (s->state != NO_VIEW && s->state != WRITTEN)
        drop_view(s);
    s->state = NO_VIEW;
    s->reached = false;
    buf_clear(&s->at);
}

/* Counts a restart of `s`, or of all groups if `s` is NULL. */
static void count_restart(struct backup_job *x, const struct source *s,
                          const char *why)
{
    if (++x->t->again > AGAIN_MAX)
        fail(x, COAT_UNAVAILABLE, why, s);
    x->not_before = instant_add(engine_now(x->client), MS(AGAIN_MS));
}

static void forget_all(struct backup_job *x)
{
    x->all = x->announced = false;
    x->hold++;
    map_fetch_want(x->client);
    for (unsigned i = 0; i < x->n; i++)
        forget(&x->sources[i]);
}

static void restart_all(struct backup_job *x, const char *why)
{
    forget_all(x);
    count_restart(x, NULL, why);
}

/* Schedules a retry after the groups could not be paused together. A refused
 * pause (HOLD) conflicted with a transaction, which usually ends in ms. A
 * refused RELEASE means that the pause was too long, so back off further. */
static void barrier_failed(struct backup_job *x, enum backup_what refused)
{
    static const char why[] =
        "the groups could not all be paused at the same time, so no backup was "
        "made; --no-consistent makes one that may hold half of a transaction";
    instant now = engine_now(x->client);
    uint64_t held_ms = MIN_OF(instant_since(now, x->held_at).ms,
                              (uint64_t)BACKUP_HOLD_MS);
    uint64_t failing_ms, rest_ms;

    forget_all(x);
    if (!x->failing_since.ms)
        x->failing_since = now;
    failing_ms = instant_since(now, x->failing_since).ms;
    rest_ms = MIN_OF(1 + failing_ms / 2, (uint64_t)AGAIN_MS);
    if (refused == BACKUP_RELEASE)
        rest_ms += REST_FACTOR * held_ms;
    if (failing_ms < x->t->barrier_timeout.ms)
        x->not_before = instant_add(now, MS(rest_ms));
    else
        fail(x, COAT_UNAVAILABLE, why, NULL);
}

/* Handles the loss of a group's read view through a leader change or expiry. */
static void lost(struct source *s)
{
    struct backup_job *x = s->of;

    if (x->t->consistent || !x->all) {
        restart_all(x, "leaders keep changing");
        return;
    }
    forget(s);
    count_restart(x, s, "its leader keeps changing");
}

/* ---- replies ---- */

static void take_view(struct source *s, struct slice bytes)
{
    struct backup_job *x = s->of;
    struct backup_view v;

    if (backup_view_decode(bytes, &v) != STATUS_OK) {
        fail(x, COAT_BAD_MESSAGE, "unreadable reply", s);
        return;
    }
    if (x->all && memcmp(&v.slots, &s->file.row.slots, sizeof v.slots) != 0) {
        s->view = v;
        s->state = PINNED;
        restart_all(x, "slots keep moving");
        return;
    }
    s->view = v;
    s->state = PINNED;
    x->fresh = true;
    s->marked = false;
    s->file.row.version = v.version;
    s->file.row.clock = v.clock;
    s->file.row.slots = v.slots;
}

static void note_keyspace(struct backup_create *t, const struct copy_item *i)
{
    uint32_t id = backup_keyspace_of(i);
    uint32_t *last = keyspace_is_together(id) ? &t->last_together
                                              : &t->last_keyspace;

    *last = MAX_OF(*last, id);
}

/* Counts the user keys in a page, and trims a trailing position marker
 * (COPY_HERE) from `items`. Sets `at` to the position after the page. */
static bool scan_page(struct backup_create *t, struct slice *items,
                      unsigned *keys, struct buf *at)
{
    struct reader r = reader_of(*items);
    const uint8_t *end = items->data;
    struct copy_item i = {0};

    *keys = 0;
    while (reader_left(&r)) {
        if (copy_item_read(&r, &i) != STATUS_OK)
            return false;
        *keys += copy_item_is_counted(&i);
        if (i.kind == COPY_HERE)
            continue;
        end = r.at;
        note_keyspace(t, &i);
    }
    if (i.key.size)
        copy_position_after(&i, at);
    items->size = (size_t)(end - items->data);
    return true;
}

static void take_page(struct source *s, struct slice bytes)
{
    struct backup_job *x = s->of;
    struct slice items;
    unsigned flags, keys;

    if (backup_page_decode(bytes, &flags, &items) != STATUS_OK ||
        !scan_page(x->t, &items, &keys, &s->at)) {
        fail(x, COAT_BAD_MESSAGE, "unreadable page", s);
        return;
    }
    if (x->t->rate) {
        if (instant_reached(engine_now(x->client), x->not_before))
            x->not_before = engine_now(x->client);
        x->not_before = instant_add(x->not_before,
                                    MS(bytes.size * 1000 / x->t->rate));
    }
    x->t->keys += keys;
    if (!backup_writer_add(&s->file, items, keys)) {
        fail_file(x);
        return;
    }
    if (!(flags & BACKUP_PAGE_END))
        return;
    if (!backup_writer_end(&s->file)) {
        fail_file(x);
        return;
    }
    drop_view(s);
    s->state = WRITTEN;
}

static void on_answer(const struct coat_reply *reply, void *user)
{
    struct source *s = user;
    struct backup_job *x = s->of;
    struct slice value = slice_of(reply->value.data, reply->value.size);

    s->asked = 0;
    if (x->over && s->state != NO_VIEW)
        return;
    if (s->stale || x->over) {
        s->stale = false;
        if (!reply->status && backup_view_decode(value, &s->view) == STATUS_OK)
            drop_view(s);
        return;
    }
    if (s->what == BACKUP_PAGE && x->client->pacer.active)
        page_size_adapt(&x->page,
                        instant_since(engine_now(x->client), s->requested_at));
    if (reply->status == COAT_NOT_FOUND)
        lost(s);
    else if (reply->status == COAT_INVALID) /* the group was removed */
        restart_all(x, "groups keep being added or removed");
    else if (reply->status == COAT_NOT_MET)
        barrier_failed(x, s->what);
    else if (reply->status)
        fail(x, reply->status, reply->detail, s);
    else if (s->what == BACKUP_PIN || s->what == BACKUP_HOLD)
        take_view(s, value);
    else if (s->what == BACKUP_RELEASE)
        s->state = RELEASED;
    else if (s->what == BACKUP_DROP)
        s->reached = true;
    else if (s->what == BACKUP_PAGE)
        take_page(s, value);
    step(x);
}

/* ---- scheduling ---- */

/* Returns true if each slot is in exactly one of the groups' read views. */
static bool is_covered(const struct backup_job *x)
{
    struct slot_set all = {0};

    for (unsigned i = 0; i < x->n; i++) {
        const struct slot_set *one = &x->sources[i].view.slots;
        if (slot_set_overlaps(&all, one))
            return false;
        for (unsigned k = 0; k < SLOT_SET_BYTES; k++)
            all.bits[k] |= one->bits[k];
    }
    return slot_set_count(&all) == SLOT_COUNT;
}

static unsigned count_in(const struct backup_job *x, enum state state)
{
    unsigned n = 0;

    for (unsigned i = 0; i < x->n; i++)
        n += x->sources[i].state == state;
    return n;
}

static void release_sources(struct backup_job *x)
{
    for (unsigned i = 0; i < x->n; i++) {
        backup_writer_release(&x->sources[i].file);
        buf_release(&x->sources[i].at);
    }
    free(x->sources);
    x->sources = NULL;
    x->n = 0;
}

/* Rebuilds the sources from the current map, skipping groups without slots.
 * Returns false if an outstanding request prevents that. */
static bool find_sources(struct backup_job *x)
{
    const struct cluster_map *map = x->client->routes.map;

    if (x->epoch == map->epoch)
        return true;
    for (unsigned i = 0; i < x->n; i++)
        if (x->sources[i].asked)
            return false;
    release_sources(x);
    x->epoch = map->epoch;
    x->sources = xcalloc(map->n_groups, sizeof *x->sources);
    for (unsigned i = 0; i < map->n_groups; i++) {
        int slot = flow_slot_of(x->client, map->groups[i].id);
        struct source *s = &x->sources[x->n];
        if (slot < 0)
            continue;
        x->n++;
        s->of = x;
        s->slot = (uint16_t)slot;
        s->file = (struct backup_writer){.dir = x->t->dir, .fd = -1,
                                         .row.group = map->groups[i].id};
    }
    return true;
}

/* Returns true once all leaders have answered a no-op (dropping view 0), so
 * that no writes are paused during a connection setup or an election. */
static bool reach_leaders(struct backup_job *x)
{
    bool all = true;

    for (unsigned i = 0; i < x->n && !x->over; i++) {
        struct source *s = &x->sources[i];
        all &= s->reached;
        if (!s->reached && !s->asked) {
            s->view.id = 0;
            ask(s, BACKUP_DROP);
        }
    }
    return all;
}

static void pin(struct source *s)
{
    struct backup_job *x = s->of;

    s->hold = x->t->consistent ? x->hold : 0;
    x->held_at = engine_now(x->client);
    ask(s, x->t->consistent ? BACKUP_HOLD : BACKUP_PIN);
}

/* Pins a read view in every group. For a consistent backup each group also
 * pauses its writes, which resume once all groups have their read view. */
static void gather(struct backup_job *x)
{
    enum state last = x->t->consistent ? RELEASED : PINNED;
    bool pinned;

    if (!count_in(x, NO_VIEW) && count_in(x, last) == x->n) {
        x->failing_since = (instant){0};
        if (is_covered(x))
            x->all = true;
        else
            restart_all(x, "a slot move is taking too long");
        return;
    }
    if (count_in(x, NO_VIEW) == x->n && !find_sources(x))
        return;
    if (x->t->consistent && !reach_leaders(x))
        return;
    pinned = !count_in(x, NO_VIEW);
    for (unsigned i = 0; i < x->n && !x->over; i++) {
        struct source *s = &x->sources[i];
        if (s->asked)
            continue;
        if (s->state == NO_VIEW)
            pin(s);
        else if (s->state == PINNED && pinned)
            ask(s, BACKUP_RELEASE);
    }
}

static void read_source(struct backup_job *x, struct source *s)
{
    if (s->state == NO_VIEW) {
        ask(s, BACKUP_PIN);
        return;
    }
    if (s->state != READING) {
        s->state = READING;
        if (!backup_writer_begin(&s->file)) {
            fail_file(x);
            return;
        }
    }
    ask(s, BACKUP_PAGE);
}

static void read_sources(struct backup_job *x)
{
    bool may = instant_reached(engine_now(x->client), x->not_before) &&
               backup_chunks_have_room(x->t->dir->chunks);
    unsigned active = 0, written = 0;

    for (unsigned i = 0; i < x->n && !x->over && x->all; i++) {
        struct source *s = &x->sources[i];
        if (s->state == WRITTEN)
            written++;
        else if (active++ < ACTIVE_MAX && may && !s->asked)
            read_source(x, s);
        else if (!s->asked && s->state != NO_VIEW &&
                 instant_since(engine_now(x->client), s->requested_at).ms >
                     KEEP_MS)
            ask(s, BACKUP_KEEP);
    }
    x->over |= written == x->n;
}

static void step(struct backup_job *x)
{
    if (!x->over && !x->all &&
        instant_reached(engine_now(x->client), x->not_before))
        gather(x);
    if (!x->over && x->all && !x->fresh)
        read_sources(x);
}

static void on_tick(struct flow *f)
{
    struct backup_job *x = CONTAINER_OF(f, struct backup_job, flow);
    uint64_t about = 0;

    for (unsigned i = 0; i < x->n; i++)
        about += x->sources[i].view.keys;
    step(x);
    if (x->all)
        progress_at(&x->progress, x->t->keys, MIN_OF(x->t->keys, about),
                    about);
}

/* ---- main loop ---- */

static bool open_sessions(struct backup_job *x)
{
    x->session = backup_session(x->t->cli, "backup", &x->code);
    if (x->session)
        x->marks = backup_session(x->t->cli, "backup", &x->code);
    if (x->marks)
        x->client = session_client(x->session);
    else
        coat_disconnect(x->session);
    return x->marks;
}

enum proof { PROOF_UNASKED, PROOF_FOUND, PROOF_MISSING };

/* Returns the version up to which the base backup has the values of these
 * slots, or 0 if it cannot be relied on. `proofs` caches, for each group of the
 * base, whether its marker key was found. */
static uint64_t known_of(struct backup_job *x, const struct slot_set *slots,
                         enum proof *proofs)
{
    const struct backup_manifest *base = x->t->base;
    uint64_t known = UINT64_MAX;

    for (unsigned i = 0; base && i < base->n_groups; i++) {
        const struct backup_group *row = &base->groups[i];
        if (!slot_set_overlaps(&row->slots, slots))
            continue;
        if (proofs[i] == PROOF_UNASKED)
            proofs[i] = backup_proof_find(x->marks, base, row) ? PROOF_FOUND
                                                               : PROOF_MISSING;
        known = proofs[i] == PROOF_FOUND ? MIN_OF(known, row->version) : 0;
        x->t->unproven |= proofs[i] == PROOF_MISSING;
    }
    return known == UINT64_MAX ? 0 : known;
}

/* Writes this backup's ID to each group and looks for the base's ID there. Uses
 * a separate session, so that no callback changes the sources meanwhile. */
static void mark_views(struct backup_job *x)
{
    const struct backup_manifest *base = x->t->base;
    enum proof *proofs = xcalloc(base ? base->n_groups : 1, sizeof *proofs);

    for (unsigned i = 0; i < x->n; i++) {
        struct source *s = &x->sources[i];
        if (s->marked || s->state == NO_VIEW)
            continue;
        backup_proof_leave(x->marks, &x->t->dir->m, &s->file.row);
        s->known = known_of(x, &s->view.slots, proofs);
        s->marked = true;
    }
    free(proofs);
}

/* Passes new read views to on_views(). May block: not for use in callbacks. */
static void announce_views(struct backup_job *x)
{
    int code;

    if (!x->all || !x->fresh || x->code)
        return;
    code = x->t->on_views ? x->t->on_views(x->t, x->announced) : 0;
    if (!code)
        mark_views(x);
    x->fresh = false;
    x->announced = true;
    if (code == BACKUP_CREATE_AGAIN)
        restart_all(x, "keyspaces keep being dropped");
    else
        x->code = code;
    x->over |= x->code != 0;
    step(x);
}

static void keep_rows(struct backup_job *x)
{
    struct backup_manifest *m = &x->t->dir->m;

    m->groups = xcalloc(x->n, sizeof *m->groups);
    m->n_groups = x->n;
    if (x->t->consistent)
        m->flags |= BACKUP_CONSISTENT;
    for (unsigned i = 0; i < x->n; i++) {
        m->groups[i] = x->sources[i].file.row;
        m->version = MAX_OF(m->version, m->groups[i].version);
        m->clock = MAX_OF(m->clock, m->groups[i].clock);
        x->t->bytes += m->groups[i].bytes;
    }
}

/* Drops the views left by a failed backup, and waits briefly so that pending
 * requests reach the nodes before the connections close. */
static void drop_views(struct backup_job *x)
{
    instant end = instant_add(engine_now(x->client), MS(DROP_VIEWS_MS));

    for (unsigned i = 0; i < x->n; i++)
        if (x->sources[i].state != NO_VIEW && x->sources[i].state != WRITTEN)
            drop_view(&x->sources[i]);
    while (x->client->outstanding &&
           !instant_reached(engine_now(x->client), end))
        session_turn(x->session);
}

/* Changes the thread's scheduling policy, if it is `from`. With SCHED_BATCH and
 * a long time slice, a node on this machine preempts the command at once. */
static void change_policy(int from, uint32_t to, uint64_t slice_ns)
{
    const struct { /* the kernel's struct sched_attr */
        uint32_t size, policy;
        uint64_t flags;
        int32_t nice, priority;
        uint64_t runtime, deadline, period;
    } a = {.size = sizeof a, .policy = to, .runtime = slice_ns,
           .nice = getpriority(PRIO_PROCESS, 0)};

    if (sched_getscheduler(0) == from)
        (void)syscall(SYS_sched_setattr, 0, &a, 0);
}

int backup_create(struct backup_create *t)
{
    struct backup_job x = {.t = t};
    const bool is_normal = sched_getscheduler(0) == SCHED_OTHER;

    if (!open_sessions(&x))
        return x.code;
    memcpy(&x.hold, t->dir->m.id, sizeof x.hold);
    x.hold |= 1;
    (void)find_sources(&x);
    progress_begin(&x.progress, t->cli->err, t->cli->err_is_terminal, "keys");
    x.flow.on_tick = on_tick;
    x.flow.on_close = flow_close;
    if (flow_open(&x.flow, x.client) != STATUS_OK)
        x.over = true;
    while (!x.over) {
        session_turn(x.session);
        announce_views(&x);
        if (x.all) /* writes have resumed */
            change_policy(SCHED_OTHER, SCHED_BATCH, SLICE_NS);
    }
    if (is_normal)
        change_policy(SCHED_BATCH, SCHED_OTHER, 0);
    progress_clear(&x.progress);
    drop_views(&x);
    if (!x.code)
        keep_rows(&x);
    coat_disconnect(x.session);
    coat_disconnect(x.marks);
    release_sources(&x);
    return x.code;
}
