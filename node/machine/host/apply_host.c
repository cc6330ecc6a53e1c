/* apply_host.c - see apply_host.h. */
#include "node/machine/host/apply_host.h"

#include <assert.h>

#include "node/machine/calls/head_calls.h"
#include "node/machine/calls/scratch_host.h"
#include "node/machine/host/apply_limits.h"
#include "proto/base/path_count.h"
#include "proto/call/call_check.h"
#include "proto/old_levels.h"

enum { HEADER = LAYOUT_VALUE_HEADER_BYTES };
/* As read_row()'s `want`: a collection's body may end after its head. */
#define ONLY_HEAD UINT32_MAX

/* ---- keys ---- */

/* A key's record as a call finds it. */
struct found {
    struct overlay_row *row;
    struct slice key;                /* user key; points into the row */
    struct held held;                /* filled in even if the key has expired */
    bool expired;
    /* The key's tree; zero for an unpaged string. */
    struct layout_collection holds;
};

static struct slice user_key(const struct overlay_row *row)
{
    return slice_of(row->key.data + LAYOUT_DATA_PREFIX_BYTES,
                    row->key.size - LAYOUT_DATA_PREFIX_BYTES);
}

static enum status key_row(struct apply_host *h, struct slice key,
                           struct overlay_row **out)
{
    const struct doing *d = h->doing;

    if (!h->last || !slice_equal(user_key(h->last), key)) {
        enum status st = key.size && key.size <= KEY_BYTES_MAX
                             ? machine_may_use(d, h->route, key)
                             : STATUS_KEY_TOO_LARGE;
        if (st != STATUS_OK)
            return st;
        buf_clear(&h->key);
        layout_data_key_append(&h->key, d->keyspace, key);
        h->last = overlay_row(h->overlay, buf_slice(&h->key));
    }
    *out = h->last;
    return STATUS_OK;
}

/* Reads a key's record. A string is cut to `want` bytes, even if more is in
 * memory. */
static enum status read_row(struct apply_host *h, struct overlay_row *row,
                            uint32_t want, uint64_t clock_ms, struct found *out)
{
    const bool head = want == ONLY_HEAD;
    struct overlay_record r;
    struct layout_value v;
    enum status st;

    *out = (struct found){.row = row, .key = user_key(row)};
    want = head ? 0 : MIN_OF(want, (uint32_t)LARGE_VALUE_BYTES_MAX);
    st = overlay_read(h->overlay, row, head ? OVERLAY_HEAD : HEADER + want, &r);
    if (st != STATUS_OK || !r.present)
        return st;
    if (layout_value_parse(r.bytes, &v) != STATUS_OK ||
        (v.type && layout_collection_parse(v.flags, v.bytes, &out->holds)))
        return STATUS_CORRUPT;
    if (!v.type)
        v.bytes.size = MIN_OF(v.bytes.size, (size_t)want);
    out->held = (struct held){
        .present = true, .type = v.type, .flags = v.flags, .version = v.version,
        .deadline = r.moved ? r.deadline : v.expire_at_ms,
        .size = r.size - HEADER, .body = v.bytes};
    /* Choose the time against which the key's deadline is checked. A script's
     * time may lag the group clock, so it applies only to keys that the script
     * wrote. A cross-group transaction's time applies to all of its keys,
     * because they have been locked since then. */
    if (!overlay_is_fresh(h->overlay, row) &&
        (!h->doing->commit || PLANTED(COMMIT_BY_OWN_CLOCK)))
        clock_ms = h->doing->s->clock_ms;
    v.expire_at_ms = out->held.deadline;
    out->expired = layout_value_expired(&v, clock_ms);
    return STATUS_OK;
}

static bool counts_only_heads(const struct apply_host *h)
{
    return h->doing->s->entry.level >= LEVEL_OF_NAME_READS;
}

/* Looks up a key and counts it against the command's limits. A large string is
 * counted before it is read, and is not read if it has expired. */
