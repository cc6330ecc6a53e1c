/* machine_import.c - IMPORT stores the records of incoming slots, and DISCARD
 * deletes a move's leftovers. See move.h, copy_page.h and move_cleanup.h.
 *
 * Until the group takes the slots, imported records are not read, counted or
 * reported to watches. Pass 1 writes each key once into empty slots, so it
 * reads nothing. Later passes, and changes from an archive, read the old
 * records, to update the indexes and the slots' usage.
 *
 * Replacing a key's record does not delete its tree, because a later item may
 * show that the key was renamed. The audit (reclaim.h) finds dead trees.
 *
 * A standby imports into slots that it owns (standby/replay_page.h). */
#include "node/machine/machine_state.h"

#include <assert.h>

#include "node/machine/host/overlay.h"
#include "node/machine/move/copy_page.h"
#include "node/machine/move/move_cleanup.h"
#include "node/machine/ops/machine_flush.h"
#include "node/machine/standby/replay_page.h"
#include "node/machine/state/reclaim.h"
#include "node/machine/state/tree_owner.h"
#include "proto/backup/page_bits.h"
#include "proto/base/planted.h"
#include "proto/slot.h"

/* Makes a move's target report previous values for a while, because watches
 * that need them move with the slots. */
static const struct operation remember = {.op = OP_REMEMBER,
                                          .argument = 300000 /* ms */};

enum import_mode {
    IMPORT_FIRST, /* into empty slots that are moving here */
    IMPORT_AGAIN, /* into the same slots, replacing records */
    IMPORT_OWNED, /* into the group's own slots */
};

/* ---- before applying ---- */

enum status machine_import_known(const struct machine *m,
                                 const struct operation *o)
{
    struct copy_head head;

    (void)m;
    if (copy_check(o->value, &head) != STATUS_OK ||
        (head.flags & COPY_OWNED && replay_page_check(o->value) != STATUS_OK))
        return STATUS_WRONG_VERSION;
    return STATUS_OK;
}

/* Returns true if the page replaces no record. */
static bool is_first_copy(const struct copy_head *h)
{
    return h->pass == 1 && (!(h->flags & COPY_REPLAY) || PLANTED(REPLAY_BLIND));
}

/* Requests the old records that a page of a slot move replaces. They depend
 * only on the page, not on the move's state. */
enum status machine_import_need(struct machine *m, struct machine_step *s,
                                uint32_t keyspace, const struct operation *o)
{
    struct copy_reader r = copy_reader_of(o->value);
    struct copy_item item;

    if (r.head.flags & COPY_REMEMBERS)
        (void)machine_remember_next(m, s, keyspace, &remember);
    while (copy_next(&r, &item)) {
        if (r.head.flags & COPY_OWNED)
            replay_page_need(s, &item);
        if (item.kind == COPY_FLUSH)
            (void)machine_purge_need(m, s, keyspace, o);
        if (!copy_item_is_data(&item))
            continue;
        written_note(&m->written, item.key, s->needs_index);
        if (!is_first_copy(&r.head))
            view_need(&s->view, item.key, LAYOUT_VALUE_HEADER_BYTES);
    }
    return STATUS_OK;
}

/* ---- records ---- */

/* Updates the move's usage when `after` replaces the record in `row`. An empty
 * `after` is a deletion. */
static void count(struct doing *d, size_t key, const struct view_row *row,
                  struct slice after)
{
    struct move_held *h = move_held_of(&d->m->move, d->keyspace);

    if (row && row->now.present) {
        uint64_t before =
            layout_weight(machine_bytes(d->s, row->now.record), row->now.size);
        h->keys -= MIN_OF(h->keys, UINT64_C(1));
        h->bytes -= MIN_OF(h->bytes, key + before);
    }
    if (after.size) {
        h->keys++;
        h->bytes += key + layout_weight(after, after.size);
    }
}

/* A record's deadlines in the deadline index. */
struct lines {
    uint64_t key, fields;
};

static struct lines lines_of(struct slice record)
{
    struct layout_value v = {0};

    if (record.size && layout_value_parse(record, &v) != STATUS_OK)
        assert(!"a record that was not checked");
    return (struct lines){v.expire_at_ms, layout_fields_due(v.flags, v.bytes)};
}

