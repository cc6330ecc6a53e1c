/* stores.c - the replicas' stores: opened, read, written, flushed.
 *
 * groups/N/CURRENT names the store's directory inside groups/N and the install
 * id under which it came there (zero: made here): sealed (datadir.h) with
 * "COATCU", install id | u8 size | name. */
#include "node/shell/store/stores.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/core/request/read/read_queue.h"
#include "node/core/watch/watches.h"
#include "node/machine/host/spill.h"
#include "node/shell/cold/prefetch.h"
#include "node/shell/failpoint.h"
#include "node/shell/node.h"
#include "node/shell/resources/idle.h"
#include "node/shell/resources/memory/memory_limit.h"
#include "node/shell/resources/slot_meter.h"
#include "node/shell/start.h"
#include "node/shell/store/read/read_calls.h"
#include "node/shell/store/read/scans.h"
#include "node/shell/store/read/string_pages.h"
#include "node/shell/store/read/worker_reads.h"
#include "node/shell/store/readahead.h"
#include "node/shell/store/reopen.h"
#include "node/shell/wal/logread.h"
#include "node/store/store.h"
#include "node/store/store_view.h"
#include "proto/base/log.h"
#include "proto/base/memory.h"
#include "proto/base/sorted.h"

enum { CURRENT_LEVEL = 1, PATH_SIZE = 4300 };

struct slot {
    uint32_t group;
    struct store *store;
    bool flushing;
    bool restart_wanted, copying;
    uint64_t restart_ticket;
    bool reopen_wanted;
    struct reopening *reopening; /* has `store` meanwhile */
    struct idle idle;            /* of `store` */
};

struct stores {
    struct loop *l;
    struct slot *v; /* sorted by group */
    unsigned n_slots, cap;
    struct inline_reads near;
    struct readahead ahead;
    struct read_calls looks;
    struct page_fill fill;
    struct worker_reads workers;
    struct slot_meter meter;
};

static void release_view(const struct pinned_view *m)
{
    if (m->key.kind == PIN_BACKUP)
        log_info("backup_view_ends", "group=%u view=%" PRIu64, m->group,
                 m->key.id);
    store_view_unref(m->view);
}

struct stores *stores_new(struct loop *l)
{
    struct stores *s = xcalloc(1, sizeof *s);

    s->l = l;
    l->pinned = (struct pinned_views){.release = release_view};
    read_calls_init(&s->looks);
    worker_reads_init(&s->workers, l);
    return s;
}

static struct slot *slot_of_group(const struct stores *s, uint32_t group)
{
    unsigned guess = group / s->l->node->n_loops; /* right if it has them all */

    if (guess < s->n_slots && s->v[guess].group == group)
        return &s->v[guess];
    return SORTED_FIND(s->v, s->n_slots, group, group);
}

struct store *stores_find(const struct loop *l, uint32_t group)
{
    struct slot *x = slot_of_group(l->stores, group);

    return x ? x->store : NULL;
}

struct store *stores_replace(struct loop *l, uint32_t group,
                             struct store *store)
{
    struct stores *s = l->stores;
    struct slot *x = slot_of_group(s, group);
    struct store *old;
    unsigned at;

    if (x) {
        old = x->store;
        x->store = store;
        x->flushing = false;
        x->idle = (struct idle){0};
        return old;
    }
    if (s->n_slots == s->cap) {
        s->cap = s->cap ? s->cap * 2 : 8;
        s->v = xrealloc(s->v, s->cap * sizeof *s->v);
    }
    for (at = s->n_slots++; at > 0 && s->v[at - 1].group > group; at--)
        s->v[at] = s->v[at - 1];
    s->v[at] = (struct slot){.group = group, .store = store};
    return NULL;
}

struct store *stores_take(struct loop *l, uint32_t group)
{
    struct stores *s = l->stores;
    struct slot *x = slot_of_group(s, group);
    struct store *store = x ? x->store : NULL;

