/* apply_host.c - see apply_host.h. */
#include "node/machine/apply_host.h"

#include <assert.h>

#include "node/machine/calls/scratch_host.h"

enum {
    HEADER = LAYOUT_VALUE_HEADER_BYTES,
    WORK_BYTES = 4096,
    WORK_LOOKS = 256,
    WORK_OF_LCS = 1024,
    ROW_BYTES = 192, /* of a key, also of an absent one */
    TRIAL_PAGES = 64,
    TRIAL_BYTES = 256 << 10,
};

/* ---- limits ---- */

/* What a row had been counted with. */
struct host_charge {
    struct desk_row *row;
    uint64_t command;
    uint32_t held;
};

static bool is_over(const struct host *h)
{
    return h->sum.work > HOST_WORK_MAX ||
           h->sum.bytes > (h->trial ? TRIAL_BYTES : HOST_BYTES_MAX);
}

/* A key or page is looked at, for the first time or again. */
static enum status count_look(struct host *h)
{
    h->sum.work += ++h->sum.looks % WORK_LOOKS == 0;
    return is_over(h) ? STATUS_TOO_LARGE : STATUS_OK;
}

/* So much of a record is read or written; a command holds it once. */
static inline enum status charge(struct host *h, struct desk_row *row,
                                 size_t size)
{
    struct host_charge *was;

    if (row->note.command != h->command || size > row->note.held) {
        was = (void *)buf_grow(&h->charges, sizeof *was);
        *was = (struct host_charge){row, row->note.command, row->note.held};
        if (row->note.command != h->command)
            row->note.held = 0;
        h->sum.bytes += size - row->note.held;
        row->note.command = h->command;
        row->note.held = (uint32_t)size;
    }
    h->sum.work += size > FETCH_SMALL_BYTES ? size / WORK_BYTES : 0;
    return is_over(h) ? STATUS_TOO_LARGE : STATUS_OK;
}

/* A call that runs again is counted as if for the first time. */
static void uncharge(struct host *h)
{
    while (h->charges.size) {
        const struct host_charge *was =
            (void *)(h->charges.data + (h->charges.size -= sizeof *was));
        was->row->note.command = was->command;
        was->row->note.held = was->held;
    }
}

/* Then it reads nothing more: what it finds must not change what it counts. */
static bool is_refused(const struct call *c)
{
    return c->stop != STATUS_OK && c->stop != STATUS_INCOMPLETE;
}

/* ---- keys ---- */

/* A key's record as a call finds it. */
struct found {
    struct desk_row *row;
    struct slice key;                /* the user's, in the row */
    struct held held;                /* also what has expired: */
    bool expired;
    struct layout_collection holds;  /* of a string: zero */
};

static struct slice user_key(const struct desk_row *row)
{
    return slice_of(row->key.data + LAYOUT_DATA_PREFIX_BYTES,
                    row->key.size - LAYOUT_DATA_PREFIX_BYTES);
}

static enum status key_row(struct host *h, struct slice key,
                           struct desk_row **out)
{
    const struct doing *d = h->doing;

    if (!h->last || !slice_equal(user_key(h->last), key)) {
        if (!key.size || key.size > KEY_BYTES_MAX)
            return STATUS_KEY_TOO_LARGE;
        if (!machine_owns_key(d->m, d->keyspace, h->route, key))
            return machine_elsewhere(d->m, d->keyspace, key);
        buf_clear(&h->key);
        layout_data_key_append(&h->key, d->keyspace, key);
        h->last = desk_row(h->desk, buf_slice(&h->key));
    }
    *out = h->last;
    return STATUS_OK;
}

/* With `want` bytes of a string and not one more, whatever is known. */
static enum status look(struct host *h, struct desk_row *row, uint32_t want,
                        uint64_t clock_ms, struct found *out)
{
    struct desk_record r;
    struct layout_value v;
    enum status st;

    *out = (struct found){.row = row, .key = user_key(row)};
    want = MIN_OF(want, (uint32_t)VALUE_BYTES_MAX);
    st = desk_read(h->desk, row, HEADER + want, &r);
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
    /* A script's time may be behind the group's: only for what it wrote. */
    if (!desk_is_fresh(h->desk, row))
        clock_ms = h->doing->s->clock_ms;
    out->expired = !machine_live(out->held.deadline, clock_ms);
    return STATUS_OK;
}

