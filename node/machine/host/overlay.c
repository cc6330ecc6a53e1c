/* overlay.c - see overlay.h. */
#include "node/machine/host/overlay.h"

#include <assert.h>
#include <stdlib.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "node/machine/pause.h"
#include "proto/base/arena.h"
#include "proto/base/memory.h"
#include "proto/base/planted.h"

enum {
    SLOTS_LEAST = 64,
    SLOTS_KEPT = 32768,
    MISSING_MAX = 16384, /* records per fetch */
    /* A collection is often read after its head. So an overlay keeps whole
     * records for OVERLAY_HEAD, while it holds or lacks less than this. */
    SPECULATED_BYTES = 4 << 20,
    SPECULATED_MISSING = 1024,
    PATCHES_MAX = 64,    /* undo records beyond which a page copy is cheaper */
    GROWTH_BYTES = 64,   /* spare room in a user key's first edit */
    ROW_STEPS = 8,       /* for pause_point(): to free, undo or write a row */
};

/* An undo record: the previous state of a row's edit. */
struct undo {
    struct overlay_row *row;
    struct overlay_edit edit;
    uint64_t saved;
    bool owns;    /* owns `edit.data`; else a deadline change or patch */
    bool patched; /* the four bytes at `offset` were `word` */
    uint32_t offset, word;
};

struct slot {
    uint32_t hash;
    uint32_t row; /* index in `rows` plus 1; 0: empty */
};

struct overlay {
    uint64_t seed;
    struct peek peek;
    struct arena memory;     /* rows and their keys */
    struct buf rows;         /* pointers to all rows */
    struct slot *table;      /* open addressing */
    size_t n, slots;
    size_t bytes;            /* memory used by records */
    bool light;
    const struct write_set *set;
    size_t followed;         /* bytes of `set` already processed */
    /* Savepoint counter: now, and at the command's start. */
    uint64_t stamp, began;
    struct buf undo;         /* struct undo */
    struct buf spent;        /* replaced records that may still be borrowed */
    struct buf keys, pages;  /* pointers to rows that have, or had, an edit */
    struct buf missing, missing_keys, missing_wants;
};

struct overlay *overlay_new(uint64_t seed, const struct peek *peek)
{
    struct overlay *d = xcalloc(1, sizeof *d);

    d->seed = seed;
    d->peek = *peek;
    d->slots = SLOTS_LEAST;
    d->table = xcalloc(d->slots, sizeof *d->table);
    arena_init(&d->memory, NULL, 0, SIZE_MAX);
    return d;
}

static struct blob *blob_of(uint8_t *data)
{
    return data ? (void *)(data - offsetof(struct blob, data)) : NULL;
}

static void unref_data(uint8_t *data)
{
    if (data)
        blob_unref(blob_of(data));
}

static struct overlay_row *row_at(const struct overlay *d, size_t i)
{
    return ((struct overlay_row **)(void *)d->rows.data)[i];
}

static void forget_missing(struct overlay *d)
{
    struct overlay_row **rows = (void *)d->missing.data;

    for (size_t i = 0; i < d->missing.size / sizeof(struct overlay_row *); i++)
        rows[i]->missing = 0;
    buf_clear(&d->missing);
}

void overlay_free_records(struct overlay *d)
{
    if (d->light || !d->n)
        return;
    overlay_end(d);
    for (size_t i = 0; i < d->n; i++) /* overlap the cache misses */
        memory_prefetch_line(blob_of(row_at(d, i)->below.data));
    for (size_t i = 0; i < d->n; i++) {
        pause_point(ROW_STEPS);
        unref_data(row_at(d, i)->below.data);
        unref_data(row_at(d, i)->edit.data);
    }
    if (d->slots > SLOTS_KEPT || d->slots > MAX_OF(d->n * 64, SLOTS_LEAST)) {
        d->slots = SLOTS_LEAST;
        d->table = xrealloc(d->table, d->slots * sizeof *d->table);
        buf_release(&d->undo);
        buf_release(&d->rows);
        buf_release(&d->keys);
        buf_release(&d->pages);
    }
    buf_clear(&d->rows);
    memset(d->table, 0, d->slots * sizeof *d->table);
    buf_clear(&d->keys);
    buf_clear(&d->pages);
    d->bytes = 0;
    d->light = true;
}

void overlay_clear(struct overlay *d)
{
    overlay_free_records(d);
    arena_release(&d->memory);
    arena_init(&d->memory, NULL, 0, SIZE_MAX);
    d->n = d->followed = 0;
    d->light = false;
}