static void reindex(struct doing *d, struct slice key,
                    const struct view_row *row, struct slice after)
{
    struct group_keyspace *g = machine_evicting(d);

    if (g)
        machine_reindex(d, g, key, machine_row_state(d->s, row),
                        machine_record_state(after, after.size));
}

static void count_owned(struct doing *d, struct slice key,
                        const struct view_row *row, struct slice after)
{
    const struct key_state now = machine_record_state(after, after.size);

    machine_count(d, key, row, after.size ? (long)now.weight : -1, now.version,
                  now.deadline);
}

static void import_data(struct doing *d, const struct copy_item *i,
                        enum import_mode mode)
{
    struct machine_step *s = d->s;
    /* The initial full copy reads no old records, so `row` is then NULL unless
     * another page in this batch requested it. */
    struct view_row *row = view_find(&s->view, i->key);
    struct slice key = slice_of(i->key.data + LAYOUT_DATA_PREFIX_BYTES,
                                i->key.size - LAYOUT_DATA_PREFIX_BYTES);
    size_t before = row && row->now.present ? row->now.size : 0;
    struct lines old = lines_of(before ? machine_bytes(s, row->now.record)
                                       : slice_str(""));
    struct lines new = lines_of(i->value);

    assert(mode == IMPORT_FIRST || row); /* see machine_import_need() */
    if (before && row->now.moved)
        old.key = row->now.deadline;
    if (mode == IMPORT_OWNED) {
        count_owned(d, key, row, i->value);
    } else {
        count(d, key.size, row, i->value);
        reindex(d, key, row, i->value);
    }
    machine_due_move(d, key, old.key, new.key);
    machine_fields_move(d, key, old.fields, new.fields);
    if (i->value.size)
        write_set_put(&s->set, i->key, i->value);
    else if (before)
        write_set_delete(&s->set, i->key);
    if (!row)
        return;
    row->now = (struct view_state){.present = i->value.size};
    if (!i->value.size)
        return;
    row->now.size = (uint32_t)i->value.size;
    row->now.record = (struct piece){
        .where = PIECE_SET, .size = (uint32_t)i->value.size,
        .offset = s->set.records.size - i->value.size};
}

/* Sets a record's deadline. An archive's base may already have a later version
 * of the record, or lack it; later items then account for that. */
static void import_deadline(struct doing *d, const struct copy_item *i)
{
    struct view_row *row = view_find(&d->s->view, i->key);
    struct slice key = slice_of(i->key.data + LAYOUT_DATA_PREFIX_BYTES,
                                i->key.size - LAYOUT_DATA_PREFIX_BYTES);
    struct key_state was = machine_row_state(d->s, row), now = was;
    struct group_keyspace *g = machine_evicting(d);

    /* Compare the headers up to the deadline: type, flags and version. */
    if (!row || !row->now.present || PLANTED(PATCH_NOT_REPLAYED) ||
        memcmp(machine_bytes(d->s, row->now.record).data, i->value.data,
               COPY_VALUE_VERSION_AT + sizeof(uint64_t)) != 0)
        return;
    now.deadline = lines_of(i->value).key;
    if (g)
        machine_reindex(d, g, key, was, now);
    machine_due_move(d, key, was.deadline, now.deadline);
    write_set_patch(&d->s->set, i->key, i->value);
    row->now.moved = true;
    row->now.deadline = now.deadline;
}

/* Removes a replaced fencing token from the deadline index. */
static void replace_fence(struct doing *d, struct slice key,
                          const struct copy_item *i)
{
    struct view_row *row = view_find(&d->s->view, i->key);
    const uint32_t size = (uint32_t)i->value.size;
    struct layout_fence f;

    assert(row);
    if (row->now.present &&
        !layout_fence_parse(machine_bytes(d->s, row->now.record), &f))
        machine_due_drop(d, LAYOUT_FENCE, key, f.drop_after_ms);
    row->now = (struct view_state){
        .present = size, .size = size,
        .record = {.where = PIECE_AT, .size = size, .data = i->value.data}};
}

/* Imports a key's fencing token. After a move, the old one may stay in the
 * deadline index until a sweep removes it. A standby does not sweep. */
static void import_fence(struct doing *d, const struct copy_item *i,
                         enum import_mode mode)
{
    struct slice key = slice_of(i->key.data + LAYOUT_DATA_PREFIX_BYTES,
                                i->key.size - LAYOUT_DATA_PREFIX_BYTES);
    struct layout_fence f;

