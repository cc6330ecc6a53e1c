/* scratch_host.c - see scratch_host.h. */
#include "node/machine/calls/scratch_host.h"

#include <stdlib.h>
#include <xxhash.h>

/* A record; its bytes are the arena's, or those of a shared page. */
struct known {
    bool present, written;
    uint8_t *data;
    size_t have, size; /* of it; of the whole */
    size_t room;
    uint64_t turn;     /* in which it was written */
};

struct row {
    uint64_t hash;
    struct slice key;
    struct known now, before; /* ... the call `changed` */
    uint64_t changed, touched, born; /* numbers of calls */
    struct row *next_changed;
};

struct scratch_host {
    struct scratch_host_setup setup;
    struct arena memory;
    struct row **table; /* open addressing */
    size_t n, slots;
    struct buf key;
    struct buf shared; /* pointers to blobs */
    uint64_t call, pages, trees;
    uint64_t turn, relied;
    struct row *changed; /* by this call */
    _Alignas(16) uint8_t first[16384];
};

enum { SLOTS_LEAST = 32 };

struct scratch_host *scratch_host_new(const struct scratch_host_setup *setup)
{
    struct scratch_host *d = xcalloc(1, sizeof *d);

    scratch_host_reset(d, setup);
    return d;
}

static void forget(struct scratch_host *d)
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
    forget(d);
    buf_release(&d->shared);
    buf_release(&d->key);
    free(d->table);
    free(d);
}

void scratch_host_reset(struct scratch_host *d,
                        const struct scratch_host_setup *setup)
{
    forget(d);
    arena_init(&d->memory, d->first, sizeof d->first, setup->bytes_max);
    d->setup = *setup;
    if (d->slots == SLOTS_LEAST) {
        memset(d->table, 0, SLOTS_LEAST * sizeof(struct row *));
    } else {
        free(d->table);
        d->table = xcalloc(SLOTS_LEAST, sizeof(struct row *));
    }
    d->slots = SLOTS_LEAST;
    d->n = 0;
    d->trees = 0;
    d->changed = NULL;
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

static uint64_t hash_of(const struct scratch_host *d, struct slice key)
{
    return XXH3_64bits_withSeed(key.data, key.size, d->setup.seed);
}

/* NULL: there is no room for it. */
static inline struct row *row_of(struct scratch_host *d, uint64_t hash,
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
                        .now = {.present = true, .size = SIZE_MAX}};
    memcpy(row + 1, key.data, key.size);
    *at = row;
    if (++d->n * 2 > d->slots)
        grow(d);
    return row;
}

static bool is_unread(const struct row *row)
{
    return row->now.size == SIZE_MAX;
}

/* Know at least `want` bytes of it. */
static enum status load(struct scratch_host *d, struct row *row, uint32_t want)
{
    struct slice record;
    enum status st;
    uint8_t *copy;
    size_t size;

    if (!row->now.present || row->now.have >= MIN_OF(row->now.size, want))
        return STATUS_OK;
    st = d->setup.read(d->setup.arg, row->key, want, &record, &size);
    if (st == STATUS_NOT_FOUND) {
        row->now = (struct known){0};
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
    row->now = (struct known){.present = true, .data = copy,
                              .have = record.size, .size = size};
    return STATUS_OK;
}

/* Before it changes; true the first time in this call. */
static bool save(struct scratch_host *d, struct row *row)
{
    if (row->changed == d->call)
        return false;
    row->changed = d->call;
    row->before = row->now;
    row->next_changed = d->changed;
    d->changed = row;
    return true;
}

/* Its record has `size` bytes, the first `kept` as they were; NULL: no room. */
static uint8_t *rewrite(struct scratch_host *d, struct row *row, size_t size,
                        size_t kept)
{
    struct known *k = &row->now;
    bool first = save(d, row);

    if (first || size > k->room) {
        size_t room = first ? size : size + size / 2;
        uint8_t *data = arena_alloc(&d->memory, room);
        if (!data)
            return NULL;
        if (kept)
            memcpy(data, k->data, kept);
        k->data = data;
        k->room = room;
    }
    k->present = k->written = true;
    k->have = k->size = size;
    k->turn = d->turn;
    return k->data;
}

static void erase(struct scratch_host *d, struct row *row)
{
    save(d, row);
    row->now = (struct known){.written = true};
}

/* ---- keys ---- */

static enum status parse(const struct row *row, struct layout_value *v)
{
    *v = (struct layout_value){0};
    return row->now.present
               ? layout_value_parse(slice_of(row->now.data, row->now.have), v)
               : STATUS_OK;
}

/* With `want` bytes of a string, or all of a collection. */
static enum status key_row(struct call *c, struct slice key, uint32_t want,
                           struct row **out, struct layout_value *v)
{
    enum { USUAL = 4096 }; /* no collection's record is larger */
    struct scratch_host *d = c->on;
    enum status st = STATUS_OK;
    bool unread;