void overlay_free(struct overlay *d)
{
    if (!d)
        return;
    overlay_clear(d);
    buf_release(&d->undo);
    buf_release(&d->rows);
    buf_release(&d->keys);
    buf_release(&d->pages);
    buf_release(&d->spent);
    buf_release(&d->missing);
    buf_release(&d->missing_keys);
    buf_release(&d->missing_wants);
    free(d->table);
    free(d);
}

size_t overlay_bytes(const struct overlay *d)
{
    return d->bytes + d->memory.bytes;
}

/* ---- rows ---- */

static void grow(struct overlay *d)
{
    struct slot *old = d->table;
    size_t slots = d->slots;

    d->slots *= 4;
    d->table = xcalloc(d->slots, sizeof *d->table);
    for (size_t i = 0; i < slots; i++) {
        size_t at = old[i].hash;
        if (!old[i].row)
            continue;
        while (d->table[at & (d->slots - 1)].row)
            at++;
        d->table[at & (d->slots - 1)] = old[i];
    }
    free(old);
}

static struct overlay_row *add(struct overlay *d, struct slot *at,
                               uint32_t hash, struct slice key)
{
    struct overlay_row *row = arena_alloc(&d->memory, sizeof *row + key.size);

    *row = (struct overlay_row){.key = slice_of(row + 1, key.size)};
    memcpy(row + 1, key.data, key.size);
    buf_append(&d->rows, &row, sizeof(struct overlay_row *));
    *at = (struct slot){hash, (uint32_t)++d->n};
    if (d->n * 2 > d->slots)
        grow(d);
    return row;
}

/* Finds or adds a row. Inlined so memcmp() of page keys has a constant size. */
static inline __attribute__((always_inline)) struct overlay_row *
row_of(struct overlay *d, uint32_t hash, struct slice key)
{
    assert(!d->light);
    for (size_t i = hash;; i++) {
        struct slot *at = &d->table[i & (d->slots - 1)];
        struct overlay_row *row;
        if (!at->row)
            return add(d, at, hash, key);
        if (at->hash != hash)
            continue;
        row = row_at(d, at->row - 1);
        if (row->key.size == key.size && !memcmp(row + 1, key.data, key.size))
            return row;
    }
}

struct overlay_row *overlay_page_row(struct overlay *d, uint32_t keyspace,
                                     uint64_t tree, uint32_t page)
{
    uint8_t key[LAYOUT_PAGE_KEY_BYTES];

    return row_of(d, (uint32_t)layout_page_hash(d->seed, keyspace, tree, page),
                  layout_page_key(key, keyspace, tree, page));
}

struct overlay_row *overlay_row(struct overlay *d, struct slice key)
{
    if (layout_is_page_key(key))
        return overlay_page_row(d, get_be32(key.data + 1),
                                get_be64(key.data + 5),
                                get_be32(key.data + 13));
    return row_of(
        d, (uint32_t)XXH3_64bits_withSeed(key.data, key.size, d->seed), key);
}

static bool is_user_key(const struct overlay_row *row)
{
    return row->key.data[0] == LAYOUT_DATA;
}

/* Frees `data` later, because it may still be borrowed. */
static void free_later(struct overlay *d, uint8_t *data, size_t room)
{
    if (data)
        buf_append(&d->spent, &data, sizeof data);
    d->bytes -= room;
}

static void free_spent(struct overlay *d)
{
    uint8_t **v = (void *)d->spent.data;

    for (size_t i = 0; i < d->spent.size / sizeof *v; i++)
        unref_data(v[i]);
    buf_clear(&d->spent);
}

static void drop_edit(struct overlay *d, const struct overlay_edit *e)
{
    unref_data(e->data);
    d->bytes -= e->room;
}

/* ---- unedited records ---- */

/* Returns how many bytes to load: at most `want` of a string, otherwise all. */
static size_t needed(const struct overlay_row *row, const uint8_t *begins,
                     size_t size, uint32_t want)
{
    if (want == OVERLAY_HEAD)
        return begins[0] == LAYOUT_VALUE_FORMAT
                   ? LAYOUT_VALUE_HEADER_BYTES
                   : MIN_OF(size, (size_t)LAYOUT_HEADS_BYTES);
    return is_user_key(row) && begins[0] == LAYOUT_VALUE_FORMAT
               ? MIN_OF(size, (size_t)want)
               : size;
}

