/* replay_page.c - see replay_page.h. */
#include "node/machine/standby/replay_page.h"

#include <assert.h>
#include <stdlib.h>

#include "node/machine/machine_state.h"
#include "node/machine/ops/machine_flush.h"
#include "node/machine/state/tree_owner.h"
#include "proto/levels.h"
#include "proto/old_levels.h"
#include "proto/slot.h"
#include "proto/standby/replay_torn.h"

/* Expired cached replies that any page may drop. A standby has few entries, so
 * the usual number per entry would not keep up. */
enum { SESSION_DROPS = 1024 };

/* A tree that has lost its key, or has arrived without one. */
struct orphan {
    uint64_t tree;
    uint32_t keyspace;
    uint16_t slot;
    bool adopted;
};

struct replaying {
    struct doing *d;
    struct replay_span span;
    struct copy_reader items; /* after the span */
    struct buf orphans;
    uint64_t version; /* the highest of the primary */
    bool flushed;     /* by an item so far */
};

/* ---- items ---- */

static enum status read_span(struct copy_reader *in, struct replay_span *span)
{
    struct copy_item first;

    return copy_next(in, &first) && first.kind == COPY_HERE
               ? replay_span_decode(first.key, span)
               : STATUS_CORRUPT;
}

static uint32_t keyspace_of(const struct copy_item *i)
{
    return get_be32(i->key.data + 1);
}

static bool is_owner(const struct copy_item *i)
{
    return copy_item_is_tree(i) && i->key.size == COPY_TREE_KEY_BYTES;
}

/* Of a key's record, its fencing token, or the owner record of its tree. */
static struct slice user_key(const struct copy_item *i)
{
    return is_owner(i) ? slice_of(i->value.data + 1, i->value.size - 1)
                       : slice_of(i->key.data + LAYOUT_DATA_PREFIX_BYTES,
                                  i->key.size - LAYOUT_DATA_PREFIX_BYTES);
}

static uint64_t version_of(const struct copy_item *i)
{
    return i->kind == COPY_RECORD && copy_item_is_data(i)
               ? get_u64(i->value.data + COPY_VALUE_VERSION_AT)
               : 0;
}

static bool is_valid(const struct copy_item *i)
{
    const uint8_t kind = i->key.data[0];

    if (i->kind == COPY_HERE || kind == LAYOUT_KEYSPACE)
        return false;
    if (kind == LAYOUT_SESSION || kind == LAYOUT_NEXT_TREE ||
        i->kind == COPY_FLUSH)
        return i->mark == SLOT_COUNT;
    if (layout_is_page_key(i->key))
        return i->mark < SLOT_COUNT &&
               (i->kind == COPY_GONE || i->mark == get_u16(i->value.data));
    return i->mark == slot_in(keyspace_of(i), user_key(i)) &&
           version_of(i) <= INT64_MAX;
}

enum status replay_page_check(struct slice page)
{
    struct copy_reader in = copy_reader_of(page);
    struct replay_span span;
    struct copy_item i;

    if (read_span(&in, &span) != STATUS_OK || in.head.version > INT64_MAX ||
        !(in.head.flags & COPY_REPLAY))
        return STATUS_CORRUPT;
    while (copy_next(&in, &i))
        if (!is_valid(&i) || span.hold >= REPLAY_SHOW)
            return STATUS_CORRUPT;
    return STATUS_OK;
}

unsigned replay_page_level(struct slice page)
{
    struct copy_reader in = copy_reader_of(page);
    struct replay_span span;

    return read_span(&in, &span) || span.hold ? LEVEL_OF_STANDBY_CUTS : 0;
}

bool replay_page_is_release(struct slice page)
{
    struct copy_reader in = copy_reader_of(page);
    struct replay_span span;

    return in.head.flags & COPY_REPLAY && read_span(&in, &span) == STATUS_OK &&
           span.hold >= REPLAY_SHOW;
}

void replay_page_need(struct machine_step *s, const struct copy_item *i)
{
    if (i->kind == COPY_HERE)
        return;
    if (i->key.data[0] == LAYOUT_FENCE)
        view_need(&s->view, i->key, LAYOUT_FENCE_BYTES);
    else if (is_owner(i))
        view_need(&s->view, machine_data_key(s, keyspace_of(i), user_key(i)),
                  LAYOUT_VALUE_HEADER_BYTES);
}

