/* machine_move.c - MOVE: applies the steps of a slot move, and marks the
 * records that change during it. See move.h.
 *
 * A group loses slots immediately, but gains them only after the entry, because
 * the entry's reads were planned before it ran. For the same reason, a MOVE is
 * the last entry of its apply step. */
#include "node/machine/machine_state.h"

#include <assert.h>
#include <stdlib.h>

#include "node/machine/standby/replay_page.h"
#include "node/machine/state/tree_owner.h"
#include "proto/base/planted.h"
#include "proto/slot.h"

enum status machine_may_use(const struct doing *d, struct slice route,
                            struct slice key)
{
    const struct machine *m = d->m;

    if (m->gate.mode == GATE_STANDBY && replay_page_hides(d, route, key))
        return STATUS_BUSY;
    if (machine_owns_key(m, d->keyspace, route, key))
        return m->locks.n && !d->commit && !PLANTED(LOCKED_WRITE) &&
                       machine_is_locked(m, d->keyspace, key)
                   ? STATUS_BUSY
                   : STATUS_OK;
    return m->move.phase == MOVE_FROZEN &&
                   move_has(m->move.slots, slot_in(d->keyspace, key))
               ? STATUS_BUSY
               : STATUS_CROSS_GROUP;
}

bool machine_moves_locks(const struct machine *m)
{
    struct slot_set moving;

    memcpy(moving.bits, m->move.slots, sizeof moving.bits);
    return locks_overlap(&m->locks, &moving);
}

enum status machine_may_rename(const struct machine *m, uint32_t keyspace,
                               struct slice from, struct slice to)
{
    if (m->images.on && !PLANTED(TREE_RENAMED_IN_PLACE) &&
        slot_in(keyspace, from) != slot_in(keyspace, to))
        return STATUS_CROSS_GROUP;
    return m->move.phase == MOVE_OUT &&
                   move_has(m->move.slots, slot_in(keyspace, from)) !=
                       move_has(m->move.slots, slot_in(keyspace, to))
               ? STATUS_CROSS_GROUP
               : STATUS_OK;
}

void machine_put_move(struct doing *d)
{
    struct buf *b = &d->s->key;

    buf_clear(b);
    move_encode(&d->m->move, b);
    write_set_put(&d->s->set, layout_single_key(LAYOUT_MOVE), buf_slice(b));
}

/* Deletes the lists of records that changed during copy passes below `end`. */
static void drop_marks(struct doing *d, uint32_t end)
{
    uint8_t from[5] = {LAYOUT_MARK}, to[5] = {LAYOUT_MARK};

    put_be32(to + 1, end);
    write_set_delete_range(&d->s->set, slice_of(from, sizeof from),
                           slice_of(to, sizeof to));
}

/* Ends this group's side of the move. `slots` is kept for machine_gain(). */
static void end(struct move *m)
{
    m->phase = MOVE_NONE;
    m->id = m->version = m->clock = 0;
    m->other = m->pass = m->done = m->n_held = 0;
    m->whole = false;
    buf_clear(&m->at);
}

static void begin(struct move *m, const struct move_step *s,
                  enum move_phase phase)
{
    end(m);
    m->phase = phase;
    m->id = m->last = s->id;
    m->other = s->other;
    m->pass = 1;
    memcpy(m->slots, s->slots, sizeof m->slots);
}

/* Returns 0 if the group owns none of the step's slots, 1 if all, 2 if some. */
static unsigned owned(const struct machine *m, const struct move_step *s)
{
    bool some = false, not_all = false;

    for (unsigned i = 0; i < SLOT_TABLE_BYTES; i++) {
        some |= m->slots[i] & s->slots[i];
        not_all |= s->slots[i] & ~m->slots[i];
    }
    return some ? 1 + not_all : 0;
}

static void lose(struct machine *m, struct machine_step *s)
{
    for (unsigned i = 0; i < SLOT_TABLE_BYTES; i++)
        m->slots[i] &= (uint8_t)~m->move.slots[i];
    s->reowned = true;
    machine_put_slots(m, &s->set);
}