    if (PLANTED(FENCES_LEFT_BEHIND))
        return;
    if (mode == IMPORT_OWNED)
        replace_fence(d, key, i);
    if (i->kind == COPY_GONE) {
        write_set_delete(&d->s->set, i->key);
        return;
    }
    if (layout_fence_parse(i->value, &f) != STATUS_OK)
        assert(!"a fence that was not checked");
    write_set_put(&d->s->set, i->key, i->value);
    machine_due_add(d, LAYOUT_FENCE, key, f.drop_after_ms);
}

/* Imports a keyspace's settings. Its keys are counted without limits until this
 * group's leader sets them. */
static void import_keyspace(struct doing *d, const struct copy_item *i)
{
    struct keyspaces *own = &d->m->keyspaces;
    struct keyspaces k = {0};

    if (keyspaces_load(&k, i->key, i->value) != STATUS_OK)
        assert(!"a keyspace that was not checked");
    if (k.n_purged)
        machine_purge(d, k.purged[0].first, k.purged[0].last);
    else if (!keyspaces_find(own, k.v[0].id))
        keyspaces_limit(own, &(struct keyspace_limits){
                                 .keyspace = k.v[0].id,
                                 .flags = k.v[0].flags &
                                          (KEYSPACE_UNCOUNTED |
                                           KEYSPACE_COUNTED_LATE),
                                 .default_ttl_ms = k.v[0].default_ttl_ms});
    /* Not in a restore: a backup's epochs are those of another cluster. */
    if (k.n && k.v[0].stream_ms && d->m->move.other &&
        !PLANTED(STREAM_NOT_INHERITED)) {
        keyspaces_inherit_stream(own, &k.v[0]);
        event_logs_configure(d->m, d->s);
    }
    keyspaces_release(&k);
}

/* Raises the counter from which the group assigns tree IDs to `number`, so that
 * no imported ID is assigned again. An ID also names the group that issued it,
 * but that is ignored: in a restored backup, IDs from another cluster carry
 * this cluster's group IDs. The counter is passed on with moved slots, also to
 * groups added later. */
static void import_number(struct doing *d, uint64_t number)
{
    machine_trees_beyond(d, PLANTED(NUMBERS_LEFT_BEHIND) ? 1 : number);
}

/* Returns OK, or INCOMPLETE if the page must be fetched. */
static enum status read_page(struct machine_step *s, struct slice key,
                             struct overlay_record *out)
{
    struct overlay *o = machine_calls_overlay(s);

    return overlay_read(o, overlay_row(o, key), VIEW_WHOLE, out);
}

/* Returns false if a page whose bits the items set must be fetched first. The
 * view cannot provide them, because it cuts records short when it is full. */
static bool has_pages(struct machine_step *s, struct copy_reader items)
{
    struct overlay_record page;
    struct copy_item i;
    bool all = true;

    while (copy_next(&items, &i))
        if (i.kind == COPY_BITS)
            all &= read_page(s, i.key, &page) == STATUS_OK;
    return all;
}

static void import_bits(struct doing *d, const struct copy_item *i)
{
    struct overlay_record old;
    uint8_t *page;

    if (read_page(d->s, i->key, &old) != STATUS_OK)
        assert(!"a page that was not fetched");
    if (!old.present || old.size < page_bits_end(copy_item_page(i)))
        return;
    page = write_set_put_reserve(&d->s->set, i->key, old.size);
    memcpy(page, old.bytes.data, old.size);
    page_bits_apply(copy_item_page(i), page);
}

static void import_tree(struct doing *d, const struct copy_item *i,
                        enum import_mode mode)
{
    uint64_t tree = get_be64(i->key.data + 5);
    uint8_t key[LAYOUT_OWNER_KEY_BYTES];
    enum copy_owner owner;
    uint16_t slot;

    if (i->kind == COPY_GONE) {
        write_set_delete(&d->s->set, i->key);
        return;
    }
    if (copy_item_owner(i, &owner, &slot, &d->keyspace) != STATUS_OK)
        assert(!"a tree that was not checked");
    if (keyspaces_is_purged(&d->m->keyspaces, d->keyspace) ||
        (mode != IMPORT_OWNED && !machine_is_away(d->m, slot)))
        return;
    if (i->kind == COPY_BITS) {
        import_bits(d, i);
        return;
    }
    if (i->key.size == COPY_PAGE_KEY_BYTES) {
        write_set_put(&d->s->set, i->key, copy_item_page(i));
        return;
    }
    write_set_put(&d->s->set, layout_owner_key(key, d->keyspace, tree),
                  i->value);
    import_number(d, MAX_OF(tree_number(tree), UINT64_C(1)));
}

