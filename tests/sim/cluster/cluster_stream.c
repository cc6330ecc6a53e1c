/* cluster_stream.c - pages of scans, parts of watches. See cluster.h. */
#include "node/machine/flat_record.h"
#include "node/machine/scan_run.h"
#include "proto/slot.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/cluster/cluster_stream.h"

struct scanning {
    uint64_t token, first_end_ms;
    enum status status;
    struct buf page;
};

static void scan_done(struct cluster *c, struct sim_loop *l, void *arg,
                      bool dropped)
{
    struct scanning *s = arg;
    struct event e = {.type = EVENT_SCANNED};

    e.scanned.token = s->token;
    e.scanned.status = s->status;
    e.scanned.page = buf_slice(&s->page);
    e.scanned.first_end_ms = s->first_end_ms;
    if (!dropped)
        loop_step(c, l, &e);
    buf_release(&s->page);
    free(s);
}

struct table_pages {
    const struct mem_table *table;
    uint32_t keyspace;
};

static enum status read_page(void *arg, uint64_t tree, uint32_t page,
                             struct slice *out)
{
    const struct table_pages *p = arg;
    uint8_t key[LAYOUT_PAGE_KEY_BYTES];
    const struct mem_row *row =
        mem_table_get(p->table, layout_page_key(key, p->keyspace, tree, page));

    if (!row)
        return STATUS_NOT_FOUND;
    *out = mem_row_value(row);
    return STATUS_OK;
}

enum status stream_record(const struct mem_table *t, const struct mem_row *row,
                          bool whole, struct blob **out)
{
    struct table_pages pages = {t, get_be32(mem_row_key(row).data + 1)};

    if (whole && record_flattens(mem_row_value(row), VALUE_BYTES_MAX))
        return flat_record_new(mem_row_value(row), SIZE_MAX, read_page, &pages,
                               out);
    *out = blob_copy(mem_row_value(row));
    return STATUS_OK;
}

/* Walk the table; now and then "it took too long". */
static void walk(struct cluster *c, struct scan_run *run,
                 const struct mem_table *t)
{
    bool reverse = run->scan.flags & SCAN_REVERSE;

    for (unsigned i = 0; i < t->n; i++) {
        const struct mem_row *row = &t->v[reverse ? t->n - 1 - i : i];
        struct slice key = mem_row_key(row);
        if (slice_compare(key, buf_slice(&run->lower)) < 0 ||
            slice_compare(key, buf_slice(&run->upper)) >= 0)
            continue;
        if (!scan_run_take(run, key, mem_row_value(row)))
            return;
        if (cluster_odds(c, STREAM_STORE, 20)) {
            scan_run_stop(run, key);
            return;
        }
    }
}

/* Here a view is a copy of the table. Returns NULL if it is not pinned. */
static struct mem_table *pinned_table(const struct sim_loop *l, uint64_t id)
{
    const struct pinned_view *m = pinned_views_find(
        &l->views, (struct pin_key){.kind = PIN_SHARD, .id = id});

    return m ? (void *)m->view : NULL;
}

static struct mem_table *find_pinned(struct cluster *c, struct sim_loop *l,
                                     const struct effect *e)
{
    struct mem_table *t = pinned_table(l, e->scan.view);

    if (!t != (e->type == EFFECT_VIEW_PIN))
        cluster_fail(c, "node %u: a view of group %u is %s", l->node->id,
                     e->group, t ? "pinned twice" : "not pinned");
    return t;
}

static void release_table(const struct pinned_view *m)
{
    mem_table_release((void *)m->view);
    free(m->view);
}

void stream_pin(struct cluster *c, struct sim_loop *l, const struct effect *e)
{
    const struct pin_key key = {.kind = PIN_SHARD, .id = e->scan.view};
    struct mem_table *t;

    if (find_pinned(c, l, e)) {
        pinned_views_remove(&l->views, key.kind, key.id);
        return;
    }
    t = xcalloc(1, sizeof *t);
    mem_table_copy(t, &cluster_replica(l->node, e->group)->open->live);
    l->views.release = release_table;
    pinned_views_add(&l->views, key, e->group, (instant){0})->view = (void *)t;
}

struct mem_table *stream_table(struct sim_loop *l, struct sim_replica *r,
                               const struct effect *read)
{
    return read->read.view ? pinned_table(l, read->read.view) : &r->open->live;
}

