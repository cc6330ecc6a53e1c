/* cluster_copy.c - store scans for slot moves, their cleanup, eviction and
 * backups. See cluster.h. */
#include "node/core/history/footprint.h"
#include "node/machine/history/event_row.h"
#include "node/machine/history/image_read.h"
#include "node/machine/move/move_cleanup.h"
#include "node/machine/state/eviction.h"
#include "proto/archive/archive.h"
#include "proto/backup/backup.h"
#include "tests/sim/cluster/cluster.h"

struct copying {
    bool backup;
    uint64_t token;
    enum status status;
    struct buf bytes, next;
    const struct mem_table *t; /* valid only during the scan */
    unsigned at;
    struct cluster *c;
};

static void copy_done(struct cluster *c, struct sim_loop *l, void *arg,
                      bool dropped)
{
    struct copying *k = arg;
    struct event e = {.type = k->backup ? EVENT_SCANNED : EVENT_COPIED};

    if (k->backup) {
        e.scanned.token = k->token;
        e.scanned.status = k->status;
        e.scanned.page = buf_slice(&k->bytes);
    } else {
        e.copied.token = k->token;
        e.copied.status = k->status;
    }
    if (!k->backup && k->status == STATUS_OK) {
        e.copied.bytes = buf_slice(&k->bytes);
        e.copied.next = buf_slice(&k->next);
    }
    if (!dropped)
        loop_step(c, l, &e);
    buf_release(&k->bytes);
    buf_release(&k->next);
    free(k);
}

static void seek(void *of, struct slice key)
{
    struct copying *k = of;

    k->at = mem_table_lower(k->t, key);
}

static void seek_back(void *of, struct slice key)
{
    struct copying *k = of;

    seek(of, key);
    if (k->at == k->t->n || !slice_equal(mem_row_key(&k->t->v[k->at]), key))
        k->at--; /* wraps to an invalid position before the first row */
}

static void next(void *of)
{
    struct copying *k = of;

    k->at += k->at < k->t->n;
}

static bool key_here(void *of, struct slice *key)
{
    const struct copying *k = of;

    if (k->at >= k->t->n)
        return false;
    *key = mem_row_key(&k->t->v[k->at]);
    return true;
}

static struct slice value_here(void *of)
{
    const struct copying *k = of;

    return mem_row_value(&k->t->v[k->at]);
}

static size_t size_here(void *of)
{
    return value_here(of).size;
}

static bool get(void *of, struct slice key, struct slice *value, size_t *size)
{
    return mem_table_value(((struct copying *)of)->t, key, value, size);
}

/* Occasionally ends the scan early, as if its time budget had run out. */
static bool enough(void *of)
{
    const struct copying *k = of;

    return cluster_odds(k->c, STREAM_STORE, 2);
}

static struct copy_source source_of(struct copying *k)
{
    return (struct copy_source){k, seek, seek_back, next, key_here, value_here,
                                size_here, get, enough};
}

static void encode_view(struct copying *k)
{
    struct slice slots = mem_table_single(k->t, LAYOUT_SLOTS);
    struct group_record record = mem_table_record(k->t);
    struct backup_view v = {
        .id = 1, .clock = record.clock_ms,
        .version = machine_version_at(slots, record.applied_index)};

    k->status = machine_load_slots(v.slots.bits, slots);
    backup_view_encode(&v, &k->bytes);
}

static void add_pages(struct copying *k)
{
    const struct copy_source from = source_of(k);
    struct buf page = {0}, at = {0};
    bool end = false;

    while (!end && k->status == STATUS_OK) {
        const struct copy_request ask = {.move = 1, .pass = 1, .owned = true,
                                         .bytes = k->c->o.copy_bytes,
                                         .at = buf_slice(&at)};
        struct copy_reader in;
        struct copy_item i;
        buf_clear(&page);
        k->status = copy_run(&from, &ask, &page);
        in = copy_reader_of(buf_slice(&page));
        end = in.head.flags & COPY_END;
        while (copy_next(&in, &i)) {
            if (i.kind != COPY_HERE)
                copy_item_append(&i, &k->bytes);
            copy_position_after(&i, &at);
        }
    }
    buf_release(&page);
    buf_release(&at);
}