    buf_clear(&d->key);
    layout_data_key_append(&d->key, d->setup.keyspace, key);
    *out = row_of(d, hash_of(d, buf_slice(&d->key)), buf_slice(&d->key));
    if (!*out)
        return STATUS_TOO_LARGE;
    unread = is_unread(*out);
    if (unread && d->setup.owns)
        st = d->setup.owns(d->setup.arg, key);
    want = MIN_OF(MAX_OF(want, USUAL), HELD_WHOLE - LAYOUT_VALUE_HEADER_BYTES);
    if (st == STATUS_OK)
        st = load(d, *out, want + LAYOUT_VALUE_HEADER_BYTES);
    if (st == STATUS_OK)
        st = parse(*out, v);
    if (st == STATUS_OK && unread && d->setup.seen) {
        bool gone = v->expire_at_ms && v->expire_at_ms <= c->clock_ms;
        d->setup.seen(d->setup.arg, key, gone ? 0 : v->version,
                      gone ? 0 : v->expire_at_ms);
    }
    return st;
}

static enum status read_key(struct call *c, struct slice key, uint32_t want,
                            struct held *out)
{
    struct scratch_host *d = c->on;
    struct layout_value v;
    struct row *row;
    enum status st = key_row(c, key, want, &row, &v);

    if (st != STATUS_OK || !row->now.present ||
        (v.expire_at_ms && v.expire_at_ms <= c->clock_ms))
        return st;
    if (v.expire_at_ms && row->now.written && row->now.turn != d->turn)
        d->relied = MIN_OF(d->relied, v.expire_at_ms);
    *out = (struct held){
        .present = true, .type = v.type, .flags = v.flags,
        .version = v.version, .deadline = v.expire_at_ms, .body = v.bytes,
        .size = (uint32_t)(row->now.size - LAYOUT_VALUE_HEADER_BYTES)};
    return STATUS_OK;
}

static enum status write_key(struct call *c, struct slice key,
                             const struct held *h)
{
    struct layout_value v;
    struct row *row;
    enum status st = key_row(c, key, 0, &row, &v);
    uint8_t *at;

    if (st != STATUS_OK)
        return st;
    at = rewrite(c->on, row, LAYOUT_VALUE_HEADER_BYTES + h->body.size, 0);
    if (!at)
        return STATUS_TOO_LARGE;
    if (h->body.size) /* it may be the body that is there */
        memmove(at + LAYOUT_VALUE_HEADER_BYTES, h->body.data, h->body.size);
    v = (struct layout_value){.type = h->type, .flags = h->flags,
                              .version = SCRATCH_HOST_VERSION,
                              .expire_at_ms = h->deadline};
    layout_value_header(at, &v);
    return STATUS_OK;
}

static bool keeps_ttl(const struct call *c)
{
    for (uint32_t i = 3; i < c->n; i++)
        if (call_is(c, i, "KEEPTTL"))
            return true;
    return false;
}

bool call_lives_by_default(const struct call *c, const struct held *to,
                           bool made)
{
    if (to->deadline)
        return false;
    switch (c->kind->number) {
    case CALL_SET:
        return !keeps_ttl(c);
    case CALL_SETNX:
    case CALL_GETSET:
    case CALL_MSET:
    case CALL_MSETNX:
    case CALL_SORT:
        return true;
    case CALL_COPY:
        return false;
    default:
        return to->type && (made || c->kind->traits & CALL_STORES);
    }
}

static enum status write_meant(struct call *c, struct slice key,
                               const struct held *h)
{
    const struct scratch_host *d = c->on;
    struct held to = *h, was = {0};
    struct layout_value v;
    struct row *row;

    if (d->setup.default_ttl_ms && read_key(c, key, 0, &was) == STATUS_OK &&
        key_row(c, key, 0, &row, &v) == STATUS_OK &&
        call_lives_by_default(c, h, !was.present || row->born == d->call)) {
        to.deadline = c->clock_ms + d->setup.default_ttl_ms;
        row->born = d->call;
    }
    return write_key(c, key, &to);
}

static enum status remove_key(struct call *c, struct slice key)
{
    struct layout_value v;
    struct row *row;
    enum status st = key_row(c, key, 0, &row, &v);

