/* backups.c - see backups.h. */
#include "node/shell/store/backups.h"

#include <stdlib.h>
#include <time.h>

#include "node/core/backup_pace.h"
#include "node/machine/machine.h"
#include "node/machine/move/copy_run.h"
#include "node/shell/background.h"
#include "node/shell/loop.h"
#include "node/shell/store/move_reader.h"
#include "node/shell/store/stores.h"
#include "node/shell/store/view_job.h"
#include "node/store/rocks/patient.h"
#include "node/store/store.h"
#include "node/store/store_view.h"
#include "proto/backup/backup.h"
#include "proto/base/log.h"

struct backups {
    uint64_t last_id;
    struct background paced; /* the pages that yield to clients */
    struct rate_limit pace;  /* counts microseconds instead of bytes */
    uint64_t owed_us;        /* for finished pages; the next one pays it */
};

struct backup_job {
    struct view_job job;
    uint32_t group;
    uint64_t id, token, keys;
    struct backup_request ask; /* the shard owns `ask.at` until the reply */
    struct buf page;
    size_t begin;          /* offset of the reply in `page` */
    struct background_job paced; /* runs a paced page instead of `job` */
    uint64_t cpu_us, ended_us;
};

struct backups *backups_new(struct loop *l)
{
    struct backups *b = xcalloc(1, sizeof *b);

    b->pace.rate = 1000000;
    background_init(&b->paced, l->uv, &b->pace);
    return b;
}

/* Returns the group's view with this ID, or NULL. */
static struct pinned_view *find(const struct loop *l, uint32_t group,
                                uint64_t id)
{
    return pinned_views_find(&l->pinned,
                             (struct pin_key){PIN_BACKUP, id, group});
}

/* ---- on a worker ---- */

/* Encodes the view's ID, key count, slots, clock and version as the reply. */
static enum status describe(struct backup_job *j)
{
    struct store *store = store_view_store(j->job.view);
    struct backup_view v = {.id = j->id, .keys = j->keys};
    struct store_value slots = {0};
    struct group_record record;
    struct buf bytes = {0};
    enum status st =
        store_group_record(store, j->job.view, &bytes, &record);

    if (st == STATUS_OK)
        st = store_get(store, j->job.view, layout_single_key(LAYOUT_SLOTS),
                       STORE_ANY, &slots);
    if (st == STATUS_OK)
        st = machine_load_slots(v.slots.bits, slots.bytes);
    if (st == STATUS_OK) {
        v.clock = record.clock_ms;
        v.version = machine_version_at(slots.bytes, record.applied_index);
        backup_view_encode(&v, &j->page);
    }
    store_value_release(&slots);
    buf_release(&bytes);
    return st;
}

/* Reads a page in the format of slot moves, then replaces its header with the
 * shorter backup header. */
static enum status read_page(struct backup_job *j)
{
    const struct copy_request ask = {.move = 1, .pass = 1, .owned = true,
                                     .at = j->ask.at, .known = j->ask.known,
                                     .bytes = j->ask.bytes};
    struct copy_walk walk = {.view = j->job.view};
    const struct copy_source from = copy_walk_begin(&walk);
    enum status st = copy_walk_end(&walk, copy_run(&from, &ask, &j->page));
    struct copy_reader r;

    if (st != STATUS_OK)
        return st;
    r = copy_reader_of(buf_slice(&j->page));
    j->begin = COPY_HEAD_BYTES - BACKUP_PAGE_HEAD_BYTES;
    backup_page_head(r.head.flags & COPY_END ? BACKUP_PAGE_END : 0,
                     j->page.data + j->begin);
    return r.status;
}

static enum status work(void *job)
{
    struct backup_job *j = job;

    return j->ask.what == BACKUP_PAGE ? read_page(j) : describe(j);
}

static uint64_t thread_cpu_us(void)
{
    struct timespec t = {0};

    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (uint64_t)t.tv_sec * 1000000 + (uint64_t)t.tv_nsec / 1000;
}

static void paced_work(struct background_job *task)
{
    struct backup_job *j = CONTAINER_OF(task, struct backup_job, paced);
    const uint64_t began_us = thread_cpu_us();
    const bool patient = patient_begin();

    j->job.status = read_page(j);
    if (patient)
        patient_end();
    j->cpu_us = thread_cpu_us() - began_us;
    j->ended_us = uv_hrtime() / 1000;
}