static void copy_backup(struct cluster *c, struct sim_loop *l,
                        const struct effect *e)
{
    struct sim_replica *r = cluster_replica(l->node, e->group);
    struct copying *k = xcalloc(1, sizeof *k);
    struct backup_request asked;

    if (!r)
        cluster_fail(c, "node %u has no group %u", l->node->id, e->group);
    if (backup_request_decode(e->scan.request, &asked) != STATUS_OK ||
        (asked.what != BACKUP_PIN && asked.what != BACKUP_HOLD))
        cluster_fail(c, "%s", "a question of a backup that has no answer here");
    k->c = c;
    k->t = &r->open->live;
    k->backup = true;
    k->token = e->scan.token;
    if (c->views_busy) {
        k->status = STATUS_BUSY;
    } else {
        encode_view(k);
        add_pages(k);
    }
    cluster_later(c, l, cluster_draw(c, STREAM_STORE, c->store_max), copy_done,
                  k);
}

static void copy_images(struct cluster *c, struct sim_loop *l,
                        const struct effect *e)
{
    struct sim_replica *r = cluster_replica(l->node, e->group);
    struct copying *k = xcalloc(1, sizeof *k);
    const struct copy_source from = source_of(k);
    struct archive_request request;

    if (!r)
        cluster_fail(c, "node %u has no group %u", l->node->id, e->group);
    k->c = c;
    k->t = &r->open->live;
    k->backup = true;
    k->token = e->scan.token;
    k->status = archive_request_decode(e->scan.request, &request);
    if (k->status == STATUS_OK)
        k->status = image_read(&from, &request, &k->bytes);
    cluster_later(c, l, cluster_draw(c, STREAM_STORE, c->store_max), copy_done,
                  k);
}

void copy_scan(struct cluster *c, struct sim_loop *l, const struct effect *e)
{
    if (e->scan.archive)
        copy_images(c, l, e);
    else if (e->scan.backup)
        copy_backup(c, l, e);
    else
        stream_scan(c, l, e);
}

/* Scans the store for a slot move, its cleanup or eviction. Reads now, when the
 * daemon would take its read view, and delivers the result later. */
void copy_look(struct cluster *c, struct sim_loop *l, const struct effect *e)
{
    struct sim_replica *r = cluster_replica(l->node, e->group);
    struct copying *k = xcalloc(1, sizeof *k);
    const struct copy_source from = source_of(k);
    const struct copy_request ask = {.move = e->copy.move, .pass = e->copy.pass,
                                     .bytes = c->o.copy_bytes
                                                  ? MIN_OF(e->copy.bytes,
                                                           c->o.copy_bytes)
                                                  : e->copy.bytes,
                                     .at = e->copy.at};

    if (!r)
        cluster_fail(c, "node %u has no group %u", l->node->id, e->group);
    k->c = c;
    k->t = &r->open->live;
    k->token = e->copy.token;
    if (e->copy.evict) {
        const struct eviction_query evict = eviction_query_decode(ask.at);
        /* Never end this scan early: unlike the daemon, the simulator keeps no
         * read view to continue from. */
        struct copy_source whole = from;
        whole.enough = NULL;
        k->status = eviction_scan(&whole, &evict, &k->bytes, &k->next);
    } else if (e->copy.events) {
        const struct event_query q = event_query_decode(ask.at);
        k->status = event_rows_read(&from, &q, &k->bytes, &k->next);
    } else if (e->copy.waste) {
        k->status =
            move_cleanup_run(&from, ask.move, ask.at, &k->bytes, &k->next);
    } else {
        k->status = copy_run(&from, &ask, &k->bytes);
    }
    if (k->status == STATUS_OK && read_stalls(c, r))
        k->status = STATUS_STALLED;
    if (r->pages_damaged)
        k->status = STATUS_CORRUPT;
    cluster_later(c, l, cluster_draw(c, STREAM_STORE, c->store_max), copy_done,
                  k);
}

static void measure(const struct mem_table *t, struct footprint_range *range)
{
    unsigned end = mem_table_lower(t, slice_of(range->end, sizeof range->end));

    for (unsigned i =
             mem_table_lower(t, slice_of(range->begin, sizeof range->begin));
         i < end; i++)
        range->bytes += t->v[i].bytes->size;
}

void copy_measure(struct sim_loop *l)
{
    struct buf queries = {0};

    if (l->shard)
        footprint_queries(l->shard, &queries);
    for (size_t i = 0; i < queries.size; i += sizeof(struct footprint_query)) {
        const struct footprint_query *q = (void *)(queries.data + i);
        const struct sim_replica *r = cluster_replica(l->node, q->group);

        for (unsigned k = 0; r && r->open && k < q->n; k++)
            measure(&r->open->live, &q->ranges[k]);
        footprint_answer(l->shard, q, (instant){0});
        free(q->ranges);
    }
    buf_release(&queries);
}