/* Returns the row of the user key that a record or owner item is about. */
static const struct view_row *row_of(struct machine_step *s,
                                     const struct copy_item *i)
{
    const struct view_row *row = view_find(
        &s->view, is_owner(i) ? machine_data_key(s, keyspace_of(i), user_key(i))
                              : i->key);

    assert(row);
    return row;
}

/* ---- trees ---- */

static uint64_t tree_in(const struct machine_step *s,
                        const struct view_row *row)
{
    uint64_t tree = 0;

    if (row->now.present &&
        tree_named_by(machine_bytes(s, row->now.record), &tree) != STATUS_OK)
        assert(!"a record that was not checked");
    return tree;
}

static void note_orphan(struct replaying *x, const struct copy_item *i,
                        uint64_t tree)
{
    const struct orphan o = {tree, keyspace_of(i), (uint16_t)i->mark, false};

    if (tree && tree != tree_in(x->d->s, row_of(x->d->s, i)))
        buf_append(&x->orphans, &o, sizeof o);
}

static int by_tree(const void *a, const void *b)
{
    const struct orphan *x = a, *y = b;

    if (x->tree != y->tree)
        return x->tree < y->tree ? -1 : 1;
    return (x->keyspace > y->keyspace) - (x->keyspace < y->keyspace);
}

/* Returns how many distinct orphans are left. */
static size_t sort_orphans(struct orphan *v, size_t count)
{
    size_t n = 1;

    qsort(v, count, sizeof *v, by_tree);
    for (size_t i = 1; i < count; i++)
        if (by_tree(&v[n - 1], &v[i]))
            v[n++] = v[i];
        else /* independent of qsort()'s order */
            v[n - 1].slot = MIN_OF(v[n - 1].slot, v[i].slot);
    return n;
}

/* An orphan is dead unless it was renamed, which happens only within its slot.
 * If the slot's changes span several pages, the audit has to decide. */
static void bury_orphans(struct replaying *x)
{
    struct doing *d = x->d;
    struct orphan *v = (void *)x->orphans.data;
    const size_t n = sort_orphans(v, x->orphans.size / sizeof *v);
    struct copy_item i;

    for (struct copy_reader in = x->items; copy_next(&in, &i);) {
        struct orphan named = {0}, *found;
        if (!copy_item_is_data(&i))
            continue;
        named.tree = tree_in(d->s, row_of(d->s, &i));
        named.keyspace = keyspace_of(&i);
        found = bsearch(&named, v, n, sizeof *v, by_tree);
        if (found && !PLANTED(RENAMED_TREE_BURIED))
            found->adopted = true;
    }
    for (const struct orphan *o = v; o < v + n; o++) {
        if (o->adopted)
            continue;
        d->keyspace = o->keyspace;
        if (o->slot == x->span.open_slot ||
            o->slot == open_slot_number(d->m->open_slot))
            d->m->blind = d->s->index;
        else
            machine_bury(d, &(struct layout_collection){.tree = o->tree});
    }
}

/* ---- what is torn if no further page arrives ---- */

static void start_tracking(const struct replaying *x)
{
    struct machine *m = x->d->m;

    if (x->span.open_slot != REPLAY_NO_SLOT &&
        x->span.open_slot == open_slot_number(m->open_slot))
        return;
    m->replay.torn = (struct torn_trees){0};
    if (x->span.open_slot != REPLAY_NO_SLOT &&
        x->d->s->entry.level >= LEVEL_OF_ROLE_RECOVERY)
        m->replay.torn.version = UINT64_MAX;
}