    if (!x)
        return NULL;
    memmove(x, x + 1, (size_t)(s->v + s->n_slots - x - 1) * sizeof *x);
    s->n_slots--;
    return store;
}

void stores_group_path(const struct node *n, uint32_t group, char *path,
                       size_t size)
{
    snprintf(path, size, "%s/groups/%u", n->dir.path, group);
}

enum status stores_write_current(const struct node *n, uint32_t group,
                                 const char *name, const uint8_t *install_id)
{
    char dir[PATH_SIZE];
    struct buf b = {0};
    enum status st;

    buf_grow(&b, FILE_HEADER_BYTES);
    buf_append(&b, install_id, WAL_INSTALL_ID_BYTES);
    buf_u8(&b, (uint8_t)strlen(name));
    buf_append(&b, name, strlen(name));
    file_seal(&b, "COATCU", CURRENT_LEVEL);
    stores_group_path(n, group, dir, sizeof dir);
    st = FAILPOINT(CURRENT_BEFORE)
             ? STATUS_IO_ERROR
             : file_replace(dir, "CURRENT", buf_slice(&b));
    FAILPOINT_PASS(CURRENT_AFTER);
    buf_release(&b);
    return st;
}

enum status stores_current(const struct node *n, uint32_t group,
                           char path[STORES_PATH_SIZE], uint8_t *install_id)
{
    char dir[PATH_SIZE];
    struct buf b = {0};
    struct reader r;
    struct slice rest, text;
    enum status st;

    stores_group_path(n, group, dir, sizeof dir);
    st = file_read(dir, "CURRENT", &b);
    if (st == STATUS_OK)
        st = file_unseal(&b, "COATCU", CURRENT_LEVEL, &rest);
    if (st != STATUS_OK)
        goto out;
    r = reader_of(rest);
    text = reader_bytes(&r, WAL_INSTALL_ID_BYTES);
    if (!r.failed)
        memcpy(install_id, text.data, WAL_INSTALL_ID_BYTES);
    text = reader_bytes(&r, reader_u8(&r));
    if (r.failed || reader_left(&r) || memchr(text.data, '/', text.size)) {
        st = STATUS_CORRUPT;
        goto out;
    }
    snprintf(path, STORES_PATH_SIZE, "%s/%.*s", dir, (int)text.size,
             (const char *)text.data);
out:
    buf_release(&b);
    return st;
}

bool stores_rebuild_current(const struct node *n, uint32_t group,
                            const uint8_t *install_id)
{
    char path[STORES_PATH_SIZE], name[32] = "store-0";
    uint8_t unused[WAL_INSTALL_ID_BYTES];

    if (stores_current(n, group, path, unused) != STATUS_CORRUPT)
        return false;
    if (get_u64(install_id))
        snprintf(name, sizeof name, "store-%016" PRIx64, get_u64(install_id));
    snprintf(path, sizeof path, "%s/groups/%u/%s", n->dir.path, group, name);
    if (store_present(path) || stores_write_current(n, group, name, install_id))
        return false;
    log_warn("store_name_restored", "path=%s", path);
    return true;
}

enum status stores_open_apart(struct node *n, uint32_t group,
                              bool no_compaction, uint8_t *install_id,
                              struct store **out, char *error)
{
    char path[STORES_PATH_SIZE];
    struct store_options o = {.dir = path, .mode = STORE_OPEN, .tag = group,
                              .no_compaction = no_compaction};
    enum status st = stores_current(n, group, path, install_id);

    if (st != STATUS_OK) {
        stores_group_path(n, group, path, sizeof path);
        snprintf(error, DATADIR_ERROR_SIZE, "%s/CURRENT: %s", path,
                 file_status_text(st));
        return st;
    }
    st = store_open(n->env, &o, out, error, DATADIR_ERROR_SIZE);
    /* A store that CURRENT names and is not there is damage, not news. */
    return st == STATUS_NOT_FOUND ? STATUS_CORRUPT : st;
}