static bool is_known(const struct overlay_row *row, uint32_t want)
{
    if (row->below.state != OVERLAY_PRESENT)
        return row->below.state == OVERLAY_ABSENT;
    return row->below.data &&
           row->below.have >=
               needed(row, row->below.data, row->below.size, want);
}

static enum status check(const struct overlay_row *row, struct slice record)
{
    return is_user_key(row) ? layout_value_check(record) : STATUS_OK;
}

static uint32_t speculate(const struct overlay *d, uint32_t want)
{
    return want == OVERLAY_HEAD && d->bytes < SPECULATED_BYTES &&
                   d->missing.size <
                       SPECULATED_MISSING * sizeof(struct overlay_row *)
               ? LAYOUT_VALUE_HEADER_BYTES
               : want;
}

/* Stores a fetched record in the row, as far as `want` requires. */
static enum status fill_row(struct overlay *d, struct overlay_row *row,
                            uint32_t want, const struct fetched *f,
                            struct blob *shared,
                            struct blob *copy(struct slice))
{
    enum status st = f->present ? check(row, f->record) : STATUS_OK;
    size_t n;

    if (st != STATUS_OK)
        return st;
    row->below.state = f->present ? OVERLAY_PRESENT : OVERLAY_ABSENT;
    if (!f->present)
        return STATUS_OK;
    n = MIN_OF(f->record.size, needed(row, f->record.data, f->size, want));
    if (row->below.data && n <= row->below.have)
        return STATUS_OK;
    free_later(d, row->below.data, row->below.have);
    shared = shared && want != OVERLAY_HEAD
                 ? blob_ref(shared)
                 : copy(slice_of(f->record.data, n));
    row->below.data = shared->data;
    row->below.have = (uint32_t)n;
    row->below.size = (uint32_t)f->size;
    d->bytes += n;
    return STATUS_OK;
}

struct peeking {
    struct overlay *d;
    struct overlay_row *row;
    uint32_t want;
};

/* Stores a cached record. If it is corrupt, the later fetch reports that. One
 * that is too large to copy without a pause is left to the fetch too. */
static void peeked(void *arg, const struct fetched *f, struct blob *shared)
{
    const struct peeking *p = arg;

    if (!shared && f->record.size > FETCH_COPY_BYTES &&
        needed(p->row, f->record.data, f->size, p->want) > FETCH_COPY_BYTES)
        return;
    (void)fill_row(p->d, p->row, p->want, f, shared, blob_copy);
}

/* Returns how many bytes to request from the store, with any FETCH_SMALL. */
static uint32_t fetch_want(const struct overlay_row *row, uint32_t want)
{
    if (!is_user_key(row))
        return VIEW_WHOLE;
    if (want == OVERLAY_HEAD)
        return LAYOUT_HEADS_BYTES;
    if (row->below.data)
        want = (uint32_t)needed(row, row->below.data, row->below.size, want);
    return want | FETCH_SMALL;
}

static void load(struct overlay *d, struct overlay_row *row, uint32_t want)
{
    const struct piece *in_set = &row->below.in_set;
    struct peeking p = {d, row, want};

    if (in_set->where != PIECE_NONE) {
        const uint8_t *at = in_set->where == PIECE_AT
                                ? in_set->data
                                : d->set->records.data + in_set->offset;
        if (fill_row(d, row, want,
                     &(struct fetched){true, in_set->size,
                                       slice_of(at, in_set->size)},
                     NULL, pause_blob_copy))
            assert(!"a record of this step that cannot be read");
    } else if (d->peek.ask && !pause_is_cancelled()) {
        d->peek.ask(d->peek.arg, d->peek.group, row->key, fetch_want(row, want),
                    peeked, &p);
        if (row->below.have > PAUSE_COPY_BYTES)
            pause_point(row->below.have / PAUSE_STEP_BYTES);
    }
}

static void miss(struct overlay *d, struct overlay_row *row, uint32_t want)
{
    if (!row->missing &&
        d->missing.size == MISSING_MAX * sizeof(struct overlay_row *))
        return;
    if (!row->missing)
        buf_append(&d->missing, &row, sizeof(struct overlay_row *));
    row->missing = MAX_OF(row->missing, want);
}

