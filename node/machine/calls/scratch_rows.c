/* scratch_rows.c - see scratch_rows.h. */
#include "node/machine/calls/scratch_rows.h"

#include <stdlib.h>
#include <xxhash.h>

#include "node/machine/fetched.h"
#include "proto/base/path_count.h"
#include "proto/base/planted.h"

enum { SLOTS_LEAST = 32, ROOM_LEAST = 32, WORK_BYTES = 4096 };

struct undo {
    struct row *row;
    struct scratch_record was;
};

struct scratch_host *scratch_host_new(const struct scratch_host_setup *setup)
{
    struct scratch_host *d = xmalloc(sizeof *d);

    memset(d, 0, offsetof(struct scratch_host, first));
    scratch_host_reset(d, setup);
    return d;
}

static void release_records(struct scratch_host *d)
{
    struct blob **pages = (void *)d->shared.data;

    for (size_t i = 0; i < d->shared.size / sizeof(struct blob *); i++)
        blob_unref(pages[i]);
    buf_clear(&d->shared);
    arena_release(&d->memory);
}

void scratch_host_free(struct scratch_host *d)
{
    if (!d)
        return;
    release_records(d);
    buf_release(&d->shared);
    buf_release(&d->bases);
    buf_release(&d->key);
    buf_release(&d->undo);
    buf_release(&d->outgrown);
    free(d->table);
    free(d);
}

void scratch_host_reset(struct scratch_host *d,
                        const struct scratch_host_setup *setup)
{
    release_records(d);
    arena_init(&d->memory, d->first, sizeof d->first, setup->bytes_max);
    d->setup = *setup;
    if (d->slots == SLOTS_LEAST) {
        memset(d->table, 0, SLOTS_LEAST * sizeof(struct row *));
    } else {
        free(d->table);
        d->table = xcalloc(SLOTS_LEAST, sizeof(struct row *));
    }
    d->slots = SLOTS_LEAST;
    d->n = d->speculated = 0;
    d->trees = d->script_scanned = d->bases.size = 0;
    d->relied = d->fields_due = UINT64_MAX;
    d->undo.size = d->undo_call = d->outgrown.size = 0;
    if (setup->recycles)
        memset(d->unused, 0, sizeof d->unused);
}

/* ---- rows ---- */

static struct row **place_of(const struct scratch_host *d, uint64_t hash,
                             struct slice key)
{
    for (size_t i = hash;; i++) {
        struct row **at = &d->table[i & (d->slots - 1)];
        if (!*at || ((*at)->hash == hash && slice_equal((*at)->key, key)))
            return at;
    }
}

static void grow(struct scratch_host *d)
{
    struct row **old = d->table;
    size_t slots = d->slots;

    d->slots *= 4;
    d->table = xcalloc(d->slots, sizeof(struct row *));
    for (size_t i = 0; i < slots; i++)
        if (old[i])
            *place_of(d, old[i]->hash, old[i]->key) = old[i];
    free(old);
}

uint64_t scratch_rows_hash(const struct scratch_host *d, struct slice key)
{
    return XXH3_64bits_withSeed(key.data, key.size, d->setup.seed);
}

struct row *scratch_rows_find(const struct scratch_host *d, uint64_t hash,
                              struct slice key)
{
    return *place_of(d, hash, key);
}

struct row *scratch_rows_add(struct scratch_host *d, uint64_t hash,
                             struct slice key)
{
    struct row **at = place_of(d, hash, key), *row = *at;

    if (row)
        return row;
    row = arena_alloc(&d->memory, sizeof *row + key.size);
    if (!row)
        return NULL;
    *row = (struct row){.hash = hash,
                        .key = slice_of(row + 1, key.size),
                        .now = {.present = true, .size = UINT32_MAX}};
    memcpy(row + 1, key.data, key.size);
    *at = row;
    if (++d->n * 2 > d->slots)
        grow(d);
    return row;
}

/* Returns the key under which the store has the row's record. */
static struct slice stored_key(const struct scratch_host *d, struct slice key,
                               uint8_t room[LAYOUT_PAGE_KEY_BYTES])
{
    uint64_t base = 0;

    if (d->bases.size && layout_is_page_key(key))
        base =
            scratch_host_base(d, get_be64(key.data + LAYOUT_DATA_PREFIX_BYTES));
    return base ? layout_page_key(room, d->setup.keyspace, base,
                                  get_be32(key.data + LAYOUT_OWNER_KEY_BYTES))
                : key;
}