enum status stores_open(struct loop *l, uint32_t group, uint8_t *install_id,
                        char *error)
{
    struct store *store;
    enum status st =
        stores_open_apart(l->node, group, false, install_id, &store, error);

    if (st == STATUS_OK)
        stores_replace(l, group, store);
    return st;
}

enum status stores_create(struct node *n, uint32_t group,
                          const struct write_set *set, char *error)
{
    static const uint8_t none[WAL_INSTALL_ID_BYTES];
    char dir[PATH_SIZE], path[PATH_SIZE + 300];
    struct store_options o = {.dir = path, .mode = STORE_OPEN_OR_CREATE,
                              .tag = group};
    struct store *store = NULL;
    enum status st;

    snprintf(dir, sizeof dir, "%s/groups", n->dir.path);
    st = dir_make(dir);
    stores_group_path(n, group, dir, sizeof dir);
    if (st == STATUS_OK)
        st = dir_make(dir);
    snprintf(path, sizeof path, "%s/store-0", dir);
    error[0] = 0;
    if (st == STATUS_OK)
        st = store_open(n->env, &o, &store, error,
                        DATADIR_ERROR_SIZE);
    if (st == STATUS_OK)
        st = FAILPOINT(STORE_OPENED) ? STATUS_IO_ERROR
                                     : store_apply(store, set);
    if (st == STATUS_OK)
        st = FAILPOINT(STORE_RECORD_APPLIED) ? STATUS_IO_ERROR
                                             : store_flush_wait(store);
    if (st == STATUS_OK && FAILPOINT(STORE_RECORD_FLUSHED))
        st = STATUS_IO_ERROR;
    store_close(store);
    if (st == STATUS_OK)
        st = stores_write_current(n, group, "store-0", none);
    if (st != STATUS_OK && !error[0])
        snprintf(error, DATADIR_ERROR_SIZE, "cannot create %s: %s", path,
                 status_text(st));
    return st;
}

struct inline_reads *stores_inline_reads(const struct loop *l)
{
    return &l->stores->near;
}

struct page_fill *stores_page_fill(const struct loop *l)
{
    return &l->stores->fill;
}

bool stores_want_turn(const struct loop *l)
{
    return l->stores && l->stores->fill.missed.size;
}

bool stores_are_cold(const struct loop *l)
{
    const struct inline_reads *near = &l->stores->near;

    return near->cold_until_us && inline_reads_is_cold(near, node_now_us().us);
}

/* ---- effects ---- */

static void want_flush(struct loop *l, uint32_t group, bool deletes)
{
    struct event e = {.type = EVENT_FLUSH_WANTED, .now = node_now()};

    e.flush_wanted.group = group;
    e.flush_wanted.deletes = deletes;
    loop_step(l, &e);
}

void stores_apply(struct loop *l, const struct effect *e)
{
    struct store *store = stores_find(l, e->group);
    struct event done = {.type = EVENT_APPLIED, .now = node_now()};
    uint32_t began = node_last_us();
    struct spill spill = {0};

    done.applied.group = e->group;
    spill_enter(&spill);
    done.applied.status = !store || FAILPOINT(APPLY_BEFORE)
                              ? STATUS_IO_ERROR
                              : store_apply(store, e->apply.set);
    spill_end(&spill);
    FAILPOINT_PASS(APPLY_AFTER);
    latency_buckets_add(&l->meter.apply, (uint32_t)node_now_us().us - began);
    loop_step(l, &done);
    if (store && store_flush_wanted(store))
        want_flush(l, e->group, false);
}

static size_t want_of(const struct effect *e)
{
    return e->read.want ? e->read.want : SIZE_MAX;
}