enum status overlay_read(struct overlay *d, struct overlay_row *row,
                         uint32_t want, struct overlay_record *out)
{
    const struct overlay_edit *e = &row->edit;

    *out = (struct overlay_record){.moved = e->moved, .deadline = e->deadline};
    if (e->kind != OVERLAY_UNCHANGED) {
        out->present = e->kind == OVERLAY_WRITTEN;
        out->size = e->size;
        out->bytes = slice_of(e->data, e->size);
        return STATUS_OK;
    }
    assert(want == OVERLAY_HEAD ||
           (want >= LAYOUT_VALUE_HEADER_BYTES && want <= VIEW_WHOLE));
    if (!is_known(row, want)) {
        load(d, row, speculate(d, want));
        if (!is_known(row, want)) {
            miss(d, row, want);
            return STATUS_INCOMPLETE;
        }
    }
    out->present = row->below.state == OVERLAY_PRESENT;
    out->size = row->below.size;
    out->bytes = slice_of(row->below.data, row->below.have);
    if (!e->moved) {
        out->moved = row->below.moved;
        out->deadline = row->below.deadline;
    }
    return STATUS_OK;
}

unsigned overlay_missing(struct overlay *d, const struct slice **keys,
                         const uint32_t **wants)
{
    struct overlay_row **rows = (void *)d->missing.data;
    unsigned n = (unsigned)(d->missing.size / sizeof(struct overlay_row *));

    buf_clear(&d->missing_keys);
    buf_clear(&d->missing_wants);
    for (unsigned i = 0; i < n; i++) {
        rows[i]->missing = speculate(d, rows[i]->missing);
        buf_append(&d->missing_keys, &rows[i]->key, sizeof rows[i]->key);
        buf_u32(&d->missing_wants, fetch_want(rows[i], rows[i]->missing));
    }
    *keys = (const void *)d->missing_keys.data;
    *wants = (const void *)d->missing_wants.data;
    return n;
}

enum status overlay_fill(struct overlay *d, const struct fetched *records)
{
    struct overlay_row **rows = (void *)d->missing.data;
    size_t n = d->missing.size / sizeof(struct overlay_row *);
    enum status st = STATUS_OK;

    for (size_t i = 0; i < n && st == STATUS_OK; i++)
        if (!records[i].unread)
            st = fill_row(d, rows[i], rows[i]->missing, &records[i],
                          records[i].shared, blob_copy);
    forget_missing(d);
    return st;
}

/* Updates a row from a record that another command added to the write set. */
static void follow(struct overlay *d, const struct write_record *r)
{
    struct overlay_row *row = overlay_row(d, r->key);

    pause_point(ROW_STEPS);
    assert(row->edit.kind == OVERLAY_UNCHANGED && !row->edit.moved);
    if (r->op == WRITE_PATCH) {
        struct layout_value v;
        if (layout_value_parse(r->value, &v) != STATUS_OK)
            assert(!"a patch that is no header");
        row->below.moved = true;
        row->below.deadline = v.expire_at_ms;
        return;
    }
    unref_data(row->below.data);
    d->bytes -= row->below.have;
    memset(&row->below, 0, sizeof row->below);
    row->below.state = r->op == WRITE_PUT ? OVERLAY_PRESENT : OVERLAY_ABSENT;
    if (r->op != WRITE_PUT)
        return;
    row->below.in_set.where = r->memory ? PIECE_AT : PIECE_SET;
    row->below.in_set.size = (uint32_t)r->value.size;
    if (r->memory)
        row->below.in_set.data = r->value.data;
    else
        row->below.in_set.offset =
            (size_t)(r->value.data - d->set->records.data);
}

/* ---- commands ---- */

void overlay_begin(struct overlay *d, const struct write_set *set)
{
    struct write_record r;

    assert(!d->undo.size);
    d->set = set;
    d->began = ++d->stamp;
    while (write_set_next(set, &d->followed, &r))
        if (r.op != WRITE_DELETE_RANGE &&
            (r.key.data[0] == LAYOUT_DATA || r.key.data[0] == LAYOUT_PAGE))
            follow(d, &r);
}

size_t overlay_mark(struct overlay *d)
{
    d->stamp++;
    return d->undo.size;
}

static struct undo *undo_at(const struct overlay *d, size_t at)
{
    return (void *)(d->undo.data + at);
}

