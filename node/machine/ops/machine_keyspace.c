/* machine_keyspace.c - KEYSPACE and PURGE; what counted keyspaces hold.
 *
 * In the meta group KEYSPACE changes the cluster map (proto/op/keyspace.h). In
 * a data group it tells the limits of a counted keyspace (keyspaces.h); PURGE
 * removes all that is in a dropped one. Lines of the index of deadlines stay
 * behind; the leader sweeps them later (expiry.h). */
#include "node/machine/machine_state.h"

#include <assert.h>

#include "proto/base/planted.h"
#include "proto/old_levels.h"
#include "proto/op/keyspace.h"

enum status machine_keyspace_known(const struct machine *m,
                                   const struct operation *o)
{
    struct keyspace_change change;
    struct keyspace_limits limits;
    enum status st = STATUS_WRONG_VERSION;
    uint32_t keyspace;

    if (m->group == 0 && o->op == OP_KEYSPACE)
        st = keyspace_change_decode(o->value, false, &change);
    else if (m->group && o->op == OP_KEYSPACE)
        st = keyspace_limits_decode(o->value, &limits);
    else if (m->group)
        st = keyspace_purge_decode(o->value, &keyspace);
    return st == STATUS_OK ? STATUS_OK : STATUS_WRONG_VERSION;
}

enum status machine_keyspace_need(struct machine *m, struct machine_step *s,
                                  uint32_t keyspace, const struct operation *o)
{
    struct keyspace_limits l;

    (void)keyspace;
    s->needs_all = true;
    /* A later plain set in this step may meet a default time to live. */
    if (m->group && keyspace_limits_decode(o->value, &l) == STATUS_OK &&
        l.default_ttl_ms)
        s->needs_due = MIN_OF(s->needs_due,
                              s->needs_clock_ms + l.default_ttl_ms);
    return STATUS_OK;
}

enum status machine_purge_need(struct machine *m, struct machine_step *s,
                               uint32_t keyspace, const struct operation *o)
{
    (void)keyspace;
    (void)o;
    written_note_all(&m->written, s->needs_index);
    return STATUS_OK;
}

static void change_map(struct doing *d, const struct operation *o,
                       struct result *r)
{
    struct cluster_map *map = d->m->map;
    uint64_t before = map->epoch;
    struct keyspace_change c;
    uint32_t id = 0;

    r->status = keyspace_change_decode(o->value, false, &c);
    /* As in release 0.3.0, which does not know the bit. */
    if (r->status == STATUS_OK && c.set & KEYSPACE_SET_EVICT_VOLATILE_LRU &&
        map->level < LEVEL_OF_VOLATILE_LRU)
        r->status = STATUS_INVALID;
    if (r->status == STATUS_OK && map->role.kind != CLUSTER_PRIMARY &&
        c.action != KEYSPACE_PURGED)
        r->status = STATUS_READONLY;
    if (r->status == STATUS_OK)
        r->status = keyspace_apply(map, o->key, &c, &id);
    r->argument = id;
    r->version = map->epoch;
    if (map->epoch != before)
        machine_map_changed(d->m, d->s);
}

/* Rows of these keyspaces are not there any more. */
static void forget_rows(struct machine_step *s, uint32_t first, uint32_t last)
{
    for (unsigned i = 0; i < s->view.n; i++) {
        struct view_row *row = &s->view.rows[i];
        const uint8_t *key = s->view.bytes.data + row->offset;
        if ((key[0] == LAYOUT_DATA || key[0] == LAYOUT_FENCE) &&
            row->size >= LAYOUT_DATA_PREFIX_BYTES &&
            get_be32(key + 1) >= first && get_be32(key + 1) <= last)
            row->now = (struct view_state){.present = false};
    }
}

void machine_purge(struct doing *d, uint32_t first, uint32_t last)
{
    const uint8_t kinds[] = {LAYOUT_DATA, LAYOUT_FENCE, LAYOUT_PAGE,
                             LAYOUT_OWNER, LAYOUT_FLUSH};
    /* Write the same as earlier releases, which know fewer kinds. */
    unsigned n = d->s->entry.level >= LEVEL_OF_ATOMIC_FLUSH ? ARRAY_LEN(kinds)
                 : d->m->trees                              ? 4
                                                            : 2;
    uint8_t begin[LAYOUT_DATA_PREFIX_BYTES], end[LAYOUT_DATA_PREFIX_BYTES];
    struct buf behind = {0};

    if (keyspaces_are_purged(&d->m->keyspaces, first, last))
        return;
    for (unsigned i = 0; i < n; i++) {
        layout_data_key(begin, first, slice_of("", 0));
        layout_data_key(end, last, slice_of("", 0));
        if (kinds[i] == LAYOUT_FENCE && PLANTED(PURGED_BY_HALF))
            continue;
        begin[0] = end[0] = kinds[i];
        buf_clear(&behind);
        layout_prefix_end(&behind, slice_of(end, sizeof end));
        write_set_delete_range(&d->s->set, slice_of(begin, sizeof begin),
                               buf_slice(&behind));
    }
    buf_release(&behind);
    for (unsigned i = 0; i < d->m->keyspaces.n; i++) {
        const struct group_keyspace *g = &d->m->keyspaces.v[i];
        if (g->evict && g->id >= first && g->id <= last)
            machine_drop_index(d, g->id);
    }
    forget_rows(d->s, first, last);
    machine_due_abandon(d);
    locks_drop(&d->m->locks, first, last, &d->s->set);
    keyspaces_purged_all(&d->m->keyspaces, first, last);
    event_logs_configure(d->m, d->s);
}