void machine_gain(struct machine *m, struct machine_step *s)
{
    for (unsigned i = 0; i < SLOT_TABLE_BYTES; i++)
        m->slots[i] |= m->move.slots[i];
    s->reowned = true;
    if (m->move.phase == MOVE_TAKEN && !PLANTED(CLOCK_NOT_RAISED))
        s->clock_ms = MAX_OF(s->clock_ms, m->move.clock);
    machine_put_slots(m, &s->set);
    /* Sweep the keys that expired while no group owned them. */
    expiry_add(&m->expiry, 1);
    m->blind = s->index; /* also scan the slots for unreferenced trees */
    s->gained = false;
}

/* ---- the source ---- */

static enum status out(struct doing *d, const struct move_step *s)
{
    struct move *m = &d->m->move;

    if (m->phase != MOVE_NONE || s->id <= m->last || owned(d->m, s) != 1)
        return STATUS_NOT_MET;
    begin(m, s, MOVE_OUT);
    return STATUS_OK;
}

static enum status pass(struct doing *d, const struct move_step *s)
{
    struct move *m = &d->m->move;

    if (m->phase != MOVE_OUT || s->pass <= m->pass)
        return STATUS_NOT_MET;
    m->pass = s->pass;
    m->done = s->done;
    drop_marks(d, s->done + PLANTED(MARKS_DROPPED_EARLY));
    return STATUS_OK;
}

static enum status freeze(struct doing *d, const struct move_step *s)
{
    struct move *m = &d->m->move;
    enum status st = machine_moves_locks(d->m) && !PLANTED(LOCKED_FROZEN)
                         ? STATUS_NOT_MET
                         : pass(d, s);

    if (st != STATUS_OK)
        return st;
    m->phase = MOVE_FROZEN;
    m->version = d->version;
    m->clock = d->s->clock_ms;
    lose(d->m, d->s);
    return STATUS_OK;
}

static enum status thaw(struct doing *d, const struct move_step *s)
{
    struct move *m = &d->m->move;

    if (m->phase != MOVE_FROZEN || s->pass != m->pass)
        return STATUS_NOT_MET;
    m->phase = MOVE_OUT;
    m->version = m->clock = 0;
    d->s->gained = true;
    return STATUS_OK;
}

/* Adds the moved slots' usage to the counted keyspaces, or subtracts it. */
static void count(struct doing *d, const struct move_held *held, unsigned n,
                  int sign)
{
    for (unsigned i = 0; i < n; i++) {
        struct group_keyspace *g =
            keyspaces_counted(&d->m->keyspaces, held[i].keyspace);
        if (g)
            keyspaces_moved(&d->m->keyspaces, g, sign * (int64_t)held[i].keys,
                            sign * (int64_t)held[i].bytes);
    }
}

static enum status given(struct doing *d, const struct move_step *s)
{
    struct move *m = &d->m->move;

    if (m->phase != MOVE_FROZEN)
        return STATUS_NOT_MET;
    m->phase = MOVE_GIVEN;
    d->s->moved_last = m->version;
    d->s->moved_first = m->version = s->version;
    if (!PLANTED(COUNTED_TWICE))
        count(d, s->held, s->n_held, -1);
    for (unsigned i = 0; i < s->n_held; i++)
        if (machine_counted(d->m, s->held[i].keyspace))
            *move_held_of(m, s->held[i].keyspace) = s->held[i];
    drop_marks(d, UINT32_MAX);
    d->s->moved = true;
    return STATUS_OK;
}

/* Aborts the current move, or prevents one that has not begun here. */
static enum status back(struct doing *d, const struct move_step *s)
{
    struct move *m = &d->m->move;

    if (m->id != s->id) {
        m->last = MAX_OF(m->last, s->id);
        return STATUS_OK;
    }
    if (m->phase != MOVE_OUT && m->phase != MOVE_FROZEN)
        return STATUS_NOT_MET;
    d->s->gained = m->phase == MOVE_FROZEN;
    drop_marks(d, UINT32_MAX);
    end(m);
    return STATUS_OK;
}