void overlay_rollback(struct overlay *d, size_t mark)
{
    while (d->undo.size > mark) {
        const struct undo *u = undo_at(d, d->undo.size -= sizeof *u);
        pause_point(ROW_STEPS);
        if (PLANTED(CALL_HALF_TAKEN_BACK) && !is_user_key(u->row)) {
            drop_edit(d, &u->edit);
            u->row->saved = u->saved;
        } else if (u->owns) {
            drop_edit(d, &u->row->edit);
            u->row->edit = u->edit;
            u->row->saved = u->saved;
        } else if (u->patched) {
            put_u32(u->row->edit.data + u->offset, u->word);
        } else {
            u->row->edit.moved = u->edit.moved;
            u->row->edit.deadline = u->edit.deadline;
            u->row->edit.at = u->edit.at;
        }
    }
    free_spent(d);
}

/* Drops undo records, except each row's state from before the command. */
void overlay_keep(struct overlay *d, size_t mark)
{
    size_t kept = mark;

    for (size_t at = mark; at < d->undo.size; at += sizeof(struct undo)) {
        const struct undo *u = undo_at(d, at);
        if ((u->owns || u->patched) && u->saved >= d->began) {
            drop_edit(d, &u->edit);
            continue;
        }
        if (kept != at)
            *undo_at(d, kept) = *u;
        kept += sizeof *u;
    }
    d->undo.size = kept;
    free_spent(d);
}

void overlay_end(struct overlay *d)
{
    for (size_t at = 0; at < d->undo.size; at += sizeof(struct undo))
        if (undo_at(d, at)->owns)
            drop_edit(d, &undo_at(d, at)->edit);
    buf_clear(&d->undo);
    free_spent(d);
    forget_missing(d);
}

/* ---- edits ---- */

static void save(struct overlay *d, struct overlay_row *row, bool owns)
{
    struct buf *list = is_user_key(row) ? &d->keys : &d->pages;
    struct undo *u = (void *)buf_grow(&d->undo, sizeof *u);

    *u = (struct undo){row, row->edit, row->saved, owns};
    if (owns) {
        row->saved = d->stamp;
        row->edit = (struct overlay_edit){0};
    }
    if (row->listed)
        return;
    row->listed = true;
    buf_append(list, &row, sizeof(struct overlay_row *));
}

uint8_t *overlay_write(struct overlay *d, struct overlay_row *row, size_t size,
                       size_t kept)
{
    struct overlay_edit *e = &row->edit;
    bool written = e->kind == OVERLAY_WRITTEN, first = row->saved != d->stamp;
    const uint8_t *was = written ? e->data : row->below.data;

    if (kept > size || kept > (e->kind ? e->size : row->below.have))
        return NULL;
    if (first)
        save(d, row, true);
    if (!e->data || size > e->room) {
        size_t room = size + (!first          ? size / 2 + 1
                              : is_user_key(row) ? GROWTH_BYTES
                                              : 0);
        free_later(d, e->data, e->room);
        e->data = blob_new(room)->data;
        e->room = (uint32_t)room;
        d->bytes += room;
        if (kept)
            pause_copy(e->data, was, kept);
    }
    e->kind = OVERLAY_WRITTEN;
    e->size = (uint32_t)size;
    e->moved = e->only_patches = false;
    e->at = d->stamp;
    return e->data;
}

uint8_t *overlay_patch(struct overlay *d, struct overlay_row *row, size_t size,
                       size_t offset)
{
    struct overlay_edit *e = &row->edit;
    struct undo *u;

    assert(offset + sizeof u->word <= size);
    if (e->kind != OVERLAY_WRITTEN || e->size != size ||
        row->saved == d->stamp || d->undo.size >= PATCHES_MAX * sizeof *u) {
        const bool only = e->kind ? e->only_patches && size == e->size
                                  : size == row->below.size;
        uint8_t *page = overlay_write(d, row, size, size);

        if (page)
            e->only_patches = only;
        return page;
    }
    u = (void *)buf_grow(&d->undo, sizeof *u);
    *u = (struct undo){.row = row, .saved = row->saved, .patched = true,
                       .offset = (uint32_t)offset,
                       .word = get_u32(e->data + offset)};
    return e->data;
}

void overlay_remove(struct overlay *d, struct overlay_row *row)
{
    if (row->saved != d->stamp)
        save(d, row, true);
    free_later(d, row->edit.data, row->edit.room);
    row->edit = (struct overlay_edit){.kind = OVERLAY_REMOVED};
}

void overlay_discard(struct overlay *d, struct overlay_row *row)
{
    overlay_remove(d, row);
    row->edit.kind = OVERLAY_UNCHANGED;
}