static void import_record(struct doing *d, const struct copy_item *i,
                          enum import_mode mode)
{
    uint64_t last;
    uint16_t slot;

    if (i->key.data[0] == LAYOUT_KEYSPACE) {
        import_keyspace(d, i);
        return;
    }
    if (i->key.data[0] == LAYOUT_NEXT_TREE) {
        if (tree_last_parse(i->value, &last) == STATUS_OK)
            import_number(d, last);
        return;
    }
    if (copy_item_is_tree(i)) {
        import_tree(d, i, mode);
        return;
    }
    d->keyspace = get_be32(i->key.data + 1);
    if (keyspaces_is_purged(&d->m->keyspaces, d->keyspace) ||
        (mode != IMPORT_OWNED &&
         !(move_cleanup_slot(i->key, &slot) && machine_is_away(d->m, slot))))
        return;
    if (i->kind == COPY_SAME)
        import_deadline(d, i);
    else if (i->key.data[0] == LAYOUT_DATA)
        import_data(d, i, mode);
    else
        import_fence(d, i, mode);
}

/* Replays a flush in a restore. `version` is above those of all its records. */
static void import_flush(struct doing *d, const struct copy_item *i,
                         uint64_t version)
{
    struct move_held *held;

    d->keyspace = get_be32(i->key.data + 1);
    machine_flush_range(d, version);
    held = move_held_of(&d->m->move, d->keyspace);
    held->keys = held->bytes = 0;
}

/* ---- a page ---- */

static void import_item(struct doing *d, const struct copy_item *i,
                        enum import_mode mode)
{
    struct sessions *sessions = &d->m->sessions;
    const bool inherits = d->m->gate.mode == GATE_STANDBY;

    switch (i->kind) {
    case COPY_RECORD:
    case COPY_GONE:
    case COPY_SAME:
    case COPY_BITS:
        import_record(d, i, mode);
        break;
    case COPY_RESULT:
        if (inherits)
            sessions_inherit_result(sessions, i->key.data + 1, i->value,
                                    d->s->clock_ms, &d->s->set);
        else if (!PLANTED(RESULTS_LEFT_BEHIND))
            sessions_import_result(sessions, i->key.data + 1, i->value,
                                   d->s->clock_ms);
        break;
    case COPY_CLIENT:
        if (inherits)
            sessions_inherit_client(sessions, i->key.data + 1,
                                    get_u64(i->value.data),
                                    get_u64(i->value.data + 8), d->s->clock_ms);
        else if (!PLANTED(ACKNOWLEDGED_LEFT_BEHIND))
            sessions_import_client(sessions, i->key.data + 1,
                                   get_u64(i->value.data),
                                   get_u64(i->value.data + 8),
                                   d->s->clock_ms);
        break;
    case COPY_FLUSH: /* see the callers */
    case COPY_HERE:
        break;
    }
}

void machine_import_owned(struct doing *d, const struct copy_item *i)
{
    import_item(d, i, IMPORT_OWNED);
}

/* Returns true if this is the page that the target expects next. */
static bool follows(const struct move *m, const struct copy_head *h)
{
    return m->phase == MOVE_IN && m->id == h->move && m->pass == h->pass &&
           !m->whole &&
           (copy_cursor_hash(buf_slice(&m->at)) == h->after ||
            PLANTED(CURSOR_UNCHECKED));
}

static void end_pass(struct move *m, const struct copy_head *h)
{
    buf_clear(&m->at);
    m->done = h->pass;
    if (h->flags & COPY_FROZEN || (m->pass > 1 && PLANTED(TAKE_UNFROZEN)))
        m->whole = true;
    else
        m->pass++;
}

void machine_import(struct doing *d, const struct operation *o,
                    struct result *r)
{
    struct copy_reader page = copy_reader_of(o->value);
    struct move *m = &d->m->move;
    struct copy_item item;
    bool any = false;

