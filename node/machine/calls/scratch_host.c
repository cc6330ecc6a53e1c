/* scratch_host.c - see scratch_host.h. */
#include "node/machine/calls/scratch_rows.h"

#include "node/machine/calls/head_calls.h"
#include "node/machine/paged_string.h"
#include "proto/levels.h"

/* ---- keys ---- */

static enum status parse(const struct row *row, struct layout_value *v)
{
    *v = (struct layout_value){0};
    return row->now.present
               ? layout_value_parse(slice_of(row->now.data, row->now.have), v)
               : STATUS_OK;
}

static bool loads_only_head(struct call *c, bool unread)
{
    struct scratch_host *d = c->on;

    if (!call_needs_only_heads(c->kind))
        return false;
    return !unread || !d->speculates || call_deletes(c->kind) ||
           d->speculated++ >= HEAD_CALLS_SPECULATED;
}

/* Loads a key's row, with `want` bytes of a string or a collection's whole
 * body, unless the call needs only its head. */
static enum status key_row(struct call *c, struct slice key, uint32_t want,
                           struct row **out, struct layout_value *v)
{
    enum { USUAL = 4096 }; /* no collection's record is larger */
    struct scratch_host *d = c->on;
    enum status st = STATUS_OK;
    bool unread;

    buf_clear(&d->key);
    layout_data_key_append(&d->key, d->setup.keyspace, key);
    *out = scratch_rows_add(d, scratch_rows_hash(d, buf_slice(&d->key)),
                            buf_slice(&d->key));
    if (!*out)
        return STATUS_TOO_LARGE;
    unread = scratch_rows_is_unread(*out);
    if (unread && d->setup.owns)
        st = d->setup.owns(d->setup.arg, key);
    want = MIN_OF(MAX_OF(want, USUAL), HELD_WHOLE - LAYOUT_VALUE_HEADER_BYTES);
    want = loads_only_head(c, unread) ? LAYOUT_HEADS_BYTES
                                      : want + LAYOUT_VALUE_HEADER_BYTES;
    if (st == STATUS_OK)
        st = scratch_rows_load(d, *out, want);
    if (st == STATUS_OK)
        st = parse(*out, v);
    if (st == STATUS_OK && unread && d->setup.seen) {
        bool gone = layout_value_expired(v, c->clock_ms);
        d->setup.seen(d->setup.arg, key, gone ? 0 : v->version,
                      gone ? 0 : v->expire_at_ms);
    }
    return st;
}

/* Notes that the script depends on a hash field that expires at `deadline`. A
 * deadline before all preexisting ones (`fields_due`) was set by the script
 * itself, and is ignored. */
static void relies(struct call *c, uint64_t deadline)
{
    struct scratch_host *d = c->on;

    if (deadline >= d->fields_due)
        d->relied = MIN_OF(d->relied, deadline);
}

static enum status read_key(struct call *c, struct slice key, uint32_t want,
                            struct held *out)
{
    struct scratch_host *d = c->on;
    struct layout_value v;
    struct row *row;
    enum status st = key_row(c, key, want, &row, &v);

    if (st != STATUS_OK || !row->now.present ||
        layout_value_expired(&v, c->clock_ms))
        return st;
    if (v.expire_at_ms && row->now.written && row->now.turn != d->turn)
        d->relied = MIN_OF(d->relied, v.expire_at_ms);
    if (v.flags & LAYOUT_FIELD_DEADLINES &&
        (!row->now.written || row->now.turn != d->turn)) {
        d->fields_due =
            MIN_OF(d->fields_due, layout_fields_due(v.flags, v.bytes));
        (void)call_is_live(c, layout_fields_end(v.flags, v.bytes));
    }
    *out = (struct held){
        .present = true, .type = v.type, .flags = v.flags,
        .version = v.version, .deadline = v.expire_at_ms, .body = v.bytes,
        .size = (uint32_t)(row->now.size - LAYOUT_VALUE_HEADER_BYTES)};
    return STATUS_OK;
}