/* A large string is counted before it is read, and not read if it is dead. */
static enum status find(struct call *c, struct slice key, uint32_t want,
                        struct found *out)
{
    struct host *h = c->on;
    uint32_t first = MIN_OF(want, (uint32_t)FETCH_SMALL_BYTES - HEADER);
    struct desk_row *row = NULL;
    enum status st = is_refused(c) ? c->stop : count_look(h);

    if (st == STATUS_OK)
        st = key_row(h, key, &row);
    if (st == STATUS_OK && row->note.command != h->command) {
        h->sum.bytes += ROW_BYTES + row->key.size; /* SORT makes up any */
        st = charge(h, row, 0);
    }
    if (st == STATUS_OK)
        st = look(h, row, first, c->clock_ms, out);
    if (st != STATUS_OK || !out->held.present)
        return st;
    if (out->held.type || out->expired)
        return charge(h, row, out->held.body.size);
    want = MIN_OF(want, out->held.size);
    st = charge(h, row, want);
    return st == STATUS_OK && want > first
               ? look(h, row, want, c->clock_ms, out)
               : st;
}

static bool is_there(const struct found *f)
{
    return f->held.present && !f->expired;
}

static enum status read_key(struct call *c, struct slice key, uint32_t want,
                            struct held *out)
{
    struct found f;
    enum status st = find(c, key, want, &f);

    if (st == STATUS_OK && is_there(&f))
        *out = f.held;
    return st;
}

enum status host_header(struct host *h, struct slice key, uint64_t *version,
                        uint64_t *deadline)
{
    struct desk_row *row = NULL;
    struct found f = {0};
    enum status st;

    h->last = NULL;
    st = key_row(h, key, &row);
    if (st == STATUS_OK)
        st = look(h, row, 0, h->doing->s->clock_ms, &f);
    *version = is_there(&f) ? f.held.version : 0;
    *deadline = is_there(&f) ? f.held.deadline : 0;
    return st;
}

/* ---- what a write means ---- */

/* A copy that stays until the step is over. */
static struct piece tell(struct host *h, struct slice bytes)
{
    struct buf *out = &h->doing->s->out;
    struct piece p = {.where = PIECE_OUT, .size = (uint32_t)bytes.size,
                      .offset = out->size};

    buf_reserve(out, 1); /* also an empty one lies somewhere */
    buf_append(out, bytes.data, bytes.size);
    return p;
}

/* What the key holds, for a change that has to list it. */
static enum status before(struct host *h, const struct found *f,
                          struct current *out)
{
    struct found whole;
    enum status st;

    *out = (struct current){.present = f->held.present, .size = f->held.size,
                            .v.type = f->held.type};
    if (!h->doing->s->previous || !out->present || f->held.type ||
        out->size > WATCH_PREVIOUS_BYTES_MAX ||
        h->sum.previous > HOST_PREVIOUS_BYTES)
        return STATUS_OK;
    st = look(h, f->row, out->size, 0, &whole);
    if (st != STATUS_OK)
        return st;
    out->value = tell(h, whole.held.body);
    h->sum.previous += out->size;
    return STATUS_OK;
}

static void count(struct host *h, struct slice key, const struct held *held,
                  const struct layout_collection *holds, int sign)
{
    uint64_t weight = held->type ? holds->bytes : held->size;

    h->sum.keys += sign;
    h->sum.weight += sign * (int64_t)(key.size + weight);
    h->sum.wrote = true;
}

