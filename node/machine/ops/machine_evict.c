/* machine_evict.c - keeps the eviction index, and applies EVICT. See
 * eviction.h. */
#include "node/machine/machine_state.h"

#include <assert.h>

#include "node/machine/state/eviction.h"
#include "proto/slot.h"

/* ---- the index ---- */

/* Returns the key's sort value in the eviction index, or 0 if not indexed. */
static uint64_t rank_of(const struct group_keyspace *g,
                        const struct key_state *k)
{
    if (g->evict == EVICT_VOLATILE_LRU && !k->deadline)
        return 0;
    return g->evict == EVICT_TTL ? k->deadline : k->version;
}

static struct slice line_key(struct doing *d, uint64_t rank, struct slice key)
{
    buf_clear(&d->s->key);
    eviction_key_append(&d->s->key, d->keyspace, rank, key);
    return buf_slice(&d->s->key);
}

static void put_line(struct doing *d, const struct group_keyspace *g,
                     struct slice key, const struct key_state *k,
                     uint64_t written_ms)
{
    const struct eviction_line line = {
        .version = k->version, .weight = key.size + k->weight,
        .time = g->evict == EVICT_TTL ? k->deadline : written_ms};

    if (rank_of(g, k))
        eviction_value_write(
            write_set_put_reserve(&d->s->set, line_key(d, rank_of(g, k), key),
                                  EVICTION_VALUE_BYTES),
            &line);
}

struct key_state machine_record_state(struct slice record, size_t size)
{
    struct layout_value v;

    if (layout_value_parse(record, &v) != STATUS_OK)
        return (struct key_state){0};
    return (struct key_state){v.version, v.expire_at_ms,
                              layout_weight(record, size)};
}

struct key_state machine_row_state(const struct machine_step *s,
                                   const struct view_row *row)
{
    struct key_state k = {0};

    if (row && row->now.present)
        k = machine_record_state(machine_bytes(s, row->now.record),
                                 row->now.size);
    if (k.version && row->now.moved)
        k.deadline = row->now.deadline;
    return k;
}

void machine_reindex(struct doing *d, struct group_keyspace *g,
                     struct slice key, struct key_state was,
                     struct key_state now)
{
    uint64_t from = rank_of(g, &was), to = rank_of(g, &now);

    /* Keep the index record if only the deadline changed and the index is not
     * sorted by it. Rewriting it would make the key look newly written. */
    if (from == to && was.version == now.version && was.weight == now.weight)
        return;
    if (from && from != to)
        write_set_delete(&d->s->set, line_key(d, from, key));
    put_line(d, g, key, &now, d->s->clock_ms);
    /* Track the lowest position written, so that the leader's eviction scan
     * does not miss the key. Keys of incoming slots are left out, because the
     * leader rescans when it gains them. */
    if (to && (d->m->move.phase != MOVE_IN ||
               !machine_is_away(d->m, slot_in(d->keyspace, key))))
        g->lowest_rank = MIN_OF(g->lowest_rank, to);
}

void machine_drop_index(struct doing *d, uint32_t keyspace)
{
    struct buf begin = {0}, end = {0};

    eviction_key_append(&begin, keyspace, 0, slice_of("", 0));
    layout_prefix_end(&end, slice_of(begin.data, LAYOUT_DATA_PREFIX_BYTES));
    write_set_delete_range(&d->s->set, buf_slice(&begin), buf_slice(&end));
    buf_release(&begin);
    buf_release(&end);
}

/* ---- EVICT ---- */

enum status machine_evict_known(const struct machine *m,
                                const struct operation *o)
{
    struct eviction_command c;

    (void)m;
    return o->argument <= UINT32_MAX && eviction_decode(o->value, &c)
               ? STATUS_OK
               : STATUS_WRONG_VERSION;
}

static struct eviction_command command_of(const struct operation *o)
{
    struct eviction_command c;

    if (!eviction_decode(o->value, &c))
        assert(!"a command that machine_needs() did not let pass");
    return c;
}