static enum status find(struct call *c, struct slice key, uint32_t want,
                        struct found *out)
{
    struct apply_host *h = c->on;
    uint32_t first = MIN_OF(want, (uint32_t)FETCH_SMALL_BYTES - HEADER);
    const bool head = !want && call_needs_only_heads(c->kind);
    struct overlay_row *row = NULL;
    enum status st = is_refused(c) ? c->stop : count_lookup(h);

    if (st == STATUS_OK)
        st = key_row(h, key, &row);
    if (st == STATUS_OK && row->note.command != h->command) {
        /* Count even an absent key toward the byte limit, since SORT can
         * generate any number of names. */
        h->sum.bytes += ROW_BYTES + row->key.size;
        st = charge(h, row, 0);
    }
    if (st == STATUS_OK)
        st = read_row(h, row, head ? ONLY_HEAD : first, c->clock_ms, out);
    if (st != STATUS_OK || !out->held.present)
        return st;
    if (head && out->held.type)
        return charge(h, row, counts_only_heads(h) ? 0 : out->held.size);
    if (out->held.type || out->expired)
        return charge(h, row, out->held.body.size);
    want = MIN_OF(want, out->held.size);
    st = charge(h, row, want);
    return st == STATUS_OK && want > first
               ? read_row(h, row, want, c->clock_ms, out)
               : st;
}

static bool is_live(const struct found *f)
{
    return f->held.present && !f->expired;
}

static enum status read_key(struct call *c, struct slice key, uint32_t want,
                            struct held *out)
{
    struct found f;
    enum status st = find(c, key, want, &f);

    if (st == STATUS_OK && is_live(&f))
        *out = f.held;
    return st;
}

enum status apply_host_header(struct apply_host *h, struct slice key,
                              uint64_t *version, uint64_t *deadline,
                              bool *stored)
{
    struct overlay_row *row = NULL;
    struct found f = {0};
    enum status st;

    h->last = NULL;
    st = key_row(h, key, &row);
    if (st == STATUS_OK)
        st = read_row(h, row, ONLY_HEAD, h->doing->s->clock_ms, &f);
    *stored = f.held.present;
    *version = is_live(&f) ? f.held.version : 0;
    *deadline = is_live(&f) ? f.held.deadline : 0;
    return st;
}

/* ---- side effects of writes ---- */

/* Copies `bytes` to the step's output, which lasts until the step ends. */
static struct piece copy_to_output(struct apply_host *h, struct slice bytes)
{
    struct buf *out = &h->doing->s->out;
    struct piece p = {.where = PIECE_OUT, .size = (uint32_t)bytes.size,
                      .offset = out->size};

    buf_reserve(out, 1); /* so that even an empty result has an address */
    pause_append(out, bytes);
    return p;
}

/* Gets the key's old value, for the change that is reported to watches. */
static enum status read_old_value(struct apply_host *h, const struct found *f,
                                  struct current *out)
{
    struct found whole;
    enum status st;

    *out = (struct current){.present = f->held.present, .size = f->held.size,
                            .v.type = f->held.type};
    if (!(machine_content(h->doing) & CONTENT_PREVIOUS) || !out->present ||
        f->held.type || out->size > WATCH_PREVIOUS_BYTES_MAX ||
        h->sum.previous > APPLY_HOST_PREVIOUS_BYTES)
        return STATUS_OK;
    st = read_row(h, f->row, out->size, 0, &whole);
    if (st != STATUS_OK)
        return st;
    out->value = copy_to_output(h, whole.held.body);
    h->sum.previous += out->size;
    return STATUS_OK;
}

static void count(struct apply_host *h, struct slice key,
                  const struct held *held,
                  const struct layout_collection *holds, int sign)
{
    uint64_t weight = held->type ? holds->bytes : held->size;

    h->sum.keys += sign;
    h->sum.weight += sign * (int64_t)(key.size + weight);
    h->sum.wrote = true;
}

static struct key_state state_of(const struct held *held,
                                 const struct layout_collection *holds)
{
    return (struct key_state){held->version, held->deadline,
                              held->type ? holds->bytes : held->size};
}