/* A change of this call, which has no deed yet. */
static void list(struct host *h, struct desk_row *row, enum change_kind kind,
                 uint8_t type, struct piece value, const struct current *old)
{
    struct made_change *c =
        machine_change(h->doing, kind, user_key(row), value, old);

    c->deed = DEED_NONE;
    c->type = type;
    row->note.changed = h->call;
    row->note.change = h->doing->s->n_made - 1;
}

/* The key's record goes, but not its tree. */
static enum status take_away(struct host *h, struct found *f,
                             enum change_kind kind)
{
    struct current old;
    enum status st = before(h, f, &old);

    if (st != STATUS_OK)
        return st;
    count(h, f->key, &f->held, &f->holds, -1);
    machine_due_move(h->doing, f->key, f->held.deadline, 0);
    desk_remove(h->desk, f->row);
    list(h, f->row, kind, 0, (struct piece){0}, &old);
    return STATUS_OK;
}

/* Find a key that is about to change: what has expired goes first. */
static enum status clear(struct call *c, struct slice key, struct found *out)
{
    struct host *h = c->on;
    struct machine_step *s = h->doing->s;
    enum status st = find(c, key, 0, out);

    if (st != STATUS_OK || !out->expired)
        return st;
    st = take_away(h, out, CHANGE_EXPIRE);
    if (st != STATUS_OK)
        return st;
    s->made[s->n_made - 1].deed = DEED_EXPIRED;
    out->row->note.change = UINT32_MAX; /* not this call's deed */
    machine_bury(h->doing, &out->holds);
    *out = (struct found){.row = out->row, .key = out->key};
    return STATUS_OK;
}

/* The key that was found gets what `to` says. */
static enum status put(struct host *h, const struct found *f,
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

    if (to->body.size > VALUE_BYTES_MAX)
        return STATUS_VALUE_TOO_LARGE;
    if (st == STATUS_OK && to->type)
        st = layout_collection_parse(to->flags, to->body, &holds);
    if (st == STATUS_OK)
        st = before(h, f, &old);
    if (st != STATUS_OK)
        return st;
    if (f->held.present)
        count(h, f->key, &f->held, &f->holds, -1);
    sized.size = (uint32_t)to->body.size;
    count(h, f->key, &sized, &holds, 1);
    if (holds.tree != f->holds.tree)
        machine_bury(h->doing, &f->holds);
    machine_due_move(h->doing, f->key, f->held.deadline, to->deadline);
    if (!to->type) {
        value = tell(h, to->body);
        h->sum.bytes += to->body.size;
    }
    at = desk_write(h->desk, f->row, HEADER + to->body.size, 0);
    if (to->body.size) /* it may be the body that is there */
        memmove(at + HEADER, to->body.data, to->body.size);
    layout_value_header(at, &v);
    list(h, f->row, CHANGE_PUT, to->type, value, &old);
    return STATUS_OK;
}

static enum status write_key(struct call *c, struct slice key,
                             const struct held *given)
{
    struct host *h = c->on;
    uint64_t ttl = machine_default_ttl(h->doing->m, h->doing->keyspace);
    struct held to = *given;
    struct found f;
    enum status st = clear(c, key, &f);

    if (st != STATUS_OK)
        return st;
    if (ttl && call_lives_by_default(c, &to, !f.held.present ||
                                                 f.row->note.born == h->call)) {
        to.deadline = c->clock_ms + ttl;
        f.row->note.born = h->call;
    }
    return put(h, &f, &to);
}

static enum status remove_key(struct call *c, struct slice key)
{
    struct host *h = c->on;
    struct found f;
    enum status st = clear(c, key, &f);

    if (st != STATUS_OK || !f.held.present)
        return st;
    machine_bury(h->doing, &f.holds);
    return take_away(h, &f, CHANGE_DELETE);
}