/* ---- the target ---- */

static enum status in(struct doing *d, const struct move_step *s)
{
    struct move *m = &d->m->move;

    if (m->phase != MOVE_NONE || s->id <= m->last || owned(d->m, s))
        return STATUS_NOT_MET;
    begin(m, s, MOVE_IN);
    return STATUS_OK;
}

/* Abandons the current copy pass and begins the next. Pass 1 cannot be skipped,
 * because no other pass copies unchanged records. */
static enum status skip(struct doing *d, const struct move_step *s)
{
    struct move *m = &d->m->move;

    if (m->phase != MOVE_IN || s->pass != m->pass || m->pass == 1)
        return STATUS_NOT_MET;
    m->pass++;
    m->whole = m->whole && PLANTED(TAKE_AFTER_SKIP);
    buf_clear(&m->at);
    return STATUS_OK;
}

static enum status take(struct doing *d, const struct move_step *s)
{
    struct machine *m = d->m;
    uint64_t above = (m->move.version >> 10) + 1;

    if (m->move.phase != MOVE_IN || !m->move.whole ||
        (s->pass != m->move.pass && !PLANTED(TAKE_AFTER_SKIP)))
        return STATUS_NOT_MET;
    if (d->s->index + m->version_offset < above && !PLANTED(VERSION_NOT_RAISED))
        m->version_offset = above - d->s->index;
    m->move.phase = MOVE_TAKEN;
    d->s->moved_last = m->move.version;
    m->move.version = (d->s->index + m->version_offset) << 10;
    d->s->moved_first = m->move.version;
    buf_clear(&m->move.at);
    count(d, m->move.held, m->move.n_held, 1);
    images_take(d, m->move.version);
    d->s->gained = d->s->moved = true;
    return STATUS_OK;
}

static enum status refuse(struct doing *d, const struct move_step *s)
{
    struct move *m = &d->m->move;

    if (m->id != s->id) {
        m->last = MAX_OF(m->last, s->id);
        return STATUS_OK;
    }
    if (m->phase != MOVE_IN)
        return STATUS_NOT_MET;
    m->phase = MOVE_REFUSED;
    m->whole = false;
    buf_clear(&m->at);
    return STATUS_OK;
}

/* ---- both groups ---- */

static enum status clean(struct doing *d, const struct move_step *s)
{
    struct move *m = &d->m->move;

    (void)s;
    if (m->phase != MOVE_TAKEN && !move_has_leftovers(m))
        return STATUS_NOT_MET;
    end(m);
    /* Schedule an expiry sweep, which removes what the discarded records have
     * left in the deadline index. */
    expiry_add(&d->m->expiry, 1);
    return STATUS_OK;
}

void machine_settle(struct doing *d, const uint8_t slots[SLOT_TABLE_BYTES],
                    uint64_t id)
{
    struct machine *m = d->m;
    bool waste = m->move.phase != MOVE_NONE ||
                 memcmp(m->slots, slots, SLOT_TABLE_BYTES) != 0;

    /* Add the interrupted move's records to the keyspaces' usage: after a
     * recovery all stored records count, whichever group owns them. */
    if (m->move.phase != MOVE_TAKEN)
        count(d, m->move.held, m->move.n_held, 1);
    drop_marks(d, UINT32_MAX);
    end(&m->move);
    m->move.last = id;
    if (waste) {
        m->move.phase = MOVE_GIVEN;
        m->move.id = id;
        for (unsigned i = 0; i < SLOT_TABLE_BYTES; i++)
            m->move.slots[i] = (uint8_t)~slots[i];
    }
    memcpy(m->slots, slots, SLOT_TABLE_BYTES);
    machine_put_slots(m, &d->s->set);
    machine_put_move(d);
    expiry_add(&m->expiry, 1);
    m->blind = d->s->index;
    d->s->ends = d->s->anew = d->s->reowned = true;
}