    if (st == STATUS_OK)
        erase(c->on, row);
    return st;
}

static enum status expire_key(struct call *c, struct slice key,
                              uint64_t deadline)
{
    struct held h = {0};
    enum status st = read_key(c, key, HELD_WHOLE, &h);

    h.deadline = deadline;
    return st == STATUS_OK && h.present ? write_key(c, key, &h) : st;
}

static enum status rename_key(struct call *c, struct slice from,
                              struct slice to)
{
    struct held h = {0};
    enum status st = read_key(c, from, HELD_WHOLE, &h);

    if (st == STATUS_OK)
        st = write_key(c, to, &h);
    return st == STATUS_OK ? remove_key(c, from) : st;
}

static void tell(struct call *c, struct slice key, enum key_event key_event)
{
    const struct scratch_host *d = c->on;

    if (d->setup.key_event)
        d->setup.key_event(d->setup.arg, key, key_event);
}

/* ---- pages ---- */

/* No group's trees have such ids. */
static enum status plant(struct call *c, struct slice key, uint64_t *tree)
{
    struct scratch_host *d = c->on;

    (void)key;
    *tree = UINT64_MAX - ++d->trees;
    return STATUS_OK;
}

static struct row *page_row(struct scratch_host *d, uint64_t tree,
                            uint32_t page)
{
    uint32_t keyspace = d->setup.keyspace;
    uint8_t key[LAYOUT_PAGE_KEY_BYTES];
    struct row *row =
        row_of(d, layout_page_hash(d->setup.seed, keyspace, tree, page),
               layout_page_key(key, keyspace, tree, page));

    if (row && row->touched != d->call) {
        row->touched = d->call;
        d->pages++;
    }
    return d->pages > d->setup.pages_max ? NULL : row;
}

/* One that is shared counts as its copy would. */
static enum status load_page(struct scratch_host *d, struct row *row)
{
    struct blob *page = d->setup.share && is_unread(row)
                            ? d->setup.share(d->setup.arg, row->key)
                            : NULL;

    if (!page || page->size > d->memory.bytes_max - d->memory.bytes)
        return load(d, row, HELD_WHOLE);
    d->memory.bytes += page->size;
    buf_append(&d->shared, &page, sizeof(struct blob *));
    row->now = (struct known){.present = true, .data = blob_ref(page)->data,
                              .have = page->size, .size = page->size};
    return STATUS_OK;
}

static enum status read_page(struct call *c, uint64_t tree, uint32_t page,
                             struct slice *out)
{
    struct row *row = page_row(c->on, tree, page);
    enum status st = row ? load_page(c->on, row) : STATUS_TOO_LARGE;