/* Updates the deadline and eviction indexes for a changed key. */
static void reindex(struct apply_host *h, const struct found *f,
                    struct key_state now)
{
    struct group_keyspace *g = machine_evicting(h->doing);

    machine_due_move(h->doing, f->key, f->held.deadline, now.deadline);
    if (g)
        machine_reindex(h->doing, g, f->key, state_of(&f->held, &f->holds),
                        now);
}

/* Records a change for watches. Its key event is added later. */
static void record_change(struct apply_host *h, struct overlay_row *row,
                          enum change_kind kind, uint8_t type,
                          struct piece value, const struct current *old)
{
    struct made_change *c =
        machine_change(h->doing, kind, user_key(row), value, old);

    c->key_event = KEY_EVENT_NONE;
    c->type = type;
    row->note.changed = h->call;
    row->note.change = h->doing->s->n_made - 1;
}

static uint64_t fields_due(const struct held *held)
{
    return layout_fields_due(held->flags, held->body);
}

/* Removes the key's record, but not its tree. */
static enum status remove_record(struct apply_host *h, struct found *f,
                                 enum change_kind kind)
{
    struct current old;
    enum status st = read_old_value(h, f, &old);

    if (st != STATUS_OK)
        return st;
    count(h, f->key, &f->held, &f->holds, -1);
    reindex(h, f, (struct key_state){0});
    machine_fields_move(h->doing, f->key, fields_due(&f->held), 0);
    overlay_remove(h->overlay, f->row);
    record_change(h, f->row, kind, 0, (struct piece){0}, &old);
    return STATUS_OK;
}

/* Looks up a key that is about to change, and removes it if it has expired. */
static enum status find_for_write(struct call *c, struct slice key,
                                  struct found *out)
{
    struct apply_host *h = c->on;
    struct machine_step *s = h->doing->s;
    enum status st = find(c, key, 0, out);
    bool by_fields;

    if (st != STATUS_OK || !out->expired)
        return st;
    by_fields = machine_ends_by_fields(out->held.flags, out->held.body,
                                       out->held.deadline);
    st = remove_record(h, out, CHANGE_EXPIRE);
    if (st != STATUS_OK)
        return st;
    machine_tell_expiry(&s->made[s->n_made - 1], by_fields, out->holds.count);
    /* Forget the change that reports the expiry, so that this command's own
     * keyspace notification is not attached to it. */
    out->row->note.change = UINT32_MAX;
    machine_bury(h->doing, &out->holds);
    *out = (struct found){.row = out->row, .key = out->key};
    return STATUS_OK;
}

/* Writes `to` as the new record of the key `f`. */
static enum status put(struct apply_host *h, const struct found *f,
                       const struct held *to)
{
    const struct layout_value v = {.type = to->type, .flags = to->flags,
                                   .version = h->doing->version,
                                   .expire_at_ms = to->deadline};
    struct held sized = *to;
    struct layout_collection holds = {0};
    struct piece value = {0};
    struct current old;
    enum status st = charge(h, f->row, to->body.size);
    uint8_t *at;

    if (to->body.size > value_limit_peak(limit_of(h)))
        return STATUS_VALUE_TOO_LARGE;
    if (st == STATUS_OK && to->type)
        st = layout_collection_parse(to->flags, to->body, &holds);
    if (st == STATUS_OK)
        st = read_old_value(h, f, &old);
    if (st != STATUS_OK)
        return st;
    if (f->held.present)
        count(h, f->key, &f->held, &f->holds, -1);
    sized.size = (uint32_t)to->body.size;
    sized.version = v.version;
    count(h, f->key, &sized, &holds, 1);
    if (holds.tree != f->holds.tree)
        machine_bury(h->doing, &f->holds);
    reindex(h, f, state_of(&sized, &holds));
    machine_fields_move(h->doing, f->key, fields_due(&f->held), fields_due(to));
    if (!to->type) {
        value = copy_to_output(h, to->body);
        h->sum.bytes += to->body.size;
    }
    at = overlay_write(h->overlay, f->row, HEADER + to->body.size, 0);
    if (to->body.size) /* the old and new bodies may overlap */
        pause_copy(at + HEADER, to->body.data, to->body.size);
    layout_value_header(at, &v);
    record_change(h, f->row, CHANGE_PUT,
                  v.flags & SPARSE_RECORD_FLAG ? SPARSE_LISTED_TYPE : v.type,
                  value, &old);
    return STATUS_OK;
}