    if (page.head.flags & COPY_REPLAY && !has_pages(d->s, page)) {
        d->s->waits = true;
        return;
    }
    if (page.head.flags & COPY_OWNED) {
        r->status = replay_page_apply(d, o->value);
        return;
    }
    if (!follows(m, &page.head)) {
        r->status = STATUS_NOT_MET;
        return;
    }
    while (copy_next(&page, &item)) {
        if (item.kind == COPY_FLUSH)
            import_flush(d, &item, page.head.version + 1);
        import_item(d, &item,
                    is_first_copy(&page.head) ? IMPORT_FIRST : IMPORT_AGAIN);
        any = true;
    }
    if (any)
        copy_position_after(&item, &m->at);
    m->clock = MAX_OF(m->clock, page.head.clock);
    m->version = page.head.version;
    if (page.head.flags & COPY_REMEMBERS)
        machine_remember(d, &remember, r);
    if (page.head.flags & COPY_DOCUMENTS)
        machine_remember_until(d, CONTENT_DOCUMENTS,
                               d->s->clock_ms + remember.argument);
    images_inherit(d, page.head.cut);
    if (page.head.flags & COPY_END)
        end_pass(m, &page.head);
    machine_put_move(d);
}

/* ---- leftovers ---- */

enum status machine_discard_known(const struct machine *m,
                                  const struct operation *o)
{
    struct reader r = reader_of(o->value);
    struct slice key, lines;

    (void)m;
    while (move_cleanup_next(&r, &key))
        r.failed |= move_cleanup_lines(key, &lines) && !reclaim_check(lines);
    return r.failed ? STATUS_WRONG_VERSION : STATUS_OK;
}

/* Returns true if a discarded record's size must be read to update usage. A
 * move's target receives a keyspace's settings after its keys, so it assumes
 * that any keyspace may track usage. */
static bool is_weighed(const struct machine *m, struct slice key, bool all)
{
    uint32_t keyspace;

    if (key.size < LAYOUT_DATA_PREFIX_BYTES || key.data[0] != LAYOUT_DATA)
        return false;
    keyspace = get_be32(key.data + 1);
    return all || machine_counted(m, keyspace) ||
           (keyspace && m->move.phase != MOVE_GIVEN);
}

enum status machine_discard_need(struct machine *m, struct machine_step *s,
                                 uint32_t keyspace, const struct operation *o)
{
    struct reader r = reader_of(o->value);
    struct slice key;

    (void)keyspace;
    while (move_cleanup_next(&r, &key)) {
        written_note(&m->written, key, s->needs_index);
        if (is_weighed(m, key, s->needs_all))
            view_need(&s->view, key, LAYOUT_VALUE_HEADER_BYTES);
    }
    return STATUS_OK;
}

/* Subtracts a leftover record's usage. Returns true if the move's state
 * changed. */
static bool count_down(struct doing *d, struct slice key,
                       const struct view_row *row)
{
    struct slice user = slice_of(key.data + LAYOUT_DATA_PREFIX_BYTES,
                                 key.size - LAYOUT_DATA_PREFIX_BYTES);

    d->keyspace = get_be32(key.data + 1);
    if (move_leftovers_are_counted(&d->m->move)) {
        machine_count(d, user, row, -1, 0, 0);
        return false;
    }
    count(d, user.size, row, slice_of("", 0));
    reindex(d, user, row, slice_of("", 0));
    return true;
}

void machine_discard(struct doing *d, const struct operation *o,
                     struct result *r)
{
    struct reader in = reader_of(o->value);
    const struct move *m = &d->m->move;
    bool changed = false;
    struct slice key, lines;
    uint16_t slot;

    if (!move_has_leftovers(m) || m->id != o->argument) {
        r->status = STATUS_NOT_MET;
        return;
    }
    while (move_cleanup_next(&in, &key)) {
        struct view_row *row = view_find(&d->s->view, key);
        if (move_cleanup_lines(key, &lines))
            machine_reclaim_lines(d->s, lines);
        if (!move_cleanup_slot(key, &slot) || !machine_is_away(d->m, slot))
            continue;
        write_set_delete(&d->s->set, key);
        if (!row)
            continue;
        if (row->now.present && is_weighed(d->m, key, false))
            changed |= count_down(d, key, row);
        row->now = (struct view_state){.present = false};
    }
    if (changed)
        machine_put_move(d);
}