/* Reads a byte range of a string. The first few ranges of a long string are
 * borrowed from the store. A script that reads many gets a copy, because each
 * read may cost the store the whole value. */
static enum status read_range(struct call *c, struct slice key, size_t at,
                              size_t size, struct slice *out)
{
    enum { BORROWED_MAX = 16 };
    const uint32_t end = (uint32_t)(LAYOUT_VALUE_HEADER_BYTES + at + size);
    struct scratch_host *d = c->on;
    struct layout_value v;
    struct slice record;
    struct row *row;
    size_t whole;
    enum status st = key_row(c, key, 0, &row, &v);

    if (st != STATUS_OK)
        return st;
    if (row->now.have < end && end > STRING_FLAT_MAX &&
        row->borrowed < BORROWED_MAX && size <= d->setup.bytes_max) {
        row->borrowed++;
        st = d->setup.read(d->setup.arg, row->key, end, &record, &whole);
    } else {
        /* Load at least twice as much as before, because earlier copies are not
         * freed. */
        if (row->now.have < end)
            st = scratch_rows_load(d, row, MAX_OF(end, 2 * row->now.have));
        record = slice_of(row->now.data, row->now.have);
    }
    if (st == STATUS_NOT_FOUND || (st == STATUS_OK && record.size < end))
        return STATUS_CORRUPT;
    if (st == STATUS_OK)
        *out = slice_of(record.data + end - size, size);
    return st;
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
    if (h->body.size > value_limit_peak(c->host->limit))
        return STATUS_VALUE_TOO_LARGE;
    at = scratch_rows_rewrite(c->on, row,
                              LAYOUT_VALUE_HEADER_BYTES + h->body.size, 0);
    if (!at)
        return STATUS_TOO_LARGE;
    if (h->body.size) /* the old and new bodies may overlap */
        memmove(at + LAYOUT_VALUE_HEADER_BYTES, h->body.data, h->body.size);
    v = (struct layout_value){.type = h->type, .flags = h->flags,
                              .version = SCRATCH_HOST_VERSION,
                              .expire_at_ms = h->deadline};
    layout_value_header(at, &v);
    return STATUS_OK;
}

/* Returns true if a SET or MSETEX has KEEPTTL. The arguments must be valid. */
static bool keeps_ttl(const struct call *c)
{
    int64_t keys = 0;
    uint32_t i = 3;

    if (c->kind->counted && call_word_integer(c->words[1], &keys))
        i = (uint32_t)(2 + 2 * keys);
    for (; i < c->n; i += call_word_condition(c->words[i]) ? 2 : 1)
        if (call_is(c, i, "KEEPTTL"))
            return true;
    return false;
}

static bool has_persist(const struct call *c)
{
    for (uint32_t i = 2; i < c->n; i++)
        if (call_is(c, i, "PERSIST"))
            return true;
    return false;
}

bool call_gets_default_ttl(struct call *c, const struct held *to, bool made)
{
    const bool all = call_runs_at(c, LEVEL_OF_DEFAULT_TTL_EVERYWHERE);

    if (to->deadline)
        return false;
    switch (c->kind->number) {
    case CALL_SET:
    case CALL_MSETEX:
        return (all && made) || !keeps_ttl(c);
    case CALL_INCREX:
        return all && made && !has_persist(c);
    case CALL_SETNX:
    case CALL_GETSET:
    case CALL_MSET:
    case CALL_MSETNX:
    case CALL_SORT:
    case CALL_BITOP:
    case CALL_GEORADIUS:
    case CALL_GEORADIUSBYMEMBER:
        return true;
    case CALL_PFADD: /* a HyperLogLog is treated like a set */
    case CALL_PFMERGE:
        return made;
    case CALL_BF_LOADCHUNK: /* the header replaces a filter */
        return call_is(c, 2, "1");
    case CALL_COPY:
    case CALL_ASSIGN:
    case CALL_RESTORE:
    case CALL_RESTORE_ASKING:
        return false;
    default:
        return (all || layout_public_type(to->type)) &&
               (made || c->kind->traits & CALL_STORES);
    }
}