static enum status write_key(struct call *c, struct slice key,
                             const struct held *given)
{
    struct apply_host *h = c->on;
    uint64_t ttl = machine_default_ttl(h->doing->m, h->doing->keyspace);
    struct held to = *given;
    struct found f;
    enum status st = find_for_write(c, key, &f);

    if (st != STATUS_OK)
        return st;
    if (h->expiry) {
        ttl = h->expiry->flags & OPERATION_TTL ? h->expiry->expire : ttl;
        to.deadline = ttl ? c->clock_ms + ttl : 0;
    }
    if (ttl && call_gets_default_ttl(c, &to, !f.held.present ||
                                                 f.row->note.born == h->call)) {
        to.deadline = c->clock_ms + ttl;
        f.row->note.born = h->call;
    }
    return put(h, &f, &to);
}

static enum status remove_key(struct call *c, struct slice key)
{
    struct apply_host *h = c->on;
    struct found f;
    enum status st = find_for_write(c, key, &f);

    if (st != STATUS_OK || !f.held.present)
        return st;
    machine_bury(h->doing, &f.holds);
    return remove_record(h, &f, CHANGE_DELETE);
}

/* Returns true if a new deadline is written as a patch of the header, without
 * reading the value. A patch makes later reads slower, so a command rewrites
 * small records until it has read REWRITE_BYTES. */
static bool patches_header(const struct apply_host *h, uint32_t size)
{
    enum { TINY_BYTES = 256, REWRITE_BYTES = 128 << 10 };

    return size > FETCH_SMALL_BYTES - HEADER ||
           (size > TINY_BYTES && h->sum.bytes > REWRITE_BYTES);
}

/* Sets a key's deadline. Like OP_EXPIRE, rewrites all of a small record but
 * only the header of a large one. */
static enum status expire_key(struct call *c, struct slice key,
                              uint64_t deadline)
{
    struct apply_host *h = c->on;
    struct key_state now;
    struct found f;
    enum status st = counts_only_heads(h) ? find(c, key, 0, &f) : STATUS_OK;
    const bool patches = st == STATUS_OK && counts_only_heads(h) &&
                         patches_header(h, f.held.size);

    if (st == STATUS_OK && !patches)
        st = find(c, key, FETCH_SMALL_BYTES - HEADER, &f);
    if (st != STATUS_OK || !is_live(&f) || deadline == f.held.deadline)
        return st;
    COUNT_PATH(deadline_patched, patches && f.held.size < FETCH_SMALL_BYTES);
    if (!patches && f.held.body.size == f.held.size)
        overlay_write(h->overlay, f.row, HEADER + f.held.size,
                      HEADER + f.held.size);
    overlay_move_deadline(h->overlay, f.row, deadline);
    now = state_of(&f.held, &f.holds);
    now.deadline = deadline;
    reindex(h, &f, now);
    h->sum.wrote = true;
    return STATUS_OK;
}

static enum status rename_key(struct call *c, struct slice from_key,
                              struct slice to_key)
{
    struct apply_host *h = c->on;
    struct found from, to;
    enum status st = find(c, from_key, HELD_WHOLE, &from);

    if (st != STATUS_OK || !is_live(&from))
        return st;
    if (from.holds.tree)
        st = machine_may_rename(h->doing->m, h->doing->keyspace, from_key,
                                to_key);
    if (st == STATUS_OK)
        st = find_for_write(c, to_key, &to);
    if (st == STATUS_OK)
        st = remove_record(h, &from, CHANGE_DELETE);
    if (st == STATUS_OK && from.holds.tree)
        machine_tree_owner(h->doing, from.holds.tree, to.key);
    COUNT_PATH(rename_in_place, st == STATUS_OK && from.holds.tree);
    return st == STATUS_OK ? put(h, &to, &from.held) : st;
}

