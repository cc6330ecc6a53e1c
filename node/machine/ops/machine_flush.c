/* machine_flush.c - see machine_flush.h. */
#include "node/machine/ops/machine_flush.h"

#include "node/machine/machine_state.h"
#include "proto/base/planted.h"
#include "proto/op/flushdb.h"
#include "proto/slot.h"

/* Returns true if every record of the keyspace in this store is in a locked
 * slot, and no slot move is copying any. */
static bool holds_all(const struct machine *m, const struct lock *k)
{
    if (keyspace_is_together(k->keyspace))
        return slot_set_has(&k->slots, round_slot(k->keyspace)) &&
               (m->move.phase == MOVE_NONE ||
                !move_has(m->move.slots, round_slot(k->keyspace)));
    for (unsigned i = 0; i < SLOT_SET_BYTES; i++)
        if (m->slots[i] & ~k->slots.bits[i])
            return false;
    return m->move.phase == MOVE_NONE;
}

bool machine_may_flush_range(const struct machine *m, const struct lock *k)
{
    const struct group_keyspace *g = keyspaces_find(&m->keyspaces, k->keyspace);

    return (!m->images.on || m->images.bits) &&
           !(g && (g->stream_ms || g->counting)) && holds_all(m, k);
}

static void delete_kind(struct doing *d, enum layout_kind kind)
{
    uint8_t begin[LAYOUT_DATA_PREFIX_BYTES];
    struct buf end = {0};

    begin[0] = (uint8_t)kind;
    put_be32(begin + 1, d->keyspace);
    layout_prefix_end(&end, slice_of(begin, sizeof begin));
    write_set_delete_range(&d->s->set, slice_of(begin, sizeof begin),
                           buf_slice(&end));
    buf_release(&end);
}

static void forget_rows(struct doing *d)
{
    struct view *view = &d->s->view;

    for (unsigned i = 0; i < view->n; i++) {
        struct view_row *row = &view->rows[i];
        const uint8_t *key = view->bytes.data + row->offset;
        if (key[0] == LAYOUT_DATA && get_be32(key + 1) == d->keyspace)
            row->now = (struct view_state){.present = false};
    }
}

/* The flush's transaction may go on to fill the whole keyspace. */
static void drop_share(struct doing *d)
{
    struct group_keyspace *g = keyspaces_counted(&d->m->keyspaces, d->keyspace);

    if (!g || !(g->flags & KEYSPACE_RESERVED))
        return;
    keyspaces_shift(g, -INT64_MAX, -INT64_MAX);
    keyspaces_changed(&d->m->keyspaces, g);
}

/* Fences stay. The leader removes the rows of deadlines and of dead trees
 * later. Calls do not see the deletion, but none follows in this step. */
void machine_flush_range(struct doing *d, uint64_t version)
{
    struct group_keyspace *g = keyspaces_counted(&d->m->keyspaces, d->keyspace);
    uint8_t key[LAYOUT_DATA_PREFIX_BYTES], mark[8];

    if (d->s->unwritten)
        machine_calls_write(d->s, true);
    delete_kind(d, LAYOUT_DATA);
    forget_rows(d);
    machine_due_abandon(d);
    if (d->m->trees) {
        delete_kind(d, LAYOUT_PAGE);
        delete_kind(d, LAYOUT_OWNER);
    }
    if (g && g->evict)
        machine_drop_index(d, g->id);
    if (g) {
        drop_share(d);
        keyspaces_count(&d->m->keyspaces, g, (int64_t)(0 - g->keys),
                        (int64_t)(0 - g->bytes));
        g->counting = false;
    }
    put_u64(mark, version);
    write_set_put(&d->s->set, flush_mark_key(key, d->keyspace),
                  slice_of(mark, sizeof mark));
    d->s->ends = true;
}

bool machine_flush(struct doing *d, const struct lock *k,
                   const struct commit *c)
{
    const enum flushdb_kind kind = flushdb_kind_in(c->operations);

    if (!kind || d->m->gate.mode == GATE_STANDBY)
        return true;
    if (kind == FLUSHDB_LAST_PAGE) {
        if (!PLANTED(FLUSH_KEEPS_SHARE))
            drop_share(d);
        return true;
    }
    if (kind != FLUSHDB_RANGE || d->s->entry.position || d->s->entry.left ||
        !machine_may_flush_range(d->m, k))
        return false;
    machine_flush_range(d, d->version);
    machine_change(d, CHANGE_DELETE, slice_str(""), (struct piece){0}, NULL);
    images_flush(d, k);
    return true;
}