/* As EXPIRE does: a small record is written whole, of a large one the header.*/
static enum status expire_key(struct call *c, struct slice key,
                              uint64_t deadline)
{
    struct host *h = c->on;
    struct found f;
    enum status st = find(c, key, FETCH_SMALL_BYTES - HEADER, &f);

    if (st != STATUS_OK || !is_there(&f) || deadline == f.held.deadline)
        return st;
    if (f.held.body.size == f.held.size)
        desk_write(h->desk, f.row, HEADER + f.held.size, HEADER + f.held.size);
    desk_move_deadline(h->desk, f.row, deadline);
    machine_due_move(h->doing, f.key, f.held.deadline, deadline);
    h->sum.wrote = true;
    return STATUS_OK;
}

static enum status rename_key(struct call *c, struct slice from_key,
                              struct slice to_key)
{
    struct host *h = c->on;
    struct found from, to;
    enum status st = find(c, from_key, HELD_WHOLE, &from);

    if (st != STATUS_OK || !is_there(&from))
        return st;
    if (from.holds.tree)
        st = machine_may_rename(h->doing->m, h->doing->keyspace, from_key,
                                to_key);
    if (st == STATUS_OK)
        st = clear(c, to_key, &to);
    if (st == STATUS_OK)
        st = take_away(h, &from, CHANGE_DELETE);
    if (st == STATUS_OK && from.holds.tree)
        machine_tree_owner(h->doing, from.holds.tree, to.key);
    return st == STATUS_OK ? put(h, &to, &from.held) : st;
}

/* A change tells two deeds; any other one is a change of its own kind. */
static void tell_deed(struct call *c, struct slice key, enum deed deed)
{
    struct host *h = c->on;
    struct machine_step *s = h->doing->s;
    struct made_change *made = NULL;
    struct desk_row *row;
    struct found f;

    if (key_row(h, key, &row) != STATUS_OK)
        return;
    if (row->note.changed == h->call && row->note.change < s->n_made)
        made = &s->made[row->note.change];
    if (made && !made->deed) {
        made->deed = (uint8_t)deed;
        if (deed == DEED_EXPIRED && made->kind == CHANGE_DELETE)
            made->kind = CHANGE_EXPIRE;
    } else if (made && !made->then) {
        made->then = (uint8_t)deed;
    } else {
        call_stop(c, look(h, row, 0, c->clock_ms, &f));
        machine_deed(h->doing, user_key(row), f.held.type, deed);
    }
}

/* ---- pages ---- */

static enum status plant(struct call *c, struct slice key, uint64_t *tree)
{
    struct host *h = c->on;

    *tree = machine_plant(h->doing, key);
    return *tree ? STATUS_OK : STATUS_OVERFLOW;
}

static inline enum status page_row(struct call *c, uint64_t tree, uint32_t page,
                                   struct desk_row **out)
{
    struct host *h = c->on;

    if (is_refused(c))
        return c->stop;
    if (count_look(h) != STATUS_OK)
        return STATUS_TOO_LARGE;
    *out = desk_page_row(h->desk, h->doing->keyspace, tree, page);
    if ((*out)->note.call == h->call)
        return STATUS_OK;
    (*out)->note.call = h->call;
    h->sum.work++;
    return ++h->pages > (h->trial ? TRIAL_PAGES : CALL_PAGES_MAX)
               ? STATUS_TOO_LARGE
               : STATUS_OK;
}

static enum status read_page(struct call *c, uint64_t tree, uint32_t page,
                             struct slice *out)
{
    struct host *h = c->on;
    struct desk_record r;
    struct desk_row *row;
    enum status st = page_row(c, tree, page, &row);

    if (st == STATUS_OK)
        st = desk_read(h->desk, row, VIEW_WHOLE, &r);
    if (st == STATUS_INCOMPLETE && PLANTED(PAGE_BY_CHANCE) && h->pages > 2)
        st = STATUS_BUSY; /* as if only what has to be fetched counted */
    if (st != STATUS_OK)
        return st;
    *out = r.bytes;
    return r.present ? charge(h, row, r.size) : STATUS_CORRUPT;
}

/* The row of a page that is about to get `size` bytes. */
static inline enum status row_to_write(struct call *c, uint64_t tree,
                                       uint32_t page, size_t size,
                                       struct desk_row **out)
{
    enum status st =
        c->stop != STATUS_OK ? c->stop : page_row(c, tree, page, out);