/* Attaches a keyspace notification to the key's change, for watches. A change
 * carries up to two; each further one is recorded as a separate change. */
static void record_key_event(struct call *c, struct slice key,
                             enum key_event key_event)
{
    struct apply_host *h = c->on;
    struct machine_step *s = h->doing->s;
    struct made_change *made = NULL;
    struct overlay_row *row;
    struct found f;

    if (key_row(h, key, &row) != STATUS_OK)
        return;
    if (row->note.changed == h->call && row->note.change < s->n_made)
        made = &s->made[row->note.change];
    if (made && !made->key_event) {
        made->key_event = (uint8_t)key_event;
        if (key_event == KEY_EVENT_EXPIRED && made->kind == CHANGE_DELETE)
            made->kind = CHANGE_EXPIRE;
    } else if (made && !made->then) {
        made->then = (uint8_t)key_event;
    } else {
        call_stop(c, read_row(h, row, ONLY_HEAD, c->clock_ms, &f));
        machine_key_event(h->doing, user_key(row), f.held.type, key_event);
        made = &s->made[s->n_made - 1];
    }
    made->expired_fields += c->expired_fields;
    c->expired_fields = 0;
}

/* ---- pages ---- */

enum { COPY_IN_ENTRY_BYTES = 32 << 20 };

static enum status new_tree(struct call *c, struct slice key, uint64_t *tree)
{
    struct apply_host *h = c->on;

    *tree = machine_plant(h->doing, key);
    return *tree ? STATUS_OK : STATUS_OVERFLOW;
}

/* Leaves a large copy to the transaction coordinator, which needs little memory
 * for it, and lets the group's other writes continue. */
static enum status clone_tree(struct call *c,
                              const struct layout_collection *head,
                              uint64_t *copy UNUSED)
{
    const struct doing *d = ((struct apply_host *)c->on)->doing;

    return head->bytes > COPY_IN_ENTRY_BYTES && !d->commit &&
                   d->s->entry.level >= LEVEL_OF_PAGE_TRANSFER
               ? STATUS_CROSS_GROUP
               : STATUS_OK;
}

static void adopt_tree(struct call *c, struct slice key, uint64_t tree)
{
    machine_tree_owner(((struct apply_host *)c->on)->doing, tree, key);
}

static bool tracks_pages(struct call *c)
{
    const struct machine *m = ((struct apply_host *)c->on)->doing->m;

    return m->images.on || m->move.phase == MOVE_OUT;
}

static inline enum status page_row(struct call *c, uint64_t tree, uint32_t page,
                                   struct overlay_row **out)
{
    struct apply_host *h = c->on;
    enum status st = is_refused(c) ? c->stop : count_lookup(h);

    if (st != STATUS_OK)
        return st;
    *out = overlay_page_row(h->overlay, h->doing->keyspace, tree, page);
    if ((*out)->note.call == h->call)
        return STATUS_OK;
    (*out)->note.call = h->call;
    if (h->prepaid)
        h->prepaid--;
    else
        h->sum.work++;
    return ++h->pages > pages_max(h) ? STATUS_TOO_LARGE : STATUS_OK;
}

static enum status read_page(struct call *c, uint64_t tree, uint32_t page,
                             struct slice *out)
{
    struct apply_host *h = c->on;
    struct overlay_record r;
    struct overlay_row *row;
    enum status st = page_row(c, tree, page, &row);

    if (st == STATUS_OK)
        st = overlay_read(h->overlay, row, VIEW_WHOLE, &r);
    if (st == STATUS_INCOMPLETE && PLANTED(PAGE_BY_CHANCE) && h->pages > 2)
        /* Planted bug: the limit counts only pages that must be fetched. */
        st = STATUS_BUSY;
    if (st != STATUS_OK)
        return st;
    *out = r.bytes;
    return r.present ? charge(h, row, r.size) : STATUS_CORRUPT;
}