void stores_read(struct loop *l, const struct effect *e)
{
    struct store *store = stores_find(l, e->group);
    struct store_value value = {0};
    struct event done = {.type = EVENT_READ}; /* the time is as it was */

    if (read_calls_hold(l, &l->stores->looks, e))
        return;
    if (e->read.look) {
        read_calls_run(l, &l->stores->looks, &l->stores->near, store, e);
        return;
    }
    done.read.token = e->read.token;
    done.read.status = shard_get(l->shard, e->read.token);
    if (done.read.status != STATUS_OK) {
        loop_step_replies(l, &done);
        return;
    }
    if (e->read.view)
        done.read.status = scans_pinned(l, e->read.view) ? STATUS_INCOMPLETE
                                                         : STATUS_COMPACTED;
    else
        done.read.status =
            store ? inline_reads_get(&l->stores->near, store, e->read.key,
                                     want_of(e), &value)
                  : STATUS_IO_ERROR;
    if (!e->read.want &&
        record_flattens(value.bytes,
                        value_limit_peak(shard_map(l->shard)->value_limit)))
        done.read.status = string_pages_flatten(
            &(struct string_pages){.store = store, .near = &l->stores->near,
                                   .keyspace = e->read.keyspace},
            &value);
    if (done.read.status == STATUS_INCOMPLETE) {
        worker_reads_start(&l->stores->workers, store, e, want_of(e));
        return;
    }
    if (!memory_limit_admits(MIN_OF(value.bytes.size, want_of(e))))
        done.read.status = STATUS_BUSY;
    done.read.record = value.bytes;
    done.read.size = value.size;
    loop_step_replies(l, &done);
    store_value_release(&value);
}

unsigned stores_expect(struct loop *l, const struct effect *e, unsigned n)
{
    struct store *stores[EXPECT_MAX];
    struct slice keys[EXPECT_MAX];
    unsigned i = 0, gets = 0;

    if (e->read.look)
        return read_calls_expect(l, &l->stores->looks, e, n);
    n = MIN_OF(n, (unsigned)EXPECT_MAX);
    for (; i < n && e[i].type == EFFECT_READ && !e[i].read.look; i++) {
        keys[gets] = e[i].read.key;
        stores[gets] = stores_find(l, e[i].group);
        gets += stores[gets] != NULL;
    }
    assert(i > 0);
    if (gets > 1)
        store_expect_each(stores, keys, gets);
    return i;
}

void stores_expect_apply(const struct loop *l, uint32_t group)
{
    const struct store *store = stores_find(l, group);

    if (store)
        store_expect_apply(store);
}

/* What cannot be read is left for FETCH to find. */
void stores_peek(void *arg, uint32_t group, struct slice key, uint32_t want,
                 peek_found *found, void *with)
{
    struct loop *l = arg;
    struct store *store = l->shard ? stores_find(l, group) : NULL;
    struct blob *page = store ? store_page(store, key) : NULL;
    struct store_value v;
    enum status st;

    if (page)
        found(with, &(struct fetched){true, page->size, blob_slice(page)},
              page);
    if (page || !store)
        return;
    st =
        inline_reads_get(&l->stores->near, store, key, want & ~FETCH_SMALL, &v);
    if (st == STATUS_OK)
        prefetch_observe(key, v.bytes);
    if (st == STATUS_OK || st == STATUS_NOT_FOUND)
        found(with, &(struct fetched){st == STATUS_OK, v.size, v.bytes},
              v.page);
    store_value_release(&v);
}

void stores_peek_expect(void *arg, uint32_t group, const struct slice *keys,
                        unsigned n, struct slice *seen)
{
    struct loop *l = arg;
    struct store *store = l->shard ? stores_find(l, group) : NULL;

    if (store)
        store_glimpse(store, keys, n, seen);
    else
        memset(seen, 0, n * sizeof *seen);
}

void stores_ahead(struct loop *l, const struct effect *e)
{
    struct stores *s = l->stores;
    struct store *store;

    if (!stores_are_cold(l))
        return;
    store = stores_find(l, e->group);
    for (unsigned i = 0; store && i < e->persist_entries.n; i++) {
        const struct group_entry *x = group_entry_at(
            e->persist_entries.raft, e->persist_entries.first + i);
        if (x && x->type == ENTRY_COMMAND)
            readahead_read(&s->ahead, store, blob_slice(x->payload));
    }
}