enum status scratch_rows_load(struct scratch_host *d, struct row *row,
                              uint32_t want)
{
    uint8_t room[LAYOUT_PAGE_KEY_BYTES];
    struct slice record;
    enum status st;
    uint8_t *copy;
    size_t size;

    if (!row->now.present || row->now.have >= MIN_OF(row->now.size, want))
        return STATUS_OK;
    st = d->setup.read(d->setup.arg, stored_key(d, row->key, room), want,
                       &record, &size);
    if (st == STATUS_NOT_FOUND) {
        row->now = (struct scratch_record){0};
        return STATUS_OK;
    }
    if (st != STATUS_OK)
        return st;
    record.size = MIN_OF(record.size, want);
    copy = arena_alloc(&d->memory, record.size);
    if (!copy)
        return STATUS_TOO_LARGE;
    if (record.size)
        memcpy(copy, record.data, record.size);
    if (row->now.written && !PLANTED(HEAD_RELOADED))
        memcpy(copy, row->now.data,
               MIN_OF(record.size, (size_t)LAYOUT_VALUE_HEADER_BYTES));
    COUNT_PATH(value_after_head, row->now.written);
    row->now.data = copy;
    row->now.have = (uint32_t)record.size;
    row->now.size = (uint32_t)size;
    row->now.room = 0;
    return STATUS_OK;
}

enum status scratch_host_find(struct scratch_host *d, struct slice key,
                              uint32_t want, struct scratch_host_found *out)
{
    struct row *row = scratch_rows_add(d, scratch_rows_hash(d, key), key);
    enum status st =
        row ? scratch_rows_load(d, row,
                                MAX_OF(want, (uint32_t)FETCH_CUT_BYTES))
            : STATUS_TOO_LARGE;

    *out = (struct scratch_host_found){0};
    if (st != STATUS_OK)
        return st;
    *out = (struct scratch_host_found){slice_of(row->now.data, row->now.have),
                                       row->now.size, row->now.written};
    return row->now.present ? STATUS_OK : STATUS_NOT_FOUND;
}

/* ---- memory of written records ---- */

/* Rounds `*room` up to a size class and returns the class's index. There are
 * four classes per power of two. */
static unsigned round_up(size_t *room)
{
    size_t below = MAX_OF(*room, (size_t)ROOM_LEAST) - 1;
    unsigned shift = 61 - (unsigned)__builtin_clzll(below);

    *room = ((below >> shift) + 1) << shift;
    return shift * 4 + (unsigned)((below >> shift) % 4);
}

static uint8_t *alloc_record(struct scratch_host *d, size_t *room)
{
    void **list = d->setup.recycles ? &d->unused[round_up(room)] : NULL;
    void *data = list ? *list : NULL;

    if (!data)
        return arena_alloc(&d->memory, *room);
    memcpy(list, data, sizeof *list);
    return data;
}

/* Makes the memory of record `k` reusable, unless its replacement `other`
 * shares it. Nothing may still borrow from `k`. */
static void recycle(struct scratch_host *d, const struct scratch_record *k,
                    const struct scratch_record *other)
{
    size_t room = k->room;
    void **list;

    if (!d->setup.recycles || !room || k->data == other->data)
        return;
    list = &d->unused[round_up(&room)];
    memcpy(k->data, list, sizeof *list);
    *list = k->data;
}

/* ---- writing ---- */

static struct undo *undo_at(const struct scratch_host *d, size_t at)
{
    return (void *)(d->undo.data + at);
}

/* Makes the last call final. The undo log keeps only each row's state from
 * before the current script. */
static void keep_last_call(struct scratch_host *d)
{
    const struct scratch_record *outgrown = (const void *)d->outgrown.data;
    size_t kept = d->undo_call;

    for (size_t i = 0; i < d->outgrown.size / sizeof *outgrown; i++)
        recycle(d, &outgrown[i], &(struct scratch_record){0});
    d->outgrown.size = 0;
    for (size_t at = kept; at < d->undo.size; at += sizeof(struct undo)) {
        const struct undo *u = undo_at(d, at);
        if (u->was.written && u->was.turn == d->turn) {
            recycle(d, &u->was, &u->row->now);
        } else {
            *undo_at(d, kept) = *u;
            kept += sizeof *u;
        }
    }
    d->undo.size = d->undo_call = kept;
}

void scratch_rows_begin(struct scratch_host *d)
{
    keep_last_call(d);
    d->call++;
    d->pages = d->written = d->scanned = 0;
}