/* Gets the overlay's entry for a page that is about to be written with `size`
 * bytes, and counts them against the limits. */
static inline enum status row_to_write(struct call *c, uint64_t tree,
                                       uint32_t page, size_t size,
                                       struct overlay_row **out)
{
    enum status st =
        c->stop != STATUS_OK ? c->stop : page_row(c, tree, page, out);

    if (st != STATUS_OK)
        return st;
    return size > LAYOUT_VALUE_BYTES_MAX +
                       value_limit_room(c->host->limit.peak_steps)
               ? STATUS_VALUE_TOO_LARGE
               : charge(c->on, *out, size);
}

static enum status write_page(struct call *c, uint64_t tree, uint32_t page,
                              size_t size, size_t kept, uint8_t **at)
{
    struct apply_host *h = c->on;
    struct overlay_row *row = NULL;
    enum status st = row_to_write(c, tree, page, size, &row);

    *at = st == STATUS_OK ? overlay_write(h->overlay, row, size, kept) : NULL;
    return st == STATUS_OK && !*at ? STATUS_CORRUPT : st;
}

static enum status patch_page(struct call *c, uint64_t tree, uint32_t page,
                              size_t size, size_t offset, uint8_t **at)
{
    struct apply_host *h = c->on;
    struct overlay_row *row = NULL;
    enum status st = row_to_write(c, tree, page, size, &row);

    *at = st == STATUS_OK ? overlay_patch(h->overlay, row, size, offset) : NULL;
    return st == STATUS_OK && !*at ? STATUS_CORRUPT : st;
}

static enum status remove_page(struct call *c, uint64_t tree, uint32_t page)
{
    struct apply_host *h = c->on;
    struct overlay_row *row;
    enum status st =
        c->stop != STATUS_OK ? c->stop : page_row(c, tree, page, &row);

    if (st != STATUS_OK)
        return st;
    overlay_remove(h->overlay, row);
    if (removal_is_pending(&h->removal))
        refund(h, row);
    return STATUS_OK;
}

/* ---- calls ---- */

/* Returns true if the command may use a feature of `level`. A cross-group
 * commit holds only commands that succeeded at the coordinator, which may know
 * a newer level than this group, so everything is allowed. XCLAIM and
 * XAUTOCLAIM are the exception: level 6 replicas fail a claim whose reply is
 * too large, so newer ones must fail it too instead of claiming fewer
 * entries. BF.MADD and BF.INSERT may have ended early at an older coordinator,
 * so its level decides for them. From level 11 on, the level at which a script
 * or coordinator ran the call always decides. */
static bool allows(struct call *c, unsigned level)
{
    const struct apply_host *h = c->on;

    if (h->replays && level >= SINCE_11)
        return h->ran_at_11;
    if (h->doing->commit &&
        (c->kind->number == CALL_BF_MADD || c->kind->number == CALL_BF_INSERT))
        return h->doing->commit->level_9;
    if (h->doing->commit)
        return c->kind->number != CALL_XCLAIM &&
               c->kind->number != CALL_XAUTOCLAIM;
    return h->doing->s->entry.level >= level;
}

/* The log entry's feature level decides how values are divided into pages, even
 * in a cross-group commit. The coordinator need not agree, because all forms
 * produce the same replies. */
static bool may_page(struct call *c, unsigned level)
{
    const struct apply_host *h = c->on;

    return h->doing->s->entry.level >= level;
}

/* Accepts a large removal to run in steps after the command, or returns false.
 * A cross-group commit never defers, because it must not fail and has no
 * feature level of its own. */
static bool defer(struct call *c, const struct removal *r)
{
    struct apply_host *h = c->on;

    if (h->trial || h->doing->commit || !allows(c, SINCE_7))
        return false;
    h->removal = *r;
    return true;
}

struct apply_host_mark apply_host_mark(struct apply_host *h)
{
    const struct machine_step *s = h->doing->s;

