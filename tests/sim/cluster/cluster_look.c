/* cluster_look.c - store reads for Redis calls: cache lookups during apply, and
 * read-only calls. Cache hits are random. */
#include <stdlib.h>

#include "node/machine/calls/read_call.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/cluster/cluster_stream.h"

void look_peek(void *arg, uint32_t group, struct slice key, uint32_t want,
               peek_found *found, void *with)
{
    struct sim_loop *l = arg;
    struct sim_replica *r = cluster_replica(l->node, group);
    const struct mem_row *row;
    struct fetched f = {0};
    struct blob *shared = NULL;

    if (!r || !r->open || r->unreadable || r->bad_sector ||
        r->short_of_files || cluster_odds(l->cluster, STREAM_STORE, 300))
        return;
    if (r->applying)
        cluster_fail(l->cluster, "node %u group %u: a peek while applying",
                     l->node->id, group);
    row = mem_table_get(&r->open->live, key);
    if (row) {
        f = (struct fetched){true, mem_row_value(row).size, mem_row_value(row)};
        f.record.size = fetch_given(f.size, want);
    }
    /* Share small pages by reference, as a real store's cache does. */
    if (row && layout_is_page_key(key) && f.size <= FETCH_SMALL_BYTES) {
        shared = blob_copy(f.record);
        f.record = blob_slice(shared);
    }
    found(with, &f, shared);
    blob_unref(shared);
}

/* Simulates prefetching `keys` into `seen`. Nodes with even ids get no values,
 * so replicas would differ if a result depended on this hint. */
void look_expect(void *arg, uint32_t group, const struct slice *keys,
                 unsigned n, struct slice *seen)
{
    struct sim_loop *l = arg;
    struct sim_replica *r = cluster_replica(l->node, group);
    bool cached = r && r->open && l->node->id % 2;

    if (!n || n > PEEK_KEYS)
        cluster_fail(l->cluster, "node %u group %u: %u keys are expected",
                     l->node->id, group, n);
    for (unsigned i = 0; i < n; i++) {
        const struct mem_row *row =
            cached ? mem_table_get(&r->open->live, keys[i]) : NULL;
        seen[i] = row ? mem_row_value(row) : (struct slice){0};
    }
}

static enum status read_row(void *arg, struct slice key, uint32_t want,
                            struct slice *record, size_t *size)
{
    const struct mem_row *row = mem_table_get(arg, key);

    if (!row)
        return STATUS_NOT_FOUND;
    *record = mem_row_value(row);
    *size = record->size;
    record->size = MIN_OF(record->size, (size_t)want);
    return STATUS_OK;
}

enum status look_walk(void *table, struct slice lower, struct slice upper,
                      scratch_host_record *visit, void *visit_arg)
{
    const struct mem_table *t = table;
    unsigned i = mem_table_lower(t, lower), end = mem_table_lower(t, upper);

    while (i < end &&
           visit(visit_arg, mem_row_key(&t->v[i]), mem_row_value(&t->v[i])))
        i++;
    return STATUS_OK;
}

bool read_stalls(struct cluster *c, const struct sim_replica *r)
{
    return r->short_of_files ||
           (c->o.reads_stall && cluster_odds(c, STREAM_STORE, c->stall));
}

struct looked {
    uint64_t token;
    enum status status;
    struct blob *answer;
};

static void look_done(struct cluster *c, struct sim_loop *l, void *arg,
                      bool dropped)
{
    struct looked *x = arg;
    struct event done = {.type = EVENT_READ};

    done.read.token = x->token;
    done.read.status = x->status;
    done.read.record = blob_slice(x->answer);
    if (!dropped)
        loop_step(c, l, &done);
    blob_unref(x->answer);
    free(x);
}

/* Runs a read-only Redis command on the current state, and delivers the result
 * later. */
void look_begin(struct cluster *c, struct sim_loop *l, struct sim_replica *r,
                const struct effect *e)
{
    struct looked *x = xcalloc(1, sizeof *x);
    struct read_call_context k = {.walk = look_walk};
    struct read_call look;

    x->token = e->read.token;
    x->status = shard_look(l->shard, x->token, &look);
    if (x->status == STATUS_OK && r->unreadable &&
        cluster_odds(c, STREAM_STORE, 300))
        x->status = STATUS_QUARANTINED;
    if (x->status == STATUS_OK && read_stalls(c, r))
        x->status = STATUS_STALLED;
    if (x->status == STATUS_OK)
        x->status = read_call_run(&k, &look, READ_CALL_ON_WORKER, read_row,
                                  stream_table(l, r, e));
    if (x->status == STATUS_OK)
        x->answer = blob_copy(buf_slice(&k.answer));
    read_call_context_release(&k);
    cluster_later(c, l, cluster_draw(c, STREAM_STORE, c->store_max), look_done,
                  x);
}