void overlay_free_original(struct overlay *d, struct overlay_row *row)
{
    if (is_user_key(row) || row->edit.kind == OVERLAY_UNCHANGED ||
        row->edit.only_patches)
        return;
    unref_data(row->below.data);
    d->bytes -= row->below.have;
    row->below.data = NULL;
    row->below.have = 0;
}

void overlay_move_deadline(struct overlay *d, struct overlay_row *row,
                           uint64_t deadline)
{
    save(d, row, false);
    row->edit.moved = true;
    row->edit.deadline = deadline;
    row->edit.at = d->stamp;
}

bool overlay_is_fresh(const struct overlay *d, const struct overlay_row *row)
{
    return row->edit.at >= d->began;
}

/* ---- into the write set ---- */

/* Writes the header of `record` to `at`, with a new deadline. */
static void header_with(uint8_t *at, const uint8_t *record, uint64_t deadline)
{
    struct layout_value v;

    if (layout_value_parse(slice_of(record, LAYOUT_VALUE_HEADER_BYTES), &v))
        assert(!"a record that was not checked");
    v.expire_at_ms = deadline;
    layout_value_header(at, &v);
}

/* Adds an edited page to the write set. The store keeps the blob, so it is
 * copied if it has much unused room. */
static void write_page(const struct overlay_row *row, struct write_set *set)
{
    const struct overlay_edit *e = &row->edit;
    struct blob *page = e->room - e->size > GROWTH_BYTES
                            ? pause_blob_copy(slice_of(e->data, e->size))
                            : blob_ref(blob_of(e->data));

    page->size = e->size;
    write_set_put_far(set, row->key, blob_slice(page), page);
    blob_unref(page);
}

/* Adds the row's edit to `set`, and updates `now`, its state in the view. */
static void write_row(const struct overlay_row *row, struct write_set *set,
                      struct view_state *now)
{
    const struct overlay_edit *e = &row->edit;
    uint8_t header[LAYOUT_VALUE_HEADER_BYTES];

    if (e->kind == OVERLAY_REMOVED) {
        write_set_delete(set, row->key);
        *now = (struct view_state){.present = false};
    } else if (e->kind == OVERLAY_WRITTEN && !is_user_key(row) && e->size &&
               (e->size <= FETCH_SMALL_BYTES || e->size > PAUSE_COPY_BYTES)) {
        write_page(row, set);
    } else if (e->kind == OVERLAY_WRITTEN) {
        if (e->moved)
            header_with(e->data, e->data, e->deadline);
        pause_copy(write_set_put_reserve(set, row->key, e->size), e->data,
                   e->size);
        *now = (struct view_state){
            .present = true, .size = e->size,
            .record = {.where = PIECE_SET, .size = e->size,
                       .offset = set->records.size - e->size}};
    } else if (e->moved) {
        header_with(header, row->below.data, e->deadline);
        write_set_patch(set, row->key, slice_of(header, sizeof header));
        now->moved = true;
        now->deadline = e->deadline;
    }
}

/* Moves the rows' edits to `set`, from which overlay_begin() reloads them. */
static void write_list(struct overlay *d, struct buf *list,
                       struct write_set *set, struct view *view)
{
    struct overlay_row **rows = (void *)list->data;
    size_t n = list->size / sizeof(struct overlay_row *);

    for (size_t i = 0; i < n; i++) /* overlap the cache misses */
        memory_prefetch_line(blob_of(rows[i]->edit.data));
    for (size_t i = 0; i < n; i++) {
        struct overlay_row *row = rows[i];
        struct view_row *seen = view ? view_find(view, row->key) : NULL;
        struct view_state unseen;
        pause_point(ROW_STEPS + row->edit.size / 512);
        write_row(row, set, seen ? &seen->now : &unseen);
        row->below.was_patched = row->edit.only_patches;
        drop_edit(d, &row->edit);
        row->edit = (struct overlay_edit){0};
        row->listed = false;
    }
    buf_clear(list);
}

void overlay_write_out(struct overlay *d, struct write_set *set,
                       struct view *view, bool all)
{
    assert(!d->undo.size);
    write_list(d, &d->keys, set, view);
    if (all)
        write_list(d, &d->pages, set, NULL);
}

const uint8_t *overlay_before_patches(struct overlay *d, struct slice key)
{
    const struct overlay_row *row = overlay_row(d, key);

    return row->below.was_patched ? row->below.data : NULL;
}