    return (struct apply_host_mark){overlay_mark(h->overlay),
                                    s->set.records.size,
                                    s->out.size,
                                    s->set.count,
                                    s->n_made,
                                    h->doing->m->trees,
                                    h->sum};
}

void apply_host_rollback(struct apply_host *h, const struct apply_host_mark *m)
{
    struct machine_step *s = h->doing->s;

    overlay_rollback(h->overlay, m->overlay);
    s->set.records.size = m->records;
    s->set.count = m->count;
    s->out.size = m->out;
    s->n_made = m->n_made;
    h->doing->m->trees = m->trees;
    h->sum = m->sum;
}

void apply_host_discard_dead(struct apply_host *h,
                             const struct apply_host_mark *m)
{
    const struct doing *d = h->doing;
    const uint64_t base = (uint64_t)d->m->group << MACHINE_TREE_BITS;
    struct overlay *o = h->overlay;
    struct write_record r;

    if (d->m->trees == m->trees || d->s->entry.level < LEVEL_OF_BULK_BUILD)
        return;
    for (size_t at = m->records; write_set_next(&d->s->set, &at, &r);) {
        const uint64_t tree = r.op == WRITE_PUT && r.key.data[0] == LAYOUT_DEAD
                                  ? get_be64(r.key.data + 13)
                                  : 0;

        if (tree <= base + m->trees || tree > base + d->m->trees)
            continue;
        for (uint32_t page = get_u32(r.value.data); page--; pause_point(4))
            overlay_discard(o, overlay_page_row(o, d->keyspace, tree, page));
    }
}

struct ownership_check {
    const struct apply_host *h;
    const struct call_words *w;
    enum status status;
};

static bool owns(void *arg, uint32_t place, unsigned use)
{
    struct ownership_check *o = arg;
    const struct doing *d = o->h->doing;

    (void)use;
    o->status = machine_may_use(d, o->h->route, o->w->words[place]);
    return o->status == STATUS_OK;
}

enum status apply_host_run(struct apply_host *h, const struct call_words *w,
                           uint32_t chance, uint64_t clock_ms, struct buf *out)
{
    const struct call_host host = {
        read_key, write_key, remove_key, expire_key,  rename_key,
        new_tree,    read_page, write_page, remove_page, record_key_event,
        patch_page, .allows = allows, .defer = defer, .may_page = may_page,
        .clone_tree = clone_tree, .adopt_tree = adopt_tree,
        .tracks_pages = tracks_pages,
        .assembles = count_assembled, .scans = count_scanned, .applies = true,
        .limit = limit_of(h)};
    const bool is_step = removal_is_pending(&h->removal);
    const struct apply_host_mark mark = apply_host_mark(h);
    struct ownership_check all = {h, w, STATUS_OK};
    struct apply_host_sum done;
    enum status st;

    /* Check all keys, even those that the call would not reach, so that the
     * result does not depend on the data. */
    if (w->kind->last != 1 || w->kind->counted)
        call_keys(w, owns, &all);
    if (all.status != STATUS_OK)
        return all.status;
    h->call++;
    h->pages = h->prepaid = 0;
    h->last = NULL;
    buf_clear(&h->charges);
    h->sum.work += w->kind->number == CALL_LCS ? WORK_OF_LCS : 0;
    st = is_step ? removal_step(&host, h, w, clock_ms, &h->removal)
                 : call_run(&host, h, w, chance, clock_ms, out);
    if (st == STATUS_OK && !h->trial) {
        overlay_keep(h->overlay, mark.overlay);
        if (call_drains(w->kind->number))
            h->sum.drains = true;
        else if (w->kind->traits & CALL_WRITES)
            h->sum.fills = true;
        return st;
    }
    if (!is_step)
        h->removal = (struct removal){0};
    done = h->sum;
    apply_host_rollback(h, &mark);
    if (st == STATUS_INCOMPLETE || h->trial) {
        uncharge(h);
    } else {
        h->sum.work = done.work;
        h->sum.bytes = done.bytes;
        h->sum.scanned = done.scanned;
    }
    return st;
}