void stream_unpin_all(struct sim_loop *l)
{
    pinned_views_clear(&l->views);
}

/* Counts as the daemon does: all records, less those that the index of
 * deadlines shows to be expired. */
static void count_by_index(struct scan_run *run, const struct mem_table *t)
{
    struct buf key = {0};

    for (unsigned i = 0; i < t->n; i++) {
        struct slice at = mem_row_key(&t->v[i]), name, record;
        struct layout_deadline row;
        uint32_t keyspace;
        size_t size;
        if (layout_data_key_parse(at, &keyspace, &name) == STATUS_OK)
            run->counted += keyspace == run->keyspace &&
                            slots_own(run->slots, slot_in(keyspace, name));
        if (layout_deadline_key_parse(at, &row) != STATUS_OK ||
            !scan_run_wants_due(run, &row))
            continue;
        buf_clear(&key);
        layout_data_key_append(&key, row.keyspace, row.user_key);
        if (mem_table_value(t, buf_slice(&key), &record, &size))
            scan_run_take_due(run, &row, record);
    }
    buf_release(&key);
}

/* Whatever `run` asks for, both ways to count its keyspace must agree. */
static void check_count(struct cluster *c, const struct scan_run *run,
                        const struct mem_table *t)
{
    struct scan_run indexed = *run, walked;

    indexed.scan = (struct scan){.flags = SCAN_COUNT_ONLY};
    indexed.owns_range = false; /* the range is now the whole keyspace */
    indexed.due_ms = 0;
    indexed.work_max = UINT64_MAX;
    walked = indexed;
    count_by_index(&indexed, t);
    for (unsigned i = 0; i < t->n; i++) {
        struct slice at = mem_row_key(&t->v[i]), name;
        uint32_t keyspace;
        if (layout_data_key_parse(at, &keyspace, &name) == STATUS_OK &&
            keyspace == run->keyspace)
            (void)scan_run_take(&walked, at, mem_row_value(&t->v[i]));
    }
    if (walked.status == STATUS_OK &&
        (indexed.counted != walked.counted ||
         indexed.first_end_ms != walked.first_end_ms))
        cluster_fail(c, "the index of deadlines gives a wrong count of keys");
}

void stream_scan(struct cluster *c, struct sim_loop *l, const struct effect *e)
{
    struct sim_replica *r = cluster_replica(l->node, e->group);
    struct scanning *s = xcalloc(1, sizeof *s);
    struct group_record record;
    const struct mem_table *t;
    struct table_pages pages;
    struct scan_run run;

    if (!r)
        cluster_fail(c, "node %u has no group %u", l->node->id, e->group);
    t = e->type == EFFECT_SCAN ? &r->open->live
                               : find_pinned(c, l, e);
    s->token = e->scan.token;
    s->status = scan_run_begin(&run, e->group, e->scan.keyspace,
                               e->scan.request, &s->page);
    if (s->status == STATUS_OK) {
        record = mem_table_record(t);
        run.gone_ms = e->scan.gone_ms;
        pages = (struct table_pages){t, run.keyspace};
        run.read_page = read_page;
        run.read_arg = &pages;
        run.due_ms = e->scan.due_ms;
        if (scan_run_state(&run, &record, mem_table_single(t, LAYOUT_SLOTS)) ==
            STATUS_OK) {
            check_count(c, &run, t);
            walk(c, &run, t);
        }
        s->first_end_ms = run.first_end_ms;
        s->status = scan_run_end(&run);
    }
    if (s->status == STATUS_OK && read_stalls(c, r))
        s->status = STATUS_STALLED;
    cluster_later(c, l, cluster_draw(c, STREAM_STORE, c->store_max),
                  scan_done, s);
}

static void part_taken(struct cluster *c, struct sim_loop *l, void *arg,
                       bool dropped)
{
    const struct effect *part = arg;
    struct event e = {.type = EVENT_WATCH_TAKEN};

    e.watch_taken.token = part->watch.token;
    if (!dropped)
        loop_step(c, l, &e);
    free(arg);
}

void stream_part(struct cluster *c, struct sim_loop *l, const struct effect *e)
{
    struct effect *copy = xmalloc(sizeof *copy);
    uint64_t delay = 0;

    *copy = *e;
    if (c->judge.part)
        delay = c->judge.part(c->judge.arg, l->node, e);
    cluster_later(c, l, delay, part_taken, copy);
}