static const struct {
    enum status (*run)(struct doing *d, const struct move_step *s);
    bool begins; /* valid for a move that has not begun here */
} steps[MOVE_STEP_LAST + 1] = {
    [MOVE_STEP_OUT] = {out, true},
    [MOVE_STEP_PASS] = {pass, false},
    [MOVE_STEP_FREEZE] = {freeze, false},
    [MOVE_STEP_THAW] = {thaw, false},
    [MOVE_STEP_GIVEN] = {given, false},
    [MOVE_STEP_BACK] = {back, true},
    [MOVE_STEP_IN] = {in, true},
    [MOVE_STEP_SKIP] = {skip, false},
    [MOVE_STEP_TAKE] = {take, false},
    [MOVE_STEP_REFUSE] = {refuse, true},
    [MOVE_STEP_CLEAN] = {clean, false},
};

/* Returns true if the step has already been applied. */
static bool is_done(const struct move *m, const struct move_step *s)
{
    if (m->phase == MOVE_NONE || m->id != s->id)
        return false;
    switch (s->kind) {
    case MOVE_STEP_OUT:
        return m->phase == MOVE_OUT || m->phase == MOVE_FROZEN ||
               m->phase == MOVE_GIVEN;
    case MOVE_STEP_PASS:
        return m->phase == MOVE_OUT && m->pass >= s->pass;
    case MOVE_STEP_FREEZE:
        return m->phase == MOVE_FROZEN && m->pass == s->pass;
    case MOVE_STEP_THAW:
        return m->phase == MOVE_OUT && m->pass >= s->pass;
    case MOVE_STEP_GIVEN:
        return m->phase == MOVE_GIVEN;
    case MOVE_STEP_IN:
        return m->phase == MOVE_IN || m->phase == MOVE_TAKEN;
    case MOVE_STEP_SKIP:
        return m->phase == MOVE_IN && m->pass > s->pass;
    case MOVE_STEP_TAKE:
        return m->phase == MOVE_TAKEN;
    case MOVE_STEP_REFUSE:
        return m->phase == MOVE_REFUSED;
    case MOVE_STEP_BACK:
    case MOVE_STEP_CLEAN:
        break;
    }
    return false;
}

enum status machine_move_known(const struct machine *m,
                               const struct operation *o)
{
    struct move_step s;
    struct move_held *held;
    enum status st = move_step_decode(o->value, &s, &held);

    (void)m;
    free(held);
    return st == STATUS_OK ? STATUS_OK : STATUS_WRONG_VERSION;
}

void machine_move(struct doing *d, const struct operation *o, struct result *r)
{
    struct move *m = &d->m->move;
    struct move_held *held;
    struct move_step s;

    if (move_step_decode(o->value, &s, &held) != STATUS_OK)
        assert(!"a step that machine_needs() did not let pass");
    images_record(d->m, d->s, d->m->images.cut);
    d->s->ends = true;
    if (is_done(m, &s)) {
        free(held);
        return;
    }
    /* Refuse a step of the move if an earlier one in this log entry has gained
     * slots, because that takes effect only after the entry. */
    r->status = !d->s->gained && (m->id == s.id || steps[s.kind].begins)
                    ? steps[s.kind].run(d, &s)
                    : STATUS_NOT_MET;
    if (r->status == STATUS_OK)
        machine_put_move(d);
    free(held);
}

/* ---- marking records that change during a move ---- */

/* Returns true if the entry has a command with a session in a moving slot. */
static bool has_results(const struct move *m, struct slice entry)
{
    struct entry_reader r = entry_reader_of(entry);
    struct command c;

    while (entry_next(&r, &c))
        if (c.session.sequence && move_has(m->slots, c.slot))
            return true;
    return false;
}