static enum status write_with_default_ttl(struct call *c, struct slice key,
                                          const struct held *h)
{
    const struct scratch_host *d = c->on;
    struct held to = *h, was = {0};
    struct layout_value v;
    struct row *row;

    if (d->setup.default_ttl_ms && read_key(c, key, 0, &was) == STATUS_OK &&
        key_row(c, key, 0, &row, &v) == STATUS_OK &&
        call_gets_default_ttl(c, h, !was.present || row->born == d->call)) {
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
        scratch_rows_erase(c->on, row);
    return st;
}

/* Rewrites only the loaded part of the record. The rest stays in the store
 * until a call reads it. */
static enum status expire_key(struct call *c, struct slice key,
                              uint64_t deadline)
{
    struct layout_value v;
    struct row *row;
    enum status st = key_row(c, key, 0, &row, &v);
    uint32_t size;

    if (st != STATUS_OK || !row->now.present ||
        layout_value_expired(&v, c->clock_ms))
        return st;
    size = row->now.size;
    if (!scratch_rows_rewrite(c->on, row, row->now.have, row->now.have))
        return STATUS_TOO_LARGE;
    row->now.size = size;
    v.expire_at_ms = deadline;
    layout_value_header(row->now.data, &v);
    return STATUS_OK;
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

static void record_key_event(struct call *c, struct slice key,
                             enum key_event key_event)
{
    const struct scratch_host *d = c->on;
    struct layout_value v;
    struct row *row;

    if (d->setup.recycles && key_row(c, key, 0, &row, &v) == STATUS_OK &&
        !row->events[1] && row->events[0] != key_event)
        row->events[row->events[0] != 0] = (uint8_t)key_event;
    if (d->setup.key_event)
        d->setup.key_event(d->setup.arg, key, key_event);
}

/* ---- pages ---- */

static enum status new_tree(struct call *c, struct slice key, uint64_t *tree)
{
    (void)key;
    *tree = scratch_rows_new_tree(c->on, 0);
    return STATUS_OK;
}

static struct row *page_row(struct scratch_host *d, uint64_t tree,
                            uint32_t page)
{
    uint32_t keyspace = d->setup.keyspace;
    uint8_t key[LAYOUT_PAGE_KEY_BYTES];
    struct row *row = scratch_rows_add(
        d, layout_page_hash(d->setup.seed, keyspace, tree, page),
        layout_page_key(key, keyspace, tree, page));

    if (row && row->touched != d->call) {
        row->touched = d->call;
        d->pages++;
    }
    return d->pages > d->setup.pages_max ? NULL : row;
}

/* Loads a page, by reference if the store has it cached. It counts toward the
 * memory limit as if it were copied. */
static enum status load_page(struct scratch_host *d, struct row *row)
{
    struct blob *page = d->setup.share && scratch_rows_is_unread(row)
                            ? d->setup.share(d->setup.arg, row->key)
                            : NULL;

    if (!page || page->size > d->memory.bytes_max - d->memory.bytes)
        return scratch_rows_load(d, row, HELD_WHOLE);
    d->memory.bytes += page->size;
    buf_append(&d->shared, &page, sizeof(struct blob *));
    row->now = (struct scratch_record){.present = true,
                                       .data = blob_ref(page)->data,
                                       .have = page->size,
                                       .size = page->size};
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

    /* Do not keep more bytes than the page has, which a corrupt tree that uses
     * the same page twice could request. */
    if (row && kept > row->now.have)
        return STATUS_CORRUPT;
    *at = row ? scratch_rows_rewrite(c->on, row, size, kept) : NULL;
    return *at ? STATUS_OK : STATUS_TOO_LARGE;
}

static enum status remove_page(struct call *c, uint64_t tree, uint32_t page)
{
    struct row *row = page_row(c->on, tree, page);

    if (row)
        scratch_rows_erase(c->on, row);
    return row ? STATUS_OK : STATUS_TOO_LARGE;
}

/* ---- calls ---- */

static bool allows(struct call *c, unsigned level)
{
    const struct scratch_host *d = c->on;

    if (!d->setup.level || d->setup.level >= level)
        return true;
    call_stop(c, STATUS_WRONG_VERSION);
    return false;
}

static bool may_page(struct call *c, unsigned level)
{
    const struct scratch_host *d = c->on;

    return !d->setup.level || d->setup.level >= level;
}

/* Checks the memory limit when a string is joined from its pages. The result
 * lives in the call's arena, so the limit applies to that. */
static enum status assembles(struct call *c, size_t size)
{
    const struct scratch_host *d = c->on;

    (void)size;
    return c->memory.bytes > d->setup.bytes_max ? STATUS_TOO_LARGE : STATUS_OK;
}

/* A host that may touch few pages runs on an event loop, and may scan
 * correspondingly little. */
static size_t scans(struct call *c, size_t size)
{
    struct scratch_host *d = c->on;
    size_t most = MIN_OF(d->setup.pages_max, (size_t)CALL_PAGES_MAX) *
                  CALL_SCAN_PAGE;

    d->scanned += size;
    d->script_scanned += size;
    return most - MIN_OF(d->script_scanned, most);
}

enum status scratch_host_run(struct scratch_host *d, const struct call_words *w,
                             uint32_t chance, uint64_t clock_ms,
                             struct buf *out)
{
    static const struct call_host host = {read_key,
                                          write_with_default_ttl,
                                          remove_key,
                                          expire_key,
                                          rename_key,
                                          new_tree,
                                          read_page,
                                          write_page,
                                          remove_page,
                                          record_key_event,
                                          .relies = relies,
                                          .allows = allows,
                                          .may_page = may_page,
                                          .read_range = read_range,
                                          .assembles = assembles,
                                          .scans = scans};
    const bool has_own_limits =
        d->setup.answer_max || d->setup.limit.peak_steps;
    enum status st;

    scratch_rows_begin(d);
    if (has_own_limits) {
        d->host = host;
        d->host.limit = d->setup.limit;
        d->host.answer_max = d->setup.answer_max;
        d->host.clone_tree = d->setup.clones ? scratch_rows_clone : NULL;
        if (d->setup.pages_max == SCRATCH_HOST_ASSIGNED)
            d->host.assign_max = d->setup.answer_max;
    }
    st = call_run_piece(has_own_limits ? &d->host : &host, d, w, chance,
                        clock_ms, d->setup.piece, out);
    if (st != STATUS_OK)
        scratch_host_rollback(d);
    if (st == STATUS_INCOMPLETE) /* it will run again */
        d->script_scanned -= d->scanned;
    return st;
}

void scratch_host_limit(struct scratch_host *d, uint64_t pages_max)
{
    d->setup.pages_max = pages_max;
}

void scratch_host_speculate(struct scratch_host *d, bool on)
{
    d->speculates = on;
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
            struct slice record = slice_of(row->now.data, row->now.have);
            visit(arg, row->key, row->now.present ? &record : NULL);
        }
    }
}

/* ---- lists of keys ---- */

struct lister {
    const struct scratch_host *scratch;
    struct slice begin; /* store key prefix to list */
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
    const struct row *row =
        scratch_rows_find(x->scratch, scratch_rows_hash(x->scratch, key), key);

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
    struct lister x = {.scratch = d, .visit = visit, .arg = arg};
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

bool scratch_host_list_written(struct scratch_host *d, struct slice key,
                               scratch_host_key *visit, void *arg)
{
    const struct row *row;
    struct layout_value v;

    buf_clear(&d->key);
    layout_data_key_append(&d->key, d->setup.keyspace, key);
    row = scratch_rows_find(d, scratch_rows_hash(d, buf_slice(&d->key)),
                            buf_slice(&d->key));
    if (!row || !row->now.written)
        return false;
    if (row->now.present && parse(row, &v) == STATUS_OK)
        visit(arg, key, &v);
    return true;
}