/* ---- replies ---- */

static void answer(struct loop *l, uint64_t token, enum status status,
                   struct slice page)
{
    struct event e = {.type = EVENT_SCANNED, .now = node_now()};

    e.scanned.token = token;
    e.scanned.status = status;
    e.scanned.page = page;
    loop_step(l, &e);
}

static void done(void *job)
{
    struct backup_job *j = job;
    struct pinned_view *k = find(j->job.l, j->group, j->id);

    if (k)
        pinned_view_answered(k, false, node_now());
    answer(j->job.l, j->token, j->job.status,
           j->job.status == STATUS_OK ? slice_of(j->page.data + j->begin,
                                             j->page.size - j->begin)
                                  : slice_of("", 0));
    buf_release(&j->page);
}

static void paced_done(struct background_job *task)
{
    struct backup_job *j = CONTAINER_OF(task, struct backup_job, paced);

    j->job.l->backups->owed_us += backup_pace_period_us(
        j->cpu_us, uv_hrtime() / 1000 - j->ended_us, j->page.size);
    done(j);
    store_view_unref(j->job.view);
    free(j);
}

static void start_paced(struct backups *b, struct backup_job *j)
{
    j->ask.bytes = MIN_OF(j->ask.bytes, (uint32_t)BACKUP_PACE_PAGE_BYTES);
    j->paced = (struct background_job){.bytes = b->owed_us, .run = paced_work,
                                       .done = paced_done};
    b->owed_us = 0;
    background_add(&b->paced, &j->paced);
}

static void begin(struct loop *l, const struct effect *e,
                  struct pinned_view *k, const struct backup_request *ask)
{
    struct backup_job *j = xcalloc(1, sizeof *j);
    struct store_stats stats;

    j->job = (struct view_job){.l = l, .view = store_view_ref(k->view),
                               .background = ask->what == BACKUP_PAGE,
                               .work = work, .done = done};
    j->group = k->group;
    j->id = k->key.id;
    j->token = e->scan.token;
    j->ask = *ask;
    if (!ask->bytes)
        j->ask.bytes = BACKUP_PAGE_BYTES;
    if (ask->what != BACKUP_PAGE) {
        store_stats(store_view_store(k->view), &stats);
        j->keys = stats.keys_estimate;
    }
    pinned_view_asked(k, node_now());
    if (ask->what == BACKUP_PAGE && backup_pace_applies(l->shard, k->asked_at))
        start_paced(l->backups, j);
    else
        view_job_start(&j->job);
    k->asked_at = node_now();
}

/* Takes a new view, or returns NULL if the group has no room. IDs are unique
 * even across restarts, so an old request cannot match a new view. */
static struct pinned_view *keep(struct loop *l, uint32_t group,
                                struct store *store)
{
    const uint64_t id = MAX_OF(l->backups->last_id + 1, node_wall_ms() << 16);
    struct pinned_view *k = pinned_views_add(
        &l->pinned, (struct pin_key){PIN_BACKUP, id, group}, group, node_now());

    if (!k)
        return NULL;
    l->backups->last_id = id;
    k->view = store_view_take(store);
    log_info("backup_view", "group=%u view=%lu", group, (unsigned long)id);
    return k;
}

void backups_serve(struct loop *l, const struct effect *e)
{
    struct store *store = stores_find(l, e->group);
    struct backup_request ask;
    struct pinned_view *k;
    enum status st = STATUS_NOT_FOUND;

    if (backup_request_decode(e->scan.request, &ask) != STATUS_OK || !store) {
        answer(l, e->scan.token, STATUS_UNAVAILABLE, slice_of("", 0));
        return;
    }
    if (ask.what == BACKUP_PIN || ask.what == BACKUP_HOLD) {
        k = keep(l, e->group, store);
        st = STATUS_BUSY;
    } else {
        k = find(l, e->group, ask.view);
    }
    if (k && ask.what != BACKUP_KEEP && ask.what != BACKUP_DROP) {
        begin(l, e, k, &ask);
        return;
    }
    if (k || ask.what == BACKUP_DROP)
        st = STATUS_OK;
    if (k && ask.what == BACKUP_KEEP)
        k->since = node_now();
    else if (k)
        pinned_views_remove(&l->pinned, PIN_BACKUP, ask.view);
    answer(l, e->scan.token, st, slice_of("", 0));
}