/* Returns true if this write must be copied to the target. */
static bool wants_mark(const struct move *m, const struct write_record *r,
                       bool results)
{
    struct slice user_key;
    uint32_t keyspace;
    uint8_t kind;

    switch (r->key.data[0]) {
    case LAYOUT_FENCE:
    case LAYOUT_DATA:
        /* Ignore a purge's range deletion: the target learns of it from the
         * keyspace's record. */
        return r->op != WRITE_DELETE_RANGE &&
               layout_user_key_parse(r->key, &kind, &keyspace, &user_key) ==
                   STATUS_OK &&
               move_has(m->slots, slot_in(keyspace, user_key));
    case LAYOUT_SESSION:
        return r->op == WRITE_PUT && results;
    /* Copy changed keyspace records: the keyspace may have been purged, or
     * begun to track usage, since the initial copy. */
    case LAYOUT_KEYSPACE:
        return r->op == WRITE_PUT;
    default:
        return false;
    }
}

static bool is_sweep(struct slice entry)
{
    struct entry_reader r = entry_reader_of(entry);
    struct command c;

    return entry_next(&r, &c) && c.operation.op == OP_SWEEP;
}

static void mark(struct machine_step *s, uint32_t pass, struct slice key)
{
    buf_clear(&s->key);
    buf_u8(&s->key, LAYOUT_MARK);
    put_be32(buf_grow(&s->key, 4), pass);
    buf_append(&s->key, key.data, key.size);
    write_set_put(&s->set, buf_slice(&s->key), slice_of("", 0));
}

static int by_tree(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(uint64_t));
}

/* Marks the records written in the B+trees `trees`, an array of big-endian IDs,
 * to be copied again. The record that names a tree's owner is marked under its
 * key in the copy format (copy_item.h), where it sorts before the tree's
 * pages. */
static void mark_trees(struct machine_step *s, struct buf *trees, size_t at,
                       size_t end, uint32_t pass)
{
    size_t n = trees->size / sizeof(uint64_t);
    uint8_t key[LAYOUT_PAGE_KEY_BYTES];
    struct write_record r;

    qsort(trees->data, n, sizeof(uint64_t), by_tree);
    while (at < end && write_set_next(&s->set, &at, &r)) {
        bool page = r.key.data[0] == LAYOUT_PAGE;
        if ((!page && r.key.data[0] != LAYOUT_OWNER) ||
            r.op == WRITE_DELETE_RANGE || (!page && r.op != WRITE_PUT) ||
            !bsearch(r.key.data + 5, trees->data, n, sizeof(uint64_t),
                     by_tree) ||
            (page && PLANTED(PAGE_UNMARKED)))
            continue;
        assert(r.key.size <= sizeof key);
        memcpy(key, r.key.data, r.key.size);
        key[0] = LAYOUT_PAGE;
        mark(s, pass, slice_of(key, r.key.size));
    }
}

/* Marks the entry's writes to moving slots, so that they are copied again.
 * Pages do not name their slot, but an entry that changes them also writes
 * their key's record, which does. */
void machine_mark(struct machine *m, struct machine_step *s,
                  struct slice entry, size_t at, uint32_t pass)
{
    const struct move *move = &m->move;
    size_t begin = at, end = s->set.records.size;
    struct buf trees = {0};
    struct write_record r;
    uint64_t tree;
    bool results;

    if (move->phase != MOVE_OUT && move->phase != MOVE_FROZEN)
        return;
    if (PLANTED(MARK_MISSED_ON_EXPIRY) && is_sweep(entry))
        return;
    results = has_results(move, entry);
    while (at < end && write_set_next(&s->set, &at, &r)) {
        if (!wants_mark(move, &r, results))
            continue;
        if (r.key.data[0] == LAYOUT_DATA && r.op == WRITE_PUT &&
            tree_named_by(r.value, &tree) == STATUS_OK && tree)
            put_be64(buf_grow(&trees, sizeof tree), tree);
        mark(s, pass, r.key);
    }
    if (trees.size)
        mark_trees(s, &trees, begin, end, pass);
    buf_release(&trees);
}