static void preload(struct loop *l)
{
    struct stores *s = l->stores;

    for (unsigned i = 0; l->shard && !l->closing && i < s->n_slots; i++)
        if (s->v[i].store)
            readahead_preload(&s->ahead, l->uv, s->v[i].store);
}

void stores_turn(struct loop *l)
{
    inline_reads_turn(&l->stores->near);
    if (stores_want_turn(l))
        page_fill_step(&l->stores->fill, l);
    if (l->stores->ahead.loaded)
        preload(l);
}

/* ---- flushing ---- */

uint64_t stores_bytes(const struct loop *l, uint32_t group)
{
    struct store *store = stores_find(l, group);
    struct store_stats stats;

    if (!store)
        return 0;
    store_stats(store, &stats);
    return stats.table_bytes + stats.memtable_bytes;
}

static void flushed(struct loop *l, struct slot *x)
{
    struct event e = {.type = EVENT_FLUSHED, .now = node_now()};
    struct group_record record;
    struct buf bytes = {0};

    x->flushing = false;
    e.flushed.group = x->group;
    e.flushed.status = FAILPOINT(FLUSHED_BEFORE)
                           ? STATUS_IO_ERROR
                           : store_flushed_record(x->store, &bytes, &record);
    if (e.flushed.status == STATUS_OK)
        e.flushed.index = record.applied_index;
    if (e.flushed.status == STATUS_OK)
        e.flushed.status = store_flush_status(x->store);
    e.flushed.bytes = stores_bytes(l, x->group);
    loop_step(l, &e);
    FAILPOINT_PASS(FLUSHED_AFTER);
    buf_release(&bytes);
}

void stores_flush(struct loop *l, const struct effect *e)
{
    struct slot *x = slot_of_group(l->stores, e->group);
    struct event failed = {.type = EVENT_FLUSHED, .now = node_now()};
    enum status st = !x || FAILPOINT(FLUSH_BEFORE)
                         ? STATUS_IO_ERROR
                         : store_flush_begin(x->store);

    FAILPOINT_PASS(FLUSH_BEGUN);
    if (st == STATUS_OK) {
        x->flushing = true;
        return;
    }
    log_warn("flush_refused", "group=%u status=%s", e->group,
             status_name(st));
    failed.flushed.group = e->group;
    failed.flushed.status = st;
    loop_step(l, &failed);
}

static void ask_log(struct loop *l, struct slot *x)
{
    struct group_record record = {0};
    struct buf bytes = {0};
    enum status st = x->store
                         ? store_group_record(x->store, NULL, &bytes, &record)
                         : STATUS_NOT_FOUND;

    if (st != STATUS_OK)
        record.applied_index = 0; /* start_again() will say so */
    x->copying = st != STATUS_STALLED; /* else at the next tick */
    if (x->copying)
        logread_copy(l, x->group, record.applied_index, x->restart_ticket,
                     stores_log_copied);
    buf_release(&bytes);
}

static void reopened(struct loop *l, uint32_t group, enum status status,
                     struct store *store)
{
    struct slot *x = slot_of_group(l->stores, group);

    x->reopening = NULL;
    x->store = store;
    x->idle = (struct idle){0};
    x->reopen_wanted = false;
    x->restart_wanted = status == STATUS_OK;
    if (status != STATUS_OK && l->shard)
        start_unopened(l, group, status);
}

static void restart(struct loop *l, struct slot *x)
{
    if (x->reopening) {
        reopen_tick(x->reopening);
    } else if (!x->reopen_wanted) {
        ask_log(l, x);
    } else if (!x->flushing) {
        x->reopening = reopen_begin(l, x->group, x->store, reopened);
        x->store = NULL;
    }
}