/* Call before the item is applied. */
static void track(const struct replaying *x, const struct copy_item *i)
{
    struct torn_trees *torn = &x->d->m->replay.torn;
    struct machine_step *s = x->d->s;
    uint64_t tree;

    if (!torn->version || i->mark != x->span.open_slot)
        return;
    /* After a flush, a group that deleted key by key may still send changes of
     * an older tree, whose other pages are gone. */
    if (copy_item_is_tree(i) && !x->flushed &&
        !(x->d->m->open_slot.now & OPEN_FLUSH)) {
        torn->keyspace = keyspace_of(i);
        torn->tree = get_be64(i->key.data + LAYOUT_DATA_PREFIX_BYTES);
    }
    if (!version_of(i) || tree_named_by(i->value, &tree) != STATUS_OK || !tree)
        return;
    /* A new deadline alone keeps the version, which may be very old. */
    if (tree != tree_in(s, row_of(s, i)) ||
        version_of(i) != machine_row_state(s, row_of(s, i)).version)
        *torn = (struct torn_trees){MIN_OF(torn->version, version_of(i))};
}

/* ---- applying ---- */

static void apply_key(struct replaying *x, const struct copy_item *i)
{
    struct doing *d = x->d;
    const struct view_row *row = row_of(d->s, i);
    const struct key_state was = machine_row_state(d->s, row);
    const uint64_t tree = tree_in(d->s, row);
    struct made_change *c;

    machine_import_owned(d, i);
    note_orphan(x, i, tree);
    x->version = MAX_OF(x->version, version_of(i));
    if (!was.version && !row->now.present)
        return;
    c = machine_change(d, row->now.present ? CHANGE_PUT : CHANGE_DELETE,
                       user_key(i), (struct piece){0}, NULL);
    c->key_event = KEY_EVENT_NONE;
    if (i->value.size && i->value.data[1] == LAYOUT_TYPE_STREAM)
        d->m->replay.stream_version = d->version;
}

/* Readers must not delay the replay, so their round loses its locks, and is
 * retried if it reads more. It cannot have read a slot that is already open. */
static void break_lock(struct doing *d, const struct copy_item *i)
{
    const struct lock *k = locks_holder(&d->m->locks, keyspace_of(i), i->mark);

    if (k && i->mark != open_slot_number(d->m->open_slot) &&
        !PLANTED(REPLAY_UNDER_LOCK))
        locks_finish(&d->m->locks, k->keyspace, k->round, d->s->index,
                     &d->s->set);
}

static void apply_flush(struct replaying *x, const struct copy_item *i)
{
    struct doing *d = x->d;

    d->keyspace = keyspace_of(i);
    if (keyspaces_is_purged(&d->m->keyspaces, d->keyspace))
        return;
    for (unsigned lane = 0; lane < TXN_LANES; lane++) {
        const struct lock *k = locks_held(&d->m->locks, d->keyspace, lane);
        if (k)
            locks_finish(&d->m->locks, k->keyspace, k->round, d->s->index,
                         &d->s->set);
    }
    machine_flush_range(d, MAX_OF(d->version, x->version + 1));
    machine_change(d, CHANGE_DELETE, slice_str(""), (struct piece){0}, NULL)
        ->key_event = KEY_EVENT_NONE;
    x->flushed = true;
}

static void apply_item(struct replaying *x, const struct copy_item *i)
{
    struct doing *d = x->d;

    if (i->kind == COPY_FLUSH) {
        apply_flush(x, i);
        return;
    }
    if (i->mark == SLOT_COUNT) {
        d->m->sessions.extra_drops++;
        machine_import_owned(d, i);
        return;
    }
    if (keyspaces_is_purged(&d->m->keyspaces, keyspace_of(i)))
        return;
    break_lock(d, i);
    track(x, i);
    if (copy_item_is_data(i))
        apply_key(x, i);
    else
        machine_import_owned(d, i);
    if (is_owner(i))
        note_orphan(x, i, get_be64(i->key.data + LAYOUT_DATA_PREFIX_BYTES));
}

/* Returns true if the page may end within a file that has a flush. */
static bool ends_in_flush(const struct replaying *x)
{
    const struct replay_position to = x->span.to;

    return (to.part || to.item) && !replay_is_abandoned(to) &&
           (x->flushed || (x->d->m->open_slot.now & OPEN_FLUSH &&
                           to.sequence == x->span.from.sequence));
}

/* To readers, an open slot is like a large transaction that is partly applied,
 * so it uses the same counters. */