    if (st != STATUS_OK)
        return st;
    *out = slice_of(row->now.data, row->now.have);
    return row->now.present ? STATUS_OK : STATUS_CORRUPT;
}

static enum status write_page(struct call *c, uint64_t tree, uint32_t page,
                              size_t size, size_t kept, uint8_t **at)
{
    struct row *row = page_row(c->on, tree, page);

    if (row && kept > row->now.have) /* a damaged tree used it twice */
        return STATUS_CORRUPT;
    *at = row ? rewrite(c->on, row, size, kept) : NULL;
    return *at ? STATUS_OK : STATUS_TOO_LARGE;
}

static enum status remove_page(struct call *c, uint64_t tree, uint32_t page)
{
    struct row *row = page_row(c->on, tree, page);

    if (row)
        erase(c->on, row);
    return row ? STATUS_OK : STATUS_TOO_LARGE;
}

/* ---- calls ---- */

enum status scratch_host_run(struct scratch_host *d, const struct call_words *w,
                             uint32_t chance, uint64_t clock_ms,
                             struct buf *out)
{
    static const struct call_host host = {
        read_key, write_meant, remove_key, expire_key, rename_key,
        plant, read_page, write_page, remove_page, tell};
    enum status st;

    d->call++;
    d->pages = 0;
    d->changed = NULL;
    st = call_run_piece(&host, d, w, chance, clock_ms, d->setup.piece, out);
    for (; st != STATUS_OK && d->changed; d->changed = d->changed->next_changed)
        d->changed->now = d->changed->before;
    return st;
}

bool scratch_host_wrote(const struct scratch_host *d)
{
    return d->changed;
}

void scratch_host_turn(struct scratch_host *d)
{
    d->turn++;
    d->relied = UINT64_MAX;
}

uint64_t scratch_host_relied(const struct scratch_host *d)
{
    return d->relied;
}

size_t scratch_host_bytes(const struct scratch_host *d)
{
    return d->memory.bytes;
}

void scratch_host_each_written(const struct scratch_host *d,
                               scratch_host_written *visit, void *arg)
{
    for (size_t i = 0; i < d->slots; i++) {
        const struct row *row = d->table[i];
        if (row && row->now.written) {
            struct slice record = slice_of(row->now.data, row->now.size);
            visit(arg, row->key, row->now.present ? &record : NULL);
        }
    }
}

/* ---- lists of keys ---- */

struct lister {
    const struct scratch_host *draft;
    struct slice begin; /* of their store keys */
    scratch_host_key *visit;
    void *arg;
    enum status status;
    bool over;
};

static bool list_record(struct lister *x, struct slice key, struct slice record)
{
    struct layout_value v;
    uint32_t keyspace;

    x->status = layout_data_key_parse(key, &keyspace, &key);
    if (x->status == STATUS_OK)
        x->status = layout_value_parse(record, &v);
    x->over = x->status != STATUS_OK || !x->visit(x->arg, key, &v);
    return !x->over;
}

static bool list_stored(void *arg, struct slice key, struct slice record)
{
    struct lister *x = arg;
    const struct row *row = *place_of(x->draft, hash_of(x->draft, key), key);

    return (row && row->now.written) || list_record(x, key, record);
}

static void list_written(void *arg, struct slice key,
                         const struct slice *record)
{
    struct lister *x = arg;

    if (record && !x->over && key.size >= x->begin.size &&
        slice_equal(slice_of(key.data, x->begin.size), x->begin))
        list_record(x, key, *record);
}

enum status scratch_host_list(struct scratch_host *d, struct slice prefix,
                              scratch_host_key *visit, void *arg)
{
    struct lister x = {.draft = d, .visit = visit, .arg = arg};
    struct buf lower = {0}, upper = {0};
    enum status st =
        d->setup.owns ? d->setup.owns(d->setup.arg, prefix) : STATUS_OK;

    if (st != STATUS_OK)
        return st;
    layout_data_key_append(&lower, d->setup.keyspace, prefix);
    x.begin = buf_slice(&lower);
    layout_prefix_end(&upper, x.begin);
    st = d->setup.walk(d->setup.arg, x.begin, buf_slice(&upper), list_stored,
                       &x);
    if (st == STATUS_OK)
        scratch_host_each_written(d, list_written, &x);
    buf_release(&lower);
    buf_release(&upper);
    return st == STATUS_OK ? x.status : st;
}