static void look_if_idle(struct loop *l, struct slot *x)
{
    struct store_usage usage;
    enum idle_work work = store_usage(x->store, &usage)
                              ? idle_look(&x->idle, &usage, node_now().ms)
                              : IDLE_NOTHING;

    if (work == IDLE_COMPACT_DELETED || work == IDLE_COMPACT_ALL)
        store_reclaim_now(x->store, work == IDLE_COMPACT_ALL);
    else if (work == IDLE_TRIM_HISTORY &&
             watches_trim(l->shard, x->group, node_wall_ms()))
        idle_history_trimmed(&x->idle);
}

/* What was deleted gives its space back, behind a flush if need be. */
static void reclaim(struct loop *l, struct slot *x)
{
    if (x->store)
        look_if_idle(l, x);
    if (x->store && !x->flushing && store_reclaim_look(x->store))
        want_flush(l, x->group, true);
}

static bool store_is_gone(void *l, const struct pinned_view *m)
{
    return stores_find(l, m->group) != store_view_store(m->view);
}

void stores_tick(struct loop *l)
{
    enum { SECOND_TICKS = 10, PRELOAD_TICKS = 5, TIDY_TICKS = 5 };
    struct stores *s = l->stores;

    inline_reads_follow(&s->near, read_pool_device_reads(), node_now_us().us);
    pinned_views_expire(&l->pinned, node_now(), store_is_gone, l);
    if (l->shard)
        read_queue_note_views(l->shard, store_views_pinned_bytes(l->node->env),
                              memory_limit_plan()->limit);
    for (unsigned i = 0; l->ticks % SECOND_TICKS == 0 && i < s->n_slots; i++)
        reclaim(l, &s->v[i]);
    for (unsigned i = 0; i < s->n_slots; i++) {
        struct slot *x = &s->v[i];
        if (x->store && l->ticks % TIDY_TICKS == i % TIDY_TICKS)
            store_tidy(x->store);
        if (x->flushing && !store_flush_busy(x->store))
            flushed(l, x);
        else if (x->store && !x->flushing && store_flush_owed(x->store))
            want_flush(l, x->group, false);
        if (x->restart_wanted && !x->copying)
            restart(l, x);
    }
    if (s->n_slots)
        slot_meter_visit(&s->meter, l, s->v[l->ticks % s->n_slots].group);
    if (l->ticks % PRELOAD_TICKS == 0)
        preload(l);
}

void stores_restart_wanted(struct loop *l, const struct effect *e)
{
    struct slot *x = slot_of_group(l->stores, e->group);

    if (!x)
        return;
    x->restart_wanted = true;
    x->reopen_wanted = e->restart.reopen;
    x->restart_ticket = 0;
}

void stores_log_copied(struct loop *l, const struct log_copy *log)
{
    struct slot *x = slot_of_group(l->stores, log->group);

    if (!x)
        return;
    x->copying = false;
    x->restart_ticket = log->ticket;
    if (log->later)
        return;
    x->restart_wanted = false;
    if (!start_again(l, log))
        x->restart_wanted = true; /* at the next tick */
}

void stores_flush_all(struct loop *l)
{
    const struct stores *s = l->stores;

    for (unsigned i = 0; i < s->n_slots; i++) {
        enum status st =
            s->v[i].store ? store_flush_wait(s->v[i].store) : STATUS_OK;
        if (st != STATUS_OK)
            log_warn("flush_failed", "group=%u status=%s", s->v[i].group,
                     status_name(st));
    }
}

void stores_close(struct loop *l)
{
    struct stores *s = l->stores;

    pinned_views_clear(&l->pinned);
    read_calls_release(&s->looks);
    page_fill_release(&s->fill);
    stores_flush_all(l);
    for (unsigned i = 0; i < s->n_slots; i++) {
        reopen_cancel(s->v[i].reopening);
        store_close(s->v[i].store);
    }
    free(s->v);
    free(s);
    l->stores = NULL;
}