/* Saves a row for undo. Returns true on its first change in this call. */
static bool save(struct scratch_host *d, struct row *row)
{
    if (row->changed == d->call)
        return false;
    row->changed = d->call;
    memset(row->events, 0, sizeof row->events);
    *(struct undo *)(void *)buf_grow(&d->undo, sizeof(struct undo)) =
        (struct undo){row, row->now};
    return true;
}

uint8_t *scratch_rows_rewrite(struct scratch_host *d, struct row *row,
                              size_t size, size_t kept)
{
    struct scratch_record *k = &row->now;
    bool first = save(d, row);

    if (first || size > k->room) {
        size_t room = first ? size : size + size / 2;
        uint8_t *data = alloc_record(d, &room);
        if (!data)
            return NULL;
        if (kept)
            memcpy(data, k->data, kept);
        if (!first && d->setup.recycles)
            buf_append(&d->outgrown, k, sizeof *k);
        k->data = data;
        k->room = (uint32_t)room;
        d->written += size;
    }
    k->present = k->written = true;
    k->have = k->size = (uint32_t)size;
    k->turn = d->turn;
    return k->data;
}

void scratch_rows_erase(struct scratch_host *d, struct row *row)
{
    save(d, row);
    row->now = (struct scratch_record){.written = true, .turn = d->turn};
}

enum status scratch_host_put(struct scratch_host *d, struct slice key,
                             struct slice record)
{
    struct row *row = scratch_rows_add(d, scratch_rows_hash(d, key), key);
    uint8_t *at;

    scratch_rows_begin(d);
    at = row ? scratch_rows_rewrite(d, row, record.size, 0) : NULL;
    if (at)
        memcpy(at, record.data, record.size);
    return at ? STATUS_OK : STATUS_TOO_LARGE;
}

/* ---- the last call ---- */

bool scratch_host_wrote(const struct scratch_host *d)
{
    return d->undo.size > d->undo_call;
}

uint64_t scratch_host_work(const struct scratch_host *d)
{
    return d->pages + d->written / WORK_BYTES + d->scanned / CALL_SCAN_PAGE;
}

void scratch_host_changes(const struct scratch_host *d, struct buf *out)
{
    for (size_t at = d->undo_call; at < d->undo.size;
         at += sizeof(struct undo)) {
        const struct row *row = undo_at(d, at)->row;
        struct scratch_host_change c = {
            slice_of(row->key.data + LAYOUT_DATA_PREFIX_BYTES,
                     row->key.size - LAYOUT_DATA_PREFIX_BYTES),
            {row->events[0], row->events[1]}};
        if (row->key.data[0] == LAYOUT_DATA)
            buf_append(out, &c, sizeof c);
    }
}

void scratch_host_rollback(struct scratch_host *d)
{
    while (d->undo.size > d->undo_call) {
        const struct undo *u = undo_at(d, d->undo.size -= sizeof *u);
        recycle(d, &u->row->now, &u->was);
        u->row->now = u->was;
    }
}

/* ---- scripts ---- */

void scratch_host_begin_script(struct scratch_host *d)
{
    keep_last_call(d);
    for (size_t at = 0; at < d->undo.size; at += sizeof(struct undo))
        recycle(d, &undo_at(d, at)->was, &undo_at(d, at)->row->now);
    d->undo.size = d->undo_call = 0;
    d->turn++;
    d->script_scanned = d->speculated = 0;
    d->relied = d->fields_due = UINT64_MAX;
}

void scratch_host_undo_script(struct scratch_host *d)
{
    d->undo_call = 0;
    scratch_host_rollback(d);
}

static int64_t weight_of(const struct row *row, const struct scratch_record *k)
{
    return k->present ? (int64_t)(row->key.size - LAYOUT_DATA_PREFIX_BYTES +
                                  layout_weight(slice_of(k->data, k->have),
                                                k->size))
                      : 0;
}

struct amount scratch_host_growth(struct scratch_host *d, int64_t *keys,
                                  int64_t *bytes)
{
    struct amount gross = {0};

    keep_last_call(d);
    *keys = *bytes = 0;
    for (size_t at = 0; at < d->undo.size; at += sizeof(struct undo)) {
        const struct undo *u = undo_at(d, at);
        if (u->row->key.data[0] != LAYOUT_DATA)
            continue;
        const int64_t more =
            weight_of(u->row, &u->row->now) - weight_of(u->row, &u->was);
        *keys += u->row->now.present - u->was.present;
        *bytes += more;
        gross.keys += u->row->now.present && !u->was.present;
        gross.bytes += (uint64_t)MAX_OF(more, 0);
    }
    return gross;
}