    if (st != STATUS_OK)
        return st;
    return size > LAYOUT_VALUE_BYTES_MAX ? STATUS_VALUE_TOO_LARGE
                                         : charge(c->on, *out, size);
}

static enum status write_page(struct call *c, uint64_t tree, uint32_t page,
                              size_t size, size_t kept, uint8_t **at)
{
    struct host *h = c->on;
    struct desk_row *row = NULL;
    enum status st = row_to_write(c, tree, page, size, &row);

    *at = st == STATUS_OK ? desk_write(h->desk, row, size, kept) : NULL;
    return st == STATUS_OK && !*at ? STATUS_CORRUPT : st;
}

static enum status patch_page(struct call *c, uint64_t tree, uint32_t page,
                              size_t size, size_t offset, uint8_t **at)
{
    struct host *h = c->on;
    struct desk_row *row = NULL;
    enum status st = row_to_write(c, tree, page, size, &row);

    *at = st == STATUS_OK ? desk_patch(h->desk, row, size, offset) : NULL;
    return st == STATUS_OK && !*at ? STATUS_CORRUPT : st;
}

static enum status remove_page(struct call *c, uint64_t tree, uint32_t page)
{
    struct host *h = c->on;
    struct desk_row *row;
    enum status st =
        c->stop != STATUS_OK ? c->stop : page_row(c, tree, page, &row);

    if (st == STATUS_OK)
        desk_remove(h->desk, row);
    return st;
}

/* ---- calls ---- */

struct host_mark host_mark(struct host *h)
{
    const struct machine_step *s = h->doing->s;

    return (struct host_mark){desk_mark(h->desk), s->set.records.size,
                              s->out.size,        s->set.count,
                              s->n_made,          h->doing->m->trees,
                              h->sum};
}

void host_take_back(struct host *h, const struct host_mark *m)
{
    struct machine_step *s = h->doing->s;

    desk_take_back(h->desk, m->desk);
    s->set.records.size = m->records;
    s->set.count = m->count;
    s->out.size = m->out;
    s->n_made = m->n_made;
    h->doing->m->trees = m->trees;
    h->sum = m->sum;
}

struct owning {
    const struct host *h;
    const struct call_words *w;
    enum status status;
};

static bool owns(void *arg, uint32_t place, unsigned use)
{
    struct owning *o = arg;
    const struct doing *d = o->h->doing;

    (void)use;
    if (!machine_owns_key(d->m, d->keyspace, o->h->route, o->w->words[place]))
        o->status = machine_elsewhere(d->m, d->keyspace, o->w->words[place]);
    return o->status == STATUS_OK;
}

enum status host_run(struct host *h, const struct call_words *w,
                     uint32_t chance, uint64_t clock_ms, struct buf *out)
{
    static const struct call_host host = {
        read_key, write_key, remove_key, expire_key,  rename_key,
        plant,    read_page, write_page, remove_page, tell_deed,
        patch_page};
    const struct host_mark mark = host_mark(h);
    struct owning all = {h, w, STATUS_OK};
    struct host_sum done;
    enum status st;

    /* Also those that it would not come to: it must not depend on the data. */
    if (w->kind->last != 1 || w->kind->counted)
        call_keys(w, owns, &all);
    if (all.status != STATUS_OK)
        return all.status;
    h->call++;
    h->pages = 0;
    h->last = NULL;
    buf_clear(&h->charges);
    h->sum.work += w->kind->number == CALL_LCS ? WORK_OF_LCS : 0;
    st = call_run(&host, h, w, chance, clock_ms, out);
    if (st == STATUS_OK && !h->trial) {
        desk_keep(h->desk, mark.desk);
        return st;
    }
    done = h->sum;
    host_take_back(h, &mark);
    if (st == STATUS_INCOMPLETE || h->trial) {
        uncharge(h);
    } else {
        h->sum.work = done.work;
        h->sum.bytes = done.bytes;
    }
    return st;
}