static void limit(struct doing *d, const struct keyspace_limits *l)
{
    struct keyspaces *all = &d->m->keyspaces;
    struct group_keyspace *g = keyspaces_find(all, l->keyspace);
    const uint8_t policy = g ? g->evict : EVICT_NONE;
    const uint64_t stream_ms = g ? g->stream_ms : 0;
    const uint8_t content = g ? g->stream_content : 0;

    keyspaces_limit(all, l);
    g = keyspaces_find(all, l->keyspace);
    if (g && (g->stream_ms != stream_ms || g->stream_content != content))
        event_logs_configure(d->m, d->s);
    if (!g || g->evict == policy)
        return;
    g->evicted_rank = 1; /* the beginning of the new index */
    if (policy)
        machine_drop_index(d, g->id);
    if (!g->keys && !g->counting && d->m->move.phase == MOVE_NONE)
        g->indexing = false;
}

void machine_keyspace(struct doing *d, const struct operation *o,
                      struct result *r)
{
    struct keyspace_limits l;
    uint32_t keyspace;

    if (d->m->group == 0) {
        change_map(d, o, r);
        return;
    }
    if (o->op == OP_PURGE &&
        keyspace_purge_decode(o->value, &keyspace) == STATUS_OK)
        machine_purge(d, keyspace, keyspace);
    else if (o->op == OP_KEYSPACE &&
             keyspace_limits_decode(o->value, &l) == STATUS_OK)
        limit(d, &l);
    else
        assert(!"a command that machine_needs() did not let pass");
}

/* ---- default times to live ---- */

const struct operation *machine_meant(const struct machine *m,
                                      uint32_t keyspace,
                                      const struct operation *o,
                                      struct operation *scratch)
{
    uint64_t ttl = machine_default_ttl(m, keyspace);

    if (!ttl || o->op != OP_SET ||
        o->flags & (OPERATION_TTL | OPERATION_DEADLINE | OPERATION_KEEP_TTL))
        return o;
    *scratch = *o;
    scratch->flags |= OPERATION_TTL;
    scratch->expire = ttl;
    return scratch;
}

/* ---- counting ---- */

/* What the keyspace grows by when the key's value has `size` bytes; -1: when it
 * goes. */
static void growth(const struct doing *d, struct slice key,
                   const struct view_row *row, long size, int64_t *keys,
                   int64_t *bytes)
{
    int64_t before =
        row->now.present
            ? (int64_t)layout_weight(machine_bytes(d->s, row->now.record),
                                     row->now.size)
            : -1;

    *keys = (size >= 0) - (before >= 0);
    *bytes = MAX_OF(size, 0) - MAX_OF(before, 0) +
             *keys * (int64_t)key.size;
}

static struct group_keyspace *counted(const struct doing *d)
{
    return keyspaces_counted(&d->m->keyspaces, d->keyspace);
}

static enum status room(const struct doing *d, struct group_keyspace *g,
                        int64_t keys, int64_t bytes)
{
    enum status st = keyspaces_room(g, keys, bytes);

    if (st != STATUS_BUSY || !d->s->saving)
        return st;
    d->s->over_share = true;
    return STATUS_OK;
}

enum status machine_quota(const struct doing *d, struct slice key,
                          const struct view_row *row, size_t size)
{
    struct group_keyspace *g = counted(d);
    int64_t keys, bytes;

    if (!g || !row)
        return STATUS_OK;
    growth(d, key, row, (long)size, &keys, &bytes);
    return room(d, g, keys, bytes);
}

enum status machine_quota_moved(const struct doing *d, struct slice from,
                                const struct view_row *from_row,
                                struct slice to, const struct view_row *to_row,
                                size_t size)
{
    struct group_keyspace *g = counted(d);
    int64_t keys, bytes, less_keys, less_bytes;

    if (!g)
        return STATUS_OK;
    growth(d, to, to_row, (long)size, &keys, &bytes);
    growth(d, from, from_row, -1, &less_keys, &less_bytes);
    return room(d, g, keys + less_keys, bytes + less_bytes);
}

void machine_count(struct doing *d, struct slice key,
                   const struct view_row *row, long size, uint64_t version,
                   uint64_t deadline)
{
    struct group_keyspace *g = counted(d);
    int64_t keys, bytes;

    if (!g)
        return;
    assert(row); /* machine_needs() names every key of a counted keyspace */
    growth(d, key, row, size, &keys, &bytes);
    if (keys || bytes)
        keyspaces_count(&d->m->keyspaces, g, keys, bytes);
    if (g->evict)
        machine_reindex(d, g, key, machine_row_state(d->s, row),
                        (struct key_state){version, deadline,
                                           (uint64_t)MAX_OF(size, 0)});
}