static void set_open_slot(struct doing *d, uint32_t now)
{
    struct machine *m = d->m;
    struct open_slot *o = &m->open_slot;

    if (o->index != d->s->index)
        o->before = o->now;
    o->index = d->s->index;
    if (!(now & OPEN_HELD) && (!now || now != o->now))
        m->locks.releases++;
    if (now == o->now)
        return;
    if (now)
        m->locks.partial++;
    if (!(now & OPEN_HELD))
        m->replay.held = (instant){0};
    o->now = now;
    machine_put_slots(m, &d->s->set);
}

static uint32_t open_slot_after(const struct replaying *x)
{
    const unsigned slot = x->span.open_slot;
    const uint32_t hold =
        x->d->m->open_slot.now & OPEN_EASED ? OPEN_EASED : OPEN_HELD;

    return (slot == REPLAY_NO_SLOT ? 0 : slot + 1) |
           (ends_in_flush(x) ? OPEN_FLUSH : 0) | (x->span.hold ? hold : 0);
}

static void change_hold(struct doing *d, uint32_t from, uint32_t to)
{
    if (!(d->m->open_slot.now & from))
        return;
    set_open_slot(d, (d->m->open_slot.now & ~from) | to);
    d->s->ends = true;
}

void replay_page_end_hold(struct doing *d)
{
    change_hold(d, OPEN_HOLDS, 0);
}

/* A late REPLAY_SHOW must not show the next run. */
static enum status apply_hold(const struct replaying *x)
{
    const struct replay_position at = x->d->m->replay.position;
    const int order = replay_position_compare(x->span.to, at);

    if (order > 0 || replay_is_abandoned(at))
        return STATUS_NOT_MET;
    if (x->span.hold == REPLAY_EASE)
        change_hold(x->d, OPEN_HELD, OPEN_EASED);
    else if (!order)
        replay_page_end_hold(x->d);
    return STATUS_OK;
}

static bool owns_all(const struct replaying *x)
{
    struct copy_item i;

    for (struct copy_reader in = x->items; copy_next(&in, &i);)
        if (i.mark < SLOT_COUNT && !slots_own(x->d->m->slots, (uint16_t)i.mark))
            return false;
    return true;
}

enum status replay_page_apply(struct doing *d, struct slice page)
{
    struct replaying x = {.d = d, .items = copy_reader_of(page)};
    struct machine *m = d->m;
    struct copy_item i;

    if (read_span(&x.items, &x.span) != STATUS_OK)
        assert(!"a page that was not checked");
    if ((m->gate.mode != GATE_STANDBY ||
         x.span.epoch < m->replay.first_epoch) && !PLANTED(LATE_PAGE_APPLIED))
        return STATUS_NOT_MET;
    if (x.span.hold >= REPLAY_SHOW)
        return apply_hold(&x);
    if (replay_position_compare(x.span.to, m->replay.position) <= 0 &&
        !replay_is_abandoned(m->replay.position)) {
        if (!PLANTED(PAGE_REAPPLIED))
            return STATUS_OK;
        x.span.from = x.span.to = m->replay.position;
    }
    if (replay_position_compare(x.span.from, m->replay.position) ||
        !owns_all(&x))
        return STATUS_NOT_MET;
    x.version = x.items.head.version;
    start_tracking(&x);
    for (struct copy_reader in = x.items; copy_next(&in, &i);)
        apply_item(&x, &i);
    if (x.orphans.size)
        bury_orphans(&x);
    buf_release(&x.orphans);
    set_open_slot(d, open_slot_after(&x));
    gate_raise_versions(d, x.version);
    m->sessions.extra_drops += SESSION_DROPS;
    m->replay.position = x.span.to;
    replay_state_store(&m->replay, &d->s->set);
    d->s->ends = true;
    return STATUS_OK;
}

void replay_page_restart(struct doing *d)
{
    d->m->replay = (struct replay_state){.first_epoch = d->m->gate.epoch + 1};
    replay_state_store(&d->m->replay, &d->s->set);
}

bool replay_page_hides(const struct doing *d, struct slice route,
                       struct slice key)
{
    const struct open_slot o = {.now = d->m->open_slot.now};

    return d->m->open_slot.index == d->s->index ||
           (o.now && open_slot_hides(o, d->keyspace, route, key));
}