enum status machine_evict_need(struct machine *m, struct machine_step *s,
                               uint32_t keyspace, const struct operation *o)
{
    struct eviction_command c = command_of(o);
    struct eviction_line line;

    keyspace = (uint32_t)o->argument;
    while (c.action != EVICTION_COUNT && eviction_next(&c.body, &line)) {
        struct slice key = machine_data_key(s, keyspace, line.key);
        view_need(&s->view, key, LAYOUT_VALUE_HEADER_BYTES);
        if (c.action != EVICTION_REMOVE)
            continue;
        written_note(&m->written, key, s->needs_index);
        machine_remember_need(s, key);
    }
    return STATUS_OK;
}

static struct key_state state_of(struct doing *d, struct slice key)
{
    return machine_row_state(
        d->s, view_find(&d->s->view, machine_data_key(d->s, d->keyspace, key)));
}

/* Returns true if the key was evicted. */
static bool evict(struct doing *d, struct group_keyspace *g,
                  const struct eviction_line *line)
{
    const struct key_state k = state_of(d, line->key);
    struct current c;

    if (machine_is_away(d->m, slot_in(d->keyspace, line->key)))
        return false;
    if (!k.version || rank_of(g, &k) != line->rank) {
        /* The key was deleted or rewritten since it was chosen. Delete its old
         * index record, although that is normally gone already. */
        write_set_delete(&d->s->set, line_key(d, line->rank, line->key));
        return false;
    }
    if (k.version != line->version ||
        machine_is_locked(d->m, d->keyspace, line->key)) {
        g->lowest_rank = MIN_OF(g->lowest_rank, line->rank);
        return false;
    }
    machine_current(d, line->key, &c);
    if (!c.present) /* the key has just expired */
        return false;
    g->evicted_rank = line->rank;
    machine_discard_value(d, line->key, &c);
    machine_remove(d, line->key, c.row, c.v.expire_at_ms);
    machine_change(d, CHANGE_DELETE, line->key, (struct piece){0}, &c)
        ->key_event = KEY_EVENT_EVICTED;
    return true;
}

static enum status count(struct machine *m, struct group_keyspace *g,
                         struct reader body)
{
    uint64_t keys = reader_u64(&body);
    uint64_t bytes = reader_u64(&body);

    if (!g->counting)
        return STATUS_NOT_MET;
    keyspaces_count(&m->keyspaces, g, (int64_t)keys, (int64_t)bytes);
    g->counting = false;
    return STATUS_OK;
}

/* Adds existing keys to the eviction index. Their write times are unknown, so
 * they are indexed as the oldest. */
static void index_keys(struct doing *d, struct group_keyspace *g,
                       struct eviction_command *c)
{
    struct eviction_line line;

    while (eviction_next(&c->body, &line)) {
        const struct key_state k = state_of(d, line.key);
        put_line(d, g, line.key, &k, 0);
    }
    if (c->action != EVICTION_INDEX_LAST)
        return;
    g->indexing = false;
    g->lowest_rank = 0;
    keyspaces_changed(&d->m->keyspaces, g);
}

void machine_evict(struct doing *d, const struct operation *o, struct result *r)
{
    struct eviction_command c = command_of(o);
    struct group_keyspace *g;
    struct eviction_line line;

    d->keyspace = (uint32_t)o->argument;
    g = keyspaces_counted(&d->m->keyspaces, d->keyspace);
    if (!g || g->changed != c.epoch ||
        (c.action != EVICTION_COUNT &&
         (!g->evict || g->indexing == (c.action == EVICTION_REMOVE))))
        r->status = STATUS_NOT_MET;
    else if (c.action == EVICTION_COUNT)
        r->status = count(d->m, g, c.body);
    else if (c.action != EVICTION_REMOVE)
        index_keys(d, g, &c);
    else
        while (eviction_next(&c.body, &line))
            r->argument += evict(d, g, &line);
}
